//! Conversation endpoints, with the indexes that the broker uses to look them up.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::sync::Arc;

use uuid::Uuid;

use super::definitions::Endpoint;
use super::ids::{DatabaseId, ServiceId};
use crate::value::{Timestamp, uuid_order};

/// All endpoints of the instance.
#[derive(Debug, Clone, Default)]
pub(crate) struct Endpoints {
    /// In the order in which SQL Server sorts the handles.
    by_handle: BTreeMap<u128, Arc<Endpoint>>,
    by_conversation: BTreeMap<(Uuid, bool), Uuid>,
    by_group: BTreeSet<(Uuid, Uuid)>,
    by_service: BTreeSet<(DatabaseId, ServiceId, Uuid)>,
    deadlines: BTreeSet<(Timestamp, Uuid)>,
}

impl Endpoints {
    /// The endpoint of that handle.
    pub(crate) fn get(&self, handle: Uuid) -> Option<&Arc<Endpoint>> {
        self.by_handle.get(&sort_key(handle))
    }

    /// One side of a conversation.
    pub(crate) fn side(&self, conversation: Uuid, is_initiator: bool) -> Option<&Arc<Endpoint>> {
        self.get(*self.by_conversation.get(&(conversation, is_initiator))?)
    }

    /// The endpoints whose handles sort after this one, in order.
    pub(crate) fn after(&self, handle: Option<Uuid>) -> impl Iterator<Item = &Arc<Endpoint>> {
        let start = handle.map_or(Bound::Unbounded, |handle| Bound::Excluded(sort_key(handle)));
        self.by_handle.range((start, Bound::Unbounded)).map(|(_, endpoint)| endpoint)
    }

    /// The members of a conversation group.
    pub(crate) fn of_group(&self, group: Uuid) -> impl Iterator<Item = &Arc<Endpoint>> {
        let members = self.by_group.range((group, Uuid::nil())..=(group, Uuid::max()));
        members.filter_map(|(_, handle)| self.get(*handle))
    }

    /// The endpoints of a service.
    pub(crate) fn of_service(
        &self,
        database: DatabaseId,
        service: ServiceId,
    ) -> impl Iterator<Item = &Arc<Endpoint>> {
        let range = (database, service, Uuid::nil())..=(database, service, Uuid::max());
        self.by_service.range(range).filter_map(|(.., handle)| self.get(*handle))
    }

    /// The endpoints of a database.
    pub(crate) fn of_database(&self, database: DatabaseId) -> impl Iterator<Item = &Arc<Endpoint>> {
        let range =
            (database, ServiceId(i32::MIN), Uuid::nil())..=(database, ServiceId(i32::MAX), Uuid::max());
        self.by_service.range(range).filter_map(|(.., handle)| self.get(*handle))
    }

    /// Handles whose deadline (timer, lifetime, purge) is `now` or before, earliest first.
    pub(crate) fn due(&self, now: Timestamp) -> impl Iterator<Item = Uuid> {
        self.deadlines.range(..=(now, Uuid::max())).map(|(_, handle)| *handle)
    }

    /// The earliest deadline.
    pub(crate) fn next_deadline(&self) -> Option<Timestamp> {
        self.deadlines.first().map(|(at, _)| *at)
    }

    /// Puts, replaces or removes the endpoint of `handle`, and returns the previous endpoint.
    pub(in crate::engine) fn put(
        &mut self,
        handle: Uuid,
        value: Option<Arc<Endpoint>>,
    ) -> Option<Arc<Endpoint>> {
        let before = match value.clone() {
            Some(endpoint) => self.by_handle.insert(sort_key(handle), endpoint),
            None => self.by_handle.remove(&sort_key(handle)),
        };
        self.reindex(before.as_deref(), value.as_deref());
        before
    }

    /// Sends change only counters, so each index is touched only when its key changed.
    fn reindex(&mut self, before: Option<&Endpoint>, after: Option<&Endpoint>) {
        let conversation = |it: &Endpoint| (it.conversation_id, it.is_initiator);
        if before.map(conversation) != after.map(conversation) {
            before.map(|it| self.by_conversation.remove(&conversation(it)));
            after.map(|it| self.by_conversation.insert(conversation(it), it.handle));
        }
        replace(&mut self.by_group, before, after, |it| (it.group, it.handle));
        replace(&mut self.by_service, before, after, |it| (it.database, it.service, it.handle));
        let deadline = |it: &Endpoint| Some((it.deadline()?, it.handle));
        let before = before.and_then(deadline);
        let after = after.and_then(deadline);
        if before != after {
            before.map(|key| self.deadlines.remove(&key));
            after.map(|key| self.deadlines.insert(key));
        }
    }
}

fn sort_key(handle: Uuid) -> u128 {
    u128::from_be_bytes(uuid_order(&handle))
}

fn replace<K: Ord>(
    index: &mut BTreeSet<K>,
    before: Option<&Endpoint>,
    after: Option<&Endpoint>,
    key: impl Fn(&Endpoint) -> K,
) {
    let before = before.map(&key);
    let after = after.map(&key);
    if before == after {
        return;
    }
    before.map(|key| index.remove(&key));
    after.map(|key| index.insert(key));
}
