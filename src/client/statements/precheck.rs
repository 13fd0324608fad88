//! Statements that find out whether a message would be rejected. None of them delivers anything.

use super::sending::bind_dialog;
use super::{Argument, DialogSpec, Statement};
use crate::client::values::{ContractName, MessageTypeName};

/// Begins a dialog, sends an empty message of this type and rolls both back. It fails with the same error as a real
/// send. Returns one row: `is_visible`, 0 if the catalog does not show the dialog to this login.
pub(crate) fn try_send<'a>(spec: &'a DialogSpec, message_type: &'a MessageTypeName) -> Statement<'a> {
    let text = format!(
        "SET NOCOUNT ON; DECLARE @handle uniqueidentifier; BEGIN TRANSACTION; BEGIN TRY {} SEND ON CONVERSATION \
         @handle MESSAGE TYPE @type; END TRY BEGIN CATCH IF @@TRANCOUNT > 0 ROLLBACK TRANSACTION; THROW; END \
         CATCH; SELECT COUNT(*) AS is_visible FROM sys.conversation_endpoints WITH (NOLOCK) WHERE \
         conversation_handle = @handle; ROLLBACK TRANSACTION;",
        spec.begin_text()
    );
    bind_dialog(Statement::new(text), spec).bind(
        "@type",
        "nvarchar(128)",
        Argument::Text(message_type.as_str()),
    )
}

/// Returns one row (`accepts_contract`) if the target is certain to be a service of this database. That requires a
/// login that can see all routes and contracts.
pub(crate) fn local_target(spec: &DialogSpec) -> Statement<'_> {
    let statement = Statement::look(
        "IF HAS_PERMS_BY_NAME(QUOTENAME(DB_NAME()), N'DATABASE', N'VIEW DEFINITION') = 1 AND NOT EXISTS (SELECT 1 \
         FROM sys.routes WITH (NOLOCK) WHERE remote_service_name = @to) SELECT (SELECT COUNT(*) FROM \
         sys.service_contract_usages AS u WITH (NOLOCK) JOIN sys.service_contracts AS c WITH (NOLOCK) ON \
         c.service_contract_id = u.service_contract_id WHERE u.service_id = s.service_id AND c.name = @contract) \
         AS accepts_contract FROM sys.services AS s WITH (NOLOCK) WHERE s.name = @to;",
    );
    bind_contract(statement, spec.contract.as_ref()).bind(
        "@to",
        "nvarchar(256)",
        Argument::Text(spec.to.as_str()),
    )
}

/// Returns one row (`validation`) if this login can see the message type.
pub(crate) fn validation_of(message_type: &MessageTypeName) -> Statement<'_> {
    Statement::look("SELECT validation FROM sys.service_message_types WITH (NOLOCK) WHERE name = @type;")
        .bind("@type", "nvarchar(128)", Argument::Text(message_type.as_str()))
}

/// The message types of a contract that have a validation. Rows: `name`.
pub(crate) fn validated_types(contract: Option<&ContractName>) -> Statement<'_> {
    let statement = Statement::look(
        "SELECT t.name FROM sys.service_contracts AS c WITH (NOLOCK) JOIN sys.service_contract_message_usages AS \
         u WITH (NOLOCK) ON u.service_contract_id = c.service_contract_id JOIN sys.service_message_types AS t \
         WITH (NOLOCK) ON t.message_type_id = u.message_type_id WHERE c.name = @contract AND t.validation <> 'N';",
    );
    bind_contract(statement, contract)
}

fn bind_contract<'a>(statement: Statement<'a>, contract: Option<&'a ContractName>) -> Statement<'a> {
    statement.bind(
        "@contract",
        "nvarchar(128)",
        Argument::Text(contract.map_or("DEFAULT", ContractName::as_str)),
    )
}
