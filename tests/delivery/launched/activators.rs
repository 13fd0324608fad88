//! Runs the activators of a plan, and follows their warnings.

use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use ssbroker::activator::config::{self, Config, Resolver};
use ssbroker::activator::status::Status;
use ssbroker::activator::test_hooks::{blocks_work, failed_runs_reader, reload, set_paused, status_reader};
use ssbroker::activator::{Activator, ActivatorError, EventSender};
use tokio::sync::mpsc;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep_until};

use super::plan::{Command, Pause, Settings};
use super::workers::{ACTIVATOR, Shop};
use crate::support::PROGRAM;

/// One warning of one activator. Its times count from the start of the activators.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Alarm {
    pub(super) id: String,
    pub(super) blocks_work: bool,
    pub(super) from: Duration,
    /// `None` if it was still active at the end of the run.
    pub(super) until: Option<Duration>,
}

/// What a reload can change.
#[derive(Clone, Copy, Debug)]
pub(super) struct Edition {
    /// The value of a variable.
    pub(super) release: usize,
    pub(super) command: Command,
    pub(super) max: usize,
}

impl Edition {
    pub(super) fn first(shop: &Shop) -> Self {
        Self { release: 1, command: Command::First, max: shop.plan.settings.max }
    }
}

pub(super) struct Running {
    number: usize,
    folder: PathBuf,
    status: Box<dyn Fn() -> Option<Status>>,
    failed_runs: Box<dyn Fn() -> Option<u64>>,
    events: EventSender,
    shutdown: mpsc::Sender<()>,
    task: JoinHandle<Result<(), ActivatorError>>,
    alarms: Vec<Alarm>,
}

impl Running {
    /// Starts the activator with this number, whose state is below `folder`.
    pub(super) fn start(shop: &Shop, number: usize, folder: &Path) -> Self {
        let activator = Activator::new(config_of(shop, number, folder, Edition::first(shop)));

        let (shutdown, requests) = mpsc::channel(1);
        Self {
            number,
            folder: folder.to_owned(),
            status: Box::new(status_reader(&activator)),
            failed_runs: Box::new(failed_runs_reader(&activator)),
            events: activator.event_sender(),
            shutdown,
            task: tokio::spawn(activator.run(requests)),
            alarms: Vec::new(),
        }
    }

    /// Returns a future that reloads the configuration, this long after the start of the activators.
    pub(super) fn reload(
        &self,
        shop: &Shop,
        at: Duration,
        edition: Edition,
    ) -> impl Future<Output = ()> + use<> {
        let events = self.events.clone();
        let config = config_of(shop, self.number, &self.folder, edition);
        let time = shop.start + at;
        async move {
            sleep_until(time).await;
            reload(&events, config).await.unwrap();
        }
    }

    /// Returns a future that pauses the application, and resumes it. The times of `pause` count from `start`.
    pub(super) fn pause(&self, pause: Pause, start: Instant) -> impl Future<Output = ()> + use<> {
        let events = self.events.clone();
        async move {
            for (at, is_paused) in [(pause.from, true), (pause.until, false)] {
                sleep_until(start + at).await;
                set_paused(&events, "orders", is_paused).await.unwrap();
            }
        }
    }

    /// How many of its processes have failed, according to its metrics.
    pub(super) fn failed_runs(&self) -> u64 {
        (self.failed_runs)().expect("the activator has not started")
    }

    /// Notes which warnings have begun or ended.
    pub(super) fn read_warnings(&mut self, now: Duration) {
        let status = (self.status)().expect("the activator has not started");
        let app = &status.apps[0];
        let of_listeners = status.listeners.iter().flat_map(|listener| &listener.warnings);
        let warnings: Vec<_> = app.warnings.iter().chain(of_listeners).chain(&status.warnings).collect();

        for alarm in &mut self.alarms {
            if warnings.iter().all(|warning| warning.id != alarm.id) {
                alarm.until.get_or_insert(now);
            }
        }

        for warning in warnings {
            if !self.alarms.iter().any(|alarm| alarm.id == warning.id && alarm.until.is_none()) {
                let blocks_work = blocks_work(app, warning);
                self.alarms.push(Alarm { id: warning.id.clone(), blocks_work, from: now, until: None });
            }
        }
    }

    /// Whether a warning said that work is blocked, when the warnings were last read.
    pub(super) fn is_blocked(&self) -> bool {
        self.alarms.iter().any(|alarm| alarm.blocks_work && alarm.until.is_none())
    }

    /// The handled messages and the failed attempts in its status. It has none if it has launched no worker.
    pub(super) fn counts(&self) -> (u64, u64) {
        let status = (self.status)().expect("the activator has not started");
        let app = &status.apps[0];
        (app.handled.unwrap_or(0), app.failed.unwrap_or(0))
    }

    /// Shuts the activator down, and returns all its warnings.
    pub(super) async fn stop(self) -> Vec<Alarm> {
        self.shutdown.send(()).await.unwrap();
        self.task.await.unwrap().unwrap();
        self.alarms
    }
}

fn config_of(shop: &Shop, number: usize, folder: &Path, edition: Edition) -> Config {
    let text = configuration(shop, number, edition);
    config::parse("activator.toml".as_ref(), folder, text.as_bytes(), &NoSecrets).unwrap().config
}

/// The program only has to exist, because a task runs in its place.
fn configuration(shop: &Shop, number: usize, Edition { release, command, max }: Edition) -> String {
    let settings = shop.plan.settings;
    let Settings { is_resident, scales_by_backlog, ends_hangs, .. } = settings;
    let min = settings.min.min(max);
    let argument = command.argument();
    let kind = if is_resident { "resident" } else { "launch" };
    let scale = if scales_by_backlog { "scale = 'backlog'" } else { "" };
    let connection = shop.connection_string();

    let time = |key: &str, time: Option<Duration>| {
        time.map(|time| format!("{key} = '{}s'", time.as_secs())).unwrap_or_default()
    };
    let timeout = time("timeout", settings.timeout);
    let stop_grace = time("stop_grace", settings.stop_grace);
    let hang_after = time("hang.after", settings.hang_after);
    let longest_backoff = time("backoff.max", settings.longest_backoff);

    format!(
        "[state]
        dir = 'state-{number}'

        [[notification]]
        name = 'notices'
        connection = '{connection}'

        [[app]]
        name = 'orders'
        on = {{ schema = 'dbo', queue = 'Orders' }}
        kind = '{kind}'
        command = '{PROGRAM}'
        args = ['{argument}']
        env = {{ {ACTIVATOR} = '{number}', RELEASE = '{release}' }}
        min = {min}
        max = {max}
        hang.end = {ends_hangs}
        {hang_after}
        {timeout}
        {stop_grace}
        {longest_backoff}
        {scale}"
    )
}

struct NoSecrets;

impl Resolver for NoSecrets {
    fn environment(&self, _name: &str) -> Option<String> {
        None
    }

    fn file(&self, _path: &Path) -> io::Result<String> {
        Err(io::ErrorKind::NotFound.into())
    }
}
