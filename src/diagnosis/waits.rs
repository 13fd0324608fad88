//! Checks of Service Broker's wait statistics: which values are healthy, and which indicate a problem.

use serde::Serialize;

use super::facts::Facts;
use super::finding::{Sightings, Subject};
use crate::client::inspect::snapshot::Wait;

/// One wait type of the broker.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct WaitType {
    /// Its name.
    pub name: &'static str,
    /// What the thread waits for.
    pub means: &'static str,
    /// The values that are normal.
    pub healthy: &'static str,
    /// An average wait of at least this many milliseconds indicates a problem.
    #[serde(skip)]
    slow: Option<i64>,
    /// More than this many waits indicate a problem.
    #[serde(skip)]
    often: Option<i64>,
}

const fn wait(
    name: &'static str,
    means: &'static str,
    healthy: &'static str,
    slow: Option<i64>,
    often: Option<i64>,
) -> WaitType {
    WaitType { name, means, healthy, slow, often }
}

/// The wait types that the Service Broker team has explained.
pub const WAIT_TYPES: &[WaitType] = &[
    wait(
        "BROKER_CONNECTION_RECEIVE_TASK",
        "access to the buffers of a connection to another server",
        "grows with traffic, each wait tiny",
        Some(50),
        None,
    ),
    wait(
        "BROKER_ENDPOINT_STATE_MUTEX",
        "a connection to another server is made or closed",
        "few and tiny; idle connections close after 90 s",
        Some(50),
        None,
    ),
    wait("BROKER_EVENTHANDLER", "start, shutdown or a timer", "about as long as the server runs", None, None),
    wait("BROKER_INIT", "another try to start the broker of a database", "none", None, Some(0)),
    wait("BROKER_MASTERSTART", "the start of master", "one, short", None, Some(1)),
    wait(
        "BROKER_RECEIVE_WAITFOR",
        "a message for WAITFOR (RECEIVE ..)",
        "one for each such statement, up to its time-out",
        None,
        None,
    ),
    wait("BROKER_REGISTERALLENDPOINTS", "endpoints at the start", "one, short", None, Some(1)),
    wait("BROKER_SERVICE", "the list of next hops to a service", "each wait tiny", Some(50), None),
    wait("BROKER_SHUTDOWN", "the end of the server", "none while it runs", None, Some(0)),
    wait("BROKER_TASK_STOP", "an idle task, before it ends", "about 5 s each when idle", None, None),
    wait(
        "BROKER_TO_FLUSH",
        "state of dialogs to be written to tempdb",
        "about 1 s each when idle",
        None,
        None,
    ),
    wait(
        "BROKER_TRANSMITTER",
        "something to send to other servers",
        "two threads wait when idle",
        None,
        None,
    ),
];

/// Looks up a wait type by name.
fn known(name: &str) -> Option<&'static WaitType> {
    WAIT_TYPES.iter().find(|it| it.name == name)
}

/// Whether the numbers of a wait type mean trouble.
pub(crate) fn is_trouble(it: &Wait) -> bool {
    let Some(known) = known(&it.name) else { return false };
    let average = it.milliseconds / it.count.max(1);
    known.often.is_some_and(|often| it.count > often) || known.slow.is_some_and(|slow| average >= slow)
}

pub(super) fn trouble(facts: &Facts<'_>, found: &mut Sightings) {
    for it in facts.seen.waits.iter().filter(|it| is_trouble(it)) {
        let Some(known) = known(&it.name) else { continue };
        found.add(
            Subject::of_all(format!("server {}", facts.seen.server.name)),
            format!(
                "Service Broker waits unusually often or long for {} (normal: {})",
                known.means, known.healthy
            ),
            format!("sys.dm_os_wait_stats: {} {} times, {} ms", it.name, it.count, it.milliseconds),
            "Search the SQL Server error log for Service Broker errors 9643 to 9701.",
        );
    }
}
