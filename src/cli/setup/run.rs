//! `setup run`: sends the batches of a script, one after the other, in one session.

use std::path::PathBuf;

use ssbroker_emulator::Emulator;

use super::results;
use crate::cli::environment::Environment;
use crate::cli::exit::{CliError, ExitStatus};
use crate::cli::input::{InputArguments, TEXT_LIMIT};
use crate::cli::script::{self, Surroundings};
use crate::cli::server::ServerArguments;
use crate::cli::terminal;
use crate::client::{Broker, BrokerOptions};

/// The database on the emulator.
const DATABASE: &str = "scripts";
/// A variable whose name contains one of these is treated as a secret.
const SECRETS: [&str; 3] = ["password", "secret", "pwd"];

#[derive(Debug, clap::Args)]
#[command(mut_arg("code_page", |option| option.short('f')))]
pub(in crate::cli) struct Arguments {
    #[command(flatten)]
    server: ServerArguments,
    /// The script; - is standard input
    file: PathBuf,
    /// Set $(NAME) in the script. Environment variables are available too, and are the only way to pass a
    /// password
    #[arg(short = 'v', long = "variable", value_name = "NAME=VALUE", value_parser = assignment)]
    variables: Vec<(String, String)>,
    #[command(flatten)]
    input: InputArguments,
    /// Run the script in a temporary database on the emulator
    #[arg(long, conflicts_with_all = ["connection", "server", "database"])]
    embedded: bool,
}

/// Runs the script.
pub(super) async fn run(arguments: &Arguments, environment: &Environment) -> Result<ExitStatus, CliError> {
    let name = arguments.file.display().to_string();
    let text = arguments.input.read_verbatim(&arguments.file, TEXT_LIMIT)?;
    let (options, _embedded) = options(arguments, environment).await?;
    let (broker, _waits) = script::connect(options.with_command_timeout(None)).await?;
    let named = broker.options().database().filter(|_| !arguments.embedded);
    let mut known = Vec::from_iter(named.map(str::to_lowercase));
    let entered = |database: String| {
        if let Some(named) = named
            && !known.contains(&database.to_lowercase())
        {
            terminal::remark(format_args!(
                "warning: the connection names the database {named}, but the script changes to {database} with USE"
            ));
            known.push(database.to_lowercase());
        }
    };
    let inputs = ScriptInputs { arguments, environment };
    script::run_in(&inputs, &broker, &name, &text, Some(results::show), entered).await?;
    Ok(ExitStatus::Done)
}

/// Returns the server, and the emulator if one was started.
async fn options(
    arguments: &Arguments,
    environment: &Environment,
) -> Result<(BrokerOptions, Option<Emulator>), CliError> {
    Ok(if arguments.embedded {
        let emulator = Emulator::start()
            .await
            .map_err(|error| CliError::usage("cannot start the emulator").because(error))?;
        let master = Broker::connect(&emulator.connection_string("master")).await?;
        master.batch(&format!("CREATE DATABASE {DATABASE};")).await?;
        (emulator.connection_string(DATABASE).parse::<BrokerOptions>()?, Some(emulator))
    } else {
        (arguments.server.options(environment)?, None)
    })
}

/// `NAME=VALUE`
fn assignment(text: &str) -> Result<(String, String), String> {
    let (name, value) = text.split_once('=').ok_or("write NAME=VALUE")?;
    let lower = name.to_lowercase();
    if SECRETS.iter().any(|secret| lower.contains(secret)) {
        return Err(format!("a secret cannot be passed as an argument: set the environment variable {name}"));
    }
    Ok((name.to_owned(), value.to_owned()))
}

struct ScriptInputs<'a> {
    arguments: &'a Arguments,
    environment: &'a Environment,
}

impl Surroundings for ScriptInputs<'_> {
    fn variable(&self, name: &str) -> Option<String> {
        let given = self.arguments.variables.iter().rev().find(|(known, _)| known.eq_ignore_ascii_case(name));
        given.map(|(_, value)| value.clone()).or_else(|| self.environment.get(name).map(str::to_owned))
    }

    fn file(&self, name: &str, named_in: &str) -> Result<(String, String), String> {
        script::file_beside(name, named_in, &self.arguments.input)
    }

    fn limit(&self) -> u64 {
        self.arguments.input.limit.or(TEXT_LIMIT)
    }
}
