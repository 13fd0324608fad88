//! The types that a program's variables and parameters may have, looked up before anything of it runs.

use super::execution::Execution;
use crate::engine::ObjectKey;
use crate::error::SqlError;
use crate::interpreter::session::state::SessionState;
use crate::relational::{DatabaseTypes, Declared, Types};
use crate::tsql::ast::name::{DataTypeName, Ident};
use crate::value::NamedCollation;

/// The types that a session sees, outside of any operation.
#[derive(Clone, Copy)]
pub(in crate::interpreter) struct SessionTypes<'s> {
    state: &'s SessionState,
    module: Option<ObjectKey>,
    /// The database that a preceding USE will have switched to.
    database: Option<&'s Ident>,
}

impl Execution<'_> {
    /// The types visible to a module, or to a batch if `module` is `None`.
    pub(in crate::interpreter) fn types(&self, module: Option<ObjectKey>) -> SessionTypes<'_> {
        SessionTypes { state: self.state, module, database: None }
    }
}

impl<'s> SessionTypes<'s> {
    /// The types visible after a USE.
    pub(super) fn after_use(self, database: Option<&'s Ident>) -> SessionTypes<'s> {
        SessionTypes { database, ..self }
    }
}

impl SessionTypes<'_> {
    fn look<T>(&self, ask: impl FnOnce(DatabaseTypes<'_, '_>) -> T) -> T {
        let call = self.state.call();
        self.state.instance.call(|core| {
            core.look(&call, |tx| {
                tx.run_in_module(self.module);
                let used = self.database.and_then(|name| tx.state().database_by_name(name.as_str()));
                ask(used.map_or(DatabaseTypes::current(tx), |used| DatabaseTypes(tx, used.def.id)))
            })
        })
    }
}

impl Types for SessionTypes<'_> {
    fn collation(&self, database_default: bool) -> NamedCollation {
        self.look(|types| types.collation(database_default))
    }

    fn defined(&self, name: &DataTypeName) -> Result<Declared, SqlError> {
        self.look(|types| {
            let declared = types.defined(name)?;
            types.require_use(&declared)?;
            Ok(declared)
        })
    }
}
