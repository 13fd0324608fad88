//! GRANT, DENY and REVOKE, and the removal of permissions when their securable or grantee is dropped.

use super::principals;
use crate::engine::errors;
use crate::engine::instance::tx::{Op, Tx};
use crate::engine::state::definitions::{Grant, GrantState, Permission, PermissionKey, Securable, User};
use crate::engine::state::ids::{FoldedName, PrincipalId};
use crate::error::SqlError;

/// Which of the three statements.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum GrantAction {
    /// GRANT
    Grant,
    /// GRANT ... WITH GRANT OPTION
    GrantWithGrantOption,
    /// DENY
    Deny,
    /// REVOKE: takes away a grant or a denial.
    Revoke,
}

impl Tx<'_> {
    /// GRANT, DENY or REVOKE of permissions on one securable to principals: users and roles of the current
    /// database, or logins for a securable of the server.
    ///
    /// # Errors
    /// 15151 for an unknown grantee or when the acting principal may not grant the permission; 3930. The caller checks
    /// whether the permission exists for that kind of securable.
    pub(crate) fn change_permissions(
        &mut self,
        action: GrantAction,
        permissions: &[Permission],
        securable: Securable,
        grantees: &[&str],
    ) -> Op<()> {
        self.require_writable()?;
        for permission in permissions {
            self.require_grantor(*permission, securable)?;
            for name in grantees {
                let grantee = self.grantee(securable, name)?;
                let key = PermissionKey { securable, grantee, permission: *permission };
                self.put_permission(key, self.grant_of(action));
            }
        }
        Ok(())
    }

    /// Takes away all permissions on something that is being dropped.
    pub(in crate::engine) fn drop_permissions_on(&mut self, securable: Securable) {
        let first = PermissionKey { securable, grantee: i32::MIN, permission: Permission::ALL[0] };
        let all = self.state().permissions.range(first..).map(|(key, _)| *key);
        let keys: Vec<PermissionKey> = all.take_while(|key| key.securable == securable).collect();
        keys.into_iter().for_each(|key| self.put_permission(key, None));
    }

    /// Takes away all permissions of a user or role of the current database.
    pub(super) fn drop_permissions_of_user(&mut self, user: PrincipalId) {
        let database = self.database();
        self.drop_permissions_where(|key| {
            key.grantee == user.0 && key.securable.database() == Some(database)
        });
    }

    /// Takes away all permissions of a login at the server.
    pub(super) fn drop_permissions_of_login(&mut self, login: i32) {
        self.drop_permissions_where(|key| key.grantee == login && key.securable.database().is_none());
    }

    /// Removes the permissions whose key matches `fits`.
    pub(in crate::engine) fn drop_permissions_where(&mut self, fits: impl Fn(&PermissionKey) -> bool) {
        let keys: Vec<PermissionKey> =
            self.state().permissions.keys().filter(|key| fits(key)).copied().collect();
        keys.into_iter().for_each(|key| self.put_permission(key, None));
    }

    fn grant_of(&self, action: GrantAction) -> Option<Grant> {
        let state = match action {
            GrantAction::Grant => GrantState::Grant,
            GrantAction::GrantWithGrantOption => GrantState::GrantWithGrantOption,
            GrantAction::Deny => GrantState::Deny,
            GrantAction::Revoke => return None,
        };
        Some(Grant { state, grantor: self.principal().user.0 })
    }

    fn grantee(&self, securable: Securable, name: &str) -> Result<i32, SqlError> {
        if securable.database().is_some() {
            return self.resolve_principal(name).map(|user| user.0);
        }
        if name.eq_ignore_ascii_case("public") {
            return Ok(crate::engine::state::definitions::Login::PUBLIC.0);
        }
        let login = self.state().logins.find(&FoldedName::new(name));
        login.map(|login| login.id.0).ok_or_else(|| errors::not_found_or_denied("find", "login", name))
    }

    /// Owners and holders of CONTROL may grant any permission. Others may grant only the permissions they hold WITH
    /// GRANT OPTION.
    fn require_grantor(&self, permission: Permission, securable: Securable) -> Result<(), SqlError> {
        let control = match securable {
            Securable::Server | Securable::Login(_) | Securable::Endpoint(_) => {
                principals::is_sysadmin(self.state(), self.principal())
            }
            _ => self.has_permission(Permission::Control, securable),
        };
        let key = PermissionKey { securable, grantee: self.principal().user.0, permission };
        let option = self.state().permissions.get(&key);
        let in_database = securable.database().is_some();
        let by_option = option.is_some_and(|grant| grant.state == GrantState::GrantWithGrantOption);
        if control || (in_database && (by_option || self.is_member(User::DB_SECURITYADMIN))) {
            return Ok(());
        }
        Err(errors::not_found_or_denied("find", "object", permission.name()))
    }
}
