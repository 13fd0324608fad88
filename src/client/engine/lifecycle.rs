//! The life of one reader, from opening to closing. Pure: events come in, and the next phase goes out.
//!
//! ```text
//!   [ Opening ] ---> [ Checking ] ---> [ Reading ] ---> [ Closing ]
//!        ^                ^                 |
//!        |                |                 | an error, in any phase
//!        +-------- [ BackingOff ] <---------+
//! ```

use std::time::Duration;

use crate::client::values::Backoff;

/// Why a reader has ended without an error.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Exit {
    /// Its stop signal was cancelled.
    Stopped,
    /// No message has arrived within the idle limit, and none is waiting.
    Idle,
    /// Its host wants no further batch.
    Done,
}

/// How a host reacts to an error.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reaction {
    /// Go on with the same reader after a pause. It reconnects by itself.
    Retry(Backoff),
    /// Close the reader, and open a new one after a pause.
    Reopen(Backoff),
    /// End with the error.
    Fail,
}

/// The errors since the last success.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct ErrorRun {
    pub(crate) count: u32,
    /// Whether anything has ever succeeded. Only then can a missing queue be expected to reappear.
    pub(crate) has_worked: bool,
}

impl ErrorRun {
    /// The state after a success.
    pub(crate) const NONE: Self = Self { count: 0, has_worked: true };

    /// Counts an error, and returns the pause after it. `jitter` is a random number from 0 to 1.
    pub(crate) fn add(&mut self, backoff: Backoff, jitter: f64) -> Duration {
        self.count = self.count.saturating_add(1);
        backoff.delay(self.count - 1, jitter)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Phase {
    Opening,
    /// Receiving without waiting, which shows whether the queue can be read.
    Checking,
    Reading,
    BackingOff {
        pause: Duration,
        reopens: bool,
    },
    /// `None` means the last error.
    Closing(Option<Exit>),
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Event {
    Opened,
    /// The queue was read, and the batch was settled if there was one.
    Progressed,
    /// The host has interrupted a wait, or a pause is over.
    Woken,
    Failed {
        reaction: Reaction,
        jitter: f64,
    },
    Ended(Exit),
}

#[derive(Debug)]
pub(super) struct Lifecycle {
    pub(super) phase: Phase,
    pub(super) errors: ErrorRun,
}

impl Lifecycle {
    pub(super) fn new() -> Self {
        Self { phase: Phase::Opening, errors: ErrorRun::default() }
    }

    pub(super) fn handle(&mut self, event: Event) {
        self.phase = match (event, self.phase) {
            (Event::Opened, _) => Phase::Checking,
            (Event::Progressed, _) => {
                self.errors = ErrorRun::NONE;
                Phase::Reading
            }
            (Event::Woken, Phase::BackingOff { reopens: true, .. }) => Phase::Opening,
            // Check first, because waiting for messages would not show that the error has cleared.
            (Event::Woken, Phase::BackingOff { reopens: false, .. }) => Phase::Checking,
            (Event::Woken, phase) => phase,
            (Event::Failed { reaction: Reaction::Fail, .. }, _) => Phase::Closing(None),
            (
                Event::Failed {
                    reaction: reaction @ (Reaction::Retry(backoff) | Reaction::Reopen(backoff)),
                    jitter,
                },
                phase,
            ) => {
                let reopens = phase == Phase::Opening || matches!(reaction, Reaction::Reopen(_));
                Phase::BackingOff { pause: self.errors.add(backoff, jitter), reopens }
            }
            (Event::Ended(exit), _) => Phase::Closing(Some(exit)),
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pauses_grow_until_the_queue_is_read_and_a_reader_is_reopened_only_if_it_has_to_be() {
        let second = Duration::from_secs(1);
        let backoff = Backoff::new(second, 60 * second);
        let failed = |reaction| Event::Failed { reaction, jitter: 1.0 };
        let backing_off = |seconds, reopens| Phase::BackingOff { pause: seconds * second, reopens };
        let mut lifecycle = Lifecycle::new();
        for (event, phase) in [
            (failed(Reaction::Retry(backoff)), backing_off(1, true)),
            (Event::Woken, Phase::Opening),
            (Event::Opened, Phase::Checking),
            (failed(Reaction::Retry(backoff)), backing_off(2, false)),
            (Event::Woken, Phase::Checking),
            (Event::Woken, Phase::Checking),
            (Event::Progressed, Phase::Reading),
            (failed(Reaction::Reopen(backoff)), backing_off(1, true)),
            (Event::Ended(Exit::Stopped), Phase::Closing(Some(Exit::Stopped))),
        ] {
            lifecycle.handle(event);
            assert_eq!(lifecycle.phase, phase, "after {event:?}");
        }
    }
}
