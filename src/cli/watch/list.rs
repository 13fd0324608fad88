//! `watch list`: each watch with its lag and backlog, and what `doctor` finds about it.

use serde::Serialize;

use super::ListArguments;
use super::definition::typed;
use crate::cli::exit::{CliError, ExitStatus};
use crate::cli::{doctor, inspect, terminal};
use crate::client::inspect::Snapshot;
use crate::client::inspect::snapshot::{WatchQueue, WatchState};
use crate::client::{Broker, WATCH_SCHEMA, WATCH_SERVICES, counted};
use crate::diagnosis::{Finding, Severity, age, findings_of_orphans, findings_of_watch, finds_stale_watch};

const HEADING: [&str; 8] = ["name", "table", "capture", "queue", "unread", "waiting", "lag", "state"];
/// Shown for a number or a state that this login cannot see.
pub(in crate::cli) const UNKNOWN: &str = "unknown";

#[derive(Serialize)]
pub(in crate::cli) struct ShownWatch {
    pub(in crate::cli) name: String,
    pub(in crate::cli) table: String,
    pub(in crate::cli) capture: String,
    #[serde(flatten)]
    pub(in crate::cli) backlog: Backlog,
    /// The rows read so far, while a backfill is running.
    backfilled: Option<i64>,
    /// Whether a copy that is kept from the events may differ from the table.
    pub(in crate::cli) stale: bool,
    pub(in crate::cli) state: String,
    /// They include the problems of its subscribers.
    pub(in crate::cli) findings: Vec<Finding>,
    pub(in crate::cli) subscribers: Vec<ShownSubscriber>,
}

#[derive(Serialize)]
pub(in crate::cli) struct ShownSubscriber {
    name: String,
    #[serde(flatten)]
    pub(in crate::cli) backlog: Backlog,
    pub(in crate::cli) state: String,
    pub(in crate::cli) findings: Vec<Finding>,
}

/// The events of one queue that its consumer has yet to handle. A number is `None` if this login cannot see it.
#[derive(Serialize)]
pub(in crate::cli) struct Backlog {
    /// `None` for a watch without a queue of its own.
    pub(in crate::cli) queue: Option<String>,
    pub(in crate::cli) service: Option<String>,
    /// Messages in the queue.
    pub(in crate::cli) unread: Option<i64>,
    /// Events that the pump has yet to send to the queue.
    pub(in crate::cli) waiting: Option<i64>,
    /// The age of the oldest event that is waiting or unread.
    pub(in crate::cli) lag_seconds: Option<i64>,
    dead_letters: Option<i64>,
    /// Events that have failed and will be delivered again.
    retrying: Option<i64>,
    /// Whether this login sees enough to call the queue healthy.
    #[serde(skip)]
    is_known: bool,
}

impl Backlog {
    /// `id` is `None` if there is no queue.
    fn of(snapshot: &Snapshot, name: &str, id: Option<i32>, is_queueless: bool) -> Self {
        let server = &snapshot.server;
        let service = format!("{WATCH_SERVICES}{name}");
        let sees_log = (server.is_owner || server.reads_pump_state)
            && snapshot.unread.iter().all(|it| !["pumps", "outgoing"].contains(&it.part.as_str()));

        let waiting = snapshot.outgoing.iter().find(|waiting| waiting.service == service);
        let queue = snapshot.queues.iter().find(|queue| Some(queue.id) == id);
        let state = snapshot.watch_queues.iter().find(|it| Some(it.id) == id);

        let count = |field: fn(&WatchQueue) -> i64| state.map(field).or(id.is_none().then_some(0));
        let unread =
            queue.and_then(|it| it.depth).or(state.and_then(|it| it.depth)).or(id.is_none().then_some(0));

        let ages = [
            snapshot.contents.iter().find(|it| Some(it.queue) == id).and_then(|it| it.seconds),
            state.and_then(|it| it.seconds),
            waiting.map(|it| it.seconds),
        ];

        Self {
            queue: (!is_queueless).then(|| typed(WATCH_SCHEMA, name)),
            unread,
            waiting: sees_log.then(|| waiting.map_or(0, |waiting| waiting.count)),
            lag_seconds: sees_log.then(|| ages.into_iter().flatten().max().unwrap_or(0)),
            dead_letters: count(|it| it.dead_letters),
            retrying: count(|it| it.retrying),
            is_known: sees_log && (id.is_none() || queue.is_some() && (state.is_some() || server.is_owner)),
            service: (!is_queueless).then_some(service),
        }
    }
}

impl ShownWatch {
    fn of(snapshot: &Snapshot, watch: &WatchState) -> Self {
        let subscribers = snapshot.watch_queues.iter().filter(|it| it.watch.as_ref() == Some(&watch.name));
        let subscribers = subscribers.filter_map(|it| {
            let name = it.subscriber.clone()?;
            let backlog = Backlog::of(snapshot, &it.name, Some(it.id), false);
            let findings = findings_of_watch(snapshot, watch, Some(it.id), backlog.service.as_deref()?);
            Some(ShownSubscriber { name, state: state(&findings, watch, &[&backlog]), backlog, findings })
        });
        let subscribers: Vec<ShownSubscriber> = subscribers.collect();

        let mut findings = findings_of_watch(snapshot, watch, watch.queue, &watch.service());
        for finding in subscribers.iter().flat_map(|it| &it.findings) {
            if finding.severity != Severity::Info && !findings.contains(finding) {
                findings.push(finding.clone());
            }
        }
        findings.sort_by_key(|finding| finding.severity);

        let backlog = Backlog::of(snapshot, &watch.name, watch.queue, watch.is_queueless);
        let backlogs: Vec<&Backlog> = subscribers.iter().map(|it| &it.backlog).chain([&backlog]).collect();
        Self {
            name: watch.name.clone(),
            table: typed(&watch.schema, &watch.table),
            capture: watch.capture.clone(),
            backfilled: watch.backfilled,
            stale: findings.iter().any(|finding| finds_stale_watch(finding.id)),
            state: state(&findings, watch, &backlogs),
            backlog,
            findings,
            subscribers,
        }
    }

    /// Its own line of the table, and one for each subscriber.
    fn lines(&self) -> Vec<[String; 8]> {
        let line = |name: String, capture: &str, it: &Backlog, state: &str| {
            let queue = it.queue.as_deref().unwrap_or("(none)");
            let [table, capture, queue, state] = [&self.table, capture, queue, state].map(str::to_owned);
            let numbers = [
                it.unread.map(|n| n.to_string()),
                it.waiting.map(|n| n.to_string()),
                it.lag_seconds.map(age),
            ];
            let [unread, waiting, lag] = numbers.map(|text| text.unwrap_or_else(|| UNKNOWN.to_owned()));
            [name, table, capture, queue, unread, waiting, lag, state]
        };
        let subscribers = self.subscribers.iter();
        let subscribers = subscribers
            .map(|it| line(format!("{} {}", self.name, it.name), "subscriber", &it.backlog, &it.state));
        std::iter::once(line(self.name.clone(), &self.capture, &self.backlog, &self.state))
            .chain(subscribers)
            .collect()
    }

    /// Whether the watch passes `watch list --check`. Most warnings pass, because some are permanent.
    fn passes_check(&self) -> bool {
        let fails = |it: &Finding| it.severity == Severity::Error || it.id == "dead-letters";
        let is_known = self.backlog.is_known && self.subscribers.iter().all(|it| it.backlog.is_known);
        is_known && !self.stale && !self.findings.iter().any(fails)
    }
}

/// `findings` has the worst first.
fn state(findings: &[Finding], watch: &WatchState, backlogs: &[&Backlog]) -> String {
    let retrying: i64 = backlogs.iter().filter_map(|it| it.retrying).sum();
    if let Some(stale) = findings.iter().find(|finding| finds_stale_watch(finding.id)) {
        format!("stale ({})", stale.id)
    } else if let Some(worst) = findings.first().filter(|worst| worst.severity != Severity::Info) {
        worst.id.to_owned()
    } else if backlogs.iter().any(|it| !it.is_known) {
        UNKNOWN.to_owned()
    } else if let Some(rows) = watch.backfilled {
        format!("backfilling, {rows} rows read")
    } else if retrying > 0 {
        format!("retrying {}", counted(retrying, "event"))
    } else {
        "healthy".to_owned()
    }
}

/// The watches of a snapshot. It is an error if the login could not read them.
pub(in crate::cli) fn shown_watches(snapshot: &Snapshot) -> Result<Vec<ShownWatch>, CliError> {
    if !snapshot.server.is_owner && !snapshot.server.reads_watch_states {
        return Err(CliError::refused(
            "listing watches needs membership in the role ssbroker_monitor or db_owner of this database",
        ));
    }
    if let Some(unread) = snapshot.unread.iter().find(|unread| unread.part == "watches") {
        return Err(CliError::failed(format!("cannot read the watches: {}", unread.reason)));
    }
    Ok(snapshot.watches.iter().map(|watch| ShownWatch::of(snapshot, watch)).collect())
}

pub(super) async fn list(broker: &Broker, arguments: &ListArguments) -> Result<ExitStatus, CliError> {
    let snapshot = broker.snapshot(None).await?;
    let rows = shown_watches(&snapshot)?;
    let orphans = findings_of_orphans(&snapshot);
    print(&rows, &orphans, arguments.json)?;
    if rows.iter().any(|row| row.state == UNKNOWN) {
        terminal::remark(
            "this login cannot see all that decides the state; that needs the role ssbroker_monitor, and the objects of \
             `ssbroker setup upgrade`",
        );
    }
    let failed = rows
        .iter()
        .filter(|row| !row.passes_check())
        .map(|row| format!("watch {} ({})", row.name, row.state));
    let failed: Vec<String> = failed.chain(orphans.iter().map(|it| it.subject.clone())).collect();
    match arguments.check && !failed.is_empty() {
        true => Err(CliError::failed(format!("the check has failed for {}", failed.join(", ")))),
        false => Ok(ExitStatus::Done),
    }
}

fn print(rows: &[ShownWatch], orphans: &[Finding], is_json: bool) -> Result<(), CliError> {
    let nothing = "no watch; `ssbroker watch add TABLE --capture tracking` creates one";
    if is_json {
        orphans.iter().for_each(|it| terminal::remark(format_args!("warning: {}: {}", it.subject, it.seen)));
        return inspect::show(true, rows, [], |_| [], nothing).map(drop);
    }
    let lines: Vec<[String; 8]> = rows.iter().flat_map(ShownWatch::lines).collect();
    inspect::show(false, &lines, HEADING, Clone::clone, nothing)?;
    let mut findings: Vec<&Finding> = Vec::new();
    for finding in rows.iter().flat_map(|row| &row.findings).chain(orphans) {
        if finding.severity != Severity::Info && !findings.contains(&finding) {
            findings.push(finding);
            terminal::say_styled(format!("\n{}", doctor::describe(finding)).trim_end());
        }
    }
    Ok(())
}
