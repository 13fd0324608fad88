//! The one poll of a database that all open tabs share.
//!
//! While a page is open it takes full snapshots. Otherwise it only reads the depths of the queues and the activator's
//! last known status, for the charts.

use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, SystemTime};

use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep_until, timeout};

use super::counters::{Counters, Start};
use super::delay::{Party, Waits};
use super::depths::Depths;
use super::lock;
use super::observation::{Observation, Reading};
use super::pace::Pace;
use super::rates::Rates;
use super::timelines::Timelines;
use super::visit::Loaded;
use super::waiting;
use crate::activator::control::{Answer, ask_last_known_status};
use crate::activator::status::Status;
use crate::cli::exit::{CliError, ExitStatus};
use crate::cli::schedule::add::parse_moment;
use crate::cli::terminal;
use crate::client::Broker;
use crate::client::inspect::Snapshot;

/// The shortest pause between two polls while a page is open, and while none is.
const ACTIVE_PAUSE: Duration = Duration::from_secs(2);
const IDLE_PAUSE: Duration = Duration::from_secs(10);
/// A poll that ends this much later than expected has missed about two updates, and leaves a gap in the charts.
const GAP_AFTER: Duration = Duration::from_secs(4);
/// No page counts as open after this time without a request.
pub(super) const IDLE_AFTER: Duration = Duration::from_secs(30);
/// How long a request waits for a new snapshot before it shows the previous one.
pub(super) const FRESH_TIMEOUT: Duration = Duration::from_secs(3);
/// A page says how old its snapshot is once it has missed three updates.
const LATE_AFTER: Duration = ACTIVE_PAUSE.saturating_mul(3);
/// An older snapshot no longer shows the current state.
const OUTDATED_AFTER: Duration = Duration::from_secs(60);
/// After this time a poll reports the server as unreachable.
const POLL_TIMEOUT: Duration = Duration::from_secs(15);
/// After this time a poll stops waiting for the activator's status.
const ACTIVATOR_TIMEOUT: Duration = Duration::from_secs(5);

/// The result of the latest poll.
#[derive(Clone)]
pub(super) struct Polled {
    /// The latest snapshot that succeeded.
    pub(super) observation: Arc<Observation>,
    /// When that snapshot was taken.
    pub(super) observed: Instant,
    pub(super) failure: Option<Failure>,
    /// Who has made it late, if it is.
    pub(super) delayed_by: Option<Party>,
    /// The activator's status, or why it is unknown. `None` without `--config` and `--state`.
    pub(super) activator: Option<Loaded<Arc<Status>>>,
    /// How old the activator's oldest inspection of a queue was at this poll.
    activator_age: Option<Duration>,
    started: Instant,
}

impl Polled {
    pub(super) fn is_current(&self) -> bool {
        self.failure.is_none() && self.observed.elapsed() < OUTDATED_AFTER
    }

    pub(super) fn is_late(&self) -> bool {
        self.observed.elapsed() >= LATE_AFTER
    }

    /// The activator's status, if it has answered.
    pub(super) fn status(&self) -> Option<&Status> {
        self.activator.as_ref()?.as_deref().ok()
    }

    /// The age of what the activator's status says about its queues.
    pub(super) fn activator_age(&self) -> Option<Duration> {
        self.activator_age.map(|age| age.saturating_add(self.started.elapsed()))
    }
}

/// Why the latest poll has no snapshot.
#[derive(Clone)]
pub(super) struct Failure {
    pub(super) reason: String,
    pub(super) is_unreachable: bool,
}

/// Data from earlier polls. It is kept in memory only.
#[derive(Default)]
pub(super) struct History {
    pub(super) depths: Depths,
    pub(super) depth_rates: Rates,
    /// The same with each queue's unfinished jobs, which only a full snapshot has.
    pub(super) unfinished_rates: Rates,
    pub(super) counters: Counters,
    pub(super) timelines: Timelines,
}

/// When the next poll begins.
#[derive(Clone, Copy)]
struct Schedule {
    due: Instant,
    /// Full polls and those for the charts take different times.
    full: Pace,
    for_charts: Pace,
}

pub(super) struct Poll {
    broker: Broker,
    state_dir: Option<PathBuf>,
    latest: watch::Sender<Polled>,
    wake: Notify,
    schedule: Mutex<Schedule>,
    waits: Mutex<Waits>,
    last_request: Mutex<Instant>,
    history: Mutex<History>,
    started: Instant,
}

impl Poll {
    /// Takes the first snapshot.
    pub(super) async fn start(broker: Broker, state_dir: Option<PathBuf>) -> Result<Self, CliError> {
        let started = Instant::now();
        let reading = read(&broker).await?;
        let (activator, activator_age) = activator_status(state_dir.as_ref()).await;

        let observation = Arc::new(Observation::new(reading, activator.as_ref()));
        let first = Polled {
            observation,
            observed: Instant::now(),
            failure: None,
            delayed_by: None,
            activator,
            activator_age,
            started,
        };

        let poll = Self {
            broker,
            state_dir,
            latest: watch::Sender::new(first.clone()),
            wake: Notify::new(),
            schedule: Mutex::new(Schedule {
                due: Instant::now() + ACTIVE_PAUSE,
                full: Pace::default(),
                for_charts: Pace::default(),
            }),
            waits: Mutex::default(),
            last_request: Mutex::new(started),
            history: Mutex::default(),
            started,
        };

        poll.record(Some(&first.observation.snapshot), first.activator.as_ref());
        poll.record_unfinished(&first.observation);
        Ok(poll)
    }

    pub(super) fn broker(&self) -> &Broker {
        &self.broker
    }

    pub(super) fn database(&self) -> String {
        self.latest.borrow().observation.snapshot.database().to_owned()
    }

    /// The time since the first poll, by which the history is dated.
    pub(super) fn uptime(&self) -> Duration {
        self.started.elapsed()
    }

    /// The time since the last request.
    pub(super) fn idle_time(&self) -> Duration {
        lock(&self.last_request).elapsed()
    }

    /// The latest result. The first request after an idle time waits for a new one.
    pub(super) async fn latest(&self) -> Polled {
        let previous = std::mem::replace(&mut *lock(&self.last_request), Instant::now());
        if previous.elapsed() >= IDLE_AFTER {
            self.refresh().await;
        }

        let polled = self.latest.borrow().clone();
        if polled.is_late() && polled.failure.is_none() { self.explain_delay(polled) } else { polled }
    }

    /// A poll fails only at its time limit while the pool keeps trying to connect, so the pool's error is shown earlier.
    fn explain_delay(&self, polled: Polled) -> Polled {
        let delayed_by = lock(&self.waits).culprit(Instant::now());
        let error = self.broker.sessions().connect_error().filter(|_| delayed_by == Some(Party::Server));
        let failure = error
            .map(|error| Failure { reason: terminal::chain(&CliError::from(error)), is_unreachable: true });
        Polled { failure, delayed_by, ..polled }
    }

    /// Waits for an answer, and records how long that takes.
    async fn ask<T>(&self, party: Party, answer: impl Future<Output = T>) -> T {
        lock(&self.waits).begin(party, Instant::now());
        let answer = answer.await;
        lock(&self.waits).end(Instant::now());
        answer
    }

    /// Polls now, and waits a short time for the result.
    pub(super) async fn refresh(&self) {
        let asked = Instant::now();
        *lock(&self.last_request) = asked;
        self.wake.notify_one();
        // A page shows the age of an old snapshot, so a slow poll need not be reported here.
        let _ =
            timeout(FRESH_TIMEOUT, self.latest.subscribe().wait_for(|polled| polled.started >= asked)).await;
    }

    pub(super) fn history(&self) -> MutexGuard<'_, History> {
        lock(&self.history)
    }

    /// Waits until the next poll is due, and polls.
    pub(super) async fn wait_and_poll(&self) {
        let mut schedule = *lock(&self.schedule);
        tokio::select! {
            () = sleep_until(schedule.due) => {}
            () = self.wake.notified() => {}
        }

        // The process itself may have been stopped, so a poll is measured against the time at which it was due.
        let started = Instant::now();
        let due = schedule.due.min(started);
        if self.idle_time() < IDLE_AFTER {
            let reading = self.ask(Party::Server, read(&self.broker)).await;
            self.mark_gap(due + schedule.full.usual());
            // After a failure, the console soon tries again.
            schedule.full.record(if reading.is_ok() { started.elapsed() } else { Duration::ZERO });
            schedule.due = Instant::now() + schedule.full.pause(ACTIVE_PAUSE);
            self.publish(reading, started).await;
        } else {
            // A failure leaves a gap in the charts, and the next full poll reports it.
            let depths = self
                .ask(Party::Server, timeout(POLL_TIMEOUT, self.broker.look_at(&["queues", "outside"])))
                .await;
            self.mark_gap(due + schedule.for_charts.usual());
            schedule.for_charts.record(started.elapsed());
            schedule.due = Instant::now() + schedule.for_charts.pause(IDLE_PAUSE);

            let (activator, _age) =
                self.ask(Party::Activator, activator_status(self.state_dir.as_ref())).await;
            self.record(depths.ok().and_then(Result::ok).as_ref(), activator.as_ref());
        }
        *lock(&self.schedule) = schedule;
    }

    /// Interrupts the lines of the charts if the server's answer, which was expected at this time, has come much later.
    fn mark_gap(&self, expected: Instant) {
        if expected.elapsed() >= GAP_AFTER {
            let mut history = self.history();
            history.depths.interrupt();
            history.timelines.record(expected - self.started, None, None);
        }
    }

    /// Completes a full poll. The activator is asked only now, so that its status is not from before a stall.
    async fn publish(&self, reading: Result<Reading, CliError>, started: Instant) {
        let (activator, activator_age) =
            self.ask(Party::Activator, activator_status(self.state_dir.as_ref())).await;
        self.record(reading.as_ref().ok().map(|reading| &reading.snapshot), activator.as_ref());

        let previous = self.latest.borrow().clone();
        let (reading, observed, failure) = match reading {
            Ok(reading) => (reading, Instant::now(), None),
            Err(error) => {
                let is_unreachable = error.status() == ExitStatus::Unreachable;
                let failure = Failure { reason: terminal::chain(&error), is_unreachable };
                (previous.observation.reading(), previous.observed, Some(failure))
            }
        };
        let observation = Arc::new(Observation::new(reading, activator.as_ref()));
        if failure.is_none() {
            self.record_unfinished(&observation);
        }
        self.latest.send_replace(Polled {
            observation,
            observed,
            failure,
            delayed_by: None,
            activator,
            activator_age,
            started,
        });
    }

    /// Adds to the history what the server and the activator have answered.
    fn record(&self, snapshot: Option<&Snapshot>, activator: Option<&Loaded<Arc<Status>>>) {
        let status = activator.and_then(|status| status.as_deref().ok());
        match snapshot {
            Some(snapshot) => self.record_depths(snapshot),
            None => self.history().depths.interrupt(),
        }
        if let Some(status) = status {
            self.record_counters(status);
        }

        let apps = status.map(|status| status.apps.as_slice());
        self.history().timelines.record(self.uptime(), snapshot, apps);
    }

    fn record_depths(&self, snapshot: &Snapshot) {
        let depths = snapshot.queues.iter().filter_map(|queue| Some((queue.id, snapshot.backlog_of(queue)?)));
        let mut history = self.history();
        let now = self.started.elapsed();
        history.depths.record(now, depths.clone());
        history.depth_rates.record(now, depths);
    }

    fn record_unfinished(&self, seen: &Observation) {
        let counts = seen.queues.iter().filter_map(|queue| Some((queue.id, queue.unfinished()?)));
        self.history().unfinished_rates.record(self.started.elapsed(), counts);
    }

    fn record_counters(&self, status: &Status) {
        let now = Instant::now().into_std();
        let started = parse_moment(&status.started).ok();
        let age = started.and_then(|started| SystemTime::now().duration_since(started).ok());

        let start = Start { text: &status.started, at: age.and_then(|age| now.checked_sub(age)) };
        self.history().counters.record(now, start, &status.apps);
    }
}

/// Reads everything needed to build an observation.
pub(super) async fn read(broker: &Broker) -> Result<Reading, CliError> {
    let reading = async {
        let snapshot = broker.snapshot(None).await?;
        Ok(Reading { waiting: waiting::count(broker, &snapshot).await?, snapshot })
    };
    timeout(POLL_TIMEOUT, reading).await.unwrap_or_else(|_elapsed| {
        Err(CliError::unreachable(format!("no answer within {} seconds", POLL_TIMEOUT.as_secs())))
    })
}

/// The activator's last known status and its age. A current one would cost an inspection of every queue at each poll.
async fn activator_status(state_dir: Option<&PathBuf>) -> (Option<Loaded<Arc<Status>>>, Option<Duration>) {
    let Some(state_dir) = state_dir else { return (None, None) };
    let reason = match timeout(ACTIVATOR_TIMEOUT, ask_last_known_status(state_dir)).await {
        Ok(Ok((Answer::Status(status), age))) => return (Some(Ok(Arc::from(status))), age),
        Ok(Ok((Answer::Error(reason), _))) => reason,
        Ok(Ok(_)) | Err(_) => "the activator did not send its status".to_owned(),
        Ok(Err(error)) => terminal::chain(&error),
    };
    (Some(Err(reason)), None)
}

#[cfg(test)]
mod tests {
    use ssbroker_emulator::Emulator;
    use tokio::time::sleep;

    use super::*;
    use crate::activator::{Activator, config};
    use crate::cli::Environment;

    #[tokio::test]
    async fn the_activator_is_also_asked_while_no_page_is_open() {
        let state = tempfile::tempdir().unwrap();
        let emulator = Emulator::start().await.unwrap();
        let connection = emulator.connection_string("master");
        let text = format!(
            "[state]\ndir = '{}'\n[[notification]]\nname = 'notices'\nenabled = false\nconnection = '{connection}'\n\
             [[app]]\nname = 'orders'\ncommand = 'unused'\non = {{ database = 'Shop', schema = 'dbo', queue = 'Orders' }}",
            state.path().display()
        );
        let loaded = config::parse("a.toml".as_ref(), state.path(), text.as_bytes(), &Environment::default());

        let (stop, stops) = tokio::sync::mpsc::channel(1);
        let activator = tokio::spawn(Activator::new(loaded.unwrap().config).run(stops));
        while ask_last_known_status(state.path()).await.is_err() {
            assert!(!activator.is_finished(), "{:?}", activator.await);
            sleep(Duration::from_millis(10)).await;
        }

        let broker = Broker::connect(&connection).await.unwrap();
        let poll = Poll::start(broker, Some(state.path().to_owned())).await.unwrap();
        *lock(&poll.last_request) -= IDLE_AFTER;
        poll.wake.notify_one();
        poll.wait_and_poll().await;

        let samples = poll.history().timelines.of("orders").unwrap().samples(poll.uptime());
        assert_eq!(samples.iter().map(|sample| sample.running).collect::<Vec<_>>(), [Some(0), Some(0)]);
        assert_eq!(poll.latest.borrow().started, poll.started, "the second poll has taken no full snapshot");

        stop.send(()).await.unwrap();
        activator.await.unwrap().unwrap();
    }
}
