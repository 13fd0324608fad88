//! Reports the sessions that block a command. A script has no timeout, so it would otherwise hang silently.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::Instant;
use tokio_util::task::AbortOnDropHandle;

use crate::cli::exit::CliError;
use crate::cli::{server, terminal};
use crate::client::{Broker, BrokerOptions, Error, Row};

/// A shorter wait is not reported. ssbroker's scripts stop waiting for a lock after five seconds.
const MIN_WAIT: Duration = Duration::from_secs(2);
const POLL: Duration = Duration::from_millis(500);
/// How often a report is repeated.
const REPEAT: Duration = Duration::from_secs(30);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);
/// A report names at most this many sessions.
const MAX_SESSIONS: usize = 10;

/// Selects whether this login can see other sessions, and then the sessions that have blocked a request of this command
/// for at least `@P1` milliseconds. A statement that needs a whole database waits for every session in it.
const BLOCKERS: &str = include_str!("blockers.sql");

const NOT_VISIBLE: &str = "still running. If the command waits for another session, it cannot name it: that needs \
     VIEW SERVER STATE and a connection to master";

/// Reports the waits of a command on stderr until it is dropped.
pub(in crate::cli) struct WaitReport {
    _task: AbortOnDropHandle<()>,
}

/// Connects for a command that can wait for other sessions.
pub(in crate::cli) async fn connect(options: BrokerOptions) -> Result<(Broker, WaitReport), CliError> {
    connect_after(options, async |_| Ok(())).await.map(|(broker, (), report)| (broker, report))
}

/// Like `connect`, but runs `first` before reporting begins, because a wait in `first` is no reason to end another
/// session.
pub(in crate::cli) async fn connect_after<T>(
    mut options: BrokerOptions,
    first: impl AsyncFnOnce(&Broker) -> Result<T, CliError>,
) -> Result<(Broker, T, WaitReport), CliError> {
    // The command's own idle connections would block ENABLE_BROKER.
    options.min_pool_size = 0;
    // The report finds the command's sessions by their program name. A name that the user has chosen is kept.
    if options.application_name == "ssbroker" {
        options.application_name = format!("ssbroker (process {})", std::process::id());
    }
    let broker = server::connect(options.clone()).await?;
    let value = first(&broker).await?;
    Ok((broker, value, WaitReport { _task: AbortOnDropHandle::new(tokio::spawn(report(options))) }))
}

async fn report(options: BrokerOptions) {
    // Use master, because a connection to the command's own database could itself block the command.
    let options =
        options.with_database("master").with_connect_timeout(CONNECT_TIMEOUT).with_connect_retries(0);
    let mut observer = None;
    let mut last = None::<(String, Instant)>;
    tokio::time::sleep(MIN_WAIT).await;

    loop {
        if observer.is_none() {
            observer = Broker::with_options(options.clone()).await.ok();
        }
        let seen = match &observer {
            Some(observer) => blockers(observer).await.unwrap_or_default(),
            None => None,
        };

        let text = seen.as_deref().map_or_else(|| Some(NOT_VISIBLE.to_owned()), describe);
        let is_new =
            |text: &String| last.as_ref().is_none_or(|(said, at)| said != text || at.elapsed() >= REPEAT);
        if let Some(text) = text.filter(is_new) {
            terminal::remark(&text);
            last = Some((text, Instant::now()));
        }
        tokio::time::sleep(if seen.is_some() { POLL } else { REPEAT }).await;
    }
}

struct Blocker {
    id: i32,
    /// Its login, host and program, as far as they are known.
    details: Vec<String>,
    /// The database that it must disconnect from.
    database: Option<String>,
    /// Whether it holds the setup lock, or belongs to another command that runs scripts.
    is_installer: bool,
}

/// `None` if this login cannot see them.
async fn blockers(observer: &Broker) -> Result<Option<Vec<Blocker>>, Error> {
    let milliseconds = i32::try_from(MIN_WAIT.as_millis()).unwrap_or(i32::MAX);
    let rows = observer.execute(BLOCKERS, &[milliseconds.into()]).await?.into_rows();
    match rows.split_first() {
        Some((permission, sessions)) if permission.get(0)? => {
            let by_id = sessions.iter().map(|row| blocker(row).map(|it| (it.id, it)));
            Ok(Some(by_id.collect::<Result<BTreeMap<_, _>, _>>()?.into_values().collect()))
        }
        _ => Ok(None),
    }
}

fn blocker(row: &Row) -> Result<Blocker, Error> {
    let mut details = Vec::new();
    for (label, column) in [("login", "login_name"), ("host", "host_name"), ("program", "program_name")] {
        let value = row.get::<Option<String>>(column)?.filter(|value| !value.is_empty());
        details.extend(value.map(|value| format!("{label} {value}")));
    }
    details.extend(row.get::<bool>("has_transaction")?.then(|| "in a transaction".to_owned()));
    Ok(Blocker {
        id: row.get("id")?,
        details,
        database: row.get("in_database")?,
        is_installer: row.get("is_installer")?,
    })
}

fn describe(blockers: &[Blocker]) -> Option<String> {
    // Another installation finishes by itself, so it is never listed among the sessions to end.
    let (installers, others): (Vec<&Blocker>, Vec<&Blocker>) =
        blockers.iter().partition(|it| it.is_installer);
    let blockers = if others.is_empty() { installers } else { others };
    let advice = "close them, or end them with KILL";
    let head = match blockers.first()? {
        Blocker { is_installer: true, .. } => "waiting for another installation to finish:".to_owned(),
        Blocker { database: Some(database), .. } => {
            format!("waiting until these sessions leave the database {database}; {advice}:")
        }
        _ => format!("waiting for a lock of these sessions; {advice}:"),
    };

    let mut lines = vec![head];
    let named = blockers.iter().take(MAX_SESSIONS);
    lines.extend(named.map(|it| format!("  session {} ({})", it.id, it.details.join(", "))));
    lines.extend(
        (blockers.len() > MAX_SESSIONS).then(|| format!("  and {} more", blockers.len() - MAX_SESSIONS)),
    );
    Some(lines.join("\n"))
}
