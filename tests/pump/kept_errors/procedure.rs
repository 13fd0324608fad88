//! What the pump and the procedure `keep_error` store, and what they exempt.

use std::time::Duration;

use ssbroker::Broker;
use ssbroker::client::sending::PoolOptions;
use ssbroker::client::workers::UnknownType;
use tokio::time::sleep;

use super::super::other_readers::with_message;
use super::super::rejections::reject;
use super::super::stage::Stage;
use super::{ERRORS, INITIATORS, STORED, WAITING, codes, only_log, send_on_own_dialog};

const TAKE: &str = "DECLARE @h uniqueidentifier, @body varbinary(max);
    RECEIVE @h = conversation_handle, @body = message_body FROM dbo.Replies;";
const KEEP: &str = "EXEC ssbroker_internal.keep_error @h, @body;";

async fn notices(stage: &Stage, code: i32) -> usize {
    stage.error_log().await.iter().filter(|line| line.contains(&format!("with code {code}."))).count()
}

#[tokio::test(start_paused = true)]
async fn an_error_of_service_broker_is_stored_and_waits_only_on_a_separate_dialog() {
    let stage = with_message("separate").await;
    stage.sql("DROP SERVICE orders;").await;
    stage.pass_minutes(10).await;
    assert_eq!((codes(&stage).await, stage.count(ERRORS).await), (vec![-8470], 1));
    let finding = stage.finding("messages-rejected").await.unwrap().to_string();
    assert!(
        finding.contains("Service Broker's own code -8470") && !finding.contains("has ended"),
        "{finding}"
    );

    let stage = with_message("shared").await;
    stage.sql("DROP SERVICE orders;").await;
    stage.pass_minutes(10).await;
    assert_eq!((codes(&stage).await, stage.count(ERRORS).await), (vec![], 0));
    assert_eq!(notices(&stage, -8470).await, 1);
}

#[tokio::test(start_paused = true)]
async fn an_expiry_waits_an_hour_for_its_reader_and_is_then_only_logged() {
    let stage = Stage::start().await;
    let pool = stage.broker.dialog_pool(PoolOptions::default().lifetime(Duration::from_secs(8))).unwrap();
    let orders = pool.sender("web", "orders").dialog_per_message();
    let expire = async || {
        orders.send("DEFAULT", "invoice").await.unwrap();
        stage.receive("dbo.Inbox", 1).await;
        sleep(Duration::from_secs(25)).await;
        assert_eq!((stage.count(ERRORS).await, stage.count(WAITING).await), (1, 1));
    };

    expire().await;
    stage.sql("CREATE TABLE dbo.Seen (code int);").await;
    let worker =
        stage.broker.worker("dbo.Replies", UnknownType::Ignore).on_error(|delivery, error| async move {
            delivery.execute("INSERT INTO dbo.Seen VALUES (@P1)", &[error.code.into()]).await.map(drop)
        });
    worker.run_until(stage.has(1, "dbo.Seen WHERE code = -8489")).await.unwrap();
    stage.pass_minutes(10).await;

    expire().await;
    let earlier = notices(&stage, -8489).await;
    for (minutes, errors) in [(58, 1), (2, 0)] {
        stage.sql(&format!("UPDATE {WAITING} SET noted = DATEADD(minute, -{minutes}, noted);")).await;
        stage.pass_minutes(10).await;
        assert_eq!(stage.count(ERRORS).await, errors);
    }
    assert_eq!((codes(&stage).await, notices(&stage, -8489).await), (vec![], earlier + 1));
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn a_login_with_only_receive_keeps_an_error_before_and_after_the_pumps_check() {
    for is_checked in [false, true] {
        let stage = with_message("separate").await;
        let login = Broker::connect(&stage.login("reader").await).await.unwrap();
        stage.sql("GRANT RECEIVE ON dbo.Replies TO reader;").await;
        stage
            .sql("UPDATE ssbroker_internal.separate_dialogs SET check_at = DATEADD(minute, 5, check_at);")
            .await;
        reject(&stage, "dbo.Inbox", "declined").await;
        if is_checked {
            stage.pass_minutes(10).await;
        }
        assert_eq!(stage.count(STORED).await, usize::from(is_checked));

        only_log(&stage, &login).await;
        stage.pass_minutes(10).await;
        assert_eq!(codes(&stage).await, [402]);
        assert_eq!((stage.count(INITIATORS).await, stage.count(WAITING).await), (0, 0));
    }
}

#[tokio::test(start_paused = true)]
async fn it_stores_once_serves_only_the_queues_readers_and_deletes_expired_rows() {
    let stage = Stage::start().await;
    let other = Broker::connect(&stage.login("other").await).await.unwrap();
    stage.sql("GRANT RECEIVE ON dbo.Inbox TO other;").await;
    let handle = send_on_own_dialog(&stage).await;
    let forged = format!(
        "DECLARE @h uniqueidentifier = '{handle}', @body varbinary(max) = CAST(N'<Code>7</Code>' AS varbinary(max)); {KEEP}"
    );
    stage.sql(&forged).await;
    reject(&stage, "dbo.Inbox", "declined").await;
    other.batch(&forged).await.unwrap();
    assert_eq!(stage.count(STORED).await, 0);

    let old = "DATEADD(day, -8, SYSUTCDATETIME()), NEWID(), N'a', N'b', 1, N'', NULL, NULL";
    stage
        .sql(&format!("INSERT INTO {STORED} VALUES ({old}); {TAKE} {KEEP} WAITFOR DELAY '00:00:01'; {KEEP}"))
        .await;
    assert_eq!(codes(&stage).await, [402]);
}

#[tokio::test(start_paused = true)]
async fn an_error_that_waits_as_a_job_is_still_unread() {
    let stage = with_message("separate").await;
    reject(&stage, "dbo.Inbox", "declined").await;
    stage.has(1, STORED).await;
    let worker = stage.broker.worker("dbo.Replies", UnknownType::Ignore).jobs(1).on_error(|_, _| async {
        Err(ssbroker::HandlerError::retry_after(Duration::from_secs(3_600), "down"))
    });
    let has_waited = async {
        stage.has(1, "ssbroker.work_items WITH (NOLOCK)").await;
        stage.pass_minutes(10).await;
    };
    worker.run_until(has_waited).await.unwrap();
    assert_eq!((codes(&stage).await, stage.count(INITIATORS).await), (vec![402], 1));
}

#[tokio::test(start_paused = true)]
async fn an_expiry_does_not_hide_an_earlier_rejection() {
    let stage = Stage::start().await;
    let pool = stage.broker.dialog_pool(PoolOptions::default().lifetime(Duration::from_secs(8))).unwrap();
    pool.sender("web", "orders").dialog_per_message().send("DEFAULT", "invoice").await.unwrap();
    stage.sql("UPDATE ssbroker_internal.separate_dialogs SET check_at = DATEADD(minute, 5, check_at);").await;
    reject(&stage, "dbo.Inbox", "declined").await;
    stage.has(2, ERRORS).await;
    stage.pass_minutes(10).await;

    for (hours, errors) in [(23, 2), (1, 0)] {
        stage.sql(&format!("UPDATE {WAITING} SET noted = DATEADD(hour, -{hours}, noted);")).await;
        stage.pass_minutes(10).await;
        assert_eq!((codes(&stage).await, stage.count(ERRORS).await), (vec![402], errors));
    }
    assert_eq!((notices(&stage, 402).await, notices(&stage, -8489).await > 0), (0, true));
}
