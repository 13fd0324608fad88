//! Messages that wait for the pump: they delay no others, and the commands count them.

use std::time::Duration;

use serde_json::Value;
use ssbroker::client::Table;

use super::stage::{Stage, send};
use crate::support::{Embedded, InDatabase};

const OTHER: &str = "CREATE QUEUE dbo.Other; CREATE SERVICE other ON QUEUE dbo.Other ([DEFAULT]);";

/// Sends the numbers from 1 to `count` with one key.
fn numbered(count: usize) -> String {
    format!(
        "DECLARE @n int = 1; WHILE @n <= {count}
         BEGIN EXEC ssbroker.send N'web', N'orders', @n, @key = N'k'; SET @n += 1; END;"
    )
}

#[tokio::test(start_paused = true)]
async fn held_messages_leave_the_pumps_way_and_keep_their_order() {
    let stage = Stage::start().await;
    stage.sql(&format!("{OTHER} ALTER QUEUE dbo.Inbox WITH STATUS = OFF; {}", numbered(20))).await;
    stage.has(20, "ssbroker_internal.outgoing WITH (NOLOCK) WHERE hold_id > 0").await;
    // The pump would stop at these locks if it read a held row.
    let locks =
        stage.hold("SELECT number FROM ssbroker_internal.outgoing WITH (XLOCK) WHERE hold_id > 0").await;
    stage.sql("EXEC ssbroker.send N'web', N'other', N'free', @key = N'k';").await;
    assert_eq!(stage.receive("dbo.Other", 1).await, ["free"]);
    locks.finish(&stage, true).await;

    // An administrator may delete the held lanes to force a retry.
    stage.sql("DELETE FROM ssbroker_internal.held_lanes; ALTER QUEUE dbo.Inbox WITH STATUS = ON;").await;
    stage.sql(&send("21", ", @key = N'k'")).await;
    let expected: Vec<String> = (1..=21).map(|number| number.to_string()).collect();
    assert_eq!(stage.receive("dbo.Inbox", 21).await, expected);
    stage.has(0, "ssbroker_internal.held_lanes").await;
}

#[tokio::test(start_paused = true)]
async fn a_delayed_message_of_an_unknown_type_stops_no_other() {
    let stage = Stage::start().await;
    let rows = ["unknown", "DEFAULT"]
        .map(|kind| format!("('20200101', N'web', N'orders', N'{kind}', CAST(N'x' AS varbinary(2)))"));
    let columns = "(due, from_service_name, to_service_name, message_type_name, message_body)";
    stage.sql(&format!("INSERT INTO ssbroker.delayed_messages {columns} VALUES {};", rows.join(", "))).await;
    assert_eq!(stage.receive("dbo.Inbox", 1).await, ["x"]);
    stage.has(1, "ssbroker.unsent WHERE message_type_name = N'unknown'").await;
}

#[tokio::test(start_paused = true)]
async fn messages_without_a_key_spread_over_up_to_16_dialogs() {
    let stage = Stage::start().await;
    stage.sql(&send("x", "").repeat(80)).await;
    let dialogs = stage.count("(SELECT DISTINCT conversation_group_id FROM dbo.Inbox) AS used").await;
    assert!((8..=16).contains(&dialogs), "{dialogs}");
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn outbox_drain_and_doctor_count_the_log() {
    let stage = Stage::start().await;
    stage.sql(&send("next week", ", @after_seconds = 604800")).await;
    stage.succeed(&["drain", "--wait", "30s"]).await;
    stage.sql(&format!("ALTER QUEUE dbo.Inbox WITH STATUS = OFF; {}", numbered(3))).await;
    stage.has(3, "ssbroker_internal.outgoing WITH (NOLOCK) WHERE hold_id > 0").await;
    let row: Value = serde_json::from_str(&stage.succeed(&["outbox", "--json"]).await).unwrap();
    assert!(row["place"] == "log" && row["messages"] == 3 && row["from"] == "web", "{row}");
    assert!(stage.succeed(&["outbox"]).await.contains("The queue of the target service is disabled"));
    assert!(stage.fail(&["drain"]).await.contains("the pump's log still has 3 messages"));
    tokio::time::sleep(Duration::from_secs(61)).await;
    assert!(stage.finding("pump-late").await.is_some());
    stage.sql("ALTER QUEUE dbo.Inbox WITH STATUS = ON;").await;
    stage.has(3, "dbo.Inbox").await;
    stage.succeed(&["drain", "--wait", "30s"]).await;
}

#[tokio::test(start_paused = true)]
async fn overdue_messages_are_reported_with_and_without_a_pump() {
    let stage = Stage::empty(InDatabase::create(Embedded::start().await, "Shop").await).await;
    stage.sql(&format!("{OTHER} CREATE SERVICE web ON QUEUE dbo.Other;")).await;
    stage.broker.ensure_tables(&[Table::DelayedMessages]).await.unwrap().into_result().unwrap();
    stage
        .sql(
            "INSERT INTO ssbroker.delayed_messages (due, from_service_name, to_service_name, message_type_name)
             VALUES ('00010101', N'web', N'other', N'DEFAULT'), ('99980101', N'web', N'other', N'DEFAULT');",
        )
        .await;
    assert!(
        stage.finding("delayed-overdue").await.unwrap()["cure"]
            .as_str()
            .unwrap()
            .contains("setup print tables")
    );
    assert!(stage.fail(&["drain"]).await.contains("overdue delayed messages still has 1 message"));
    stage.install().await;
    stage.has(1, "dbo.Other").await;
    assert_eq!(stage.finding("delayed-overdue").await, None);

    stage.sql("ALTER QUEUE ssbroker_internal.pump_queue WITH ACTIVATION (STATUS = OFF);").await;
    stage.has(0, "sys.dm_broker_activated_tasks").await;
    stage.sql("EXEC ssbroker.send N'web', N'other', @after_seconds = 1;").await;
    tokio::time::sleep(Duration::from_secs(62)).await;
    assert!(stage.finding("delayed-overdue").await.is_some());
    assert!(stage.succeed(&["outbox"]).await.contains("delayed, and due"));
}

#[tokio::test(start_paused = true)]
async fn nothing_needs_dbo_or_keeps_an_index_from_being_reorganized() {
    let stage = Stage::start().await;
    assert_eq!(stage.count("sys.indexes WHERE allow_page_locks = 0").await, 0);
    assert_eq!(stage.count("sys.sql_modules WHERE execute_as_principal_id IN (1, -2)").await, 0);
}

#[tokio::test(start_paused = true)]
async fn messages_for_a_disabled_queue_survive_the_end_of_its_conversations() {
    let stage = Stage::start().await;
    let burst = send("job", "").repeat(40);
    stage.sql(&burst).await;
    stage.receive("dbo.Inbox", 40).await;

    stage.sql(&format!("ALTER QUEUE dbo.Inbox WITH STATUS = OFF; {burst}")).await;
    stage.succeed(&["end", "--service", "orders", "--yes"]).await;
    stage.sql(&format!("{burst} ALTER QUEUE dbo.Inbox WITH STATUS = ON;")).await;
    assert_eq!(stage.receive("dbo.Inbox", 80).await.len(), 80);
}

#[tokio::test(start_paused = true)]
async fn a_disabled_queue_holds_back_no_message_whose_route_leads_elsewhere() {
    let stage = Stage::start().await;
    stage
        .sql(
            "CREATE ROUTE moved WITH SERVICE_NAME = 'orders', ADDRESS = 'TCP://far.invalid:4022';
             EXEC ssbroker.set_target N'orders', N'shared';
             ALTER QUEUE dbo.Inbox WITH STATUS = OFF;",
        )
        .await;
    stage.sql(&send("job", "")).await;
    assert_eq!(stage.count("sys.transmission_queue WHERE to_service_name = N'orders'").await, 1);
}

#[tokio::test(start_paused = true)]
async fn a_held_reply_or_end_is_no_refused_contract() {
    for answer in ["SEND ON CONVERSATION @h (N'reply')", "END CONVERSATION @h"] {
        let stage = Stage::start().await;
        stage.sql(&format!("{} ALTER QUEUE dbo.Replies WITH STATUS = OFF;", send("question", ""))).await;
        let receive = "DECLARE @h uniqueidentifier; RECEIVE @h = conversation_handle FROM dbo.Inbox;";
        stage.sql(&format!("{receive} {answer};")).await;
        let findings = stage.finding_ids().await;
        assert!(findings.iter().any(|id| id == "queue-off"), "{findings:?}");
        assert!(!findings.iter().any(|id| id.contains("contract")), "{findings:?}");

        // A dialog that the target's service begins is still checked.
        stage
            .sql(
                "ALTER QUEUE dbo.Replies WITH STATUS = ON; DECLARE @h uniqueidentifier;
                 BEGIN DIALOG @h FROM SERVICE orders TO SERVICE 'web' WITH ENCRYPTION = OFF; SEND ON CONVERSATION @h;",
            )
            .await;
        assert!(stage.finding("contract-refused").await.is_some());
    }
}
