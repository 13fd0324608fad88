//! Notices that a queue can be used again, which ends the backoff of the handlers that failed meanwhile.
//!
//! The server sends no event when a queue is enabled. So one small request probes a queue that is disabled, or whose
//! handlers fail, and a change makes its inspection due.

use super::PollContext;
use super::polled_queue::PolledQueue;
use crate::activator::inbox::Receipt;
use crate::activator::monitoring::status::Property;
use crate::activator::monitoring::status::warnings::NewWarning;
use crate::activator::notifications::roster::PollRole;
use crate::activator::supervisor::Event;
use crate::activator::tasks::clock;
use crate::client::{self, Broker};
use std::time::{Duration, Instant};

/// The time between two probes of a disabled queue.
const WHILE_DISABLED: Duration = Duration::from_secs(2);
/// The time between two probes during one backoff, or between two inspections if the whole database is unusable.
const WHILE_FAILING: Duration = Duration::from_secs(10);

/// Whether one queue can be used, from poll to poll.
#[derive(Debug, Default)]
pub(super) struct Availability {
    /// What the last inspection saw; `None` if the login cannot see it.
    pub(super) is_enabled: Option<bool>,
    is_lost: bool,
    /// What was last reported to the supervisor, as in [`Event::QueueSeen`].
    reported: Option<bool>,
    /// The time of the last probe, and the number of launches until then.
    probed: Option<(Instant, u64)>,
    /// How many BROKER_QUEUE_DISABLED events have been noticed.
    times_disabled: u64,
}

impl Availability {
    /// Records that the queue or its server cannot be reached.
    pub(super) fn lose(&mut self) {
        self.is_lost = true;
    }
}

impl PolledQueue {
    /// Tells the supervisor if the queue has been disabled or enabled, or is no longer polled here.
    pub(super) async fn report_to_supervisor(&mut self, context: &PollContext) {
        let is_enabled = self.target.as_ref().map(|_| self.availability.is_enabled != Some(false));
        let before = std::mem::replace(&mut self.availability.reported, is_enabled);
        if before == is_enabled {
            return;
        }

        if before == Some(false) {
            self.missing_handler.discount_exits(context.board.handlers(&self.app.name));
        }
        let event = Event::QueueSeen { app: self.app.name.clone(), listener: context.listener, is_enabled };
        context.events.report(event, Receipt::none()).await;
    }

    /// Learns from the findings of an inspection whether the queue can be used, and reports a recovery.
    pub(super) async fn follow_availability(&mut self, context: &PollContext, found: &[NewWarning]) {
        let is_lost = found.iter().any(|found| found.id.is(Property::Outage));
        let was_lost = std::mem::replace(&mut self.availability.is_lost, is_lost);
        if is_lost || was_lost || !context.board.acts_on_notifications(context.listener, &self.app.name) {
            self.missing_handler.expect_no_notification();
        }
        if is_lost || !was_lost {
            return;
        }

        self.missing_handler.shorten_backoff();
        let handlers = context.board.handlers(&self.app.name);
        if handlers.is_backing_off || handlers.running > 0 {
            context.events.report(Event::Recovered { app: self.app.name.clone() }, Receipt::none()).await;
        }
    }

    /// Makes the inspection due if the queue has been enabled or disabled since the last one.
    pub(super) async fn probe(&mut self, broker: &Broker, context: &PollContext) -> client::Result<()> {
        if self.role != PollRole::Poll {
            return Ok(());
        }

        let handlers = context.board.handlers(&self.app.name);
        let now = clock::now();
        if std::mem::replace(&mut self.availability.times_disabled, handlers.times_disabled)
            != handlers.times_disabled
        {
            self.switching.may_have_row = true;
            self.availability.lose();
            self.inspect_by(now);
            return Ok(());
        }
        if self.switching.waits_for_resume && !handlers.paused {
            self.switching.waits_for_resume = false;
            self.inspect_by(now);
        }

        let Availability { is_enabled, is_lost, probed, .. } = self.availability;
        let is_failing = handlers.is_backing_off || self.missing_handler.backoff_end(now).is_some();
        let interval = match is_enabled {
            Some(false) => WHILE_DISABLED,
            _ if is_failing && is_lost => {
                self.inspect_by(now + WHILE_FAILING);
                return Ok(());
            }
            Some(true) if is_failing => WHILE_FAILING,
            _ => return Ok(()),
        };

        if probed.is_none_or(|(at, launches)| now >= at + interval || launches != handlers.launches) {
            self.availability.probed = Some((now, handlers.launches));
            let is_enabled_now = broker.admin().is_queue_enabled(&self.location).await?;
            if is_enabled_now == Some(true) {
                self.seen_enabled(context, now);
            }
            if is_enabled_now != is_enabled {
                self.availability.lose();
                self.inspect_by(now);
            }
        }
        Ok(())
    }
}
