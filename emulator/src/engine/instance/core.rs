//! The whole instance: its components, and which blocked sessions can continue.
//!
//! Everything runs synchronously under the one lock that the caller holds around [`Core`].

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use foldhash::HashMap;

use super::conditions::Conditions;
use super::locks::{LockManager, LockMode, Resource};
use super::saved_state::SavedState;
use super::sessions::{PendingAbort, Session};
use super::statement::{Call, WaitOn};
use super::system_objects;
use super::transaction::Transaction;
use super::wait_statistics::WaitStatistics;
use super::work::WorkCounters;
use crate::engine::broker::runtime_state::BrokerState;
use crate::engine::errors;
use crate::engine::security::certificates::CertificateFiles;
use crate::engine::security::master_keys::KeyBackups;
use crate::engine::state::State;
use crate::engine::state::definitions::Secret;
use crate::engine::state::ids::{DatabaseId, IdSource, SessionId, TxnId};
use crate::error::SqlError;
use crate::size_limit::SizeLimit;
use crate::value::Timestamp;

/// Settings of an instance.
#[derive(Debug, Clone)]
pub struct CoreOptions {
    /// `@@SERVERNAME`, also in event messages.
    pub server_name: String,
    /// Password of `sa`; without one that login is disabled.
    pub sa_password: Option<Secret>,
    /// How long the closed target of a local dialog is kept (U-50).
    pub endpoint_retention: Duration,
    /// How long a queue monitor stays NOTIFIED without a RECEIVE; `None` is forever (U-20).
    pub notified_timeout: Option<Duration>,
}

impl Default for CoreOptions {
    fn default() -> CoreOptions {
        CoreOptions {
            server_name: "SSBROKER".to_string(),
            sa_password: None,
            endpoint_retention: Duration::from_secs(30 * 60),
            notified_timeout: None,
        }
    }
}

/// A lock as `sys.dm_tran_locks` shows it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct LockInfo {
    /// The session that holds or requests it.
    pub session: SessionId,
    /// What is locked.
    pub resource: Resource,
    /// Mode held or asked for.
    pub mode: LockMode,
    /// `true` if the lock is held, `false` if it is being waited for.
    pub granted: bool,
}

/// The whole instance.
pub(crate) struct Core {
    pub(in crate::engine) options: CoreOptions,
    pub(crate) size_limit: SizeLimit,
    pub(crate) conditions: Conditions,
    /// Whether the instance's packets are carried to other servers.
    pub(crate) has_network: bool,
    pub(in crate::engine) state: State,
    pub(in crate::engine) ids: Box<dyn IdSource + Send>,
    pub(in crate::engine) locks: LockManager,
    pub(in crate::engine) sessions: BTreeMap<SessionId, Session>,
    /// Open transactions, except for that of the running statement.
    pub(in crate::engine) transactions: HashMap<TxnId, Transaction>,
    pub(in crate::engine) broker: BrokerState,
    /// What BACKUP MASTER KEY has written.
    pub(in crate::engine) key_backups: KeyBackups,
    /// What BACKUP CERTIFICATE has written.
    pub(in crate::engine) certificate_files: CertificateFiles,
    /// Sessions that must retry their operation.
    pub(super) wakes: BTreeSet<SessionId>,
    pub(super) wait_statistics: WaitStatistics,
    /// By the name of the application.
    pub(super) work: HashMap<Arc<str>, WorkCounters>,
    /// The state that a reset restores.
    pub(super) saved: Box<SavedState>,
    last_session: u64,
    last_transaction: u64,
}

impl Core {
    /// An instance with the databases master, tempdb, model and msdb and the login sa.
    pub(crate) fn new(options: CoreOptions, ids: Box<dyn IdSource + Send>, now: Timestamp) -> Core {
        let mut core = Core {
            options,
            size_limit: SizeLimit::DEFAULT,
            conditions: Conditions::default(),
            has_network: false,
            state: State::default(),
            ids,
            locks: LockManager::default(),
            sessions: BTreeMap::new(),
            transactions: HashMap::default(),
            broker: BrokerState::default(),
            key_backups: KeyBackups::default(),
            certificate_files: CertificateFiles::default(),
            wakes: BTreeSet::new(),
            wait_statistics: WaitStatistics::default(),
            work: HashMap::default(),
            saved: Box::default(),
            last_session: 0,
            last_transaction: 0,
        };
        system_objects::create_instance(&mut core, now);
        core
    }

    /// Returns the sessions whose wait may be over. The caller must notify them after calling any method of this type.
    /// Each then retries its operation.
    pub(crate) fn take_wakes(&mut self) -> Vec<SessionId> {
        self.collect_wakes();
        if self.wakes.is_empty() {
            return Vec::new();
        }
        std::mem::take(&mut self.wakes).into_iter().collect()
    }

    /// Read access to the instance's stored state.
    pub(crate) fn state(&self) -> &State {
        &self.state
    }

    /// The settings.
    pub(crate) fn options(&self) -> &CoreOptions {
        &self.options
    }

    /// Fails with 976 if the fault plan has made the database unreadable.
    pub(crate) fn require_readable(&self, database: DatabaseId) -> Result<(), SqlError> {
        let unreadable =
            self.state.database(database).filter(|_| self.conditions.unreadable.contains(&database));
        unreadable.map_or(Ok(()), |database| Err(errors::unreadable_replica(&database.def.name)))
    }

    /// Marks a session to retry its operation.
    pub(in crate::engine) fn wake(&mut self, session: SessionId) {
        self.wakes.insert(session);
    }

    /// Wakes the sessions that wait for something of this kind.
    pub(super) fn wake_waiting(&mut self, on: &WaitOn) {
        let waiting =
            self.sessions.iter().filter(|(_, it)| it.wait.as_ref().is_some_and(|wait| wait.on == *on));
        self.wakes.extend(waiting.map(|(id, _)| *id));
    }

    /// Marks a transaction as a deadlock victim and wakes its session, which rolls it back when it next runs.
    pub(super) fn condemn(&mut self, victim: TxnId) {
        self.locks.cancel_wait(victim);
        let Some(session) = self.transactions.get(&victim).map(|it| it.session) else { return };
        if let Some(entry) = self.sessions.get_mut(&session) {
            entry.pending_abort = Some(PendingAbort::DeadlockVictim);
        }
        self.wakes.insert(session);
    }

    /// Whether the session was killed or chosen as a deadlock victim while it was not running. Its next statement
    /// reports that.
    pub(crate) fn has_pending_abort(&self, session: SessionId) -> bool {
        self.sessions.get(&session).is_some_and(|session| session.pending_abort.is_some())
    }

    /// Returns the error for an abort that was decided while the session was not running.
    pub(super) fn raise_pending_abort(&mut self, call: &Call) -> Result<(), SqlError> {
        let Some(session) = self.sessions.get_mut(&call.session) else { return Ok(()) };
        let Some(pending_abort) = session.pending_abort else { return Ok(()) };
        if pending_abort == PendingAbort::DeadlockVictim {
            session.pending_abort = None;
            session.lost_trancount = session.trancount;
        }
        let spid = session.info.spid;
        self.abandon_transaction(call);
        self.collect_wakes();
        Err(match pending_abort {
            PendingAbort::DeadlockVictim => errors::deadlock_victim(spid),
            PendingAbort::Killed => errors::killed(),
        })
    }

    pub(super) fn new_transaction(&mut self, call: &Call, explicit: bool) -> Transaction {
        self.last_transaction += 1;
        Transaction::new(TxnId(self.last_transaction), call.session, explicit)
    }

    /// Allocates an owner id for the locks that a session itself holds.
    pub(super) fn new_lock_owner(&mut self) -> TxnId {
        self.last_transaction += 1;
        TxnId(self.last_transaction)
    }

    pub(super) fn new_session_id(&mut self) -> SessionId {
        self.last_session += 1;
        SessionId(self.last_session)
    }

    /// The session that a lock owner id belongs to.
    pub(super) fn session_of(&self, owner: TxnId) -> Option<SessionId> {
        let own = self.sessions.iter().find(|(_, session)| session.lock_owner == Some(owner));
        self.transactions.get(&owner).map(|it| it.session).or(own.map(|(id, _)| *id))
    }

    /// Turns granted locks into wakes.
    pub(in crate::engine) fn collect_wakes(&mut self) {
        for owner in self.locks.take_woken() {
            if let Some(transaction) = self.transactions.get(&owner) {
                self.wakes.insert(transaction.session);
            }
        }
    }
}

#[cfg(test)]
#[path = "core_tests.rs"]
mod tests;
