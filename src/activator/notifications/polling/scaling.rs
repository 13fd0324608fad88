//! Adds handlers up to `max` when polling finds a backlog.
//!
//! The server asks for one more reader every five seconds while the running ones fall behind. Handlers that receive
//! by themselves follow those notifications, unless the event notification is missing or broken. The activator knows
//! whether its feed-mode handlers are busy, so it doubles their number as long as they all are and messages wait.
//!
//! The server knows nothing of requeued letters, so their count stands in for its notifications.

use super::polled_queue::PolledQueue;
use super::{PollContext, SWEEP};
use crate::activator::config::{Kind, Scale};
use crate::activator::inbox::Receipt;
use crate::activator::monitoring::status::warnings::NewWarning;
use crate::activator::monitoring::status::{Handlers, Property};
use crate::activator::supervisor::FeedEvent;
use crate::activator::tasks::beat;
use crate::activator::tasks::clock;
use crate::client::{self, Broker};
use std::time::{Duration, Instant};

/// Another handler is started whenever all polls during this time have found a ready message.
const BEHIND: Duration = Duration::from_secs(2);
/// A feed is checked this often for [`GROWING`] after its number of handlers has changed.
const WHILE_GROWING: Duration = Duration::from_millis(200);
const GROWING: Duration = Duration::from_secs(2);

/// The backlog of one queue, from poll to poll.
#[derive(Debug, Default)]
pub(super) struct Scaling {
    is_unnotified: bool,
    behind_since: Option<Instant>,
    /// The number of feed-mode handlers, and when it was first seen.
    handlers: Option<(u32, Instant)>,
}

impl Scaling {
    /// Learns from the findings about the queue whether notifications work.
    pub(super) fn learn(&mut self, found: &[NewWarning]) {
        self.is_unnotified = found.iter().any(|found| found.id.is(Property::Unnotified));
    }

    /// Records that no handler runs.
    pub(super) fn rest(&mut self) {
        self.behind_since = None;
        self.handlers = None;
    }

    /// Records a poll, and returns whether another handler is due.
    fn observe(&mut self, is_ready: bool, now: Instant) -> bool {
        self.behind_since = is_ready.then(|| self.behind_since.unwrap_or(now));
        self.behind_since.take_if(|since| now >= *since + BEHIND).is_some()
    }

    /// Records how many feed-mode handlers are running, and returns when to check them again.
    fn next_feed_check(&mut self, running: u32, now: Instant) -> Instant {
        self.handlers.take_if(|(before, _)| *before != running);
        let (_, since) = *self.handlers.get_or_insert((running, now));
        if now < since + GROWING { now + WHILE_GROWING } else { beat::after(now, SWEEP) }
    }
}

impl PolledQueue {
    /// Polls the queue if it has handlers but fewer than `max`. Returns when to poll it again.
    pub(super) async fn scale(
        &mut self,
        broker: &Broker,
        context: &PollContext,
    ) -> client::Result<Option<Instant>> {
        if self.app.kind.has_feed_handlers() {
            return self.scale_feed(broker, context).await;
        }
        let handlers = context.board.handlers(&self.app.name);
        let has_room = (1..self.app.max).contains(&handlers.running) && !handlers.pending && !handlers.paused;
        if !self.scaling.is_unnotified || !has_room || !self.is_readable() || self.app.kind == Kind::Resident
        {
            self.scaling.behind_since = None;
            return Ok(None);
        }
        if self.scaling.observe(broker.has_ready_messages(&self.location).await?, clock::now()) {
            self.ask_for_another(context).await;
        }
        Ok(Some(beat::after(clock::now(), SWEEP)))
    }

    /// Adds processes that receive by themselves for the requeued letters, given their number at the previous poll. That
    /// number has to fall, because a program with its own RECEIVE never takes a letter.
    pub(super) async fn scale_for_letters(&self, earlier: u64, context: &PollContext) {
        if self.app.kind.feed().is_some() || self.stall.retries.letters >= earlier {
            return;
        }
        let Some(target) = self.target.clone() else { return };
        let Handlers { running, paused, .. } = context.board.handlers(&self.app.name);

        let groups = u32::try_from(self.stall.retries.letter_groups).unwrap_or(u32::MAX);
        let wanted = if self.app.scale == Scale::Backlog { groups } else { groups.min(running + 1) };
        if running > 0 && wanted > running && !paused {
            let backlog = FeedEvent::Backlog { listener: context.listener, target, wanted };
            context.events.report(backlog, Receipt::none()).await;
        }
    }

    /// A handler that waits shows that the ready messages are locked or deferred, so another one would not help.
    async fn scale_feed(
        &mut self,
        broker: &Broker,
        context: &PollContext,
    ) -> client::Result<Option<Instant>> {
        let Handlers { running, paused, .. } = context.board.handlers(&self.app.name);
        let next = self.scaling.next_feed_check(running, clock::now());
        let can_grow = (1..self.app.max).contains(&running) && !paused && self.is_readable();
        if !can_grow {
            return Ok(None);
        }
        let Some(target) = self.target.clone() else { return Ok(None) };
        if context.board.are_all_feeds_occupied(&self.app.name)
            && (context.board.has_due_jobs(&self.app.name)
                || self.stall.retries.letter_groups > running.into()
                || broker.has_ready_messages(&self.location).await?)
        {
            let backlog = FeedEvent::Backlog { listener: context.listener, target, wanted: 2 * running };
            context.events.report(backlog, Receipt::none()).await;
        }
        Ok(Some(next))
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
            polls.map(|(is_ready, second)| scaling.observe(is_ready, start + SWEEP * second)).collect();
        assert_eq!(due, [false, false, false, false, false, true, false]);
    }
}
