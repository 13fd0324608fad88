//! The pump leaves an application's Error message in the sender's queue for a day.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use ssbroker::HandlerError;
use ssbroker::client::workers::UnknownType;
use tokio::time::sleep;

use super::other_readers::with_message;
use super::rejections::reject;
use super::stage::{Stage, send};
use crate::support::{Embedded, InDatabase};

const KEY: &str = ", @key = N'k'";
const STORED: &str = "ssbroker_internal.rejections";
const WAITING: &str = "ssbroker_internal.unread_errors";
const ERRORS: &str = "dbo.Replies WITH (NOLOCK) WHERE message_type_name LIKE N'%/Error'";
const INITIATORS: &str =
    "sys.conversation_endpoints WITH (NOLOCK) WHERE far_service = N'orders' AND state <> 'CD'";
const TAKE: &str = "DECLARE @h uniqueidentifier; RECEIVE @h = conversation_handle FROM dbo.Replies;";

/// With one Error message that the pump has seen, on a dialog of this kind.
async fn with_error(kind: &str) -> Stage {
    let stage = with_message(kind).await;
    reject(&stage, "dbo.Inbox", "declined").await;
    stage.has(1, STORED).await;
    stage
}

async fn assert_all_is_closed(stage: &Stage) {
    for rows in [WAITING, INITIATORS, ERRORS] {
        assert_eq!(stage.count(rows).await, 0, "{rows}");
    }
    assert_eq!(stage.error_log().await, [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn a_late_reader_gets_the_error_and_its_rejection_goes() {
    for (kind, end) in [("shared", "END CONVERSATION @h;"), ("separate", "")] {
        let stage = with_error(kind).await;
        stage.pass_minutes(30).await;
        assert_eq!((stage.count(ERRORS).await, stage.count(STORED).await), (1, 1), "{kind}");

        stage.sql(&format!("{TAKE} {end}")).await;
        stage.pass_minutes(10).await;
        assert_eq!(stage.count(STORED).await, 0, "{kind}");
        assert_all_is_closed(&stage).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_failing_function_of_a_worker_gets_the_error_again() {
    let stage = with_error("separate").await;
    let calls = Arc::new(AtomicU32::new(0));
    let counted = Arc::clone(&calls);
    let worker = stage.broker.worker("dbo.Replies", UnknownType::Ignore).on_error(move |_, _| {
        let is_down = counted.fetch_add(1, Ordering::Relaxed) < 2;
        async move {
            if is_down { Err(HandlerError::retry_after(Duration::from_secs(25), "down")) } else { Ok(()) }
        }
    });
    worker.run_until(sleep(Duration::from_secs(70))).await.unwrap();

    assert_eq!(calls.load(Ordering::Relaxed), 3);
    stage.pass_minutes(10).await;
    assert_eq!(stage.count(STORED).await, 0);
    assert_all_is_closed(&stage).await;
}

#[tokio::test(start_paused = true)]
async fn an_error_that_nobody_takes_goes_after_a_day_and_its_rejection_stays() {
    let stage = with_error("separate").await;
    for (minutes, errors) in [(23 * 60 + 58, 1), (2, 0)] {
        let age = format!("SET noted = DATEADD(minute, -{minutes}, noted)");
        stage.sql(&format!("UPDATE {WAITING} {age}; UPDATE {STORED} {age};")).await;
        stage.pass_minutes(10).await;
        assert_eq!((stage.count(ERRORS).await, stage.count(STORED).await), (errors, 1));
    }
    assert_all_is_closed(&stage).await;
}

#[tokio::test(start_paused = true)]
async fn a_rejection_is_stored_once_and_a_reader_that_rolls_back_has_not_taken_it() {
    let stage = with_error("shared").await;
    let reader = stage.hold(&format!("{TAKE} END CONVERSATION @h")).await;
    stage.pass_minutes(10).await;
    reader.finish(&stage, false).await;
    stage.pass_minutes(10).await;
    assert_eq!((stage.count(ERRORS).await, stage.count(STORED).await), (1, 1));

    stage.sql(&format!("DELETE FROM {STORED};")).await;
    stage.pass_minutes(10).await;
    assert_eq!((stage.count(ERRORS).await, stage.count(STORED).await), (1, 0));
}

#[tokio::test(start_paused = true)]
async fn the_rejection_stays_if_the_error_is_deleted_unread() {
    for cause in ["DROP SERVICE", "NEW_BROKER", "ssbroker end"] {
        let mut stage = with_error("separate").await;
        match cause {
            "DROP SERVICE" => drop(stage.sql("DROP SERVICE web;").await),
            "NEW_BROKER" => stage.set("NEW_BROKER").await,
            _ => drop(stage.succeed(&["end", "--service", "web", "--state", "error", "--yes"]).await),
        }
        stage.sql("EXEC ssbroker.wake_pump;").await;
        stage.pass_minutes(10).await;
        assert_eq!(stage.count(STORED).await, 1, "{cause}");
        assert_all_is_closed(&stage).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_dialog_with_a_pending_message_is_ended_at_once_and_the_message_is_sent_once() {
    let stage = Stage::start().await;
    stage.sql(&format!("EXEC ssbroker.set_target N'orders', N'shared'; {}", send("first", KEY))).await;
    // The second message is sent after the target's end, but before its error has arrived.
    stage
        .sql(
            "DECLARE @target uniqueidentifier, @own uniqueidentifier;
             WAITFOR (RECEIVE @target = conversation_handle FROM dbo.Inbox), TIMEOUT 20000;
             SELECT @own = conversation_handle FROM ssbroker_internal.dialogs WHERE lane >= 0;
             BEGIN TRANSACTION;
             END CONVERSATION @target WITH ERROR = 402 DESCRIPTION = N'declined';
             SEND ON CONVERSATION @own (N'pending');
             COMMIT;",
        )
        .await;

    assert_eq!(stage.receive("dbo.Inbox", 1).await, ["pending"]);
    stage.pass_minutes(1).await;
    for (rows, count) in [("dbo.Inbox", 0), ("ssbroker.unsent", 0), (ERRORS, 0), (WAITING, 0), (STORED, 1)] {
        assert_eq!(stage.count(rows).await, count, "{rows}");
    }
}

#[tokio::test(start_paused = true)]
async fn waiting_errors_hold_up_no_message_are_checked_rarely_and_raise_one_finding() {
    const REJECTED: u64 = 10;
    let server = InDatabase::create(Embedded::start().await, "Shop").await;
    let stage = Stage::on(server.clone()).await;
    let statements_in_ten_minutes = async || {
        let count = || server.embedded.emulator.work_counters("internal activation").statements;
        let before = count();
        sleep(Duration::from_secs(600)).await;
        count() - before
    };
    stage.sql(&format!("EXEC ssbroker.set_target N'orders', N'separate'; {}", send("first", KEY))).await;
    stage.receive("dbo.Inbox", 1).await;
    let findings_before = stage.finding_ids().await;

    // Each message of the key waits for the one before.
    for _ in 0..REJECTED {
        stage.sql(&send("rejected", KEY)).await;
        reject(&stage, "dbo.Inbox", "declined").await;
    }
    sleep(Duration::from_secs(1_200)).await;
    let with_errors = statements_in_ten_minutes().await;
    assert_eq!(stage.count(ERRORS).await, REJECTED as usize);

    let mut findings = stage.finding_ids().await;
    findings.retain(|id| !findings_before.contains(id));
    assert_eq!(findings, ["messages-rejected"]);

    // An unread reply and another failed conversation are still reported.
    stage
        .sql(
            "DECLARE @own uniqueidentifier, @h uniqueidentifier;
             BEGIN DIALOG @own FROM SERVICE web TO SERVICE 'orders' WITH ENCRYPTION = OFF; SEND ON CONVERSATION @own;
             RECEIVE @h = conversation_handle FROM dbo.Inbox; SEND ON CONVERSATION @h (N'reply');
             END CONVERSATION @h WITH ERROR = 1 DESCRIPTION = N'no';",
        )
        .await;
    stage.sql(&format!("UPDATE {WAITING} SET check_at = '29990101';")).await;
    let without_checks = statements_in_ten_minutes().await;
    let findings = stage.finding_ids().await;
    for id in ["errors-unread", "conversations-broken", "queue-unread"] {
        assert!(findings.iter().any(|it| it == id), "{id}: {findings:?}");
    }
    assert!(with_errors - without_checks <= 25 * REJECTED, "{with_errors} and {without_checks}");
}

/// Makes the pump keep this many Error messages in the sender's queue, without waiting for its sweeps.
fn kept_errors(count: usize) -> String {
    format!(
        "DECLARE @n int = 0, @own uniqueidentifier, @h uniqueidentifier;
         WHILE @n < {count}
         BEGIN
             BEGIN DIALOG @own FROM SERVICE web TO SERVICE 'orders' WITH ENCRYPTION = OFF; SEND ON CONVERSATION @own;
             RECEIVE @h = conversation_handle FROM dbo.Inbox; END CONVERSATION @h WITH ERROR = 1 DESCRIPTION = N'no';
             INSERT INTO {WAITING} (conversation_handle, service_id, broker_id, noted, check_at)
             SELECT @own, s.service_id, d.service_broker_guid, SYSUTCDATETIME(), '29990101'
             FROM sys.services AS s JOIN sys.databases AS d ON d.database_id = DB_ID() WHERE s.name = N'web';
             SET @n += 1;
         END;"
    )
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn doctor_sees_a_reply_and_another_error_behind_a_thousand_kept_errors() {
    let stage = Stage::start().await;
    stage.sql(&kept_errors(1_100)).await;
    sleep(Duration::from_secs(600)).await;
    let unread = async || {
        let findings = stage.finding_ids().await;
        ["queue-unread", "errors-unread"].map(|id| findings.iter().any(|it| it == id))
    };
    assert_eq!(unread().await, [false, false]);

    let reply = "DECLARE @own uniqueidentifier, @h uniqueidentifier;
        BEGIN DIALOG @own FROM SERVICE web TO SERVICE 'orders' WITH ENCRYPTION = OFF; SEND ON CONVERSATION @own;
        RECEIVE @h = conversation_handle FROM dbo.Inbox; SEND ON CONVERSATION @h (N'reply');";
    stage.sql(reply).await;
    sleep(Duration::from_secs(600)).await;
    assert_eq!(unread().await, [true, false]);

    stage.sql(&format!("{reply} END CONVERSATION @h WITH ERROR = 1 DESCRIPTION = N'no';")).await;
    assert_eq!(unread().await, [true, true]);
}
