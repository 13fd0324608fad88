//! The teardown changes everything or nothing, and neither breaks the application nor deletes its messages.

use super::other_readers::with_message;
use super::rejections::reject;
use super::stage::{Stage, send};

const OURS: &str = "(SELECT SCHEMA_NAME(schema_id) FROM sys.objects UNION ALL SELECT name FROM sys.schemas
    UNION ALL SELECT name FROM sys.database_principals UNION ALL SELECT name FROM sys.extended_properties) AS ours (name)
    WHERE name LIKE N'ssbroker%'";
const OPEN_DIALOGS: &str =
    "sys.conversation_endpoints WHERE state IN ('SO', 'CO') AND far_service <> N'//ssbroker/pump'";

/// Runs the printed script. If that fails, it must have changed nothing.
async fn tear_down(stage: &Stage) -> Result<(), String> {
    let before = (stage.count(OURS).await, stage.count(OPEN_DIALOGS).await);
    let output =
        stage.run_with(&["setup", "run", "-"], &stage.succeed(&["setup", "print", "teardown"]).await).await;
    if output.status.success() {
        return Ok(());
    }
    assert_eq!((stage.count(OURS).await, stage.count(OPEN_DIALOGS).await), before);
    Err(String::from_utf8(output.stderr).unwrap())
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn it_names_every_caller_and_no_comment() {
    let stage = Stage::start().await;
    let long = format!("PRINT 1; {} EXEC ssbroker.wake_pump", "PRINT 2; ".repeat(1000));
    let calls = [
        "EXEC[ssbroker] . /* x */\n[WAKE_PUMP]",
        "PRINT '--'; EXEC Shop.\"ssbroker\".wake_pump",
        "SELECT 1 AS [it's]], /*]; SELECT * FROM ssbroker_internal.outgoing",
        "EXEC (N'EXEC ssbroker.wake_pump')",
        "/* it's -- */ EXEC ssbroker.wake_pump",
        &long,
    ];
    let mentions = [
        "RETURN -- EXEC ssbroker.wake_pump",
        "/* /* nested */ it's EXEC ssbroker.wake_pump */ RETURN",
        "EXEC ssbroker.send_mail; EXEC my_ssbroker.wake_pump; EXEC msdb.ssbroker.wake_pump; PRINT N'ssbroker'",
    ];
    for (name, bodies) in [("call", &calls[..]), ("mention", &mentions[..])] {
        for (number, body) in bodies.iter().enumerate() {
            stage.sql(&format!("CREATE PROCEDURE dbo.{name}{number} AS {body}")).await;
        }
    }
    stage.sql("CREATE SYNONYM dbo.[100%] FOR ssbroker.unsent;").await;
    stage.sql("CREATE PROCEDURE ssbroker.neighbour AS EXEC wake_pump").await;
    stage.sql("CREATE PROCEDURE ssbroker.send_mail AS RETURN").await;

    let error = tear_down(&stage).await.unwrap_err();
    assert!(
        error.contains("[100%]") && error.contains("[neighbour]") && !error.contains("mention"),
        "{error}"
    );
    for number in 0..calls.len() {
        assert!(error.contains(&format!("[dbo].[call{number}]")), "{number}: {error}");
        stage.sql(&format!("DROP PROCEDURE dbo.call{number};")).await;
    }
    stage.sql("DROP SYNONYM dbo.[100%]; DROP PROCEDURE ssbroker.neighbour;").await;
    tear_down(&stage).await.unwrap();
    assert_eq!(stage.count(OURS).await, 2, "only the user's procedure and its schema stay");
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn it_stops_at_a_watch_that_is_no_longer_listed() {
    for (mode, named) in [("trigger", "[ssbroker_watch_Stock]"), ("tracking", "[ssbroker_watch].[Stock]")] {
        let stage = Stage::start().await;
        stage.sql("CREATE TABLE dbo.Stock (id int PRIMARY KEY);").await;
        stage.succeed(&["watch", "add", "dbo.Stock", "--capture", mode, "--yes"]).await;
        stage
            .sql("DELETE FROM ssbroker_internal.watched_columns; DELETE FROM ssbroker_internal.watches;")
            .await;
        assert!(tear_down(&stage).await.unwrap_err().contains(named), "{mode}");
        stage.sql("INSERT INTO dbo.Stock VALUES (1);").await;
    }
}

#[tokio::test(start_paused = true)]
async fn an_error_in_its_last_steps_undoes_all_others() {
    let stage = Stage::start().await;
    stage.sql(&send("before", "")).await;
    stage.sql("CREATE SCHEMA obstacle AUTHORIZATION ssbroker_pump;").await;
    tear_down(&stage).await.unwrap_err();
    stage.sql(&send("after", ", @key = N'k'")).await;
    assert_eq!(stage.receive("dbo.Inbox", 2).await, ["before", "after"]);
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn it_stops_at_pending_messages_and_replies_and_ends_its_dialogs_behind_the_delivered_ones() {
    for dialogs in ["shared", "separate"] {
        let stage = Stage::start().await;
        stage.sql(&format!("EXEC ssbroker.set_target N'orders', N'{dialogs}';")).await;
        // A message for a queue that is already disabled would wait in the pump's log.
        let disable = "ALTER QUEUE dbo.Inbox WITH STATUS = OFF;";
        stage.sql(&format!("BEGIN TRANSACTION; {} {disable} COMMIT;", send("order", ""))).await;
        let error = tear_down(&stage).await.unwrap_err();
        assert!(error.contains("1 pending in sys.transmission_queue"), "{error}");

        stage.sql("ALTER QUEUE dbo.Inbox WITH STATUS = ON;").await;
        stage.has(1, "dbo.Inbox").await;
        stage.sql("DECLARE @h uniqueidentifier = (SELECT conversation_handle FROM dbo.Inbox); SEND ON CONVERSATION @h (N'reply');").await;
        let error = tear_down(&stage).await.unwrap_err();
        assert!(error.contains("1 in [dbo].[Replies]"), "{error}");

        assert_eq!(stage.receive("dbo.Replies", 1).await, ["reply"]);
        tear_down(&stage).await.unwrap();
        assert_eq!((stage.count(OURS).await, stage.count(OPEN_DIALOGS).await), (0, 0));
        assert_eq!(stage.count("dbo.Inbox WHERE message_type_name LIKE N'%/EndDialog'").await, 1);
        assert_eq!(stage.receive("dbo.Inbox", 1).await, ["order"]);
    }
}

#[tokio::test(start_paused = true)]
async fn it_stops_at_an_unread_error_and_ends_its_dialog_once_that_is_read() {
    for dialogs in ["shared", "separate"] {
        let stage = with_message(dialogs).await;
        reject(&stage, "dbo.Inbox", "declined").await;
        stage.has(1, "ssbroker_internal.unread_errors").await;
        let error = tear_down(&stage).await.unwrap_err();
        assert!(error.contains("1 in [dbo].[Replies]"), "{dialogs}: {error}");

        stage.sql("DECLARE @h uniqueidentifier; RECEIVE @h = conversation_handle FROM dbo.Replies;").await;
        tear_down(&stage).await.unwrap();
        let open = "sys.conversation_endpoints WHERE far_service = N'orders' AND state <> 'CD'";
        assert_eq!(stage.count(open).await, 0, "{dialogs}");
    }
}

#[tokio::test(start_paused = true)]
async fn the_teardown_of_two_services_keeps_the_first_if_the_second_has_messages() {
    let stage = Stage::start().await;
    stage.sql(&send("order", "")).await;
    let print = "setup print teardown --from web --from-queue Replies --to orders --to-queue Inbox";
    let script = stage.succeed(&Vec::from_iter(print.split(' '))).await;
    assert!(!stage.run_with(&["setup", "run", "-"], &script).await.status.success());
    assert_eq!(stage.count("sys.services WHERE name IN (N'web', N'orders')").await, 2);
    assert_eq!(stage.count(OPEN_DIALOGS).await, 2);
}

#[tokio::test(start_paused = true)]
async fn the_teardown_of_two_services_stops_at_an_unread_error() {
    let stage = with_message("separate").await;
    reject(&stage, "dbo.Inbox", "declined").await;
    stage.has(1, "ssbroker_internal.unread_errors").await;
    let print = "setup print teardown --from web --from-queue Replies --to orders --to-queue Inbox";
    let script = stage.succeed(&Vec::from_iter(print.split(' '))).await;
    let error = String::from_utf8(stage.run_with(&["setup", "run", "-"], &script).await.stderr).unwrap();
    assert!(error.contains("1 messages of the service web"), "{error}");

    // Dropping the first service sends the broker's own error to the second, which is no obstacle.
    stage.sql("DECLARE @h uniqueidentifier; RECEIVE @h = conversation_handle FROM dbo.Replies;").await;
    stage.sql(&send("order", "")).await;
    stage.receive("dbo.Inbox", 1).await;
    assert!(stage.run_with(&["setup", "run", "-"], &script).await.status.success());
    assert_eq!(stage.count("sys.services WHERE name IN (N'web', N'orders')").await, 0);
}

#[tokio::test(start_paused = true)]
async fn no_security_policy_hides_a_message_from_it() {
    let stage = Stage::start().await;
    let owner = ssbroker::Broker::connect(&stage.login("keeper").await).await.unwrap();
    stage
        .sql(
            "ALTER ROLE db_owner ADD MEMBER keeper; ALTER ROLE ssbroker_consumer ADD MEMBER keeper;
             INSERT INTO ssbroker.dead_letters (parked, queue_name, service_name, service_contract_name,
                 message_type_name, conversation_handle, conversation_group_id, message_sequence_number, attempts, cause,
                 reason)
             VALUES (GETUTCDATE(), N'[dbo].[Gone]', N'x', N'x', N'x', NEWID(), NEWID(), 0, 0, N'x', N'x');",
        )
        .await;
    assert!(owner.batch("SELECT 1 FROM ssbroker.dead_letters;").await.unwrap().first_row().is_none());

    let before = stage.count(OURS).await;
    let script = stage.succeed(&["setup", "print", "teardown"]).await.replace("\nGO\n", "\n");
    let error = owner.batch(&script).await.map(drop).unwrap_err().to_string();
    assert!(error.contains("1 in [ssbroker].[dead_letters]"), "{error}");
    assert_eq!(stage.count(OURS).await, before);

    stage
        .sql(
            "CREATE FUNCTION dbo.hides (@id bigint) RETURNS TABLE WITH SCHEMABINDING AS RETURN SELECT 1 AS shown WHERE @id < 0;",
        )
        .await;
    stage.sql("DROP SECURITY POLICY ssbroker.dead_letters_by_queue;").await;
    stage
        .sql("CREATE SECURITY POLICY dbo.mine ADD FILTER PREDICATE dbo.hides(id) ON ssbroker.dead_letters;")
        .await;
    assert!(tear_down(&stage).await.unwrap_err().contains("[dbo].[mine] can hide messages"));
}
