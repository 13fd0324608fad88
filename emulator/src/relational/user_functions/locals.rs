//! What the body of a user function sees: variables of its own, and the session of its caller.

use crate::error::SqlError;
use crate::relational::environment::{Environment, SessionFacts};
use crate::relational::errors;
use crate::relational::tables::variable::TableVariable;
use crate::relational::types::declared::{Declared, TypedXml};
use crate::tsql::ast::name::eq_ignore_case;
use crate::value::{SqlType, Value};

/// How many functions may run inside each other.
const DEEPEST: usize = 32;

/// The environment of one call.
pub(super) struct Locals<'o> {
    outer: &'o mut dyn Environment,
    scalars: Vec<(String, SqlType, Option<TypedXml>, Value)>,
    tables: Vec<(String, TableVariable)>,
    row_count: usize,
    depth: usize,
    /// Whether the function is only being made, so that tables may come later.
    is_new: bool,
}

impl<'o> Locals<'o> {
    /// Without any variables, for a call from `outer`.
    ///
    /// # Errors
    /// 217 within too many others.
    pub(super) fn new(outer: &'o mut dyn Environment) -> Result<Locals<'o>, SqlError> {
        let depth = outer.function_depth() + 1;
        if depth > DEEPEST {
            return Err(errors::views_nested_too_deeply());
        }
        let (scalars, tables) = (Vec::new(), Vec::new());
        Ok(Locals { outer, scalars, tables, row_count: 0, depth, is_new: false })
    }

    /// The same for a function that is only being made.
    pub(super) fn of_new_function(self) -> Locals<'o> {
        Locals { is_new: true, ..self }
    }

    /// Adds a variable that is NULL or empty; one that is there stays as it is.
    pub(super) fn declare(&mut self, name: &str, ty: &Declared) -> Result<(), SqlError> {
        match ty {
            Declared::Table(ty) => self.declare_table(name, TableVariable::of_type(ty)),
            _ if self.variable(name).is_some() => {}
            _ => self.scalars.push((name.to_owned(), ty.scalar()?, ty.typed_xml(), Value::Null)),
        }
        Ok(())
    }

    /// Adds a parameter. That of a table takes the name of the caller's variable as its argument, or NULL.
    ///
    /// # Errors
    /// 206 for a table of another type; those of validation.
    pub(super) fn pass(&mut self, name: &str, ty: &Declared, argument: Value) -> Result<(), SqlError> {
        let Declared::Table(ty) = ty else {
            self.declare(name, ty)?;
            return self.set_variable(name, argument);
        };
        let passed = match argument {
            Value::Text(variable) => self.outer.table_variable(&variable.to_utf8()),
            _ => None,
        };
        self.declare_table(name, TableVariable::parameter(ty, passed)?);
        Ok(())
    }

    /// Adds a table variable; one that is there keeps its rows.
    pub(super) fn declare_table(&mut self, name: &str, table: TableVariable) {
        if self.table(name).is_none() {
            self.tables.push((name.to_owned(), table));
        }
    }

    /// A table variable.
    pub(super) fn table(&self, name: &str) -> Option<&TableVariable> {
        self.tables.iter().find(|(known, _)| eq_ignore_case(known, name)).map(|(_, table)| table)
    }

    /// Notes how many rows the last statement was about.
    pub(super) fn count_rows(&mut self, count: usize) {
        self.row_count = count;
    }
}

impl Environment for Locals<'_> {
    fn variable(&self, name: &str) -> Option<(&SqlType, &Value)> {
        let found = self.scalars.iter().find(|(known, ..)| eq_ignore_case(known, name));
        found.map(|(_, ty, _, value)| (ty, value))
    }

    fn set_variable(&mut self, name: &str, new: Value) -> Result<(), SqlError> {
        if let Some((.., xml, value)) =
            self.scalars.iter_mut().find(|(known, ..)| eq_ignore_case(known, name))
        {
            xml.iter().try_for_each(|xml| xml.validate(&new))?;
            *value = new;
        }
        Ok(())
    }

    fn table_variable(&self, name: &str) -> Option<&TableVariable> {
        self.table(name)
    }

    fn table_variable_mut(&mut self, name: &str) -> Option<&mut TableVariable> {
        self.tables.iter_mut().find(|(known, _)| eq_ignore_case(known, name)).map(|(_, table)| table)
    }

    fn global(&self, name: &str) -> Option<(SqlType, Value)> {
        if name.eq_ignore_ascii_case("@@ROWCOUNT") {
            return Some((SqlType::Int, Value::Int(i32::try_from(self.row_count).unwrap_or(i32::MAX))));
        }
        self.outer.global(name)
    }

    fn session(&self) -> &SessionFacts {
        self.outer.session()
    }

    fn may_come_later(&mut self) -> bool {
        self.is_new
    }

    fn note_work(&mut self) -> Result<(), SqlError> {
        self.outer.note_work()
    }

    fn note_skipped_null(&mut self) {
        self.outer.note_skipped_null();
    }

    fn function_depth(&self) -> usize {
        self.depth
    }

    /// The identities of its own tables are no concern of the caller.
    fn identity_inserted(&mut self, _: i64) {}
}
