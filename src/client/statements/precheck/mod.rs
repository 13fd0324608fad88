//! Statements that find out whether a message would be rejected. None of them delivers anything.

use super::sending::bind_dialog;
use super::template::template;
use super::unsent::READ_LAST_UNSENT;
use super::{Argument, DialogSpec, Statement};
use crate::client::values::{ContractName, MessageTypeName, SqlValue};

/// Fails with the same error as a real send of this type. Without a type it only tries to begin the dialog. Returns
/// one row: `is_visible`.
pub(crate) fn try_send<'a>(spec: &'a DialogSpec, message_type: Option<&'a MessageTypeName>) -> Statement<'a> {
    let text = template!("sql/try_send.sql").fill(&[("begin_dialog", &spec.begin_text())]);
    bind_dialog(Statement::new(text), spec).bind(
        "@type",
        "nvarchar(128)",
        message_type.map_or(Argument::Value(SqlValue::Null), |name| Argument::Text(name.as_str())),
    )
}

/// Returns one row (`accepts_contract`) if the target is certain to be a service of this database.
pub(crate) fn local_target(spec: &DialogSpec) -> Statement<'_> {
    let statement = Statement::look(template!("sql/local_target.sql"));
    bind_contract(statement, spec.contract.as_ref()).bind(
        "@to",
        "nvarchar(256)",
        Argument::Text(spec.to.as_str()),
    )
}

/// Returns one row (`validation`) if this login can see the message type.
pub(crate) fn validation_of(message_type: &MessageTypeName) -> Statement<'_> {
    Statement::look(
        "SELECT CAST(validation AS nvarchar(2)) AS validation \
         FROM sys.service_message_types WITH (NOLOCK) WHERE name = @type;",
    )
    .bind("@type", "nvarchar(128)", Argument::Text(message_type.as_str()))
}

/// The message types of a contract that have a validation. Rows: `name`.
pub(crate) fn validated_types(contract: Option<&ContractName>) -> Statement<'_> {
    bind_contract(Statement::look(template!("sql/validated_types.sql")), contract)
}

/// What a pool without slots reads before its first send. Rows: `name` and `validation` of each message type of the
/// contract. One last row has only `last_unsent`.
pub(crate) fn before_first_send(contract: Option<&ContractName>) -> Statement<'_> {
    let text = template!("sql/before_first_send.sql", read_last_unsent = READ_LAST_UNSENT);
    bind_contract(Statement::look(text), contract)
}

fn bind_contract<'a>(statement: Statement<'a>, contract: Option<&'a ContractName>) -> Statement<'a> {
    statement.bind(
        "@contract",
        "nvarchar(128)",
        Argument::Text(contract.map_or("DEFAULT", ContractName::as_str)),
    )
}
