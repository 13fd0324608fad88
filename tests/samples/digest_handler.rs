//! The demo's handler deletes no request and no reply of a dialog that has failed.

use super::database::Database;
use crate::support::{Backend, within, without_server};

/// Sends 120 requests, which are more than two batches. `@target` is the handler's side of the dialog.
const REQUESTS: &str = "DECLARE @h uniqueidentifier, @target uniqueidentifier, @n int = 0;
    BEGIN DIALOG @h FROM SERVICE [//ssbroker/digest/Client] TO SERVICE '//ssbroker/digest/Service'
        ON CONTRACT [//ssbroker/digest/Contract] WITH ENCRYPTION = OFF;
    WHILE @n < 120 BEGIN
        SEND ON CONVERSATION @h MESSAGE TYPE [//ssbroker/digest/Request] (N'a request that is long enough');
        SET @n += 1;
    END;
    SELECT @target = conversation_handle FROM dbo.DigestQueue;";
const FAIL: &str = "END CONVERSATION @h WITH ERROR = 1 DESCRIPTION = 'cancelled';";

/// Runs the handler after `scenario`, and returns the number of replies that it reported as not sent.
async fn handle(scenario: &str) -> (Database, u32) {
    let database = Database::with_script("sql/02-objects.sql").await;
    database.run(&format!("{REQUESTS} {scenario}")).await;
    let mut handler =
        without_server(&["digest-handler", "server", database.server.name, "dbo", "DigestQueue"]);
    let output =
        handler.env("SSBROKER_CONNECTION", database.server.connection_string()).output().await.unwrap();
    let log = String::from_utf8(output.stderr).unwrap();
    assert!(output.status.success(), "{log}");
    let counts = log.lines().filter_map(|line| line.split_once(" replies were not sent"));
    (database, counts.map(|(count, _)| count.parse::<u32>().unwrap()).sum())
}

#[tokio::test(flavor = "multi_thread")]
async fn with_work_the_first_reply_is_committed_before_the_work_on_the_later_requests() {
    let database = Database::with_script("sql/02-objects.sql").await;
    database.run(REQUESTS).await;
    let mut handler =
        without_server(&["digest-handler", "server", database.server.name, "dbo", "DigestQueue"]);
    handler.args(["--work", "500ms"]).env("SSBROKER_CONNECTION", database.server.connection_string());
    let _handler = handler.spawn().unwrap();

    let first_replies = async {
        loop {
            match database.count("dbo.DigestReplyQueue").await {
                0 => tokio::time::sleep(std::time::Duration::from_millis(20)).await,
                replies => break replies,
            }
        }
    };
    assert!(within(first_replies).await < 50, "a whole batch has committed at once");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_backlog_behind_an_error_is_handled_before_the_conversation_ends() {
    let (database, handled) = handle(FAIL).await;
    let open = database.count("sys.conversation_endpoints WHERE is_system = 0 AND state <> 'CD'").await;
    assert_eq!((handled, open), (120, 0));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_pending_reply_of_a_failed_dialog_is_kept() {
    let reply = "ALTER QUEUE dbo.DigestReplyQueue WITH STATUS = OFF;
        SEND ON CONVERSATION @target MESSAGE TYPE [//ssbroker/digest/Reply] (N'{}');
        END CONVERSATION @h WITH CLEANUP; ALTER QUEUE dbo.DigestReplyQueue WITH STATUS = ON;
        WHILE NOT EXISTS (SELECT 1 FROM sys.conversation_endpoints WHERE state = 'ER') WAITFOR DELAY '00:00:00.010';";
    let (database, handled) = handle(reply).await;
    let pending =
        database.count("sys.transmission_queue WHERE message_type_name = N'//ssbroker/digest/Reply'").await;
    assert_eq!((handled, pending), (120, 1));
}
