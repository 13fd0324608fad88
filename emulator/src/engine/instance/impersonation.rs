//! A session's security context: EXECUTE AS, REVERT, and the users that activated procedures run as.

use std::sync::Arc;

use super::core::Core;
use super::statement::Call;
use super::tx::Principal;
use crate::engine::errors;
use crate::engine::security::principals;
use crate::engine::state::definitions::{Login, User};
use crate::engine::state::ids::SessionId;
use crate::error::SqlError;

impl Core {
    /// EXECUTE AS LOGIN: acts as another login until [`Core::revert`].
    ///
    /// # Errors
    /// 15406 when it does not exist, is disabled, or IMPERSONATE is missing.
    pub(crate) fn execute_as_login(&mut self, call: &Call, name: &str) -> Result<(), SqlError> {
        self.raise_pending_abort(call)?;
        let refused = || errors::cannot_impersonate("server", name);
        let login: Arc<Login> = self
            .state
            .logins
            .find(&crate::engine::state::ids::FoldedName::new(name))
            .cloned()
            .ok_or_else(refused)?;
        let own = self.principal(call.session);
        if !principals::may_impersonate_login(&self.state, &own, login.id) {
            return Err(refused());
        }
        let user = principals::user_of_login(&self.state, own.database, login.id).ok_or_else(refused)?;
        let principal = Principal { login: Some(login.id), database: own.database, user, confined: false };
        self.session_mut(call.session).contexts.push(principal);
        Ok(())
    }

    /// EXECUTE AS USER: acts as another user of the current database until [`Core::revert`].
    ///
    /// # Errors
    /// 15517 when it does not exist, is a role, is `dbo` without an owner, or IMPERSONATE is missing.
    pub(crate) fn execute_as_user(&mut self, call: &Call, name: &str) -> Result<(), SqlError> {
        self.raise_pending_abort(call)?;
        let own = self.principal(call.session);
        let refused = || errors::cannot_impersonate("database", name);
        let principal = principals::user_to_impersonate(&self.state, &own, name).ok_or_else(refused)?;
        if !principals::may_impersonate_user(&self.state, &own, principal.user) {
            return Err(refused());
        }
        self.require_owner(&principal)?;
        self.push_context(call.session, principal);
        Ok(())
    }

    /// Checks that an impersonated `dbo` has a login.
    ///
    /// # Errors
    /// 15517 if the database's owner is not a login of this server, as after a restore.
    pub(crate) fn require_owner(&self, principal: &Principal) -> Result<(), SqlError> {
        let is_dbo = principal.confined && principal.user == User::DBO;
        if is_dbo && principal.login.is_some_and(|login| self.state.logins.get(login).is_none()) {
            return Err(errors::cannot_impersonate("database", "dbo"));
        }
        Ok(())
    }

    /// EXECUTE AS CALLER: acts as the caller of the running module until [`Core::revert`]. A caller from
    /// another database becomes the user that its login has in the current one.
    ///
    /// # Errors
    /// 916 when the caller has no user in the current database.
    pub(crate) fn execute_as_caller(&mut self, call: &Call, caller: &Principal) -> Result<(), SqlError> {
        self.raise_pending_abort(call)?;
        let database = self.principal(call.session).database;
        let user = principals::user_in(&self.state, caller, database).ok_or_else(|| {
            let login = caller.login.and_then(|login| self.state.logins.get(login));
            errors::no_database_access(login.map_or("", |it| &it.name), &self.database_name(database))
        })?;
        self.session_mut(call.session).contexts.push(Principal { database, user, ..*caller });
        Ok(())
    }

    /// Impersonates a user without checking IMPERSONATE. This is for modules and activation with EXECUTE AS, where the
    /// permission was checked at creation.
    pub(crate) fn push_context(&mut self, session: SessionId, principal: Principal) {
        self.session_mut(session).contexts.push(Principal { confined: true, ..principal });
    }

    /// Ends the context of a module with EXECUTE AS. Unlike REVERT, that also returns to a caller in another
    /// database.
    ///
    /// # Errors
    /// An abort that is pending for the session.
    pub(crate) fn pop_context(&mut self, call: &Call) -> Result<(), SqlError> {
        self.raise_pending_abort(call)?;
        let contexts = &mut self.session_mut(call.session).contexts;
        if contexts.len() > 1 {
            contexts.pop();
        }
        Ok(())
    }

    /// How deep the impersonation is: 0 when the session acts as itself.
    pub(crate) fn context_depth(&self, session: SessionId) -> usize {
        self.sessions.get(&session).map_or(0, |session| session.contexts.len() - 1)
    }

    /// REVERT: ends the last impersonation; without one nothing happens.
    ///
    /// # Errors
    /// 15199 when the session has moved to another database since.
    pub(crate) fn revert(&mut self, call: &Call) -> Result<(), SqlError> {
        self.raise_pending_abort(call)?;
        let session = self.session_mut(call.session);
        let [.., outer, inner] = session.contexts.as_slice() else { return Ok(()) };
        let home = outer.database;
        if inner.database != home {
            return Err(errors::revert_elsewhere(&self.database_name(home)));
        }
        session.contexts.pop();
        Ok(())
    }
}
