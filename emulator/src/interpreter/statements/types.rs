//! CREATE TYPE; CREATE and ALTER XML SCHEMA COLLECTION.

use crate::interpreter::names::object_name;
use crate::interpreter::run::execution::{Done, Execution, Stop};
use crate::interpreter::run::frame::Frame;
use crate::relational::{convert, create_type, evaluate};
use crate::tsql::ast::types::{CreateType, SchemaCollectionDefinition};
use crate::value::{SqlType, Value};

/// `CREATE TYPE name FROM base | AS TABLE (..)`
pub(super) async fn create(
    execution: &mut Execution<'_>,
    frame: &mut Frame,
    written: &CreateType,
) -> Result<Done, Stop> {
    execution.operate(frame, |tx, scope| create_type(written, scope, tx)).await?;
    Ok(Done::PLAIN)
}

/// `CREATE | ALTER XML SCHEMA COLLECTION`
pub(super) async fn define_collection(
    execution: &mut Execution<'_>,
    frame: &mut Frame,
    written: &SchemaCollectionDefinition,
) -> Result<Done, Stop> {
    execution
        .operate(frame, |tx, scope| {
            let (_, schemas) = evaluate(&written.schemas, scope, tx)?;
            let text = match convert(schemas, SqlType::Xml, None, false)? {
                Value::Xml(text) => text.to_utf8(),
                _ => String::new(),
            };
            let name = object_name(&written.name)?;
            match written.create {
                true => tx.create_schema_collection(&name, &text),
                false => tx.add_to_schema_collection(&name, &text),
            }
        })
        .await?;
    Ok(Done::PLAIN)
}
