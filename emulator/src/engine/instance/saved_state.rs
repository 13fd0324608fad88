//! A copy of everything that is committed, to which a test can reset the instance.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::conditions::Conditions;
use super::core::Core;
use super::sessions::Session;
use super::statement::Call;
use crate::engine::broker::runtime_state::BrokerState;
use crate::engine::errors;
use crate::engine::security::certificates::CertificateFiles;
use crate::engine::security::master_keys::KeyBackups;
use crate::engine::security::principals;
use crate::engine::state::State;
use crate::engine::state::ids::SessionId;
use crate::error::SqlError;
use crate::value::Timestamp;

/// The state at one moment. Rows, messages and definitions are shared with the running state, not copied.
#[derive(Default)]
pub(super) struct SavedState {
    state: State,
    broker: BrokerState,
    conditions: Conditions,
    key_backups: KeyBackups,
    certificate_files: CertificateFiles,
}

impl Core {
    /// Saves the state for [`reset`](Core::reset). Sessions with uncommitted changes are ended first.
    pub(crate) fn save_state(&mut self, now: Timestamp) {
        self.kill_where(now, |core, id, _| core.has_changes(id));
        let mut broker = BrokerState::default();
        broker.copy_stored_parts(&self.broker);
        *self.saved = SavedState {
            state: self.state.without_temporary_tables(),
            broker,
            conditions: self.conditions.clone(),
            key_backups: self.key_backups.clone(),
            certificate_files: self.certificate_files.clone(),
        };
    }

    /// Restores the saved state. It ends the sessions whose work would refer to the old state: activated procedures,
    /// and transactions other than the caller's that have changed, locked or waited for anything. It also ends the
    /// sessions whose login, database or user is gone.
    pub(crate) fn reset(&mut self, caller: Option<SessionId>, now: Timestamp) {
        let activated: BTreeSet<i16> = self.activated_tasks().iter().map(|task| task.spid).collect();
        let lock_owners: BTreeSet<_> = self.locks.list().into_iter().map(|(owner, ..)| owner).collect();
        self.kill_where(now, |core, id, session| {
            let has_locks = session.transaction.is_some_and(|it| lock_owners.contains(&it));
            let is_busy = has_locks || session.wait.is_some() || core.has_changes(id);
            let is_orphaned = identity(&core.state, session) != identity(&core.saved.state, session);
            is_orphaned || (Some(id) != caller && (is_busy || activated.contains(&session.info.spid)))
        });
        self.state.replace(self.saved.state.clone());
        self.broker.copy_stored_parts(&self.saved.broker);
        self.conditions = self.saved.conditions.clone();
        self.key_backups = self.saved.key_backups.clone();
        self.certificate_files = self.saved.certificate_files.clone();
        self.settle(&Call { session: SessionId::SYSTEM, now }, true);
    }

    /// Whether the session has uncommitted changes.
    pub(crate) fn has_changes(&self, session: SessionId) -> bool {
        let transaction = self.sessions.get(&session).and_then(|it| self.transactions.get(&it.transaction?));
        transaction.is_some_and(|it| it.log.cost() > 0)
    }

    /// Fails with 15247 unless the session acts as a member of sysadmin.
    pub(crate) fn require_sysadmin(&mut self, call: &Call) -> Result<(), SqlError> {
        self.raise_pending_abort(call)?;
        let is_sysadmin = principals::is_sysadmin(&self.state, &self.principal(call.session));
        if is_sysadmin { Ok(()) } else { Err(errors::action_denied()) }
    }

    fn kill_where(&mut self, now: Timestamp, is_doomed: impl Fn(&Core, SessionId, &Session) -> bool) {
        let doomed = self.sessions.iter().filter(|(id, session)| is_doomed(self, **id, session));
        for session in doomed.map(|(id, _)| *id).collect::<Vec<_>>() {
            self.kill_session(session, now);
        }
    }
}

/// The names of a session's login, database and user in `state`.
fn identity(state: &State, session: &Session) -> [Option<Arc<str>>; 3] {
    let principal = session.principal();
    let database = state.database(principal.database);
    let user = database.and_then(|it| it.users.get(principal.user));
    let login = state.logins.get(session.info.login);
    [login.map(|it| &it.name), database.map(|it| &it.def.name), user.map(|it| &it.name)].map(|it| it.cloned())
}
