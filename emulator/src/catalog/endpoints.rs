//! Views of the instance's endpoints: the client endpoint and the endpoints for other instances.

use super::{View, ViewColumn, always, bit, joined, name, off, optional, required};
use crate::catalog::Same::{Number, Text};
use crate::engine::{DatabaseId, Op, Permission, Securable, TcpEndpoint, Tx};
use crate::value::{SqlType, Value};

pub(super) const VIEWS: &[View] = &[
    View { schema: "sys", name: "endpoints", columns: ENDPOINTS, rows: endpoints },
    View { schema: "sys", name: "tcp_endpoints", columns: TCP_ENDPOINTS, rows: tcp_endpoints },
    View {
        schema: "sys",
        name: "service_broker_endpoints",
        columns: SERVICE_BROKER_ENDPOINTS,
        rows: service_broker_endpoints,
    },
];

/// Codes of `encryption_algorithm` from 0 on.
const ALGORITHMS: [&str; 9] = [
    "NONE",
    "RC4",
    "AES",
    "NONE, RC4",
    "NONE, AES",
    "RC4, AES",
    "AES, RC4",
    "NONE, RC4, AES",
    "NONE, AES, RC4",
];
/// Codes of `state` from 0 on.
const STATES: [&str; 3] = ["STARTED", "STOPPED", "DISABLED"];

const ENDPOINTS: &[ViewColumn] = &[
    required("name", SqlType::SYSNAME),
    required("endpoint_id", SqlType::Int),
    optional("principal_id", SqlType::Int),
    always("protocol", SqlType::TinyInt, Number(2)),
    always("protocol_desc", SqlType::nvarchar(60), Text("TCP")),
    required("type", SqlType::TinyInt),
    optional("type_desc", SqlType::nvarchar(60)),
    optional("state", SqlType::TinyInt),
    optional("state_desc", SqlType::nvarchar(60)),
    off("is_admin_endpoint"),
];

/// The client endpoint, followed by the other endpoints.
fn endpoints(tx: &Tx<'_>, _database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    Ok([client_endpoint()].into_iter().chain(visible_endpoints(tx).map(endpoint_row)).collect())
}

fn client_endpoint() -> Vec<Value> {
    let kind = [Value::TinyInt(2), name("TSQL"), Value::TinyInt(0), name("STARTED")];
    [name("TSQL Default TCP"), 4.into(), 1.into()].into_iter().chain(kind).collect()
}

fn endpoint_row(it: &TcpEndpoint) -> Vec<Value> {
    vec![
        name(&it.name),
        it.id.0.into(),
        it.owner.0.into(),
        Value::TinyInt(3),
        name("SERVICE_BROKER"),
        Value::TinyInt(it.state),
        name(STATES[usize::from(it.state)]),
    ]
}

const TCP_ENDPOINTS: &[ViewColumn] =
    &joined::<{ ENDPOINTS.len() + LISTENER_COLUMNS.len() }>(ENDPOINTS, LISTENER_COLUMNS);

const LISTENER_COLUMNS: &[ViewColumn] = &[
    required("port", SqlType::Int),
    required("is_dynamic_port", SqlType::Bit),
    optional("ip_address", SqlType::nvarchar(45)),
];

fn tcp_endpoints(tx: &Tx<'_>, _database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    // The port of the client endpoint is set outside the catalog, and shows as 0.
    let client = [client_endpoint(), vec![0.into(), bit(false), Value::Null]].concat();
    let others = visible_endpoints(tx).map(|it| {
        let address = it.address.as_deref().map_or(Value::Null, name);
        [endpoint_row(it), vec![i32::from(it.port).into(), bit(false), address]].concat()
    });
    Ok([client].into_iter().chain(others).collect())
}

const SERVICE_BROKER_ENDPOINTS: &[ViewColumn] =
    &joined::<{ ENDPOINTS.len() + BROKER_COLUMNS.len() }>(ENDPOINTS, BROKER_COLUMNS);

const BROKER_COLUMNS: &[ViewColumn] = &[
    required("is_message_forwarding_enabled", SqlType::Bit),
    required("message_forwarding_size", SqlType::Int),
    required("connection_auth", SqlType::TinyInt),
    optional("connection_auth_desc", SqlType::nvarchar(60)),
    required("certificate_id", SqlType::Int),
    required("encryption_algorithm", SqlType::TinyInt),
    optional("encryption_algorithm_desc", SqlType::nvarchar(60)),
];

fn service_broker_endpoints(tx: &Tx<'_>, _database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    let rows = visible_endpoints(tx).map(|it| {
        let own = vec![
            bit(it.forwards),
            it.forward_size.into(),
            Value::TinyInt(it.authentication),
            name(TcpEndpoint::AUTHENTICATIONS[usize::from(it.authentication) - 1]),
            it.certificate.map_or(0, |certificate| certificate.0).into(),
            Value::TinyInt(it.encryption),
            name(ALGORITHMS[usize::from(it.encryption)]),
        ];
        [endpoint_row(it), own].concat()
    });
    Ok(rows.collect())
}

/// Endpoints that the acting principal owns or has a permission on.
fn visible_endpoints<'a>(tx: &'a Tx<'_>) -> impl Iterator<Item = &'a TcpEndpoint> {
    let all = tx.state().database_by_name("master").into_iter().flat_map(|it| it.tcp_endpoints.iter());
    let rights = [Permission::ViewDefinition, Permission::Connect, Permission::Alter];
    all.map(|it| &**it).filter(move |it| {
        tx.principal().login == Some(it.owner)
            || tx.has_permission(Permission::ViewAnyDefinition, Securable::Server)
            || rights.iter().any(|right| tx.has_permission(*right, Securable::Endpoint(it.id)))
    })
}
