//! `init`: writes a configuration and its SQL script, or adds to a configuration, and says what to run next.
//!
//! It does not connect to a server. `plan.rs` has the configuration, `script.rs` the script, and `steps.rs` the instructions.
//! `objects.rs` decides what the script installs, and `logins.rs` has the logins that get its grants.
//! `starter.rs` has the programs of `--language`, and `existing.rs` reads the configuration for `--add`.
//! `configured.rs` describes the applications of that configuration, and `files.rs` writes the files.
//! `runtime.rs` has the modules that those programs import, and `update.rs` replaces old copies of them.
//! `removal.rs` has `--remove`, and `sections.rs` takes an application out of the configuration's text.

mod configured;
mod existing;
mod files;
mod job_receiver;
mod logins;
mod objects;
mod plan;
mod removal;
mod runtime;
mod script;
mod sections;
mod starter;
mod steps;
pub(super) mod update;

use std::path::{Path, PathBuf};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;

use super::super::environment::Environment;
use super::super::exit::{CliError, ExitStatus};
use super::super::input;
use super::super::server::CONNECTION;
use super::super::terminal;
use crate::activator::config::{self, Fault, Reading, Target};
use crate::activator::text::errors;
use crate::client::{BrokerOptions, JobNames, QueueName};
use crate::printable::shell_command;
use configured::Configured;
use existing::Existing;
use files::{Access, append, write_unless_present, write_with_backup};
use logins::Logins;
use objects::Objects;
use plan::{CONFIGURATION, Handler, Plan, ProgramKind, REPLY_TYPE};
use starter::{Language, Starter, sends_no_responses};

/// Where the receiver of `--language` listens without `--url`.
const LOCAL_URL: &str = "http://127.0.0.1:8080/";

const EXAMPLES: &str = "Examples:
  ssbroker init mail --jobs --language python --dir mail
  ssbroker init orders --url http://127.0.0.1:8080/orders --dir orders
  ssbroker init reports --jobs --dir reports -- python3 handler.py
  ssbroker init shipping-labels --watch Orders --url http://127.0.0.1:8080/labels --dir labels
  ssbroker init bills --add --language node --kind http --dir mail
  ssbroker init stock --kind worker --min 2 --max 8 --dir stock -- target/debug/worker
  ssbroker init pay --kind worker --login ea --worker-login w --sender-login s --dir pay -- ./pay
  ssbroker init shop --queue OrderQueue --kind launch --max 8 --dir shop -- ./order-reader
  ssbroker init bills --remove --dir mail
  ssbroker init --update-runtime --dir mail";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
#[command(
    override_usage = "ssbroker init [OPTIONS] NAME (--language LANGUAGE | --url URL | -- COMMAND...)\n       \
    ssbroker init NAME --remove [--dir DIR]\n       \
    ssbroker init --update-runtime [--dir DIR]"
)]
#[command(group = clap::ArgGroup::new("handler").args(["language", "url", "command", "remove", "update_runtime"]).required(true).multiple(true))]
pub(in crate::cli) struct Arguments {
    /// Name of the application; its queues and services are named after it
    #[arg(value_parser = name, required_unless_present = "update_runtime")]
    name: Option<String>,
    /// Also write a small feed-mode handler in this language, or a receiver with --url or --kind http
    #[arg(long, value_enum)]
    language: Option<Language>,
    /// Post each message to this HTTP endpoint
    #[arg(long, value_name = "URL")]
    url: Option<String>,
    /// Return each response of the endpoint, or the result of the handler of --language, as a reply
    #[arg(long, conflicts_with_all = ["command", "watch"])]
    reply: bool,
    /// Handle the messages as jobs: side by side, in no order, and retried for a day; with --kind worker, only prepare
    /// the database for a worker that runs jobs
    #[arg(long, conflicts_with = "watch")]
    jobs: bool,
    /// Kind of handler [default: http with --url, otherwise feed]
    #[arg(long, value_enum)]
    kind: Option<Kind>,
    /// Number of processes to launch when messages arrive [default: 1]
    #[arg(long, value_name = "N", conflicts_with = "update_runtime")]
    min: Option<u16>,
    /// Maximum number of concurrent processes, requests or jobs [default: 4, or 16 for jobs that the activator runs; at
    /// least --min]
    #[arg(long, value_name = "N", conflicts_with = "update_runtime")]
    max: Option<u16>,
    /// Deliver the changes of this watch (see `ssbroker watch add`) instead of creating a queue; repeat it for
    /// one application for each watch
    #[arg(long, value_name = "NAME")]
    watch: Vec<String>,
    /// Serve this existing queue instead of creating one; its settings and its services stay as they are
    #[arg(long, value_name = "QUEUE", conflicts_with = "watch")]
    queue: Option<QueueName>,
    /// Pin both files to this database [default: they use the database of their connection]
    #[arg(short = 'd', long, value_name = "NAME")]
    database: Option<String>,
    #[command(flatten)]
    logins: Logins,
    /// Install only the tables that this application needs: no pump, and no user in db_owner
    #[arg(long, conflicts_with = "watch")]
    minimal: bool,
    /// Leave ALTER DATABASE out of the script, for a migration tool that runs it in a transaction
    #[arg(long)]
    no_enable_broker: bool,
    /// Directory for the files
    #[arg(long, value_name = "DIR", default_value = ".")]
    dir: PathBuf,
    /// Add the application to the existing activator.toml
    #[arg(long)]
    add: bool,
    /// Replace an existing configuration and script, and keep them as .bak; with --add, replace only the script, also
    /// that of a configured application
    #[arg(long)]
    force: bool,
    /// Take the application out of activator.toml, and write the script NAME-removal.sql, which drops its database objects
    #[arg(long, conflicts_with_all = [
        "language", "url", "reply", "jobs", "kind", "min", "max", "watch", "queue", "database", "activator", "worker",
        "sender", "minimal", "no_enable_broker", "add", "force", "update_runtime", "command",
    ])]
    remove: bool,
    /// Only replace the module ssbroker_runtime in --dir with this program's, and keep the old one as .bak
    #[arg(long, conflicts_with = "add")]
    update_runtime: bool,
    /// The handler program and its arguments
    #[arg(last = true, value_name = "COMMAND", conflicts_with_all = ["language", "url"])]
    command: Vec<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
enum Kind {
    /// An HTTP endpoint
    Http,
    /// A program that reads messages from stdin
    Feed,
    /// A program that receives from the queue by itself
    Launch,
    /// A Rust program that runs a worker from `Launch`
    Worker,
}

pub(super) fn run(arguments: &Arguments, environment: &Environment) -> Result<ExitStatus, CliError> {
    match &arguments.name {
        Some(name) if arguments.remove => removal::run(name, &arguments.dir),
        Some(name) if !arguments.update_runtime => create(name, arguments, environment),
        _ => update::run(&arguments.dir, arguments.force),
    }
}

fn create(name: &str, arguments: &Arguments, environment: &Environment) -> Result<ExitStatus, CliError> {
    let existing = arguments.add.then(|| read_existing(&arguments.dir.join(CONFIGURATION))).transpose()?;
    let existing = existing.as_ref();
    let configured = plan::sources(&arguments.watch)
        .find_map(|watch| existing?.application(&plan::application_name(name, &arguments.watch, watch)));
    let is_pinned = match configured {
        Some(app) => app.database().is_some(),
        None => existing.is_some_and(|file| file.applications.iter().all(|app| app.database().is_some())),
    };
    let (handler, starter) = handler(name, arguments, environment)?;
    if arguments.min.is_some() && matches!(handler, Handler::Http { .. }) {
        return Err(CliError::usage("--min counts processes, and an HTTP endpoint has none; leave it out"));
    }
    let mut plan = Plan {
        name,
        database: pinned_database(arguments, environment, is_pinned)?,
        objects: objects(arguments, existing),
        enables_broker: !arguments.no_enable_broker,
        watches: &arguments.watch,
        existing_queue: arguments.queue.as_ref(),
        logins: &arguments.logins,
        runs_jobs: arguments.jobs,
        min: arguments.min,
        max: arguments.max,
        handler,
        starter,
        expects_204: false,
        existing,
        is_added: existing.is_some(),
        is_known: is_in_folder(name, &arguments.dir),
        same_endpoint: None,
    };
    arguments.logins.check(&plan)?;

    if let Some(app) = configured {
        plan.is_added = !is_first_application(&plan, &arguments.dir);
        return rewrite_script(&plan, app, arguments);
    }
    if let Handler::Http { url, .. } = plan.handler {
        plan.same_endpoint = existing.and_then(|existing| existing.posting_to(url));
        // A second receiver could not listen at the same URL.
        plan.starter = plan.starter.filter(|_| plan.same_endpoint.is_none());
        plan.expects_204 =
            plan.starter.as_mut().is_some_and(|receiver| choose_responses(receiver, arguments));
    }
    write_files(&plan, arguments)?;
    terminal::say(plan.next_steps(&arguments.dir, environment.get(CONNECTION).is_some()));
    if arguments.kind.is_none() && !arguments.command.is_empty() {
        terminal::remark(
            "messages will arrive on the program's stdin (--kind feed); a program that runs RECEIVE itself needs \
             --kind launch, and a Rust worker --kind worker",
        );
    }
    Ok(ExitStatus::Done)
}

/// Writes the files of a new application.
fn write_files(plan: &Plan<'_>, arguments: &Arguments) -> Result<(), CliError> {
    let dir = &arguments.dir;
    let path = arguments.dir.join(CONFIGURATION);
    let script = plan.script()?;
    let script_path = dir.join(plan.script_file());
    let secret = new_secret()?;
    let (before, added) = match plan.existing {
        Some(existing) => (existing.bytes.as_slice(), existing.continuation(&plan.configuration())?),
        None => (&[][..], plan.configuration().into_bytes()),
    };
    check(&[before, &added].concat(), "the configuration would be invalid", |fault| fault.message.clone())?;
    if !arguments.force {
        let fix = "add an application with --add, rewrite only an application's script with --add --force, choose \
                   another --dir, or";
        reject_existing(&path, !arguments.add, fix)?;
        reject_existing(&script_path, true, "choose another name or --dir, or")?;
    }

    write_with_backup(&script_path, script.as_bytes(), Access::Umask)?;
    for (name, text) in plan.starter.iter().flat_map(|starter| &starter.files) {
        write_unless_present(&dir.join(name), text, Access::Umask)?;
    }
    if let Some(name) = plan.secret_file() {
        write_unless_present(&dir.join(name), &secret, Access::Owner)?;
    }
    update::warn_of_old_modules(dir);
    // Last, because a running activator reloads it at once.
    if arguments.add { append(&path, &added) } else { write_with_backup(&path, &added, Access::Owner) }
}

/// Whether the configuration in this folder has the application, before `--force` replaces that file.
fn is_in_folder(name: &str, dir: &Path) -> bool {
    read_existing(&dir.join(CONFIGURATION)).is_ok_and(|existing| existing.application(name).is_some())
}

/// Whether the script of a configured application is `setup.sql`, which creates the notification service.
fn is_first_application(plan: &Plan<'_>, dir: &Path) -> bool {
    plan.existing.is_some_and(|existing| existing.notifications == plan::own_notifications(plan.name))
        && !dir.join(plan::added_file(plan.name, plan::SCRIPT)).exists()
}

/// `--add` for an application that is already configured. `app` is the first one that the options name.
fn rewrite_script(plan: &Plan<'_>, app: &Configured, arguments: &Arguments) -> Result<ExitStatus, CliError> {
    if !arguments.force {
        return Err(CliError::usage(format!(
            "{CONFIGURATION} already has the application {}, and would be invalid with a second one; choose another \
             name, or rewrite only its script with --add --force",
            app.name()
        )));
    }
    for watch in plan::sources(plan.watches) {
        let difference = match plan.configured(watch) {
            Some(app) => app.contradiction(plan, watch, arguments.url.as_deref()),
            None => Some("is missing; add it by itself, under another name".to_owned()),
        };
        if let Some(difference) = difference {
            return Err(CliError::usage(format!(
                "the options contradict {CONFIGURATION}, so nothing was written: the application {} {difference}",
                plan::application_name(plan.name, plan.watches, watch)
            )));
        }
    }

    write_with_backup(&arguments.dir.join(plan.script_file()), plan.script()?.as_bytes(), Access::Umask)?;
    terminal::say(plan.steps_for_script(&arguments.dir));
    Ok(ExitStatus::Done)
}

/// Turns off the responses of a receiver that does not reply. Returns whether it then answers only with 204.
fn choose_responses(receiver: &mut Starter, arguments: &Arguments) -> bool {
    let wants_204 = !arguments.reply;
    if wants_204 {
        receiver.turn_off_responses();
    }
    // An existing program is kept, and may have been written for other options.
    for (name, new) in &receiver.files {
        let Ok(kept) = std::fs::read(arguments.dir.join(name)) else { continue };
        let is_silent = sends_no_responses(&String::from_utf8_lossy(&kept));
        if is_silent && arguments.reply {
            terminal::remark(format_args!(
                "the existing {name} sends no responses; turn them on at its top to get replies"
            ));
        } else if !is_silent && sends_no_responses(new) {
            terminal::remark(format_args!(
                "the existing {name} may answer 200; let it answer 204, then add `success = [204]` to [app.http]"
            ));
            return false;
        }
    }
    wants_204
}

fn read_existing(path: &Path) -> Result<Existing, CliError> {
    let old_format = path.with_file_name("EAService.config");
    if !path.exists() && old_format.exists() {
        return Err(CliError::usage(format!(
            "--add needs {CONFIGURATION}, and this folder has only an EAService.config; convert it first with `{}`, \
             and save the output as {}",
            shell_command("activator convert", &[&old_format.to_string_lossy()], ""),
            path.display()
        )));
    }
    if !path.exists() {
        return Err(CliError::usage(format!(
            "{} does not exist; run init without --add, or name its --dir",
            path.display()
        )));
    }
    let bytes = input::read_within_fixed_limit(path, config::MAX_CONFIGURATION)?;
    check(&bytes, &format!("cannot change {}", path.display()), Fault::to_string)?;
    let script = input::read_within_fixed_limit(&path.with_file_name(plan::SCRIPT), input::TEXT_LIMIT);
    Existing::read(bytes, &script.unwrap_or_default())
}

fn reject_existing(path: &Path, is_replaced: bool, fix: &str) -> Result<(), CliError> {
    match is_replaced && path.exists() {
        true => {
            Err(CliError::usage(format!("{} already exists; {fix} replace it with --force", path.display())))
        }
        false => Ok(()),
    }
}

fn name(text: &str) -> Result<String, &'static str> {
    match JobNames::is_valid(text) {
        true => Ok(text.to_owned()),
        false => Err("use 1 to 100 letters, digits, hyphens and underscores"),
    }
}

/// The database that the files name. `None` leaves it to the connection.
fn pinned_database(
    arguments: &Arguments,
    environment: &Environment,
    is_file_pinned: bool,
) -> Result<Option<String>, CliError> {
    let named = arguments.database.as_deref();
    // The connection strings of a pinned file may name no database, or several.
    let is_pinned = named.is_some() || is_file_pinned;

    let Some(connection) = environment.get(CONNECTION) else {
        if is_pinned && named.is_none() {
            return Err(CliError::usage(format!(
                "no database: set {CONNECTION}, or name one with --database"
            )));
        }
        return Ok(named.map(str::to_owned));
    };

    // The activator finds its notification service in the database of the connection string.
    match BrokerOptions::from_connection_string(connection)?.database() {
        Some(own) if named.is_none_or(|named| named.to_lowercase() == own.to_lowercase()) => {
            Ok(is_pinned.then(|| own.to_owned()))
        }
        _ => Err(CliError::usage(format!(
            "the activator connects with {CONNECTION}, so put Database={} into that connection string",
            named.unwrap_or("NAME")
        ))),
    }
}

fn objects(arguments: &Arguments, existing: Option<&Existing>) -> Objects {
    let is_minimal = arguments.minimal || existing.is_some_and(|existing| existing.is_minimal);
    if !arguments.watch.is_empty() {
        if is_minimal {
            terminal::remark(
                "a watch needs the pump and its user in db_owner, so this script is not --minimal",
            );
        }
        Objects::All
    } else if !is_minimal && arguments.queue.is_some() {
        match arguments.kind {
            Some(Kind::Launch) if !arguments.jobs => Objects::ForLaunches,
            _ => Objects::ForReceiving { runs_jobs: arguments.jobs },
        }
    } else if !is_minimal {
        Objects::WithoutWatches
    } else if arguments.jobs {
        Objects::JobTables
    } else if arguments.kind == Some(Kind::Launch) {
        Objects::None
    } else {
        Objects::OrderedTables
    }
}

fn handler<'a>(
    name: &str,
    arguments: &'a Arguments,
    environment: &Environment,
) -> Result<(Handler<'a>, Option<Starter>), CliError> {
    let Arguments { language, kind, reply, .. } = arguments;
    let local = (language.is_some() && *kind == Some(Kind::Http)).then_some(LOCAL_URL);
    match (kind, arguments.url.as_deref().or(local), language) {
        // The package does not reply.
        (None | Some(Kind::Http), Some(url), Some(Language::Csharp)) if arguments.jobs && !reply => {
            Ok((Handler::Http { url, replies: false }, Some(Starter::job_receiver(name, url)?)))
        }
        (None | Some(Kind::Http), Some(url), _) => {
            let starter = language.map(|language| Starter::receiver(language, name, url)).transpose()?;
            Ok((Handler::Http { url, replies: *reply }, starter))
        }
        (Some(Kind::Http), None, _) => Err(CliError::usage("--kind http needs --url instead of a command")),
        (Some(_), Some(_), _) => {
            Err(CliError::usage("this --kind needs a command after `--` instead of --url"))
        }
        (Some(Kind::Launch | Kind::Worker), None, Some(_)) => Err(CliError::usage(
            "--kind launch and --kind worker need a command after `--` instead of --language",
        )),
        (_, None, Some(language)) => {
            let starter = Starter::handler(*language, name);
            let words = [starter.interpreter, &starter.entry].into_iter().chain(reply.then_some(REPLY_TYPE));
            let words = words.map(str::to_owned).collect();
            Ok((
                Handler::Program { words, work_dir: ".".into(), kind: ProgramKind::Feed, replies: *reply },
                Some(starter),
            ))
        }
        (_, None, None) => {
            let words = arguments.command.clone();
            let work_dir = working_directory(environment)?;
            let kind = match kind {
                Some(Kind::Launch) => ProgramKind::Launch,
                Some(Kind::Worker) => ProgramKind::Worker,
                _ => ProgramKind::Feed,
            };
            Ok((Handler::Program { words, work_dir, kind, replies: false }, None))
        }
    }
}

/// The working directory as the shell names it. A deployment may point a link such as `current` at a new release, and
/// the handler must follow it.
fn working_directory(environment: &Environment) -> Result<PathBuf, CliError> {
    let no_directory = |error| CliError::usage("cannot find the working directory").because(error);
    let resolved = std::path::absolute(".").map_err(no_directory)?;
    // A program that starts `init` in another folder often leaves the variable as it was.
    let is_current =
        |named: &&Path| named.is_absolute() && named.canonicalize().is_ok_and(|target| target == resolved);
    Ok(environment
        .get("PWD")
        .map(Path::new)
        .filter(is_current)
        .map_or_else(|| resolved.clone(), Path::to_owned))
}

fn new_secret() -> Result<String, CliError> {
    let mut key = [0; 32];
    aws_lc_rs::rand::fill(&mut key).map_err(|_| CliError::failed("cannot generate a random secret"))?;
    Ok(format!("whsec_{}\n", STANDARD.encode(key)))
}

/// Rejects a configuration that the activator would reject. References in the user's URL stay unresolved, because
/// they may only exist where the activator runs.
fn check(configuration: &[u8], problem: &str, describe: fn(&Fault) -> String) -> Result<(), CliError> {
    let path = Path::new(CONFIGURATION);
    let Err(error) = config::convert(path, configuration, Reading::default(), Some(Target::Toml)) else {
        return Ok(());
    };
    // The user may have removed the only application, in order to add its replacement.
    if matches!(error.faults(), [only] if only.is_missing_application) {
        return Ok(());
    }

    let reasons: Vec<_> = error.faults().iter().map(describe).collect();
    let reasons = if reasons.is_empty() { errors::chain(&error) } else { reasons.join("; ") };
    Err(CliError::usage(format!("{problem}: {reasons}")))
}
