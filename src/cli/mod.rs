//! The command line: one file for each subcommand, and what they share.
//!
//! Reads no environment and never exits: `main.rs` passes the one in and does the other.

mod activator;
mod arguments;
mod bench;
mod demo;
mod digest;
mod digest_handler;
mod doctor;
mod emulator;
mod environment;
mod exit;
mod input;
mod kept;
mod listing;
mod looks;
mod manual;
mod messages;
mod outage;
mod progress;
mod routes;
#[cfg(feature = "scaler")]
mod scaler;
mod script;
mod server;
mod setup;
mod stop;
mod table;
mod terminal;

use std::ffi::OsString;
use std::future::Future;

use clap::{Parser, Subcommand};

pub use environment::Environment;
pub use exit::{CliError, ExitStatus};

use crate::activator::config::{LogLevel, LogSettings};
use arguments::Words;

/// SQL Server Service Broker from outside the server.
#[derive(Debug, Parser)]
#[command(name = "ssbroker", version, max_term_width = 100)]
pub struct Arguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Show the whole product at work on the embedded broker: send, activate, receive, reply, verify
    Demo(demo::Arguments),
    /// Run the embedded broker alone, for any SQL Server client
    Emulator(emulator::Arguments),
    /// The external activator: launch handlers when messages arrive
    #[command(subcommand)]
    Activator(activator::Command),
    /// Find out why messages do not arrive, with the statement that cures it
    Doctor(doctor::Arguments),
    /// Send a message, or one for each line of standard input
    Send(messages::SendArguments),
    /// Send a message and wait for the reply
    Request(messages::RequestArguments),
    /// Take messages off a queue, one JSON object a line
    Receive(messages::ReceiveArguments),
    /// Show the next messages of a queue, which stay there
    Peek(messages::PeekArguments),
    /// Show messages as they come to a queue, where they stay
    Tail(messages::TailArguments),
    /// End a conversation, or all that a filter finds
    End(messages::EndArguments),
    /// Have a DialogTimer message come to the queue of a conversation after some time
    Timer(messages::TimerArguments),
    /// Look at dead letters, mend them and give them back
    #[command(subcommand)]
    Dlq(kept::DeadLetterCommand),
    /// Look at messages that were given up before they left, and send them again
    #[command(subcommand)]
    Unsent(kept::UnsentCommand),
    /// List failed messages that will be tried again
    Retries(kept::RetriesArguments),
    /// List requests that are remembered until their reply was used
    Requests(kept::RequestsArguments),
    /// Wait until nothing waits to be sent any more
    Drain(kept::DrainArguments),
    /// List the queues of a database: whether they are on, how much waits, what reads them
    Queues(looks::Arguments),
    /// List conversations by services and state, to find those that nobody ends
    Dialogs(looks::Arguments),
    /// List messages that wait to be sent (the transmission queue), each with the reason
    Outbox(looks::Arguments),
    /// Show what the server's broker waits for, and whether that is healthy
    Waits(looks::Arguments),
    /// Show queues, dialogs, messages that wait and waits on one page, again and again
    Top(looks::top::Arguments),
    /// Explain which route wins
    #[command(subcommand)]
    Routes(routes::Command),
    /// Measure how fast messages go from one service to another
    #[command(subcommand)]
    Bench(bench::Command),
    /// Tell KEDA when queues have messages, so that it starts handlers in pods: an external scaler
    #[cfg(feature = "scaler")]
    Scaler(scaler::Arguments),
    /// Print and run scripts that set Service Broker up: objects, rights, certificates, routes
    #[command(subcommand)]
    Setup(setup::Command),
    /// Print the script that has a shell complete these commands
    Completions(manual::CompletionArguments),
    /// Write the man pages to a folder
    #[command(hide = true)]
    Manual(manual::ManualArguments),
    /// Handler of the demo: answer each request with the SHA-256 digest of its body
    #[command(hide = true)]
    DigestHandler(digest_handler::Arguments),
    /// First step of a handler process: settle into its surroundings, then become the handler
    #[command(hide = true)]
    LaunchHandler(activator::LaunchArguments),
    /// Guard of a pair's activator: end its handlers when it is dead or stuck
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
    match Arguments::try_parse_from(command_line) {
        Ok(arguments) => run_and_report(arguments, &environment, &words),
        Err(error) => report_usage(&error, &words),
    }
}

/// Runs what the arguments say and answers how it ended. Errors are printed, one line with their causes.
#[must_use]
pub fn run(arguments: Arguments, environment: Environment) -> ExitStatus {
    run_and_report(arguments, &environment, &Words::default())
}

/// Prints help, version or what is wrong with the arguments.
#[must_use]
pub fn explain_usage(error: &clap::Error) -> ExitStatus {
    report_usage(error, &Words::default())
}

fn run_and_report(arguments: Arguments, environment: &Environment, words: &Words) -> ExitStatus {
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
            log_warnings();
            block_on(demo::run(arguments))
        }
        Command::Emulator(arguments) => {
            log_warnings();
            block_on(emulator::run(arguments, environment))
        }
        Command::Activator(command) => activator::run(command, environment),
        #[cfg(feature = "scaler")]
        Command::Scaler(arguments) => {
            log_all();
            block_on(scaler::run(arguments, environment))
        }
        Command::Doctor(arguments) => block_on_until_interrupted(doctor::run(&arguments, environment)),
        Command::Dlq(command) => block_on_until_interrupted(kept::dead_letters(command, environment)),
        Command::Unsent(command) => block_on_until_interrupted(kept::unsent(command, environment)),
        Command::Retries(arguments) => block_on_until_interrupted(kept::retries(&arguments, environment)),
        Command::Requests(arguments) => block_on_until_interrupted(kept::requests(&arguments, environment)),
        Command::Drain(arguments) => block_on_until_interrupted(kept::drain(&arguments, environment)),
        Command::Queues(arguments) => block_on_until_interrupted(looks::queues::run(&arguments, environment)),
        Command::Dialogs(arguments) => {
            block_on_until_interrupted(looks::dialogs::run(&arguments, environment))
        }
        Command::Outbox(arguments) => block_on_until_interrupted(looks::outbox::run(&arguments, environment)),
        Command::Waits(arguments) => block_on_until_interrupted(looks::waits::run(&arguments, environment)),
        Command::Top(arguments) => block_on(looks::top::run(&arguments, environment)),
        Command::Routes(command) => block_on_until_interrupted(routes::run(&command, environment)),
        Command::Send(arguments) => block_on(messages::send(&arguments, environment)),
        Command::Request(arguments) => block_on(messages::request(&arguments, environment)),
        Command::Receive(arguments) => block_on(messages::receive(&arguments, environment)),
        Command::Peek(arguments) => block_on_until_interrupted(messages::peek(&arguments, environment)),
        Command::Tail(arguments) => block_on_until_interrupted(messages::tail(&arguments, environment)),
        Command::End(arguments) => block_on_until_interrupted(messages::end(&arguments, environment)),
        Command::Timer(arguments) => block_on_until_interrupted(messages::timer(&arguments, environment)),
        Command::Bench(command) => block_on(bench::run(command, environment)),
        Command::Setup(setup::Command::Print(arguments)) => setup::print(&arguments),
        Command::Setup(setup::Command::Run(arguments)) => {
            block_on_until_interrupted(setup::run(&arguments, environment))
        }
        Command::Completions(arguments) => Ok(manual::completions(&arguments)),
        Command::Manual(arguments) => manual::manual(&arguments),
        Command::DigestHandler(arguments) => {
            log_warnings();
            block_on(digest_handler::run(arguments, environment))
        }
        Command::LaunchHandler(arguments) => Ok(activator::launch(arguments)),
        Command::GuardHandlers(arguments) => Ok(activator::guard(&arguments)),
        Command::KeepOutput(arguments) => Ok(activator::keep_output(&arguments)),
    }
}

/// A service says how it does.
#[cfg(feature = "scaler")]
fn log_all() {
    // Only a log file can fail, and this has none.
    let _ = crate::logging::start(&LogSettings::default());
}

/// Commands that people watch log to standard error, warnings only.
fn log_warnings() {
    let settings = LogSettings { level: LogLevel::Warn, ..LogSettings::default() };
    // Only a log file can fail, and this has none.
    let _ = crate::logging::start(&settings);
}

/// The same for work that only looks or asks: a stop signal ends it at once.
fn block_on_until_interrupted<T>(work: impl Future<Output = Result<T, CliError>>) -> Result<T, CliError> {
    block_on(async {
        let mut signals = stop::StopSignals::listen()?;
        tokio::select! {
            outcome = work => outcome,
            () = signals.next() => Err(CliError::interrupted()),
        }
    })
}

fn block_on<T>(work: impl Future<Output = Result<T, CliError>>) -> Result<T, CliError> {
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build();
    let runtime = runtime.map_err(|error| CliError::usage("cannot start the runtime").because(error))?;
    let outcome = runtime.block_on(work);
    // Blocking work that is still under way must not hold up the end.
    runtime.shutdown_background();
    outcome
}
