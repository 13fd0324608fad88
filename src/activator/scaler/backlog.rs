//! Counts the messages of a queue that need a handler.
//!
//! Messages in flight count, so that their handler is not scaled away. Retained messages do not count, and neither
//! do the messages of a disabled queue, because no handler could receive them.

use crate::client::{self, Broker, QueueLocation, QueueState, Visible};

/// Whether messages can be received from the queue.
pub(super) fn is_enabled(state: &QueueState) -> bool {
    let details = state.details.as_ref().known().and_then(Option::as_ref);
    details.is_none_or(|details| details.is_receive_enabled)
}

/// The number of messages, approximately. Without the server's row count, or with too many retained messages to
/// subtract from it, messages in flight are left out.
pub(super) async fn count(broker: &Broker, queue: &QueueLocation, state: &QueueState) -> client::Result<u64> {
    let at_least = u64::from(state.ready == Visible::Known(true));
    match state.depth.known() {
        _ if !is_enabled(state) => Ok(0),
        Some(0) => Ok(at_least),
        Some(depth) => match broker.count_retained(queue).await? {
            retained if retained < Broker::MOST_COUNTED.into() => {
                Ok(depth.saturating_sub(retained).max(at_least))
            }
            _ => broker.count_ready(queue).await,
        },
        None => broker.count_ready(queue).await,
    }
}
