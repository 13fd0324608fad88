//! A job that a reader is processing, and the board that the readers share with the dispatcher.

use std::future::Future;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use tokio::sync::Notify;

use super::super::lock;
use super::board::{Board, LeasedRow, Terms};
use crate::client::runtime::Instant;
use crate::client::statements::jobs::{Change, LeaseKey, Release};
use crate::client::values::truncate_utf16;

/// A callback that receives whether the change that ends a lease was made. If not, another process has taken over the
/// job.
pub(super) type Notice = Box<dyn FnOnce(bool) + Send + Sync>;

/// The board, and the notifications for tasks that wait for it to change. Subscribe before reading the board.
pub(super) struct Leases {
    board: Mutex<Board<Notice>>,
    /// Wakes the dispatcher.
    pub(super) has_work: Notify,
    /// Wakes the renewal, because a lease may be due earlier than it expects.
    pub(super) needs_renewal: Notify,
    /// A request has ended, or jobs may start again.
    pub(super) answered: Notify,
    /// A lease was taken over.
    pub(super) lost: Notify,
}

impl Leases {
    pub(super) fn new(terms: Terms) -> Self {
        Self {
            board: Mutex::new(Board::new(terms, Instant::now())),
            has_work: Notify::new(),
            needs_renewal: Notify::new(),
            answered: Notify::new(),
            lost: Notify::new(),
        }
    }

    pub(super) fn board(&self) -> MutexGuard<'_, Board<Notice>> {
        lock(&self.board)
    }

    /// Changes the board and wakes the dispatcher.
    pub(super) fn change(&self, change: impl FnOnce(&mut Board<Notice>)) {
        change(&mut self.board());
        self.has_work.notify_one();
    }
}

/// Adds one to a count of the board until it is dropped.
pub(super) struct Counted(Arc<Leases>, Count);

#[derive(Clone, Copy)]
pub(super) enum Count {
    Readers,
    Waiting,
    Starved,
}

impl Count {
    fn of(self, board: &mut Board<Notice>) -> &mut usize {
        match self {
            Self::Readers => &mut board.readers,
            Self::Waiting => &mut board.waiting,
            Self::Starved => &mut board.starved,
        }
    }
}

impl Counted {
    pub(super) fn new(leases: &Arc<Leases>, count: Count) -> Self {
        leases.change(|board| *count.of(board) += 1);
        Self(Arc::clone(leases), count)
    }
}

impl Drop for Counted {
    fn drop(&mut self) {
        let Self(leases, count) = self;
        leases.change(|board| *count.of(board) -= 1);
        if matches!(count, Count::Starved) && leases.board().starved == 0 {
            leases.answered.notify_waiters();
        }
    }
}

/// A stored message that this process may work on.
pub(crate) struct Job {
    pub(crate) row: LeasedRow,
    pub(crate) lease: Lease,
}

/// A claim on a row. Dropping it frees the row without counting an attempt.
pub(crate) struct Lease {
    leases: Arc<Leases>,
    /// `None` once it has ended.
    key: Option<LeaseKey>,
    /// The values that free the row as if it had not been leased.
    pub(super) untried: Release,
}

impl Job {
    pub(super) fn new(leases: &Arc<Leases>, terms: Terms, row: LeasedRow) -> Self {
        Self {
            lease: Lease { leases: Arc::clone(leases), key: Some(row.key), untried: terms.untried(&row) },
            row,
        }
    }
}

impl Lease {
    /// Returns the reason when another process has taken the job over, or may have because no renewal got through in
    /// time. Call this before the handler is first polled.
    pub(crate) fn lost(&self) -> impl Future<Output = String> + Send + '_ {
        let mut checked = Instant::now();
        let interval = self.leases.board().held.interval();
        async move {
            loop {
                let lost = self.leases.lost.notified();
                let now = Instant::now();
                let Some(until) = self.valid_until().filter(|until| *until > now) else {
                    return reason_of_loss(now - checked, interval);
                };
                checked = now;
                let _ = tokio::time::timeout_at(until.min(now + interval), lost).await;
            }
        }
    }

    /// Frees the row after an attempt that ended without a verdict. Outside a shutdown the row records it, so that a
    /// job cannot repeat unnoticed.
    pub(crate) fn abandon(mut self, reason: &str, delay: Duration) {
        let Some(key) = self.key.take() else { return };
        let mut release = std::mem::take(&mut self.untried);
        self.leases.change(|board| {
            if !board.held.is_stopping(key) {
                let count =
                    if board.terms.are_jobs { &mut release.lost_leases } else { &mut release.attempts };
                *count = count.saturating_add(1);
                release.delay = delay;
                release.reason = Some(truncate_utf16(reason, 2_000).to_owned());
            }
            board.end(key, Change::Release(release), None);
        });
    }

    /// Records that a transaction has deleted or released the row.
    pub(crate) fn forget(mut self) {
        if let Some(key) = self.key.take() {
            self.leases.change(|board| board.forget(key, Instant::now()));
        }
    }

    pub(super) fn valid_until(&self) -> Option<Instant> {
        self.leases.board().held.valid_until(self.key?)
    }

    /// Asks the dispatcher to delete or release the row in its next request.
    pub(super) fn end(mut self, change: Change, notice: Notice) {
        if let Some(key) = self.key.take() {
            self.leases.change(|board| board.end(key, change, Some(notice)));
        }
    }
}

impl Drop for Lease {
    fn drop(&mut self) {
        if let Some(key) = self.key.take() {
            let release = Change::Release(std::mem::take(&mut self.untried));
            self.leases.change(|board| board.end(key, release, None));
        }
    }
}

/// A lease is checked once in each `interval`. A much longer `gap` between two checks means that no task could run.
fn reason_of_loss(gap: Duration, interval: Duration) -> String {
    if gap > interval + interval / 2 {
        format!(
            "its lease ran out, because the process was frozen or a handler blocked the async runtime for up to {} s; \
             move blocking work into `tokio::task::spawn_blocking`",
            gap.as_secs().max(1)
        )
    } else {
        "its lease ran out, because its process could not renew it in time".to_owned()
    }
}
