//! Pauses, resumes and limits the jobs of a queue, and reads and writes the values of its settings.

use std::time::Duration;

use super::ChangeReport;
use crate::activator::config::{parse_duration, write_duration};
use crate::admin::jobs::JobSettings;
use crate::cli::exit::CliError;
use crate::cli::selector::lacks_receive;
use crate::client::inspect::snapshot::Jobs;
use crate::client::{Broker, QueueName, counted};
use crate::diagnosis::age;

/// The value that removes a setting.
const NONE: &str = "none";
const RATE_PERIODS: [&str; 4] = ["s", "m", "h", "d"];
/// A take that began before the pause has ended after this time.
const LAST_TAKE: Duration = Duration::from_secs(1);
/// How long a paused queue is then watched. A replica holds a prefetched job for at most one second.
const WATCHED: Duration = Duration::from_secs(2);
/// A consumer that lives renews its mark several times within this many seconds.
const CONSUMER_SILENCE: i64 = 60;

pub(in crate::cli) fn parse_max_running(text: &str) -> Result<i32, String> {
    match text.parse() {
        Ok(number @ 1..) => Ok(number),
        _ if text == NONE => Ok(0),
        _ => Err("the most running jobs must be a number of at least 1, or none".to_owned()),
    }
}

pub(in crate::cli) fn parse_rate(text: &str) -> Result<String, String> {
    let parts = text.split_once('/').filter(|(_, unit)| RATE_PERIODS.contains(unit));
    match parts.map(|(count, unit)| (count.parse::<u32>(), unit)) {
        Some((Ok(count @ 1..=1_000_000), unit)) => Ok(format!("{count}/{unit}")),
        _ if text == NONE => Ok(String::new()),
        _ => {
            Err("a rate is a number from 1 to 1000000 with /s, /m, /h or /d, such as 100/m, or none"
                .to_owned())
        }
    }
}

/// Returns seconds.
pub(in crate::cli) fn parse_keep(text: &str) -> Result<i32, String> {
    if text == NONE {
        return Ok(0);
    }
    match i32::try_from(parse_duration(text)?.as_secs()) {
        Ok(seconds @ 1..) => Ok(seconds),
        _ => Err("finished jobs are kept for at least 1s, or none".to_owned()),
    }
}

pub(in crate::cli) fn parse_reason(text: &str) -> Result<String, String> {
    match text.encode_utf16().count() {
        ..=400 => Ok(text.to_owned()),
        _ => Err("a reason has at most 400 characters".to_owned()),
    }
}

/// The most running jobs, the rate and the length of the history, as `jobs set` takes them.
pub(in crate::cli) fn values(jobs: &Jobs) -> [String; 3] {
    let keep =
        jobs.keep_seconds.map(|seconds| write_duration(Duration::from_secs(seconds.unsigned_abs().into())));
    [jobs.max_running.map(|most| most.to_string()), jobs.rate(), keep]
        .map(|it| it.unwrap_or_else(|| NONE.to_owned()))
}

/// Such as "paused for 5 min (migration)".
fn pause_of(jobs: &Jobs) -> Option<String> {
    let reason = jobs.pause_reason.as_ref().map(|reason| format!(" ({reason})")).unwrap_or_default();
    jobs.paused_seconds.map(|seconds| format!("paused for {}{reason}", age(seconds)))
}

/// Changes the settings of a queue. Without any change it only reports them.
pub(in crate::cli) async fn apply(
    broker: &Broker,
    queue: &QueueName,
    change: &JobSettings,
) -> Result<ChangeReport, CliError> {
    broker.admin().check_job_settings().await?;
    let queue = broker.admin().queue_access(queue).await?;
    let is_change = *change != JobSettings::default();
    if !queue.is_visible || queue.hides_jobs || (is_change && !queue.may_receive) {
        return Err(lacks_receive(&queue));
    }

    let name = &queue.name;
    if is_change {
        broker.admin().set_jobs(name, change).await?;
    }

    let mut report = match change.paused {
        Some(true) => watch_pause(broker, name).await.map_err(|error| {
            error.after(format_args!("{name} is paused, but it is not known whether jobs still start"))
        })?,
        _ => ChangeReport::of(format!("Resumed {name}.")),
    };

    let all = broker.admin().job_queues().await?;
    let jobs = all.into_iter().find(|it| it.queue == *name).unwrap_or_default();
    if change.paused.is_none() {
        let [max_running, rate, keep] = values(&jobs);
        let pause = pause_of(&jobs);
        let pause = pause.as_deref().unwrap_or("not paused");
        report.summary = format!("{name}: max running {max_running}, rate {rate}, keep {keep}, {pause}");
    }

    match jobs.consumer_seconds {
        None if change.paused != Some(false) => report.notes.push(format!(
            "No consumer of jobs has been seen on {name}. Ordered consumers and programs that run RECEIVE \
             themselves ignore its settings."
        )),
        Some(seconds @ CONSUMER_SILENCE..) => {
            report.notes.push(format!("A consumer of jobs was last seen on {name} {} ago.", age(seconds)));
        }
        _ => {}
    }
    Ok(report)
}

/// Waits until every replica must have noticed a pause, and checks that no job starts.
async fn watch_pause(broker: &Broker, name: &str) -> Result<ChangeReport, CliError> {
    tokio::time::sleep(LAST_TAKE).await;
    let earlier = broker.admin().job_activity(name).await?;
    tokio::time::sleep(WATCHED).await;
    let later = broker.admin().job_activity(name).await?;

    if later.has_starts_since(&earlier) {
        let failure = CliError::failed(format!(
            "jobs of {name} still start, because a consumer ignores the pause: an ordered consumer, a program that \
             runs RECEIVE itself, an outdated ssbroker, or one that may not read ssbroker.job_queues; stop that \
             consumer"
        ));
        return Ok(ChangeReport {
            failures: vec![failure],
            ..ChangeReport::of(format!("Stored the pause of {name}."))
        });
    }

    let mut report = ChangeReport::of(format!(
        "Paused {name}. The check took {} seconds, and saw no job start.",
        (LAST_TAKE + WATCHED).as_secs()
    ));
    if later.running() > 0 {
        report.notes.push(format!("Still running: {}.", counted(later.running(), "job")));
    }
    if later.old_leases > 0 {
        report.notes.push(format!(
            "The consumer of {} may ignore the pause, because it is a long worker or older than these settings.",
            counted(later.old_leases, "running job")
        ));
    }
    Ok(report)
}
