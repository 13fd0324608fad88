//! CREATE TABLE: its definition, then the foreign keys, which may refer to the table itself.

use super::computed::type_computed;
use super::definition::table_definition;
use super::foreign_keys::add_foreign_keys;
use crate::engine::{self, DatabaseId, Interrupt, Op, TableDef, Tx, TypeReference};
use crate::relational::environment::{Context, Environment};
use crate::relational::types::declared::DatabaseTypes;
use crate::tsql::ast::ddl::{ColumnContent, TableElement};

/// Creates a table. `null_default` is as for [`apply_null_default`].
///
/// # Errors
/// Errors from the definition, computed columns and foreign keys; 2714, 2760, 262.
pub(crate) fn create_table(
    name: &engine::ObjectName,
    elements: &[TableElement],
    null_default: Option<bool>,
    env: &mut dyn Environment,
    tx: &mut Tx<'_>,
) -> Op<()> {
    let database = tx.database_of(name)?;
    let mut def = table_definition(elements, &name.name, &DatabaseTypes(tx, database))?;
    apply_null_default(&mut def, elements, null_default, database, tx);
    let mut ctx = Context::new(env, tx);
    type_computed(&mut def, 0, elements, &name.name, &mut ctx)?;
    let table = ctx.tx.create_table(name, def)?;
    add_foreign_keys(table, elements, false, &mut ctx)
}

/// Applies the default nullability to new columns that specify neither NULL nor NOT NULL. `null_default` comes from the
/// session's options. If it is `None`, the ANSI_NULL_DEFAULT option of the table's database decides.
pub(super) fn apply_null_default(
    def: &mut TableDef,
    elements: &[TableElement],
    null_default: Option<bool>,
    database: DatabaseId,
    tx: &Tx<'_>,
) {
    let of_database =
        || tx.state().database(database).is_some_and(|it| it.def.has_option("ANSI_NULL_DEFAULT", "ON"));
    if null_default.unwrap_or_else(of_database) {
        return;
    }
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

/// Checks a definition without creating the table.
///
/// # Errors
/// 40510 for unsupported features. Other errors are reported when the table is created.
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
