//! The state machine behind every pause: closed while calls succeed, and open after failures in a row. An open circuit
//! admits one probe after each pause, until a call succeeds. Pure: the time is passed in.

use crate::client::runtime::Instant;
use crate::client::values::Backoff;

#[derive(Clone, Copy, Debug)]
pub(crate) struct Circuit {
    /// How many failures in a row open it.
    threshold: u32,
    /// The pauses between probes.
    pauses: Backoff,
    state: State,
}

#[derive(Clone, Copy, Debug)]
enum State {
    Closed { failures: u32 },
    Open { probes: u32, next_probe: Instant },
}

/// Whether a call may start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Admission {
    Free,
    /// It may start, as the only call until the next pause has passed.
    AsProbe,
    NotBefore(Instant),
}

impl Circuit {
    pub(crate) const fn new(threshold: u32, pauses: Backoff) -> Self {
        Self { threshold, pauses, state: State::Closed { failures: 0 } }
    }

    /// Records a failure. Returns whether that has opened the circuit.
    pub(crate) fn failed(&mut self, now: Instant) -> bool {
        let was_closed = !self.is_open();
        self.state = match self.state {
            State::Closed { failures } if failures + 1 < self.threshold => {
                State::Closed { failures: failures + 1 }
            }
            State::Closed { .. } => self.open_after(0, now),
            State::Open { probes, .. } => self.open_after(probes, now),
        };
        was_closed && self.is_open()
    }

    /// Records a success. Returns whether that has closed the circuit.
    pub(crate) fn succeeded(&mut self) -> bool {
        let was_open = self.is_open();
        self.state = State::Closed { failures: 0 };
        was_open
    }

    /// Asks whether a call may start now.
    pub(crate) fn admit(&mut self, now: Instant) -> Admission {
        match self.state {
            State::Closed { .. } => Admission::Free,
            State::Open { next_probe, .. } if now < next_probe => Admission::NotBefore(next_probe),
            State::Open { probes, .. } => {
                self.state = self.open_after(probes.saturating_add(1), now);
                Admission::AsProbe
            }
        }
    }

    pub(crate) fn is_open(&self) -> bool {
        self.next_probe().is_some()
    }

    /// When the next probe is allowed, if the circuit is open.
    pub(crate) fn next_probe(&self) -> Option<Instant> {
        match self.state {
            State::Closed { .. } => None,
            State::Open { next_probe, .. } => Some(next_probe),
        }
    }

    /// How many probes were admitted since the circuit opened.
    pub(crate) fn probes(&self) -> u32 {
        match self.state {
            State::Closed { .. } => 0,
            State::Open { probes, .. } => probes,
        }
    }

    fn open_after(&self, probes: u32, now: Instant) -> State {
        State::Open { probes, next_probe: now + self.pauses.longest(probes) }
    }
}
