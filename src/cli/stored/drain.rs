//! `drain`: waits until nothing is on its way out of a database, before it is switched off or moved.

use std::time::{Duration, Instant};

use crate::activator::config::{parse_duration, write_duration};
use crate::cli::environment::Environment;
use crate::cli::exit::{CliError, ExitStatus};
use crate::cli::progress;
use crate::cli::server::ServerArguments;
use crate::client::ErrorKind;
use crate::client::counted;
use crate::client::inspect::snapshot::HELD_MESSAGES;

/// Time between two looks.
const PAUSE: Duration = Duration::from_millis(200);

#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  ssbroker drain --wait 30s && echo 'nothing is on its way'")]
pub(in crate::cli) struct DrainArguments {
    /// Wait at most this long, such as 30s or 5m; 0s checks once
    #[arg(long, value_name = "TIME", value_parser = parse_duration, default_value = "0s")]
    wait: Duration,
    #[command(flatten)]
    server: ServerArguments,
}

/// Ends well when the transmission queue is empty.
pub(in crate::cli) async fn drain(
    arguments: &DrainArguments,
    environment: &Environment,
) -> Result<ExitStatus, CliError> {
    let broker = arguments.server.connect(environment).await?;
    let until = Instant::now() + arguments.wait;
    let bar = progress::counter("checking the transmission queue");
    loop {
        let held = broker.look_at(&["held"]).await?;
        if !held.server.is_owner {
            let why = "only members of db_owner can see the transmission queue";
            return Err(crate::client::Error::new(ErrorKind::PermissionDenied, why).into());
        }
        let Some(oldest) = held.held.iter().max_by_key(|it| it.seconds) else {
            bar.finish_and_clear();
            return Ok(ExitStatus::Done);
        };
        if Instant::now() >= until {
            bar.finish_and_clear();
            let count: i64 = held.held.iter().map(|it| it.count).sum();
            let at_least = if count >= i64::from(HELD_MESSAGES) { "at least " } else { "" };
            let (wait, messages) = (write_duration(arguments.wait), counted(count, "message"));
            return Err(CliError::not_well(format!(
                "after {wait} the transmission queue still has {at_least}{messages}, the oldest from {} to {}: see \
                 ssbroker outbox",
                oldest.from_service, oldest.to_service
            )));
        }
        bar.inc(1);
        tokio::time::sleep(PAUSE).await;
    }
}
