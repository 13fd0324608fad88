//! A job that a reader is processing, and the board that the readers share with the dispatcher.

use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use tokio::sync::Notify;

use super::super::lock;
use super::board::{Board, LeasedRow, Terms};
use crate::client::runtime::Instant;
use crate::client::statements::jobs::{Change, LeaseKey};

/// A callback that receives whether the change that ends a lease was made. If not, another process has taken over the
/// job.
pub(super) type Notice = Box<dyn FnOnce(bool) + Send + Sync>;

/// The board, and the notifications for tasks that wait for it to change. Subscribe before reading the board.
pub(super) struct Leases {
    board: Mutex<Board<Notice>>,
    /// Wakes the dispatcher.
    pub(super) has_work: Notify,
    /// A request has ended.
    pub(super) answered: Notify,
    /// A lease was taken over.
    pub(super) lost: Notify,
}

impl Leases {
    pub(super) fn new(terms: Terms) -> Self {
        let board = Mutex::new(Board::new(terms, Instant::now()));
        Self { board, has_work: Notify::new(), answered: Notify::new(), lost: Notify::new() }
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
}

impl Job {
    pub(super) fn new(leases: &Arc<Leases>, row: LeasedRow) -> Self {
        Self { lease: Lease { leases: Arc::clone(leases), key: Some(row.key) }, row }
    }
}

impl Lease {
    /// Returns when another process has taken the job over, or may have because no heartbeat got through in time.
    pub(crate) async fn lost(&self) {
        loop {
            let lost = self.leases.lost.notified();
            let Some(until) = self.valid_until().filter(|until| *until > Instant::now()) else { return };
            let _ = tokio::time::timeout_at(until, lost).await;
        }
    }

    /// Records that a transaction has deleted or released the row.
    pub(crate) fn forget(mut self) {
        if let Some(key) = self.key.take() {
            self.leases.change(|board| board.forget(key, Instant::now()));
        }
    }

    pub(super) fn valid_until(&self) -> Option<Instant> {
        self.leases.board().valid_until(self.key?)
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
            self.leases.change(|board| board.end(key, board.release(Duration::ZERO), None));
        }
    }
}
