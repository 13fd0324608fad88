//! Recognises a dialog that many senders share. Its initiator belongs either to a slot of a pool or to the pump.
//!
//! `ssbroker.is_shared_dialog` in `sql/07-sending.sql` has the same rule, for a login that cannot see the initiator or
//! the pump's table. Every lookup is a seek.

use super::super::quoted_text;
use super::super::slots::READ_OWNER;
use crate::client::values::GroupMark;

/// Declares and sets what [`check`] uses. It appears once in a request.
pub(super) fn declarations() -> String {
    format!(
        "{} DECLARE @is_shared bit, @conversation uniqueidentifier, @own_state char(2), @far_broker nvarchar(128), \
         @far_procedure nvarchar(300), @asks_procedure int = CASE WHEN ISNULL(IS_MEMBER(N'db_owner'), 0) = 0 THEN \
         HAS_PERMS_BY_NAME(N'ssbroker.is_shared_dialog', N'OBJECT', N'EXECUTE') END;",
        declare_initiator()
    )
}

/// Sets `@is_shared` for the conversation `@handle`, and `@own_state` to the state of that endpoint.
///
/// An initiator in another database of the instance is read there if the login can. No procedure is called there,
/// because the owner of that database could run any code as this login.
pub(super) fn check() -> String {
    let read_initiator = read_initiator();
    let elsewhere = quoted_text(&format!("{} {read_initiator}", declare_initiator()));
    format!(
        "SELECT @is_shared = 0, @conversation = NULL, @initiator = NULL, @own_state = NULL, @far_broker = NULL, \
         @far_procedure = NULL; SELECT @conversation = conversation_id, @own_state = state, @far_broker = \
         UPPER(far_broker_instance) FROM sys.conversation_endpoints WITH (NOLOCK) WHERE conversation_handle = @handle; \
         {read_initiator} IF @is_shared = 0 AND @asks_procedure = 1 EXEC [ssbroker].[is_shared_dialog] @handle, \
         @is_shared OUTPUT; IF @is_shared = 0 AND @initiator IS NULL AND @far_broker IS NOT NULL BEGIN SELECT \
         @far_procedure = QUOTENAME(name) + N'.sys.sp_executesql' FROM sys.databases WITH (NOLOCK) WHERE \
         CONVERT(nchar(36), service_broker_guid) = @far_broker AND database_id <> DB_ID() AND HAS_DBACCESS(name) = 1; \
         IF @far_procedure IS NOT NULL BEGIN TRY EXEC @far_procedure {elsewhere}, N'@conversation uniqueidentifier, \
         @is_shared bit OUTPUT', @conversation, @is_shared OUTPUT; END TRY BEGIN CATCH IF XACT_STATE() <> 1 THROW; END \
         CATCH; END;"
    )
}

fn declare_initiator() -> String {
    format!(
        "{READ_OWNER} DECLARE @initiator uniqueidentifier, @reads_pump int = CASE WHEN \
         OBJECT_ID(N'ssbroker_internal.dialogs', N'U') IS NOT NULL THEN \
         HAS_PERMS_BY_NAME(N'ssbroker_internal.dialogs', N'OBJECT', N'SELECT') END;"
    )
}

/// The group of a slot has the mark of a pool and the id of its broker. The other dialogs of pools have random bytes
/// there.
fn read_initiator() -> String {
    let mark = GroupMark::PoolDialog.sql_prefix();
    format!(
        "SELECT @initiator = conversation_handle, @is_shared = CASE WHEN CONVERT(nchar(36), conversation_group_id) LIKE \
         N'{mark}____-____-' + @owner + N'%' THEN 1 ELSE 0 END FROM sys.conversation_endpoints WITH (NOLOCK) WHERE \
         conversation_id = @conversation AND is_initiator = 1; IF @is_shared = 0 AND @reads_pump = 1 IF EXISTS (SELECT \
         1 FROM [ssbroker_internal].[dialogs] WITH (NOLOCK) WHERE conversation_handle = @initiator) SET @is_shared = 1;"
    )
}
