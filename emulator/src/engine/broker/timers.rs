//! Time-driven behaviour of conversations: timers, lifetimes and purging of closed endpoints (spec 2.7, 2.13, 3.6).
//!
//! The caller passes in the time. The owner of the core calls [`Core::tick`] at [`Core::next_deadline`].

use uuid::Uuid;

use super::delivery::Arrival;
use super::delivery::failure_texts::DeliveryFailure;
use super::system_messages::names;
use crate::engine::instance::core::Core;
use crate::engine::instance::statement::Call;
use crate::engine::instance::tx::Tx;
use crate::engine::state::definitions::{Endpoint, EndpointState, Inbound, MessageKind};
use crate::engine::state::ids::{DatabaseId, QueueKey, SessionId};
use crate::value::Timestamp;

impl Core {
    /// The next moment at which [`Core::tick`] has something to do; `None` when only a call can change that.
    pub(crate) fn next_deadline(&self) -> Option<Timestamp> {
        let others = [
            self.monitor_deadline(),
            self.held_event_deadline(),
            self.task_deadline(),
            self.late_error_deadline(),
            self.certificate_deadline(),
            self.subscription_deadline(),
            self.broker.transport.schedule.next_retry(),
        ];
        others.into_iter().chain([self.state.endpoints.next_deadline()]).flatten().min()
    }

    /// The next time a certificate becomes valid. Held messages may be waiting for it.
    fn certificate_deadline(&self) -> Option<Timestamp> {
        if self.state.transmission.is_empty() {
            return None;
        }
        let all = self.state.databases.values().flat_map(|database| database.certificates.iter());
        all.map(|it| it.x509.starts).filter(|starts| self.broker.settled_at < Some(*starts)).min()
    }

    /// Does what is due at `now`: conversation timers, lifetimes, purges, queue monitors.
    pub(crate) fn tick(&mut self, now: Timestamp) {
        let due: Vec<Uuid> = self.state.endpoints.due(now).collect();
        for handle in due {
            let Some(database) = self.state.endpoints.get(handle).map(|endpoint| endpoint.database) else {
                continue;
            };
            self.in_background(database, now, |tx| tx.fall_due(handle));
        }

        self.deliver_due_errors(now);
        self.release_events(now);
        self.expire_subscriptions(now);
        self.retry_tasks(now);
        self.broker.transport.schedule.mark_due(now);
        if self.certificate_deadline().is_some_and(|due| due <= now) {
            self.broker.catalog_changed = true;
        }

        let call = Call { session: SessionId::SYSTEM, now };
        self.settle(&call, true);
        self.collect_wakes();
    }

    /// Processes the errors, timers and lifetimes that were waiting for queues that are now enabled.
    pub(super) fn revive_overdue(&mut self, now: Timestamp) {
        let overdue: Vec<Uuid> = self.broker.overdue.iter().copied().collect();
        for handle in overdue {
            let Some(endpoint) = self.state.endpoints.get(handle).cloned() else {
                self.broker.overdue.remove(&handle);
                continue;
            };
            if self.state.queue_of(&endpoint).is_some_and(|queue| self.state.takes_messages(queue)) {
                self.broker.overdue.remove(&handle);
                self.in_background(endpoint.database, now, |tx| tx.revive(&endpoint));
            }
        }
    }

    /// Runs background work that cannot fail: it takes no locks and writes nothing that could be rejected.
    pub(in crate::engine) fn in_background(
        &mut self,
        database: DatabaseId,
        now: Timestamp,
        f: impl FnOnce(&mut Tx<'_>),
    ) {
        let outcome = self.background(database, now, |tx| {
            f(tx);
            Ok(())
        });
        assert!(outcome.is_ok(), "engine work takes no locks");
    }
}

impl Tx<'_> {
    fn revive(&mut self, endpoint: &Endpoint) {
        self.change_inbound(endpoint, |inbound| Inbound { overdue: false, held_error: None, ..inbound });
        if let Some((code, text)) = &endpoint.inbound.held_error {
            self.fail(endpoint.handle, &DeliveryFailure { code: *code, text: text.to_string() });
        }
        self.fall_due(endpoint.handle);
    }

    /// Does everything that is due at an endpoint.
    fn fall_due(&mut self, handle: Uuid) {
        let now = self.now();
        let Some(endpoint) = self.state().endpoints.get(handle).cloned() else { return };
        let Some(queue) = self.state().queue_of(&endpoint) else { return self.postpone(&endpoint) };
        if endpoint.inbound.purge_after.is_some_and(|at| at <= now) {
            return self.remove_endpoint(handle, queue);
        }

        let timer = !endpoint.own.ended && endpoint.inbound.timer.is_some_and(|at| at <= now);
        let lifetime =
            endpoint.state() != EndpointState::Closed && !endpoint.inbound.expired && endpoint.expires <= now;
        if (timer || lifetime) && !endpoint.own.ended && !self.state().takes_messages(queue) {
            return self.postpone(&endpoint);
        }

        if timer {
            self.ring(&endpoint, queue);
        }
        if lifetime {
            self.expire(handle);
        }
    }

    /// Defers due work until the queue is enabled again, or until a transaction that drops the service has ended.
    fn postpone(&mut self, endpoint: &Endpoint) {
        self.core.broker.overdue.insert(endpoint.handle);
        self.change_inbound(endpoint, |inbound| Inbound { overdue: true, ..inbound });
    }

    /// Fires the endpoint's timer by putting a DialogTimer message into its own queue.
    fn ring(&mut self, endpoint: &Endpoint, queue: QueueKey) {
        let arrival = Arrival {
            kind: MessageKind::Timer,
            message_type: self.system_type(names::DIALOG_TIMER),
            sequence: -2,
            body: None,
            message_id: self.new_uuid(),
        };
        self.enqueue(queue, endpoint, arrival);
        self.change_inbound(endpoint, |inbound| Inbound { timer: None, ..inbound });
    }

    /// Handles the expiry of the lifetime. An open side gets an Error (U-23: even if its peer has ended). A side that
    /// has ended stops waiting for its peer.
    fn expire(&mut self, handle: Uuid) {
        let Some(endpoint) = self.state().endpoints.get(handle).cloned() else { return };
        if endpoint.own.ended {
            self.drop_pending(handle);
            self.change_inbound(&endpoint, |inbound| Inbound {
                expired: true,
                acknowledged: true,
                ..inbound
            });
            return self.settle_endpoint(handle);
        }
        self.change_inbound(&endpoint, |inbound| Inbound { expired: true, timer: None, ..inbound });
        self.fail(handle, &DeliveryFailure::lifetime_exceeded());
    }
}
