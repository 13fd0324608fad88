//! The counters that a pool shows to its user.

/// A dialog pool's counters since its creation, and its current numbers of dialogs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct PoolStats {
    /// Dialogs begun.
    pub begun: u64,
    /// Open dialogs that another pool had begun, and that this one has used.
    pub adopted: u64,
    /// Calls that sent on a dialog begun before.
    pub reused: u64,
    /// Dialogs on which the end-of-stream message was sent, or that were ended when the pool was closed.
    pub retired: u64,
    /// Dialogs found dead while sending and replaced.
    pub replaced: u64,
    /// Dialogs on which the pool saw an Error message. Each is logged with its code and text.
    pub failed: u64,
    /// The code of the latest of those Error messages; negative if Service Broker raised it.
    pub last_error_code: Option<i32>,
    /// Pending messages of dead dialogs that were sent again on a new one.
    pub resent: u64,
    /// Pending messages of dead dialogs that went to the table of unsent messages.
    pub unsent: u64,
    /// Transactions repeated because they lost a deadlock.
    pub repeated: u64,
    /// Dialogs in use that the peer ended by itself.
    pub ended_by_peer: u64,
    /// Dialogs open and in use now.
    pub open: u64,
    /// Retired dialogs that wait for the peer's EndDialog now.
    pub retiring: u64,
    /// Dialogs that probably stay behind on the server: retired ones whose EndDialog is overdue, those whose begin was
    /// interrupted before its outcome was known, and dead ones left open because their pending messages cannot be seen.
    pub leaked: u64,
}
