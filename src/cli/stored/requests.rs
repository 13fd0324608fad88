//! `requests`: lists the unfinished requests.

use super::server_time;
use super::shown::ShownRequest;
use crate::cli::environment::Environment;
use crate::cli::exit::{CliError, ExitStatus};
use crate::cli::inspect;
use crate::cli::listing::{Listing, to_fetch};
use crate::cli::server::ServerArguments;

#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  ssbroker requests --json")]
pub(in crate::cli) struct RequestsArguments {
    /// Maximum number of rows, oldest first
    #[arg(long, value_name = "NUMBER", default_value_t = 100)]
    max: u32,
    /// Print one JSON object per line
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    server: ServerArguments,
}

pub(in crate::cli) async fn requests(
    arguments: &RequestsArguments,
    environment: &Environment,
) -> Result<ExitStatus, CliError> {
    let broker = arguments.server.connect(environment).await?;
    let found = Listing::new(broker.remembered_requests(to_fetch(arguments.max)).await?, arguments.max);
    let now = server_time(&broker).await?;
    let rows: Vec<_> = found.items.iter().map(ShownRequest::of).collect();
    let status = inspect::show(
        arguments.json,
        &rows,
        ShownRequest::HEADING,
        |row| row.cells(now),
        "no request is open",
    );
    found.note_more("requests", "a larger --max");
    status
}
