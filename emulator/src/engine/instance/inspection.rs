//! Data for system views beyond the stored state: monitors, sessions, and who may see them.

use std::collections::BTreeSet;
use std::time::Duration;

use super::activity::Request;
use super::conditions::Conditions;
use super::core::{Core, LockInfo};
use super::locks::{LockMode, Resource};
use super::sessions::{Session, SessionInfo};
use super::statement::WaitOn;
use super::tx::Tx;
use super::wait_statistics::WaitCount;
use crate::engine::broker::activation::{MonitorRow, TaskRow};
use crate::engine::security::principals;
use crate::engine::state::definitions::User;
use crate::engine::state::ids::{DatabaseId, ObjectId, PrincipalId, SessionId, TxnId};
use crate::error::SqlError;
use crate::value::Timestamp;

/// A running request as views show it.
#[derive(Debug, Clone)]
pub(crate) struct RequestRow {
    /// The session that runs it.
    pub session: SessionId,
    /// That session.
    pub info: SessionInfo,
    /// The user it runs as.
    pub user: PrincipalId,
    /// What it is doing.
    pub request: Request,
    /// `@@TRANCOUNT`
    pub trancount: i32,
    /// Number of its transaction; 0 without one.
    pub transaction: i64,
    /// What it waits for.
    pub wait: Option<WaitRow>,
    /// `@@SPID` of the blocking session.
    pub blocked_by: Option<i16>,
}

/// What a request waits for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct WaitRow {
    /// The type of the wait, as `sys.dm_os_wait_stats` has it.
    pub kind: String,
    /// The name of the resource waited for, if it has one.
    pub resource: String,
}

/// An explicit transaction as views show it.
#[derive(Debug, Clone)]
pub(crate) struct OpenTransaction {
    pub(crate) id: i64,
    /// `@@SPID` of its session.
    pub(crate) spid: i16,
    /// `@@TRANCOUNT`
    pub(crate) trancount: i32,
    /// The databases in which it has locked objects for writing, or else its session's database.
    pub(crate) databases: BTreeSet<DatabaseId>,
    /// When it first changed something.
    pub(crate) first_write: Option<Timestamp>,
}

impl Tx<'_> {
    /// The conditions that the fault plan simulates.
    pub(crate) fn conditions(&self) -> &Conditions {
        &self.core.conditions
    }

    /// Fails with 976 if the fault plan has made the database unreadable.
    pub(crate) fn require_readable(&self, database: DatabaseId) -> Result<(), SqlError> {
        self.core.require_readable(database)
    }

    /// The SET options of a session.
    pub(crate) fn settings_of(&self, session: SessionId) -> super::sessions::SessionSettings {
        self.core.sessions.get(&session).map(|it| it.settings).unwrap_or_default()
    }

    /// The explicit transactions that are open.
    pub(crate) fn open_transactions(&self) -> Vec<OpenTransaction> {
        let locks = self.core.locks.list();
        let row = |session: &Session| {
            let id = session.transaction.filter(|_| session.trancount > 0)?;
            // The calling session's transaction is not in the map of open transactions while it runs.
            let transaction = self.core.transactions.get(&id).unwrap_or(&self.transaction);
            let written = locks.iter().filter_map(|lock| match lock {
                (owner, Resource::Object(object), LockMode::IX | LockMode::X, true) if *owner == id => {
                    Some(object.database)
                }
                _ => None,
            });
            let mut databases: BTreeSet<DatabaseId> = written.collect();
            if databases.is_empty() {
                databases.insert(session.info.database);
            }
            Some(OpenTransaction {
                id: id.0 as i64,
                spid: session.info.spid,
                trancount: session.trancount,
                databases,
                first_write: transaction.first_write,
            })
        };
        self.core.sessions.values().filter_map(row).collect()
    }

    /// The queue monitors of all databases.
    pub(crate) fn monitors(&self) -> Vec<MonitorRow> {
        self.core.monitors()
    }

    /// The monitors of the queues with this id, across all databases.
    pub(crate) fn monitors_of(&self, queue: ObjectId) -> Vec<MonitorRow> {
        self.core.monitors_of(queue)
    }

    /// The activated procedures that are running.
    pub(crate) fn activated_tasks(&self) -> Vec<TaskRow> {
        self.core.activated_tasks()
    }

    /// The open sessions, each with its count of open transactions.
    pub(crate) fn sessions(&self) -> impl Iterator<Item = (SessionId, &SessionInfo, i32)> {
        self.core.sessions.iter().map(|(id, session)| (*id, &session.info, session.trancount))
    }

    /// Every lock held or waited for.
    pub(crate) fn locks(&self) -> Vec<LockInfo> {
        // The calling transaction is not in the map of open transactions while it runs.
        let session_of = |owner| match owner == self.transaction() {
            true => Some(self.call().session),
            false => self.core.session_of(owner),
        };
        let all = self.core.locks.list().into_iter();
        all.filter_map(|(owner, resource, mode, granted)| {
            Some(LockInfo { session: session_of(owner)?, resource, mode, granted })
        })
        .collect()
    }

    /// `@@SERVERNAME`
    pub(crate) fn server_name(&self) -> &str {
        &self.core.options().server_name
    }

    /// The request that a session is running.
    pub(crate) fn request_of(&self, session: SessionId) -> Option<Request> {
        self.core.sessions.get(&session)?.activity.current()
    }

    /// The requests that are running, in order of their sessions.
    pub(crate) fn requests(&self) -> Vec<RequestRow> {
        let locks = self.core.locks.list();
        let running = self.core.sessions.iter();
        running.filter_map(|(id, session)| self.request_row(*id, session, &locks)).collect()
    }

    fn request_row(&self, id: SessionId, session: &Session, locks: &[LockRow]) -> Option<RequestRow> {
        let request = session.activity.current()?;
        let wait = session.wait.as_ref().map(|wait| wait_row(&wait.on, session, locks));
        let sleeps = request.waiting_since.is_some() && wait.is_none() && id != self.call().session;
        let delayed = || WaitRow { kind: "WAITFOR".to_owned(), resource: String::new() };
        Some(RequestRow {
            session: id,
            info: session.info.clone(),
            user: session.principal().user,
            request,
            trancount: session.trancount,
            transaction: session.transaction.map_or(0, |transaction| transaction.0 as i64),
            wait: wait.or_else(|| sleeps.then(delayed)),
            blocked_by: self.blocker_of(session, locks),
        })
    }

    /// `@@SPID` of a session that holds the lock that `session` is waiting for.
    fn blocker_of(&self, session: &Session, locks: &[LockRow]) -> Option<i16> {
        let WaitOn::Lock(wanted) = &session.wait.as_ref()?.on else { return None };
        let holds = |(owner, resource, _, granted): &&LockRow| {
            *granted && resource == wanted && Some(*owner) != session.transaction
        };
        let (owner, ..) = locks.iter().find(holds)?;
        // The calling session's transaction is not in the map of open transactions while it runs.
        let asking = (*owner == self.transaction()).then_some(self.call().session);
        let holder = asking.or_else(|| self.core.session_of(*owner))?;
        self.core.sessions.get(&holder).map(|holder| holder.info.spid)
    }

    /// Wait statistics since the instance started.
    pub(crate) fn wait_counts(&self) -> Vec<(String, WaitCount)> {
        self.core.wait_statistics.all().map(|(kind, count)| (kind.to_owned(), count)).collect()
    }

    /// Whether the acting principal is a member of db_owner in that database.
    pub(crate) fn is_db_owner(&self, database: DatabaseId) -> bool {
        principals::is_member(self.state(), self.principal(), database, User::DB_OWNER)
    }
}

impl Core {
    /// Adds `took` to the statistics for the session's current wait type.
    pub(crate) fn count_wait(&mut self, session: SessionId, took: Duration) {
        let Some(session) = self.sessions.get(&session) else { return };
        if let Some(wait) = &session.wait {
            let kind = wait_row(&wait.on, session, &self.locks.list()).kind;
            self.wait_statistics.count(kind, took);
        }
    }
}

/// A lock held or waited for: its owner, resource and mode, and whether it is granted.
type LockRow = (TxnId, Resource, LockMode, bool);

fn wait_row(on: &WaitOn, session: &Session, locks: &[LockRow]) -> WaitRow {
    let (kind, resource) = match on {
        WaitOn::Queue(_) => ("BROKER_RECEIVE_WAITFOR".to_owned(), String::new()),
        WaitOn::DatabaseInUse(database) => ("LCK_M_X".to_owned(), format!("DATABASE: {}", database.0)),
        WaitOn::Lock(resource) => {
            let own = |(owner, wanted, _, granted): &&LockRow| {
                !granted && wanted == resource && Some(*owner) == session.transaction
            };
            let mode = locks.iter().find(own).map_or(LockMode::X, |(_, _, mode, _)| *mode);
            (format!("LCK_M_{}", mode.name()), resource.type_name().to_owned())
        }
    };
    WaitRow { kind, resource }
}
