//! Tracks the leases that one process holds, and plans the next request that takes, extends or ends leases. Pure: the
//! time is passed in.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use super::super::batch_size::MAX_BYTES;
use crate::client::error::Error;
use crate::client::runtime::Instant;
use crate::client::statements::jobs::{Change, LeaseKey, SUSPECT_AFTER};
use crate::client::values::{Backoff, Message};

/// A job that has not started within this time is released for other replicas.
const START_WITHIN: Duration = Duration::from_secs(1);
/// The process prefetches as many jobs as it has finished within this time, so it prefetches none for slow handlers.
const PREFETCH_WINDOW: Duration = Duration::from_millis(100);
const MAX_PREFETCH: usize = 64;
/// The most jobs that one request takes.
const MAX_TAKEN: usize = 1_000;
/// A row that is due but was not taken is locked, so it is checked again after this time.
const SHORTEST_POLL: Duration = Duration::from_millis(50);
/// How often the queue is polled while it holds replies to a requester, which make waiting for messages impossible.
const QUEUE_POLL: Duration = Duration::from_millis(100);
/// The limits of the pause before the last message of a conversation is checked again.
const LAST_MESSAGE_PAUSES: (Duration, Duration) = (Duration::from_millis(100), Duration::from_secs(900));

/// A row that this process has leased.
#[derive(Debug)]
pub(crate) struct LeasedRow {
    pub(crate) key: LeaseKey,
    pub(crate) message: Message,
    pub(crate) attempts: u32,
    pub(crate) last_reason: Option<String>,
    pub(super) lost_leases: u32,
    pub(super) stored_for: Duration,
    /// The time since its first failure.
    pub(super) failing_for: Duration,
    /// Whether it ends a conversation that has other rows.
    pub(super) waits: bool,
}

/// The settings that apply to all leases of a consumer.
#[derive(Clone, Copy, Debug)]
pub(super) struct Terms {
    pub(super) span: Duration,
    /// How often the table is checked for rows that other processes have added or released.
    pub(super) poll: Duration,
    /// Whether new messages come from the queue, and not only from the table.
    pub(super) receives: bool,
    /// How many attempts the server counts when it leases a row.
    pub(super) attempts_in_advance: i32,
}

/// One request. `N` is the notice through which a caller is notified whether its change was made.
pub(super) struct Request<N> {
    pub(super) changes: Vec<(LeaseKey, Change)>,
    notices: Vec<Option<N>>,
    pub(super) take: Option<Wanted>,
    begun: Instant,
}

/// The new leases that a request asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Wanted {
    pub(super) count: u32,
    pub(super) has_rows: bool,
    pub(super) rows_first: u32,
    pub(super) takes_suspect: bool,
    pub(super) has_messages: bool,
}

/// The response to a request.
#[derive(Debug, Default)]
pub(super) struct Answer {
    /// The indexes of the changes that were not made, and whether the row still has our lease.
    pub(super) missed: BTreeMap<usize, bool>,
    pub(super) rows: Vec<LeasedRow>,
    /// Whether more rows may be due, and otherwise when the next one is.
    pub(super) has_rows: bool,
    pub(super) wait: Option<Duration>,
    pub(super) has_messages: bool,
    /// Whether the queue has replies to a requester.
    pub(super) meets_requester: bool,
}

#[derive(Clone, Copy, Debug)]
struct Held {
    valid_until: Instant,
    is_suspect: bool,
    is_ending: bool,
}

pub(super) struct Board<N> {
    pub(super) terms: Terms,
    /// How many readers are open, and how many of them wait for a job.
    pub(super) readers: usize,
    pub(super) waiting: usize,
    /// The jobs that have not started, each with the time at which it arrived.
    ready: VecDeque<(Instant, LeasedRow)>,
    /// Every lease, until its end is confirmed.
    held: BTreeMap<LeaseKey, Held>,
    endings: Vec<(LeaseKey, Change, Option<N>)>,
    heartbeat: Option<Instant>,
    /// When the latest jobs have finished, and the largest body among those that arrived last.
    finished: VecDeque<Instant>,
    largest_body: usize,
    /// The earliest times at which the table may have due rows and the queue may have messages.
    rows_due: Option<Instant>,
    messages_due: Option<Instant>,
    /// Whether due rows, rather than new messages, get the extra lease if the next request takes an odd number.
    is_turn_of_rows: bool,
    is_requesting: bool,
    is_taking: bool,
    /// The requests that have failed in a row, and the ends of the pauses before any request and before a take.
    failures: u32,
    paused_until: Instant,
    takes_from: Instant,
    /// Whether the last take has succeeded.
    is_readable: bool,
    /// The number of errors so far. `error` holds the latest one until a take succeeds.
    errors: u64,
    error: Option<Error>,
    is_error_seen: bool,
}

impl<N> Board<N> {
    pub(super) fn new(terms: Terms, now: Instant) -> Self {
        Self {
            terms,
            readers: 0,
            waiting: 0,
            ready: VecDeque::new(),
            held: BTreeMap::new(),
            endings: Vec::new(),
            heartbeat: None,
            finished: VecDeque::new(),
            largest_body: 0,
            rows_due: Some(now),
            messages_due: None,
            is_turn_of_rows: false,
            is_requesting: false,
            is_taking: false,
            failures: 0,
            paused_until: now,
            takes_from: now,
            is_readable: false,
            errors: 0,
            error: None,
            is_error_seen: true,
        }
    }

    /// The next job to start. A job whose lease has expired, for example after the process was frozen, is skipped and
    /// released later.
    pub(super) fn start(&mut self, now: Instant) -> Option<LeasedRow> {
        let is_valid = |row: &LeasedRow| self.valid_until(row.key).is_some_and(|until| until > now);
        let position = self.ready.iter().position(|(_, row)| is_valid(row))?;
        self.ready.remove(position).map(|(_, row)| row)
    }

    /// Until when a lease is certainly ours. `None` if it is lost or has ended.
    pub(super) fn valid_until(&self, key: LeaseKey) -> Option<Instant> {
        self.held.get(&key).map(|held| held.valid_until)
    }

    /// Schedules the end of a lease for the next request.
    pub(super) fn end(&mut self, key: LeaseKey, change: Change, notice: Option<N>) {
        self.held.entry(key).and_modify(|held| held.is_ending = true);
        self.endings.push((key, change, notice));
    }

    /// Records that a transaction has ended the lease of a job that has run.
    pub(super) fn forget(&mut self, key: LeaseKey, now: Instant) {
        self.remove(key, now);
        if !self.terms.receives {
            // The next row of its conversation group is free now.
            self.expect_rows(now);
        }
    }

    /// The change that frees a row as if it had not been leased.
    pub(super) fn release(&self, delay: Duration) -> Change {
        Change::Release { delay, attempts: -self.terms.attempts_in_advance, reason: None }
    }

    pub(super) fn expect_rows(&mut self, due: Instant) {
        self.rows_due = Some(self.rows_due.map_or(due, |earlier| earlier.min(due)));
    }

    pub(super) fn expect_messages(&mut self, due: Instant) {
        if self.terms.receives {
            self.messages_due = Some(self.messages_due.map_or(due, |earlier| earlier.min(due)));
        }
    }

    /// Whether the queue was empty, so that it has to be watched.
    pub(super) fn awaits_messages(&self) -> bool {
        self.terms.receives && self.messages_due.is_none() && !self.is_taking && self.is_readable
    }

    pub(super) fn is_readable(&self) -> bool {
        self.is_readable
    }

    /// Whether the server has said that there is no job to start.
    pub(super) fn is_exhausted(&self, now: Instant) -> bool {
        self.is_readable && !self.is_taking && self.ready.is_empty() && !self.is_anything_due(now)
    }

    /// Whether this process holds no lease and is not just taking one.
    pub(super) fn holds_nothing(&self) -> bool {
        self.held.is_empty() && self.endings.is_empty() && !self.is_requesting
    }

    pub(super) fn errors(&self) -> u64 {
        self.errors
    }

    /// The error for a reader that began to wait when the error count was `errors`. An error that no reader has seen
    /// yet is returned to any reader.
    pub(super) fn error_since(&mut self, errors: u64) -> Option<Error> {
        let is_new = !std::mem::replace(&mut self.is_error_seen, true) || self.errors != errors;
        self.error.clone().filter(|_| is_new)
    }

    /// How many jobs to take now. Returns 0 while enough prefetched jobs remain, unless a request is needed anyway to
    /// end leases.
    pub(super) fn demand(&self, may_prefetch: bool, now: Instant) -> usize {
        let may_take = self.readers > 0 && now >= self.takes_from && self.is_error_seen;
        if !may_take || !self.is_anything_due(now) {
            return 0;
        }
        let recent = self.finished.iter().filter(|at| now - **at < PREFETCH_WINDOW).count();
        let affordable = MAX_BYTES as usize / self.largest_body.max(1);
        let prefetch = if may_prefetch && self.is_readable { recent.min(affordable) } else { 0 };
        let is_worthwhile = self.ready.len() <= self.waiting + prefetch / 2 || !self.endings.is_empty();
        let wanted = (self.waiting + prefetch).saturating_sub(self.ready.len());
        if is_worthwhile { wanted.min(MAX_TAKEN) } else { 0 }
    }

    /// The request to send now, if any. It takes at most `count` jobs.
    pub(super) fn begin(&mut self, count: usize, now: Instant) -> Option<Request<N>> {
        self.release_unstarted(now);
        if now < self.paused_until {
            return None;
        }
        let (mut changes, mut notices) = (Vec::new(), Vec::new());
        for (key, change, notice) in self.endings.drain(..) {
            changes.push((key, change));
            notices.push(notice);
        }
        if self.heartbeat.take_if(|due| *due <= now).is_some() {
            let running = self.held.iter().filter(|(_, held)| !held.is_ending);
            changes.extend(running.map(|(key, _)| (*key, Change::Extend)));
            notices.resize_with(changes.len(), || None);
        }
        let take = (count > 0).then(|| self.want(count, now));
        (self.is_requesting, self.is_taking) = (take.is_some() || !changes.is_empty(), take.is_some());
        self.is_requesting.then_some(Request { changes, notices, take, begun: now })
    }

    /// Records a response. Returns each notice with whether its change was made, and the leases that were lost.
    pub(super) fn succeed(
        &mut self,
        request: Request<N>,
        answer: Answer,
        now: Instant,
    ) -> (Vec<(N, bool)>, Vec<LeaseKey>) {
        let Request { changes, notices, take, begun } = request;
        (self.is_requesting, self.is_taking) = (false, false);
        let (mut told, mut lost) = (Vec::new(), Vec::new());
        for (index, ((key, change), notice)) in changes.into_iter().zip(notices).enumerate() {
            match (answer.missed.get(&index).copied(), change) {
                (None, Change::Extend) => {
                    let valid_until = begun + self.terms.span;
                    self.held.entry(key).and_modify(|held| held.valid_until = valid_until);
                }
                (Some(true), Change::Extend) => {}
                (Some(false), Change::Extend) => lost.extend(self.remove(key, now).then_some(key)),
                // Another transaction has locked the row for the moment.
                (Some(true), change) => {
                    self.endings.push((key, change, notice));
                    self.paused_until = now + SHORTEST_POLL;
                }
                (missed, change) => {
                    self.remove(key, now);
                    told.extend(notice.map(|notice| (notice, missed.is_none())));
                    if let Change::Release { delay, .. } = change {
                        self.expect_rows(now + delay.min(self.terms.poll));
                    }
                }
            }
        }
        if let Some(wanted) = take {
            self.note_take(wanted, answer, (begun, now));
        }
        if self.heartbeat.is_none() && !self.held.is_empty() {
            self.heartbeat = Some(begun + self.terms.span / 3);
        }
        (told, lost)
    }

    /// Records that a request has failed. `error` is for the readers, and is `None` for a lost connection.
    ///
    /// After a failed take, the changes are retried immediately without a take, so that no lease is lost because the
    /// queue is disabled.
    pub(super) fn fail(
        &mut self,
        request: Option<Request<N>>,
        error: Option<Error>,
        jitter: f64,
        now: Instant,
    ) {
        (self.is_requesting, self.is_taking, self.is_readable) = (false, false, false);
        self.takes_from = now + Backoff::reconnect().delay(self.failures, jitter);
        self.failures = self.failures.saturating_add(1);
        if request.as_ref().is_none_or(|request| request.take.is_none()) {
            self.paused_until = self.takes_from;
        }
        for ((key, change), notice) in
            request.into_iter().flat_map(|it| it.changes.into_iter().zip(it.notices))
        {
            match change {
                Change::Extend => self.heartbeat = Some(now),
                change => self.endings.push((key, change, notice)),
            }
        }
        self.expect_rows(now);
        if error.is_some() {
            (self.error, self.errors, self.is_error_seen) = (error, self.errors + 1, false);
        }
    }

    /// When there may be something to do, unless a reader does something earlier.
    pub(super) fn next_check(&self, now: Instant) -> Option<Instant> {
        let unstarted = self.ready.iter().map(|(arrived, _)| *arrived + START_WITHIN).min();
        let due = [self.rows_due, self.messages_due, Some(self.takes_from)]
            .map(|at| at.filter(|_| self.waiting > 0));
        due.into_iter()
            .chain([unstarted, self.heartbeat, Some(self.paused_until)])
            .flatten()
            .filter(|at| *at > now)
            .min()
    }

    fn is_anything_due(&self, now: Instant) -> bool {
        [self.rows_due, self.messages_due].into_iter().flatten().any(|due| due <= now)
    }

    fn want(&mut self, count: usize, now: Instant) -> Wanted {
        let has_rows = self.rows_due.take_if(|due| *due <= now).is_some();
        // Each poll of the table checks the queue too, in case the wait for it has missed something.
        let has_messages = self.messages_due.take_if(|due| has_rows || *due <= now).is_some() || has_rows;
        self.is_turn_of_rows ^= has_rows;
        let count = u32::try_from(count).unwrap_or(u32::MAX);
        Wanted {
            count,
            has_rows,
            rows_first: (count + u32::from(self.is_turn_of_rows)) / 2,
            takes_suspect: !self.held.values().any(|held| held.is_suspect),
            has_messages,
        }
    }

    fn note_take(&mut self, wanted: Wanted, answer: Answer, (begun, now): (Instant, Instant)) {
        (self.failures, self.is_readable) = (0, true);
        self.error.take_if(|_| self.is_error_seen);
        if answer.has_rows {
            self.expect_rows(now);
        } else if wanted.has_rows {
            let wait = answer.wait.map(|wait| if wait.is_zero() { SHORTEST_POLL } else { wait });
            self.expect_rows(now + wait.unwrap_or(Duration::MAX).min(self.terms.poll));
        }
        if answer.has_messages || answer.meets_requester {
            self.expect_messages(if answer.has_messages { now } else { now + QUEUE_POLL });
        }
        self.largest_body =
            answer.rows.iter().map(|row| row.message.body.len()).max().unwrap_or(self.largest_body);
        for row in answer.rows {
            let is_suspect = row.lost_leases >= SUSPECT_AFTER;
            self.held
                .insert(row.key, Held { valid_until: begun + self.terms.span, is_suspect, is_ending: false });
            if row.waits {
                // The pause grows with the wait, so a conversation whose jobs wait for hours costs few checks.
                let pause = (row.stored_for / 2).clamp(LAST_MESSAGE_PAUSES.0, LAST_MESSAGE_PAUSES.1);
                self.end(row.key, self.release(pause), None);
            } else if is_suspect {
                // Start a suspect job first, because a crash while it waits would count against it.
                self.ready.push_front((now, row));
            } else {
                self.ready.push_back((now, row));
            }
        }
    }

    fn release_unstarted(&mut self, now: Instant) {
        for (arrived, row) in std::mem::take(&mut self.ready) {
            let is_valid = self.valid_until(row.key).is_some_and(|until| until > now);
            if is_valid && self.readers > 0 && now < arrived + START_WITHIN {
                self.ready.push_back((arrived, row));
            } else {
                self.end(row.key, self.release(Duration::ZERO), None);
            }
        }
    }

    /// Returns whether the job of the lease was still running.
    fn remove(&mut self, key: LeaseKey, now: Instant) -> bool {
        let held = self.held.remove(&key);
        if held.is_some_and(|held| held.is_suspect) {
            self.expect_rows(now);
        }
        held.is_some_and(|held| !held.is_ending)
    }

    /// Records that a reader has finished a job and wants another.
    pub(super) fn note_finished(&mut self, now: Instant) {
        if self.finished.len() == MAX_PREFETCH {
            self.finished.pop_front();
        }
        self.finished.push_back(now);
    }
}
