//! The command line: one file for each subcommand, and what they share.
//!
//! It neither reads the environment nor exits the process. `main.rs` does both.

mod activator;
mod arguments;
mod bench;
mod compile_errors;
#[cfg(feature = "console")]
mod console;
mod demo;
mod digest;
mod digest_handler;
mod doctor;
mod emulator;
mod environment;
mod exit;
mod find;
mod guesses;
mod help;
mod input;
mod inspect;
mod jobs;
mod listing;
mod manual;
mod messages;
mod outage;
mod preview;
mod progress;
mod purge;
mod reroute;
mod routes;
#[cfg(feature = "scaler")]
mod scaler;
mod schedule;
mod script;
mod selector;
mod server;
mod setup;
mod short_name;
mod state_folder;
mod stop;
mod stored;
mod table;
mod terminal;
mod verify;
mod watch;

use std::ffi::OsString;
use std::future::Future;

use clap::{CommandFactory, FromArgMatches, Parser, Subcommand};
use futures_util::future::LocalBoxFuture;

pub use environment::Environment;
pub use exit::{CliError, ExitStatus};

use crate::activator::config::{LogLevel, LogSettings};
use arguments::Words;

/// A client, job runner and external activator for SQL Server Service Broker.
#[derive(Debug, Parser)]
#[command(name = "ssbroker", version, max_term_width = 100)]
pub struct Arguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Write the files for a queue: its SQL script, a configuration and a first handler
    Init(Box<activator::InitArguments>),
    /// Run an end-to-end demo on the emulator: send, activate, receive, reply, verify
    #[command(after_help = "Example:\n  ssbroker demo --messages 100")]
    Demo(demo::Arguments),
    /// Run the emulator (embedded broker), which any SQL Server client can connect to
    #[command(after_help = "Examples:\n  \
        ssbroker emulator --listen 127.0.0.1:14330 --database Shop --script shop.sql\n  \
        ssbroker emulator --listen 127.0.0.1:14330 --fault latency=50ms --fault failover,every=30s")]
    Emulator(emulator::Arguments),
    /// Run and control the external activator, which launches handlers when messages arrive
    #[command(subcommand)]
    Activator(activator::Command),
    /// Find out why messages do not arrive, and print the statement that fixes it
    #[command(after_help = "Examples:\n  \
        ssbroker doctor --save snapshot.json\n  \
        ssbroker doctor snapshot.json --queue dbo.OrderQueue")]
    Doctor(doctor::Arguments),
    /// Test ssbroker on your own server, in scratch databases that it drops again
    #[command(after_help = "Example:\n  ssbroker verify --only send-plain,worker --save answers.tsv")]
    Verify(verify::Arguments),
    /// Send a message, or one for each line of standard input
    Send(messages::SendArguments),
    /// Send a message and wait for the reply
    Request(messages::RequestArguments),
    /// Receive messages from a queue and print one JSON object per line
    Receive(messages::ReceiveArguments),
    /// Show the next messages of a queue without removing them
    Peek(messages::PeekArguments),
    /// Show messages as they arrive in a queue, without removing them
    Tail(messages::TailArguments),
    /// Find the messages whose body contains a text, wherever they are
    Find(find::Arguments),
    /// End a conversation, or all conversations that match a filter
    End(messages::EndArguments),
    /// Start a conversation timer, which delivers a DialogTimer message after a delay
    Timer(messages::TimerArguments),
    /// Send a message later or repeatedly, under a name by which to change it
    #[command(subcommand)]
    Schedule(schedule::Command),
    /// Put the changes of a table on a queue
    #[command(subcommand)]
    Watch(watch::Command),
    /// Add, list, run and cancel jobs, and pause or limit their queues
    #[command(subcommand)]
    Jobs(jobs::Command),
    /// List, edit, requeue and delete the messages in the dead-letter queue
    #[command(subcommand)]
    Dlq(stored::DeadLetterCommand),
    /// List, resend and delete messages whose dialog failed before they were delivered
    #[command(subcommand)]
    Unsent(stored::UnsentCommand),
    /// List stored requests whose reply has not been used yet
    Requests(stored::RequestsArguments),
    /// Make senders follow a service that has moved, and resend their pending messages
    Reroute(reroute::Arguments),
    /// Wait until all messages are delivered, or until those of one queue are handled
    Drain(stored::DrainArguments),
    /// List the queues of a database with their status, depth and readers
    #[command(after_help = "Example:\n  ssbroker queues")]
    Queues(inspect::Arguments),
    /// Count conversations by service and state, to find those that are never ended
    #[command(after_help = "Example:\n  ssbroker dialogs")]
    Dialogs(inspect::Arguments),
    /// List the messages in the transmission queue, with the reason why each is waiting
    #[command(after_help = "Example:\n  ssbroker outbox --json")]
    Outbox(inspect::Arguments),
    /// Show the server's Service Broker wait statistics, and whether they are healthy
    #[command(after_help = "Example:\n  ssbroker waits")]
    Waits(inspect::Arguments),
    /// Monitor queues, dialogs, the transmission queue and waits on one screen
    #[command(after_help = "Example:\n  ssbroker top --every 1s --rounds 2")]
    Top(inspect::top::Arguments),
    /// Show queues, jobs, dead letters and watches in a browser, and fix problems there
    #[cfg(feature = "console")]
    #[command(after_help = "Example:\n  ssbroker console --read-only")]
    Console(console::Arguments),
    /// Explain how dialogs are routed
    #[command(subcommand)]
    Routes(routes::Command),
    /// Measure throughput and latency between two services
    #[command(subcommand)]
    Bench(bench::Command),
    /// Report queue depth to KEDA as an external scaler, so that it starts handler pods
    #[cfg(feature = "scaler")]
    #[command(after_help = "Example:\n  ssbroker scaler --listen 127.0.0.1:9466")]
    Scaler(scaler::Arguments),
    /// Print and run setup scripts: objects, permissions, certificates, routes
    #[command(subcommand)]
    Setup(setup::Command),
    /// Print a shell completion script
    #[command(after_help = "Example:\n  ssbroker completions bash > ssbroker.bash")]
    Completions(manual::CompletionArguments),
    /// Write the man pages to a folder
    #[command(hide = true)]
    Manual(manual::ManualArguments),
    /// Run the demo's handler, which answers each request with the SHA-256 digest of its body
    #[command(hide = true)]
    DigestHandler(digest_handler::Arguments),
    /// Run the worker that the activator of `demo --keep` launches
    #[cfg(feature = "console")]
    #[command(hide = true)]
    DemoWorker,
    /// Prepare a handler process, then execute the handler
    #[command(hide = true)]
    LaunchHandler(activator::LaunchArguments),
    /// Stop the handlers of an active/standby activator when it exits or hangs
    #[command(hide = true)]
    GuardHandlers(activator::GuardArguments),
    /// Copy the output of running handlers to their files after the activator has exited
    #[command(hide = true)]
    KeepOutput(activator::KeeperArguments),
}

/// Parses a command line, whose first word is the program, and runs it. No error repeats a word of it that may
/// contain a password.
#[must_use]
pub fn run_command_line(command_line: &[OsString], environment: Environment) -> ExitStatus {
    let words = Words::new(command_line);
    let matches = help::with_groups(Arguments::command()).try_get_matches_from(command_line);
    match matches.and_then(|mut matches| Arguments::from_arg_matches_mut(&mut matches)) {
        Ok(arguments) => run_and_report(arguments, &environment, &words),
        Err(error) => report_usage(&error, &words),
    }
}

/// Runs the command and returns its exit status. An error is printed on one line with its causes.
#[must_use]
pub fn run(arguments: Arguments, environment: Environment) -> ExitStatus {
    run_and_report(arguments, &environment, &Words::default())
}

/// Prints the help, the version or a usage error.
#[must_use]
pub fn explain_usage(error: &clap::Error) -> ExitStatus {
    report_usage(error, &Words::default())
}

fn run_and_report(arguments: Arguments, environment: &Environment, words: &Words) -> ExitStatus {
    verify::record_if_started_by_verify(environment);
    execute(arguments.command, environment).unwrap_or_else(|error| {
        terminal::complain(&CliError::usage(words.hide_in(terminal::chain(&error))));
        error.status()
    })
}

fn report_usage(error: &clap::Error, words: &Words) -> ExitStatus {
    if error.use_stderr() {
        terminal::remark(words.explain(error));
        return ExitStatus::Usage;
    }
    if error.print().is_ok() { ExitStatus::Done } else { ExitStatus::Usage }
}

fn execute(command: Command, environment: &Environment) -> Result<ExitStatus, CliError> {
    match command {
        Command::Demo(arguments) => {
            crate::logging::start_warnings_except(demo::MUTED_MODULE);
            block_on(|| demo::run(arguments))
        }
        Command::Emulator(arguments) => {
            log_warnings();
            block_on(|| emulator::run(arguments, environment))
        }
        Command::Init(arguments) => activator::run(activator::Command::Init(arguments), environment),
        Command::Activator(command) => activator::run(command, environment),
        #[cfg(feature = "scaler")]
        Command::Scaler(arguments) => {
            // Without a log the scaler still works.
            let _log = crate::logging::start_in_background(&LogSettings::default());
            block_on(|| scaler::run(arguments, environment))
        }
        Command::Doctor(arguments) => block_on_until_interrupted(|| doctor::run(&arguments, environment)),
        Command::Verify(arguments) => block_on(|| verify::run(&arguments, environment)),
        Command::Schedule(command) => block_on_until_interrupted(|| schedule::run(command, environment)),
        Command::Watch(command) => block_on_until_interrupted(|| watch::run(command, environment)),
        // Like `send`, it handles the signals itself.
        Command::Jobs(command @ jobs::Command::Add(_)) => block_on(|| jobs::run(command, environment)),
        Command::Jobs(command) => block_on_until_interrupted(|| jobs::run(command, environment)),
        Command::Dlq(command) => block_on_until_interrupted(|| stored::dead_letters(command, environment)),
        Command::Unsent(command) => block_on_until_interrupted(|| stored::unsent(command, environment)),
        Command::Requests(arguments) => {
            block_on_until_interrupted(|| stored::requests(&arguments, environment))
        }
        Command::Drain(arguments) => block_on_until_interrupted(|| stored::drain(&arguments, environment)),
        Command::Queues(arguments) => {
            block_on_until_interrupted(|| inspect::queues::run(&arguments, environment))
        }
        Command::Dialogs(arguments) => {
            block_on_until_interrupted(|| inspect::dialogs::run(&arguments, environment))
        }
        Command::Outbox(arguments) => {
            block_on_until_interrupted(|| inspect::outbox::run(&arguments, environment))
        }
        Command::Waits(arguments) => {
            block_on_until_interrupted(|| inspect::waits::run(&arguments, environment))
        }
        Command::Top(arguments) => block_on(|| inspect::top::run(&arguments, environment)),
        #[cfg(feature = "console")]
        Command::Console(arguments) => block_on(|| console::run(arguments, environment)),
        Command::Reroute(arguments) => block_on_until_interrupted(|| reroute::run(&arguments, environment)),
        Command::Routes(command) => block_on_until_interrupted(|| routes::run(&command, environment)),
        Command::Send(arguments) => block_on(|| messages::send(&arguments, environment)),
        Command::Request(arguments) => block_on(|| messages::request(&arguments, environment)),
        Command::Receive(arguments) => block_on(|| messages::receive(&arguments, environment)),
        Command::Peek(arguments) => block_on_until_interrupted(|| messages::peek(&arguments, environment)),
        Command::Tail(arguments) => block_on_until_interrupted(|| messages::tail(&arguments, environment)),
        Command::Find(arguments) => block_on_until_interrupted(|| find::run(&arguments, environment)),
        Command::End(arguments) => block_on_until_interrupted(|| messages::end(&arguments, environment)),
        Command::Timer(arguments) => block_on_until_interrupted(|| messages::timer(&arguments, environment)),
        Command::Bench(command) => block_on(|| bench::run(command, environment)),
        Command::Setup(setup::Command::Print(arguments)) => setup::print(&arguments),
        Command::Setup(setup::Command::Run(arguments)) => {
            block_on_until_interrupted(|| setup::run(&arguments, environment))
        }
        Command::Setup(setup::Command::Upgrade(arguments)) => {
            block_on_until_interrupted(|| setup::upgrade(&arguments, environment))
        }
        Command::Completions(arguments) => Ok(manual::completions(&arguments)),
        Command::Manual(arguments) => manual::manual(&arguments),
        Command::DigestHandler(arguments) => {
            log_warnings();
            block_on(|| digest_handler::run(arguments, environment))
        }
        #[cfg(feature = "console")]
        Command::DemoWorker => {
            log_warnings();
            block_on(demo::invoices::work)
        }
        Command::LaunchHandler(arguments) => Ok(activator::launch(arguments)),
        Command::GuardHandlers(arguments) => Ok(activator::guard(&arguments)),
        Command::KeepOutput(arguments) => Ok(activator::keep_output(&arguments)),
    }
}

/// Starts logging for interactive commands: warnings only, to standard error.
fn log_warnings() {
    let settings = LogSettings { level: LogLevel::Warn, ..LogSettings::default() };
    // Only a log file can fail, and this has none.
    let _ = crate::logging::start(&settings);
}

/// The future of a command. It is boxed, so that the runtime's entry is not compiled again for each command.
type Work<'a, T> = LocalBoxFuture<'a, Result<T, CliError>>;

/// Like `block_on`, but a stop signal cancels the work immediately.
fn block_on_until_interrupted<T, F>(start: impl FnOnce() -> F) -> Result<T, CliError>
where
    F: Future<Output = Result<T, CliError>>,
{
    block_on(|| until_interrupted(Box::pin(start())))
}

async fn until_interrupted<T>(work: Work<'_, T>) -> Result<T, CliError> {
    let mut signals = stop::StopSignals::listen()?;
    tokio::select! {
        outcome = work => outcome,
        () = signals.next() => Err(CliError::interrupted()),
    }
}

/// It takes a function, because an unoptimised `execute` would otherwise have the futures of all commands in its frame.
fn block_on<T, F>(start: impl FnOnce() -> F) -> Result<T, CliError>
where
    F: Future<Output = Result<T, CliError>>,
{
    run_in_runtime(Box::pin(start()))
}

fn run_in_runtime<T>(work: Work<'_, T>) -> Result<T, CliError> {
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build();
    let runtime = runtime.map_err(|error| CliError::usage("cannot start the runtime").because(error))?;
    let outcome = runtime.block_on(work);
    // Blocking tasks that are still running must not delay the exit.
    runtime.shutdown_background();
    outcome
}
