//! `sys.database_permissions` and `sys.server_permissions`: what was granted and denied.

use super::{View, ViewColumn, always, fixed, name, optional, required};
use crate::catalog::Same::Number;
use crate::engine::{
    DatabaseId, Grant, GrantState, Op, Permission, PermissionKey, PrincipalId, Securable, Tx,
};
use crate::value::{SqlType, Value};

pub(super) const VIEWS: &[View] = &[
    View { schema: "sys", name: "database_permissions", columns: PERMISSIONS, rows: database_permissions },
    View { schema: "sys", name: "server_permissions", columns: PERMISSIONS, rows: server_permissions },
];

const PERMISSIONS: &[ViewColumn] = &[
    required("class", SqlType::TinyInt),
    optional("class_desc", SqlType::nvarchar(60)),
    required("major_id", SqlType::Int),
    always("minor_id", SqlType::Int, Number(0)),
    required("grantee_principal_id", SqlType::Int),
    required("grantor_principal_id", SqlType::Int),
    required("type", SqlType::Char(4)),
    optional("permission_name", SqlType::nvarchar(128)),
    required("state", SqlType::Char(1)),
    optional("state_desc", SqlType::nvarchar(60)),
];

/// A principal sees the permissions that it holds directly or through roles. Seeing another principal's permissions
/// requires VIEW DEFINITION on that principal.
fn database_permissions(tx: &Tx<'_>, database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    let seen = |grantee: PrincipalId| {
        tx.is_member(grantee)
            || tx.has_permission(Permission::ViewDefinition, Securable::User(database, grantee))
    };
    Ok(rows(tx, |key| key.securable.database() == Some(database) && seen(PrincipalId(key.grantee))))
}

fn server_permissions(tx: &Tx<'_>, _database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    let sees_all = tx.has_permission(Permission::ViewAnyDefinition, Securable::Server);
    let own = |key: &PermissionKey| tx.principal().login.is_some_and(|login| login.0 == key.grantee);
    Ok(rows(tx, |key| key.securable.database().is_none() && (sees_all || own(key))))
}

fn rows(tx: &Tx<'_>, wanted: impl Fn(&PermissionKey) -> bool) -> Vec<Vec<Value>> {
    let all = tx.state().permissions.iter().filter(|(key, _)| wanted(key));
    all.map(|(key, grant)| row(key, grant)).collect()
}

fn row(key: &PermissionKey, grant: &Grant) -> Vec<Value> {
    let (class, description, id) = class_of(key.securable);
    let (state, state_description) = match grant.state {
        GrantState::Grant => ("G", "GRANT"),
        GrantState::GrantWithGrantOption => ("W", "GRANT_WITH_GRANT_OPTION"),
        GrantState::Deny => ("D", "DENY"),
    };
    vec![
        Value::TinyInt(class),
        name(description),
        id.into(),
        key.grantee.into(),
        grant.grantor.into(),
        fixed(key.permission.code(), 4),
        name(key.permission.name()),
        fixed(state, 1),
        name(state_description),
    ]
}

/// The class number, the class name, and the id of the securable within the class (M026).
fn class_of(securable: Securable) -> (u8, &'static str, i32) {
    match securable {
        Securable::Database(_) => (0, "DATABASE", 0),
        Securable::Object(_, id) => (1, "OBJECT_OR_COLUMN", id.0),
        Securable::Schema(_, id) => (3, "SCHEMA", id.0),
        Securable::User(_, id) => (4, "DATABASE_PRINCIPAL", id.0),
        Securable::MessageType(_, id) => (15, "MESSAGE_TYPE", id.0),
        Securable::Contract(_, id) => (16, "SERVICE_CONTRACT", id.0),
        Securable::Service(_, id) => (17, "SERVICE", id.0),
        Securable::Binding(_, id) => (18, "REMOTE_SERVICE_BINDING", id.0),
        Securable::Route(_, id) => (19, "ROUTE", id.0),
        Securable::Type(_, id) => (6, "TYPE", id.0),
        Securable::SchemaCollection(_, id) => (10, "XML_SCHEMA_COLLECTION", id.0),
        Securable::Certificate(_, id) => (25, "CERTIFICATE", id.0),
        Securable::Server => (100, "SERVER", 0),
        Securable::Login(id) => (101, "SERVER_PRINCIPAL", id.0),
        Securable::Endpoint(id) => (105, "ENDPOINT", id.0),
    }
}
