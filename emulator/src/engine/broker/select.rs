//! How SELECT reads queues, conversations and messages in transit, and which transactions it waits for.
//!
//! A transaction's effects on other endpoints and queues are applied when it commits, but its own statements see them
//! earlier (M040). To provide that, one engine call applies the effects, reads the rows and undoes everything. Readers
//! in other transactions wait for any transaction that has touched the rows they read (M061). Only readers bear this
//! cost, never SEND or RECEIVE.

use std::sync::Arc;

use uuid::Uuid;

use crate::engine::instance::locks::{LockDuration, LockMode, Resource};
use crate::engine::instance::tx::{Op, Tx};
use crate::engine::state::State;
use crate::engine::state::definitions::{Effect, Endpoint, Group, TransmissionRow};
use crate::engine::state::effect_index::{Affects, Series};
use crate::engine::state::ids::{DatabaseId, QueueKey, TxnId};
use crate::engine::state::undo::{Mark, Undo};
use crate::engine::tables::rows::ReadHint;

/// The set of broker rows that a reader accesses.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum BrokerRows {
    /// The messages of a queue.
    Queue(QueueKey),
    /// The conversation endpoints of a database, or one of them by its handle.
    Endpoints(DatabaseId, Option<Uuid>),
    /// The conversation groups of a database.
    Groups(DatabaseId),
    /// The transmission queue of a database, or only the rows of one conversation in it.
    Transmission(DatabaseId, Option<Uuid>),
}

impl BrokerRows {
    fn database(self) -> DatabaseId {
        match self {
            BrokerRows::Queue(queue) => queue.database,
            BrokerRows::Endpoints(database, _)
            | BrokerRows::Groups(database)
            | BrokerRows::Transmission(database, _) => database,
        }
    }

    /// Whether a change affects one of these rows.
    fn include(self, change: &Undo, state: &State) -> bool {
        let database = match (self, change) {
            (BrokerRows::Queue(queue), Undo::Message(changed, ..)) => return queue == *changed,
            (BrokerRows::Endpoints(_, Some(wanted)), Undo::Endpoint(handle, _)) if wanted != *handle => None,
            (BrokerRows::Endpoints(..), Undo::Endpoint(handle, before)) => {
                let endpoint: Option<&Endpoint> = before.as_deref();
                endpoint.or(state.endpoints.get(*handle).map(|it| &**it)).map(|it| it.database)
            }
            (BrokerRows::Groups(_), Undo::Group(id, before)) => {
                let group: Option<&Group> = before.as_deref();
                group.or(state.groups.get(id).map(|it| &**it)).map(|it| it.database)
            }
            (BrokerRows::Transmission(_, wanted), Undo::Transmission(order, before)) => {
                let row: Option<&TransmissionRow> = before.as_deref();
                let row = row.or(state.transmission.get(*order).map(|it| &**it));
                row.filter(|row| wanted.is_none_or(|wanted| wanted == row.handle)).map(|row| row.database)
            }
            _ => None,
        };
        database == Some(self.database())
    }
}

impl Tx<'_> {
    /// Runs `read` on these rows as this transaction may see them: with its own effects, and with or without
    /// the changes of others, as the hint says.
    ///
    /// # Errors
    /// Any error from `read`; 1205, 1222. Blocks on a transaction that has touched the rows.
    pub(crate) fn read_broker<T>(
        &mut self,
        rows: BrokerRows,
        hint: ReadHint,
        read: impl FnOnce(&mut Tx<'_>) -> Op<T>,
    ) -> Op<T> {
        self.read_conversation(rows, None, hint, read)
    }

    /// Like [`read_broker`](Self::read_broker). If `read` accesses only the endpoints or the pending messages of
    /// one conversation, only the effects that show in them are applied first.
    pub(crate) fn read_conversation<T>(
        &mut self,
        rows: BrokerRows,
        conversation: Option<Uuid>,
        hint: ReadHint,
        read: impl FnOnce(&mut Tx<'_>) -> Op<T>,
    ) -> Op<T> {
        let others = match hint {
            ReadHint::NoLock => Others::AsTheyAre,
            ReadHint::ReadPast => Others::Skipped,
            ReadHint::Version => Others::AsCommitted,
            ReadHint::Wait => {
                self.wait_for_writers(rows)?;
                Others::AsTheyAre
            }
        };
        let effects = match conversation {
            Some(id) if self.has_effects() => self.effects_on(id, rows),
            _ => self.transaction.log.effects().to_vec(),
        };
        if effects.is_empty() && others == Others::AsTheyAre {
            return read(self);
        }
        self.tentatively(|tx| {
            tx.show_others(others, rows);
            tx.apply_own(&effects);
            read(tx)
        })
    }

    /// The effects of this transaction that show in these rows of a conversation.
    fn effects_on(&mut self, conversation: Uuid, rows: BrokerRows) -> Vec<Effect> {
        let indexed = self.transaction.log.effect_index().resume(self.core.state.catalog_version());
        for position in indexed..self.transaction.log.effects().len() {
            let affects = self.affected_by(&self.transaction.log.effects()[position]);
            self.transaction.log.effect_index().push(affects);
        }

        let index = self.transaction.log.effect_index();
        let positions = match rows {
            // Each message of a series can be held.
            BrokerRows::Transmission(..) => index.all_positions(conversation),
            _ => index.positions(conversation),
        };
        positions.into_iter().map(|position| self.transaction.log.effects()[position].clone()).collect()
    }

    fn affected_by(&self, effect: &Effect) -> Affects {
        let (handle, series) = match effect {
            Effect::Send(send) => {
                (send.handle, self.is_valid_for_any_peer(send).then_some(Series::ValidMessages(send.handle)))
            }
            Effect::SetTimer(handle, _) => (*handle, Some(Series::Timers(*handle))),
            Effect::DropPending(handle) | Effect::Settle(handle) => (*handle, None),
            Effect::Received(..) => return Affects::Nothing,
            _ => return Affects::Anything,
        };
        let endpoint = self.state().endpoints.get(handle);
        endpoint.map_or(Affects::Nothing, |it| Affects::Conversation(it.conversation_id, series))
    }

    /// Whether this transaction will change the broker's rows when it commits.
    pub(crate) fn has_effects(&self) -> bool {
        !self.transaction.log.effects().is_empty()
    }

    /// Whether a read of the broker's rows has few uncommitted changes to go through, so that many small reads
    /// are cheap.
    pub(crate) fn reads_broker_directly(&self) -> bool {
        !self.has_effects() && self.core.transactions.values().map(|it| it.log.cost()).sum::<usize>() < 64
    }

    /// Waits until no other transaction has uncommitted changes to these rows. The lock to wait for is acquired here on
    /// the writer's behalf, because only a reader needs it.
    fn wait_for_writers(&mut self, rows: BrokerRows) -> Op<()> {
        let mut writers: Vec<TxnId> = self.core.transactions.keys().copied().collect();
        writers.sort_unstable();
        for writer in writers {
            if self.has_touched(writer, rows) {
                let changes = Resource::Changes(writer);
                self.core.locks.impose(writer, &changes);
                self.lock(changes, LockMode::S, LockDuration::Statement)?;
            }
        }
        Ok(())
    }

    /// Whether a transaction has changed one of these rows, or will when it commits.
    fn has_touched(&mut self, writer: TxnId, rows: BrokerRows) -> bool {
        let Some(log) = self.core.transactions.get(&writer).map(|writer| &writer.log) else { return false };
        if log.records().iter().any(|change| rows.include(change, self.state())) {
            return true;
        }
        let effects = log.effects().to_vec();
        let mark = self.transaction.log.mark();
        !effects.is_empty()
            && self.tentatively(|tx| {
                tx.apply_own(&effects);
                tx.changes_since(mark).iter().any(|change| rows.include(change, tx.state()))
            })
    }

    fn changes_since(&self, mark: Mark) -> &[Undo] {
        self.transaction.log.records_since(mark)
    }

    /// Runs `f` and then undoes its changes, including those to the broker's in-memory state.
    fn tentatively<T>(&mut self, f: impl FnOnce(&mut Tx<'_>) -> T) -> T {
        let mark = self.transaction.log.mark();
        let remembered = self.core.broker.remember();
        let outcome = f(self);
        self.transaction.log.put_back(mark, &mut self.core.state);
        self.core.broker.recall(remembered);
        outcome
    }

    /// Applies effects as a commit would, except for those that notify sessions.
    fn apply_own(&mut self, effects: &[Effect]) {
        for effect in effects {
            if !matches!(effect, Effect::Interrupt(..) | Effect::CatalogChanged) {
                self.apply(std::slice::from_ref(effect));
            }
        }
    }

    /// Undoes the changes that open transactions have made to the broker's rows, or hides the changed rows, as `others`
    /// specifies.
    fn show_others(&mut self, others: Others, rows: BrokerRows) {
        if others == Others::AsTheyAre {
            return;
        }

        let mut messages = Vec::new();
        let mut endpoints = Vec::new();
        let mut groups = Vec::new();
        for writer in self.core.transactions.values() {
            for change in writer.log.records().iter().rev() {
                match change {
                    Undo::Message(queue, order, row) => messages.push((*queue, *order, row.clone())),
                    Undo::Endpoint(handle, row) => endpoints.push((*handle, row.clone())),
                    Undo::Group(id, row) => groups.push((*id, row.clone())),
                    _ => {}
                }
            }
        }

        let keeps = others == Others::AsCommitted;
        // Messages come first, so that when everything is restored they are filed under the group of their endpoint.
        for (queue, order, row) in messages {
            self.put_message(queue, order, row.filter(|_| keeps));
        }
        if !keeps && matches!(rows, BrokerRows::Queue(_)) {
            // READPAST skips the messages that a transaction holds, but not the other messages of their conversations.
            return;
        }

        for (handle, row) in endpoints {
            let row = row.filter(|_| keeps).map(|row| self.with_arrivals(&row));
            self.put_endpoint(handle, row);
        }
        for (id, row) in groups {
            self.put_group(id, row.filter(|_| keeps));
        }
    }

    /// Combines an older version of an endpoint with its current inbound state, which transactions on the endpoint's
    /// own side never undo.
    fn with_arrivals(&self, before: &Endpoint) -> Arc<Endpoint> {
        let current = self.state().endpoints.get(before.handle);
        let inbound = current.map_or(&before.inbound, |current| &current.inbound).clone();
        Arc::new(Endpoint { inbound, ..before.clone() })
    }
}

/// What a reader sees of the uncommitted changes of others.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Others {
    /// Everything.
    AsTheyAre,
    /// The rows as they were before.
    AsCommitted,
    /// None of the rows.
    Skipped,
}
