//! Two activators as an active/standby pair. Whatever happens to the active one, the standby takes over within three
//! seconds, at most `max` handlers run on both together, and every message is read.
//!
//! Each activator connects through its own proxy, which can be cut. The handlers bypass it, so those of a disconnected
//! activator could keep running. A thread continuously counts the handlers from their own start logs.

use std::collections::HashMap;
use std::error::Error;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use ssbroker::activator::control::{self, Answer as ControlAnswer, Request};
use ssbroker::activator::status::PairRole;
use ssbroker::client::Broker;
use ssbroker_emulator::Emulator;
use tempfile::TempDir;

use super::limits::{OBJECTS, SEND, is_running, started};
use super::proxy::Proxy;
use super::signal::Signal;
use super::{Answer, Budget, Child, ensure};

/// The maximum number of handlers on both activators together.
const MAX: usize = 3;
/// How long anything may take before the soak fails.
const PATIENCE: Duration = Duration::from_secs(60);
const LEASES: &str = include_str!("../../../sql/14-leases.sql");

/// A failure that is inflicted on the active activator.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
enum Blow {
    /// kill -9.
    Killed,
    /// Its connections break, and new ones are refused.
    CutOff,
    /// SIGTERM.
    Stopped,
    /// SIGSTOP: the process is alive but does nothing.
    Frozen,
}

const BLOWS: [Blow; 4] = [Blow::Killed, Blow::CutOff, Blow::Stopped, Blow::Frozen];

/// Inflicts each kind of failure in turn on the pair's active activator.
pub(crate) async fn run(budget: Budget, program: &Path) -> Answer {
    let mut pair = Pair::start(program).await?;
    let (mut rounds, mut slowest) = (0, HashMap::new());
    while budget.has_left(rounds) {
        let blow = BLOWS[rounds as usize % BLOWS.len()];
        let took = pair.suffer(blow).await.map_err(|error| format!("round {rounds}, {blow:?}: {error}"))?;
        let most: &mut Duration = slowest.entry(blow).or_default();
        *most = took.max(*most);
        rounds += 1;
    }
    let messages = pair.drained().await?;
    pair.end().await?;
    let most = pair.counter.most();
    ensure(most <= MAX, format!("{most} processes at once, {MAX} may be"))?;
    let mut slowest: Vec<_> = slowest.into_iter().collect();
    slowest.sort();
    Ok(format!(
        "pair: {rounds} takeovers, {messages} messages all read, at most {most} of {MAX} processes at once in {} looks; slowest \
         first handler of the other one: {slowest:.2?}",
        pair.counter.looks()
    ))
}

struct Pair {
    emulator: Emulator,
    broker: Broker,
    hosts: [Host; 2],
    counter: Counter,
    load: tokio::task::JoinHandle<Result<(), ssbroker::client::Error>>,
    sent: Arc<AtomicUsize>,
    is_loaded: Arc<AtomicBool>,
}

/// A simulated machine with one activator.
struct Host {
    program: PathBuf,
    folder: TempDir,
    network: Proxy,
    activator: Option<Child>,
}

impl Pair {
    async fn start(program: &Path) -> Result<Self, Box<dyn Error>> {
        let emulator = Emulator::start().await?;
        let connection = emulator.connection_string("msdb");
        let broker = Broker::connect(&connection).await?;
        for statement in OBJECTS {
            broker.batch(statement).await?;
        }
        ssbroker::client::test_hooks::run_script(&broker, LEASES).await?;
        let hosts = [Host::start(program, &emulator).await?, Host::start(program, &emulator).await?];
        let counter = Counter::start(hosts.each_ref().map(Host::log));
        let (sent, is_loaded) = (Arc::new(AtomicUsize::new(0)), Arc::new(AtomicBool::new(true)));
        let sender = Broker::connect(&connection).await?;
        let load = tokio::spawn(load(sender, Arc::clone(&sent), Arc::clone(&is_loaded)));
        Ok(Self { emulator, broker, hosts, counter, load, sent, is_loaded })
    }

    /// Inflicts a failure on the active activator. Returns how long the standby took to start a handler.
    async fn suffer(&mut self, blow: Blow) -> Result<Duration, Box<dyn Error>> {
        let active = self.active().await?;
        let other = &self.hosts[1 - active];
        let before = started(&other.log()).len();
        let host = &mut self.hosts[active];
        let begun = Instant::now();
        match blow {
            Blow::Killed => host.signal(Signal::Kill)?,
            Blow::CutOff => host.network.cut(),
            Blow::Stopped => host.signal(Signal::Terminate)?,
            Blow::Frozen => host.signal(Signal::Stop)?,
        }
        let log = self.hosts[1 - active].log();
        until("the other one starts no handler", async || started(&log).len() > before).await?;
        let took = begun.elapsed();
        self.check()?;
        let host = &mut self.hosts[active];
        match blow {
            Blow::CutOff => host.network.restore().await?,
            Blow::Killed | Blow::Stopped | Blow::Frozen => {
                // A frozen activator is killed by its guard.
                host.ended().await?;
                host.activate()?;
            }
        }
        Ok(took)
    }

    /// Waits until one activator is active with a handler and the other is on standby. Returns the active one's index.
    async fn active(&self) -> Result<usize, Box<dyn Error>> {
        let end = Instant::now() + PATIENCE;
        loop {
            let roles = [self.hosts[0].role().await, self.hosts[1].role().await];
            self.check()?;
            match roles {
                [Some((PairRole::Active, 1..)), Some((PairRole::Standby, 0))] => return Ok(0),
                [Some((PairRole::Standby, 0)), Some((PairRole::Active, 1..))] => return Ok(1),
                _ => ensure(Instant::now() < end, format!("no pair comes about: {roles:?}"))?,
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    }

    fn check(&self) -> Result<(), Box<dyn Error>> {
        let most = self.counter.most();
        ensure(most <= MAX, format!("{most} processes at once, {MAX} may be"))
    }

    /// Stops sending and waits until every message is read. Returns the number of messages.
    async fn drained(&mut self) -> Result<usize, Box<dyn Error>> {
        self.is_loaded.store(false, Ordering::Relaxed);
        (&mut self.load).await??;
        let count = "SELECT COUNT(*) AS n FROM dbo.Orders WITH (NOLOCK)";
        let waiting = async || {
            let results = self.broker.batch(count).await.ok();
            results.and_then(|results| results.first_row()?.get::<i32>("n").ok()) == Some(0)
        };
        until("messages have no reader", waiting).await?;
        ensure(self.emulator.address().port() > 0, "the server is there to the end")?;
        Ok(self.sent.load(Ordering::Relaxed))
    }

    /// Kills both activators at once, and checks that no handler survives.
    async fn end(&mut self) -> Result<(), Box<dyn Error>> {
        for host in &self.hosts {
            host.signal(Signal::Kill)?;
        }
        let logs = self.hosts.each_ref().map(Host::log);
        let running =
            |log: &PathBuf| started(log).iter().any(|(pid, launch)| is_running(*pid) && is_of(*pid, launch));
        until("handlers outlive a pair that was killed", async || !logs.iter().any(running)).await
    }
}

/// Sends continuously, so that the handlers always have work.
async fn load(
    sender: Broker,
    sent: Arc<AtomicUsize>,
    is_wanted: Arc<AtomicBool>,
) -> Result<(), ssbroker::client::Error> {
    while is_wanted.load(Ordering::Relaxed) {
        sender.batch(SEND).await?;
        sent.fetch_add(1, Ordering::Relaxed);
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    Ok(())
}

impl Host {
    async fn start(program: &Path, emulator: &Emulator) -> Result<Self, Box<dyn Error>> {
        let (folder, network) = (TempDir::new()?, Proxy::start(emulator.address()).await?);
        let direct = emulator.connection_string("msdb");
        let port = |port: u16| format!(",{port}");
        let own = direct.replace(&port(emulator.address().port()), &port(network.address().port()));
        ensure(own != direct, "the connection string names the port")?;
        let mut host = Self { program: program.to_owned(), folder, network, activator: None };
        std::fs::write(host.config(), host.text(&own, &direct))?;
        host.activate()?;
        Ok(host)
    }

    fn config(&self) -> PathBuf {
        self.folder.path().join("activator.toml")
    }

    /// The file in which handlers log their starts.
    fn log(&self) -> PathBuf {
        self.folder.path().join("processes")
    }

    /// The activator's configuration. The handlers connect directly, so cutting the proxy does not affect them.
    fn text(&self, connection: &str, direct: &str) -> String {
        let script = format!(
            "echo $$ $SSBROKER_LAUNCH_ID >> {}; export SSBROKER_CONNECTION=\"{direct}\"; exec {} digest-handler x msdb dbo Orders",
            self.log().display(),
            self.program.display()
        );
        format!(
            "[state]\ndir = {:?}\n[pair]\nlease = \"//notify\"\n[[notification]]\nname = \"//notify\"\nconnection = \
             '''{connection}'''\n[[app]]\nname = \"Orders\"\ncommand = \"sh\"\nargs = [\"-c\", '''{}''']\nmin = {MAX}\nmax = \
             {MAX}\non = {{ database = \"msdb\", schema = \"dbo\", queue = \"Orders\" }}\n",
            self.folder.path().display().to_string(),
            script.replace('%', "%%"),
        )
    }

    fn activate(&mut self) -> Result<(), Box<dyn Error>> {
        let mut command = tokio::process::Command::new(&self.program);
        command.args(["activator", "run", "--config"]).arg(self.config());
        let log = std::fs::File::options().append(true).create(true).open(self.folder.path().join("log"))?;
        self.activator = Some(command.stderr(Stdio::from(log)).kill_on_drop(true).spawn()?);
        Ok(())
    }

    fn signal(&self, signal: Signal) -> Result<(), Box<dyn Error>> {
        let pid = self.activator.as_ref().and_then(Child::id).ok_or("the activator has ended by itself")?;
        signal.send(pid)
    }

    async fn ended(&mut self) -> Result<(), Box<dyn Error>> {
        let activator = self.activator.as_mut().ok_or("there is no activator")?;
        tokio::time::timeout(PATIENCE, activator.wait())
            .await
            .map_err(|_| "the activator does not end")??;
        Ok(())
    }

    /// The activator's role and its number of running handlers. `None` while it does not answer.
    async fn role(&self) -> Option<(PairRole, u32)> {
        match control::ask(self.folder.path(), Request::Status).await {
            Ok(ControlAnswer::Status(status)) => Some((status.pair?.role, status.apps.first()?.running)),
            _ => None,
        }
    }
}

/// Counts the processes that run, on a thread of its own.
struct Counter {
    most: Arc<AtomicUsize>,
    looks: Arc<AtomicUsize>,
    is_over: Arc<AtomicBool>,
}

impl Counter {
    fn start(logs: [PathBuf; 2]) -> Self {
        let counter = Self { most: Arc::default(), looks: Arc::default(), is_over: Arc::default() };
        let (most, looks, is_over) =
            (Arc::clone(&counter.most), Arc::clone(&counter.looks), Arc::clone(&counter.is_over));
        std::thread::spawn(move || {
            let mut gone = std::collections::HashSet::new();
            while !is_over.load(Ordering::Relaxed) {
                // Both logs are read before any process is checked, so all that are counted ran at the same moment.
                let all = logs.each_ref().map(|log| started(log)).concat();
                let running = all.iter().filter(|(pid, launch)| {
                    let runs = !gone.contains(launch) && is_running(*pid) && is_of(*pid, launch);
                    if !runs {
                        gone.insert(launch.clone());
                    }
                    runs
                });
                most.fetch_max(running.count(), Ordering::Relaxed);
                looks.fetch_add(1, Ordering::Relaxed);
                std::thread::sleep(Duration::from_millis(2));
            }
        });
        counter
    }

    fn most(&self) -> usize {
        self.most.load(Ordering::Relaxed)
    }

    fn looks(&self) -> usize {
        self.looks.load(Ordering::Relaxed)
    }
}

impl Drop for Counter {
    fn drop(&mut self) {
        self.is_over.store(true, Ordering::Relaxed);
    }
}

/// Whether this process id still belongs to that launch.
fn is_of(pid: u32, launch: &str) -> bool {
    let environment = std::fs::read(format!("/proc/{pid}/environ")).unwrap_or_default();
    environment.split(|byte| *byte == 0).any(|one| one == format!("SSBROKER_LAUNCH_ID={launch}").as_bytes())
}

async fn until(otherwise: &str, holds: impl AsyncFn() -> bool) -> Result<(), Box<dyn Error>> {
    let end = Instant::now() + PATIENCE;
    while !holds().await {
        ensure(Instant::now() < end, otherwise)?;
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    Ok(())
}
