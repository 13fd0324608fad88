//! The databases of the server that have services.
//!
//! A database that a page shows has a [`Poll`]. The others are only surveyed for the overview. Each survey closes its
//! connection afterwards, because an open connection would block RESTORE and ALTER DATABASE.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};

use super::lock;
use super::observation::Observation;
use super::pace::Pace;
use super::poll::{self, FRESH_TIMEOUT, IDLE_AFTER, Poll};
use super::problems::Problem;
use crate::cli::exit::CliError;
use crate::cli::{server, terminal};
use crate::client::Broker;

/// The shortest pause between two surveys.
const SURVEY_PAUSE: Duration = Duration::from_secs(15);
/// The most databases that are surveyed. The state of the others is unknown.
const MAX_SURVEYED: usize = 50;
/// The poll of a database other than the connection's own stops after this time without a request.
const CLOSE_AFTER: Duration = Duration::from_secs(120);

/// For each surveyed database, one problem that summarizes it, or `None` if it is healthy.
type Survey = BTreeMap<String, Option<Problem>>;

pub(super) struct Databases {
    /// The poll of the database that the connection names.
    home: Arc<Poll>,
    state_dir: Option<PathBuf>,
    opened: Arc<Mutex<BTreeMap<String, Arc<Poll>>>>,
    /// When a page last asked about each database.
    wanted: watch::Sender<BTreeMap<String, Instant>>,
    survey: watch::Sender<Survey>,
}

impl Databases {
    pub(super) async fn start(broker: Broker, state_dir: Option<PathBuf>) -> Result<Self, CliError> {
        let home = Arc::new(Poll::start(broker, state_dir.clone()).await?);
        let wanted = watch::Sender::default();
        let survey = watch::Sender::default();
        Ok(Self { home, state_dir, opened: Arc::default(), wanted, survey })
    }

    pub(super) fn home(&self) -> Arc<Poll> {
        Arc::clone(&self.home)
    }

    /// Returns the poll of a database, starting it if needed. Without a name, uses the connection's own database.
    pub(super) async fn open(&self, name: Option<&str>) -> Result<Arc<Poll>, CliError> {
        let Some(name) = name else { return Ok(self.home()) };
        if let Some(poll) = self.running(name) {
            return Ok(poll);
        }

        // The snapshot has the name as the server spells it.
        let home = self.home.latest().await.observation;
        if !home.snapshot.databases.iter().any(|database| database.name == name) {
            return Err(CliError::usage("this login sees no database of that name"));
        }

        let started = Arc::new(Poll::start(self.connect(name).await?, self.state_dir.clone()).await?);
        // A concurrent request may have opened this database first.
        let poll =
            Arc::clone(lock(&self.opened).entry(name.to_owned()).or_insert_with(|| Arc::clone(&started)));

        if Arc::ptr_eq(&poll, &started) {
            let opened = Arc::clone(&self.opened);
            let name = name.to_owned();
            tokio::spawn(async move {
                while started.idle_time() < CLOSE_AFTER {
                    started.wait_and_poll().await;
                }
                lock(&opened).remove(&name);
            });
        }
        Ok(poll)
    }

    /// The problems of the other databases with services. It waits a short time for those that were not surveyed yet.
    pub(super) async fn problems_beside(&self, seen: &Observation) -> Vec<Problem> {
        let others = seen.other_databases();
        let (surveyed, unsurveyed) = others.split_at(others.len().min(MAX_SURVEYED));

        let mut is_new = false;
        self.wanted.send_if_modified(|wanted| {
            for name in surveyed {
                is_new |= wanted.insert((*name).to_owned(), Instant::now()).is_none();
            }
            is_new
        });
        if is_new {
            let is_complete = |survey: &Survey| surveyed.iter().all(|name| survey.contains_key(*name));
            // A database that is still missing afterwards is reported as unknown.
            let _ = timeout(FRESH_TIMEOUT, self.survey.subscribe().wait_for(is_complete)).await;
        }

        let survey = self.survey.borrow();
        let of = |name: &&str| match survey.get(*name) {
            Some(problem) => problem.clone(),
            None => Some(Problem::of_unknown_database(name, "it has not been checked yet")),
        };
        let skipped =
            format!("the console checks {MAX_SURVEYED} other databases, and skips {}", unsurveyed.len());
        let skipped = unsurveyed.first().map(|name| Problem::of_unknown_database(name, &skipped));
        surveyed.iter().filter_map(of).chain(skipped).collect()
    }

    pub(super) async fn run(&self) -> Infallible {
        let polling = async {
            loop {
                self.home.wait_and_poll().await;
            }
        };
        tokio::select! {
            never = polling => never,
            never = self.keep_surveying() => never,
        }
    }

    async fn keep_surveying(&self) -> Infallible {
        let mut asked = self.wanted.subscribe();
        let mut pace = Pace::default();
        loop {
            self.wanted.send_modify(|wanted| wanted.retain(|_, at| at.elapsed() < IDLE_AFTER));
            let names: Vec<String> = asked.borrow_and_update().keys().cloned().collect();
            // A result that is no longer renewed must not be shown later.
            self.survey.send_modify(|survey| survey.retain(|name, _| names.contains(name)));
            let started = Instant::now();
            for name in names {
                let problem = match self.observe(&name).await {
                    Ok(seen) => Problem::of_database(&seen),
                    Err(error) => Some(Problem::of_unknown_database(&name, &terminal::chain(&error))),
                };
                self.survey.send_modify(|survey| _ = survey.insert(name, problem));
            }
            pace.record(started.elapsed());

            tokio::select! {
                () = sleep(pace.pause(SURVEY_PAUSE)) => {}
                _ = asked.changed() => {}
            }
        }
    }

    async fn observe(&self, name: &str) -> Result<Observation, CliError> {
        let broker = self.connect(name).await?;
        let reading = poll::read(&broker).await;
        // The connection ends either way.
        let _ = broker.close().await;
        Ok(Observation::new(reading?, None))
    }

    fn running(&self, name: &str) -> Option<Arc<Poll>> {
        if self.home.database() == name { Some(self.home()) } else { lock(&self.opened).get(name).cloned() }
    }

    async fn connect(&self, name: &str) -> Result<Broker, CliError> {
        server::connect(self.home.broker().options().clone().with_database(name)).await
    }
}
