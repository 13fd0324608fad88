//! `sp_rename`: renames an object, or a column, index or constraint of a table.

use crate::engine::errors;
use crate::engine::{ObjectKey, ObjectKind, ObjectName, Op, TableDef, Tx, same_name};
use crate::error::SqlError;
use crate::name_text::{names_column, split_name};

/// Renames an object or a part of a table. `kind` is the third argument of `sp_rename`.
///
/// # Errors
/// 15004 and 15006 for an invalid new name; 15225 if nothing has that name; 15250 if it is in another database; 15248
/// if nothing of that kind has the name; 15249 for an unknown kind; 15335 if the new name is taken; 15336 for a column
/// that a constraint refers to; 15001 for shipped objects; 40510 for user-defined types and statistics.
pub(crate) fn rename(name: &str, new_name: &str, kind: Option<&str>, tx: &mut Tx<'_>) -> Op<()> {
    let parts = split_name(name).ok_or_else(|| errors::nothing_to_rename(name, kind))?;
    check_new_name(new_name)?;
    match kind.map(str::to_uppercase).as_deref() {
        // Without a kind, `table.name` is a column, a constraint or an index.
        None if is_part_of_table(&parts, tx) => {
            let missing = || errors::nothing_to_rename(name, kind);
            change_table(&parts, missing, tx, |def, part| {
                if def.column_index(part).is_some() {
                    rename_column(def, part, new_name)
                } else if def.constraints().any(|(own, ..)| same_name(own, part)) {
                    rename_constraint(def, part, new_name)
                } else if def.keys.iter().any(|key| same_name(&key.name, part)) {
                    rename_index(def, part, new_name)
                } else {
                    Err(missing())
                }
            })
        }
        None | Some("OBJECT") => rename_object(name, &parts, new_name, kind, tx),
        Some("COLUMN") => {
            let wrong = || errors::wrong_kind_to_rename("COLUMN");
            change_table(&parts, wrong, tx, |def, column| rename_column(def, column, new_name))
        }
        Some("INDEX") => {
            let wrong = || errors::wrong_kind_to_rename("INDEX");
            change_table(&parts, wrong, tx, |def, index| rename_index(def, index, new_name))
        }
        Some("DATABASE") => tx.rename_database(parts.last().map_or(name, String::as_str), new_name),
        Some(kind @ ("USERDATATYPE" | "STATISTICS")) => {
            Err(SqlError::unsupported(format_args!("sp_rename of {kind}")).into())
        }
        Some(kind) => Err(errors::unknown_kind_to_rename(kind).into()),
    }
}

/// Whether the name without its last part is a table, and the full name is not an object.
fn is_part_of_table(parts: &[String], tx: &Tx<'_>) -> bool {
    let table = &parts[..parts.len().saturating_sub(1)];
    let is_object = parts.len() < 4 && matches!(tx.find_object(&object_name(parts)), Ok(Some(_)));
    !is_object && !table.is_empty() && tx.resolve_table(&object_name(table)).is_ok()
}

/// Rejects empty names, and temporary object names, which only the server may assign.
fn check_new_name(name: &str) -> Result<(), SqlError> {
    match name.trim() {
        "" => Err(errors::new_name_missing()),
        name if name.starts_with('#') => Err(errors::new_name_invalid(name)),
        _ => Ok(()),
    }
}

fn rename_object(
    written: &str,
    parts: &[String],
    new_name: &str,
    kind: Option<&str>,
    tx: &mut Tx<'_>,
) -> Op<()> {
    let name = object_name(parts);
    let elsewhere = |database: &String| {
        tx.state().database_by_name(database).is_none_or(|found| found.def.id != tx.database())
    };
    if name.database.as_ref().is_some_and(elsewhere) {
        return Err(errors::renaming_elsewhere().into());
    }
    if let Some((key, _)) = tx.find_object(&name)?.filter(|(key, _)| key.database == tx.database()) {
        return tx.rename_object(key, new_name);
    }
    let Some((key, def)) = table_of_constraint(parts, tx) else {
        return Err(errors::nothing_to_rename(written, kind).into());
    };
    let constraint = parts.last().map_or("", String::as_str);
    store(key, def, tx, |def| rename_constraint(def, constraint, new_name))
}

/// Finds the table that has a constraint with this name. A constraint belongs to the schema of its table.
fn table_of_constraint(parts: &[String], tx: &Tx<'_>) -> Option<(ObjectKey, TableDef)> {
    let name = parts.last()?;
    let schema = parts.len().checked_sub(2).map_or("dbo", |at| parts[at].as_str());
    let database = tx.state().database(tx.database())?;
    let schema = database.schemas.iter().find(|known| same_name(&known.name, schema))?.id;
    database.objects.iter().filter(|object| object.schema == schema).find_map(|object| match &object.kind {
        ObjectKind::Table(def) if def.constraints().any(|(own, ..)| same_name(own, name)) => {
            Some((ObjectKey::new(database.def.id, object.id), def.clone()))
        }
        _ => None,
    })
}

fn rename_constraint(def: &mut TableDef, name: &str, new_name: &str) -> Result<(), SqlError> {
    let keys = def.keys.iter_mut().filter(|key| key.constraint).map(|key| &mut key.name);
    let foreign_keys = def.foreign_keys.iter_mut().map(|key| &mut key.name);
    let checks = def.checks.iter_mut().map(|check| &mut check.name);
    let defaults = def.columns.iter_mut().filter_map(|column| column.default_name.as_mut());
    if let Some(found) =
        keys.chain(checks).chain(defaults).chain(foreign_keys).find(|own| same_name(own, name))
    {
        *found = new_name.into();
    }
    Ok(())
}

/// Changes the definition of the table named by all but the last of `parts`.
fn change_table(
    parts: &[String],
    missing: impl Fn() -> SqlError,
    tx: &mut Tx<'_>,
    change: impl FnOnce(&mut TableDef, &str) -> Result<(), SqlError>,
) -> Op<()> {
    let Some((part, table)) = parts.split_last().filter(|(_, table)| !table.is_empty()) else {
        return Err(missing().into());
    };
    let (key, object) = tx.find_object(&object_name(table))?.ok_or_else(&missing)?;
    let ObjectKind::Table(def) = &object.kind else { return Err(missing().into()) };
    store(key, def.clone(), tx, |def| change(def, part))
}

fn store(
    key: ObjectKey,
    mut def: TableDef,
    tx: &mut Tx<'_>,
    change: impl FnOnce(&mut TableDef) -> Result<(), SqlError>,
) -> Op<()> {
    tx.require_rename(key)?;
    change(&mut def)?;
    tx.alter_table(key, def, |row| Ok(row.to_vec()))
}

fn rename_column(def: &mut TableDef, column: &str, new_name: &str) -> Result<(), SqlError> {
    let place = def.column_index(column).ok_or_else(|| errors::wrong_kind_to_rename("COLUMN"))?;
    if def.column_index(new_name).is_some_and(|other| other != place) {
        return Err(errors::new_name_taken(new_name, "COLUMN"));
    }
    if def.checks.iter().any(|check| names_column(&check.condition, column))
        || def.keys.iter().any(|key| key.filters_by(place))
    {
        return Err(errors::renaming_breaks_constraint(column));
    }
    def.columns[place].column.name = new_name.to_owned();
    Ok(())
}

fn rename_index(def: &mut TableDef, index: &str, new_name: &str) -> Result<(), SqlError> {
    let place = def.keys.iter().position(|key| same_name(&key.name, index));
    let place = place.ok_or_else(|| errors::wrong_kind_to_rename("INDEX"))?;
    if def.keys.iter().enumerate().any(|(at, key)| at != place && same_name(&key.name, new_name)) {
        return Err(errors::new_name_taken(new_name, "INDEX"));
    }
    def.keys[place].name = new_name.into();
    Ok(())
}

fn object_name(parts: &[String]) -> ObjectName {
    let part = |from_end: usize| {
        let part = parts.len().checked_sub(from_end).and_then(|at| parts.get(at));
        part.filter(|part| !part.is_empty()).cloned()
    };
    ObjectName { database: part(3), schema: part(2), name: part(1).unwrap_or_default() }
}
