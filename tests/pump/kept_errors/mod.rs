//! ssbroker removes an Error message only after the user's code has had it, or after storing, logging or printing it.

mod commands;
mod consumers;
mod procedure;
#[allow(unreachable_pub, reason = "the manual has the same text")]
mod recipe;
mod senders;
mod waiting_jobs;

use std::time::Duration;

use ssbroker::client::workers::UnknownType;
use ssbroker::{Broker, ConversationHandle, HandlerError};

use super::rejections::reject;
use super::stage::Stage;

const STORED: &str = "ssbroker_internal.rejections";
const WAITING: &str = "ssbroker_internal.unread_errors";
const ERRORS: &str = "dbo.Replies WITH (NOLOCK) WHERE message_type_name LIKE N'%/Error'";
const INITIATORS: &str =
    "sys.conversation_endpoints WITH (NOLOCK) WHERE far_service = N'orders' AND state <> 'CD'";
/// Replies and ends with an error, in one transaction.
const REPLY_AND_REJECT: &str = "DECLARE @h uniqueidentifier;
    WAITFOR (RECEIVE TOP (1) @h = conversation_handle FROM dbo.Inbox), TIMEOUT 60000;
    BEGIN TRANSACTION;
    SEND ON CONVERSATION @h (N'accepted');
    END CONVERSATION @h WITH ERROR = 402 DESCRIPTION = N'declined';
    COMMIT;";

/// Sends a message on a dialog that the pump does not know.
async fn send_on_own_dialog(stage: &Stage) -> ConversationHandle {
    let dialog = stage.broker.dialog("web", "orders").begin().await.unwrap();
    dialog.send("DEFAULT", "order").await.unwrap();
    dialog.handle()
}

/// Runs a worker without `on_error` until the sender's queue has no Error message, and a little longer.
async fn only_log(stage: &Stage, login: &Broker) {
    let is_done = async {
        stage.has(0, ERRORS).await;
        stage.pass_minutes(0).await;
    };
    login.worker("dbo.Replies", UnknownType::Ignore).run_until(is_done).await.unwrap();
}

/// Rejects the next message, and lets its Error message wait as a job for an hour.
async fn reject_and_defer(stage: &Stage) {
    reject(stage, "dbo.Inbox", "declined").await;
    let defers = |_, _| async { Err(HandlerError::retry_after(Duration::from_secs(3_600), "down")) };
    let is_deferred = async {
        stage.has(1, "ssbroker.work_items WITH (NOLOCK)").await;
        tokio::time::sleep(Duration::from_secs(1)).await;
    };
    let worker = stage.broker.worker("dbo.Replies", UnknownType::Ignore).jobs(1);
    worker.on_error(defers).run_until(is_deferred).await.unwrap();
}

/// The stored codes, in order.
async fn codes(stage: &Stage) -> Vec<i32> {
    let rows = stage.sql(&format!("SELECT error_code FROM {STORED} ORDER BY error_code;")).await;
    rows.iter().map(|row| row.get(0).unwrap()).collect()
}
