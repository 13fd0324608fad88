//! Flushes and closes the dialogs of a process. Its judge sees every result of a pool.

use std::time::Duration;

use futures_util::future::join_all;
use tokio::time::timeout;

use super::{Process, State, dialog, replicas};
use crate::delivery::flushing::judge::Undelivered;
use crate::delivery::ledger::Sent;
use crate::delivery::scenario::{MessageId, Mode, Order, ProducerKind};
use crate::delivery::world::service;

/// How long an impatient caller waits before it drops a call. A pool waits five seconds for pending messages.
const IMPATIENT: Duration = Duration::from_secs(3);

impl Process {
    /// Records the orders for which this process has to answer.
    pub(super) fn note_accepted(&self, orders: &[&Order]) {
        let (scenario, ledger) = (&self.origin.world.scenario, self.origin.world.ledger());
        let is_only_pool = self.services().len() == 1 && replicas::count(scenario) == 1;
        if is_only_pool || !matches!(self.state, State::Delayed(_)) {
            let accepted = orders.iter().filter(|it| ledger.sent.get(&it.number) == Some(&Sent::Accepted));
            self.judge.note_sent(accepted.map(|order| MessageId::Order(order.number)));
        }
    }

    /// Retires the dialogs of the process's pool, if it has one.
    pub(super) async fn retire_idle(&self) {
        let pool = match &self.state {
            State::Sender(sender) | State::Transaction(sender) | State::Handler(sender) => sender.pool(),
            State::Outbox(pool) | State::Delayed(pool) => pool,
            _ => return,
        };
        // A dialog that cannot be retired stays open, which the audit allows.
        let _ = timeout(IMPATIENT, pool.retire_idle(Duration::ZERO)).await;
    }

    pub(super) async fn flush(&self, calls: usize) {
        match &self.state {
            _ if calls == 0 => {}
            State::Sender(sender) | State::Transaction(sender) | State::Handler(sender) => {
                self.judged(calls, async || sender.flush().await).await;
            }
            State::Outbox(pool) | State::Delayed(pool) => {
                self.judged(calls, async || pool.flush().await).await;
            }
            _ => {}
        }
    }

    /// Ends the process's dialogs. Returns whether that succeeded.
    pub(super) async fn close(&mut self) -> bool {
        match self.state {
            State::Sender(ref sender) | State::Transaction(ref sender) | State::Handler(ref sender) => {
                self.judged(1, async || sender.close().await).await
            }
            State::Outbox(ref pool) | State::Delayed(ref pool) => {
                self.judged(1, async || pool.close().await).await
            }
            State::Dialog(ref mut dialog) => {
                timeout(IMPATIENT, dialog::end(&self.origin, dialog.take())).await == Ok(true)
            }
            State::Command(ref handles) => {
                timeout(IMPATIENT, dialog::end_by_command(&self.origin, handles)).await == Ok(true)
            }
            State::Script | State::Request(_) => true,
            State::Procedure => false,
        }
    }

    /// Makes a call several times at once, and returns whether all have succeeded.
    async fn judged(&self, calls: usize, call: impl AsyncFn() -> ssbroker::Result<()>) -> bool {
        let world = &self.origin.world;
        let is_impatient = world.scenario.mode == Mode::Real || world.scenario.seed % 5 == 4;
        let patience = if is_impatient { IMPATIENT } else { Duration::MAX };
        let query = Undelivered::query(&self.services());
        let observe = async || Undelivered::read(world.query(&query).await);

        let before = observe().await;
        let watch = async |_| {
            let limited = async { timeout(patience, call()).await.ok() };
            let Some((result, objection)) = self.judge.watch(&observe, &before, limited).await else {
                return false;
            };
            world
                .ledger()
                .wrong_results
                .extend(objection.map(|text| format!("{}: {text}", self.origin.service)));
            result.is_ok()
        };
        join_all((0..calls).map(watch)).await.into_iter().all(|is_ok| is_ok)
    }

    /// The services that its pool sends from. `send_due` sends the delayed messages of every producer.
    fn services(&self) -> Vec<String> {
        if !matches!(self.state, State::Delayed(_)) {
            return vec![self.origin.service.clone()];
        }
        let producers = self.origin.world.scenario.producers.iter().enumerate();
        producers
            .filter(|(_, it)| it.kind == ProducerKind::Delayed)
            .map(|(index, _)| service(index))
            .collect()
    }
}
