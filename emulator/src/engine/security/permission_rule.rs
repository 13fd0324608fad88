//! Decides whether a principal has a permission, based on grants, denials, ownership and fixed roles (spec 1.11).
//!
//! This module only reads state.

use std::collections::BTreeSet;

use super::principals::{identities, is_sysadmin, login_at_server, user_in};
use crate::engine::instance::tx::Principal;
use crate::engine::state::State;
use crate::engine::state::definitions::{
    GrantState, Login, ObjectKind, Permission, PermissionKey, Securable, ServerRole, User,
};
use crate::engine::state::ids::{PrincipalId, SchemaId};

/// Whether the principal has the permission on the securable, by SQL Server's rules. sysadmin and `dbo` have all
/// permissions. Owners control what they own. A denial to the principal or one of its roles overrides every grant.
/// CONTROL and permissions on a container imply the permissions below them.
pub(in crate::engine) fn has_permission(
    state: &State,
    principal: &Principal,
    permission: Permission,
    securable: Securable,
) -> bool {
    if is_sysadmin(state, principal) {
        return true;
    }

    match securable.database() {
        None => has_server_permission(state, principal, permission, securable),
        Some(database) => {
            let Some(user) = user_in(state, principal, database) else { return false };
            if user == User::DBO {
                return true;
            }

            let identities = identities(state, database, user);
            if owner_of(state, securable).is_some_and(|owner| identities.contains(&owner)) {
                return true;
            }

            let wanted = implied_by(state, permission, securable);
            let grants = Grants { state, identities: &identities };
            let is_allowed = fixed_role_allows(&identities, permission, securable)
                || grants.any(&wanted, false)
                || (permission == Permission::ViewDefinition
                    && has_server_permission(
                        state,
                        principal,
                        Permission::ViewAnyDefinition,
                        Securable::Server,
                    ));
            is_allowed && !grants.any(&denied_by(permission, &wanted), true)
        }
    }
}

/// Whether the principal may see that the securable exists: it owns it or has some permission that covers it.
/// DENY VIEW DEFINITION hides it despite such a permission.
pub(crate) fn can_see(state: &State, principal: &Principal, securable: Securable) -> bool {
    const TELLING: [Permission; 11] = [
        Permission::Alter,
        Permission::Receive,
        Permission::Send,
        Permission::Select,
        Permission::References,
        Permission::Execute,
        Permission::Insert,
        Permission::Update,
        Permission::Delete,
        Permission::TakeOwnership,
        Permission::ViewChangeTracking,
    ];
    let tells = |on: Securable| {
        let has = |permission: Permission| has_permission(state, principal, permission, on);
        has(Permission::ViewDefinition) || (TELLING.into_iter().any(has) && !is_hidden(state, principal, on))
    };
    tells(securable) || table_of_trigger(state, securable).is_some_and(tells)
}

/// Whether the principal is denied VIEW DEFINITION on a securable in a database, or on one of its containers.
fn is_hidden(state: &State, principal: &Principal, securable: Securable) -> bool {
    let Some(database) = securable.database() else { return false };
    let Some(user) = user_in(state, principal, database) else { return false };
    let identities = identities(state, database, user);
    let grants = Grants { state, identities: &identities };
    grants.any(&implied_by(state, Permission::ViewDefinition, securable), true)
}

/// The table or view of a trigger, whose permissions also make the trigger visible.
fn table_of_trigger(state: &State, securable: Securable) -> Option<Securable> {
    let Securable::Object(database, id) = securable else { return None };
    match &state.database(database)?.objects.get(id)?.kind {
        ObjectKind::Trigger(trigger) => Some(Securable::Object(database, trigger.table)),
        _ => None,
    }
}

/// The owner of a securable in a database: its explicit owner, or else the owner of its schema.
pub(in crate::engine) fn owner_of(state: &State, securable: Securable) -> Option<PrincipalId> {
    let database = state.database(securable.database()?)?;
    match securable {
        Securable::Server | Securable::Login(_) | Securable::Endpoint(_) | Securable::Database(_) => None,
        Securable::Schema(_, id) => Some(database.schemas.get(id)?.owner),
        Securable::Object(_, id) => {
            let mut object = database.objects.get(id)?;
            if let ObjectKind::Trigger(trigger) = &object.kind {
                object = database.objects.get(trigger.table)?;
            }
            object.owner.or_else(|| Some(database.schemas.get(object.schema)?.owner))
        }
        Securable::MessageType(_, id) => Some(database.message_types.get(id)?.owner),
        Securable::Contract(_, id) => Some(database.contracts.get(id)?.owner),
        Securable::Service(_, id) => Some(database.services.get(id)?.owner),
        Securable::Route(_, id) => Some(database.routes.get(id)?.owner),
        Securable::Binding(_, id) => Some(database.bindings.get(id)?.owner),
        Securable::Certificate(_, id) => Some(database.certificates.get(id)?.owner),
        Securable::Type(..) | Securable::SchemaCollection(..) => {
            Some(database.schemas.get(schema_of(state, securable)?)?.owner)
        }
        Securable::User(_, id) => database.users.get(id)?.owner,
    }
}

/// The schema that contains a securable, for the kinds that belong to a schema.
fn schema_of(state: &State, securable: Securable) -> Option<SchemaId> {
    let database = state.database(securable.database()?)?;
    match securable {
        Securable::Object(_, id) => Some(database.objects.get(id)?.schema),
        Securable::Type(_, id) => Some(database.types.get(id)?.schema),
        Securable::SchemaCollection(_, id) => Some(database.schema_collections.get(id)?.schema),
        _ => None,
    }
}

type Wanted = (Permission, Securable);

/// The permissions of which any one is sufficient: the permission itself and CONTROL, on the securable and on all its
/// containers.
fn implied_by(state: &State, permission: Permission, securable: Securable) -> Vec<Wanted> {
    let mut wanted = vec![(permission, securable), (Permission::Control, securable)];
    let Some(database) = securable.database() else { return wanted };
    if let Some(schema) = schema_of(state, securable) {
        let schema = Securable::Schema(database, schema);
        wanted.extend([(permission, schema), (Permission::Control, schema)]);
    }
    let whole = Securable::Database(database);
    if securable != whole {
        wanted.extend([(permission, whole), (Permission::Control, whole)]);
    }
    if matches!(permission, Permission::Alter) {
        wanted.extend(alter_any(securable).map(|any| (any, whole)));
    }
    if is_ddl(permission) {
        wanted.push((Permission::Alter, whole));
    }
    wanted
}

/// The permissions whose denial denies the request: the requested permission and CONTROL. Denying ALTER does not deny
/// the permissions that it would have implied.
fn denied_by(permission: Permission, wanted: &[Wanted]) -> Vec<Wanted> {
    let counts = |denied: Permission| denied == permission || denied == Permission::Control;
    wanted.iter().copied().filter(|(denied, _)| counts(*denied)).collect()
}

/// The database permission that allows altering every securable of this kind.
fn alter_any(securable: Securable) -> Option<Permission> {
    match securable {
        Securable::Schema(..) => Some(Permission::AlterAnySchema),
        Securable::MessageType(..) => Some(Permission::AlterAnyMessageType),
        Securable::Contract(..) => Some(Permission::AlterAnyContract),
        Securable::Service(..) => Some(Permission::AlterAnyService),
        Securable::Route(..) => Some(Permission::AlterAnyRoute),
        Securable::Binding(..) => Some(Permission::AlterAnyRemoteServiceBinding),
        Securable::Certificate(..) => Some(Permission::AlterAnyCertificate),
        Securable::User(..) => Some(Permission::AlterAnyUser),
        _ => None,
    }
}

/// Whether ALTER on the database implies the permission.
fn is_ddl(permission: Permission) -> bool {
    permission == Permission::Alter
        || permission.name().starts_with("CREATE ")
        || permission.name().starts_with("ALTER ANY ")
}

struct Grants<'a> {
    state: &'a State,
    identities: &'a BTreeSet<PrincipalId>,
}

impl Grants<'_> {
    /// Whether one of the permissions is denied (`denied`) or granted (not `denied`) to one of the
    /// identities.
    fn any(&self, wanted: &[Wanted], denied: bool) -> bool {
        wanted.iter().any(|(permission, securable)| {
            self.identities.iter().any(|identity| {
                let key =
                    PermissionKey { securable: *securable, grantee: identity.0, permission: *permission };
                let grant = self.state.permissions.get(&key);
                grant.is_some_and(|grant| (grant.state == GrantState::Deny) == denied)
            })
        })
    }
}

/// What the fixed database roles may do (spec 1.11: db_ddladmin makes and alters everything but may not
/// RECEIVE).
fn fixed_role_allows(
    identities: &BTreeSet<PrincipalId>,
    permission: Permission,
    securable: Securable,
) -> bool {
    let is = |role| identities.contains(&role);
    let object = matches!(securable, Securable::Object(..) | Securable::Schema(..) | Securable::Database(_));
    is(User::DB_OWNER)
        || (is(User::DB_DDLADMIN) && ddl_admin_allows(permission, securable))
        || (is(User::DB_DATAREADER) && object && permission == Permission::Select)
        || (is(User::DB_DATAWRITER)
            && object
            && matches!(permission, Permission::Insert | Permission::Update | Permission::Delete))
        || (is(User::DB_ACCESSADMIN) && matches!(permission, Permission::AlterAnyUser | Permission::Connect))
        || (is(User::DB_SECURITYADMIN)
            && matches!(
                permission,
                Permission::AlterAnyRole | Permission::AlterAnySecurityPolicy | Permission::CreateRole
            ))
}

fn ddl_admin_allows(permission: Permission, securable: Securable) -> bool {
    let administrative = matches!(
        permission,
        Permission::AlterAnyUser
            | Permission::AlterAnyRole
            | Permission::AlterAnySecurityPolicy
            | Permission::CreateRole
    );
    let subject = !matches!(securable, Securable::User(..));
    let on_whole_database = permission == Permission::Alter && matches!(securable, Securable::Database(_));
    subject
        && !administrative
        && !on_whole_database
        && (is_ddl(permission) || matches!(permission, Permission::References | Permission::ViewDefinition))
}

fn has_server_permission(
    state: &State,
    principal: &Principal,
    permission: Permission,
    securable: Securable,
) -> bool {
    let login = login_at_server(state, principal).and_then(|login| state.logins.get(login));
    let Some(login) = login else { return false };

    let covering = [
        (permission, securable),
        (Permission::Control, securable),
        (permission, Securable::Server),
        (Permission::ControlServer, Securable::Server),
    ];
    let find = |denied: bool| {
        covering.iter().any(|(permission, securable)| {
            [login.id, Login::PUBLIC].into_iter().any(|grantee| {
                let key =
                    PermissionKey { securable: *securable, grantee: grantee.0, permission: *permission };
                state.permissions.get(&key).is_some_and(|grant| (grant.state == GrantState::Deny) == denied)
            })
        })
    };

    !find(true) && (find(false) || server_role_allows(&login.roles, permission))
}

fn server_role_allows(roles: &BTreeSet<ServerRole>, permission: Permission) -> bool {
    let creates = matches!(
        permission,
        Permission::CreateAnyDatabase | Permission::CreateDatabase | Permission::AlterAnyDatabase
    );
    roles.contains(&ServerRole::SysAdmin)
        || (roles.contains(&ServerRole::SecurityAdmin) && permission == Permission::AlterAnyLogin)
        || (roles.contains(&ServerRole::DbCreator) && creates)
}
