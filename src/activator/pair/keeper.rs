//! The task that holds or waits for the lease of an active/standby pair, in the table `ssbroker.leases`.
//!
//! `terms` decides the timing. Only the lease decides when the peer may take over. The event loop, which this module
//! notifies, and the guard ensure that none of our handlers runs by then.

use super::RoleChange;
use super::guard::Guard;
use super::terms::{Next, Standby, Terms};
use crate::activator::connections::{Health, Link};
use crate::activator::monitoring::status::{Board, PairRole};
use crate::activator::platform::uptime;
use crate::activator::text::errors;
use crate::admin::leases::{Lease, NewHolder};
use crate::client::{self, Broker, Error, ErrorKind};
use std::time::Duration;
use tokio::sync::{mpsc, oneshot, watch};
use tokio_util::sync::CancellationToken;

/// The task that manages the lease.
pub(super) struct Keeper {
    /// Name of the lease, which is the name of the notification service whose database stores it.
    pub(super) lease: String,
    pub(super) me: NewHolder,
    pub(super) terms: Terms,
    /// The connection from the current configuration.
    pub(super) link: watch::Receiver<Link>,
    pub(super) guard: Guard,
    pub(super) board: Board,
    pub(super) turns: mpsc::Sender<RoleChange>,
    /// Cancelled when the activator is exiting and all its handlers have ended.
    pub(super) stop: CancellationToken,
    pub(super) health: Health,
}

/// Why the lease is no longer held.
enum End {
    /// The activator is exiting and has released the lease.
    Released,
    Lost(String),
}

impl Keeper {
    /// Alternates between standby and active until it is stopped.
    pub(super) async fn run(mut self) {
        let stop = self.stop.clone();
        loop {
            let Some(taken) = stop.run_until_cancelled(self.stand_by()).await else { return };
            tracing::info!(target: "activator", lease = self.lease, "this activator is now the active one");
            self.health.works();
            self.board.pair(PairRole::Active, &self.me.host, None);
            if self.turns.send(RoleChange::Active).await.is_err() {
                return;
            }
            let End::Lost(reason) = self.hold(taken).await else { return };
            tracing::error!(
                target: "activator", lease = self.lease,
                "this activator is no longer the active one, and its handlers are killed: {reason}"
            );
            self.board.pair(PairRole::Standby, "", Some(reason));
            let (gone, all_gone) = oneshot::channel();
            if self.turns.send(RoleChange::Standby { gone }).await.is_err() || all_gone.await.is_err() {
                return;
            }
            // An unreachable guard has nothing left to kill by now.
            let _ = self.guard.watch_until(None).await;
        }
    }

    /// Waits until this activator acquires the lease. Returns the time at which the successful request was sent.
    async fn stand_by(&mut self) -> Duration {
        let mut standby = Standby::default();
        loop {
            let pause = match self.see().await {
                Ok(lease) => {
                    let next = standby.judge(&lease, self.me.id, self.terms.pace, uptime());
                    // An error lasts while the lease can be read but not taken, as in a read-only database.
                    if matches!(next, Next::Wait(_)) || self.health.failures() == 0 {
                        self.tell_standby(&lease);
                    }
                    match next {
                        Next::Wait(left) => left,
                        Next::Take { beat } => match self.take(beat).await {
                            Ok(Some(taken)) => return taken,
                            Ok(None) => continue,
                            Err(error) => self.tell(&error),
                        },
                    }
                }
                Err(error) => self.tell(&error),
            };
            tokio::time::sleep(pause).await;
        }
    }

    /// Renews the lease until that fails for too long.
    async fn hold(&mut self, taken: Duration) -> End {
        let mut renewed = taken;
        let mut trouble = None;
        loop {
            let pause = if trouble.is_some() { self.terms.pace / 5 } else { self.terms.pace };
            if self.stop.run_until_cancelled(tokio::time::sleep(pause)).await.is_none() {
                let release =
                    async |broker: &Broker| broker.admin().release_lease(&self.lease, self.me.id).await;
                // If the release fails, the standby still takes over, a little later.
                let _ = self.within(self.terms.patience, release).await;
                return End::Released;
            }
            let sent = uptime();
            let left = (renewed + self.terms.good_for).saturating_sub(sent).min(self.terms.patience);
            let renew = async |broker: &Broker| broker.admin().renew_lease(&self.lease, self.me.id).await;
            let answer = self.within(left, renew).await;
            match answer {
                Ok(true) => {
                    renewed = sent;
                    trouble = None;
                }
                Ok(false) => return End::Lost("the standby has taken over".to_owned()),
                Err(error) => trouble = Some(errors::chain(&error)),
            }
            if uptime() >= renewed + self.terms.good_for {
                let reason =
                    trouble.unwrap_or_else(|| "the machine is too busy to renew the lease".to_owned());
                return End::Lost(format!("its lease was not renewed in time: {reason}"));
            }
            if let Err(error) = self.guard.watch_until(Some(renewed + self.terms.guarded_for)).await {
                return End::Lost(format!("cannot start the guard process for its handlers: {error}"));
            }
        }
    }

    async fn see(&self) -> client::Result<Lease> {
        self.within(self.terms.patience, async |broker| broker.admin().see_lease(&self.lease).await).await
    }

    /// Takes the lease if its heartbeat counter still equals `beat`. The guard starts first, before any handler can
    /// run.
    async fn take(&mut self, beat: i64) -> client::Result<Option<Duration>> {
        let sent = uptime();
        let no_guard = |error| {
            Error::new(ErrorKind::Handler, "the guard process for the handlers is not running")
                .with_cause(error)
        };
        self.guard.watch_until(Some(sent + self.terms.guarded_for)).await.map_err(no_guard)?;
        let take = async |broker: &Broker| broker.admin().take_lease(&self.lease, beat, &self.me).await;
        let taken = self.within(self.terms.patience, take).await;
        if !matches!(taken, Ok(true)) {
            self.guard.watch_until(None).await.map_err(no_guard)?;
        }
        Ok(taken?.then_some(sent))
    }

    /// Runs one request with a time limit.
    async fn within<T>(
        &self,
        patience: Duration,
        request: impl AsyncFnOnce(&Broker) -> client::Result<T>,
    ) -> client::Result<T> {
        let link = self.link.borrow().clone();
        let asked = async { request(link.broker().await?).await };
        let answered = tokio::time::timeout(patience, asked).await;
        let late = |_| Err(Error::new(ErrorKind::Timeout, format!("no answer within {patience:?}")));
        answered.unwrap_or_else(late)
    }

    fn tell_standby(&mut self, lease: &Lease) {
        self.board.pair(PairRole::Standby, &lease.host, None);
        if self.health.works() {
            tracing::info!(target: "activator", lease = self.lease, "this activator is the standby{}", on(lease));
        }
    }

    /// Logs one line for each change, as a listener does. Returns the delay before the next attempt.
    fn tell(&mut self, error: &Error) -> Duration {
        let reason = errors::chain(error);
        if self.health.fails(error) {
            tracing::error!(
                target: "activator", lease = self.lease,
                "cannot determine which activator is active, so this one launches no handlers: {reason}"
            );
        }
        self.board.pair(PairRole::Standby, "", Some(reason));
        self.terms.pace
    }
}

fn on(lease: &Lease) -> String {
    match lease.holder {
        Some(_) => format!("; the active one is on {}", lease.host),
        None => String::new(),
    }
}
