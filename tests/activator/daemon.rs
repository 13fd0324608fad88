//! Runs an activator daemon inside the test process, collects its records, and waits for conditions on them.

use ssbroker::activator::config::{self, Config, ConfigFile, Reading, Resolver};
use ssbroker::activator::launch::{LaunchId, Outcome};
use ssbroker::activator::notification::{Notice, QueueEvent};
use ssbroker::activator::{Activator, ActivatorError, EventSender, NotHandled, Record, ReloadHandle};
use std::io;
use std::path::{Path, PathBuf};
use tokio::sync::{mpsc, watch};
use tokio::task::JoinHandle;

use crate::support::DEADLINE;
pub(crate) use crate::support::within;

/// The `ssbroker` binary, which has the subcommand that starts handlers. When it is cross-compiled for Windows, Cargo's
/// path lacks the drive letter.
pub(crate) fn program() -> PathBuf {
    std::path::absolute(crate::support::PROGRAM).unwrap()
}

/// The connection string of the only notification service. The daemon does not listen on that service.
pub(crate) const CONNECTION: &str = "server=tcp:db1,14330;database=Sales;user id=ea;password=s3cret";

/// Application keys that keep a failed handler from being relaunched during a test. The default backoff is about a
/// second.
#[cfg(unix)]
pub(crate) const NO_RELAUNCH: &str = "backoff = { first = \"1h\", max = \"1h\" }";

pub(super) struct NoReferences;

impl Resolver for NoReferences {
    fn environment(&self, _name: &str) -> Option<String> {
        None
    }

    fn file(&self, _path: &Path) -> io::Result<String> {
        Err(io::Error::from(io::ErrorKind::NotFound))
    }
}

/// A configuration with its state in `state`, and `apps` in TOML.
pub(crate) fn config(state: &Path, apps: &str) -> Config {
    parse(&text(state, apps))
}

/// As [`config`], as the text of a file.
pub(crate) fn text(state: &Path, apps: &str) -> String {
    let head = format!("[state]\ndir = {:?}\n", state.display().to_string());
    let notification =
        format!("[[notification]]\nname = \"//n\"\nenabled = false\nconnection = \"{CONNECTION}\"\n");
    format!("{head}{notification}{apps}")
}

pub(crate) fn parse(text: &str) -> Config {
    let loaded = config::parse(Path::new("activator.toml"), Path::new("/"), text.as_bytes(), &NoReferences);
    loaded.unwrap_or_else(|error| panic!("{error}: {:?}", error.faults())).config
}

/// One application that reads `queue` and runs `script` in a shell; `keys` are further TOML keys.
///
/// On Windows, `cmd.exe` runs scripts such as `exit 0`, and an idle emulator replaces `exec sleep 300`.
pub(crate) fn shell(queue: &str, script: &str, keys: &str) -> String {
    let own = program().display().to_string();
    let (command, arguments) = match script {
        _ if cfg!(unix) => ("sh", vec!["-c", script]),
        "exec sleep 300" => (own.as_str(), vec!["emulator", "--listen", "127.0.0.1:0"]),
        _ => ("cmd.exe", vec!["/d", "/c", script]),
    };
    let arguments: Vec<String> = arguments.iter().map(|argument| format!("'''{argument}'''")).collect();
    format!(
        "[[app]]\nname = \"{queue}\"\ncommand = '''{command}'''\nargs = [{}]\n\
         on = {{ database = \"Sales\", schema = \"dbo\", queue = \"{queue}\" }}\n{keys}\n",
        arguments.join(", ")
    )
}

/// A running daemon. Dropping it leaves no process behind.
pub(crate) struct Daemon {
    events: EventSender,
    stop: mpsc::Sender<()>,
    records: watch::Receiver<Vec<Record>>,
    task: JoinHandle<Result<(), ActivatorError>>,
}

impl Daemon {
    pub(crate) fn start(config: Config) -> Self {
        Self::with_program(config, program())
    }

    pub(crate) fn with_program(config: Config, program: PathBuf) -> Self {
        Self::of(Activator::new(config).program(program))
    }

    /// Starts a daemon that reads its configuration from `path` and reloads it when the file changes. Also returns a
    /// handle for requesting a reload.
    pub(crate) fn of_file(path: &Path) -> (Self, ReloadHandle) {
        let file = ConfigFile::new(path, Reading::default(), NoReferences);
        let activator = Activator::new(file.load().unwrap().config).reload_from(file).program(program());
        let handle = activator.reload_handle();
        (Self::of(activator), handle)
    }

    pub(crate) fn of(activator: Activator) -> Self {
        let (sender, records) = watch::channel(Vec::new());
        let observe =
            move |record: &Record| sender.send_modify(|records: &mut Vec<_>| records.push(record.clone()));
        let activator = activator.observe(observe);
        let (stop, shutdown) = mpsc::channel(2);
        Self { events: activator.event_sender(), stop, records, task: tokio::spawn(activator.run(shutdown)) }
    }

    /// Passes the daemon a notification for a queue, and waits until the daemon reports that it may be committed.
    pub(crate) async fn notify(&self, queue: &str) -> Result<(), NotHandled> {
        let notice = Notice {
            event: QueueEvent::QueueActivation,
            server: "DB1\\SALES".to_owned(),
            database: "Sales".to_owned(),
            schema: "dbo".to_owned(),
            queue: queue.to_owned(),
            post_time: None,
        };
        within(self.events.notified(0, notice)).await
    }

    /// The records so far.
    pub(crate) fn records(&self) -> Vec<Record> {
        self.records.borrow().clone()
    }

    /// Waits until `find` finds something in the records.
    pub(crate) async fn until<T>(&self, find: impl Fn(&[Record]) -> Option<T>) -> T {
        let mut records = self.records.clone();
        let waiting = tokio::time::timeout(DEADLINE, records.wait_for(|records| find(records).is_some()));
        // The result of the wait borrows the records, so drop it before reading them again.
        let found = matches!(waiting.await, Ok(Ok(_)));
        assert!(found, "waited in vain: {:#?}", self.records());
        find(&self.records.borrow()).unwrap()
    }

    /// Waits until `count` processes have been launched or adopted, and returns their ids in that order.
    pub(crate) async fn launched(&self, count: usize) -> Vec<u32> {
        self.until(|records| Some(pids(records)).filter(|pids| pids.len() >= count)).await
    }

    /// Waits until `count` processes have exited, and returns their outcomes.
    pub(crate) async fn outcomes(&self, count: usize) -> Vec<Outcome> {
        self.until(|records| Some(outcomes(records)).filter(|outcomes| outcomes.len() >= count)).await
    }

    /// Waits for a failed launch, and returns its id and the reason.
    pub(crate) async fn failure(&self) -> (LaunchId, String) {
        self.until(|records| records.iter().find_map(failure)).await
    }

    pub(crate) async fn request_stop(&self) {
        self.stop.send(()).await.unwrap();
    }

    /// Waits for a daemon that was asked to stop to exit.
    pub(crate) async fn stopped(mut self) -> Vec<Record> {
        within(&mut self.task).await.unwrap().unwrap();
        self.records()
    }

    pub(crate) async fn stop(self) -> Vec<Record> {
        self.request_stop().await;
        self.stopped().await
    }

    /// Simulates a crash of the daemon: its handlers keep running, and it writes nothing more.
    pub(crate) async fn crash(mut self) -> Vec<Record> {
        self.task.abort();
        assert!(within(&mut self.task).await.unwrap_err().is_cancelled());
        let records = self.records();
        // The test must now clean up the handlers that are still running.
        self.records = watch::channel(Vec::new()).1;
        records
    }

    /// Waits for a daemon that fails to start, and returns its error.
    pub(crate) async fn refused(mut self) -> ActivatorError {
        within(&mut self.task).await.unwrap().unwrap_err()
    }
}

impl Drop for Daemon {
    fn drop(&mut self) {
        self.task.abort();
        let records = self.records.borrow();
        for record in records.iter() {
            let Record::Launched { launch, pid, .. } = record else { continue };
            if !records
                .iter()
                .any(|other| matches!(other, Record::Exited { launch: ended, .. } if ended == launch))
            {
                signal(&format!("-{pid}"), "KILL");
            }
        }
    }
}

pub(crate) fn pids(records: &[Record]) -> Vec<u32> {
    let pid = |record: &Record| match record {
        Record::Launched { pid, .. } | Record::Adopted { pid, .. } => Some(*pid),
        _ => None,
    };
    records.iter().filter_map(pid).collect()
}

pub(crate) fn outcomes(records: &[Record]) -> Vec<Outcome> {
    let outcome = |record: &Record| match record {
        Record::Exited { outcome, .. } => Some(*outcome),
        _ => None,
    };
    records.iter().filter_map(outcome).collect()
}

fn failure(record: &Record) -> Option<(LaunchId, String)> {
    match record {
        Record::LaunchFailed { launch, reason, .. } => Some((*launch, reason.clone())),
        _ => None,
    }
}

/// Sends a signal to a process, or to a process group if `to` begins with a minus. Windows has no signals and can only
/// kill the process.
pub(crate) fn signal(to: &str, name: &str) {
    #[cfg(windows)]
    let _ = (
        name,
        std::process::Command::new("taskkill").args(["/f", "/pid", to.trim_start_matches('-')]).output(),
    );
    #[cfg(unix)]
    let _ =
        crate::support::signals::try_send(to.trim().parse().unwrap(), format!("SIG{name}").parse().unwrap());
}

/// Whether a process is running. A zombie (exited but not yet reaped) does not count.
pub(crate) fn is_running(pid: u32) -> bool {
    // macOS has no `/proc`, and a small Linux has no `ps`.
    if cfg!(target_os = "macos") {
        let ps =
            std::process::Command::new("ps").args(["-o", "stat=", "-p", &pid.to_string()]).output().unwrap();
        return ps.status.success() && !ps.stdout.trim_ascii().starts_with(b"Z");
    }

    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
    stat.rsplit_once(')').is_some_and(|(_, fields)| !fields.trim_start().starts_with(['Z', 'X']))
}

/// Polls until `find` returns a value. Use it for conditions that have no event to wait for.
pub(crate) async fn eventually<T>(what: &str, find: impl Fn() -> Option<T>) -> T {
    crate::support::eventually(|| std::future::ready(find().ok_or(what))).await
}

/// Waits until a handler has written a complete line to a file, and returns the number on it.
pub(crate) async fn number_in(path: &Path) -> u32 {
    let read = || std::fs::read_to_string(path).ok()?.strip_suffix('\n')?.parse().ok();
    eventually(&format!("a number in {}", path.display()), read).await
}
