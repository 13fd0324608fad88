//! Writes the parts of a watch's trigger and reader that depend on the columns of its table. Pure.
//!
//! As in the templates, `t` is the table, `c` its CHANGETABLE, `i` and `d` the inserted and deleted rows, and `p` a key
//! with the columns `k0`, `k1` and so on.

use minijinja::{Value, context};

use super::definition::Capture;
use super::row_json;
use super::shape::{Column, Selection};
use crate::client::quote;
use crate::client::quoted_text;

/// As in `ssbroker_internal.append`.
const LANES: u8 = 16;
/// The most bytes that a key can have.
const MAX_KEY_BYTES: usize = 1700;

impl Selection<'_> {
    /// The template values that the trigger and the reader share.
    pub(super) fn common_parts(&self) -> Value {
        let columns: Vec<_> = self.columns.iter().map(|column| (*column, quote(&column.name))).collect();
        context! {
            dropped => outer_row(&self.used, "NULL"),
            all_columns => column_list(&self.used),
            row_json => row_json::object(&columns),
            filter => self.filter.clone(),
            key_aliases => self.each_key(", ", |at, _, _| format!("r.k{at}")),
        }
    }

    pub(super) fn reader_parts(&self, capture: Capture) -> Value {
        let direction = |is_descending: bool| if is_descending { " DESC" } else { "" };
        let keys: Vec<_> =
            self.key.iter().enumerate().map(|(at, (column, _))| (*column, format!("p.k{at}"))).collect();
        let declarations: Vec<String> = self
            .key
            .iter()
            .enumerate()
            .map(|(at, (column, _))| format!("k{at} {}", declared_type(column)))
            .collect();
        context! {
            key_json => row_json::object(&keys),
            // Change tracking uses a single conversation, which preserves the order of commits and of a reload.
            lane => match capture {
                Capture::Tracking => "0".to_owned(),
                Capture::Trigger => self.lane(castable),
            },
            key_declarations => declarations.join(", "),
            tracked_keys => self.each_key(", ", |at, name, _| format!("c.{name} AS k{at}")),
            table_keys => self.each_key(", ", |_, name, _| format!("t.{name}")),
            key_order => self.each_key(", ", |_, name, is_descending| format!("t.{name}{}", direction(is_descending))),
            position_order => self.each_key(", ", |at, _, is_descending| format!("p.k{at}{}", direction(is_descending))),
            reverse_order => self.each_key(", ", |at, _, is_descending| format!("k{at}{}", direction(!is_descending))),
            is_at_position => self.each_key(" AND ", |at, name, _| format!("t.{name} = p.k{at}")),
            is_after_position => is_after_position(&self.key, 0),
        }
    }

    /// `route` is the watch's route as a binary literal.
    pub(super) fn trigger_parts(&self, route: &str) -> Value {
        let key: Vec<&Column> = self.key.iter().map(|(column, _)| *column).collect();
        let aliased_keys = self.each_key(", ", |at, name, _| format!("{name} AS k{at}"));

        // An update pairs only rows with exactly the same key, so a column of the key never counts as changed.
        let is_compared = |column: &&&Column| {
            !column.is_among(&key) && (column.is_among(&self.columns) || column.is_among(&self.compared))
        };
        let compared: Vec<&Column> = self.used.iter().filter(is_compared).copied().collect();
        let differences = |among: &[&Column]| {
            let chosen = compared.iter().enumerate().filter(|(_, column)| column.is_among(among));
            chosen.map(|(at, column)| (*column, format!("i.v{at} <> d.v{at}"))).collect::<Vec<_>>()
        };
        let values = compared.iter().enumerate().map(|(at, column)| aliased_value(at, column));

        // The column of `--key` needs an alias of its own, unless it is part of the key.
        let alias =
            |column: &Column| key.iter().position(|each| each.name == column.name).map(|at| format!("k{at}"));
        let order = self.order.iter().filter(|column| alias(column).is_none());
        let order = order.map(|column| format!(", {} AS o", castable(column)));
        let is_change = differences(&self.compared).into_iter().map(|(_, differs)| differs);

        let row_key = |side: &str| {
            // Without the lengths, two keys of several columns could have the same bytes.
            let bytes = self.each_key(" + ", |at, _, _| {
                let column = folded(self.key[at].0, &format!("{side}.k{at}"));
                format!("CAST(DATALENGTH({column}) AS binary(4)) + {}", exact_bytes(&column, MAX_KEY_BYTES))
            });
            format!(
                "CAST(HASHBYTES('SHA2_256', {route} + CAST(CURRENT_TRANSACTION_ID() AS binary(8)) + {bytes}) AS binary(16))"
            )
        };

        let vital: Vec<&Column> = (self.used.iter().copied())
            .filter(|column| {
                column.is_among(&key) || column.is_among(&self.order) || column.is_among(&self.filtered)
            })
            .collect();

        let has_key = self.each_key(" AND ", |at, name, _| format!("{name} = d.k{at}"));
        let is_not_inserted = format!("NOT EXISTS (SELECT 1 FROM inserted WHERE {has_key})");

        context! {
            dropped_key => outer_row(&key, "NULL"),
            vital_columns => column_list(&vital),
            aliased_columns => aliased_keys.clone() + &order.chain(values).collect::<String>(),
            aliased_keys => aliased_keys,
            is_same_row => self.is_same_key(|at, _| format!("i.k{at}"), None),
            // Another spelling of the key that this statement has written is that row itself.
            has_deleted_key => self.is_same_key(|_, name| name.to_owned(), Some(&is_not_inserted)),
            changed_lane => self.lane(|column| {
                let alias = alias(column).unwrap_or_else(|| "o".to_owned());
                format!("ISNULL(i.{alias}, d.{alias})")
            }),
            changed_json => row_json::changed_field(&differences(&self.columns)),
            is_change => (!self.compared.is_empty())
                .then(|| is_change.reduce(|all, one| format!("{all} OR {one}")).unwrap_or_else(|| "1 = 0".to_owned())),
            inserted_row_key => row_key("i"),
            deleted_row_key => row_key("d"),
        }
    }

    /// The template values with which the trigger compares an inserted row with the table's row, which is `d` there.
    pub(super) fn order_parts(&self) -> Value {
        let key: Vec<&Column> = self.key.iter().map(|(column, _)| *column).collect();
        let mut stable_columns = self.each_key(", ", |at, name, _| format!("{name} AS k{at}"));
        let mut differences = vec![format!("NOT ({})", self.is_same_key(|at, _| format!("i.k{at}"), None))];
        for (at, column) in self.columns.iter().enumerate() {
            // A volatile column can differ between any two reads.
            if !column.is_volatile && !column.is_among(&key) {
                stable_columns += &aliased_value(at, column);
                differences.push(format!("i.v{at} <> d.v{at}"));
            }
        }
        context! {
            stable_columns,
            is_outdated => differences.join(" OR "),
            has_inserted_key => self.each_key(" AND ", |at, name, _| format!("{name} = i.k{at}")),
        }
    }

    /// Joins one text for each column of the key, written from its position, its quoted name and whether it is descending.
    fn each_key(&self, separator: &str, write: impl Fn(usize, &str, bool) -> String) -> String {
        let parts = self.key.iter().enumerate();
        let parts =
            parts.map(|(at, (column, is_descending))| write(at, &quote(&column.name), *is_descending));
        parts.collect::<Vec<_>>().join(separator)
    }

    /// Whether another row has exactly the key of `d`. SQL Server treats strings that differ in case or trailing spaces
    /// as equal, but a consumer's copy may not. While the condition `folds_if` holds, such a string matches too.
    fn is_same_key(&self, other: impl Fn(usize, &str) -> String, folds_if: Option<&str>) -> String {
        self.each_key(" AND ", |at, name, _| {
            let column = self.key[at].0;
            let ours = format!("d.k{at}");
            let other = other(at, name);
            let [left, right] = [&ours, &other].map(|value| exact_bytes(value, MAX_KEY_BYTES));
            match folds_if {
                _ if !column.has_spellings() => format!("{ours} = {other}"),
                Some(condition) if column.collation.is_some() => {
                    let [one, two] =
                        [&ours, &other].map(|value| exact_bytes(&folded(column, value), MAX_KEY_BYTES));
                    format!("{ours} = {other} AND ({left} = {right} OR {condition} AND {one} = {two})")
                }
                _ => format!("{ours} = {other} AND {left} = {right}"),
            }
        })
    }

    /// Selects a conversation by hashing the ordering columns. Strings that differ only in case or trailing spaces can
    /// be the same key, so they get the same conversation.
    ///
    /// This hash is a stored format: changing it would reorder the unread events of existing watches.
    fn lane(&self, value: impl Fn(&Column) -> String) -> String {
        let bytes = |column: &&Column| {
            let value = value(column);
            let value = if column.collation.is_some() { format!("UPPER(RTRIM({value}))") } else { value };
            format!("ISNULL(CAST({value} AS varbinary(400)), 0x)")
        };
        let bytes: Vec<String> = self.order.iter().map(bytes).collect();
        format!("CAST(SUBSTRING(HASHBYTES('SHA2_256', {}), 1, 1) AS int) % {LANES}", bytes.join(" + "))
    }
}

/// A further item of a select list, which holds the column in a form that `<>` compares exactly, also if it is NULL.
fn aliased_value(at: usize, column: &Column) -> String {
    format!(", ISNULL({}, 0x) AS v{at}", exact_bytes(&castable(column), "max"))
}

/// The column in a form that can be cast to `varbinary`, which `json` and `vector` cannot.
fn castable(column: &Column) -> String {
    match column.type_name.as_str() {
        "json" | "vector" => format!("CAST({} AS nvarchar(max))", quote(&column.name)),
        _ => quote(&column.name),
    }
}

/// A string without its trailing spaces, and without its case if the column ignores that. Other values stay as they are.
fn folded(column: &Column, value: &str) -> String {
    match &column.collation {
        Some(collation) if collation.contains("_CI_") => format!("UPPER(RTRIM({value}))"),
        Some(_) => format!("RTRIM({value})"),
        None => value.to_owned(),
    }
}

/// The bytes of a value of any type. The last byte keeps a comparison from ignoring trailing zeros.
fn exact_bytes(value: &str, length: impl std::fmt::Display) -> String {
    format!("CAST({value} AS varbinary({length})) + 0x01")
}

/// A row in an outer scope. An unqualified column resolves to it once the table lacks that column.
fn outer_row(columns: &[&Column], value: &str) -> String {
    let names: Vec<String> = columns.iter().map(|column| quote(&column.name)).collect();
    format!("(VALUES ({})) AS dropped ({})", vec![value; names.len()].join(", "), names.join(", "))
}

/// What the templates need to find out whether the table still has these columns.
fn column_list(columns: &[&Column]) -> Value {
    let each =
        |write: fn(&str) -> String| columns.iter().map(|column| write(&column.name)).collect::<Vec<_>>();
    context! {
        ones => outer_row(columns, "1"),
        any_is_set => each(|name| format!("{} IS NOT NULL", quote(name))).join(" OR "),
        names => each(|name| format!("({})", quoted_text(name))).join(", "),
    }
}

/// Whether a row comes after the position in the order of the key, from its column `at` on. Each level starts with
/// a range, so that the server can seek.
fn is_after_position(key: &[(&Column, bool)], at: usize) -> String {
    let (column, is_descending) = key[at];
    let name = quote(&column.name);
    let beyond = if is_descending { '<' } else { '>' };
    let is_beyond = format!("t.{name} {beyond} p.k{at}");
    if at + 1 == key.len() {
        return is_beyond;
    }
    format!("t.{name} {beyond}= p.k{at} AND ({is_beyond} OR {})", is_after_position(key, at + 1))
}

/// A column type that holds and sorts the same values as this key column, even if a migration widens that column.
fn declared_type(column: &Column) -> String {
    let Column { type_name, max_length, digits, scale, .. } = column;
    let declared = match type_name.as_str() {
        "nvarchar" => format!("nvarchar({})", MAX_KEY_BYTES / 2),
        "varchar" | "varbinary" => format!("{type_name}({MAX_KEY_BYTES})"),
        "nchar" => format!("nchar({})", max_length / 2),
        "char" | "binary" => format!("{type_name}({max_length})"),
        "decimal" | "numeric" => format!("{type_name}({digits}, {scale})"),
        "time" | "datetime2" | "datetimeoffset" => format!("{type_name}({scale})"),
        "timestamp" => "binary(8)".to_owned(),
        _ => quote(type_name),
    };
    // A collation cannot be quoted, and has only letters, digits and underscores.
    let collation = column.collation.as_ref().map(|name| format!(" COLLATE {name}")).unwrap_or_default();
    format!("{declared}{collation} NOT NULL")
}
