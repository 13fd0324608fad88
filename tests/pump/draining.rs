//! `drain --queue`, the backlog that waits outside a queue, and the manual's way to empty a queue.

use super::stage::{Stage, send};
use crate::support::{Ended, without_server};

const DRAIN: [&str; 3] = ["drain", "--queue", "dbo.Inbox"];
const SEND_ON_NEW_DIALOG: &str = "DECLARE @h uniqueidentifier;
    BEGIN DIALOG @h FROM SERVICE [web] TO SERVICE 'orders' WITH ENCRYPTION = OFF;
    SEND ON CONVERSATION @h (N'one')";
const PASSWORD: &str = "Secret-456";
const OTHER_QUEUE: &str = "CREATE QUEUE dbo.Other; CREATE SERVICE [other] ON QUEUE dbo.Other ([DEFAULT]);";

/// Inserts a row of this queue that is due in so many hours. In `retries`, it is a requeued letter.
fn store(table: &str, queue: &str, hours: i32) -> String {
    let own_column = if table == "retries" { "retries" } else { "stored" };
    let own_value = if table == "retries" { "0" } else { "SYSUTCDATETIME()" };
    format!(
        "INSERT INTO ssbroker.{table} (queue_name, due, attempts, {own_column}, conversation_group_id,
             conversation_handle, message_sequence_number, service_name, service_contract_name, message_type_name,
             validation, priority)
         VALUES (N'[dbo].[{queue}]', DATEADD(hour, {hours}, SYSUTCDATETIME()), 0, {own_value}, NEWID(), NEWID(), 0,
             N'orders', N'DEFAULT', N'DEFAULT', N'N', 5);"
    )
}

/// Sends five messages of one key to a separate target, so that four wait in the pump.
async fn hold_keys(stage: &Stage) {
    stage.sql("EXEC ssbroker.set_target N'orders', 'separate';").await;
    stage.sql(&send("keyed", ", @key = N'k'").repeat(5)).await;
    stage.has(4, "ssbroker_internal.outgoing WITH (NOLOCK) WHERE hold_id > 0").await;
}

async fn add_user(stage: &Stage, user: &str, grants: &str) {
    stage.sql(&format!("{} {grants}", stage.backend.create_user(user, PASSWORD))).await;
}

async fn run_as(stage: &Stage, user: &str, arguments: &[&str]) -> Ended {
    let connection = stage.backend.connection_of(user, PASSWORD);
    without_server(arguments).env("SSBROKER_CONNECTION", connection).output().await.unwrap().into()
}

/// Expects the failure of a single check.
async fn is_left(stage: &Stage, what: &str) {
    let error = stage.fail(&DRAIN).await;
    assert!(error.contains(what), "{error}");
}

#[tokio::test]
async fn it_counts_every_place_and_only_names_what_is_not_due() {
    let stage = Stage::start().await;
    hold_keys(&stage).await;
    stage.sql(&store("retries", "Inbox", 0).repeat(3)).await;
    stage.sql("UPDATE TOP (2) ssbroker.retries SET retries = 1;").await;
    stage.sql(&store("work_items", "Inbox", 0)).await;
    stage.sql(&send("tomorrow", ", @after_seconds = 86400")).await;
    is_left(
        &stage,
        "9 messages (4 in the pump, 1 in the queue, 1 requeued letter, 2 due retries, 1 running or due job)",
    )
    .await;

    stage.receive("dbo.Inbox", 5).await;
    stage.sql("UPDATE ssbroker.retries SET retries = 1, due = DATEADD(hour, 1, due);").await;
    stage.sql("UPDATE ssbroker.work_items SET due = DATEADD(hour, 1, due), lease = NEWID(), leased_until = due;").await;
    is_left(&stage, "1 message (1 running or due job)").await;

    stage.sql("UPDATE ssbroker.work_items SET lease = NULL, leased_until = NULL;").await;
    let drained: Ended = stage.run_with(&["drain", "--queue", "dbo.Inbox", "--wait", "1m"], "").await.into();
    assert_eq!(drained.code, Some(0), "{drained:?}");
    assert!(
        drained.err.contains("3 later retries, 1 job that is due later, 1 delayed message"),
        "{drained:?}"
    );
}

#[tokio::test]
async fn an_uncommitted_receive_delete_or_send_is_awaited_even_with_row_versions() {
    let mut stage = Stage::start().await;
    stage.set("READ_COMMITTED_SNAPSHOT ON").await;

    for (arrival, place, handling) in [
        (send("one", ""), "dbo.Inbox", "RECEIVE TOP (1) message_body FROM dbo.Inbox"),
        (store("retries", "Inbox", 0), "ssbroker.retries", "DELETE FROM ssbroker.retries"),
        (store("work_items", "Inbox", 1), "ssbroker.work_items", "DELETE FROM ssbroker.work_items"),
    ] {
        stage.sql(&arrival).await;
        stage.has(1, place).await;
        let handler = stage.hold(handling).await;
        is_left(&stage, "still has").await;
        handler.finish(&stage, true).await;
        stage.succeed(&["drain", "--queue", "dbo.Inbox", "--wait", "1m"]).await;
    }

    let sender = stage.hold(SEND_ON_NEW_DIALOG).await;
    is_left(&stage, "in flight").await;
    sender.finish(&stage, false).await;
}

#[tokio::test]
async fn work_under_an_earlier_name_of_the_queue_is_not_done() {
    let stage = Stage::start().await;
    stage.sql(&(store("retries", "Former", 0) + &store("work_items", "Former", 0))).await;

    is_left(&stage, "2 messages (2 under an earlier name of the queue").await;
}

#[tokio::test]
async fn the_work_of_another_queue_holds_nothing_up() {
    let stage = Stage::start().await;
    let send_other = "EXEC ssbroker.send @from = N'web', @to = N'other', @text = N'x', @key = N'k';";
    stage.sql(OTHER_QUEUE).await;
    stage
        .sql(&[send_other.repeat(3), store("retries", "Other", 0), store("work_items", "Other", 0)].concat())
        .await;
    stage.has(1, "dbo.Other").await;

    let handling = "RECEIVE TOP (1) message_body FROM dbo.Other; DELETE FROM ssbroker.retries; DELETE FROM ssbroker.work_items;";
    let handler = stage.hold(&format!("{handling} {}", send_other.trim_end_matches(';'))).await;
    stage.succeed(&DRAIN).await;
    handler.finish(&stage, false).await;
}

#[tokio::test]
async fn a_login_needs_to_read_the_queue_and_is_given_the_grant() {
    let stage = Stage::start().await;
    hold_keys(&stage).await;
    add_user(
        &stage,
        "worker",
        "GRANT RECEIVE ON dbo.Inbox TO worker; ALTER ROLE ssbroker_consumer ADD MEMBER worker;",
    )
    .await;
    add_user(
        &stage,
        "monitor",
        "GRANT VIEW DEFINITION TO monitor; ALTER ROLE ssbroker_monitor ADD MEMBER monitor;",
    )
    .await;
    add_user(
        &stage,
        "sender",
        "GRANT RECEIVE ON dbo.Replies TO sender; ALTER ROLE ssbroker_sender ADD MEMBER sender;",
    )
    .await;

    let denied = run_as(&stage, "sender", &DRAIN).await;
    assert_eq!(denied.code, Some(4), "{denied:?}");
    let id = stage.sql("SELECT OBJECT_ID(N'dbo.Inbox');").await[0].get::<i32>(0).unwrap();
    let call = format!("EXECUTE AS USER = N'sender'; EXEC ssbroker_internal.queue_work {id};");
    let other = Stage::empty(stage.backend.clone()).await;
    assert!(other.broker.batch(&call).await.unwrap_err().to_string().contains("needs RECEIVE or SELECT"));

    stage.sql(denied.err.split_once("can run: ").unwrap().1).await;
    for user in ["worker", "monitor", "sender"] {
        let counted = run_as(&stage, user, &DRAIN).await;
        assert!(counted.code == Some(1) && counted.err.contains("5 messages"), "{user}: {counted:?}");
    }
    assert!(stage.fail(&["drain", "--queue", "dbo.Missing"]).await.contains("does not exist"));
}

#[tokio::test]
async fn without_the_pump_only_an_owner_can_count_the_pending_messages() {
    let stage = Stage::empty_on_any_server().await;
    stage.sql("CREATE QUEUE dbo.Inbox WITH RETENTION = ON; CREATE SERVICE [orders] ON QUEUE dbo.Inbox ([DEFAULT]);").await;
    add_user(&stage, "worker", "GRANT RECEIVE ON dbo.Inbox TO worker;").await;
    stage.sql("ALTER QUEUE dbo.Inbox WITH STATUS = OFF; CREATE QUEUE dbo.Replies; CREATE SERVICE [web] ON QUEUE dbo.Replies;").await;
    stage.sql(SEND_ON_NEW_DIALOG).await;

    is_left(&stage, "1 message (1 in the transmission queue)").await;
    let denied = run_as(&stage, "worker", &DRAIN).await;
    assert!(
        denied.code == Some(4) && denied.err.contains("ALTER ROLE [db_owner] ADD MEMBER [worker]"),
        "{denied:?}"
    );

    // The retained copy of the message is no work.
    stage.sql("ALTER QUEUE dbo.Inbox WITH STATUS = ON, RETENTION = ON;").await;
    stage.receive("dbo.Inbox", 1).await;
    assert_eq!(stage.count("dbo.Inbox").await, 1);
    stage.succeed(&["drain", "--queue", "dbo.Inbox", "--wait", "1m"]).await;
}

#[tokio::test]
async fn a_policy_that_hides_jobs_is_not_taken_for_an_empty_table() {
    let stage = Stage::start().await;
    stage.sql(&store("work_items", "Inbox", 0)).await;
    stage.sql("DROP SECURITY POLICY ssbroker.work_items_by_queue;").await;
    stage
        .sql(
            "CREATE FUNCTION dbo.is_shown (@queue nvarchar(300)) RETURNS TABLE WITH SCHEMABINDING AS
             RETURN SELECT 1 AS is_shown WHERE @queue = N'another';",
        )
        .await;
    stage.sql("CREATE SECURITY POLICY dbo.own ADD FILTER PREDICATE dbo.is_shown(queue_name) ON ssbroker.work_items;").await;

    is_left(&stage, "a security policy").await;
}

#[tokio::test]
async fn queues_counts_keys_in_the_pump_and_requeued_letters_for_the_logins_that_may_know() {
    let stage = Stage::start().await;
    hold_keys(&stage).await;
    stage.sql(&store("retries", "Inbox", 0).repeat(3)).await;
    stage.sql("UPDATE TOP (1) ssbroker.retries SET retries = 1;").await;
    stage.sql("UPDATE ssbroker_internal.outgoing SET stored = DATEADD(hour, -1, stored);").await;
    let sees_depths = "GRANT VIEW DEFINITION, VIEW DATABASE STATE TO";
    add_user(
        &stage,
        "monitor",
        &format!("{sees_depths} monitor; ALTER ROLE ssbroker_monitor ADD MEMBER monitor;"),
    )
    .await;
    add_user(&stage, "reader", &format!("{sees_depths} reader; GRANT SELECT ON dbo.Inbox TO reader;")).await;
    add_user(&stage, "stranger", &format!("{sees_depths} stranger;")).await;

    for (user, messages, is_old) in [("monitor", 7, true), ("reader", 7, true), ("stranger", 1, false)] {
        let listed = run_as(&stage, user, &["queues", "--json"]).await.out;
        let row = listed.lines().find(|line| line.contains("[Inbox]")).unwrap();
        let row: serde_json::Value = serde_json::from_str(row).unwrap();
        assert_eq!(row["messages"], messages, "{user}");
        assert_eq!(row["oldest_seconds"].as_i64() >= Some(3_600), is_old, "{user}: {row}");
    }
}

#[cfg(unix)]
#[tokio::test]
#[ignore = "slow"]
async fn the_manuals_recipe_empties_a_queue_and_keeps_its_dialogs() {
    let page = include_str!("../../docs/operations/backlog.md");
    let section = page.split_once("## Empty a queue").unwrap().1;
    let recipe = section.split("```").nth(1).unwrap().strip_prefix("sh").unwrap();
    let stage = Stage::start().await;
    stage.sql(&send("useless", "").repeat(250)).await;
    stage.has(250, "dbo.Inbox").await;
    hold_keys(&stage).await;
    stage.sql(&store("retries", "Inbox", 0)).await;
    let open = "sys.conversation_endpoints WHERE far_service = N'web' AND state = 'CO'";
    let dialogs = stage.count(open).await;

    let folder = tempfile::TempDir::new().unwrap();
    let mut shell = tokio::process::Command::new("sh");
    shell.args(["-ec", &recipe.replace("dbo.OrderQueue", "dbo.Inbox")]).current_dir(folder.path());
    shell.env("PATH", crate::support::path_with_program());
    shell.env("SSBROKER_CONNECTION", stage.backend.connection_string());
    let ended: Ended = shell.output().await.unwrap().into();

    assert_eq!(ended.code, Some(0), "{ended:?}");
    let discarded = std::fs::read_to_string(folder.path().join("discarded.jsonl")).unwrap();
    assert_eq!(discarded.lines().count(), 250 + 5 + 1);
    assert!(stage.count(open).await >= dialogs);
}
