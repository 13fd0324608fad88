//! `drain --queue`: waits until the work of one queue is committed.

use std::time::Duration;

use tokio::time::{Instant, sleep_until};

use crate::activator::config::write_duration;
use crate::admin::queue_work::{MOST_COUNTED, Work};
use crate::cli::exit::{CliError, ExitStatus};
use crate::cli::{progress, short_name, terminal};
use crate::client::{Broker, Error, QueueName, counted};

/// The shortest and the longest time between two counts.
const SHORTEST_PAUSE: Duration = Duration::from_millis(200);
const LONGEST_PAUSE: Duration = Duration::from_secs(5);
/// A count reads every waiting message, so the pause is this many times as long as the count has taken.
const REST: u32 = 4;

/// The places that have no number of messages, each with its description.
const UNCOUNTED: [(&str, &str); 2] = [
    ("in flight", "work in flight, which a transaction has yet to commit"),
    ("hidden", "a security policy that hides rows of ssbroker's tables from db_owner"),
];

const UNDER_EARLIER_NAME: &str = "under an earlier name of the queue, which `ssbroker doctor` explains";

/// The other places, in the order of a message's way. Each has a noun in the singular and the plural.
const COUNTED: [(&str, &str, &str); 15] = [
    ("due delayed", "delayed message that is due", "delayed messages that are due"),
    ("pump", "in the pump", "in the pump"),
    ("pending", "in the transmission queue", "in the transmission queue"),
    ("queued", "in the queue", "in the queue"),
    ("broker errors", "Error message in the queue", "Error messages in the queue"),
    ("requeued", "requeued letter", "requeued letters"),
    ("due retries", "due retry", "due retries"),
    ("jobs", "running or due job", "running or due jobs"),
    ("stranded", UNDER_EARLIER_NAME, UNDER_EARLIER_NAME),
    ("dead letters", "dead letter", "dead letters"),
    ("later retries", "later retry", "later retries"),
    ("later jobs", "job that is due later", "jobs that are due later"),
    ("delayed", "delayed message", "delayed messages"),
    ("schedules", "schedule", "schedules"),
    ("unsent", "unsent message", "unsent messages"),
];
/// The pending messages from the queue's services belong to their targets.
const OUTBOUND: &str = "outbound";

pub(super) async fn drain(
    broker: &Broker,
    typed: &QueueName,
    wait: Duration,
) -> Result<ExitStatus, CliError> {
    let queue = short_name::resolve(broker, typed).await?;
    let spinner = progress::spinner("counting");
    let work = wait_for(broker, &queue, wait, |work| spinner.set_message(awaited(work))).await;
    spinner.finish_and_clear();
    let work = work?;

    let name = queue.quoted();
    if let Some(others) = list(&work, false) {
        terminal::remark(format_args!("{name} also has {others}, which this command does not wait for"));
    }
    if is_drained(&work) {
        return Ok(ExitStatus::Done);
    }
    Err(CliError::failed(format!("after {}, {name} still has {}", write_duration(wait), awaited(&work))))
}

/// Counts until the queue has drained or the time is up, and returns the last count. `show` gets the earlier ones.
async fn wait_for(
    broker: &Broker,
    queue: &QueueName,
    wait: Duration,
    show: impl Fn(&[Work]),
) -> Result<Vec<Work>, Error> {
    let begun = Instant::now();
    loop {
        let started = Instant::now();
        let work = broker.admin().queue_work(queue).await?;
        let left = wait.saturating_sub(begun.elapsed());
        if is_drained(&work) || left.is_zero() {
            return Ok(work);
        }

        show(&work);
        let pause = (started.elapsed() * REST).clamp(SHORTEST_PAUSE, LONGEST_PAUSE);
        sleep_until(Instant::now() + pause.min(left)).await;
    }
}

fn is_drained(work: &[Work]) -> bool {
    work.iter().all(|it| !it.is_awaited)
}

/// Says what is left, and where.
fn awaited(work: &[Work]) -> String {
    let has_number = |it: &&Work| it.is_awaited && UNCOUNTED.iter().all(|(place, _)| *place != it.place);
    let total: u64 = work.iter().filter(has_number).map(|it| it.count).sum();
    let messages = list(work, true).map(|places| {
        let is_cut = work.iter().filter(has_number).any(|it| it.count >= MOST_COUNTED);
        format!("{}{} ({places})", at_least(is_cut), counted(total, "message"))
    });

    let uncounted = UNCOUNTED.iter().filter(|(place, _)| work.iter().any(|it| it.place == *place));
    let parts: Vec<String> =
        messages.into_iter().chain(uncounted.map(|(_, text)| (*text).to_owned())).collect();
    parts.join(", and ")
}

/// Lists the numbers of the places that are awaited, or of the others. `None` if they are all empty.
fn list(work: &[Work], is_awaited: bool) -> Option<String> {
    let is_listed = |it: &&Work| {
        it.is_awaited == is_awaited
            && it.place != OUTBOUND
            && UNCOUNTED.iter().all(|(place, _)| *place != it.place)
    };
    let position = |it: &Work| COUNTED.iter().position(|(place, ..)| *place == it.place);
    let mut listed: Vec<&Work> = work.iter().filter(is_listed).collect();
    listed.sort_by_key(|it| position(it));

    let describe = |it: &Work| {
        // A later version of the procedure can have more places.
        let noun = position(it).map_or(it.place.as_str(), |position| {
            let (_, one, several) = COUNTED[position];
            if it.count == 1 { one } else { several }
        });
        format!("{}{} {noun}", at_least(it.count >= MOST_COUNTED), it.count)
    };
    listed.into_iter().map(describe).reduce(|all, next| format!("{all}, {next}"))
}

fn at_least(is_cut: bool) -> &'static str {
    if is_cut { "at least " } else { "" }
}

#[cfg(test)]
#[path = "drain_queue_tests.rs"]
mod tests;
