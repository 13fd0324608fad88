//! Adds handlers up to `max` for a queue whose event notification is missing or broken.
//!
//! The server asks for another reader with a notification while the running ones fall behind. Without
//! notifications, polling has to see the backlog.

use super::watched::Watched;
use super::{Parts, SWEEP};
use crate::activator::config::Kind;
use crate::activator::monitoring::status::warnings::Found;
use crate::activator::tasks::beat;
use crate::client::{self, Broker};
use std::time::{Duration, Instant};

/// Another handler is started each time that every poll has found a ready message for this long.
const BEHIND: Duration = Duration::from_secs(2);
/// The findings that mean that no notification will come.
const UNNOTIFIED: [&str; 5] = [
    "notification-missing",
    "notification-elsewhere",
    "notification-dead",
    "notification-held",
    "managed-instance-notifications",
];

/// The backlog of one queue, from poll to poll.
#[derive(Debug, Default)]
pub(super) struct Scaling {
    is_unnotified: bool,
    behind_since: Option<Instant>,
}

impl Scaling {
    /// Learns from the findings about the queue whether notifications work.
    pub(super) fn learn(&mut self, found: &[Found]) {
        self.is_unnotified = found.iter().any(|found| UNNOTIFIED.contains(&found.id));
    }

    /// Records a poll, and returns whether another handler is due.
    fn see(&mut self, is_ready: bool, now: Instant) -> bool {
        self.behind_since = is_ready.then(|| self.behind_since.unwrap_or(now));
        self.behind_since.take_if(|since| now >= *since + BEHIND).is_some()
    }
}

impl Watched {
    /// Polls the queue if it has handlers and room for more. Returns when to do that again.
    pub(super) async fn scale(&mut self, broker: &Broker, parts: &Parts) -> client::Result<Option<Instant>> {
        let handlers = parts.board.handlers(&self.app.name);
        let has_room = (1..self.app.max).contains(&handlers.running) && !handlers.pending && !handlers.paused;
        if !self.scaling.is_unnotified || !has_room || !self.is_readable() || self.app.kind == Kind::Resident
        {
            self.scaling.behind_since = None;
            return Ok(None);
        }
        if self.scaling.see(broker.has_ready_messages(&self.location).await?, Instant::now()) {
            self.ask_for_another(parts).await;
        }
        Ok(Some(beat::after(Instant::now(), SWEEP)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_lasting_backlog_adds_a_handler() {
        let (mut scaling, start) = (Scaling::default(), Instant::now());
        let polls = [true, true, false, true, true, true, true].into_iter().zip(0..);
        let due: Vec<bool> =
            polls.map(|(is_ready, second)| scaling.see(is_ready, start + SWEEP * second)).collect();
        assert_eq!(due, [false, false, false, false, false, true, false]);
    }
}
