//! What producers, handlers and faults noted during a run. Plain values.

use std::collections::{BTreeMap, BTreeSet};

use super::errors::Testimony;
use super::scenario::MessageId;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Sent {
    Accepted,
    /// The send returned this error. The message may or may not have been sent.
    Failed(String),
    /// The producer rolled its transaction back.
    RolledBack,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Ledger {
    /// The outcome of each send, by order number.
    pub(super) sent: BTreeMap<usize, Sent>,
    /// Requests that returned their reply, by order number.
    pub(super) answered: BTreeSet<usize>,
    /// Requests that returned the error of their conversation, by order number.
    pub(super) refused: BTreeSet<usize>,
    /// Requests that stopped waiting for their reply, by order number.
    pub(super) abandoned: BTreeSet<usize>,
    /// Messages that a handler in this process failed on purpose, with their sequence numbers.
    pub(super) failed: BTreeMap<MessageId, i64>,
    /// Messages that Service Broker may drop, or that the product may only log.
    pub(super) excused: BTreeSet<MessageId>,
    /// Messages that were pending when their dialog failed. Another server may have them, so they can arrive twice.
    pub(super) in_doubt: BTreeSet<MessageId>,
    /// Why results of `flush` or `close` were wrong.
    pub(super) wrong_results: BTreeSet<String>,
    /// What the producers know about Error messages.
    pub(super) errors: Testimony,
    /// Producers that closed successfully while no reply could be unread.
    pub(super) closed: BTreeSet<usize>,
    /// The errors that consumers of the scenario stopped with.
    pub(super) consumer_errors: Vec<String>,
    /// The errors that the healthy workers at the end of the run stopped with.
    pub(super) drain_errors: Vec<String>,
    /// How often handlers in this process were called.
    pub(super) handler_calls: u64,
}

impl Ledger {
    pub(super) fn accepted(&self) -> impl Iterator<Item = usize> {
        self.sent.iter().filter(|(_, sent)| **sent == Sent::Accepted).map(|(number, _)| *number)
    }
}
