//! What the handlers of an application are doing, for the check that delivery goes on.

use super::Board;
use super::app::{Silence, Work};
use crate::activator::monitoring::status::warnings::NewWarning;
use crate::activator::tasks::clock;
use crate::client::inspect::snapshot::Jobs;
use std::time::{Duration, Instant};

/// What this activator knows about an application and its queue on one server.
#[derive(Debug, Clone, Default)]
pub(crate) struct Activity {
    /// How many messages its feeds and workers have handled or dead-lettered.
    pub(crate) finished: u64,
    /// Whether an operator has paused the application.
    pub(crate) is_paused: bool,
    /// The handlers that have not answered. A process that receives by itself answers by exiting.
    pub(crate) attempts: Vec<Attempt>,
    /// Whether a locked message or a leased job may be this activator's own.
    pub(crate) may_hold_work: bool,
    /// The age of the oldest ready message in the queue.
    pub(crate) oldest: Option<Duration>,
    /// The last known jobs of the queue.
    pub(crate) jobs: Jobs,
}

/// A handler that has not answered.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Attempt {
    /// The time since its batch began, because nothing finishes before the whole batch is committed.
    pub(crate) running_for: Duration,
    /// The time that counts towards its limit. A line from a feed-mode handler restarts it.
    pub(crate) silent_for: Duration,
}

impl Board {
    /// `None` if this listener does not poll the application's queue.
    pub(crate) fn activity(&self, listener: usize, app: &str) -> Option<Activity> {
        let mut state = self.lock();
        let now = clock::now();
        let board = &*state.app(app)?;
        let place = board.places.get(&listener)?;

        let begun_at = |begun: &Instant| {
            let running_for = now.saturating_duration_since(*begun);
            Attempt { running_for, silent_for: running_for }
        };
        let attempt = |silence: &Silence| {
            let process = board.processes.get(silence.launch)?;
            match silence.work {
                // Its output may be a loop of errors, because nothing shows that it has a message.
                Work::Receives => process.start.as_ref().map(|start| begun_at(&start.at)),
                Work::Fed(_) => Some(Attempt {
                    running_for: now.saturating_duration_since(process.feed.as_ref()?.batch_begun()?),
                    silent_for: silence.stalled_for(None, now)?,
                }),
            }
        };
        let mut attempts: Vec<Attempt> = board.processes.silences().iter().filter_map(attempt).collect();
        let has_batch = board.processes.feeds().any(|feed| feed.is_occupied());

        let counts = board.all_counts();
        let totals = board.totals();
        // A request ends at its timeout, so one in flight is always within it.
        attempts.extend(
            totals.unanswered.iter().map(|begun| Attempt { silent_for: Duration::ZERO, ..begun_at(begun) }),
        );
        let cannot_commit = totals.feed_error.is_some() || !totals.unreadable.is_empty();
        Some(Activity {
            finished: counts.handled + counts.dead_lettered,
            // An endpoint that answers 410 pauses its application too.
            is_paused: board.handlers.paused && totals.gone.is_none(),
            may_hold_work: has_batch || totals.busy_readers > 0 || cannot_commit || !attempts.is_empty(),
            attempts,
            oldest: place.queue.oldest.map(Duration::from_secs),
            jobs: place.jobs.clone().unwrap_or_default(),
        })
    }

    /// Records the warnings that delivery has stalled, or that its tables cannot be checked.
    pub(crate) fn set_delivery_warnings(&self, listener: usize, app: &str, found: Vec<NewWarning>) {
        let mut state = self.lock();
        let Some(place) = state.app(app).and_then(|board| board.places.get_mut(&listener)) else { return };
        let changes = place.delivery_warnings.replace(found, clock::time_of_day());
        drop(state);
        super::polls::log_app_warnings(self.own_address(), app, changes);
    }
}
