//! ssbroker removes an Error message only after the user's code has had it, or after storing, logging or printing it.

mod commands;
mod consumers;
mod procedure;
#[allow(unreachable_pub, reason = "the manual has the same text")]
mod recipe;
mod senders;

use ssbroker::client::workers::UnknownType;
use ssbroker::{Broker, ConversationHandle};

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

/// The stored codes, in order.
async fn codes(stage: &Stage) -> Vec<i32> {
    let rows = stage.sql(&format!("SELECT error_code FROM {STORED} ORDER BY error_code;")).await;
    rows.iter().map(|row| row.get(0).unwrap()).collect()
}
