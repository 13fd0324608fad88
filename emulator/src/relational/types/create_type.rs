//! CREATE TYPE: converts the syntax of an alias or table type into the engine's definition.

use std::sync::Arc;

use super::declared::{DatabaseTypes, Declared, Types};
use super::system_types::by_name;
use crate::engine::{Op, Tx, UserTypeKind};
use crate::relational::environment::{Context, Environment};
use crate::relational::errors;
use crate::relational::names::engine_name;
use crate::relational::tables::computed::type_computed;
use crate::relational::tables::definition::table_definition;
use crate::tsql::ast::ddl::{ConstraintKind, TableElement};
use crate::tsql::ast::types::{CreateType, TypeContent};
use crate::value::SqlType;

/// Creates a type.
///
/// # Errors
/// 219 for a name that is taken, 222 for an invalid base type, and errors from a table definition.
pub(crate) fn create_type(written: &CreateType, env: &mut dyn Environment, tx: &mut Tx<'_>) -> Op<()> {
    let name = engine_name(&written.name)?;
    if by_name(&name.name).is_some() {
        return Err(errors::name_of_system_type(&name.name).into());
    }
    let types = DatabaseTypes::current(tx);
    let kind = match &written.content {
        TypeContent::Alias { base, nullable } => match types.declared(base)? {
            Declared::System(base) if !matches!(base, SqlType::Xml | SqlType::RowVersion) => {
                UserTypeKind::Alias { base, nullable: *nullable }
            }
            _ => return Err(errors::invalid_base_type(&base.name.to_string()).into()),
        },
        TypeContent::Table(elements) => {
            if let Some(word) = elements.iter().find_map(only_for_tables) {
                return Err(errors::incorrect_syntax(word).into());
            }
            let mut def = table_definition(elements, &name.name, &types)?;
            type_computed(&mut def, 0, elements, &name.name, &mut Context::new(env, tx))?;
            UserTypeKind::Table(Arc::new(def))
        }
    };
    tx.create_type(&name, kind)
}

/// A table type has neither foreign keys nor names for its constraints.
fn only_for_tables(element: &TableElement) -> Option<&'static str> {
    let constraints = match element {
        TableElement::Column(column) => &column.constraints[..],
        TableElement::Constraint(constraint) => std::slice::from_ref(&**constraint),
        TableElement::Index(_) => &[],
    };
    constraints.iter().find_map(|constraint| match constraint.kind {
        ConstraintKind::ForeignKey { .. } => Some("REFERENCES"),
        _ => constraint.name.as_ref().map(|_| "CONSTRAINT"),
    })
}
