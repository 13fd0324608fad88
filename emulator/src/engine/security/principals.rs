//! Identities: the users of logins, role membership and impersonation. Also the checks that operations make before they
//! act.
//!
//! This module only reads state. `permission_rule` decides whether a principal has a permission on a securable.

use std::collections::BTreeSet;

use super::permission_rule;
use crate::engine::errors;
use crate::engine::instance::tx::{Principal, Tx};
use crate::engine::state::State;
use crate::engine::state::definitions::{Login, Permission, Securable, ServerRole, User, UserKind};
use crate::engine::state::ids::{DatabaseId, FoldedName, LoginId, PrincipalId};
use crate::error::SqlError;

impl Login {
    /// `sa`
    pub(crate) const SA: LoginId = LoginId(1);
    /// `public` at the server
    pub(crate) const PUBLIC: LoginId = LoginId(2);
}

impl Tx<'_> {
    /// The principal for the database user that a module with EXECUTE AS runs as.
    pub(crate) fn impersonated(&self, database: DatabaseId, user: PrincipalId) -> Principal {
        impersonated(self.state(), database, user)
    }

    /// Fails unless the acting principal has the permission.
    ///
    /// # Errors
    /// 229 for objects and services, 262 for databases, 297 for the server, 15247 otherwise.
    pub(crate) fn require(&self, permission: Permission, securable: Securable) -> Result<(), SqlError> {
        if self.has_permission(permission, securable) || self.is_chained(permission, securable) {
            return Ok(());
        }
        Err(denial(self.state(), permission, securable))
    }

    /// Whether ownership chaining skips the check. Regardless of its caller, a module may read, change and execute the
    /// objects of its own owner in its own database.
    fn is_chained(&self, permission: Permission, securable: Securable) -> bool {
        let chains = matches!(
            permission,
            Permission::Select
                | Permission::Insert
                | Permission::Update
                | Permission::Delete
                | Permission::Execute
        );
        let (
            Some(module),
            Securable::Object(database, _)
            | Securable::Type(database, _)
            | Securable::SchemaCollection(database, _),
            true,
        ) = (self.module(), securable, chains)
        else {
            return false;
        };
        let owner = |securable| permission_rule::owner_of(self.state(), securable);
        let own = owner(Securable::Object(module.database, module.object));
        database == module.database && own.is_some() && own == owner(securable)
    }

    /// Fails with 15151 unless the acting principal has one of these permissions on the securable. DDL uses this error,
    /// which does not distinguish a missing permission from a missing object (spec 1.11).
    ///
    /// # Errors
    /// 15151
    pub(crate) fn require_for_ddl(
        &self,
        any_of: &[Permission],
        securable: Securable,
        action: &str,
        kind: &str,
        name: &str,
    ) -> Result<(), SqlError> {
        if any_of.iter().any(|permission| self.has_permission(*permission, securable)) {
            return Ok(());
        }
        Err(errors::not_found_or_denied(action, kind, name))
    }

    /// Whether the acting principal has the permission.
    pub(crate) fn has_permission(&self, permission: Permission, securable: Securable) -> bool {
        permission_rule::has_permission(self.state(), self.principal(), permission, securable)
    }

    /// Whether the acting principal is that user or a member of that role, directly or through others.
    pub(crate) fn is_member(&self, user_or_role: PrincipalId) -> bool {
        let principal = self.principal();
        is_member(self.state(), principal, principal.database, user_or_role)
    }

    /// The user or role of that name in the current database; for AUTHORIZATION and EXECUTE AS clauses.
    ///
    /// # Errors
    /// 15151
    pub(crate) fn resolve_principal(&self, name: &str) -> Result<PrincipalId, SqlError> {
        let users = &self.database_state(self.database()).users;
        let found = users.find(&FoldedName::new(name));
        found.map(|user| user.id).ok_or_else(|| errors::not_found_or_denied("find", "user", name))
    }

    /// The owner of a new securable: the principal that AUTHORIZATION names, if the acting principal may assign it as
    /// owner. Without the clause, the acting principal owns it.
    ///
    /// # Errors
    /// 15151
    pub(crate) fn new_owner(&self, authorization: Option<&str>) -> Result<PrincipalId, SqlError> {
        let Some(name) = authorization else { return Ok(self.principal().user) };
        let owner = self.resolve_principal(name)?;
        let allowed = self.is_member(owner)
            || self.has_permission(Permission::Impersonate, Securable::User(self.database(), owner));
        if allowed { Ok(owner) } else { Err(errors::not_found_or_denied("find", "user", name)) }
    }
}

/// The user that a login maps to in a database: `dbo` for the database's owner and for sysadmins, otherwise its own
/// user, or `guest` if `guest` may connect.
pub(in crate::engine) fn user_of_login(
    state: &State,
    database: DatabaseId,
    login: LoginId,
) -> Option<PrincipalId> {
    let entry = state.database(database)?;
    if entry.def.owner == login || is_sysadmin_login(state, login) {
        return Some(User::DBO);
    }
    let own = entry.users.iter().find(|user| user.kind == UserKind::Login(login)).map(|user| user.id);
    let user = own.unwrap_or(User::GUEST);
    let principal = Principal { login: Some(login), database, user, confined: false };
    permission_rule::has_permission(state, &principal, Permission::Connect, Securable::Database(database))
        .then_some(user)
}

/// Whether the principal is a member of sysadmin. An impersonated user's login counts only if its database is
/// trustworthy.
pub(in crate::engine) fn is_sysadmin(state: &State, principal: &Principal) -> bool {
    login_at_server(state, principal).is_some_and(|login| is_sysadmin_login(state, login))
}

/// Whether the principal is `dbo` or a member of db_owner in its database.
pub(in crate::engine) fn is_db_owner(state: &State, principal: &Principal) -> bool {
    is_member(state, principal, principal.database, User::DB_OWNER)
}

/// Whether the principal may impersonate a login: sysadmins, or with IMPERSONATE on it.
pub(in crate::engine) fn may_impersonate_login(state: &State, principal: &Principal, login: LoginId) -> bool {
    principal.login == Some(login)
        || permission_rule::has_permission(state, principal, Permission::Impersonate, Securable::Login(login))
}

/// Whether the principal may impersonate a user of its database: itself, db_owner, or with IMPERSONATE on it.
pub(in crate::engine) fn may_impersonate_user(
    state: &State,
    principal: &Principal,
    user: PrincipalId,
) -> bool {
    let securable = Securable::User(principal.database, user);
    principal.user == user
        || permission_rule::has_permission(state, principal, Permission::Impersonate, securable)
}

/// The principal that EXECUTE AS USER gives; `None` for roles and unknown names.
pub(in crate::engine) fn user_to_impersonate(
    state: &State,
    own: &Principal,
    name: &str,
) -> Option<Principal> {
    let user = state.database(own.database)?.users.find(&FoldedName::new(name))?;
    (user.kind != UserKind::Role).then(|| impersonated(state, own.database, user.id))
}

/// The principal for the database user that a module or an activated procedure runs as.
pub(in crate::engine) fn impersonated(state: &State, database: DatabaseId, user: PrincipalId) -> Principal {
    Principal { login: login_of(state, database, user), database, user, confined: true }
}

/// The login that a database user maps to. For `dbo`, that is the database's owner.
pub(in crate::engine) fn login_of(state: &State, database: DatabaseId, user: PrincipalId) -> Option<LoginId> {
    match state.entry::<User>(database, user)?.kind {
        UserKind::Login(login) => Some(login),
        _ if user == User::DBO => state.database(database).map(|database| database.def.owner),
        UserKind::WithoutLogin | UserKind::Role => None,
    }
}

/// Whether the principal is that user or a member of that role of a database.
pub(in crate::engine) fn is_member(
    state: &State,
    principal: &Principal,
    database: DatabaseId,
    user_or_role: PrincipalId,
) -> bool {
    let Some(user) = user_in(state, principal, database) else { return false };
    user == user_or_role
        || user_or_role == User::PUBLIC
        || (user == User::DBO && user_or_role == User::DB_OWNER)
        || identities(state, database, user).contains(&user_or_role)
}

/// The error for a missing permission.
pub(super) fn denial(state: &State, permission: Permission, securable: Securable) -> SqlError {
    let name = |database| state.database(database).map_or("", |it| &*it.def.name).to_string();
    match securable {
        Securable::Server => errors::server_permission_denied(permission.name()),
        Securable::Database(database) => {
            errors::database_permission_denied(permission.name(), &name(database)).state(state_of(permission))
        }
        Securable::Login(_) | Securable::Endpoint(_) | Securable::User(..) => errors::action_denied(),
        _ => {
            let database = securable.database().map(name).unwrap_or_default();
            let (object, schema) = names_of(state, securable);
            errors::permission_denied(permission.name(), &object, &database, &schema)
        }
    }
}

/// The state of 262, which distinguishes the broker's objects from others (M025).
fn state_of(permission: Permission) -> u8 {
    match permission {
        Permission::CreateQueue => 18,
        Permission::CreateMessageType
        | Permission::CreateContract
        | Permission::CreateService
        | Permission::CreateRoute
        | Permission::CreateRemoteServiceBinding => 17,
        _ => 1,
    }
}

fn is_sysadmin_login(state: &State, login: LoginId) -> bool {
    state.logins.get(login).is_some_and(|login| login.roles.contains(&ServerRole::SysAdmin))
}

/// The principal's user in a database: its own user or, in another database, the user that its login has there.
pub(in crate::engine) fn user_in(
    state: &State,
    principal: &Principal,
    database: DatabaseId,
) -> Option<PrincipalId> {
    if principal.database == database {
        return Some(principal.user);
    }
    user_of_login(state, database, login_at_server(state, principal)?)
}

/// The login that applies outside the principal's database.
pub(super) fn login_at_server(state: &State, principal: &Principal) -> Option<LoginId> {
    let trusted = || state.database(principal.database).is_some_and(|database| database.def.trustworthy);
    principal.login.filter(|_| !principal.confined || trusted())
}

/// The user, `public`, and all roles the user is in.
pub(super) fn identities(state: &State, database: DatabaseId, user: PrincipalId) -> BTreeSet<PrincipalId> {
    let mut all = BTreeSet::from([User::PUBLIC]);
    let mut open = vec![user];
    while let Some(next) = open.pop() {
        if all.insert(next) {
            let entry = state.entry::<User>(database, next);
            open.extend(entry.into_iter().flat_map(|user| user.roles.iter().copied()));
        }
    }
    all
}

/// Name and schema of something for a message.
fn names_of(state: &State, securable: Securable) -> (String, String) {
    let found = || {
        let database = state.database(securable.database()?)?;
        let within =
            |schema, name: &str| Some((name.to_owned(), database.schemas.get(schema)?.name.to_string()));
        Some(match securable {
            Securable::Object(_, id) => {
                return database.objects.get(id).and_then(|it| within(it.schema, &it.name));
            }
            Securable::Type(_, id) => {
                return database.types.get(id).and_then(|it| within(it.schema, &it.name));
            }
            Securable::SchemaCollection(_, id) => {
                return database.schema_collections.get(id).and_then(|it| within(it.schema, &it.name));
            }
            Securable::Schema(_, id) => database.schemas.get(id)?.name.to_string(),
            Securable::MessageType(_, id) => database.message_types.get(id)?.name.to_string(),
            Securable::Contract(_, id) => database.contracts.get(id)?.name.to_string(),
            Securable::Service(_, id) => database.services.get(id)?.name.to_string(),
            Securable::Route(_, id) => database.routes.get(id)?.name.to_string(),
            Securable::Binding(_, id) => database.bindings.get(id)?.name.to_string(),
            Securable::Certificate(_, id) => database.certificates.get(id)?.name.to_string(),
            _ => return None,
        })
        .map(|name| (name, String::new()))
    };
    found().unwrap_or_default()
}

#[cfg(test)]
#[path = "principals_tests.rs"]
mod tests;
