//! Delayed messages and schedules of a Rust sender keep their place in the order of their key.

use std::time::Duration;

use ssbroker::{Body, Broker, ErrorKind, Sender};

use crate::pump::stage::Stage;
use crate::support::{Embedded, InDatabase, run_script, written_by};

const SECOND: Duration = Duration::from_secs(1);
const QUEUED: &str = "dbo.Inbox WITH (NOLOCK) WHERE message_type_name = N'DEFAULT'";
const DIALOGS: &str = "(SELECT DISTINCT conversation_handle FROM dbo.Inbox WITH (NOLOCK)) AS used";
const HANDED: &str = "ssbroker_internal.handed_slots WITH (NOLOCK)";
const PENDING: &str = "sys.transmission_queue WITH (NOLOCK) WHERE message_type_name = N'DEFAULT'";

const CHECKED: &str = r#"CREATE XML SCHEMA COLLECTION dbo.Numbers AS N'<schema xmlns="http://www.w3.org/2001/XMLSchema">
        <element name="n" type="int"/></schema>';
    CREATE MESSAGE TYPE number VALIDATION = VALID_XML WITH SCHEMA COLLECTION dbo.Numbers;
    CREATE CONTRACT checked (number SENT BY INITIATOR);
    ALTER SERVICE orders (ADD CONTRACT checked);"#;

fn keyed(broker: &Broker) -> Sender {
    broker.sender("web", "orders").key("k")
}

async fn send(sender: &Sender, text: &str) {
    sender.send("DEFAULT", Body::utf16(text)).await.unwrap();
}

async fn schedule(broker: &Broker, sender: &Sender, delay: Duration, text: &str) {
    let schedule = sender.schedule(text).after(delay);
    schedule.save(&mut broker.clone(), "DEFAULT", Body::utf16(text)).await.unwrap();
}

/// Ends the target's side of the only dialog, with these options.
async fn end_target(stage: &Stage, options: &str) {
    let end = format!(
        "DECLARE @h uniqueidentifier = (SELECT conversation_handle FROM sys.conversation_endpoints WHERE far_service = N'web');
         END CONVERSATION @h {options};"
    );
    stage.sql(&end).await;
}

/// A sender that owns its service, and has only the role `ssbroker_sender`.
async fn restricted(stage: &Stage) -> Broker {
    let connection = stage.login("app").await;
    let grants = "ALTER ROLE ssbroker_sender ADD MEMBER app; GRANT RECEIVE ON dbo.Replies TO app;
        GRANT REFERENCES ON CONTRACT::[DEFAULT] TO app; ALTER AUTHORIZATION ON SERVICE::web TO app;
        GRANT SEND ON SERVICE::orders TO app;";
    stage.sql(grants).await;
    Broker::connect(&connection).await.unwrap()
}

#[tokio::test(start_paused = true)]
async fn delays_and_schedules_travel_on_the_dialog_of_their_key_when_they_are_due() {
    let stage = Stage::start().await;
    let broker = restricted(&stage).await;
    let sender = keyed(&broker);

    send(&sender.delay(3 * SECOND), "4").await;
    schedule(&broker, &sender, 2 * SECOND, "3").await;
    let mut tx = broker.begin().await.unwrap();
    tx.send(&sender.delay(SECOND), "DEFAULT", Body::utf16("2")).await.unwrap();
    tx.commit().await.unwrap();
    send(&sender, "1").await;

    tokio::time::sleep(4 * SECOND).await;
    send(&sender, "5").await;
    assert_eq!((stage.count(DIALOGS).await, stage.count(HANDED).await), (1, 0));
    assert_eq!(stage.receive("dbo.Inbox", 5).await, ["1", "2", "3", "4", "5"]);
}

#[tokio::test(start_paused = true)]
async fn overdue_delays_and_schedules_leave_in_the_order_of_their_times() {
    let stage = Stage::start().await;
    let sender = stage.broker.sender("web", "orders").key("k".repeat(400));
    tokio::time::sleep(5 * SECOND).await;
    stage.sql("ALTER QUEUE ssbroker_internal.pump_queue WITH ACTIVATION (STATUS = OFF);").await;

    send(&sender.delay(2 * SECOND), "2").await;
    schedule(&stage.broker, &sender, SECOND, "1").await;
    tokio::time::sleep(5 * SECOND).await;
    stage.sql("ALTER QUEUE ssbroker_internal.pump_queue WITH ACTIVATION (STATUS = ON);").await;
    assert_eq!(stage.receive("dbo.Inbox", 2).await, ["1", "2"]);
}

#[tokio::test(start_paused = true)]
async fn a_schedule_keeps_a_key_of_any_length() {
    let stage = Stage::start().await;
    let sender = stage.broker.sender("web", "orders").key("k".repeat(500));
    send(&sender, "1").await;
    schedule(&stage.broker, &sender, SECOND, "2").await;

    stage.has(2, QUEUED).await;
    assert_eq!(stage.count(DIALOGS).await, 1);
}

#[tokio::test(start_paused = true)]
async fn close_keeps_the_dialog_that_a_stored_message_waits_for() {
    let stage = Stage::start().await;
    let broker = restricted(&stage).await;
    let sender = broker.sender("web", "orders");
    send(&sender.key("a").delay(5 * SECOND), "delayed").await;
    schedule(&broker, &sender.key("b"), 5 * SECOND, "scheduled").await;
    broker.close().await.unwrap();

    stage.has(2, QUEUED).await;
    assert_eq!(stage.count(HANDED).await, 0);

    // With nothing left to wait for, the next `close` ends them.
    stage.receive("dbo.Inbox", 2).await;
    let successor = keyed(&stage.broker);
    send(&successor, "next").await;
    stage.receive("dbo.Inbox", 1).await;
    successor.close().await.unwrap();
    stage.has(0, "sys.conversation_endpoints WHERE far_service = N'orders' AND state IN ('SO', 'CO')").await;
}

#[tokio::test(start_paused = true)]
async fn a_due_message_follows_those_that_a_gone_sender_has_left_on_a_failed_dialog() {
    let stage = Stage::start().await;
    let sender = keyed(&stage.broker);
    send(&sender, "1").await;
    stage.receive("dbo.Inbox", 1).await;
    send(&sender.delay(5 * SECOND), "3").await;
    end_target(&stage, "WITH CLEANUP").await;
    send(&sender, "2").await;
    assert_eq!(stage.count(PENDING).await, 1);

    assert_eq!(stage.receive("dbo.Inbox", 2).await, ["2", "3"]);
    assert_eq!(stage.count("ssbroker.unsent").await, 0);
}

#[tokio::test(start_paused = true)]
async fn a_due_message_that_the_target_rejects_becomes_unsent_without_its_sender() {
    let stage = Stage::start().await;
    send(&keyed(&restricted(&stage).await).delay(SECOND), "denied").await;
    stage.sql("DENY SEND ON SERVICE::orders TO app;").await;

    stage.has(1, "ssbroker.unsent WHERE error_code = -8494").await;
    assert_eq!(stage.count(PENDING).await, 0);
}

#[tokio::test(start_paused = true)]
async fn a_body_that_misses_its_schema_fails_no_dialog() {
    let stage = Stage::start().await;
    stage.sql(CHECKED).await;
    let call =
        "EXEC ssbroker.send N'web', N'orders', N'<n>one</n>', @contract = N'checked', @type = N'number';";
    let error = stage.broker.batch(call).await.unwrap_err();
    assert!(error.to_string().contains("does not fit the schema"), "{error}");

    let later = keyed(&stage.broker).contract("checked").delay(SECOND);
    for text in ["<n>1</n>", "<n>two</n>", "<n>3</n>"] {
        later.send("number", Body::utf16(text)).await.unwrap();
    }
    stage.has(2, "dbo.Inbox WITH (NOLOCK) WHERE message_type_name = N'number'").await;
    assert_eq!(stage.count("ssbroker.unsent WHERE reason LIKE N'%schema%'").await, 1);
    assert_eq!((stage.count(DIALOGS).await, stage.count(HANDED).await), (1, 0));
}

#[tokio::test(start_paused = true)]
async fn a_due_message_waits_for_a_disabled_queue_and_survives_a_clean_up() {
    let stage = Stage::start().await;
    let sender = keyed(&stage.broker);
    send(&sender, "1").await;
    stage.receive("dbo.Inbox", 1).await;
    stage.sql("ALTER QUEUE dbo.Inbox WITH STATUS = OFF;").await;
    send(&sender.delay(SECOND), "2").await;
    tokio::time::sleep(2 * SECOND).await;

    end_target(&stage, "").await;
    stage.sql("ALTER QUEUE dbo.Inbox WITH STATUS = ON;").await;
    assert_eq!(stage.receive("dbo.Inbox", 1).await, ["2"]);
}

#[tokio::test(start_paused = true)]
async fn a_dialog_that_was_begun_for_a_delay_loses_nothing_to_a_new_reader() {
    let stage = Stage::start().await;
    let later = keyed(&stage.broker).delay(2 * SECOND);
    for text in ["1", "2"] {
        send(&later, text).await;
    }
    stage.sql("EXEC ssbroker.set_target N'orders', NULL;").await;

    // The second waits in the log until the first is received.
    stage.has(1, "ssbroker_internal.held_lanes WITH (NOLOCK)").await;
    assert_eq!(stage.count(QUEUED).await, 1);
    assert_eq!(stage.receive("dbo.Inbox", 2).await, ["1", "2"]);
}

#[tokio::test(start_paused = true)]
async fn flush_reports_once_what_an_end_on_a_disabled_queue_has_lost() {
    for sends_again in [false, true] {
        let stage = Stage::start().await;
        let sender = keyed(&restricted(&stage).await);
        send(&sender, "0").await;
        stage.receive("dbo.Inbox", 1).await;
        stage.sql("ALTER QUEUE dbo.Inbox WITH STATUS = OFF;").await;
        end_target(&stage, "").await;
        for text in ["1", "2", "3"] {
            send(&sender, text).await;
        }
        stage.sql("ALTER QUEUE dbo.Inbox WITH STATUS = ON;").await;
        stage.has(0, PENDING).await;
        assert_eq!(stage.count(QUEUED).await, 0);

        // This send ends the dialog, so only the stored number is left.
        if sends_again {
            send(&sender, "4").await;
        }
        let error = sender.flush().await.unwrap_err();
        assert_eq!(error.kind(), ErrorKind::MessageRefused);
        assert!(error.to_string().contains("has discarded 3 messages"), "{error}");
        sender.flush().await.unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn close_accepts_keys_that_the_pump_has_taken_back_from_an_ended_dialog() {
    let stage = Stage::start().await;
    let sender = keyed(&stage.broker);
    let end_senders_side =
        "DECLARE @h uniqueidentifier = (SELECT conversation_handle FROM sys.conversation_endpoints
        WHERE far_service = N'orders' AND state = 'CO'); END CONVERSATION @h;";
    send(&sender, "0").await;
    stage.sql(end_senders_side).await;
    for text in ["1", "2", "3"] {
        send(&sender, text).await;
    }
    stage.receive("dbo.Inbox", 1).await;
    stage.has(3, QUEUED).await;

    // The pump takes its unread messages back, and the target is now separate, so each waits for its predecessor.
    stage.sql("EXEC ssbroker.set_target N'orders', NULL;").await;
    stage.sql(end_senders_side).await;
    stage.has(2, "ssbroker_internal.outgoing WITH (NOLOCK) WHERE number < 0").await;
    sender.close().await.unwrap();
    assert_eq!(stage.receive("dbo.Inbox", 3).await, ["1", "2", "3"]);
}

#[tokio::test(start_paused = true)]
async fn what_the_previous_release_has_stored_is_sent_once_after_the_upgrade() {
    let stage = Stage::empty(InDatabase::create(Embedded::start().await, "Shop").await).await;
    let objects = "CREATE QUEUE dbo.Replies; CREATE SERVICE web ON QUEUE dbo.Replies;
        CREATE QUEUE dbo.Inbox; CREATE SERVICE orders ON QUEUE dbo.Inbox ([DEFAULT]);";
    stage.sql(objects).await;
    run_script(&stage.broker, &written_by("v0_14_0", "sql/tables.sql")).await;
    stage.record("dbo.Inbox").await;

    // On these objects, the library stores the same rows as that release.
    let sender = keyed(&stage.broker);
    send(&sender.delay(20 * SECOND), "delayed").await;
    schedule(&stage.broker, &sender, 40 * SECOND, "scheduled").await;
    stage.succeed(&["setup", "upgrade", "--yes"]).await;
    send(&sender.delay(50 * SECOND), "after the upgrade").await;
    assert_eq!(stage.count("ssbroker.delayed_messages WHERE slot IS NOT NULL").await, 1);

    stage.has(3, QUEUED).await;
    assert_eq!(stage.receive("dbo.Inbox", 3).await, ["delayed", "scheduled", "after the upgrade"]);
    assert_eq!(stage.count("ssbroker.delayed_messages").await + stage.count("ssbroker.schedules").await, 0);
}
