//! Tracks the running handlers, so that a worker can detect a handler that hangs.
//!
//! The handler's own task is not involved, because a handler that blocks its thread would stop a timer there.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use crate::client::report::pass_on_notice;
use crate::client::runtime::Instant;
use crate::client::values::{Message, MessageKey};

/// A handler counts as hanging after this time.
const HANGING_AFTER: Duration = Duration::from_secs(600);

/// The running calls, keyed by start time and message with the oldest first. The value says whether the call has been
/// reported.
#[derive(Debug, Default)]
pub(super) struct RunningHandlers(Mutex<BTreeMap<Call, bool>>);

type Call = (Instant, MessageKey);

/// A handler counts as running until this is dropped.
pub(super) struct RunningHandler<'a>(&'a RunningHandlers, Call);

impl RunningHandlers {
    pub(super) fn begin(&self, message: &Message) -> RunningHandler<'_> {
        let call = (Instant::now(), message.key());
        self.calls().insert(call, false);
        RunningHandler(self, call)
    }

    pub(super) fn any_hangs(&self) -> bool {
        self.calls().keys().next().is_some_and(|(begun, _)| begun.elapsed() >= HANGING_AFTER)
    }

    /// Logs each handler that hangs, once. This never returns.
    pub(super) async fn report(&self, queue: &str, are_jobs: bool) {
        let advice = match are_jobs {
            true => "; set `handler_timeout` to cancel such handlers, unless jobs may take that long",
            false => {
                ", and keeps its transaction open and its conversation group waiting; set `handler_timeout` to cancel \
                 such handlers, or use a long worker for long work"
            }
        };
        loop {
            match self.take_hanging(Instant::now()) {
                Ok((conversation, sequence)) => {
                    let notice = format!("a handler has been running for ten minutes{advice}");
                    if !pass_on_notice(&format!(
                        "{notice} (message {sequence} of conversation {conversation} in queue {queue})"
                    )) {
                        tracing::warn!(queue, %conversation, sequence, "{notice}");
                    }
                }
                Err(next_check) => tokio::time::sleep_until(next_check).await,
            }
        }
    }

    /// Returns the message of a hanging handler that has not been reported yet. Otherwise returns `Err` with the
    /// earliest time at which a handler can count as hanging.
    fn take_hanging(&self, now: Instant) -> Result<MessageKey, Instant> {
        match self.calls().iter_mut().find(|(_, is_reported)| !**is_reported) {
            Some(((begun, message), is_reported)) if now >= *begun + HANGING_AFTER => {
                *is_reported = true;
                Ok(*message)
            }
            oldest => Err(oldest.map_or(now, |((begun, _), _)| *begun) + HANGING_AFTER),
        }
    }

    fn calls(&self) -> MutexGuard<'_, BTreeMap<Call, bool>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for RunningHandler<'_> {
    fn drop(&mut self) {
        self.0.calls().remove(&self.1);
    }
}
