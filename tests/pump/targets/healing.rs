//! The library repairs and closes its dialogs without being asked, and without changing the order of a key.

use ssbroker::client::PoolOptions;
use ssbroker::client::workers::UnknownType;

use super::*;
use crate::pump::dialogs::end_all;
use crate::support::Log;

const UNSENT: &str = "ssbroker.unsent WITH (NOLOCK)";
const PENDING: &str = "sys.transmission_queue WITH (NOLOCK) WHERE message_type_name = N'Work'";
const WORKING: &str =
    "sys.conversation_endpoints WITH (NOLOCK) WHERE far_service = N'orders' AND state = 'CO'";

/// Leaves three messages pending on a dialog whose target has vanished.
async fn strand(stage: &Stage, keyed: &Sender) {
    keyed.send_all(messages(1)).await.unwrap();
    stage.receive("dbo.Orders", 1).await;
    stage.sql(&end_all("far_service = N'web'", "WITH CLEANUP")).await;
    keyed.send_all(messages(3)).await.unwrap();
    stage.has(3, PENDING).await;
}

/// A login in both roles, which has begun no dialog.
async fn second_login(stage: &Stage) -> Broker {
    stage.install().await;
    let broker = restricted(stage).await;
    stage
        .sql("ALTER ROLE ssbroker_sender ADD MEMBER app; ALTER ROLE ssbroker_consumer ADD MEMBER app;")
        .await;
    broker
}

#[tokio::test(start_paused = true)]
async fn any_reader_of_replies_resends_the_messages_of_another_login_in_order() {
    for runs_jobs in [false, true] {
        let stage = with_record().await;
        let reader = second_login(&stage).await.worker("dbo.Replies", UnknownType::Ignore);
        let reader = if runs_jobs { reader.jobs(2) } else { reader };
        strand(&stage, &orders(&stage.broker).key("k")).await;

        reader.run_until(stage.has(0, PENDING)).await.unwrap();
        assert_eq!(stage.count(UNSENT).await, 0, "{runs_jobs}");
        assert_eq!(stage.receive("dbo.Orders", 3).await, [0, 1, 2].map(text), "{runs_jobs}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_reader_of_replies_leaves_the_options_of_another_pool_alone() {
    let stage = with_record().await;
    let pool = stage.broker.dialog_pool(PoolOptions::default().lifetime(Duration::from_secs(3600))).unwrap();
    strand(&stage, &pool.sender("web", "orders").contract("Classic").key("k")).await;

    stage.broker.worker("dbo.Replies", UnknownType::Ignore).run_until(stage.has(3, UNSENT)).await.unwrap();
    assert_eq!(stage.count(QUEUED).await, 0);
}

#[tokio::test(start_paused = true)]
async fn a_reader_that_may_begin_no_dialog_keeps_the_messages_as_unsent() {
    let stage = with_record().await;
    let reader = second_login(&stage).await.worker("dbo.Replies", UnknownType::Ignore);
    stage.sql("REVOKE REFERENCES ON CONTRACT::Classic FROM app;").await;
    strand(&stage, &orders(&stage.broker).key("k")).await;

    reader.run_until(stage.has(3, UNSENT)).await.unwrap();
    assert_eq!(stage.count(PENDING).await, 0);
}

#[tokio::test(start_paused = true)]
async fn close_leaves_a_backlog_its_dialog_and_never_waits_for_the_reader() {
    let stage = with_record().await;
    let keyed = orders(&stage.broker).key("k");
    keyed.send_all(messages(2)).await.unwrap();
    keyed.close().await.unwrap();
    assert_eq!(stage.count(WORKING).await, 1);

    let reading =
        stage.hold("DECLARE @body varbinary(max); RECEIVE @body = message_body FROM dbo.Orders").await;
    let begun = tokio::time::Instant::now();
    keyed.close().await.unwrap();
    assert!(begun.elapsed() < Duration::from_secs(1));
    assert_eq!(stage.count(WORKING).await, 1);

    reading.finish(&stage, true).await;
    keyed.close().await.unwrap();
    assert_eq!(stage.count(WORKING).await, 0);
}

async fn working_dialog(stage: &Stage) -> uuid::Uuid {
    stage.sql(&format!("SELECT conversation_handle FROM {WORKING};")).await[0].get(0).unwrap()
}

#[tokio::test(start_paused = true)]
async fn check_backlog_leaves_no_lock_with_its_caller() {
    let stage = with_record().await;
    orders(&stage.broker).key("k").send_all(messages(1)).await.unwrap();
    let dialog = working_dialog(&stage).await;

    let check = format!("DECLARE @has bit; EXEC ssbroker_internal.check_backlog '{dialog}', @has OUTPUT");
    let caller = stage.hold(&check).await;
    assert_eq!(stage.receive("dbo.Orders", 1).await.len(), 1);
    caller.finish(&stage, true).await;
}

#[tokio::test(start_paused = true)]
async fn end_slot_dialog_ends_only_a_drained_dialog_of_the_callers_queue() {
    let stage = with_record().await;
    let sender = restricted(&stage).await;
    let stranger = Broker::connect(&stage.login("stranger").await).await.unwrap();
    let ends = async |broker: &Broker, dialog: uuid::Uuid| -> bool {
        let sql = format!(
            "DECLARE @is_ended bit; BEGIN TRANSACTION; EXEC ssbroker_internal.end_slot_dialog '{dialog}', @is_ended OUTPUT;
             COMMIT; SELECT @is_ended;"
        );
        broker.batch(&sql).await.unwrap().first_row().unwrap().get(0).unwrap()
    };

    orders(&stage.broker).key("k").send_all(messages(2)).await.unwrap();
    let dialog = working_dialog(&stage).await;
    assert!(!ends(&sender, dialog).await, "the target has a backlog");

    stage.receive("dbo.Orders", 2).await;
    let target = stage
        .sql("SELECT conversation_handle FROM sys.conversation_endpoints WHERE far_service = N'web';")
        .await;
    assert!(!ends(&sender, target[0].get(0).unwrap()).await, "that is the target's side");
    assert!(!ends(&stranger, dialog).await, "it lacks RECEIVE");
    assert!(ends(&sender, dialog).await);

    let plain = stage.broker.dialog("web", "orders").begin().await.unwrap();
    assert!(!ends(&sender, plain.handle().as_uuid()).await, "it is in no slot");
}

#[tokio::test(start_paused = true)]
async fn the_command_send_leaves_no_dialog_after_a_quiet_day() {
    let stage = with_record().await;
    stage.succeed(&["send", "web", "orders", "x", "--contract", "Classic", "--type", "Work"]).await;
    stage.send_lines(3, "").await;
    stage.receive("dbo.Orders", 4).await;
    stage.pass_minutes(60).await;
    assert_eq!(stage.count(OPEN).await, 4);

    for _ in 0..2 {
        stage.pass_minutes(25 * 60).await;
    }
    stage.has(0, OPEN).await;
    assert_eq!(stage.rule().await, "shared by record");
}

#[tokio::test(start_paused = true)]
async fn a_reply_without_a_target_is_not_resent_and_holds_up_no_other_message() {
    let stage = with_record().await;
    let insert = "INSERT INTO ssbroker.unsent (noted, from_service_name, to_service_name, contract_name, message_type_name, reason)
        VALUES (SYSUTCDATETIME(), N'orders', N'(unknown)', N'Classic', N'Answer', N''),
            (SYSUTCDATETIME(), N'web', N'orders', N'Classic', N'Work', N'');";
    stage.sql(insert).await;

    let error = stage.fail(&["unsent", "resend", "--all", "--yes"]).await;
    assert!(error.contains("its target is not known"), "{error}");
    assert_eq!((stage.count(UNSENT).await, stage.count(QUEUED).await), (1, 1));
}

#[tokio::test(start_paused = true)]
async fn a_requeue_fails_without_a_reader_and_has_its_note_only_if_that_is_unknown() {
    let stage = with_pump().await;
    stage.install().await;
    let add = "INSERT INTO ssbroker.dead_letters (parked, queue_name, service_name, service_contract_name, message_type_name,
            conversation_handle, conversation_group_id, message_sequence_number, attempts, cause, reason)
        VALUES (SYSUTCDATETIME(), N'[dbo].[Orders]', N'orders', N'Classic', N'Work', NEWID(), NEWID(), 0, 0, N'attempts', N'');";
    stage.sql(&add.repeat(2)).await;
    let requeued = "ssbroker.retries";

    for arguments in [&["dlq", "requeue", "1"][..], &["dlq", "requeue", "--all", "--yes"]] {
        let error = stage.fail(arguments).await;
        assert!(error.contains("nothing was requeued") && error.contains("--from"), "{error}");
    }
    assert_eq!(stage.count(requeued).await, 0);

    let has_note = async |id| {
        let output = stage.run_with(&["dlq", "requeue", id], "").await;
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stderr).unwrap().contains("--from")
    };
    stage.set_target(Some("separate")).await;
    assert!(has_note("1").await);
    stage.set_target(None).await;
    stage.record("dbo.Orders").await;
    assert!(!has_note("2").await);
    assert_eq!(stage.count(requeued).await, 2);
}

#[tokio::test(start_paused = true)]
async fn a_requeue_from_a_service_keeps_an_invalid_letter_and_leaves_its_dialogs_to_the_pump() {
    let stage = with_record().await;
    stage.install().await;
    stage.sql("ALTER MESSAGE TYPE Work VALIDATION = WELL_FORMED_XML;").await;
    let add = "DECLARE @n int = 0;
        WHILE @n < 70 BEGIN
            INSERT INTO ssbroker.dead_letters (parked, queue_name, service_name, service_contract_name, message_type_name,
                conversation_handle, conversation_group_id, message_sequence_number, attempts, cause, reason, message_body)
            VALUES (SYSUTCDATETIME(), N'[dbo].[Orders]', N'orders', IIF(@n = 50, N'Missing', N'Classic'), N'Work', NEWID(), NEWID(),
                0, 0, N'attempts', N'', CAST(IIF(@n = 40, '<open>', CONCAT('<n', @n, '/>')) AS varbinary(max)));
            SET @n += 1;
        END;";
    stage.sql(add).await;

    let error = stage.fail(&["dlq", "requeue", "--all", "--yes", "--from", "web"]).await;
    assert!(error.contains("dead letter 41 again") && error.contains("well-formed XML"), "{error}");
    assert!(error.contains("dead letter 51 again") && error.contains("68 dead letters requeued"), "{error}");
    assert_eq!((stage.count("ssbroker.dead_letters").await, stage.count(QUEUED).await), (2, 68));
    assert_eq!(stage.count("ssbroker_internal.separate_dialogs").await, 68);
}

#[tokio::test(start_paused = true)]
async fn each_send_is_logged_with_its_dialog_and_without_its_key_or_body() {
    let stage = with_record().await;
    let log = Log::with_debug();
    let keyed = orders(&stage.broker).key("secret-key");
    let send = || keyed.send("Work", "secret-body");
    send().await.unwrap();
    futures_util::future::try_join_all([send(), send(), send()]).await.unwrap();
    send_in_transaction(&stage.broker, &keyed, 1).await.unwrap();
    let identified = [(uuid::Uuid::new_v4(), outgoing(1).remove(0))];
    keyed.pool().send_once(&destination().key("secret-key"), &identified).await.unwrap();

    let dialog = working_dialog(&stage).await;
    assert_eq!(
        log.lines_with(&format!("sent service=orders dialog={dialog} has_key=true messages=1")).len(),
        6
    );

    orders(&stage.broker).dialog_per_message().send("Work", "secret-body").await.unwrap();
    let separate: uuid::Uuid =
        stage.sql(&format!("SELECT conversation_handle FROM {SEPARATE};")).await[0].get(0).unwrap();
    assert_eq!(log.lines_with(&format!("dialog={separate} has_key=false")).len(), 1);
    assert_eq!(log.lines_with("secret"), [""; 0]);
}

/// The grant is the one in `src/client/send/reference.md`.
#[tokio::test(start_paused = true)]
async fn run_delayed_needs_one_more_grant_than_a_sender_has() {
    let stage = with_record().await;
    let broker = second_login(&stage).await;
    let keyed = orders(&broker).key("k");
    sweep().await;
    stage.sql("ALTER QUEUE ssbroker_internal.pump_queue WITH ACTIVATION (STATUS = OFF);").await;
    keyed.delay(Duration::from_secs(1)).send("Work", Body::utf16(text(0))).await.unwrap();
    tokio::time::sleep(Duration::from_secs(2)).await;
    assert_eq!(keyed.pool().send_due().await.unwrap_err().kind(), ssbroker::ErrorKind::PermissionDenied);

    stage.sql("GRANT SELECT, DELETE ON ssbroker.delayed_messages TO app;").await;
    assert_eq!(keyed.pool().send_due().await.unwrap().sent, 1);
}

/// The emulator takes no schema lock on a function, so this function waits for a row instead.
#[tokio::test(start_paused = true)]
async fn a_lock_timeout_after_the_receive_of_a_check_deletes_no_message() {
    let stage = with_pump().await;
    let waiting_function = "ALTER FUNCTION ssbroker_internal.error_rank (@error nvarchar(max)) RETURNS int AS
        BEGIN RETURN (SELECT MAX(n) FROM dbo.Busy); END;";
    let failed_dialog = "DECLARE @h uniqueidentifier;
        BEGIN DIALOG @h FROM SERVICE web TO SERVICE N'orders' ON CONTRACT Classic WITH ENCRYPTION = OFF;
        SEND ON CONVERSATION @h MESSAGE TYPE Work (N'<m/>');
        END CONVERSATION @h WITH ERROR = 1 DESCRIPTION = N'withdrawn';";
    let check = "DECLARE @is_received bit, @conversation uniqueidentifier = (
            SELECT conversation_id FROM sys.conversation_endpoints WHERE far_service = N'web');
        BEGIN TRANSACTION;
        EXEC ssbroker_internal.check_received NULL, @conversation, @is_received OUTPUT;
        COMMIT;";
    stage.sql("CREATE TABLE dbo.Busy (n int); INSERT INTO dbo.Busy VALUES (0);").await;
    stage.sql(waiting_function).await;
    stage.sql(failed_dialog).await;

    let open = stage.hold("UPDATE dbo.Busy SET n = 1").await;
    stage.sql(check).await;
    open.finish(&stage, false).await;
    assert_eq!(stage.count(QUEUED).await, 1);
}
