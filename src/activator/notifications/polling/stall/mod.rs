//! Warns when a message is due while nothing finishes, whatever the cause and the kind of consumer.
//!
//! The ages of the messages come from the other polls. [`departures`] finds out whether another replica, or a handler that
//! receives by itself, has finished a message, and [`rule`] decides. The only request of this check counts a queue in
//! which messages wait, so an idle activator sends none.

mod departures;
mod rule;

use super::polled_queue::PolledQueue;
use super::{PollContext, concerns_only};
use crate::activator::config::{Application, write_duration};
use crate::activator::monitoring::status::WarningId;
use crate::activator::monitoring::status::warnings::NewWarning;
use crate::activator::tasks::clock;
use crate::admin::activator_checks::Census;
use crate::admin::stored_messages::Retries;
use crate::client::{self, Broker, QueueLocation};
use crate::diagnosis::fix::{Prose, commands, prose, with_commands};
use crate::diagnosis::recipes::{REQUEUE_FOR_PLAIN_READERS, TAKE_BACK_A_REQUEUE};
use departures::Departures;
use rule::{Observation, Stall};
use std::time::{Duration, Instant};

/// A queue is counted at most this many times within `stalled_after`.
const MAX_COUNTS: u32 = 20;

/// The check of one queue, from poll to poll.
#[derive(Debug, Default)]
pub(super) struct StallCheck {
    /// How long the first message had been due that the last full poll found on its way to the queue.
    pub(super) pending_for: Option<Duration>,
    /// The last known retries.
    pub(super) retries: Retries,
    census: Census,
    /// Whether this poll has taken `census`.
    is_counted: bool,
    counted_at: Option<Instant>,
    /// How many messages this activator had finished at the last poll.
    finished: u64,
    departures: Departures,
    stall: Stall,
}

/// Counts a queue whose depth and age show no progress. They hide it while messages of a higher priority keep arriving.
#[derive(Debug, Default)]
pub(super) struct QueueProgress {
    census: Census,
    departures: Departures,
}

impl QueueProgress {
    /// Returns whether a message has left the queue since the last call.
    pub(super) async fn poll(
        &mut self,
        broker: &Broker,
        queue: &QueueLocation,
        id: Option<i32>,
    ) -> client::Result<bool> {
        self.census = broker.admin().census(queue, id, &self.census).await?;
        Ok(self.departures.observe(Some(&self.census), 0))
    }
}

impl PolledQueue {
    /// Counts the messages of the queue if that is due, unless this activator knows that there is no stall.
    pub(super) async fn take_census(&mut self, broker: &Broker, context: &PollContext) -> client::Result<()> {
        let after = context.config.borrow().alerts.stalled_after;
        let Some((after, own)) = after.zip(context.board.activity(context.listener, &self.app.name)) else {
            return Ok(());
        };
        let is_readable = self.is_readable();
        let check = &mut self.stall;
        let is_due = check.counted_at.is_none_or(|at| clock::since(at) >= after / MAX_COUNTS);
        check.is_counted = is_due && own.finished == check.finished && !rule::is_paused(&self.app, &own);
        if !check.is_counted {
            return Ok(());
        }
        if !is_readable || (own.oldest.is_none() && !check.stall.is_waiting()) {
            check.census = Census::default();
            return Ok(());
        }

        check.counted_at = Some(clock::now());
        match broker.admin().census(&self.location, self.counted_as, &check.census).await {
            Ok(census) => check.census = census,
            // The next full poll reports a queue that cannot be read.
            Err(error) if concerns_only(&self.app.on.database, context.link.options().database(), &error) => {
                check.is_counted = false;
            }
            Err(error) => return Err(error),
        }
        Ok(())
    }

    /// Returns the warning if delivery has stalled. The tables must have been counted after the census.
    pub(super) fn check_stall(&mut self, context: &PollContext) -> Option<NewWarning> {
        let after = context.config.borrow().alerts.stalled_after?;
        let own = context.board.activity(context.listener, &self.app.name)?;
        let check = &mut self.stall;

        let retries = check.departures.count_retries(check.retries.count, check.retries.newest);
        let stored = own.jobs.stored().unsigned_abs() + retries;
        let has_departure = check.departures.observe(check.is_counted.then_some(&check.census), stored);
        let has_finished = std::mem::replace(&mut check.finished, own.finished) != own.finished;

        let job = (own.jobs.due > 0).then(|| Duration::from_secs(own.jobs.due_seconds.unsigned_abs()));
        let due_for = [own.oldest, job, check.retries.due_for, check.pending_for].into_iter().flatten().max();
        let seen = Observation {
            own: &own,
            due_for,
            has_progress: has_finished || has_departure,
            is_queue_empty: check.census.unfinished == 0,
            has_locked: check.census.has_locked,
        };
        let is_stalled = check.stall.observe(&self.app, after, &seen, clock::now());
        let is_pending = due_for.is_some() && due_for == check.pending_for;
        let has_due_rows = job.or(check.retries.due_for).is_some();
        let has_consumer = context.board.has_consumer(context.listener, &self.app.name);
        let may_wait_for_plain_reader = check.retries.due_for.is_some() && !has_consumer;
        let for_rows = match has_due_rows && self.app.kind.feed().is_none() {
            true => advice_for_rows(&self.app, may_wait_for_plain_reader),
            false => Prose::default(),
        };
        is_stalled.then(|| warning(&self.app, after, is_pending, for_rows))
    }
}

/// Follows the advice for a launched program whose rows are due.
fn advice_for_rows(app: &Application, may_wait_for_plain_reader: bool) -> Prose {
    let advice = prose![
        ". A job, a retry or a requeued dead letter waits in a table, and ",
        commands::kick(&app.name),
        " launches the program for it again.",
    ];
    if !may_wait_for_plain_reader {
        return advice;
    }
    prose![advice, " ", with_commands(REQUEUE_FOR_PLAIN_READERS), " ", with_commands(TAKE_BACK_A_REQUEUE)]
}

fn warning(app: &Application, after: Duration, is_pending: bool, for_rows: Prose) -> NewWarning {
    let place = if is_pending { "; it has not reached the queue yet" } else { "" };
    NewWarning {
        id: WarningId::DeliveryStalled,
        text: format!(
            "a message for queue {} has been due for more than {}, and {} has finished none in that time{place}",
            app.on,
            write_duration(after),
            app.name
        ),
        cure: prose![
            with_commands("fix the application's other warnings; without any, run `ssbroker doctor` in database "),
            &app.on.database,
            " and see the activator's log; if one message can take this long, raise the handler's `timeout` or \
             `hang.after`",
            for_rows,
        ]
        .into(),
    }
}
