//! The variables of a running program, found by their names.
//!
//! A request can have hundreds of parameters, so names are looked up by a case-insensitive hash.

use std::sync::Arc;

use foldhash::HashMap;

use super::types::SessionTypes;
use crate::error::SqlError;
use crate::interpreter::errors;
use crate::interpreter::program::{DeclaredContent, Program};
use crate::interpreter::session::cursor::Captured;
use crate::relational::{Declared, TableVariable, TypedXml, Types};
use crate::tsql::ast::name::eq_ignore_case;
use crate::value::{SqlType, Value};

/// A variable given to a program from outside: a parameter.
#[derive(Debug, Clone)]
pub(in crate::interpreter) struct ParameterValue {
    /// Its name with the `@`.
    pub(in crate::interpreter) name: Arc<str>,
    /// Its initial content.
    pub(in crate::interpreter) content: Content,
}

/// The variables of a frame.
#[derive(Default)]
pub(in crate::interpreter) struct Variables {
    slots: Vec<Slot>,
    /// Slot indexes by name hash. If two names have the same hash, only the first is stored here.
    places: HashMap<u64, usize>,
}

/// One variable.
struct Slot {
    name: Arc<str>,
    /// The step that declares it; the name is unknown before.
    visible_from: usize,
    content: Content,
}

/// What a variable holds.
#[derive(Debug, Clone)]
pub(in crate::interpreter) enum Content {
    /// A value and, for typed xml, the schemas that it must conform to.
    Scalar(SqlType, Value, Option<TypedXml>),
    Table(Box<TableVariable>),
    Cursor,
    /// A variable of an unsupported type. Using it raises this error.
    Refused(Box<SqlError>),
}

impl Variables {
    /// Adds the parameters. Even on error, all of them are added except duplicates of an earlier name.
    ///
    /// # Errors
    /// 134 for the first name that is declared twice.
    pub(super) fn add_parameters(&mut self, parameters: Vec<ParameterValue>) -> Result<(), SqlError> {
        let mut outcome = Ok(());
        self.slots.reserve(parameters.len());
        self.places.reserve(parameters.len());
        for parameter in parameters {
            let added = self.add(parameter.name, 0, parameter.content);
            outcome = outcome.and(added);
        }
        outcome
    }

    /// Adds what a program declares.
    ///
    /// # Errors
    /// 134 if a variable has the name of a parameter, 2715 for an unknown type, and errors in a table variable's
    /// definition.
    pub(super) fn add_declared(
        &mut self,
        program: &Program,
        types: SessionTypes<'_>,
    ) -> Result<(), SqlError> {
        for declared in &program.variables {
            content(&declared.content, &types.after_use(declared.database.as_ref()))
                .and_then(|content| self.add(declared.name.as_str().into(), declared.step, content))
                .map_err(|error| error.at_line(declared.line))?;
        }
        Ok(())
    }

    /// Inserts table variables before all other variables.
    pub(super) fn put_first<const N: usize>(&mut self, tables: [(&str, TableVariable); N]) {
        let first = tables.map(|(name, table)| Slot {
            name: name.into(),
            visible_from: 0,
            content: Content::Table(Box::new(table)),
        });
        self.places.values_mut().for_each(|place| *place += N);
        for (place, slot) in first.iter().enumerate() {
            self.places.insert(folded_hash(&slot.name), place);
        }
        self.slots.splice(0..0, first);
    }

    /// Empties the first `count` table variables.
    pub(super) fn empty_first(&mut self, count: usize) {
        for slot in self.slots.iter_mut().take(count) {
            if let Content::Table(table) = &mut slot.content {
                **table = table.emptied();
            }
        }
    }

    /// The scalar variables as they are now.
    pub(in crate::interpreter) fn capture(&self) -> Captured {
        let scalar = |slot: &Slot| match &slot.content {
            Content::Scalar(ty, value, _) => Some((Arc::clone(&slot.name), *ty, value.clone())),
            _ => None,
        };
        self.slots.iter().filter_map(scalar).collect()
    }

    /// Names and types of the scalar variables that came before the last `declared` ones.
    pub(super) fn before(&self, declared: usize) -> impl Iterator<Item = (&str, &SqlType)> {
        let count = self.slots.len() - declared;
        self.slots[..count].iter().filter_map(|slot| match &slot.content {
            Content::Scalar(ty, ..) => Some((&*slot.name, ty)),
            _ => None,
        })
    }

    fn add(&mut self, name: Arc<str>, visible_from: usize, content: Content) -> Result<(), SqlError> {
        let place = self.slots.len();
        let taken = *self.places.entry(folded_hash(&name)).or_insert(place) != place;
        if taken && self.find(&name, usize::MAX).is_some() {
            return Err(errors::variable_declared_twice(&name));
        }
        self.slots.push(Slot { name, visible_from, content });
        Ok(())
    }

    /// Where a variable is kept, if step `at` may use its name.
    pub(in crate::interpreter) fn find(&self, name: &str, at: usize) -> Option<usize> {
        let place = *self.places.get(&folded_hash(name))?;
        let is_named = |slot: &Slot| eq_ignore_case(&slot.name, name);
        let place =
            if is_named(&self.slots[place]) { place } else { self.slots.iter().position(is_named)? };
        (self.slots[place].visible_from <= at).then_some(place)
    }

    /// Type and value of the scalar variable of that name, if step `at` may use it.
    pub(super) fn known(&self, name: &str, at: usize) -> Option<(&SqlType, &Value)> {
        self.scalar(self.find(name, at)?)
    }

    /// Type and value of a scalar variable.
    pub(in crate::interpreter) fn scalar(&self, slot: usize) -> Option<(&SqlType, &Value)> {
        match &self.slots.get(slot)?.content {
            Content::Scalar(ty, value, _) => Some((ty, value)),
            _ => None,
        }
    }

    /// Whether step `at` may use a cursor variable of that name.
    pub(in crate::interpreter) fn is_cursor(&self, name: &str, at: usize) -> bool {
        self.find(name, at).is_some_and(|slot| matches!(self.slots[slot].content, Content::Cursor))
    }

    /// The error for a name that step `at` wrongly uses as a scalar variable.
    pub(in crate::interpreter) fn misuse(&self, name: &str, at: usize) -> SqlError {
        match self.find(name, at).map(|slot| &self.slots[slot].content) {
            Some(Content::Cursor) => errors::cursor_variable_as_value(name),
            Some(Content::Refused(error)) => SqlError::clone(error),
            _ => errors::variable_not_declared(name),
        }
    }

    /// Checks a value that is meant for a variable of typed xml.
    pub(super) fn validate(&self, slot: usize, value: &Value) -> Result<(), SqlError> {
        match &self.slots[slot].content {
            Content::Scalar(_, _, Some(xml)) => xml.validate(value),
            _ => Ok(()),
        }
    }

    /// Stores a value of the variable's own type.
    pub(in crate::interpreter) fn set(&mut self, slot: usize, new: Value) {
        if let Some(Slot { content: Content::Scalar(_, value, _), .. }) = self.slots.get_mut(slot) {
            *value = new;
        }
    }

    /// The table in a table variable.
    pub(in crate::interpreter) fn table(&self, slot: usize) -> Option<&TableVariable> {
        match &self.slots.get(slot)?.content {
            Content::Table(table) => Some(table),
            _ => None,
        }
    }

    /// The table in a table variable, to change.
    pub(in crate::interpreter) fn table_mut(&mut self, slot: usize) -> Option<&mut TableVariable> {
        match &mut self.slots.get_mut(slot)?.content {
            Content::Table(table) => Some(table),
            _ => None,
        }
    }

    /// Type and value of the parameter or variable of that name, wherever it is declared.
    pub(in crate::interpreter) fn value_of(&self, name: &str) -> Option<(SqlType, Value)> {
        let slot = self.find(name, usize::MAX)?;
        self.scalar(slot).map(|(ty, value)| (*ty, value.clone()))
    }
}

fn content(declared: &DeclaredContent, types: &dyn Types) -> Result<Content, SqlError> {
    match declared {
        DeclaredContent::Scalar(data_type) => match types.declared(data_type) {
            Ok(Declared::Table(ty)) => Ok(Content::Table(Box::new(TableVariable::of_type(&ty)))),
            Ok(ty) => Ok(Content::Scalar(ty.scalar()?, Value::Null, ty.typed_xml())),
            Err(error) if error.is_unsupported() => Ok(Content::Refused(Box::new(error))),
            Err(error) => Err(error),
        },
        DeclaredContent::Table(elements) => {
            Ok(Content::Table(Box::new(TableVariable::define(elements, types)?)))
        }
        DeclaredContent::Cursor => Ok(Content::Cursor),
    }
}

/// A case-insensitive hash of a name.
fn folded_hash(name: &str) -> u64 {
    if name.is_ascii() {
        return hash_without_case(name.as_bytes());
    }
    let folded: String = name.chars().flat_map(char::to_lowercase).collect();
    hash_without_case(folded.as_bytes())
}

/// Hashes eight bytes at a time, setting in each byte the bit that distinguishes lower case from upper case.
fn hash_without_case(name: &[u8]) -> u64 {
    const LOWER_CASE: u64 = 0x2020_2020_2020_2020;
    let mix = |hash: u64, bytes: [u8; 8]| {
        let mixed = (hash ^ (u64::from_le_bytes(bytes) | LOWER_CASE)).wrapping_mul(0x9E37_79B9_7F4A_7C15);
        mixed ^ (mixed >> 32)
    };
    let (whole, rest) = name.as_chunks::<8>();
    let mut last = [0; 8];
    last.iter_mut().zip(rest).for_each(|(to, from)| *to = *from);
    mix(whole.iter().fold(0, |hash, bytes| mix(hash, *bytes)), last)
}

#[cfg(test)]
mod tests {
    use super::{Content, Variables, folded_hash};

    #[test]
    fn names_are_found_without_case_and_from_their_declaration_on() {
        let mut variables = Variables::default();
        for (step, name) in ["@a", "@Größe", "@c"].into_iter().enumerate() {
            variables.add(name.into(), step, Content::Cursor).unwrap();
        }
        assert_eq!(variables.find("@A", 0), Some(0));
        assert_eq!(variables.find("@GRÖßE", 1), Some(1));
        assert_eq!(variables.find("@c", 1), None);
        assert_eq!(variables.find("@d", 9), None);
        assert!(variables.add("@C".into(), 0, Content::Cursor).is_err());
    }

    #[test]
    fn names_of_one_hash_are_kept_apart() {
        let mut variables = Variables::default();
        variables.add("@a".into(), 0, Content::Cursor).unwrap();
        variables.places.insert(folded_hash("@b"), 0);
        assert_eq!(variables.find("@b", 0), None);
        variables.add("@b".into(), 0, Content::Cursor).unwrap();
        assert_eq!(variables.find("@b", 0), Some(1));
    }
}
