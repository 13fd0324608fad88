//! `jobs add`: sends a job to a queue of `ssbroker init`, through `ssbroker.send`.

use crate::cli::environment::Environment;
use crate::cli::exit::{CliError, ExitStatus};
use crate::cli::messages::{JobArguments, send_job};
use crate::cli::server::ServerArguments;
use crate::cli::short_name::ShortName;
use crate::cli::until_interrupted;

const EXAMPLES: &str = r#"Examples:
  ssbroker jobs add mail ann@example.com
  ssbroker jobs add mail '{"type": "reminder", "user": 7}' --delay 1h
  echo '{"body": "bob@example.com"}' | ssbroker jobs add mail --lines

It calls the procedure ssbroker.send, as your application does. The login needs the role
ssbroker_sender, and RECEIVE on the queue dbo.NAME_replies."#;

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(in crate::cli) struct Arguments {
    /// The name that `ssbroker init` got, such as mail
    #[arg(value_name = "NAME", value_parser = ShortName::parse)]
    queue: ShortName,
    #[command(flatten)]
    job: JobArguments,
    #[command(flatten)]
    server: ServerArguments,
}

pub(super) async fn run(arguments: &Arguments, environment: &Environment) -> Result<ExitStatus, CliError> {
    let broker = until_interrupted(Box::pin(arguments.server.connect(environment))).await?;
    let sending = async {
        let names = until_interrupted(Box::pin(arguments.queue.expand(&broker))).await?;
        let queue = until_interrupted(Box::pin(arguments.queue.for_procedure(&broker, &names))).await?;
        send_job(&arguments.job, broker.clone(), queue, &names.client, &names.service).await
    };
    match sending.await {
        Err(error) => Err(arguments.queue.explain(&broker, error).await),
        sent => sent,
    }
}
