//! What the status shows of one application.

use super::{AppBoard, QueueOnServer};
use crate::activator::monitoring::status::Blocks;
use crate::activator::monitoring::status::feed_totals::FeedTotals;
use crate::activator::monitoring::status::quotes::Audience;
use crate::activator::monitoring::status::view::{AppDetails, AppStatus, LastExit};
use crate::activator::tasks::clock;
use crate::activator::text::moments::rfc3339;
use std::time::Duration;

/// A paused feed counts as working for this long after its last success. Failures that occur at random pause a feed now
/// and then, until its next probe succeeds.
const RECENT_SUCCESS: Duration = Duration::from_secs(15);

impl AppBoard {
    /// The status of the application. If several servers have the queue, it shows the queue of the first listener.
    pub(in super::super) fn status(&self, audience: Audience<'_>) -> AppStatus {
        let mut places: Vec<_> = self.places.iter().collect();
        places.sort_by_key(|(listener, _)| **listener);
        let queue = places.iter().find(|(_, place)| place.target.is_some());
        let outside = queue.map(|(_, place)| place.outside).unwrap_or_default();
        let queue = queue.map(|(_, place)| place.queue.clone()).unwrap_or_default();

        let of_places = places.iter().flat_map(|(_, place)| place.warnings.list());
        let dead_letters = places.iter().find_map(|(_, place)| place.dead_letter_warning.list().first());
        let jobs = places.iter().map(|(_, place)| place.job_warning.list()).find(|list| !list.is_empty());
        let jobs = jobs.unwrap_or_default();
        let mut delivery = places.iter().map(|(_, place)| place.delivery_warnings.list());
        let delivery = delivery.find(|list| !list.is_empty()).unwrap_or_default();
        let own = self.own_warnings_for(audience);
        let warnings = own
            .into_iter()
            .chain(self.database_warning.list().iter().cloned())
            .chain(of_places.chain(dead_letters).chain(jobs).chain(delivery).cloned())
            .map(|warning| audience.warning(warning, &self.address))
            .collect();

        let is_http = self.app.kind.http().is_some();
        let running = self.current_handlers().running;
        let knows_retries = places.iter().any(|(_, place)| place.knows_retries);
        let stored = places.iter().filter_map(|(_, place)| place.stored_retries).max();
        let messages = self.message_counts();
        let totals = self.totals();
        let deferred = self.app.kind.feed().map(|_| totals.deferred());

        AppStatus {
            name: self.app.name.clone(),
            kind: self.app.kind.name().to_owned(),
            queue: self.app.on.to_string(),
            depth: queue.depth.map(|depth| depth + outside.messages),
            oldest: queue.oldest.max(outside.oldest),
            held: queue.held,
            monitor_state: queue.monitor_state,
            notification: if is_http { Some("not needed".to_owned()) } else { queue.notification },
            running,
            min: self.app.min,
            max: self.app.max,
            pending: self.handlers.pending,
            paused: self.handlers.paused,
            children: self.processes.statuses(),
            last_exit: self.last_exit_for(audience),
            warnings,
            notifications: self.notifications,
            launches: self.handlers.launches,
            failures: self.failures,
            next_launch: self.next_launch.map(rfc3339),
            last_success: totals.last_success.map(rfc3339),
            handled: messages.map(|counts| counts.handled),
            failed: messages.map(|counts| counts.retried.saturating_add(counts.dead_lettered)),
            retries_waiting: stored
                .into_iter()
                .chain(deferred)
                .reduce(u64::saturating_add)
                .filter(|_| knows_retries),
            jobs_running: self.jobs(|jobs| jobs.running),
            jobs_waiting: self.jobs(|jobs| jobs.waiting + jobs.due),
            requests: is_http.then(|| totals.requests.clone()),
            retry_after: totals.retry_after(),
            blocking: totals.blocking(audience, is_http),
            details: self.details(&totals),
        }
    }

    fn details(&self, totals: &FeedTotals) -> AppDetails {
        let is_usable = |place: &QueueOnServer| {
            place.target.is_some() && place.warnings.list().iter().all(|it| it.blocks() != Blocks::Queue)
        };
        let since_success = totals.last_success.and_then(|at| clock::time_of_day().duration_since(at).ok());
        AppDetails {
            has_usable_queue: self.places.values().any(is_usable),
            is_working_feed: self.app.kind.has_feed_handlers()
                && since_success.is_some_and(|time| time < RECENT_SUCCESS),
            failed_runs: self.failed_exits + self.failed_launches,
        }
    }

    fn last_exit_for(&self, audience: Audience<'_>) -> Option<LastExit> {
        let exit = self.last_exit.clone()?;
        Some(match audience {
            Audience::Operator => exit,
            Audience::Public(_) => LastExit { stderr_tail: String::new(), ..exit },
        })
    }
}
