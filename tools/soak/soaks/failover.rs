//! Goal L12: a failover every few seconds loses no message and ends no sender, worker or feed, and sending resumes within
//! two seconds of the new primary accepting logins.
//!
//! The old primary stays reachable and read-only, and logins are rejected for a while. Then the rounds cycle through
//! four cases: no further fault, the name still leads to the old primary, the access token has expired, or the token
//! provider fails. The sender, the worker and the feed have their default settings.

use std::collections::BTreeSet;
use std::error::Error;
use std::path::Path;
use std::process::Stdio;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use fastrand::Rng;
use ssbroker::Delivery;
use ssbroker::client::{self, Broker, BrokerOptions, ErrorKind, Sender, TokenProvider, WorkerHandle};
use ssbroker_emulator::{AccessTokens, Fault, Trigger};
use tempfile::TempDir;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

use super::stage::{CONTRACT, REQUEST, Stage, target_queue};
use super::{Answer, Budget, Child, ensure, limits};

/// How long anything may take before the soak fails.
const PATIENCE: Duration = Duration::from_secs(60);
/// The errors with which a server rejects logins during a failover.
const REJECTIONS: [i32; 9] = [4060, 40613, 983, 4064, 904, 988, 40020, 40166, 40197];
/// Shorter than a round, so that no token serves two failovers.
const TOKEN_LIFETIME: Duration = Duration::from_secs(2);
/// The feed's handler, which logs each start and each message.
const HANDLER: &str = r#"echo >> starts
while IFS= read -r line; do
    case $line in *'"hello"'*) continue ;; esac
    printf '%s\n' "$line" >> fed
    id=${line#*'"id":'}
    printf '{"id":%s,"done":true}\n' "${id%%,*}"
done
"#;

/// Fails over once for each unit of the budget. Each phase of a round lasts about `pace`, and sending has to
/// resume within `limit`.
pub(crate) async fn run(budget: Budget, program: &Path, pace: Duration, limit: Duration) -> Answer {
    let mut system = System::start(program).await?;
    let (mut random, mut delays) = (Rng::with_seed(0xFA11), Vec::new());
    system.all_work().await?;
    while budget.has_left(delays.len() as u64) {
        let outage = pace.mul_f64((3 + random.u64(..10)) as f64 / 10.0);
        let accepting = system.fail_over(delays.len(), outage).await;
        delays.push(system.sending_resumes(accepting).await?);
        system.all_work().await?;
        tokio::time::sleep(pace).await;
    }
    let counts = system.finish().await?;
    delays.sort();
    let slowest = *delays.last().ok_or("the budget allows no failover")?;
    let numbers = format!(
        "failover: {} failovers; {counts}; sending resumed after {:.2?} (median), {slowest:.2?} at most",
        delays.len(),
        delays[delays.len() / 2]
    );
    ensure(slowest <= limit, format!("too slow: {numbers}"))?;
    Ok(numbers)
}

/// What the token provider does when it is asked.
#[derive(Clone, Copy)]
enum Provider {
    Works,
    ReturnsExpired,
    Fails,
}

struct Tokens {
    issuer: AccessTokens,
    provider: Arc<Mutex<Provider>>,
}

impl TokenProvider for Tokens {
    async fn token(&self) -> client::Result<String> {
        match *lock(&self.provider) {
            Provider::Works => Ok(self.issuer.issue("sa", TOKEN_LIFETIME)),
            Provider::ReturnsExpired => Ok(self.issuer.issue("sa", Duration::ZERO)),
            Provider::Fails => Err(client::Error::new(ErrorKind::LoginFailed, "the token endpoint is down")),
        }
    }
}

/// The numbers of the messages that one sender has sent.
#[derive(Default)]
struct Sent {
    accepted: BTreeSet<u64>,
    /// The outcome of their commit is unknown, so they were not repeated and may or may not arrive.
    unknown: BTreeSet<u64>,
    /// When each accepted message was committed.
    times: Vec<Instant>,
    /// Calls that failed with a retryable error.
    repeated: u64,
}

/// A sender that sends all the time.
struct Load {
    sent: Arc<Mutex<Sent>>,
    task: JoinHandle<client::Result<()>>,
}

impl Load {
    fn start(sender: Sender, message_type: &'static str, stop: CancellationToken) -> Self {
        let sent = Arc::new(Mutex::new(Sent::default()));
        let record = Arc::clone(&sent);
        let task = tokio::spawn(async move {
            let mut number = 0;
            while !stop.is_cancelled() {
                let outcome = sender.send(message_type, format!("<m>{number}</m>").into_bytes()).await;
                number += u64::from(lock(&record).note(number, outcome)?);
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
            Ok(())
        });
        Self { sent, task }
    }
}

impl Sent {
    /// Returns whether the sender goes on with the next message.
    fn note(&mut self, number: u64, outcome: client::Result<()>) -> client::Result<bool> {
        match outcome {
            Ok(()) => {
                self.times.push(Instant::now());
                self.accepted.insert(number);
            }
            Err(error) if error.kind() == ErrorKind::CommitUnknown => _ = self.unknown.insert(number),
            Err(error) if error.is_retryable() => {
                self.repeated += 1;
                return Ok(false);
            }
            Err(error) => return Err(error),
        }
        Ok(true)
    }

    /// Checks that every accepted message has arrived and no other. Returns the counts in words.
    fn account(&self, arrived: &[u64]) -> Answer {
        let distinct: BTreeSet<u64> = arrived.iter().copied().collect();
        let lost: Vec<_> = self.accepted.difference(&distinct).collect();
        ensure(lost.is_empty(), format!("lost: {lost:?}"))?;
        let is_explained = distinct.difference(&self.accepted).all(|number| self.unknown.contains(number));
        ensure(is_explained, "a message arrived whose send had failed")?;
        Ok(format!(
            "{} accepted, 0 lost, {} handled twice, {} unknown commits, {} calls repeated",
            self.accepted.len(),
            arrived.len() - distinct.len(),
            self.unknown.len(),
            self.repeated
        ))
    }
}

struct System {
    stage: Stage,
    folder: TempDir,
    provider: Arc<Mutex<Provider>>,
    stop_sending: CancellationToken,
    /// To the worker, and to the feed.
    loads: [Load; 2],
    worker: WorkerHandle,
    working: JoinHandle<client::Result<client::StopReason>>,
    activator: Child,
}

impl System {
    async fn start(program: &Path) -> Result<Self, Box<dyn Error>> {
        let (stage, folder) = (Stage::set().await?, TempDir::new()?);
        for statement in limits::OBJECTS {
            stage.broker.batch(statement).await?;
        }
        let provider = Arc::new(Mutex::new(Provider::Works));
        let certificate = folder.path().join("server.pem");
        std::fs::write(&certificate, stage.server.certificate_pem())?;
        let options: BrokerOptions = stage.server.connection_string("msdb").parse()?;
        let connect = || {
            let tokens = Tokens { issuer: stage.server.access_tokens(), provider: Arc::clone(&provider) };
            Broker::with_options(
                options.clone().trusting_certificate_file(&certificate).with_token_provider(tokens),
            )
        };
        // The table's primary key makes a second attempt to store a message fail.
        let handler = |delivery: Delivery| async move {
            let body = String::from_utf8_lossy(delivery.message().body.as_bytes()).into_owned();
            delivery.execute("INSERT INTO dbo.handled VALUES (@P1)", &[body.into()]).await?;
            Ok(())
        };
        let worker = connect().await?.worker(target_queue()?, handler);
        let (worker, working) = (worker.handle(), tokio::spawn(worker.run_forever()));
        let activator = start_feed(program, folder.path(), &stage.server.connection_string("msdb"))?;
        let stop_sending = CancellationToken::new();
        let sender_to = |broker: Broker, target: &str| {
            broker.share_dialogs(target);
            broker.sender("//soak/initiator", target)
        };
        let to_worker = sender_to(connect().await?, "//soak/target").contract(CONTRACT);
        let to_feed = sender_to(connect().await?, "//Orders");
        let loads = [(to_worker, REQUEST), (to_feed, "DEFAULT")]
            .map(|(sender, message_type)| Load::start(sender, message_type, stop_sending.clone()));
        Ok(Self { stage, folder, provider, stop_sending, loads, worker, working, activator })
    }

    /// Returns the moment from which logins reach the new primary and are accepted.
    async fn fail_over(&self, round: usize, outage: Duration) -> Instant {
        let faults = self.stage.server.faults();
        let rejecting =
            faults.plan(Trigger::login().always(), Fault::error(REJECTIONS[round % REJECTIONS.len()]));
        faults.fail_over_leaving_secondary();
        tokio::time::sleep(outage).await;
        match round % 4 {
            0 => {}
            1 => faults.send_logins_to_secondary(true),
            2 => *lock(&self.provider) = Provider::ReturnsExpired,
            _ => *lock(&self.provider) = Provider::Fails,
        }
        rejecting.end();
        if !round.is_multiple_of(4) {
            tokio::time::sleep(outage).await;
        }
        let accepting = Instant::now();
        faults.clear();
        *lock(&self.provider) = Provider::Works;
        accepting
    }

    /// How long the slower sender takes to have a message accepted after that moment.
    async fn sending_resumes(&mut self, since: Instant) -> Result<Duration, Box<dyn Error>> {
        let delay = |load: &Load| {
            let sent = lock(&load.sent);
            sent.times.get(sent.times.partition_point(|time| *time < since)).map(|time| *time - since)
        };
        self.until("sending does not resume", |system| system.loads.iter().all(|it| delay(it).is_some()))
            .await?;
        Ok(self.loads.iter().filter_map(delay).max().unwrap_or_default())
    }

    /// Waits until the worker and the feed have each handled a further message.
    async fn all_work(&mut self) -> Result<(), Box<dyn Error>> {
        let (handled, fed) = (self.worker.stats().messages, self.file("fed").len());
        self.until("the worker does not resume", |system| system.worker.stats().messages > handled).await?;
        self.until("the feed does not resume", |system| system.file("fed").len() > fed).await
    }

    /// Polls a condition, and fails as soon as a sender, the worker or the feed has ended.
    async fn until(&mut self, failure: &str, holds: impl Fn(&Self) -> bool) -> Result<(), Box<dyn Error>> {
        let end = Instant::now() + PATIENCE;
        loop {
            if let Some(load) = self.loads.iter_mut().find(|load| load.task.is_finished()) {
                return Err(format!("a sender has ended: {:?}", (&mut load.task).await).into());
            }
            self.check_consumers().await?;
            if holds(self) {
                return Ok(());
            }
            ensure(Instant::now() < end, format!("{failure}; the activator's log:\n{}", self.file("log")))?;
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    }

    async fn check_consumers(&mut self) -> Result<(), Box<dyn Error>> {
        if self.working.is_finished() {
            return Err(format!("the worker has ended: {:?}", (&mut self.working).await).into());
        }
        let is_fed = self.activator.try_wait()?.is_none() && self.file("starts").len() <= 1;
        ensure(is_fed, format!("the feed has ended:\n{}", self.file("log")))
    }

    /// Stops sending, waits for the queues to drain, and accounts for every message.
    async fn finish(mut self) -> Answer {
        self.stop_sending.cancel();
        for load in &mut self.loads {
            (&mut load.task).await??;
        }
        let waiting = "SELECT (SELECT COUNT(*) FROM soak_target) + (SELECT COUNT(*) FROM dbo.Orders)
            + (SELECT COUNT(*) FROM sys.transmission_queue) AS n";
        let end = Instant::now() + PATIENCE;
        while self.stage.count(waiting).await? > 0 {
            ensure(Instant::now() < end, "the queues do not drain")?;
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        self.check_consumers().await?;
        let dead_letters = self.stage.count("SELECT COUNT(*) AS n FROM ssbroker.dead_letters").await?;
        ensure(dead_letters == 0, format!("{dead_letters} dead letters"))?;
        let rows = self.stage.broker.execute("SELECT body FROM dbo.handled", &[]).await?.into_rows();
        let stored = rows.iter().map(|row| row.get::<String>(0)).collect::<client::Result<String>>()?;
        let worker = lock(&self.loads[0].sent).account(&numbers_in(&stored))?;
        let feed = lock(&self.loads[1].sent).account(&numbers_in(&self.file("fed")))?;
        self.worker.stop();
        self.working.await??;
        Ok(format!("worker: {worker}; feed: {feed}"))
    }

    fn file(&self, name: &str) -> String {
        std::fs::read_to_string(self.folder.path().join(name)).unwrap_or_default()
    }
}

/// Starts an activator that feeds `dbo.Orders` to the handler.
fn start_feed(program: &Path, folder: &Path, connection: &str) -> Result<Child, Box<dyn Error>> {
    let config = format!(
        "[state]\ndir = \"state\"\n[[notification]]\nname = \"//notify\"\nconnection = '''{connection}'''\n[[app]]\n\
         name = \"Orders\"\nkind = \"feed\"\ncommand = \"sh\"\nargs = [\"handler.sh\"]\nwork_dir = \".\"\n\
         on = {{ database = \"msdb\", schema = \"dbo\", queue = \"Orders\" }}\n"
    );
    std::fs::write(folder.join("activator.toml"), config)?;
    std::fs::write(folder.join("handler.sh"), HANDLER)?;
    let mut command = tokio::process::Command::new(program);
    command.args(["activator", "run", "--config"]).arg(folder.join("activator.toml"));
    Ok(command.stderr(Stdio::from(std::fs::File::create(folder.join("log"))?)).kill_on_drop(true).spawn()?)
}

/// The numbers of the messages in a text.
fn numbers_in(text: &str) -> Vec<u64> {
    text.split("<m>").filter_map(|rest| rest.split_once("</m>")?.0.parse().ok()).collect()
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
