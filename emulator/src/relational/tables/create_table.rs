//! CREATE TABLE: its definition, then the foreign keys, which may refer to the table itself.
//!
//! This file must not know how a statement got here.

use super::computed::type_computed;
use super::definition::table_definition;
use super::foreign_keys::add_foreign_keys;
use crate::engine::{self, Interrupt, Op, TableDef, Tx, TypeReference};
use crate::relational::environment::{Context, Environment};
use crate::relational::types::declared::DatabaseTypes;
use crate::tsql::ast::ddl::{ColumnContent, TableElement};

/// Makes a table. `nullable` tells whether columns may be NULL of which nothing is said.
///
/// # Errors
/// Those of the definition, of computed columns and of foreign keys; 2714, 2760, 262.
pub(crate) fn create_table(
    name: &engine::ObjectName,
    elements: &[TableElement],
    nullable: bool,
    env: &mut dyn Environment,
    tx: &mut Tx<'_>,
) -> Op<()> {
    let mut def = table_definition(elements, &name.name, &DatabaseTypes(tx, tx.database_of(name)?))?;
    if !nullable {
        refuse_null(&mut def, elements);
    }
    let mut ctx = Context::new(env, tx);
    type_computed(&mut def, 0, elements, &name.name, &mut ctx)?;
    let table = ctx.tx.create_table(name, def)?;
    add_foreign_keys(table, elements, false, &mut ctx)
}

fn refuse_null(def: &mut TableDef, elements: &[TableElement]) {
    for element in elements {
        if let TableElement::Column(column) = element
            && column.nullable.is_none()
            && matches!(column.content, ColumnContent::Type(_))
            && let Some(place) = def.column_index(column.name.as_str())
            && !matches!(def.columns[place].reference, Some(TypeReference::User(_)))
        {
            def.columns[place].column.nullable = false;
        }
    }
}

/// Reads a definition without making the table.
///
/// # Errors
/// 40510 for what is not supported; anything else comes when the table is made.
pub(crate) fn check_new_table(
    name: &str,
    elements: &[TableElement],
    env: &mut dyn Environment,
    tx: &mut Tx<'_>,
) -> Op<()> {
    let typed = table_definition(elements, name, &DatabaseTypes::current(tx))
        .map_err(Interrupt::from)
        .and_then(|mut def| type_computed(&mut def, 0, elements, name, &mut Context::new(env, tx)));
    match typed {
        Err(Interrupt::Error(error)) if error.is_unsupported() => Err(error.into()),
        _ => Ok(()),
    }
}
