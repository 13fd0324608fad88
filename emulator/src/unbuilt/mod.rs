//! Names that are built into SQL Server. Using one that the emulator lacks raises 40510, so that users do not search
//! for a mistake in their own script.
//!
//! The names are in `names.txt`. A name may stay there after it has been implemented, since the list is checked last.

use crate::error::SqlError;
use crate::value::Value;

/// A kind of built-in name.
#[derive(Debug, Clone, Copy)]
pub(crate) enum BuiltIn {
    /// A function, `@@` functions included.
    Function,
    /// A system procedure.
    Procedure,
    /// A view of the schema `sys`.
    View,
    /// A view of INFORMATION_SCHEMA.
    InformationSchema,
    /// A view that needs no schema.
    Compatibility,
    /// A table of master or msdb.
    Table,
    /// A property that SERVERPROPERTY, OBJECTPROPERTY or one of their relatives knows. These are listed only while
    /// the emulator lacks them.
    Property,
}

/// Error 40510 if SQL Server has this name.
pub(crate) fn check(kind: BuiltIn, name: &str) -> Option<SqlError> {
    let (section, title) = match kind {
        BuiltIn::Function => ("[functions]", "function "),
        BuiltIn::Procedure => ("[procedures]", "the procedure "),
        BuiltIn::View => ("[views]", "the view sys."),
        BuiltIn::InformationSchema => ("[information_schema]", "the view INFORMATION_SCHEMA."),
        BuiltIn::Compatibility => ("[compatibility]", "the view "),
        BuiltIn::Table => ("[tables]", "the table "),
        BuiltIn::Property => ("[properties]", "the property "),
    };
    let words = include_str!("names.txt").split_whitespace().skip_while(|word| *word != section);
    let lower = name.to_ascii_lowercase();
    let fits = |word: &str| word.strip_suffix('*').map_or(word == lower, |start| lower.starts_with(start));
    let known = words.skip(1).take_while(|word| !word.starts_with('[')).any(fits);
    known.then(|| SqlError::unsupported(format_args!("{title}{name}")))
}

/// The value of a property that the emulator does not know: NULL, or an error if SQL Server has the property.
pub(crate) fn property(name: &str) -> Result<Value, SqlError> {
    check(BuiltIn::Property, name).map_or(Ok(Value::Null), Err)
}

/// Error 40510 for a name in FROM that SQL Server has and that is not one of the emulator's views.
pub(crate) fn view(schema: Option<&str>, name: &str) -> Option<SqlError> {
    let is = |wanted: &str| schema.is_some_and(|schema| schema.eq_ignore_ascii_case(wanted));
    if is("INFORMATION_SCHEMA") {
        return check(BuiltIn::InformationSchema, name);
    }
    let is_old = name.get(..3).is_some_and(|start| start.eq_ignore_ascii_case("sys"));
    let old =
        (is_old && (schema.is_none() || is("sys") || is("dbo"))).then(|| check(BuiltIn::Compatibility, name));
    old.flatten().or_else(|| is("sys").then(|| check(BuiltIn::View, name)).flatten())
}
