//! The status as `activator status --json` prints it. Names and shapes are fixed: scripts read them.
//!
//! Plain values. An unknown value is `null`: the login lacks the permission, or it has not been queried yet.

use super::warning_table::{Blocks, WarningId};
use crate::activator::launch::{LaunchId, Outcome, outcome_fields};
use crate::diagnosis::fix::Fix;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The whole status.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Status {
    /// Version of the daemon.
    pub version: String,
    /// When it started, RFC 3339 in UTC, like all times here.
    pub started: String,
    /// The applications, in the order of the configuration.
    pub apps: Vec<AppStatus>,
    /// The notification services, in the order of the configuration.
    pub listeners: Vec<ListenerStatus>,
    /// Its role in an active/standby pair; `None` for a daemon that is not in a pair.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pair: Option<PairStatus>,
    /// The warnings about the activator as a whole, such as a rejected configuration.
    #[serde(default)]
    pub warnings: Vec<Warning>,
}

impl Status {
    /// Its own warnings, then those of the applications, and then those of the notification services.
    pub(crate) fn all_warnings(&mut self) -> impl Iterator<Item = &mut Warning> {
        let of_apps = self.apps.iter_mut().flat_map(|app| &mut app.warnings);
        let of_listeners = self.listeners.iter_mut().flat_map(|listener| &mut listener.warnings);
        self.warnings.iter_mut().chain(of_apps).chain(of_listeners)
    }
}

/// The status of a daemon in an active/standby pair.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct PairStatus {
    /// Whether this one is active.
    pub role: PairRole,
    /// When it took this role.
    pub since: String,
    /// The machine of the active daemon; empty if it is unknown.
    pub active_on: String,
    /// Why the daemon cannot determine which of the two is active.
    pub error: Option<String>,
}

/// The role of a daemon in an active/standby pair.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum PairRole {
    /// It listens and launches.
    Active,
    /// It does nothing until it takes over.
    Standby,
}

/// One application.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct AppStatus {
    /// Its name.
    pub name: String,
    /// Kind of handler: `launch`, `resident`, `feed` or `http`.
    pub kind: String,
    /// Its queue, as `database.schema.queue`.
    pub queue: String,
    /// Messages in the queue, approximately: retained and locked ones are counted. So are its requeued letters, and its
    /// keyed messages that wait in the pump.
    pub depth: Option<u64>,
    /// Age in seconds of the oldest among the first 1,000 ready messages, the requeued letters and the messages in the pump.
    pub oldest: Option<u64>,
    /// For how many seconds a transaction that belongs to no working handler has held messages; 0 if none does.
    #[serde(default)]
    pub held: Option<u64>,
    /// State of the queue monitor: `INACTIVE`, `NOTIFIED`, `RECEIVES_OCCURRING`; `NONE` if the queue has no
    /// monitor.
    pub monitor_state: Option<String>,
    /// The event notification that starts this application: its name, `missing` or `dead`; `not needed` for kind
    /// `http`.
    pub notification: Option<String>,
    /// Processes that run or are being started; for `http`, the batches that are being delivered.
    pub running: u32,
    /// Processes that the first notification starts.
    pub min: u32,
    /// The maximum number of concurrent processes.
    pub max: u32,
    /// Whether a notification waits to be acted on.
    pub pending: bool,
    /// Whether an operator has paused it.
    pub paused: bool,
    /// Its processes.
    pub children: Vec<ChildStatus>,
    /// The last process that ended.
    pub last_exit: Option<LastExit>,
    /// Its active warnings, with their fixes.
    pub warnings: Vec<Warning>,
    /// Notifications received for it since the daemon started.
    pub notifications: u64,
    /// Processes launched since the daemon started.
    pub launches: u64,
    /// The number of consecutive failures; 0 after a success, or once they have expired.
    #[serde(default)]
    pub failures: u32,
    /// The time of the next launch, if it is waiting for the backoff after a failure.
    #[serde(default)]
    pub next_launch: Option<String>,
    /// When a feed-mode handler or the endpoint last handled a message, since the daemon started.
    #[serde(default)]
    pub last_success: Option<String>,
    /// The messages that were handled since the daemon started: for kinds `feed` and `http`, and once a
    /// [`Launch`](crate::Launch) worker has reported its counts.
    #[serde(default)]
    pub handled: Option<u64>,
    /// Likewise, the attempts that have failed since then, each with a retry or a dead letter.
    #[serde(default)]
    pub failed: Option<u64>,
    /// Messages that wait for another attempt: deferred ones, scheduled retries and requeued dead letters.
    #[serde(default)]
    pub retries_waiting: Option<u64>,
    /// The jobs of its queue that run in any process. `None` for an application without jobs.
    #[serde(default)]
    pub jobs_running: Option<u64>,
    /// The jobs that wait for a retry or for a handler.
    #[serde(default)]
    pub jobs_waiting: Option<u64>,
    /// For kind `http`, the requests since the daemon started by the class of their status: `2xx` to `5xx`, and
    /// `none` for those without a response.
    #[serde(default)]
    pub requests: Option<BTreeMap<String, u64>>,
    /// The end of the wait that the endpoint has asked for with `Retry-After`.
    #[serde(default)]
    pub retry_after: Option<String>,
    /// The first messages that have failed and wait in the queue, ahead of the rest of their conversations.
    #[serde(default)]
    pub blocking: Vec<BlockingMessage>,
    #[serde(skip)]
    pub(crate) details: AppDetails,
}

/// Facts about an application for readiness and the console. They are not part of the format that scripts read.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct AppDetails {
    /// Whether a server has its queue, without a warning of [`Blocks::Queue`].
    pub(crate) has_usable_queue: bool,
    /// Whether it has kind `feed`, and has just handled a message.
    pub(crate) is_working_feed: bool,
    /// The processes that could not start, timed out or did not exit with 0.
    pub(crate) failed_runs: u64,
}

/// A message that has failed and holds up its conversation. `ssbroker dlq add` moves it to the dead letters.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct BlockingMessage {
    /// The conversation handle.
    pub conversation: String,
    /// The number of the message in its conversation.
    pub sequence: i64,
    /// How often it has failed, including the attempts that do not count towards the limit.
    pub attempts: u32,
    /// Why its last attempt failed.
    pub error: String,
}

impl AppStatus {
    /// The headings for [`deliveries`](Self::deliveries).
    pub(crate) const DELIVERY_COLUMNS: [&str; 4] =
        ["application", "last success", "retries waiting", "requests"];

    /// Whether this warning of the application means that it can handle no message.
    pub(crate) fn is_blocked_by(&self, warning: &Warning) -> bool {
        let is_brief_pause = warning.id == WarningId::ConsumerPaused && self.details.is_working_feed;
        !is_brief_pause && warning.blocks().stops_work(self.details.has_usable_queue)
    }

    /// A table row for people, if the activator delivers this application's messages.
    pub(crate) fn deliveries(&self) -> Option<[String; 4]> {
        let requests = self.requests.iter().flatten().filter(|(_, count)| **count > 0);
        let requests: Vec<_> = requests.map(|(class, count)| format!("{class}: {count}")).collect();
        matches!(self.kind.as_str(), "feed" | "http").then(|| {
            [
                self.name.clone(),
                self.last_success.clone().unwrap_or_else(|| "-".to_owned()),
                match self.jobs_running.zip(self.jobs_waiting) {
                    Some((running, waiting)) => {
                        format!("{} (jobs running: {running})", waiting + self.retries_waiting.unwrap_or(0))
                    }
                    None => self.retries_waiting.map_or_else(|| "?".to_owned(), |count| count.to_string()),
                },
                if requests.is_empty() { "-".to_owned() } else { requests.join(", ") },
            ]
        })
    }
}

/// One process of an application.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ChildStatus {
    /// Its launch.
    pub launch_id: LaunchId,
    /// Its process id.
    pub pid: u32,
    /// When it was launched or adopted.
    pub since: String,
    /// Messages handed to it by its feed; `None` for handlers that receive by themselves.
    pub received: Option<u64>,
    /// For how many seconds a feed-mode handler has been working on its current message; `None` if it has none.
    #[serde(default)]
    pub busy_seconds: Option<u64>,
    /// Kind of handler.
    pub kind: String,
}

impl ChildStatus {
    /// A table cell that says whether the process is busy. That is unknown if it receives by itself.
    pub(crate) fn activity(&self) -> Option<String> {
        let busy = self.busy_seconds.map(|seconds| format!("busy for {seconds} s"));
        busy.or_else(|| self.received.map(|_| "idle".to_owned()))
    }
}

/// How the last process of an application ended.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct LastExit {
    /// `{"code": 0}`, `{"signal": 9}` or `"unknown"`.
    #[serde(flatten, with = "outcome_fields")]
    pub outcome: Outcome,
    /// When it ended.
    pub at: String,
    /// The last lines it wrote on standard error.
    pub stderr_tail: String,
}

/// A problem that needs an operator's attention.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Warning {
    /// A stable identifier for the kind of problem.
    pub id: String,
    /// When the warning began.
    pub since: String,
    /// What is wrong.
    pub text: String,
    /// The suggested fix, often as T-SQL.
    pub cure: String,
    /// The parts of `cure`. They are not in the format that scripts read.
    #[serde(skip)]
    pub(crate) fix: Fix,
}

impl Warning {
    pub(crate) fn new(id: impl Into<String>, since: String, text: String, fix: Fix) -> Self {
        Self { id: id.into(), since, text, cure: fix.to_string(), fix }
    }

    pub(crate) fn blocks(&self) -> Blocks {
        WarningId::parse(&self.id).map_or(Blocks::Nothing, WarningId::blocks)
    }
}

/// One notification service.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ListenerStatus {
    /// Its name.
    pub service: String,
    /// The address of its server.
    pub server: String,
    /// The state of its listener.
    pub state: ListenerState,
    /// When the listener entered this state.
    pub since: String,
    /// When the last message came.
    pub last_event: Option<String>,
    /// Why it does not work, if it does not.
    pub error: Option<String>,
    /// Messages in its queue, approximately.
    pub depth: Option<u64>,
    /// Its active warnings, with their fixes.
    pub warnings: Vec<Warning>,
}

impl ListenerStatus {
    /// Its state as a warning, if it is failing or reconnecting.
    pub(crate) fn not_listening(&self) -> Option<Warning> {
        let reason = self.error.as_deref().unwrap_or("the activator is reconnecting");
        matches!(self.state, ListenerState::Reconnecting | ListenerState::Failing).then(|| {
            let text = format!("notifications are not arriving: {reason}");
            let fix = "check that the server is running and that the notification service's connection string is correct";
            Warning::new(WarningId::NotListening.as_str(), self.since.clone(), text, fix.into())
        })
    }
}

/// The state of a listener.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum ListenerState {
    /// It has not yet connected.
    Connecting,
    /// It waits for notifications.
    Listening,
    /// Its connection was lost and it is reconnecting; `error` holds the last failure.
    Reconnecting,
    /// It has failed and is retrying.
    Failing,
    /// It is disabled in the configuration.
    Disabled,
    /// This daemon is the standby, and the active daemon listens.
    Standby,
}

/// The result of the last poll of an application's queue.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct QueueStatus {
    /// As in [`AppStatus::depth`], but only for the queue itself.
    pub depth: Option<u64>,
    /// As in [`AppStatus::oldest`], but only for the queue itself.
    pub oldest: Option<u64>,
    /// As in [`AppStatus::held`].
    pub held: Option<u64>,
    /// As in [`AppStatus::monitor_state`].
    pub monitor_state: Option<String>,
    /// As in [`AppStatus::notification`].
    pub notification: Option<String>,
}

#[cfg(test)]
mod tests {
    use super::LastExit;
    use crate::activator::launch::Outcome;

    #[test]
    fn an_exit_is_one_flat_object() {
        for (outcome, expected) in [
            (Outcome::Code(3), r#"{"code":3,"at":"x","stderr_tail":""}"#),
            (Outcome::Signal(9), r#"{"signal":9,"at":"x","stderr_tail":""}"#),
            (Outcome::Unknown, r#"{"outcome":"unknown","at":"x","stderr_tail":""}"#),
        ] {
            let exit = LastExit { outcome, at: "x".to_owned(), stderr_tail: String::new() };
            let json = serde_json::to_string(&exit).unwrap();
            assert_eq!(json, expected);
            assert_eq!(serde_json::from_str::<LastExit>(&json).unwrap(), exit);
        }
    }
}
