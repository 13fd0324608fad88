//! Views of the broker's metadata: message types, contracts, services, routes, priorities (spec 8).

use super::{
    View, ViewColumn, binary_name, bit, datetime, fixed, name, optional, public_name, required, visible,
};
use crate::engine::{DatabaseId, DatabaseState, Op, Securable, Tx};
use crate::value::{SqlType, Value};

pub(super) const VIEWS: &[View] = &[
    View { schema: "sys", name: "service_message_types", columns: MESSAGE_TYPES, rows: message_types },
    View { schema: "sys", name: "service_contracts", columns: CONTRACTS, rows: contracts },
    View {
        schema: "sys",
        name: "service_contract_message_usages",
        columns: CONTRACT_MESSAGE_USAGES,
        rows: contract_message_usages,
    },
    View { schema: "sys", name: "services", columns: SERVICES, rows: services },
    View { schema: "sys", name: "service_queue_usages", columns: QUEUE_USAGES, rows: queue_usages },
    View { schema: "sys", name: "service_contract_usages", columns: CONTRACT_USAGES, rows: contract_usages },
    View { schema: "sys", name: "routes", columns: ROUTES, rows: routes },
    View { schema: "sys", name: "remote_service_bindings", columns: BINDINGS, rows: bindings },
    View { schema: "sys", name: "conversation_priorities", columns: PRIORITIES, rows: priorities },
];

const MESSAGE_TYPES: &[ViewColumn] = &[
    public_name("name", SqlType::SYSNAME),
    required("message_type_id", SqlType::Int),
    optional("principal_id", SqlType::Int),
    required("validation", SqlType::Char(2)),
    optional("validation_desc", SqlType::nvarchar(60)),
    optional("xml_collection_id", SqlType::Int),
];

fn message_types(tx: &Tx<'_>, database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    Ok(rows_of(tx, database, |database| {
        database
            .message_types
            .iter()
            .filter(|it| visible(tx, Securable::MessageType(database.def.id, it.id)))
            .map(|it| {
                vec![
                    binary_name(&it.name),
                    it.id.0.into(),
                    it.owner.0.into(),
                    fixed(it.validation.code(), 2),
                    name(it.validation.description()),
                    it.collection.map(|id| id.0).into(),
                ]
            })
    }))
}

const CONTRACTS: &[ViewColumn] = &[
    public_name("name", SqlType::SYSNAME),
    required("service_contract_id", SqlType::Int),
    optional("principal_id", SqlType::Int),
];

fn contracts(tx: &Tx<'_>, database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    Ok(rows_of(tx, database, |database| {
        database
            .contracts
            .iter()
            .filter(|it| visible(tx, Securable::Contract(database.def.id, it.id)))
            .map(|it| vec![binary_name(&it.name), it.id.0.into(), it.owner.0.into()])
    }))
}

const CONTRACT_MESSAGE_USAGES: &[ViewColumn] = &[
    required("service_contract_id", SqlType::Int),
    required("message_type_id", SqlType::Int),
    required("is_sent_by_initiator", SqlType::Bit),
    required("is_sent_by_target", SqlType::Bit),
];

fn contract_message_usages(tx: &Tx<'_>, database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    Ok(rows_of(tx, database, |database| {
        database
            .contracts
            .iter()
            .filter(|it| visible(tx, Securable::Contract(database.def.id, it.id)))
            .flat_map(|contract| {
                contract.usages.iter().map(|usage| {
                    vec![
                        contract.id.0.into(),
                        usage.message_type.0.into(),
                        bit(usage.by_initiator),
                        bit(usage.by_target),
                    ]
                })
            })
    }))
}

const SERVICES: &[ViewColumn] = &[
    public_name("name", SqlType::SYSNAME),
    required("service_id", SqlType::Int),
    optional("principal_id", SqlType::Int),
    required("service_queue_id", SqlType::Int),
];

fn services(tx: &Tx<'_>, database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    Ok(rows_of(tx, database, |database| {
        database
            .services
            .iter()
            .filter(|it| visible(tx, Securable::Service(database.def.id, it.id)))
            .map(|it| vec![binary_name(&it.name), it.id.0.into(), it.owner.0.into(), it.queue.0.into()])
    }))
}

const QUEUE_USAGES: &[ViewColumn] =
    &[required("service_id", SqlType::Int), required("service_queue_id", SqlType::Int)];

fn queue_usages(tx: &Tx<'_>, database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    Ok(rows_of(tx, database, |database| {
        database
            .services
            .iter()
            .filter(|it| visible(tx, Securable::Service(database.def.id, it.id)))
            .map(|it| vec![it.id.0.into(), it.queue.0.into()])
    }))
}

const CONTRACT_USAGES: &[ViewColumn] =
    &[required("service_id", SqlType::Int), required("service_contract_id", SqlType::Int)];

fn contract_usages(tx: &Tx<'_>, database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    Ok(rows_of(tx, database, |database| {
        database
            .services
            .iter()
            .filter(|it| visible(tx, Securable::Service(database.def.id, it.id)))
            .flat_map(|service| {
                service.contracts.iter().map(|contract| vec![service.id.0.into(), contract.0.into()])
            })
    }))
}

const ROUTES: &[ViewColumn] = &[
    required("name", SqlType::SYSNAME),
    required("route_id", SqlType::Int),
    optional("principal_id", SqlType::Int),
    public_name("remote_service_name", SqlType::nvarchar(256)),
    public_name("broker_instance", SqlType::nvarchar(128)),
    optional("lifetime", SqlType::DateTime),
    public_name("address", SqlType::nvarchar(256)),
    public_name("mirror_address", SqlType::nvarchar(256)),
];

fn routes(tx: &Tx<'_>, database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    Ok(rows_of(tx, database, |database| {
        database.routes.iter().filter(|it| visible(tx, Securable::Route(database.def.id, it.id))).map(|it| {
            vec![
                name(&it.name),
                it.id.0.into(),
                it.owner.0.into(),
                it.remote_service.as_deref().map_or(Value::Null, binary_name),
                it.broker_instance.as_deref().map_or(Value::Null, name),
                it.expires.map_or(Value::Null, datetime),
                name(&it.address),
                it.mirror_address.as_deref().map_or(Value::Null, name),
            ]
        })
    }))
}

const BINDINGS: &[ViewColumn] = &[
    required("name", SqlType::SYSNAME),
    required("remote_service_binding_id", SqlType::Int),
    optional("principal_id", SqlType::Int),
    public_name("remote_service_name", SqlType::nvarchar(256)),
    required("service_contract_id", SqlType::Int),
    optional("remote_principal_id", SqlType::Int),
    required("is_anonymous_on", SqlType::Bit),
];

fn bindings(tx: &Tx<'_>, database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    Ok(rows_of(tx, database, |database| {
        database.bindings.iter().filter(|it| visible(tx, Securable::Binding(database.def.id, it.id))).map(
            |it| {
                vec![
                    name(&it.name),
                    it.id.0.into(),
                    it.owner.0.into(),
                    binary_name(&it.remote_service),
                    // 0 means all contracts; the statement cannot name a specific one.
                    0.into(),
                    it.user.0.into(),
                    bit(it.anonymous),
                ]
            },
        )
    }))
}

const PRIORITIES: &[ViewColumn] = &[
    required("priority_id", SqlType::Int),
    required("name", SqlType::SYSNAME),
    optional("service_contract_id", SqlType::Int),
    optional("local_service_id", SqlType::Int),
    public_name("remote_service_name", SqlType::nvarchar(256)),
    required("priority", SqlType::TinyInt),
];

fn priorities(tx: &Tx<'_>, database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    Ok(rows_of(tx, database, |database| {
        database.priorities.iter().map(|it| {
            vec![
                it.id.0.into(),
                name(&it.name),
                it.contract.map(|contract| contract.0).into(),
                it.local_service.map(|service| service.0).into(),
                it.remote_service.as_deref().map_or(Value::Null, binary_name),
                Value::TinyInt(it.level),
            ]
        })
    }))
}

/// The rows for one database; none if the database does not exist.
pub(super) fn rows_of<'a, I: Iterator<Item = Vec<Value>> + 'a>(
    tx: &'a Tx<'_>,
    database: DatabaseId,
    rows: impl FnOnce(&'a DatabaseState) -> I,
) -> Vec<Vec<Value>> {
    tx.state().database(database).map(|database| rows(database).collect()).unwrap_or_default()
}
