//! A snapshot with the table rows and problems derived from it, computed once for all pages. Pure.

use std::collections::HashMap;
use std::sync::Arc;

use super::problems::{self, Health, Problem};
use super::visit::Loaded;
use super::waiting::{Counts, Source};
use crate::activator::status::{AppStatus, Status};
use crate::admin::repairs::RetryCount;
use crate::cli::inspect::view::{self, DialogRow, OutboxRow, QueueRow, TRANSMISSION_QUEUE};
use crate::cli::terminal;
use crate::cli::watch::{ShownWatch, shown_watches};
use crate::client::inspect::Snapshot;
use crate::client::inspect::snapshot::{HELD_MESSAGES, Jobs};
use crate::diagnosis::{NotVisible, not_visible};

/// The pump's schema. Its queues and services are not part of the user's application.
const INTERNAL_SCHEMA: &str = "ssbroker_internal";

/// The data that one poll reads from the server.
pub(super) struct Reading {
    pub(super) snapshot: Snapshot,
    pub(super) waiting: Counts,
}

pub(super) struct Observation {
    pub(super) snapshot: Snapshot,
    pub(super) waiting: Counts,
    /// The worst first. Notes come last, with [`Health::Good`].
    pub(super) problems: Vec<Problem>,
    pub(super) not_visible: Vec<NotVisible>,
    /// The worst first, then by name. Internal queues are left out unless they have a problem.
    pub(super) queues: Vec<QueueView>,
    pub(super) dialogs: Vec<DialogRow>,
    pub(super) outbox: Vec<OutboxRow>,
    /// The error says why the login cannot list them.
    pub(super) watches: Loaded<Vec<ShownWatch>>,
}

pub(super) struct QueueView {
    pub(super) id: i32,
    /// `schema.name`, for display. `row.queue` identifies the queue.
    pub(super) label: String,
    pub(super) row: QueueRow,
    pub(super) services: Vec<String>,
    pub(super) health: Health,
    pub(super) is_internal: bool,
    /// Whether it belongs to SQL Server.
    pub(super) is_shipped: bool,
    /// The application of the console's activator that serves it.
    pub(super) application: Option<AppStatus>,
}

impl QueueView {
    /// Its jobs, if it is a job queue.
    pub(super) fn jobs(&self) -> Option<&Jobs> {
        let is_in_use =
            |it: &&Jobs| it.consumer_seconds.is_some() || it.paused_seconds.is_some() || it.stored() > 0;
        self.row.job_counts.as_ref().filter(is_in_use)
    }

    /// Its application, if that has a handler running.
    pub(super) fn running_application(&self) -> Option<&AppStatus> {
        self.application.as_ref().filter(|app| app.running > 0)
    }

    /// The server counts an external reader only while that waits in RECEIVE, whereas the activator knows its busy ones.
    pub(super) fn readers(&self) -> Option<i64> {
        self.row.readers().map(i64::from).max(self.running_application().map(|app| app.running.into()))
    }

    pub(super) fn is_paused(&self) -> bool {
        self.jobs().is_some_and(|jobs| jobs.paused_seconds.is_some())
    }

    /// Its messages, and the jobs that have left it but have not finished.
    pub(super) fn unfinished(&self) -> Option<i64> {
        Some(self.row.messages? + self.jobs().map_or(0, Jobs::stored))
    }
}

/// A number of messages, as far as the login sees them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Total {
    pub(super) count: i64,
    /// If false, the real count may be higher.
    pub(super) is_complete: bool,
}

impl Observation {
    pub(super) fn new(
        Reading { snapshot, waiting }: Reading,
        activator: Option<&Loaded<Arc<Status>>>,
    ) -> Self {
        let unread = waiting.unread.iter().map(|(source, reason)| NotVisible {
            what: format!("the messages that wait for another attempt ({})", source.field()),
            right: reason.clone(),
        });
        let mut seen = Self {
            problems: Vec::new(),
            queues: queues(&snapshot),
            not_visible: not_visible(&snapshot).into_iter().chain(unread).collect(),
            dialogs: view::dialogs(&snapshot),
            outbox: view::outbox(&snapshot),
            watches: shown_watches(&snapshot).map_err(|error| terminal::chain(&error)),
            snapshot,
            waiting,
        };
        for app in activator.into_iter().flatten().flat_map(|status| &status.apps) {
            let id = seen.queue_of_application(&app.queue).map(|queue| queue.id);
            if let Some(queue) = seen.queues.iter_mut().find(|queue| Some(queue.id) == id) {
                queue.application = Some(app.clone());
            }
        }

        seen.problems = problems::find(&seen, activator);
        for queue in &mut seen.queues {
            queue.health = seen.problems.iter().map(|it| it.health_of(queue)).fold(queue.health, Health::min);
        }
        seen.queues.retain(|queue| !queue.is_internal || queue.health.is_problem());
        seen.queues.sort_by_key(|queue| queue.health);
        seen
    }

    /// The reading that this observation was built from.
    pub(super) fn reading(&self) -> Reading {
        Reading { snapshot: self.snapshot.clone(), waiting: self.waiting.clone() }
    }

    pub(super) fn health(&self) -> Health {
        let unseen = if self.not_visible.is_empty() { Health::Good } else { Health::Unknown };
        self.problems.iter().map(|problem| problem.health).fold(unseen, Health::min)
    }

    /// The other databases of the server in which this login sees services. msdb has those of Database Mail.
    pub(super) fn other_databases(&self) -> Vec<&str> {
        let Snapshot { databases, elsewhere, .. } = &self.snapshot;
        let with_services =
            databases.iter().filter(|it| elsewhere.iter().any(|service| service.database == it.id));
        let mut names: Vec<&str> =
            with_services.map(|it| it.name.as_str()).filter(|name| *name != "msdb").collect();
        names.sort_unstable();
        names
    }

    /// The queue with this quoted name.
    pub(super) fn queue(&self, quoted: &str) -> Option<&QueueView> {
        let named = |matches: fn(&str, &str) -> bool| {
            self.queues.iter().find(|queue| matches(&queue.row.queue, quoted))
        };
        named(|one, other| one == other)
            .or_else(|| named(|one, other| one.to_lowercase() == other.to_lowercase()))
    }

    /// Whether the queue with this quoted name is known not to exist.
    pub(super) fn lacks_queue(&self, quoted: &str) -> bool {
        self.snapshot.lacks_queue(quoted)
    }

    /// The queue that an activator's status calls `database.schema.queue`, if it is in this database.
    pub(super) fn queue_of_application(&self, name: &str) -> Option<&QueueView> {
        let name = name.to_lowercase();
        let database = self.snapshot.database().to_lowercase();
        let label = name.strip_prefix(&database)?.strip_prefix('.')?;
        self.queues.iter().find(|queue| queue.label.to_lowercase() == label)
    }

    pub(super) fn queued(&self) -> Total {
        let depths = self.queues.iter().map(|queue| queue.row.messages);
        let is_complete =
            self.snapshot.server.sees_definitions && depths.clone().all(|depth| depth.is_some());
        Total { count: depths.flatten().sum(), is_complete }
    }

    pub(super) fn waiting_to_be_sent(&self) -> Total {
        let transmitting = self.outbox.iter().filter(|row| row.place == TRANSMISSION_QUEUE);
        let is_cut = transmitting.map(|row| row.messages).sum::<i64>() >= i64::from(HELD_MESSAGES);
        let is_unread = self
            .snapshot
            .unread
            .iter()
            .any(|it| ["held", "pumps", "outgoing", "overdue"].contains(&&*it.part));
        let is_complete = self.snapshot.server.is_owner && !is_cut && !is_unread;
        Total { count: self.outbox.iter().map(|row| row.messages).sum(), is_complete }
    }

    /// The number of dead letters, excluding requeued ones and cancelled jobs if the login can tell them apart.
    pub(super) fn dead_letters(&self) -> Total {
        self.waiting.failed_letters.unwrap_or_else(|| self.rows("dead_letters"))
    }

    pub(super) fn unsent(&self) -> Total {
        self.rows("unsent")
    }

    /// The messages and jobs that have failed and get another attempt.
    pub(super) fn retries(&self) -> Total {
        let is_unread = |wanted| self.waiting.unread.iter().any(|(source, _)| *source == wanted);
        let rows = self.rows("retries");
        let retries = if is_unread(Source::Retries) { rows.count } else { sum(&self.waiting.retries) };
        let is_complete = rows.is_complete && !is_unread(Source::Requeued) && self.are_jobs_read();
        Total { count: retries + sum(&self.waiting.requeued) + sum(&self.waiting.jobs), is_complete }
    }

    /// The jobs that are running, due or waiting for a retry.
    pub(super) fn jobs(&self) -> Total {
        let count = self.snapshot.jobs.iter().map(Jobs::stored).sum();
        Total { count, is_complete: self.rows("work_items").is_complete && self.are_jobs_read() }
    }

    /// The jobs that have finished in the last minute. `None` if no queue keeps a history.
    pub(super) fn finished_jobs(&self) -> Option<Total> {
        let present = self.snapshot.jobs.iter().filter(|it| !self.lacks_queue(&it.queue));
        let of_jobs = present
            .filter(|it| it.consumer_seconds.is_some() || it.stored() > 0 || it.keep_seconds.is_some());
        let counts: Vec<Option<i64>> = of_jobs.map(|it| it.finished_last_minute).collect();
        let count = counts.iter().flatten().copied().reduce(i64::saturating_add)?;
        Some(Total { count, is_complete: counts.iter().all(Option::is_some) })
    }

    fn are_jobs_read(&self) -> bool {
        self.snapshot.unread.iter().all(|it| it.part != "jobs")
    }

    fn rows(&self, table: &str) -> Total {
        let rows = rows_in(&self.snapshot, table);
        let is_read = self.snapshot.unread.iter().all(|it| it.part != "kept");
        let is_complete = rows.is_some() || (self.snapshot.server.sees_definitions && is_read);
        Total { count: rows.unwrap_or(0), is_complete }
    }
}

/// The rows in one of the library's tables, or `None` if the login sees no such table.
pub(super) fn rows_in(snapshot: &Snapshot, table: &str) -> Option<i64> {
    snapshot.kept.iter().find(|kept| kept.name == table).map(|kept| kept.rows)
}

fn sum(counts: &[RetryCount]) -> i64 {
    counts.iter().map(|it| it.count).sum()
}

/// Builds the queue views. At this point their health only says whether the login can see the age of their messages.
fn queues(snapshot: &Snapshot) -> Vec<QueueView> {
    let mut services: HashMap<i32, Vec<String>> = HashMap::new();
    for service in &snapshot.services {
        services.entry(service.queue).or_default().push(service.name.clone());
    }
    let by_name: HashMap<String, _> = snapshot.queues.iter().map(|queue| (queue.quoted(), queue)).collect();
    let view = |row: QueueRow| {
        let queue = by_name.get(&row.queue)?;
        let is_seen = queue.depth == Some(0) || snapshot.contents.iter().any(|it| it.queue == queue.id);
        Some(QueueView {
            id: queue.id,
            label: format!("{}.{}", queue.schema, queue.name),
            services: services.remove(&queue.id).unwrap_or_default(),
            health: if is_seen { Health::Good } else { Health::Unknown },
            is_internal: queue.schema == INTERNAL_SCHEMA,
            is_shipped: queue.is_shipped,
            application: None,
            row,
        })
    };
    view::queues(snapshot).into_iter().filter_map(view).collect()
}
