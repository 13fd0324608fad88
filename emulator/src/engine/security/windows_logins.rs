//! Logins for Windows accounts. They have no password and are identified by a name `DOMAIN\user` that a domain
//! authenticates.

use crate::engine::errors;
use crate::engine::instance::core::Core;
use crate::engine::instance::tx::{Op, Tx};
use crate::engine::state::definitions::{Login, Secret};
use crate::engine::state::ids::{FoldedName, LoginId};
use crate::error::SqlError;

impl Login {
    /// Whether this is the login of a Windows account.
    pub(crate) fn is_windows(&self) -> bool {
        self.password.is_windows()
    }
}

impl Tx<'_> {
    /// CREATE LOGIN ... FROM WINDOWS. Whether a domain knows the account is not checked until it logs in.
    ///
    /// # Errors
    /// 15407 when the name is not `DOMAIN\user`; otherwise as [`create_login`](Tx::create_login).
    pub(crate) fn create_windows_login(&mut self, name: &str, default_database: Option<&str>) -> Op<()> {
        match name.split_once('\\') {
            Some((domain, user)) if !domain.is_empty() && !user.is_empty() => {}
            _ => return Err(errors::no_windows_name(name).into()),
        }
        self.create_login(name, Secret::windows(), default_database)
    }
}

impl Core {
    /// The login of an authenticated account. `user@CORP.EXAMPLE` maps to `CORP\user`, using the first part of its
    /// realm, or else to `CORP.EXAMPLE\user`.
    ///
    /// # Errors
    /// 18456 when there is no such login, or it is disabled.
    pub(crate) fn login_of_account(&self, principal: &str) -> Result<LoginId, SqlError> {
        let (user, realm) = principal.rsplit_once('@').unwrap_or((principal, ""));
        let domain = realm.split('.').next().unwrap_or_default();
        let [short, long] = [domain, realm].map(|domain| format!("{domain}\\{user}"));
        let found =
            [&short, &long].into_iter().find_map(|name| self.state.logins.find(&FoldedName::new(name)));
        let login = found.filter(|login| login.is_windows() && !login.disabled);
        login.map(|login| login.id).ok_or_else(|| errors::login_failed(&short))
    }
}
