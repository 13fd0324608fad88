//! The server of the control socket.

use super::protocol::{Answer, Call, Reply, Request, Versioned, read_request};
use super::reload_handle::{ReloadHandle, Reloaded};
use super::socket_path;
use crate::activator::config::{Application, Config};
use crate::activator::inbox::EventSender;
use crate::activator::monitoring::status::{Board, FullPolls, PairRole, PairStatus};
use crate::activator::platform::{Caller, ControlChannel};
use crate::activator::state::history::History;
use crate::activator::state::state_file::is_disk_full;
use crate::activator::supervisor::Event;
use crate::activator::tasks::blocking::blocking;
use crate::activator::text::nearest::nearest;
use crate::client::counted;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::sync::{Semaphore, watch};
use tokio::task::JoinSet;

/// The maximum length of a request, in bytes.
const LONGEST: u64 = 64 * 1024;
/// How long a client may take to send a request, and to read the response.
const CLIENT_TIMEOUT: Duration = Duration::from_secs(10);
/// How long the status waits for a poll of the queues.
const POLL_TIMEOUT: Duration = Duration::from_secs(2);
/// The pause after `accept` fails, which most likely means that file descriptors have run out.
const ACCEPT_PAUSE: Duration = Duration::from_millis(200);
/// The maximum number of concurrent clients.
const CLIENTS: usize = 32;

/// Serves the control socket.
#[derive(Debug, Clone)]
pub(crate) struct ControlServer {
    pub(crate) board: Board,
    pub(crate) history: History,
    pub(crate) events: EventSender,
    pub(crate) full_polls: FullPolls,
    pub(crate) reload: ReloadHandle,
    /// The configuration that is in effect.
    pub(crate) configs: watch::Receiver<Arc<Config>>,
    /// Returns why an application's program cannot start, as `activator check` does.
    pub(crate) find_obstacle: fn(&Application) -> Option<String>,
}

impl ControlServer {
    /// Opens the socket, and adds a task that serves it. If the socket cannot be created, the commands are unavailable
    /// but the daemon keeps running.
    pub(crate) fn start(self, state_dir: &Path, tasks: &mut JoinSet<()>) {
        let path = socket_path(state_dir);
        match ControlChannel::open(&path) {
            Ok(channel) => drop(tasks.spawn(self.serve(channel))),
            Err(error) => tracing::error!(
                target: "activator",
                "cannot listen on {}, so status, kick, pause and reload do not work: {error}", path.display()
            ),
        }
    }

    async fn serve(self, mut channel: ControlChannel) {
        let server = Arc::new(self);
        let places = Arc::new(Semaphore::new(CLIENTS));
        let mut clients = JoinSet::new();
        loop {
            let place = Arc::clone(&places).acquire_owned().await.expect("the semaphore is never closed");
            match channel.accept().await {
                Ok(stream) => {
                    let server = Arc::clone(&server);
                    clients.spawn(async move {
                        server.converse(stream).await;
                        drop(place);
                    });
                }
                Err(error) => {
                    tracing::warn!(
                        target: "activator", "cannot accept a client on the control socket: {error}"
                    );
                    tokio::time::sleep(ACCEPT_PAUSE).await;
                }
            }
            while clients.try_join_next().is_some() {}
        }
    }

    /// Serves the requests of one client in order, until it disconnects or times out.
    async fn converse(&self, caller: Caller) {
        let (input, mut output) = tokio::io::split(caller);
        let mut input = BufReader::new(input);
        loop {
            let mut line = String::new();
            let mut limited = (&mut input).take(LONGEST);
            match tokio::time::timeout(CLIENT_TIMEOUT, limited.read_line(&mut line)).await {
                Ok(Ok(length)) if length > 0 => {}
                _ => return,
            }
            let reply = match read_request(&line) {
                Ok(Call { request: Request::Status, last_known: true }) => self.last_known_status(),
                Ok(Call { request, .. }) => self.answer(request).await.into(),
                Err(reason) => Answer::Error(reason).into(),
            };
            let text = serde_json::to_string(&Versioned::new(reply)).expect("an answer is plain data") + "\n";
            let sent = tokio::time::timeout(CLIENT_TIMEOUT, output.write_all(text.as_bytes())).await;
            if !matches!(sent, Ok(Ok(()))) {
                return;
            }
        }
    }

    async fn answer(&self, request: Request) -> Answer {
        let needs_disk = !matches!(request, Request::Status | Request::History { .. } | Request::Reload);
        let outcome = match request {
            Request::Status => Ok(self.status().await),
            Request::History { app, count } => {
                self.known(&app).map(|()| Answer::History(self.history.last(&app, count)))
            }
            Request::Kick { app } => self.kick(app).await,
            Request::Pause { app } => self.pause(app).await,
            Request::Resume { app } => self.resume(app).await,
            Request::Reload => self.reload().await,
            Request::Restart { app } => self.restart(app).await.map(Answer::Done),
        };

        let answer = outcome.unwrap_or_else(Answer::Error);
        if needs_disk { self.name_full_disk(answer).await } else { answer }
    }

    /// A full disk fails a launch, and leaves a pause or its end unsaved. Neither outcome says why.
    async fn name_full_disk(&self, answer: Answer) -> Answer {
        let folder = self.board.own_address().state_dir.clone();
        let problem = format!("the disk of the state folder {} is full", folder.display());
        if !blocking(move || is_disk_full(&folder)).await {
            return answer;
        }

        match answer {
            Answer::Error(reason) => {
                Answer::Error(format!("{reason}; {problem}, so free some space and repeat the command"))
            }
            Answer::Done(text) => Answer::Done(format!(
                "{text}\n{problem}, so the activator can neither launch a process nor save a pause or its end"
            )),
            other => other,
        }
    }

    async fn status(&self) -> Answer {
        // A server that is slow must not make the status slow.
        let _ = tokio::time::timeout(POLL_TIMEOUT, self.full_polls.now()).await;
        Answer::Status(Box::new(self.board.status()))
    }

    fn last_known_status(&self) -> Reply {
        let age_seconds = self.board.inspection_age().map(|age| age.as_secs());
        let status = self.board.status();
        let details = status.apps.iter().map(|app| app.details).collect();
        Reply { age_seconds, details, ..Answer::Status(Box::new(status)).into() }
    }

    async fn kick(&self, app: String) -> Result<Answer, String> {
        self.known(&app)?;
        if let Some(PairStatus { role: PairRole::Standby, active_on, .. }) = self.board.pair_status() {
            return Err(format!("this activator is the standby; kick {app} on the active one: {active_on}"));
        }
        let before = self.board.handlers(&app);
        let on = self.board.address(&app).ok_or_else(|| format!("{app} is not enabled"))?;
        if self.board.is_http(&app) {
            return Ok(Answer::Done(format!(
                "{app}: nothing to start; kind http reads its queue all the time"
            )));
        }
        let (listener, target) = self.board.place(&app).unwrap_or((self.board.first_listener(), on));
        self.act(Event::Kicked { app: app.clone(), listener, target }).await?;
        let after = self.board.handlers(&app);
        let started = after.launches.saturating_sub(before.launches);
        Ok(Answer::Done(match (started, after.pending) {
            (0, true) => format!("{app}: recorded; it starts as soon as it is allowed to"),
            (0, false) => format!("{app}: nothing started"),
            (started, _) => format!("{app}: started {started}, {} running", after.running),
        }))
    }

    async fn pause(&self, app: Option<String>) -> Result<Answer, String> {
        let apps = self.selected(app)?;
        let paused = self.each(&apps, |app| Event::Paused { app }, "paused").await?;
        let unaffected: String = apps.iter().filter_map(|app| self.describe_unaffected(app)).collect();

        let of_pair = match self.board.pair_status().map(|pair| pair.role) {
            None => "\nother activators continue; `ssbroker jobs pause QUEUE` pauses jobs on all replicas",
            Some(PairRole::Standby) => {
                "\nthis activator is the standby, and a takeover ends a pause that only one activator has; pause the \
                 active one too"
            }
            Some(PairRole::Active) => {
                "\nthis activator is one of a pair, and a takeover ends the pause; pause the standby too"
            }
        };
        Ok(Answer::Done(format!("{paused}{unaffected}{of_pair}")))
    }

    /// A further line about the processes that a pause does not stop, if an application has any.
    fn describe_unaffected(&self, app: &str) -> Option<String> {
        let count = self.board.processes_ignoring_pause(app);
        let programs = counted(count, "other program");
        (count > 0).then(|| {
            format!(
                "\n{app}: {programs} still running; a pause stops only feed-mode handlers and Rust workers"
            )
        })
    }

    async fn resume(&self, app: Option<String>) -> Result<Answer, String> {
        let apps = self.selected(app)?;
        self.each(&apps, |app| Event::Resumed { app }, "resumed").await.map(Answer::Done)
    }

    /// The application of this name, or all of them.
    fn selected(&self, app: Option<String>) -> Result<Vec<String>, String> {
        match app {
            Some(app) => self.known(&app).map(|()| vec![app]),
            None => Ok(self.board.app_names()),
        }
    }

    async fn each(
        &self,
        apps: &[String],
        event: impl Fn(String) -> Event,
        word: &str,
    ) -> Result<String, String> {
        for app in apps {
            self.act(event(app.clone())).await?;
        }
        Ok(format!("{word}: {}", apps.join(", ")))
    }

    async fn reload(&self) -> Result<Answer, String> {
        let report = self.reload.reload_with_report().await;
        let text = match &report.outcome {
            Reloaded::Unchanged => "the configuration is already in effect",
            Reloaded::Applied => "the changed configuration is in effect",
            Reloaded::Refused(faults) => return Err(faults.join("; ")),
        };
        Ok(Answer::Done(report.restart_note().unwrap_or_else(|| text.to_owned())))
    }

    /// Hands an event to the loop and waits until it is acted on.
    pub(super) async fn act(&self, event: impl Into<Event>) -> Result<(), String> {
        self.events.act(event).await.map_err(|error| error.to_string())
    }

    pub(super) fn known(&self, app: &str) -> Result<(), String> {
        let names = self.board.app_names();
        if names.iter().any(|name| name == app) {
            return Ok(());
        }
        let near = nearest(app, names.iter().map(String::as_str));
        let near = near.map(|name| format!("; did you mean {name}?")).unwrap_or_default();
        Err(format!("there is no application {app}{near}"))
    }
}
