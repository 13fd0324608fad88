//! Sessions: their login, current database, settings and security context.
//!
//! A session needs no socket: activated procedures have one too.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use uuid::Uuid;

use super::activity::Activity;
use super::core::Core;
use super::statement::{Call, Wait, WaitOn};
use super::tx::Principal;
use crate::engine::broker::hooks;
use crate::engine::errors;
use crate::engine::security::principals;
use crate::engine::state::DatabaseState;
use crate::engine::state::definitions::{Secret, UserAccess};
use crate::engine::state::ids::{DatabaseId, LoginId, SessionId, TxnId};
use crate::error::SqlError;
use crate::request::IsolationLevel;
use crate::value::Timestamp;

/// First `@@SPID` of user sessions; lower ones belong to the server.
const FIRST_SPID: i16 = 51;

/// The login details of a new session.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct LoginInfo {
    /// The login, verified before.
    pub login: LoginId,
    /// Database asked for; `None` means the login's default.
    pub database: Option<String>,
    /// Host name of the client.
    pub host: String,
    /// Name of the client program.
    pub application: String,
}

/// A session as views and functions show it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct SessionInfo {
    /// `@@SPID`
    pub spid: i16,
    /// The login it was opened with (`ORIGINAL_LOGIN()`).
    pub login: LoginId,
    /// That login's name.
    pub login_name: Arc<str>,
    /// The current database.
    pub database: DatabaseId,
    /// `SET LOCK_TIMEOUT`; `None` waits without limit.
    pub lock_timeout: Option<Duration>,
    /// Transaction isolation level.
    pub isolation: IsolationLevel,
    /// `HOST_NAME()`
    pub host: Arc<str>,
    /// `APP_NAME()`
    pub application: Arc<str>,
    /// When it was opened.
    pub login_time: Timestamp,
}

/// The SET options that choose a deadlock victim, or that the views of sessions and requests show.
#[derive(Debug, Clone, Copy)]
pub(crate) struct SessionSettings {
    pub(crate) deadlock_priority: i8,
    pub(crate) date_format: &'static str,
    pub(crate) date_first: u8,
    /// `@@OPTIONS`
    pub(crate) options: i32,
}

impl Default for SessionSettings {
    fn default() -> SessionSettings {
        SessionSettings { deadlock_priority: 0, date_format: "mdy", date_first: 7, options: 5496 }
    }
}

/// An abort that was decided while the session was not running.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::engine) enum PendingAbort {
    /// Its transaction lost a deadlock.
    DeadlockVictim,
    /// It was killed. Every further call fails with 596.
    Killed,
}

/// A session and what the engine remembers for it.
#[derive(Debug)]
pub(in crate::engine) struct Session {
    pub(in crate::engine) info: SessionInfo,
    /// The password that it logged in with, which a reset checks again.
    password: Secret,
    pub(in crate::engine) trancount: i32,
    /// What `trancount` was when the transaction lost a deadlock.
    pub(in crate::engine) lost_trancount: i32,
    /// The explicit transaction, or the autocommit one of a blocked statement.
    pub(in crate::engine) transaction: Option<TxnId>,
    pub(in crate::engine) wait: Option<Wait>,
    pub(in crate::engine) pending_abort: Option<PendingAbort>,
    /// The owner id for the application locks that the session itself holds.
    pub(super) lock_owner: Option<TxnId>,
    /// Master keys it has opened, by their guids.
    pub(in crate::engine) open_keys: BTreeSet<Uuid>,
    /// The stack of security contexts. The first is the session's own, and the last is in effect.
    pub(super) contexts: Vec<Principal>,
    /// Its current activity, which the session records itself.
    pub(in crate::engine) activity: Arc<Activity>,
    /// Its SET options.
    pub(super) settings: SessionSettings,
}

impl Session {
    /// The session's current security context.
    pub(in crate::engine) fn principal(&self) -> Principal {
        *self.contexts.last().expect("the first context is never popped")
    }
}

impl Core {
    /// Opens a session for a verified login.
    ///
    /// # Errors
    /// 4060 when the database does not exist or cannot be entered by this login.
    pub(crate) fn open_session(&mut self, login: &LoginInfo, now: Timestamp) -> Result<SessionId, SqlError> {
        let Some(known) = self.state.logins.get(login.login).cloned() else {
            return Err(errors::login_failed(""));
        };

        let name =
            login.database.as_deref().filter(|name| !name.is_empty()).unwrap_or(&known.default_database);
        let database = self.state.database_by_name(name).ok_or_else(|| errors::cannot_open_database(name))?;
        let database = database.def.id;
        self.require_readable(database)?;
        let principal = self
            .enter(Some(known.id), &known.name, database, None)
            .map_err(|_| errors::cannot_open_database(name))?;

        let id = self.new_session_id();
        let info = SessionInfo {
            spid: self.free_spid(),
            login: known.id,
            login_name: Arc::clone(&known.name),
            database,
            lock_timeout: None,
            isolation: IsolationLevel::ReadCommitted,
            host: login.host.as_str().into(),
            application: login.application.as_str().into(),
            login_time: now,
        };

        let contexts = vec![principal];
        let session = Session {
            info,
            password: known.password.clone(),
            trancount: 0,
            lost_trancount: 0,
            transaction: None,
            wait: None,
            pending_abort: None,
            lock_owner: None,
            open_keys: BTreeSet::new(),
            contexts,
            activity: Arc::default(),
            settings: SessionSettings::default(),
        };
        self.sessions.insert(id, session);
        Ok(id)
    }

    /// Checks a login's password.
    ///
    /// # Errors
    /// 18456 for any failure.
    pub(crate) fn verify_login(&self, user: &str, password: &str) -> Result<LoginId, SqlError> {
        let login = self.state.logins.find(&crate::engine::state::ids::FoldedName::new(user));
        let login = login.filter(|login| login.password.matches(password) && !login.disabled);
        login.map(|login| login.id).ok_or_else(|| errors::login_failed(user))
    }

    /// Ends a session. Its open transaction is rolled back, which counts for poison message handling (U-35).
    pub(crate) fn close_session(&mut self, session: SessionId, now: Timestamp) {
        self.abandon_transaction(&Call { session, now });
        self.release_session_locks(session);
        self.drop_temporary_tables(session, now);
        let Some(closed) = self.sessions.remove(&session) else { return };
        self.wake_waiting(&WaitOn::DatabaseInUse(closed.info.database));
        self.collect_wakes();
    }

    /// Resets a session for its next user: rolls back unless `keep_transaction`, and restores the settings and the
    /// database it was opened in. As SQL Server is documented to do, it keeps the isolation level, and ends a session
    /// that impersonates a user or could not log in again.
    ///
    /// # Errors
    /// 596 when it was killed or impersonates a user; 18456 when its login was disabled or dropped, or has another
    /// password; 4060 when its database cannot be entered any more.
    pub(crate) fn reset_session(
        &mut self,
        call: &Call,
        home: DatabaseId,
        keep_transaction: bool,
    ) -> Result<(), SqlError> {
        self.raise_pending_abort(call)?;
        let principal = self.log_in_again(call.session, home).inspect_err(|_| {
            self.kill_session(call.session, call.now);
            self.collect_wakes();
        })?;

        if keep_transaction {
            self.cancel_wait(call.session);
        } else {
            self.abandon_transaction(call);
        }
        self.release_session_locks(call.session);
        self.drop_temporary_tables(call.session, call.now);
        let session = self.session_mut(call.session);
        session.open_keys.clear();
        session.info.lock_timeout = None;
        session.settings = SessionSettings::default();
        self.move_to(call.session, principal);
        Ok(())
    }

    /// Repeats the checks of a session's login, and returns its principal in the database `home`.
    fn log_in_again(&self, id: SessionId, home: DatabaseId) -> Result<Principal, SqlError> {
        let session = self.sessions.get(&id).filter(|_| self.context_depth(id) == 0);
        let Session { info, password, .. } = session.ok_or_else(errors::killed)?;

        let login = self.state.logins.get(info.login);
        if login.is_none_or(|login| login.disabled || !login.password.is_same_as(password)) {
            return Err(errors::login_failed(&info.login_name));
        }
        self.enter(Some(info.login), &info.login_name, home, Some(id))
            .map_err(|_| errors::cannot_open_database(&self.database_name(home)))
    }

    /// A session that is open.
    pub(crate) fn session(&self, id: SessionId) -> &SessionInfo {
        &self.sessions.get(&id).expect("the owner of a session closes it last").info
    }

    /// The record in which an open session tracks its activity.
    pub(crate) fn activity(&self, id: SessionId) -> Arc<Activity> {
        Arc::clone(&self.sessions.get(&id).expect("the owner of a session closes it last").activity)
    }

    /// All open sessions in order of their opening.
    pub(crate) fn sessions(&self) -> impl Iterator<Item = (SessionId, &SessionInfo)> {
        self.sessions.iter().map(|(id, session)| (*id, &session.info))
    }

    /// Whether the session was killed: its connection is to be closed.
    pub(crate) fn is_killed(&self, session: SessionId) -> bool {
        self.sessions.get(&session).is_some_and(|session| session.pending_abort == Some(PendingAbort::Killed))
    }

    /// The session's current security context.
    pub(crate) fn principal(&self, session: SessionId) -> Principal {
        self.sessions.get(&session).expect("the owner of a session closes it last").principal()
    }

    /// `SET LOCK_TIMEOUT`; `None` waits without limit.
    pub(crate) fn set_lock_timeout(&mut self, session: SessionId, timeout: Option<Duration>) {
        self.session_mut(session).info.lock_timeout = timeout;
    }

    /// The other SET options.
    pub(crate) fn set_settings(&mut self, session: SessionId, settings: SessionSettings) {
        self.session_mut(session).settings = settings;
    }

    /// `SET TRANSACTION ISOLATION LEVEL`
    pub(crate) fn set_isolation(&mut self, session: SessionId, isolation: IsolationLevel) {
        self.session_mut(session).info.isolation = isolation;
    }

    /// USE: switches to another database and returns its exact name.
    ///
    /// # Errors
    /// 911 when it does not exist; 916 when the principal has no user there; 924 when it is in single-user mode and in
    /// use.
    pub(crate) fn use_database(&mut self, call: &Call, name: &str) -> Result<Arc<str>, SqlError> {
        self.raise_pending_abort(call)?;
        let found = self.state.database_by_name(name).ok_or_else(|| errors::no_database(name))?;
        let database = found.def.id;
        let exact = Arc::clone(&found.def.name);
        self.require_readable(database)?;
        let session = self.session_mut(call.session);
        let own = session.principal();
        if own.database == database {
            return Ok(exact);
        }
        let login = own.login.filter(|_| !own.confined);
        let login_name = Arc::clone(&session.info.login_name);
        let principal = self.enter(login, &login_name, database, Some(call.session))?;
        self.move_to(call.session, principal);
        Ok(exact)
    }

    /// Ends another session by its `@@SPID`.
    ///
    /// # Errors
    /// 6104 for the caller's own session; 6106 when there is no such session; 15247 unless the caller is a sysadmin.
    pub(crate) fn kill(&mut self, call: &Call, spid: i16) -> Result<(), SqlError> {
        self.raise_pending_abort(call)?;
        if !principals::is_sysadmin(&self.state, &self.principal(call.session)) {
            return Err(errors::action_denied());
        }
        let found = self.sessions.iter().find(|(_, session)| session.info.spid == spid).map(|(id, _)| *id);
        match found {
            Some(own) if own == call.session => Err(errors::cannot_kill_self()),
            Some(other) => {
                self.kill_session(other, call.now);
                self.collect_wakes();
                Ok(())
            }
            None => Err(errors::no_process(spid)),
        }
    }

    /// Rolls a session back and makes its further calls fail with 596. It no longer counts as being in its database.
    pub(in crate::engine) fn kill_session(&mut self, session: SessionId, now: Timestamp) {
        self.abandon_transaction(&Call { session, now });
        self.release_session_locks(session);
        hooks::cancel_queue_wait(self, session);
        let Some(killed) = self.sessions.get_mut(&session) else { return };
        killed.pending_abort = Some(PendingAbort::Killed);
        let database = killed.info.database;
        self.wake(session);
        self.wake_waiting(&WaitOn::DatabaseInUse(database));
    }

    /// The sessions in a database that have not been killed, apart from `except`.
    pub(in crate::engine) fn others_in(&self, database: DatabaseId, except: SessionId) -> Vec<SessionId> {
        let here = self.sessions.iter().filter(|(id, session)| {
            session.info.database == database
                && **id != except
                && session.pending_abort != Some(PendingAbort::Killed)
        });
        here.map(|(id, _)| *id).collect()
    }

    pub(in crate::engine) fn session_mut(&mut self, session: SessionId) -> &mut Session {
        self.sessions.get_mut(&session).expect("the owner of a session closes it last")
    }

    /// The principal that a login maps to in a database, if the login has access.
    fn enter(
        &self,
        login: Option<LoginId>,
        login_name: &str,
        database: DatabaseId,
        session: Option<SessionId>,
    ) -> Result<Principal, SqlError> {
        let state = self.state.database(database).ok_or_else(|| errors::no_database(""))?;
        let denied = || errors::no_database_access(login_name, &state.def.name);
        let login = login.ok_or_else(denied)?;
        let user = principals::user_of_login(&self.state, database, login).ok_or_else(denied)?;
        let principal = Principal { login: Some(login), database, user, confined: false };
        self.check_user_access(state, &principal, session)?;
        Ok(principal)
    }

    fn check_user_access(
        &self,
        database: &DatabaseState,
        principal: &Principal,
        session: Option<SessionId>,
    ) -> Result<(), SqlError> {
        let id = database.def.id;
        match database.def.user_access {
            UserAccess::Multi => Ok(()),
            UserAccess::Single if self.others_in(id, session.unwrap_or(SessionId::SYSTEM)).is_empty() => {
                Ok(())
            }
            UserAccess::Single => Err(errors::single_user(&database.def.name)),
            UserAccess::Restricted if principals::is_db_owner(&self.state, principal) => Ok(()),
            UserAccess::Restricted => Err(errors::no_database_access("", &database.def.name)),
        }
    }

    fn move_to(&mut self, session: SessionId, principal: Principal) {
        let entry = self.session_mut(session);
        let left = entry.info.database;
        entry.info.database = principal.database;
        if let Some(context) = entry.contexts.last_mut() {
            *context = principal;
        }
        self.wake_waiting(&WaitOn::DatabaseInUse(left));
    }

    pub(super) fn database_name(&self, database: DatabaseId) -> String {
        self.state.database(database).map_or_else(String::new, |database| database.def.name.to_string())
    }

    fn free_spid(&self) -> i16 {
        let taken: std::collections::BTreeSet<i16> = self.sessions.values().map(|it| it.info.spid).collect();
        (FIRST_SPID..i16::MAX).find(|spid| !taken.contains(spid)).unwrap_or(i16::MAX)
    }
}

#[cfg(test)]
#[path = "sessions_tests.rs"]
mod tests;
