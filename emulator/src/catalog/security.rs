//! Views of principals and permissions.

use super::{View, ViewColumn, always, bit, datetime, fixed, name, off, optional, required};
use crate::catalog::Same::Null;
use crate::engine::{
    DatabaseId, KeyProtection, Login, LoginId, MasterKey, Op, Permission, Securable, SymmetricKey, Tx, User,
    UserKind,
};
use crate::value::{Length, SqlType, Value};

pub(super) const VIEWS: &[View] = &[
    View {
        schema: "sys",
        name: "database_principals",
        columns: DATABASE_PRINCIPALS,
        rows: database_principals,
    },
    View { schema: "sys", name: "database_role_members", columns: ROLE_MEMBERS, rows: database_role_members },
    View { schema: "sys", name: "server_principals", columns: SERVER_PRINCIPALS, rows: server_principals },
    View { schema: "sys", name: "symmetric_keys", columns: SYMMETRIC_KEYS, rows: symmetric_keys },
    View { schema: "sys", name: "openkeys", columns: OPEN_KEYS, rows: open_keys },
    View { schema: "sys", name: "key_encryptions", columns: KEY_ENCRYPTIONS, rows: key_encryptions },
    View {
        schema: "sys",
        name: "server_role_members",
        columns: SERVER_ROLE_MEMBERS,
        rows: server_role_members,
    },
];

const DATABASE_PRINCIPALS: &[ViewColumn] = &[
    required("name", SqlType::SYSNAME),
    required("principal_id", SqlType::Int),
    required("type", SqlType::Char(1)),
    optional("type_desc", SqlType::nvarchar(60)),
    optional("default_schema_name", SqlType::SYSNAME),
    required("create_date", SqlType::DateTime),
    required("modify_date", SqlType::DateTime),
    optional("owning_principal_id", SqlType::Int),
    optional("sid", SqlType::VarBinary(Length::Limited(85))),
    required("is_fixed_role", SqlType::Bit),
    required("authentication_type", SqlType::Int),
    optional("authentication_type_desc", SqlType::nvarchar(60)),
    always("default_language_name", SqlType::SYSNAME, Null),
    always("default_language_lcid", SqlType::Int, Null),
    off("allow_encrypted_value_modifications"),
];

fn database_principals(tx: &Tx<'_>, database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    let Some(database) = tx.state().database(database) else { return Ok(Vec::new()) };
    Ok(database.users.iter().map(|user| principal_row(tx, user, database.def.owner)).collect())
}

fn principal_row(tx: &Tx<'_>, it: &User, database_owner: LoginId) -> Vec<Value> {
    let login = match it.kind {
        UserKind::Login(login) => tx.state().logins.get(login),
        UserKind::WithoutLogin if it.id == User::DBO => tx.state().logins.get(database_owner),
        UserKind::WithoutLogin | UserKind::Role => None,
    };
    let is_windows = login.is_some_and(|login| login.is_windows());
    let is_external = login.is_some_and(|login| login.is_external());

    let (code, description) = match it.kind {
        UserKind::Role => ("R", "DATABASE_ROLE"),
        _ if is_windows => ("U", "WINDOWS_USER"),
        _ if is_external => ("E", "EXTERNAL_USER"),
        UserKind::Login(_) | UserKind::WithoutLogin => ("S", "SQL_USER"),
    };
    let authentication = match login {
        Some(_) if is_windows => (3, "WINDOWS"),
        Some(_) if is_external => (4, "EXTERNAL"),
        Some(login) if login.contained_in.is_some() => (2, "DATABASE"),
        Some(_) => (1, "INSTANCE"),
        // An orphaned user, whose login has been dropped.
        None if matches!(it.kind, UserKind::Login(_)) => (1, "INSTANCE"),
        None => (0, "NONE"),
    };

    vec![
        name(&it.name),
        it.id.0.into(),
        fixed(code, 1),
        name(description),
        if code == "R" { Value::Null } else { name(&it.default_schema) },
        datetime(it.created),
        datetime(it.created),
        it.owner.map(|owner| owner.0).into(),
        login.map_or(Value::Null, |login| Value::Binary(login.sid.to_vec().into())),
        bit(it.is_fixed && code == "R"),
        authentication.0.into(),
        name(authentication.1),
    ]
}

const ROLE_MEMBERS: &[ViewColumn] =
    &[required("role_principal_id", SqlType::Int), required("member_principal_id", SqlType::Int)];

fn database_role_members(tx: &Tx<'_>, database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    let Some(database) = tx.state().database(database) else { return Ok(Vec::new()) };
    let members = database.users.iter();
    Ok(members.flat_map(|user| user.roles.iter().map(|role| vec![role.0.into(), user.id.0.into()])).collect())
}

const SERVER_PRINCIPALS: &[ViewColumn] = &[
    required("name", SqlType::SYSNAME),
    required("principal_id", SqlType::Int),
    optional("sid", SqlType::VarBinary(Length::Limited(85))),
    required("type", SqlType::Char(1)),
    optional("type_desc", SqlType::nvarchar(60)),
    optional("is_disabled", SqlType::Bit),
    required("create_date", SqlType::DateTime),
    required("modify_date", SqlType::DateTime),
    optional("default_database_name", SqlType::SYSNAME),
    optional("default_language_name", SqlType::SYSNAME),
    always("credential_id", SqlType::Int, Null),
    optional("owning_principal_id", SqlType::Int),
    required("is_fixed_role", SqlType::Bit),
    always("tenant_id", SqlType::UniqueIdentifier, Null),
];

fn server_principals(tx: &Tx<'_>, _database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    let mut rows: Vec<Vec<Value>> = tx.state().server_logins().map(|login| login_row(login)).collect();
    let created = tx.state().logins.get(Login::SA).map_or(Value::Null, |sa| datetime(sa.created));
    rows.extend(SERVER_ROLES.iter().map(|(id, role)| role_row(*id, role, &created)));
    Ok(rows)
}

/// The fixed roles of every server and `public`.
const SERVER_ROLES: [(i32, &str); 9] = [
    (2, "public"),
    (3, "sysadmin"),
    (4, "securityadmin"),
    (5, "serveradmin"),
    (6, "setupadmin"),
    (7, "processadmin"),
    (8, "diskadmin"),
    (9, "dbcreator"),
    (10, "bulkadmin"),
];

fn role_row(id: i32, role: &str, created: &Value) -> Vec<Value> {
    vec![
        name(role),
        id.into(),
        Value::Binary(vec![id as u8].into()),
        fixed("R", 1),
        name("SERVER_ROLE"),
        bit(false),
        created.clone(),
        created.clone(),
        Value::Null,
        Value::Null,
        Login::SA.0.into(),
        bit(role != "public"),
    ]
}

const SERVER_ROLE_MEMBERS: &[ViewColumn] =
    &[required("role_principal_id", SqlType::Int), required("member_principal_id", SqlType::Int)];

fn server_role_members(tx: &Tx<'_>, _database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    let logins = tx.state().logins.iter();
    let members = logins.flat_map(|login| login.roles.iter().map(|role| (role.id().0, login.id.0)));
    Ok(members.map(|(role, member)| vec![role.into(), member.into()]).collect())
}

fn login_row(it: &Login) -> Vec<Value> {
    let (code, description) = match it {
        _ if it.is_windows() => ("U", "WINDOWS_LOGIN"),
        _ if it.is_external() => ("E", "EXTERNAL_LOGIN"),
        _ => ("S", "SQL_LOGIN"),
    };
    vec![
        name(&it.name),
        it.id.0.into(),
        Value::Binary(it.sid.to_vec().into()),
        fixed(code, 1),
        name(description),
        bit(it.disabled),
        datetime(it.created),
        datetime(it.created),
        name(&it.default_database),
        name("us_english"),
        Value::Null,
        bit(false),
    ]
}

const SYMMETRIC_KEYS: &[ViewColumn] = &[
    required("name", SqlType::SYSNAME),
    optional("principal_id", SqlType::Int),
    required("symmetric_key_id", SqlType::Int),
    required("key_length", SqlType::Int),
    required("key_algorithm", SqlType::Char(2)),
    optional("algorithm_desc", SqlType::nvarchar(60)),
    required("create_date", SqlType::DateTime),
    required("modify_date", SqlType::DateTime),
    optional("key_guid", SqlType::UniqueIdentifier),
    optional("key_thumbprint", SqlType::SqlVariant),
    optional("provider_type", SqlType::nvarchar(120)),
    optional("cryptographic_provider_guid", SqlType::UniqueIdentifier),
    optional("cryptographic_provider_algid", SqlType::SqlVariant),
];

/// The database's master key, visible to principals that may use it.
fn symmetric_keys(tx: &Tx<'_>, database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    let key = tx
        .state()
        .master_key(database)
        .filter(|_| tx.has_permission(Permission::Control, Securable::Database(database)));
    let own = tx.state().database(database).into_iter().flat_map(|it| it.symmetric_keys.iter());
    Ok(key.into_iter().map(|key| master_key_row(key)).chain(own.map(|key| symmetric_key_row(key))).collect())
}

fn symmetric_key_row(it: &SymmetricKey) -> Vec<Value> {
    let (code, description) = match it.bytes.0.len() {
        16 => ("A1", "AES_128"),
        24 => ("A2", "AES_192"),
        _ => ("A3", "AES_256"),
    };
    vec![
        name(&it.name),
        it.owner.0.into(),
        it.id.0.into(),
        i32::try_from(it.bytes.0.len() * 8).unwrap_or(i32::MAX).into(),
        fixed(code, 2),
        name(description),
        datetime(it.created),
        datetime(it.created),
        it.guid.into(),
        Value::Null,
        Value::Null,
        Value::Null,
        Value::Null,
    ]
}

const OPEN_KEYS: &[ViewColumn] = &[
    optional("database_id", SqlType::Int),
    optional("database_name", SqlType::SYSNAME),
    optional("key_id", SqlType::Int),
    optional("key_name", SqlType::SYSNAME),
    optional("key_guid", SqlType::UniqueIdentifier),
    always("opened_date", SqlType::DateTime, Null),
    always("status", SqlType::SmallInt, crate::catalog::Same::Number(1)),
];

/// The keys that the session has open.
fn open_keys(tx: &Tx<'_>, database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    let title = tx.state().database(database).map_or(Value::Null, |it| name(&it.def.name));
    let row = |key: std::sync::Arc<SymmetricKey>| {
        vec![database.0.into(), title.clone(), key.id.0.into(), name(&key.name), key.guid.into()]
    };
    Ok(tx.open_symmetric_keys().into_iter().map(row).collect())
}

const KEY_ENCRYPTIONS: &[ViewColumn] = &[
    required("key_id", SqlType::Int),
    always("thumbprint", SqlType::VarBinary(Length::Limited(32)), Null),
    required("crypt_type", SqlType::Char(4)),
    optional("crypt_type_desc", SqlType::nvarchar(60)),
    always("crypt_property", SqlType::VarBinary(Length::Max), Null),
];

fn key_encryptions(tx: &Tx<'_>, database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    let keys = tx.state().database(database).into_iter().flat_map(|it| it.symmetric_keys.iter());
    let row = |key: &SymmetricKey, by: &KeyProtection| {
        let (code, description) = match by {
            KeyProtection::Password(_) => ("ESKP", "ENCRYPTION BY PASSWORD"),
            KeyProtection::Certificate(_) => ("EPUC", "ENCRYPTION BY CERTIFICATE"),
            KeyProtection::Key(_) => ("ESKS", "ENCRYPTION BY SYMMETRIC KEY"),
        };
        vec![key.id.0.into(), fixed(code, 4), name(description)]
    };
    Ok(keys.flat_map(|key| key.protections.iter().map(move |by| row(key, by))).collect())
}

fn master_key_row(it: &MasterKey) -> Vec<Value> {
    vec![
        name(MasterKey::NAME),
        User::DBO.0.into(),
        it.id.0.into(),
        256.into(),
        fixed("A3", 2),
        name("AES_256"),
        datetime(it.created),
        datetime(it.modified),
        it.guid.into(),
        Value::Null,
        Value::Null,
        Value::Null,
        Value::Null,
    ]
}
