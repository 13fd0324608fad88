//! CREATE and ALTER VIEW, and refreshing a view's definition.

use std::sync::Arc;

use crate::engine::{self, ModuleDef, ModuleKind, ObjectKind, Permission};
use crate::interpreter::names::{object_name, object_name_of_text};
use crate::interpreter::run::execution::{Done, Execution, Stop};
use crate::interpreter::run::frame::Frame;
use crate::relational::{view_columns, view_definition};
use crate::tsql::ast::ddl::{ModuleAction, ViewDefinition};

/// `CREATE | ALTER | CREATE OR ALTER VIEW`
pub(in crate::interpreter) async fn define(
    execution: &mut Execution<'_>,
    frame: &mut Frame,
    definition: &ViewDefinition,
) -> Result<Done, Stop> {
    let quoted_identifier = execution.state.options.quoted_identifier;
    let text: Arc<str> = frame.program.text[..definition.text.end].into();
    execution
        .operate(frame, |tx, scope| {
            let name = object_name(&definition.name)?;
            let module = ModuleDef {
                kind: ModuleKind::View,
                text: Arc::clone(&text),
                parameters: 0,
                signature: Vec::new(),
                execute_as: None,
                quoted_identifier,
                columns: view_columns(definition, scope, tx)?,
                encrypted: definition.encryption,
                schema_bound: definition.schema_binding,
            };
            match definition.action {
                ModuleAction::Alter => tx.alter_module(&name, module).map(drop),
                action => {
                    let or_alter = action == ModuleAction::CreateOrAlter;
                    tx.create_module(&name, module, Permission::CreateView, or_alter).map(drop)
                }
            }
        })
        .await?;
    Ok(Done::PLAIN)
}

/// `sp_refreshview`: updates the view's columns to those that its query now returns.
///
/// # Errors
/// 208 if the name is not a view, and errors in the view's query.
pub(in crate::interpreter) async fn refresh(execution: &mut Execution<'_>, name: &str) -> Result<(), Stop> {
    execution
        .operate(&mut Frame::bare(), |tx, scope| {
            let name = object_name_of_text(name)?;
            let (_, object) = tx.resolve_object(&name)?;
            let module = match &object.kind {
                ObjectKind::Procedure(module) if module.kind == ModuleKind::View => module.clone(),
                _ => return Err(engine::errors::invalid_object(&name.to_string()).into()),
            };
            let columns = view_columns(&view_definition(&module)?, scope, tx)?;
            tx.alter_module(&name, ModuleDef { columns, ..module }).map(drop)
        })
        .await
}
