//! CREATE, ALTER and DROP of databases and schemas, and DROP of everything that is not a broker object.

use crate::engine::{self, BrokerOption, ChangeTrackingOption, ModuleKind, Op, Tx, UserAccess};
use crate::error::SqlError;
use crate::interpreter::errors;
use crate::interpreter::names::object_name;
use crate::interpreter::run::execution::{Done, Execution, Raised, Stop};
use crate::interpreter::run::frame::Frame;
use crate::interpreter::run::scope::Scope;
use crate::output::Event;
use crate::tsql::ast::ObjectName;
use crate::tsql::ast::ddl::{
    AlterDatabase, AlterDatabaseAction, CreateDatabase, CreateSchema, DatabaseOption, Drop, DropKind,
    RetentionOptions, RetentionUnit, Termination,
};
use crate::tsql::ast::name::Ident;
use crate::tsql::ast::security::Securable;

/// `CREATE DATABASE name ..`
pub(super) async fn create(
    execution: &mut Execution<'_>,
    frame: &mut Frame,
    statement: &CreateDatabase,
) -> Result<Done, Stop> {
    execution
        .operate(frame, |tx, _| {
            tx.create_database(statement.name.as_str())?;
            for (option, value) in
                [("COLLATE", &statement.collation), ("CONTAINMENT", &statement.containment)]
            {
                let Some(value) = value else { continue };
                let option =
                    engine::DatabaseOption::Stored(option.to_owned(), value.as_str().to_ascii_uppercase());
                tx.alter_database(statement.name.as_str(), &option, engine::Termination::Wait)?;
            }
            Ok(())
        })
        .await?;
    Ok(Done::PLAIN)
}

/// `ALTER DATABASE {name | CURRENT} ..`; each option of a list is a step of the same statement.
pub(super) async fn alter(
    execution: &mut Execution<'_>,
    frame: &mut Frame,
    statement: &AlterDatabase,
) -> Result<Done, Stop> {
    let name = match &statement.name {
        Some(name) => name.as_str().to_owned(),
        None => execution.database_name(),
    };
    match execution.operate(frame, |tx, _| change(&name, &statement.action, tx)).await {
        // Change tracking errors are followed by a second error (measured).
        Err(Stop::Error(raised)) if matches!(raised.error.number, 5088..=5090 | 22115) => {
            let preceding = vec![raised.error];
            Err(Stop::Error(Raised { error: errors::alter_database_failed(), preceding, ..raised }))
        }
        altered => altered.map(|()| Done::PLAIN),
    }
}

/// `CREATE SCHEMA name [AUTHORIZATION owner]`
pub(super) async fn create_schema(
    execution: &mut Execution<'_>,
    frame: &mut Frame,
    statement: &CreateSchema,
) -> Result<Done, Stop> {
    let owner = statement.owner.as_ref().map(Ident::as_str);
    let name = statement.name.as_ref().map(Ident::as_str).or(owner).unwrap_or_default();
    execution.operate(frame, |tx, _| tx.create_schema(name, owner)).await?;
    Ok(Done::PLAIN)
}

/// `ALTER SCHEMA schema TRANSFER object`
pub(super) async fn transfer_object(
    execution: &mut Execution<'_>,
    frame: &mut Frame,
    schema: &Ident,
    object: &Securable,
) -> Result<Done, Stop> {
    execution
        .operate(frame, |tx, _| tx.transfer_object(schema.as_str(), &object_name(&object.name)?))
        .await?;
    Ok(Done::PLAIN)
}

/// `DROP kind [IF EXISTS] a, b`: drops the existing objects in order. Each missing object raises its own error.
pub(super) async fn drop_objects(
    execution: &mut Execution<'_>,
    frame: &mut Frame,
    statement: &Drop,
) -> Result<Done, Stop> {
    let mut missing = None;
    for (index, name) in statement.names.iter().enumerate() {
        execution.make_only(index);
        let drop =
            |tx: &mut Tx<'_>, _: &mut Scope<'_>| drop_one(statement.kind, name, statement.if_exists, tx);
        match execution.operate(frame, drop).await {
            Err(Stop::Error(raised)) if is_missing(&raised.error) => {
                let earlier = missing.replace(raised.error).filter(|_| !execution.guarded);
                if let Some(earlier) = earlier {
                    execution.emit(Event::Error(earlier.at_line(frame.line())));
                }
            }
            dropped => dropped?,
        }
    }
    missing.map_or(Ok(Done::PLAIN), |error| Err(error.into()))
}

/// `CREATE SYNONYM name FOR object`
pub(super) async fn create_synonym(
    execution: &mut Execution<'_>,
    frame: &mut Frame,
    name: &ObjectName,
    base: &ObjectName,
) -> Result<Done, Stop> {
    let define = |tx: &mut Tx<'_>| tx.create_synonym(&object_name(name)?, object_name(base)?);
    execution.operate(frame, |tx, _| define(tx)).await?;
    Ok(Done::PLAIN)
}

fn change(name: &str, action: &AlterDatabaseAction, tx: &mut Tx<'_>) -> Op<()> {
    match action {
        AlterDatabaseAction::Rename(new_name) => tx.rename_database(name, new_name.as_str()),
        AlterDatabaseAction::Collate(collation) => {
            let option = engine::DatabaseOption::Stored("COLLATE".to_owned(), collation.as_str().to_owned());
            tx.alter_database(name, &option, engine::Termination::Wait)
        }
        AlterDatabaseAction::Set { options, termination } => {
            let termination = termination_of(*termination)?;
            options.iter().try_for_each(|option| set(name, option, termination, tx))
        }
    }
}

fn set(name: &str, option: &DatabaseOption, termination: engine::Termination, tx: &mut Tx<'_>) -> Op<()> {
    let broker = |option: BrokerOption, tx: &mut Tx<'_>| tx.alter_database_broker(name, option, termination);
    let other = match option {
        DatabaseOption::EnableBroker => return broker(BrokerOption::Enable, tx),
        DatabaseOption::DisableBroker => return broker(BrokerOption::Disable, tx),
        DatabaseOption::NewBroker => return broker(BrokerOption::New, tx),
        DatabaseOption::ErrorBrokerConversations => return broker(BrokerOption::ErrorConversations, tx),
        DatabaseOption::HonorBrokerPriority(on) => return broker(BrokerOption::HonorPriority(*on), tx),
        DatabaseOption::Trustworthy(on) => engine::DatabaseOption::Trustworthy(*on),
        DatabaseOption::SingleUser => engine::DatabaseOption::Access(UserAccess::Single),
        DatabaseOption::RestrictedUser => engine::DatabaseOption::Access(UserAccess::Restricted),
        DatabaseOption::MultiUser => engine::DatabaseOption::Access(UserAccess::Multi),
        DatabaseOption::ChangeTracking(options) => engine::DatabaseOption::ChangeTracking(
            options.map_or(ChangeTrackingOption::Off, |options| ChangeTrackingOption::On(retention(options))),
        ),
        DatabaseOption::ChangeRetention(options) => {
            engine::DatabaseOption::ChangeTracking(ChangeTrackingOption::Change(retention(*options)))
        }
        DatabaseOption::Other { name, value } => engine::DatabaseOption::Stored(name.clone(), value.clone()),
    };
    tx.alter_database(name, &other, termination)
}

fn retention(written: RetentionOptions) -> engine::RetentionChange {
    let unit = |unit| match unit {
        RetentionUnit::Days => engine::RetentionUnit::Days,
        RetentionUnit::Hours => engine::RetentionUnit::Hours,
        RetentionUnit::Minutes => engine::RetentionUnit::Minutes,
    };
    engine::RetentionChange {
        retention: written.retention.map(|(period, written)| (period, unit(written))),
        auto_cleanup: written.auto_cleanup,
    }
}

fn termination_of(written: Option<Termination>) -> Result<engine::Termination, SqlError> {
    match written {
        None => Ok(engine::Termination::Wait),
        Some(Termination::NoWait) => Ok(engine::Termination::NoWait),
        Some(Termination::RollbackImmediate) => Ok(engine::Termination::RollbackImmediate),
        Some(Termination::RollbackAfter(_)) => Err(SqlError::unsupported("WITH ROLLBACK AFTER")),
    }
}

fn drop_one(kind: DropKind, name: &ObjectName, if_exists: bool, tx: &mut Tx<'_>) -> Op<()> {
    let plain = name.name().as_str();
    let outcome = match kind {
        DropKind::Table => tx.drop_table(&object_name(name)?),
        DropKind::Database => tx.drop_database(plain),
        DropKind::Schema => tx.drop_schema(plain),
        DropKind::Login => tx.drop_login(plain),
        DropKind::User => tx.drop_user(plain),
        DropKind::Role => tx.drop_role(plain),
        DropKind::Procedure => {
            tx.drop_module(&object_name(name)?, "procedure", |module| module.kind == ModuleKind::Procedure)
        }
        DropKind::View => {
            tx.drop_module(&object_name(name)?, "view", |module| module.kind == ModuleKind::View)
        }
        DropKind::Function => {
            tx.drop_module(&object_name(name)?, "function", |module| is_function(module.kind))
        }
        DropKind::Trigger => tx.drop_trigger(&object_name(name)?),
        DropKind::Type => tx.drop_type(&object_name(name)?),
        DropKind::SchemaCollection => tx.drop_schema_collection(&object_name(name)?),
        DropKind::Synonym => tx.drop_synonym(&object_name(name)?),
        DropKind::SecurityPolicy => tx.drop_security_policy(&object_name(name)?),
        DropKind::Sequence => tx.drop_sequence(&object_name(name)?),
    };
    match outcome {
        Err(engine::Interrupt::Error(error)) if if_exists && is_missing(&error) => Ok(()),
        outcome => outcome,
    }
}

/// The errors that DROP raises for something that does not exist.
fn is_missing(error: &SqlError) -> bool {
    matches!(error.number, 218 | 3701 | 15151)
}

fn is_function(kind: ModuleKind) -> bool {
    matches!(
        kind,
        ModuleKind::ScalarFunction | ModuleKind::TableFunction | ModuleKind::MultiStatementFunction
    )
}
