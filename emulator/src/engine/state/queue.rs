//! The messages of one queue: rows by queuing order, the rows of each conversation, and which can be
//! received.
//!
//! It keeps its indexes up to date. Of transactions, it stores only which one has taken a row.

use std::collections::{BTreeMap, BTreeSet};
use std::iter::successors;
use std::ops::Bound;
use std::sync::Arc;

use uuid::Uuid;

use super::definitions::{MessageKind, MessageStatus, StoredMessage};
use super::receive_order::{Rank, ReadyIndex};

/// Storage of one queue.
#[derive(Debug, Clone, Default)]
pub(crate) struct QueueState {
    messages: BTreeMap<i64, Arc<StoredMessage>>,
    by_conversation: BTreeSet<(Uuid, i64)>,
    ready: ReadyIndex,
    /// How many rows there are of each status.
    of_status: BTreeMap<u8, usize>,
    /// Starts at 0 and never decreases (M051).
    next_order: i64,
}

impl QueueState {
    /// The order number for the next arrival.
    pub(crate) fn next_order(&self) -> i64 {
        self.next_order
    }

    /// Sets or removes the row of that order and returns what was there. `group` is the present group of the
    /// message's conversation.
    pub(crate) fn put(
        &mut self,
        order: i64,
        message: Option<Arc<StoredMessage>>,
        group: Uuid,
    ) -> Option<Arc<StoredMessage>> {
        let before = self.take_out(order);
        if let Some(message) = message {
            self.next_order = self.next_order.max(order + 1);
            self.by_conversation.insert((message.handle, order));
            if is_ready(&message) {
                self.ready.insert(message.handle, group, message.priority, rank(message.kind), order);
            }
            *self.of_status.entry(message.status.code()).or_default() += 1;
            self.messages.insert(order, message);
        }
        before
    }

    /// Replaces receivable rows with rows that cannot be received, and returns the previous rows. A batch is cheaper
    /// than single calls, because the conversation's position changes only once.
    pub(crate) fn put_taken(&mut self, taken: Vec<Arc<StoredMessage>>) -> Vec<Arc<StoredMessage>> {
        self.ready.remove_all(taken.iter().map(|it| (it.handle, rank(it.kind), it.queuing_order)));
        let replaced = taken.into_iter().filter_map(|message| {
            let status = message.status.code();
            let before = self.messages.insert(message.queuing_order, message)?;
            if before.status.code() != status {
                self.count_out(&before);
                *self.of_status.entry(status).or_default() += 1;
            }
            Some(before)
        });
        replaced.collect()
    }

    /// Removes the row that was put last, as if it had never been.
    pub(crate) fn take_back(&mut self, order: i64) {
        self.take_out(order);
        self.next_order = self.next_order.min(order);
    }

    /// Records that a conversation has moved to another group.
    pub(crate) fn regroup(&mut self, conversation: Uuid, group: Uuid) {
        self.ready.regroup(conversation, group);
    }

    /// The row of that order.
    pub(crate) fn message(&self, order: i64) -> Option<&Arc<StoredMessage>> {
        self.messages.get(&order)
    }

    /// Every row, oldest first.
    pub(crate) fn messages(&self) -> impl Iterator<Item = &Arc<StoredMessage>> + '_ {
        self.messages.values()
    }

    /// The first `limit` rows, sorted by status, then by the position of their conversation, then by queuing order.
    /// Later rows are not read. `place` computes a conversation's position from its first row.
    pub(crate) fn first<K: Ord>(
        &self,
        limit: usize,
        place: impl Fn(&StoredMessage) -> K,
    ) -> Vec<&Arc<StoredMessage>> {
        let next = |(last, _): &&(Uuid, i64)| {
            self.by_conversation.range((Bound::Excluded((*last, i64::MAX)), Bound::Unbounded)).next()
        };
        let conversations = successors(self.by_conversation.first(), |last| next(last));
        let mut conversations: Vec<(K, Uuid)> =
            conversations.map(|(id, order)| (place(&self.messages[order]), *id)).collect();
        conversations.sort_unstable();
        let mut first = Vec::new();
        for (status, count) in &self.of_status {
            let rows = conversations.iter().flat_map(|(_, conversation)| {
                let whole = (*conversation, i64::MIN)..=(*conversation, i64::MAX);
                self.by_conversation.range(whole).map(|(_, order)| &self.messages[order])
            });
            let of_status = rows.filter(|row| row.status.code() == *status);
            first.extend(of_status.take((*count).min(limit - first.len())));
        }
        first
    }

    /// Orders of every row of a conversation, whatever its status.
    pub(crate) fn orders_of(&self, conversation: Uuid) -> Vec<i64> {
        let whole = (conversation, i64::MIN)..=(conversation, i64::MAX);
        self.by_conversation.range(whole).map(|(_, order)| *order).collect()
    }

    /// The index of receivable messages.
    pub(crate) fn ready(&self) -> &ReadyIndex {
        &self.ready
    }

    /// How many rows there are.
    pub(crate) fn len(&self) -> usize {
        self.messages.len()
    }

    fn take_out(&mut self, order: i64) -> Option<Arc<StoredMessage>> {
        let before = self.messages.remove(&order)?;
        self.by_conversation.remove(&(before.handle, order));
        self.count_out(&before);
        if is_ready(&before) {
            self.ready.remove(before.handle, rank(before.kind), order);
        }
        Some(before)
    }

    fn count_out(&mut self, message: &StoredMessage) {
        if let Some(count) = self.of_status.get_mut(&message.status.code()) {
            *count -= 1;
        }
    }
}

fn is_ready(message: &StoredMessage) -> bool {
    message.status == MessageStatus::Ready && message.taken_by.is_none()
}

fn rank(kind: MessageKind) -> Rank {
    match kind {
        MessageKind::Timer => Rank::Timer,
        MessageKind::Error => Rank::Error,
        MessageKind::User | MessageKind::EndDialog => Rank::Sequenced,
    }
}
