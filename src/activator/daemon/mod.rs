//! The activator's public interface: it is built from a configuration, and runs until it is stopped.
//!
//! It starts the parts and stops them in order. `event_loop` runs in between.

mod error;
mod event_loop;
pub(crate) mod milestone;
mod recovery;
mod reload;
mod self_check;
mod startable;

pub use error::ActivatorError;

use crate::activator::alerts::{self, Hook};
use crate::activator::config::{Config, ConfigFile};
use crate::activator::connections::Link;
use crate::activator::feed;
use crate::activator::http::HttpApps;
use crate::activator::inbox::{EventSender, Inbox};
use crate::activator::monitoring::control::{ReloadHandle, ReloadRequest};
use crate::activator::monitoring::status::Board;
use crate::activator::monitoring::web::Web;
use crate::activator::notifications::listener::Listeners;
use crate::activator::notifications::reenabling::{Reenabling, SharedEvents};
use crate::activator::pair::{Pair, guard};
use crate::activator::platform::{self, trampoline};
use crate::activator::process::children::Children;
use crate::activator::process::helper::HelperProgram;
use crate::activator::process::launcher::{FileLimit, Launcher};
use crate::activator::process::output::{KEEPER_SUBCOMMAND, Runs};
use crate::activator::process::reaper::Reaper;
use crate::activator::state::history::History;
use crate::activator::state::journal::{Journal, JournalError, Replay};
use crate::activator::state::journal_writer::JournalWriter;
use crate::activator::state::pauses::Pauses;
use crate::activator::state::run_table::RunTable;
use crate::activator::supervisor::{Record, Supervisor};
use crate::activator::tasks::clock;
use crate::activator::text::address::Address;
use event_loop::{EventLoop, Observer, Phase};
use milestone::{Milestone, Milestones};
use reload::Reloader;
use startable::startable;
use std::collections::VecDeque;
use std::fmt;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;

/// The number of retries when the journal is locked, and the delay between them.
const LOCK_ATTEMPTS: u32 = 20;
const LOCK_PAUSE: Duration = Duration::from_millis(50);

/// The daemon: listens for notifications and keeps between min and max handlers running for each queue.
///
/// ```no_run
/// # use ssbroker::activator::{Activator, config};
/// # async fn example(config: config::Config) -> Result<(), Box<dyn std::error::Error>> {
/// let (request_stop, shutdown) = tokio::sync::mpsc::channel(1);
/// let activator = Activator::new(config)
///     .program("/usr/bin/ssbroker")
///     .observe(|record| eprintln!("{record}"));
/// tokio::spawn(async move {
///     // Waits for whatever is to end the daemon, such as a signal.
///     request_stop.send(()).await
/// });
/// activator.run(shutdown).await?;
/// # Ok(())
/// # }
/// ```
pub struct Activator {
    config: Arc<Config>,
    program: Option<PathBuf>,
    observer: Observer,
    milestones: Milestones,
    inbox: Inbox,
    file: Option<ConfigFile>,
    reload: ReloadHandle,
    reload_requests: mpsc::Receiver<ReloadRequest>,
    reaps_orphans: bool,
    /// Set when it runs, for a simulation to read.
    pub(super) board: Arc<OnceLock<Board>>,
}

impl fmt::Debug for Activator {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Activator").field("config", &self.config).finish_non_exhaustive()
    }
}

impl Activator {
    /// Creates an activator for `config`. Nothing happens before [`run`](Self::run).
    #[must_use]
    pub fn new(config: Config) -> Self {
        let (reload, reload_requests) = ReloadHandle::new();
        Self {
            config: Arc::new(config),
            program: None,
            observer: Box::new(|_| {}),
            milestones: Milestones::untold(),
            inbox: Inbox::new(),
            file: None,
            reload,
            reload_requests,
            reaps_orphans: false,
            board: Arc::default(),
        }
    }

    /// Sets the program that provides the [`trampoline`](crate::activator::platform::trampoline) subcommand, and the
    /// [`guard`](crate::activator::guard) subcommand for a `[pair]` (default: the current program).
    ///
    /// Pass the path of `ssbroker`. Without those subcommands, a pair has no guard, Windows cannot ask a handler to
    /// exit, and other systems cannot launch a handler that has `work_dir`, `user`, `group`, `umask` or `limits`.
    ///
    /// If it is set, handlers on Linux write through pipes, so their output files never exceed the size limit.
    /// The program's subcommand `keep-output`, which `ssbroker` has, drains the pipes after this process exits.
    /// The activator then also raises this process's soft limit on open files if its handlers could exceed that.
    #[must_use]
    pub fn program(mut self, program: impl Into<PathBuf>) -> Self {
        self.program = Some(program.into());
        self
    }

    /// Reaps orphans of handlers that become children of this process, as process 1 of a container or as a subreaper
    /// (default: off). Use it only if the program runs nothing but the activator, because it collects the exit status
    /// of every child that the activator has not started.
    #[must_use]
    pub fn reap_orphans(mut self) -> Self {
        self.reaps_orphans = true;
        self
    }

    /// Passes every decision to `observer`, besides logging it. The observer runs on the event loop and must be
    /// quick.
    #[must_use]
    pub fn observe(mut self, observer: impl Fn(&Record) + Send + Sync + 'static) -> Self {
        self.observer = Box::new(observer);
        self
    }

    /// Reports the activator's progress to `tell`, for a service manager. With a `pace`, it also reports at
    /// that interval that the main loop is running. The callback runs on the activator's tasks and must be
    /// quick.
    #[must_use]
    pub fn milestones(
        mut self,
        pace: Option<Duration>,
        tell: impl Fn(Milestone) + Send + Sync + 'static,
    ) -> Self {
        self.milestones = Milestones { pace, tell: Arc::new(tell) };
        self
    }

    /// Reloads the configuration from `file` when it or one of its secret files changes, or on a request from a
    /// [`ReloadHandle`].
    ///
    /// A change applies as soon as it is read. Listeners start or stop, the processes of a removed application are
    /// asked to exit, and outdated feeds and workers are replaced. Other programs get new settings at their next launch.
    /// Changes to `[log]`, `[state]` and `[metrics]` need a restart, which is logged. An invalid file changes nothing,
    /// and raises the warning `config-rejected` until it is fixed.
    #[must_use]
    pub fn reload_from(mut self, file: ConfigFile) -> Self {
        self.file = Some(file);
        self
    }

    /// Returns a handle that requests a reload of the configuration.
    #[must_use]
    pub fn reload_handle(&self) -> ReloadHandle {
        self.reload.clone()
    }

    /// Returns a sender for events that do not come from the activator's listeners.
    #[must_use]
    pub fn event_sender(&self) -> EventSender {
        self.inbox.sender()
    }

    /// Runs until a message arrives on `shutdown` and every handler has exited.
    ///
    /// The first message asks every handler to exit (SIGTERM to each process group of its session), and kills it
    /// after its grace period. A second message kills immediately. So a shutdown takes at most the longest grace
    /// period plus a few seconds. Closing the channel does not stop the activator. Nor does an unreachable server:
    /// the activator keeps reconnecting.
    ///
    /// # Errors
    /// [`ActivatorError`], before anything is launched. It fails at once in a process that another activator has
    /// started for one of the subcommands of [`program`](Self::program).
    ///
    /// # Cancellation
    /// Dropping the future leaves handlers running, as a crash would. The next activator with the same state folder
    /// adopts them. They remain children of this process, which must reap those that exit.
    pub async fn run(mut self, shutdown: mpsc::Receiver<()>) -> Result<(), ActivatorError> {
        reject_helper_process()?;
        // If this process has inherited an ignored SIGCHLD, the kernel would discard the exit status of each handler.
        // Should this fail, those exits count as failures.
        let _child_signals = platform::ChildSignals::listen();

        let address = Address::new(&self.config.state.dir, self.file.as_ref().map(ConfigFile::path));
        let reloading = self.take_reloading();
        let milestones = self.milestones.clone();
        let events = self.event_sender();
        let reload = self.reload_handle();
        let state_dir = self.config.state.dir.clone();
        let metrics = bind(self.config.metrics.listen).await?;
        let reaper = Reaper::default();
        // Dropping this future also stops all helper tasks.
        let mut helpers = JoinSet::new();
        if self.reaps_orphans {
            helpers.spawn(reaper.clone().reap_strangers());
        }
        let hooks = Hook::all(&self.config.alerts, &self.config.secret_variables, reaper.clone());
        let mut event_loop = self.prepare(address, reaper).await?;
        event_loop.listen_to_all();
        if let Some((file, requests)) = reloading {
            let config = Arc::clone(&event_loop.config);
            let board = event_loop.board.clone();
            helpers.spawn(Reloader::new(file, config, events.clone(), board).run(requests));
        }
        helpers.spawn(self_check::start(event_loop.configs.subscribe(), event_loop.board.clone()).await);
        event_loop.control_server(events.clone(), reload).start(&state_dir, &mut helpers);
        helpers.spawn(milestones.clone().beat(events.clone()));
        if let Some(listener) = metrics {
            let board = event_loop.board.clone();
            let history = event_loop.history.clone();
            helpers.spawn(Web { board, history, events }.run(listener));
        }
        for hook in hooks {
            helpers.spawn(alerts::run(event_loop.board.clone(), hook));
        }
        milestones.tell(Milestone::Ready);
        let (listeners, run_table, pair) = event_loop.run(shutdown, &milestones).await;
        let hand_over = async {
            if let Some(pair) = pair {
                pair.finish().await;
            }
        };
        tokio::join!(hand_over, listeners.finish(), run_table.finish());
        helpers.shutdown().await;
        Ok(())
    }

    /// The file to reload and the requests to do so. Without a file, the requests are rejected.
    fn take_reloading(&mut self) -> Option<(ConfigFile, mpsc::Receiver<ReloadRequest>)> {
        let (_, unused) = ReloadHandle::new();
        let requests = std::mem::replace(&mut self.reload_requests, unused);
        Some((self.file.take()?, requests))
    }

    /// Builds the event loop, and recovers the state that an earlier daemon left.
    async fn prepare(self, address: Address, reaper: Reaper) -> Result<EventLoop, ActivatorError> {
        let links = startable(&self.config)?;
        let addresses: Vec<String> = links.iter().map(Link::address).collect();
        let board = Board::at(address, &self.config, &addresses, clock::time_of_day());
        self.board.get_or_init(|| board.clone());

        let helper = HelperProgram::new(self.program).map_err(ActivatorError::System)?;
        let has_keeper = !helper.is_default;
        // Only the trampoline can restore the limit for a handler, and another program may not have it.
        let file_limit = has_keeper.then(|| FileLimit::fitted_to(&self.config));
        platform::identify(std::process::id()).map_err(ActivatorError::System)?;

        let dir = &self.config.state.dir;
        let (journal, replay) = open_journal(dir).await.map_err(ActivatorError::Journal)?;
        let output = |source| ActivatorError::Output { dir: dir.clone(), source };
        let runs = match has_keeper {
            true => Runs::open_with_pipes(dir, helper.path.clone(), reaper.clone()),
            false => Runs::open(dir),
        };
        let runs = Arc::new(runs.map_err(output)?);
        let feeds = Arc::new(feed::FeedResources::open(dir).map_err(output)?);

        let pair = Pair::join(&self.config, helper.clone(), reaper.clone(), board.clone());
        let mut reenabling = Reenabling::open(dir, clock::now(), clock::time_of_day());
        reenabling.shared = pair.as_ref().map(|pair| SharedEvents::new(pair.events_link()));
        let config = Arc::clone(&self.config);
        let sender = self.inbox.sender();
        let ids = Arc::clone(&runs);
        let listeners = Listeners::new(config, sender, board.clone(), reenabling.clone());

        let table = self.config.history.table.clone();
        let mut event_loop = EventLoop {
            supervisor: Supervisor::new(Arc::clone(&self.config), move || ids.next_id()),
            journal: JournalWriter::new(journal),
            launcher: Launcher::new(
                helper.path.clone(),
                Arc::clone(&runs),
                reaper,
                file_limit,
                &self.config,
                &links,
            ),
            http: HttpApps::new(Arc::clone(&feeds), self.inbox.sender(), board.clone()),
            children: Children::new(helper, Arc::clone(&runs), feeds, self.inbox.sender(), board.clone()),
            pauses: Pauses::open(dir),
            history: History::open(dir),
            config: Arc::clone(&self.config),
            configs: watch::Sender::new(Arc::clone(&self.config)),
            run_table: table
                .map(|service| RunTable::of(service, listeners.links(), platform::host_name()))
                .unwrap_or_default(),
            listeners,
            reenabling,
            pair,
            board,
            inbox: self.inbox,
            observer: self.observer,
            due: VecDeque::new(),
            phase: Phase::Recovering,
        };

        event_loop.supervisor.await_first_polls(clock::now());
        event_loop.recover(replay).await;

        runs.prune().map_err(output)?;
        runs.remove_old_reports();
        runs.fill_stock();
        Ok(event_loop)
    }
}

/// An embedding program that ignores its arguments would run a second activator in place of the helper.
fn reject_helper_process() -> Result<(), ActivatorError> {
    let first = std::env::args_os().nth(1).unwrap_or_default();
    let hidden = [trampoline::SUBCOMMAND, guard::SUBCOMMAND, KEEPER_SUBCOMMAND];
    match hidden.into_iter().find(|subcommand| first == *subcommand) {
        Some(subcommand) => Err(ActivatorError::StartedAsHelper(subcommand)),
        None => Ok(()),
    }
}

/// Opens the journal, retrying while it is locked. If a daemon was killed while starting a process, that process holds
/// the daemon's lock until it executes its program.
async fn open_journal(dir: &Path) -> Result<(Journal, Replay), JournalError> {
    for _ in 0..LOCK_ATTEMPTS {
        match Journal::open(dir) {
            Err(JournalError::InUse(_)) => tokio::time::sleep(LOCK_PAUSE).await,
            opened => return opened,
        }
    }
    Journal::open(dir)
}

/// Binds the metrics address, if one is configured.
async fn bind(listen: Option<SocketAddr>) -> Result<Option<TcpListener>, ActivatorError> {
    let Some(listen) = listen else { return Ok(None) };
    let bound = TcpListener::bind(listen).await;
    bound.map(Some).map_err(|source| ActivatorError::Metrics { listen, source })
}
