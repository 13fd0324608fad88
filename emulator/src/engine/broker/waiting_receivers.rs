//! Decides which of the sessions waiting on a queue are woken.
//!
//! Sessions are woken in the order they began waiting, and only as many as there are groups available to them. This
//! avoids a thundering herd for a single message. If a woken session stops waiting, the next call to `settle` wakes
//! another.

use uuid::Uuid;

use super::runtime_state::WaitFor;
use crate::engine::instance::core::Core;
use crate::engine::instance::locks::Resource;
use crate::engine::state::ids::{QueueKey, SessionId, TxnId};

/// Represents "no transaction". No real transaction gets this number.
pub(super) const NOBODY: TxnId = TxnId(u64::MAX);

impl Core {
    /// Wakes the waiting sessions that can now continue.
    pub(super) fn serve_waiters(&mut self) {
        let queues: Vec<QueueKey> = self.broker.waiters.keys().copied().collect();
        for queue in queues {
            let ready = self.sessions_to_wake(queue);
            for waiter in self.broker.waiters.get_mut(&queue).into_iter().flatten() {
                if ready.contains(&waiter.session) {
                    waiter.woken = true;
                }
            }
            ready.into_iter().for_each(|session| self.wake(session));
        }
    }

    fn sessions_to_wake(&self, queue: QueueKey) -> Vec<SessionId> {
        let Some(waiters) = self.broker.waiters.get(&queue) else { return Vec::new() };
        let asleep = waiters.iter().filter(|waiter| !waiter.woken);
        if !self.state.queue_def(queue).is_some_and(|def| def.receive_enabled) {
            // The queue is disabled or dropped, so wake every waiter immediately (spec 2.3.5).
            return asleep.map(|waiter| waiter.session).collect();
        }
        let mut chosen = self.takers_of_free_groups(queue);
        for waiter in asleep {
            let wanted = match waiter.wants {
                WaitFor::Any => false,
                WaitFor::Conversation(handle) => self.can_have_conversation(queue, handle, waiter.session),
                WaitFor::Group(group) => self.can_have_group(queue, group, waiter.session),
            };
            if waiter.error.is_some() || wanted {
                chosen.push(waiter.session);
            }
        }
        chosen
    }

    /// Picks waiters without WHERE: one for each group that has messages and is either free or held by that waiter.
    /// Waiters that were already woken are counted first, because each of them is about to take a group.
    fn takers_of_free_groups(&self, queue: QueueKey) -> Vec<SessionId> {
        let waiters = self.broker.waiters.get(&queue).into_iter().flatten();
        let (mut woken, mut asleep): (Vec<_>, Vec<_>) =
            waiters.filter(|waiter| waiter.wants == WaitFor::Any).partition(|waiter| waiter.woken);
        asleep.reverse();
        let mut chosen = Vec::new();
        for group in self.state.queues.get(&queue).into_iter().flat_map(|state| state.ready().groups()) {
            if asleep.is_empty() {
                break;
            }
            let own = asleep.iter().rposition(|waiter| self.holds(waiter.session, group));
            if let Some(at) = own {
                chosen.push(asleep.remove(at).session);
            } else if !self.is_contended(NOBODY, group) && woken.pop().is_none() {
                chosen.extend(asleep.pop().map(|waiter| waiter.session));
            }
        }
        chosen
    }

    fn can_have_conversation(&self, queue: QueueKey, handle: Uuid, session: SessionId) -> bool {
        let state = self.state.queues.get(&queue);
        let ready = state.is_some_and(|state| state.ready().of_conversation(handle).next().is_some());
        match self.state.endpoints.get(handle) {
            // The conversation is gone, so wake the session to report that.
            None => true,
            Some(endpoint) => endpoint.own.ended || (ready && self.is_free_for(session, endpoint.group)),
        }
    }

    fn can_have_group(&self, queue: QueueKey, group: Uuid, session: SessionId) -> bool {
        let state = self.state.queues.get(&queue);
        let ready = state.is_some_and(|state| state.ready().of_group(group).next().is_some());
        ready && self.is_free_for(session, group)
    }

    fn is_free_for(&self, session: SessionId, group: Uuid) -> bool {
        let own = self.sessions.get(&session).and_then(|session| session.transaction);
        !self.is_contended(own.unwrap_or(NOBODY), group)
    }

    fn holds(&self, session: SessionId, group: Uuid) -> bool {
        let own = self.sessions.get(&session).and_then(|session| session.transaction);
        own.is_some_and(|own| self.locks.held(own, &Resource::Group(group)).is_some())
    }

    fn is_contended(&self, owner: TxnId, group: Uuid) -> bool {
        self.locks.is_contended(owner, &Resource::Group(group))
    }
}
