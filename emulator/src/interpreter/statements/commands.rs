//! The command name that `sys.dm_exec_requests` shows for the running statement.

use crate::tsql::ast::StatementKind;
use crate::tsql::ast::broker::BrokerStatement;
use crate::tsql::ast::ddl::DdlStatement;

/// Name of the kind of a statement.
pub(in crate::interpreter) fn name_of(statement: &StatementKind) -> &'static str {
    match statement {
        StatementKind::Select(_) => "SELECT",
        StatementKind::Insert(_) => "INSERT",
        StatementKind::Update(_) => "UPDATE",
        StatementKind::Delete(_) => "DELETE",
        StatementKind::Merge(_) => "MERGE",
        StatementKind::WaitFor(_) => "WAITFOR",
        StatementKind::Execute(_) => "EXECUTE",
        StatementKind::Print(_) => "PRINT",
        StatementKind::RaiseError(_) => "RAISERROR",
        StatementKind::Throw(_) => "THROW",
        StatementKind::Declare(_) | StatementKind::SetVariable(_) => "ASSIGN",
        StatementKind::SetOptions(_) => "SET OPTION",
        StatementKind::Use(_) => "USE DATABASE",
        StatementKind::Kill(_) => "KILL",
        StatementKind::Transaction(_) => "TRANSACTION",
        StatementKind::Cursor(_) => "CURSOR",
        StatementKind::Broker(statement) => conversation(statement),
        StatementKind::BrokerDdl(_) => "BROKER DDL",
        StatementKind::Ddl(statement) => definition(statement),
        StatementKind::Security(_) => "SECURITY",
        _ => "CONDITIONAL",
    }
}

fn conversation(statement: &BrokerStatement) -> &'static str {
    match statement {
        BrokerStatement::BeginDialog(_) => "BEGIN DIALOG",
        BrokerStatement::BeginConversationTimer(_) => "BEGIN CONVERSATION TIMER",
        BrokerStatement::Send(_) => "SEND",
        BrokerStatement::Receive(_) => "RECEIVE",
        BrokerStatement::GetConversationGroup(_) => "GET CONVERSATION GROUP",
        BrokerStatement::MoveConversation(_) => "MOVE CONVERSATION",
        BrokerStatement::EndConversation(_) => "END CONVERSATION",
    }
}

fn definition(statement: &DdlStatement) -> &'static str {
    match statement {
        DdlStatement::CreateTable(_) => "CREATE TABLE",
        DdlStatement::AlterTable(_) => "ALTER TABLE",
        DdlStatement::CreateIndex(_) => "CREATE INDEX",
        DdlStatement::AlterIndex(_) => "ALTER INDEX",
        DdlStatement::DropIndex { .. } => "DROP INDEX",
        DdlStatement::TruncateTable(_) => "TRUNCATE TABLE",
        DdlStatement::CreateSchema(_) => "CREATE SCHEMA",
        DdlStatement::CreateDatabase(_) => "CREATE DATABASE",
        DdlStatement::AlterDatabase(_) => "ALTER DATABASE",
        DdlStatement::Drop(_) => "DROP",
        _ => "DDL",
    }
}
