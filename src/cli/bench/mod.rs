//! `bench`: measures message throughput between two services, and how the settings affect it.
//!
//! `push` runs once, or several times and takes the median. `plot` charts throughput by number of dialogs and by
//! receive batch size.

mod knobs;
mod objects;
mod plot;
mod push;
mod receiving;
mod remote;
mod report;
mod sending;
mod server;

use std::path::PathBuf;

use knobs::Knobs;
use report::BenchReport;

use super::environment::Environment;
use super::exit::{CliError, ExitStatus};
use super::input::InputArguments;
use super::server::ServerArguments;
use super::stop::StopSignals;
use super::terminal;

const PUSH_EXAMPLES: &str = "Examples:
  ssbroker bench push --messages 2000 --save one.json
  ssbroker bench push --messages 2000 --dialogs 2000 --against one.json

Without a server it starts the emulator. On a server it creates objects named ssbroker_bench in the
database, and removes them afterwards.";

const PLOT_EXAMPLE: &str = "Example:
  ssbroker bench plot throughput.svg --messages 500 --dialogs 1,4 --receive 10,100";

#[derive(Debug, clap::Subcommand)]
pub(super) enum Command {
    /// Send messages from one service to another and measure throughput and latency
    #[command(after_help = PUSH_EXAMPLES)]
    Push(PushArguments),
    /// Plot throughput by number of dialogs and RECEIVE batch size, as SVG
    #[command(after_help = PLOT_EXAMPLE)]
    Plot(plot::PlotArguments),
}

#[derive(Debug, clap::Args)]
pub(super) struct PushArguments {
    #[command(flatten)]
    knobs: Knobs,
    /// Repeat this many times and report the median
    #[arg(long, value_name = "NUMBER", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..))]
    runs: u32,
    /// Save the results to this file
    #[arg(long, value_name = "FILE")]
    save: Option<PathBuf>,
    /// Compare with the results in this file
    #[arg(long, value_name = "FILE")]
    against: Option<PathBuf>,
    #[command(flatten)]
    input: InputArguments,
    /// Print one JSON object
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    remote: remote::RemoteArguments,
    #[command(flatten)]
    server: ServerArguments,
}

pub(super) async fn run(command: Command, environment: &Environment) -> Result<ExitStatus, CliError> {
    let mut signals = StopSignals::listen()?;
    match command {
        Command::Push(arguments) => push(&arguments, environment, &mut signals).await,
        Command::Plot(arguments) => plot::run(&arguments, environment, &mut signals).await,
    }
}

async fn push(
    arguments: &PushArguments,
    environment: &Environment,
    signals: &mut StopSignals,
) -> Result<ExitStatus, CliError> {
    let earlier =
        arguments.against.as_deref().map(|file| report::read(file, &arguments.input)).transpose()?;
    let target = arguments.remote.target(&arguments.server, environment)?;

    let mut stage = server::Stage::set(&arguments.server, environment).await?;
    let mut runs: Vec<BenchReport> = Vec::new();
    let outcome = tokio::select! {
        outcome = async {
            if let Some(target) = target {
                stage.move_target(target).await?;
            }
            for _ in 0..arguments.runs {
                runs.push(push::run(&stage, &arguments.knobs).await?);
            }
            Ok(())
        } => outcome,
        () = signals.next() => Err(CliError::interrupted()),
    };

    stage.clear().await?;
    outcome?;

    let Some(report) = report::median(runs) else { return Err(CliError::usage("nothing was run")) };
    if let Some(file) = &arguments.save {
        report::write(&report, file)?;
    }

    terminal::say(match (&earlier, arguments.json) {
        (_, true) => report::json(&report),
        (Some(earlier), false) => report::compared(&report, earlier),
        (None, false) => report::text(&report),
    });
    Ok(ExitStatus::Done)
}
