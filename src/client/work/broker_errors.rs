//! Decides how a worker reacts to an error that does not come from its handler: retry, wait for an operator to fix it,
//! or stop.

use std::time::Duration;

use crate::client::engine::{ErrorRun, Reaction};
use crate::client::error::{Error, ErrorKind};
use crate::client::values::Backoff;

/// What a worker does when, after it has been working, its queue is disabled or dropped, or the broker is disabled.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum WhenUnavailable {
    /// Wait until it is available again, checking every few seconds.
    #[default]
    Wait,
    /// Stop with the error.
    Stop,
}

/// What a worker does when it reconnects and finds a different broker under the same name.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum WhenBrokerChanges {
    /// Log it and continue with the new broker.
    #[default]
    GoOn,
    /// Stop with [`StopReason::BrokerChanged`](super::StopReason::BrokerChanged).
    Stop,
}

/// The pauses while an operator has to fix something.
const UNAVAILABLE_BACKOFF: Backoff = Backoff::new(Duration::from_millis(250), Duration::from_secs(2));

/// Chooses the reaction to an error, given the `earlier` errors of its reader. `has_started` says whether any reader
/// of the worker has read the queue.
pub(super) fn reaction(
    error: &Error,
    earlier: ErrorRun,
    has_started: bool,
    unavailable: WhenUnavailable,
    changed: WhenBrokerChanges,
) -> Reaction {
    match error.kind() {
        ErrorKind::BrokerChanged if changed == WhenBrokerChanges::Stop => Reaction::Fail,
        ErrorKind::BrokerChanged => Reaction::Retry(Backoff::reconnect()),
        _ if error.is_retryable() || error.is_connection_lost() => Reaction::Retry(Backoff::reconnect()),
        ErrorKind::QueueDisabled | ErrorKind::ObjectMissing | ErrorKind::BrokerDisabled
            if earlier.has_worked && unavailable == WhenUnavailable::Wait =>
        {
            Reaction::Retry(UNAVAILABLE_BACKOFF)
        }
        ErrorKind::QueueDisabled
        | ErrorKind::ObjectMissing
        | ErrorKind::BrokerDisabled
        | ErrorKind::PermissionDenied
        | ErrorKind::LoginFailed
        | ErrorKind::Unsupported => Reaction::Fail,
        // The same statements have worked before, and no list covers all that a server can run out of.
        kind if has_started && (error.server().is_some() || kind == ErrorKind::TransactionDoomed) => {
            Reaction::Retry(UNAVAILABLE_BACKOFF)
        }
        _ => Reaction::Fail,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client::error::ServerError;

    fn react(earlier: ErrorRun, number: u32) -> Reaction {
        let error = Error::from_server(ServerError::new(number, "text"));
        reaction(&error, earlier, earlier.has_worked, WhenUnavailable::Wait, WhenBrokerChanges::GoOn)
    }

    #[test]
    fn a_missing_queue_ends_a_worker_that_never_worked_and_is_waited_for_by_one_that_did() {
        assert_eq!(react(ErrorRun::default(), 208), Reaction::Fail);
        for number in [208, 9617, 8442] {
            assert!(matches!(react(ErrorRun::NONE, number), Reaction::Retry(_)), "{number}");
        }
        assert_eq!(react(ErrorRun::NONE, 229), Reaction::Fail);
        let missing = Error::from_server(ServerError::new(208, "text"));
        let stop = reaction(&missing, ErrorRun::NONE, true, WhenUnavailable::Stop, WhenBrokerChanges::GoOn);
        assert_eq!(stop, Reaction::Fail);
    }

    #[test]
    fn an_unknown_server_error_ends_only_a_worker_that_has_not_started() {
        for number in [1101, 8645, 823, 50001] {
            assert!(matches!(react(ErrorRun::NONE, number), Reaction::Retry(_)), "{number}");
        }
        assert_eq!(react(ErrorRun::default(), 207), Reaction::Fail);
    }

    /// An error from a secondary replica neither counts against a message nor stops the worker, and the pauses stay
    /// below two seconds.
    #[test]
    fn c031_a_database_that_moved_is_tried_again_with_pauses_below_two_seconds() {
        let mut errors = ErrorRun::default();
        for number in [3906, 976, 983].into_iter().cycle().take(30) {
            let Reaction::Retry(backoff) = react(errors, number) else { panic!("{number} ends the worker") };
            let pause = errors.add(backoff, 1.0);
            assert!(pause <= Duration::from_secs(2), "{pause:?}");
        }
    }

    #[test]
    fn another_broker_ends_a_worker_that_wants_it_so() {
        let error = Error::new(ErrorKind::BrokerChanged, "another broker answers");
        let react = |changed| reaction(&error, ErrorRun::NONE, true, WhenUnavailable::Wait, changed);
        assert_eq!(react(WhenBrokerChanges::Stop), Reaction::Fail);
        assert!(matches!(react(WhenBrokerChanges::GoOn), Reaction::Retry(_)));
    }
}
