//! A snapshot of one database's broker, as plain data.
//!
//! It takes few requests, and can be saved as JSON and evaluated elsewhere (`crate::diagnosis`). It holds names,
//! settings and counts: no message body, no secret, nothing a connection string says. It omits everything that the
//! login cannot see, and [`Server`] says with which permissions it was taken.

mod outside;
mod parts;
pub(crate) mod read;

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::queue::DROPPED_MONITOR;
use crate::client::error::{Error, ErrorKind, Result};
use crate::client::statements::snapshot::FORMER_DEAD_LETTER_LIMIT;
use crate::client::values::JobNames;

pub(crate) use crate::client::statements::snapshot::HELD_MESSAGES;
pub(crate) use crate::client::statements::snapshot::{CONVERSATIONS, QUEUED_MESSAGES};
pub(crate) use crate::client::statements::stranded::CHECKED_ROWS as STRANDED_ROWS;
pub(crate) use outside::Outside;
pub(crate) use parts::{
    AvailabilityGroup, Backlog, Binding, Blocker, Certificate, Contents, Contract, Controller, Conversation,
    Conversations, Database, FailedReturn, Failures, Held, HoldCause, HostedService, Index, Installed, Jobs,
    Kept, MasterKey, Membership, MessageType, Monitor, Notification, Obstacle, Offer, Outgoing, Ownership,
    Permission, Principal, Priority, Procedure, Pump, PumpDialogs, PumpPair, Queue, QueueSession, Rejections,
    Route, ScheduleDialogs, Server, Service, Session, SlotDialogs, Stored, Stranded, Target, Transport,
    TransportCertificate, TroubledSchedule, Unread, Wait, WatchQueue, WatchState,
};

/// The format version of a saved snapshot. Adding a field keeps the version. It increases when a field changes its
/// meaning.
const FORM: u32 = 1;
/// Objects that users have created have ids from this value on.
pub(crate) const FIRST_USER_ID: i32 = 65_536;

/// What a login sees of a database's broker and of the server around it, at one moment.
///
/// Take it with [`Broker::snapshot`](crate::Broker::snapshot), keep it as [JSON](Self::to_json), and evaluate it with
/// [`diagnosis`](crate::diagnosis).
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Snapshot {
    pub(crate) ssbroker_snapshot: u32,
    pub(crate) server: Server,
    pub(crate) databases: Vec<Database>,
    pub(crate) availability_groups: Vec<AvailabilityGroup>,
    pub(crate) ownership: Vec<Ownership>,
    pub(crate) master_keys: Vec<MasterKey>,
    pub(crate) queues: Vec<Queue>,
    pub(crate) contents: Vec<Contents>,
    pub(crate) outside: Vec<Outside>,
    pub(crate) monitors: Vec<Monitor>,
    pub(crate) services: Vec<Service>,
    pub(crate) offers: Vec<Offer>,
    pub(crate) contracts: Vec<Contract>,
    pub(crate) message_types: Vec<MessageType>,
    pub(crate) routes: Vec<Route>,
    /// The routes in msdb, for messages that come from other servers.
    pub(crate) incoming_routes: Vec<Route>,
    pub(crate) transports: Vec<Transport>,
    pub(crate) transport_certificates: Vec<TransportCertificate>,
    /// The services of other databases of the server.
    pub(crate) elsewhere: Vec<HostedService>,
    pub(crate) conversations: Vec<Conversations>,
    pub(crate) pump_dialogs: Vec<PumpDialogs>,
    pub(crate) pump_pairs: Vec<PumpPair>,
    pub(crate) slot_dialogs: Vec<SlotDialogs>,
    pub(crate) targets: Vec<Target>,
    pub(crate) failed_returns: Vec<FailedReturn>,
    /// The transmission queue.
    pub(crate) held: Vec<Held>,
    pub(crate) kept: Vec<Kept>,
    pub(crate) dead_letters: Vec<Stored>,
    /// Whether `dead_letters` was asked for. If it is empty all the same, the login has none or cannot see them.
    pub(crate) counts_dead_letters: bool,
    /// The unsent messages from and to the login's own queues, if it sees only those.
    pub(crate) own_unsent: Option<Vec<Outgoing>>,
    pub(crate) rejections: Vec<Rejections>,
    pub(crate) unread_errors: Vec<parts::UnreadErrors>,
    pub(crate) due_retries: Vec<Stored>,
    /// The queues in `dead_letters` and `due_retries` for which a consumer is recorded.
    pub(crate) queues_with_consumer: Vec<String>,
    pub(crate) jobs: Vec<Jobs>,
    /// Empty for a login that may only count the jobs.
    pub(crate) job_failures: Vec<Failures>,
    pub(crate) stranded: Vec<Stranded>,
    pub(crate) blockers: Vec<Blocker>,
    /// One entry if the database has the pump.
    pub(crate) pumps: Vec<Pump>,
    pub(crate) outgoing: Vec<Outgoing>,
    /// The delayed messages that are due.
    pub(crate) overdue: Vec<Outgoing>,
    pub(crate) schedules: Vec<TroubledSchedule>,
    pub(crate) schedule_dialogs: Vec<ScheduleDialogs>,
    pub(crate) watches: Vec<WatchState>,
    pub(crate) watch_queues: Vec<WatchQueue>,
    pub(crate) installed: Vec<Installed>,
    pub(crate) inventory: Vec<parts::InventoryItem>,
    pub(crate) indexes: Vec<Index>,
    pub(crate) controllers: Vec<Controller>,
    /// `None` if unread messages were not counted, as in snapshots of earlier versions.
    pub(crate) backlogs: Option<Vec<Backlog>>,
    pub(crate) sessions: Vec<Session>,
    pub(crate) queue_sessions: Vec<QueueSession>,
    pub(crate) notifications: Vec<Notification>,
    pub(crate) bindings: Vec<Binding>,
    pub(crate) certificates: Vec<Certificate>,
    pub(crate) principals: Vec<Principal>,
    pub(crate) memberships: Vec<Membership>,
    pub(crate) permissions: Vec<Permission>,
    pub(crate) procedures: Vec<Procedure>,
    pub(crate) priorities: Vec<Priority>,
    pub(crate) waits: Vec<Wait>,
    /// The one conversation that was asked for.
    pub(crate) conversation: Option<Conversation>,
    /// The parts that could not be read, each with the server's error.
    pub(crate) unread: Vec<Unread>,
}

impl Snapshot {
    /// The jobs of a queue, whose name is quoted. `None` if the login may not count them.
    pub(crate) fn jobs_of(&self, queue: &str) -> Option<Jobs> {
        let found = self.jobs.iter().find(|it| it.queue.to_lowercase() == queue.to_lowercase());
        self.unread.iter().all(|it| it.part != "jobs").then(|| found.cloned().unwrap_or_default())
    }

    /// The dead letters of all queues, and whether that is certainly all of them.
    pub(crate) fn dead_letter_total(&self) -> (i64, bool) {
        let total: i64 = self.dead_letters.iter().map(|it| it.count).sum();
        (total, total != FORMER_DEAD_LETTER_LIMIT)
    }

    /// Whether the login sees all queues. A DENY can hide one despite VIEW DEFINITION, but its services still refer to it.
    pub(crate) fn sees_all_queues(&self) -> bool {
        let is_read = self.unread.iter().all(|it| it.part != "queues" && it.part != "services");
        let ids: BTreeSet<i32> = self.queues.iter().map(|queue| queue.id).collect();
        let mut of_users = self.services.iter().filter(|it| it.id >= FIRST_USER_ID);
        self.server.sees_definitions && is_read && of_users.all(|it| ids.contains(&it.queue))
    }

    /// Whether the queue with this quoted name is known not to exist. Only the server knows whether case matters.
    pub(crate) fn lacks_queue(&self, quoted: &str) -> bool {
        let name = quoted.to_lowercase();
        let is_unseen = self.stranded.iter().any(|it| it.queue == quoted)
            || self.queues.iter().all(|it| it.quoted().to_lowercase() != name);
        is_unseen && !self.queues.is_empty() && self.sees_all_queues()
    }

    /// `dbo.mail_queue` for `mail`, if no queue and no stored row has that name.
    pub(crate) fn queue_for_short_name(&self, name: &str) -> Option<&Queue> {
        let suffix = format!(".[{}]", name.to_lowercase());
        let stored = self.jobs.iter().map(|it| &it.queue).chain(self.stranded.iter().map(|it| &it.queue));
        let mut known = self.queues.iter().map(Queue::quoted).chain(stored.cloned());
        if !JobNames::is_valid(name) || known.any(|queue| queue.to_lowercase().ends_with(&suffix)) {
            return None;
        }

        let full = JobNames::of(name).queue;
        self.queues.iter().find(|it| it.schema == JobNames::SCHEMA && it.name.eq_ignore_ascii_case(&full))
    }

    /// The database it was taken in.
    #[must_use]
    pub fn database(&self) -> &str {
        &self.server.database
    }

    /// The live monitor of a queue.
    pub(crate) fn monitor(&self, queue: i32) -> Option<&Monitor> {
        self.live_monitors().find(|it| it.queue == queue)
    }

    /// Whether a queue is empty although its monitor waits for a reader. A message that arrives between the reads of the
    /// depth and of the monitor looks the same, so such a queue must be read again.
    pub(crate) fn is_notified_and_empty(&self, queue: &Queue) -> bool {
        let waits_for_reader = |it: &Monitor| it.state == "NOTIFIED" && it.tasks == 0 && it.waiting == 0;
        queue.depth == Some(0) && self.monitor(queue.id).is_some_and(waits_for_reader)
    }

    /// The monitors that are not DROPPED.
    pub(crate) fn live_monitors(&self) -> impl DoubleEndedIterator<Item = &Monitor> {
        self.monitors.iter().filter(|it| it.state != DROPPED_MONITOR)
    }

    /// The queue that wakes the pump of `ssbroker.send` and of the watches.
    pub(crate) fn pump_queue(&self) -> Option<&Queue> {
        self.queues.iter().find(|queue| queue.schema == "ssbroker_internal" && queue.name == "pump_queue")
    }

    /// The queue of a service.
    pub(crate) fn queue_of(&self, service: i32) -> Option<&Queue> {
        let service = self.services.iter().find(|it| it.id == service)?;
        self.queues.iter().find(|queue| queue.id == service.queue)
    }

    /// How many Error messages the pump keeps in a queue for a late reader.
    pub(crate) fn kept_errors(&self, queue: i32) -> i64 {
        let is_on_queue = |service| self.services.iter().any(|it| it.id == service && it.queue == queue);
        self.unread_errors.iter().filter(|it| is_on_queue(it.service)).map(|it| it.count).sum()
    }

    /// Whether the login receives from some queues, and is neither an owner nor a monitor.
    pub(crate) fn is_of_a_team(&self) -> bool {
        let receives = self.queues.iter().any(|it| !it.is_shipped && it.can_receive);
        receives && !self.server.is_owner && !self.server.reads_pump_state
    }

    /// The conversation that was asked for, if it is there.
    pub(crate) fn conversation(&self) -> Option<&Conversation> {
        self.conversation.as_ref()
    }

    /// Whether the database has a service of this name that the login sees.
    pub(crate) fn has_service(&self, name: &str) -> bool {
        self.services.iter().any(|service| service.name == name)
    }

    /// The databases of the server that have a service of this name.
    pub(crate) fn databases_with(&self, service: &str) -> Vec<&str> {
        let has = |database: &&Database| {
            let here = database.name == self.server.database && self.has_service(service);
            here || self.elsewhere.iter().any(|it| it.database == database.id && it.service == service)
        };
        self.databases.iter().filter(has).map(|database| database.name.as_str()).collect()
    }

    /// The snapshot as JSON, for a file.
    ///
    /// # Errors
    /// None in practice: everything in it can be written.
    pub fn to_json(&self) -> Result<String> {
        serde_json::to_string_pretty(self).map_err(|error| unreadable("a snapshot cannot be written", &error))
    }

    /// Reads what [`to_json`](Self::to_json) wrote, also in an earlier version.
    ///
    /// # Errors
    /// [`ErrorKind::Config`] for other text, and for the format of a later version.
    pub fn from_json(text: &str) -> Result<Self> {
        let read: Self = serde_json::from_str(text)
            .map_err(|error| unreadable("this is not a doctor snapshot", &error))?;
        match read.ssbroker_snapshot {
            0 => Err(Error::new(ErrorKind::Config, "this is JSON, but not a doctor snapshot")),
            FORM => Ok(read),
            later => Err(Error::new(
                ErrorKind::Config,
                format!(
                    "the snapshot has format {later}, and this version reads {FORM}: use a newer ssbroker"
                ),
            )),
        }
    }
}

fn unreadable(what: &str, error: &serde_json::Error) -> Error {
    Error::new(ErrorKind::Config, format!("{what}: {error}"))
}
