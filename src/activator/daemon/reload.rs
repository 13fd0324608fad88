//! Reloads the configuration while the daemon runs: on request, and when its file or a secret file is saved.
//!
//! An invalid file changes nothing, and each new set of errors is reported once. The warning `config-rejected` stays
//! until it is fixed. The file is first read again a few times, because a save may be incomplete. What a change means
//! is planned and decided in `config::diff` and the `supervisor`.

use super::startable::startable;
use crate::activator::config::diff::needing_restart;
use crate::activator::config::watch::FileWatch;
use crate::activator::config::{Config, ConfigFile, LoadError, Loaded};
use crate::activator::inbox::{EventSender, Until};
use crate::activator::monitoring::control::{ReloadReport, ReloadRequest, Reloaded};
use crate::activator::monitoring::status::warnings::NewWarning;
use crate::activator::monitoring::status::{Board, WarningId};
use crate::activator::supervisor::Event;
use crate::activator::tasks::blocking::blocking;
use crate::activator::text::errors;
use crate::diagnosis::fix::{commands, prose};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{mpsc, oneshot};

/// How many times a changed but invalid file is read before its errors are reported, and the delay between reads.
const ATTEMPTS: u32 = 5;
const PAUSE: Duration = Duration::from_millis(200);
/// How many errors of a rejected file the warning repeats.
const SHOWN_ERRORS: usize = 3;

/// Why the file is read again.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Cause {
    /// A user requested the reload, and gets every error each time.
    Asked,
    /// The file has changed. A save may be incomplete, and the slow poll finds the same errors repeatedly, so they
    /// are reported only once.
    Changed,
}

/// Asks the reading thread for the configuration, or all of its errors.
type ReadRequest = oneshot::Sender<Result<Loaded, Vec<String>>>;

/// The task that reloads the file.
pub(crate) struct Reloader {
    file: ConfigFile,
    reader: mpsc::UnboundedSender<ReadRequest>,
    /// The configuration with which the activator has started.
    first: Arc<Config>,
    /// The last accepted configuration.
    current: Arc<Config>,
    events: EventSender,
    board: Board,
    /// The errors that were reported last and are not fixed yet.
    reported: Vec<String>,
}

impl Reloader {
    pub(crate) fn new(file: ConfigFile, current: Arc<Config>, events: EventSender, board: Board) -> Self {
        let first = Arc::clone(&current);
        Self { reader: spawn_reader(file.clone()), file, first, current, events, board, reported: Vec::new() }
    }

    /// Watches the file and answers requests until dropped.
    pub(crate) async fn run(mut self, mut requests: mpsc::Receiver<ReloadRequest>) {
        let mut watch = self.watch();
        if let Some(watch) = &mut watch {
            // The first read finds the secret files. The second detects changes made before they were watched.
            drop(self.read_once().await);
            watch.include(self.file.secret_files());
            if !self.read_once().await.is_ok_and(|loaded| loaded.config == *self.current) {
                watch.mark_changed();
            }
        }
        loop {
            tokio::select! {
                Some(reply) = requests.recv() => {
                    let outcome = self.reload(Cause::Asked).await;
                    let waiting = needing_restart(&self.first, &self.current);
                    // The caller may have stopped waiting.
                    let _ = reply.send(ReloadReport { outcome, waiting });
                }
                () = changed(watch.as_mut()) => {
                    self.reload(Cause::Changed).await;
                }
            }
            if let Some(watch) = &mut watch {
                watch.include(self.file.secret_files());
            }
        }
    }

    fn watch(&self) -> Option<FileWatch> {
        let path = self.file.path().display();
        match FileWatch::new(self.file.path()) {
            Ok((watch, problem)) => {
                if let Some(problem) = problem {
                    tracing::warn!(
                        target: "activator", "changes to {path} will be detected late: {}", errors::chain(&problem)
                    );
                }
                Some(watch)
            }
            Err(error) => {
                tracing::warn!(
                    target: "activator", "changes to {path} will not be detected: {}", errors::chain(&error)
                );
                None
            }
        }
    }

    async fn reload(&mut self, cause: Cause) -> Reloaded {
        let attempts = match cause {
            Cause::Asked => 1,
            Cause::Changed => ATTEMPTS,
        };
        let read = self.read(attempts).await;
        self.board.set_config_warning(read.as_ref().err().map(|errors| Self::rejected(errors)));
        match read {
            Ok(loaded) if loaded.config == *self.current => {
                self.reported.clear();
                Reloaded::Unchanged
            }
            Ok(loaded) => self.apply(loaded).await,
            Err(faults) => self.refuse(faults, cause).await,
        }
    }

    fn rejected(errors: &[String]) -> NewWarning {
        let mut shown = errors[..errors.len().min(SHOWN_ERRORS)].join("; ");
        if errors.len() > SHOWN_ERRORS {
            shown += &format!("; and {} more", errors.len() - SHOWN_ERRORS);
        }
        NewWarning {
            id: WarningId::ConfigRejected,
            text: format!(
                "the configuration was rejected, so the previous one stays in effect and the next start may \
                 fail: {shown}"
            ),
            cure: prose!["fix the file; ", commands::check(), " lists every error"].into(),
        }
    }

    /// Returns the configuration, or all of its errors. Reads the file up to `attempts` times.
    async fn read(&self, attempts: u32) -> Result<Loaded, Vec<String>> {
        let mut left = attempts;
        loop {
            left -= 1;
            match self.read_once().await {
                Err(_) if left > 0 => tokio::time::sleep(PAUSE).await,
                outcome => return outcome,
            }
        }
    }

    async fn read_once(&self) -> Result<Loaded, Vec<String>> {
        let (request, answer) = oneshot::channel();
        if self.reader.send(request).is_ok()
            && let Ok(read) = answer.await
        {
            return read;
        }

        let file = self.file.clone();
        blocking(move || load(&file)).await
    }

    async fn apply(&mut self, loaded: Loaded) -> Reloaded {
        self.reported.clear();
        for warning in &loaded.warnings {
            tracing::warn!(target: "activator", "{warning}");
        }
        let config = Arc::new(loaded.config);
        if self.tell(Event::Reconfigured { config: Arc::clone(&config) }).await {
            self.current = config;
            return Reloaded::Applied;
        }
        Reloaded::Refused(vec!["the activator is stopping".to_owned()])
    }

    async fn refuse(&mut self, faults: Vec<String>, cause: Cause) -> Reloaded {
        if cause == Cause::Asked || faults != self.reported {
            self.reported.clone_from(&faults);
            self.tell(Event::ReloadRefused { faults: faults.clone() }).await;
        }
        Reloaded::Refused(faults)
    }

    async fn tell(&self, event: Event) -> bool {
        match self.events.send(event, Until::Done).await {
            Ok(acted_on) => acted_on.await.is_ok(),
            Err(_stopped) => false,
        }
    }
}

/// Starts the thread that reads the file, which may block on a network drive. It is always the same thread, because the
/// allocator keeps the memory of a large parse for each thread that has run one.
fn spawn_reader(file: ConfigFile) -> mpsc::UnboundedSender<ReadRequest> {
    let (reader, mut requests) = mpsc::unbounded_channel::<ReadRequest>();
    let runtime = tokio::runtime::Handle::current();
    let serve = move || {
        // A program's own resolver may use the runtime.
        let _context = runtime.enter();
        while let Some(request) = requests.blocking_recv() {
            drop(request.send(load(&file)));
        }
    };
    // Without this thread, each read uses one of the runtime's.
    drop(std::thread::Builder::new().name("reload".to_owned()).spawn(serve));
    reader
}

fn load(file: &ConfigFile) -> Result<Loaded, Vec<String>> {
    let loaded = file.load().map_err(|error| reasons(&error))?;
    startable(&loaded.config).map_err(|error| vec![errors::chain(&error)])?;
    Ok(loaded)
}

async fn changed(watch: Option<&mut FileWatch>) {
    match watch {
        Some(watch) => watch.changed().await,
        None => std::future::pending().await,
    }
}

fn reasons(error: &LoadError) -> Vec<String> {
    match error {
        LoadError::Invalid(faults) => faults.iter().map(ToString::to_string).collect(),
        unreadable => vec![errors::chain(unreadable)],
    }
}
