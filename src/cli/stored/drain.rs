//! `drain`: waits until a database has no outgoing messages, before it is shut down or moved.

use std::time::{Duration, Instant};

use super::drain_queue;
use crate::activator::config::{parse_duration, write_duration};
use crate::cli::environment::Environment;
use crate::cli::exit::{CliError, ExitStatus};
use crate::cli::progress;
use crate::cli::server::ServerArguments;
use crate::client::inspect::Snapshot;
use crate::client::inspect::snapshot::{HELD_MESSAGES, Outgoing};
use crate::client::{ErrorKind, QueueName, counted};

/// The time between two polls.
const PAUSE: Duration = Duration::from_millis(200);
/// A count of the log or of the delayed messages may be incomplete from this number on.
const STORED_MESSAGES: i64 = 10_000;

const HELP: &str = "Examples:
  ssbroker drain --wait 30s && echo 'no message is pending'
  ssbroker drain --queue dbo.OrderQueue || echo 'some orders are not handled yet'

Without --queue, it waits until the transmission queue and the pump are empty, and no delayed message
is due. That needs db_owner. It does not check whether any message has been handled.

With --queue, it waits until the work of that queue is committed: what is in the pump, pending, queued,
in flight or requeued, and its running or due jobs and retries. It names dead letters, later retries and
delayed messages, but does not wait for them. It cannot see what another database has yet to deliver.
That needs RECEIVE or SELECT on the queue.";

#[derive(Debug, clap::Args)]
#[command(after_help = HELP)]
pub(in crate::cli) struct DrainArguments {
    /// Wait until the messages of this queue are handled [default: until those of all queues are delivered]
    #[arg(long, value_name = "QUEUE")]
    queue: Option<QueueName>,
    /// Wait at most this long, such as 30s or 5m; 0s checks once
    #[arg(long, value_name = "TIME", value_parser = parse_duration, default_value = "0s")]
    wait: Duration,
    #[command(flatten)]
    server: ServerArguments,
}

/// Without a queue, succeeds when the transmission queue and the pump's log are empty, and no delayed message is due.
pub(in crate::cli) async fn drain(
    arguments: &DrainArguments,
    environment: &Environment,
) -> Result<ExitStatus, CliError> {
    let broker = arguments.server.connect(environment).await?;
    if let Some(queue) = &arguments.queue {
        return drain_queue::drain(&broker, queue, arguments.wait).await;
    }

    let until = Instant::now() + arguments.wait;
    let bar = progress::counter("checking for messages that wait");
    let mut clear_checks = 0;

    loop {
        let seen = broker.look_at(&["held", "outgoing"]).await?;
        if !seen.server.is_owner {
            let why = "only members of db_owner can see the transmission queue";
            return Err(crate::client::Error::new(ErrorKind::PermissionDenied, why).into());
        }

        // A message moves from the delayed messages to the log and on to the transmission queue, the reverse of the
        // order in which they are read. So one check could miss it, but three in a row cannot.
        let problem = waiting(&seen);
        clear_checks = if problem.is_some() { 0 } else { clear_checks + 1 };
        let Some(problem) = problem else {
            if clear_checks < 3 && seen.server.has_pump {
                continue;
            }
            bar.finish_and_clear();
            return Ok(ExitStatus::Done);
        };

        if Instant::now() >= until {
            bar.finish_and_clear();
            return Err(CliError::failed(format!(
                "after {} {problem}: see ssbroker outbox",
                write_duration(arguments.wait)
            )));
        }

        bar.inc(1);
        tokio::time::sleep(PAUSE).await;
    }
}

/// Describes what has not left the database yet.
fn waiting(seen: &Snapshot) -> Option<String> {
    let describe = |place: &str, rows: Vec<(i64, i64, &String, &String)>, limit: i64| {
        let (_, _, from, to) = rows.iter().max_by_key(|(_, seconds, ..)| seconds)?;
        let count: i64 = rows.iter().map(|(count, ..)| count).sum();
        let at_least = if count >= limit { "at least " } else { "" };
        Some(format!(
            "{place} still has {at_least}{}, the oldest from {from} to {to}",
            counted(count, "message")
        ))
    };
    fn stored(rows: &[Outgoing]) -> Vec<(i64, i64, &String, &String)> {
        rows.iter().map(|it| (it.count, it.seconds, &it.from_service, &it.service)).collect()
    }
    let held = seen.held.iter().map(|it| (it.count, it.seconds, &it.from_service, &it.to_service));
    let places = [
        describe("the transmission queue", held.collect(), HELD_MESSAGES.into()),
        describe("the pump's log", stored(&seen.outgoing), STORED_MESSAGES),
        describe("the list of overdue delayed messages", stored(&seen.overdue), STORED_MESSAGES),
        seen.unread.first().map(|unread| format!("some messages cannot be counted ({})", unread.reason)),
    ];
    places.into_iter().flatten().reduce(|all, next| format!("{all}; {next}"))
}
