//! The demo's environment: the emulator, the database with its objects, and the activator. Only the handlers run in
//! separate processes.

use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use ssbroker_emulator::Emulator;
use tokio::sync::mpsc;
use tokio::task::JoinHandle;

use super::Arguments;
use super::report::{HandlerRun, Handlers};
use super::steps::Steps;
use crate::activator::Record;
use crate::activator::config::{self, Resolver};
use crate::activator::{Activator, ActivatorError};
use crate::cli::exit::CliError;
use crate::cli::state_folder::StateFolder;
use crate::cli::{Environment, script};
use crate::client::{Broker, BrokerOptions, Encryption, QueueName};

pub(super) const DATABASE: &str = "ssbroker_demo";
const SCRIPTS: [(&str, &str); 3] = [
    ("sql/01-enable-broker.sql", include_str!("../../../sql/01-enable-broker.sql")),
    ("sql/02-objects.sql", include_str!("../../../sql/02-objects.sql")),
    ("sql/03-external-activation.sql", include_str!("../../../sql/03-external-activation.sql")),
];
/// Conversations that are neither the server's own nor closed.
const OPEN_CONVERSATIONS: &str =
    "SELECT COUNT(*) AS conversations FROM sys.conversation_endpoints WHERE is_system = 0 AND state <> 'CD';";

/// The application of `--keep` whose processes are `Launch` workers. They stop gracefully, so no shutdown waits for them
/// to empty their queue.
pub(super) const WORKERS: &str = "invoices";

const FINISH_TIMEOUT: Duration = Duration::from_secs(5);

pub(super) struct Stage {
    emulator: Emulator,
    broker: Broker,
    activator: Mutex<Option<RunningActivator>>,
    watched: Arc<Watched>,
    folder: StateFolder,
    /// The keys of the `[[app]]` table of the application that answers the requests.
    digest: String,
}

struct RunningActivator {
    stop: mpsc::Sender<()>,
    task: JoinHandle<Result<(), ActivatorError>>,
}

impl Stage {
    /// Starts everything.
    pub(super) async fn set(arguments: &Arguments, steps: Steps) -> Result<Self, CliError> {
        let emulator = Emulator::start()
            .await
            .map_err(|error| CliError::usage("cannot start the emulator").because(error))?;
        let broker = create_database(&emulator).await?;
        let folder = StateFolder::create("demo")?;
        let digest = digest_application(arguments, &own_program()?);
        let watched = Arc::new(Watched { handlers: Mutex::default(), steps });
        let stage = Self { emulator, broker, activator: Mutex::default(), watched, folder, digest };
        stage.start_activator(&[])?;
        Ok(stage)
    }

    /// Starts the activator. `others` are further applications, each given as the keys of its `[[app]]` table.
    pub(super) fn start_activator(&self, others: &[String]) -> Result<(), CliError> {
        let table = |keys| format!("[[app]]\n{keys}stop_grace = \"5s\"\npass_connection = true\n");
        let text = format!(
            "[state]\ndir = {dir}\n\n[[notification]]\nname = \"//ssbroker/Notifications\"\nconnection = {connection}\n\n\
             {applications}",
            applications = others.iter().chain([&self.digest]).map(table).collect::<String>(),
            dir = toml::Value::from(self.state_dir().display().to_string()),
            connection = toml::Value::from(self.connection_string()),
        );
        let resolver: &dyn Resolver = &Environment::default();
        let loaded = config::parse(Path::new("demo.toml"), self.state_dir(), text.as_bytes(), resolver)
            .map_err(|error| CliError::usage("the demo's configuration is invalid").because(error))?;
        let (stop, stops) = mpsc::channel(1);
        let watched = Arc::clone(&self.watched);
        let activator = Activator::new(loaded.config).observe(move |record| watched.see(record));
        let running = RunningActivator { stop, task: tokio::spawn(activator.run(stops)) };
        *self.activator.lock().unwrap_or_else(PoisonError::into_inner) = Some(running);
        Ok(())
    }

    pub(super) fn state_dir(&self) -> &Path {
        self.folder.path()
    }

    pub(super) fn connection_string(&self) -> String {
        let address = self.emulator.address();
        format!(
            "server=tcp:{},{};database={DATABASE};user id=sa;password={};encrypt=false",
            address.ip(),
            address.port(),
            self.emulator.password()
        )
    }

    pub(super) fn steps(&self) -> &Steps {
        &self.watched.steps
    }

    pub(super) fn broker(&self) -> &Broker {
        &self.broker
    }

    pub(super) fn client_service(&self) -> &'static str {
        "//ssbroker/digest/Client"
    }

    pub(super) fn service(&self) -> &'static str {
        "//ssbroker/digest/Service"
    }

    pub(super) fn contract(&self) -> &'static str {
        "//ssbroker/digest/Contract"
    }

    pub(super) fn reply_queue(&self) -> Result<QueueName, CliError> {
        Ok(QueueName::in_schema("dbo", "DigestReplyQueue")?)
    }

    pub(super) fn running_handlers(&self) -> u64 {
        self.watched.handlers().alive
    }

    /// Waits until the handlers have emptied their queues and exited, so that none has to be interrupted.
    pub(super) async fn let_handlers_finish(&self) {
        let deadline = Instant::now() + FINISH_TIMEOUT;
        while self.running_handlers() > 0 && Instant::now() < deadline {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    }

    /// Stops the activator gracefully, and returns its statistics.
    pub(super) async fn stop_activator(&self) -> Handlers {
        let activator = self.activator.lock().unwrap_or_else(PoisonError::into_inner).take();
        if let Some(RunningActivator { stop, task }) = activator {
            // The task ends whether the activator has already exited or stops now.
            let _ = stop.send(()).await;
            let _ = task.await;
        }
        self.watched.handlers().report()
    }

    /// Conversations that were left open.
    pub(super) async fn open_conversations(&self) -> Result<u64, CliError> {
        let results = self.broker.execute(OPEN_CONVERSATIONS, &[]).await?;
        let count = results.first_row().map(|row| row.get::<i32>("conversations")).transpose()?;
        Ok(count.and_then(|count| u64::try_from(count).ok()).unwrap_or(0))
    }

    /// How other tools reach the broker.
    pub(super) fn how_to_connect(&self) -> String {
        format!(
            "the broker keeps running until Ctrl-C\n  server    {}\n  database  {DATABASE}\n  user      sa\n  password  {}",
            self.emulator.address(),
            self.emulator.password(),
        )
    }

    /// Stops everything.
    pub(super) async fn clear(self) {
        self.stop_activator().await;
        self.emulator.shutdown().await;
    }
}

async fn create_database(emulator: &Emulator) -> Result<Broker, CliError> {
    let address = emulator.address();
    let server = format!("{},{}", address.ip(), address.port());
    let options =
        BrokerOptions::new(&server, "sa", emulator.password())?.with_encryption(Encryption::LoginOnly);
    // The server runs in this process. It can be slow on a slow machine but never unreachable, so no timeout is needed.
    let options = options.with_command_timeout(None);
    let master = Broker::with_options(options.clone()).await?;
    master.batch(&format!("CREATE DATABASE [{DATABASE}];")).await?;
    let broker = Broker::with_options(options.with_database(DATABASE)).await?;
    for (name, text) in SCRIPTS {
        script::run(&broker, name, text).await?;
    }
    Ok(broker)
}

pub(super) fn own_program() -> Result<PathBuf, CliError> {
    std::env::current_exe()
        .map_err(|error| CliError::usage("cannot find the path of this program").because(error))
}

/// The application that answers the demo's requests, as a user would configure it.
fn digest_application(arguments: &Arguments, program: &Path) -> String {
    format!(
        "name = \"digest\"\non = {{ database = \"{DATABASE}\", schema = \"dbo\", queue = \"DigestQueue\" }}\n\
         command = {program}\nargs = [\"digest-handler\", \"%sqlserver%\", \"%database%\", \"%schema%\", \"%queue%\", \
         \"--work\", \"{work}ms\"]\nmin = {min}\nmax = {max}\n",
        program = toml::Value::from(program.display().to_string()),
        work = arguments.work.as_millis(),
        min = arguments.min,
        max = arguments.max,
    )
}

/// Watches the activator's records.
struct Watched {
    handlers: Mutex<Watch>,
    steps: Steps,
}

#[derive(Default)]
struct Watch {
    handlers: Handlers,
    alive: u64,
    first_launch: Option<Instant>,
    /// Runs are no longer collected or printed after the report, because `--keep` launches handlers without end.
    is_reported: bool,
}

impl Watch {
    fn report(&mut self) -> Handlers {
        self.is_reported = true;
        self.handlers.clone()
    }
}

impl Watched {
    fn handlers(&self) -> std::sync::MutexGuard<'_, Watch> {
        self.handlers.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn see(&self, record: &Record) {
        let mut watch = self.handlers();
        if !watch.is_reported {
            self.steps.print_record(record);
        }

        match record {
            Record::Notified { .. } | Record::AtMax { .. } => watch.handlers.notifications += 1,
            Record::Launched { app, .. } | Record::Exited { app, .. } if app == WORKERS => {}
            Record::Launched { pid, .. } => {
                watch.alive += 1;
                if !watch.is_reported {
                    let started = watch.first_launch.get_or_insert_with(Instant::now).elapsed();
                    let alive = watch.alive;
                    watch.handlers.runs.push(HandlerRun { pid: *pid, started, alive, lasted: None });
                }
                watch.handlers.max_alive = watch.handlers.max_alive.max(watch.alive);
            }
            Record::Exited { pid: Some(pid), lasted, .. } => {
                watch.alive = watch.alive.saturating_sub(1);
                let run = watch.handlers.runs.iter_mut().rev().find(|run| run.pid == *pid);
                if let Some(run) = run {
                    run.lasted = *lasted;
                }
            }
            _ => {}
        }
    }
}
