//! FOR JSON: PATH nests objects by the dots in column names, and AUTO nests an array for each joined table.

use super::Origins;
use super::levels::{Level, levels, together};
use crate::error::SqlError;
use crate::json::escape;
use crate::relational::convert::json_text::json_text;
use crate::relational::errors;
use crate::tsql::ast::query::ForJson;
use crate::value::{Column, Value};

/// UTF-16 text. Unlike a `String`, it can hold half of a surrogate pair.
type Units = Vec<u16>;

const COMMA: u16 = b',' as u16;

/// The form of a query with FOR JSON.
#[derive(Debug)]
pub(super) struct JsonForm {
    shape: Shape,
    root: Option<String>,
    /// NULL is written, not left out.
    nulls: bool,
    /// The rows are wrapped in an array.
    wrapped: bool,
    /// Which columns are JSON text already.
    json: Vec<bool>,
}

#[derive(Debug)]
enum Shape {
    Path(Vec<Member>),
    Auto(Vec<Level>, Vec<String>),
}

/// A member of an object.
#[derive(Debug)]
struct Member {
    name: String,
    value: Content,
}

#[derive(Debug)]
enum Content {
    Column(usize),
    Object(Vec<Member>),
}

impl JsonForm {
    /// # Errors
    /// 13600, 13601, 13605, 13620
    pub(super) fn new(clause: &ForJson, columns: &[Column], origins: &Origins) -> Result<JsonForm, SqlError> {
        if clause.root.is_some() && clause.without_array_wrapper {
            return Err(errors::json_root_without_array());
        }
        if columns.iter().any(|column| column.name.is_empty()) {
            return Err(errors::json_without_name());
        }

        let shape = if clause.path {
            let mut members = Vec::new();
            for (place, column) in columns.iter().enumerate() {
                let parts: Vec<&str> = column.name.split('.').collect();
                add(&mut members, &parts, place).ok_or_else(|| errors::json_name_taken(&column.name))?;
            }
            Shape::Path(members)
        } else {
            let levels = levels(origins, columns.len()).ok_or_else(errors::json_auto_without_table)?;
            Shape::Auto(levels, columns.iter().map(|column| column.name.clone()).collect())
        };

        Ok(JsonForm {
            shape,
            root: clause.root.clone(),
            nulls: clause.include_null_values,
            wrapped: !clause.without_array_wrapper,
            json: origins.json.clone(),
        })
    }

    /// The rows as JSON text.
    pub(super) fn text(&self, rows: &[Vec<Value>]) -> Units {
        let text = match &self.shape {
            Shape::Path(members) => {
                let object = |row: &Vec<Value>| self.object(members, row).unwrap_or_else(|| units("{}"));
                rows.iter().map(object).collect::<Vec<Units>>().join(&COMMA)
            }
            Shape::Auto(levels, names) => self.level(levels, names, rows),
        };
        let text = if self.wrapped { enclosed("[", &text, "]") } else { text };
        match &self.root {
            None => text,
            Some(root) => object_of(&[named(root, &text)]),
        }
    }

    /// An object; `None` when nothing is in it.
    fn object(&self, members: &[Member], row: &[Value]) -> Option<Units> {
        let member = |member: &Member| {
            let value = match &member.value {
                Content::Column(place) => self.value(*place, row),
                Content::Object(inner) => self.object(inner, row),
            };
            value.map(|value| named(&member.name, &value))
        };
        let written: Vec<Units> = members.iter().filter_map(member).collect();
        (!written.is_empty()).then(|| object_of(&written))
    }

    fn value(&self, place: usize, row: &[Value]) -> Option<Units> {
        let is_json = self.json.get(place) == Some(&true);
        match &row[place] {
            Value::Null => self.nulls.then(|| units("null")),
            Value::Text(text) if is_json => Some(text.units().to_vec()),
            Value::Text(text) => Some(string(text.units())),
            value => json_text(value, true).map(|text| units(&text)),
        }
    }

    /// The objects of one table, each with the array of the next one.
    fn level(&self, levels: &[Level], names: &[String], rows: &[Vec<Value>]) -> Units {
        let Some((level, inner)) = levels.split_first() else { return Units::new() };
        let object = |rows: &[Vec<Value>]| {
            let member =
                |place: &usize| self.value(*place, &rows[0]).map(|value| named(&names[*place], &value));
            let mut members: Vec<Units> = level.columns.iter().filter_map(member).collect();
            if let Some(next) = inner.first() {
                members.push(named(&next.name, &enclosed("[", &self.level(inner, names, rows), "]")));
            }
            object_of(&members)
        };
        let objects: Vec<Units> = match inner.is_empty() {
            true => rows.chunks(1).map(object).collect(),
            false => together(rows, &level.columns).map(object).collect(),
        };
        objects.join(&COMMA)
    }
}

/// Adds a column at the path given by its name. Returns `None` if that path is taken, or its object is already closed.
fn add(members: &mut Vec<Member>, parts: &[&str], place: usize) -> Option<()> {
    let (name, rest) = parts.split_first()?;
    let known = members.iter().position(|member| member.name == *name);
    if rest.is_empty() {
        members.push(Member { name: (*name).to_owned(), value: Content::Column(place) });
        return known.is_none().then_some(());
    }
    match known {
        None => {
            let mut inner = Vec::new();
            add(&mut inner, rest, place)?;
            members.push(Member { name: (*name).to_owned(), value: Content::Object(inner) });
            Some(())
        }
        Some(at) if at + 1 == members.len() => match &mut members[at].value {
            Content::Object(inner) => add(inner, rest, place),
            Content::Column(_) => None,
        },
        Some(_) => None,
    }
}

fn units(text: &str) -> Units {
    text.encode_utf16().collect()
}

fn enclosed(open: &str, inside: &[u16], close: &str) -> Units {
    open.encode_utf16().chain(inside.iter().copied()).chain(close.encode_utf16()).collect()
}

fn object_of(members: &[Units]) -> Units {
    enclosed("{", &members.join(&COMMA), "}")
}

/// A member of an object.
fn named(name: &str, value: &[u16]) -> Units {
    let mut member = String::new();
    escape(name, true, &mut member);
    member.push(':');
    enclosed(&member, value, "")
}

/// A JSON string. An unpaired surrogate stays as it is (measured by others on SQL Server 2025).
fn string(text: &[u16]) -> Units {
    // Only ASCII is escaped, so the units outside it keep their order.
    let stand_in = |unit: &u16| u8::try_from(*unit).ok().filter(u8::is_ascii).map_or('\u{80}', char::from);
    let mut escaped = String::with_capacity(text.len() + 2);
    escape(&text.iter().map(stand_in).collect::<String>(), true, &mut escaped);

    let mut outside_ascii = text.iter().copied().filter(|unit| *unit >= 0x80);
    let restored = |unit: u16| if unit < 0x80 { unit } else { outside_ascii.next().unwrap_or(unit) };
    escaped.encode_utf16().map(restored).collect()
}
