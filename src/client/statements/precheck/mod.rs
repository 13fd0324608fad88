//! Statements that find out whether a message would be rejected. None of them delivers anything.

use super::outdated::IS_OUTDATED;
use super::sending::bind_dialog;
use super::template::{Template, template};
use super::unsent::READ_LAST_UNSENT;
use super::{Argument, DialogSpec, Statement};
use crate::client::values::{ContractName, MessageTypeName, SqlValue};

/// No later message has an earlier `enqueue_time`, even if that is rounded or the clock is corrected a little.
const SINCE: &str = "DATEADD(second, -10, SYSUTCDATETIME())";

static TARGET: &Template = template!("sql/target.sql");
static CHECK_DESTINATION: &Template = template!("sql/check_destination.sql", target = TARGET);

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

/// What this database knows of a target service. `sql/target.sql` describes the results.
pub(crate) fn target(to: &str) -> Statement<'_> {
    Statement::look(TARGET).bind("@to", "nvarchar(256)", Argument::Text(to))
}

/// Like [`target`], with the further results that `sql/check_destination.sql` describes.
pub(crate) fn check_destination(spec: &DialogSpec) -> Statement<'_> {
    bind_services(Statement::look(CHECK_DESTINATION), spec)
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

/// What a pool reads before its first send to a destination. `sql/before_first_send.sql` describes the results.
pub(crate) fn before_first_send(spec: &DialogSpec) -> Statement<'_> {
    let text = template!(
        "sql/before_first_send.sql",
        read_last_unsent = READ_LAST_UNSENT,
        since = SINCE,
        is_outdated = IS_OUTDATED,
        check_destination = CHECK_DESTINATION
    );
    bind_contract(bind_services(Statement::look(text), spec), spec.contract.as_ref())
}

/// One row: only the column `since` of [`before_first_send`].
pub(crate) fn since() -> Statement<'static> {
    Statement::new(format!("SELECT {SINCE} AS since;"))
}

fn bind_services<'a>(statement: Statement<'a>, spec: &'a DialogSpec) -> Statement<'a> {
    statement
        .bind("@from", "nvarchar(256)", Argument::Text(spec.from.as_str()))
        .bind("@to", "nvarchar(256)", Argument::Text(spec.to.as_str()))
        .bind_int("@names_instance", spec.broker_instance.is_some().into())
}

fn bind_contract<'a>(statement: Statement<'a>, contract: Option<&'a ContractName>) -> Statement<'a> {
    statement.bind(
        "@contract",
        "nvarchar(128)",
        Argument::Text(contract.map_or("DEFAULT", ContractName::as_str)),
    )
}
