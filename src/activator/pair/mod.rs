//! An active/standby pair: two activators with the same configuration on two machines. The standby takes over when
//! the active one crashes, loses its server or stops.
//!
//! A lease in a table determines the active one (`keeper`), and `terms` decides when it may be taken. Both together
//! never run more than `max` processes of an application, so the handlers of the active one must end before its lease
//! does. It kills them when it cannot renew the lease, and the separate process `guard` does so when it is dead or
//! stuck.

pub mod guard;
mod keeper;
mod terms;

use crate::activator::config::{Config, ConnectionString, NotificationService, PairSettings};
use crate::activator::connections::{self, Health, Link};
use crate::activator::monitoring::status::Board;
use crate::activator::platform;
use crate::activator::process::helper::HelperProgram;
use crate::activator::process::reaper::Reaper;
use crate::admin::leases::NewHolder;
use crate::client::runtime::random_uuid;
use guard::Guard;
use keeper::Keeper;
use std::time::Duration;
use terms::Terms;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

/// The timeout for releasing the lease.
const RELEASE_TIMEOUT: Duration = Duration::from_secs(2);

/// A change of role, sent to the event loop.
#[derive(Debug)]
pub(crate) enum RoleChange {
    /// This activator is the active one from now on.
    Active,
    /// This activator is no longer active. It must kill all its handlers and then signal `gone`.
    Standby { gone: oneshot::Sender<()> },
}

/// This activator's membership in a pair. Dropping it stops renewing the lease, and the guard kills the handlers.
#[derive(Debug)]
pub(crate) struct Pair {
    lease: String,
    connection: ConnectionString,
    link: watch::Sender<Link>,
    /// A second connection to the database of the lease, so that no other request can delay a renewal.
    events_link: watch::Sender<Link>,
    turns: mpsc::Receiver<RoleChange>,
    stop: CancellationToken,
    keeper: JoinSet<()>,
}

impl Pair {
    /// Starts as the standby, if a pair is configured. `program` provides the guard's subcommand. Must be called within
    /// a runtime.
    pub(crate) fn join(
        config: &Config,
        program: HelperProgram,
        reaper: Reaper,
        board: Board,
    ) -> Option<Self> {
        let PairSettings { lease, takeover, .. } = config.pair.clone()?;
        let service = service(config, &lease)?;
        let link = watch::Sender::new(connections::of(service).ok()?);
        let events_link = watch::Sender::new(connections::of(service).ok()?);

        let (sender, turns) = mpsc::channel(1);
        let stop = CancellationToken::new();
        let terms = Terms::of(takeover);
        let me = NewHolder { id: random_uuid(), host: platform::host_name(), lasts: terms.free_after };
        let keeper = Keeper {
            lease: lease.clone(),
            me,
            terms,
            link: link.subscribe(),
            guard: Guard::new(program, config.state.dir.clone(), reaper),
            board,
            turns: sender,
            stop: stop.clone(),
            health: Health::default(),
        };

        let mut tasks = JoinSet::new();
        tasks.spawn(keeper.run());
        let connection = service.connection.clone();
        Some(Self { lease, connection, link, events_link, turns, stop, keeper: tasks })
    }

    /// The connection for the events about disabled queues that both activators need to know.
    pub(crate) fn events_link(&self) -> watch::Receiver<Link> {
        self.events_link.subscribe()
    }

    /// Switches to a new connection for the lease, if the reloaded configuration has changed it.
    pub(crate) fn configure(&mut self, config: &Config) {
        let Some(service) = service(config, &self.lease) else { return };
        if service.connection != self.connection
            && let Ok(link) = connections::of(service)
        {
            self.connection = service.connection.clone();
            self.events_link.send_replace(Link::new(link.options().clone()));
            self.link.send_replace(link);
        }
    }

    /// Waits for the next change of role. Cancel-safe: dropping the future loses no change.
    pub(crate) async fn turn(&mut self) -> RoleChange {
        match self.turns.recv().await {
            Some(turn) => turn,
            None => std::future::pending().await,
        }
    }

    /// Releases the lease once no handler runs, so that the standby takes over immediately.
    pub(crate) async fn finish(mut self) {
        self.stop.cancel();
        let ended = async { while self.keeper.join_next().await.is_some() {} };
        if tokio::time::timeout(RELEASE_TIMEOUT, ended).await.is_err() {
            tracing::warn!(
                target: "activator", lease = self.lease, "the lease was not released; it will expire"
            );
        }
    }
}

fn service<'a>(config: &'a Config, name: &str) -> Option<&'a NotificationService> {
    config.notifications.iter().find(|service| service.name == name && service.enabled)
}
