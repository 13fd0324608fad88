//! A watch as the database has stored it, and how it follows the migrations of its table. Pure.

use super::definition::{Watch, qualified};
use super::filter::Filter;
use super::shape::Shape;

#[derive(Debug)]
pub(super) struct Stored {
    /// Its table is the one with the stored name, or else the one that it was capturing. Its columns have their names
    /// from the last refresh.
    pub(super) watch: Watch,
    pub(super) has_table: bool,
    /// Whether no table has the stored name, so that the watch follows its table to another one.
    pub(super) is_renamed: bool,
    /// The schema and the present name of the table that it was capturing, if that still exists.
    pub(super) captured: Option<(String, String)>,
    pub(super) has_trigger: bool,
    /// The columns of its events.
    pub(super) sent: Vec<String>,
    /// The name and id of each column that it uses. A watch of version 1 has no ids.
    pub(super) column_ids: Vec<(String, i32)>,
}

impl Stored {
    /// The quoted name of the table that it was capturing, if that is known.
    pub(super) fn captured_table(&self) -> Option<String> {
        self.captured.as_ref().map(|(schema, name)| qualified(schema, name))
    }

    /// The current name of a stored column. As with tables, a match by name comes first. Otherwise the column is found
    /// by its id.
    pub(super) fn follow(&self, name: &str, shape: &Shape) -> Option<String> {
        let by_id = || {
            let is_same_table = self.captured_table() == Some(qualified(&shape.schema, &shape.name));
            let (_, id) = self.column_ids.iter().find(|(stored, _)| is_same_table && stored == name)?;
            shape.columns.iter().find(|column| column.id == *id)
        };
        shape.column(name).ok().or_else(by_id).map(|column| column.name.clone())
    }

    /// The watch on this table with the present names of its columns, and the chosen columns that are gone.
    ///
    /// A missing column of `--where` or `--changed` keeps its name, so that `Shape::select` rejects the watch: leaving
    /// it out would change which events are sent.
    pub(super) fn on(&self, shape: &Shape) -> (Watch, Vec<String>) {
        let mut watch =
            Watch { schema: shape.schema.clone(), table: shape.name.clone(), ..self.watch.clone() };
        let mut gone = Vec::new();
        if let Some(columns) = &mut watch.columns {
            gone.extend(columns.extract_if(.., |name| self.follow(name, shape).is_none()));
        }
        gone.extend(watch.key.take_if(|name| self.follow(name, shape).is_none()));
        gone.dedup();
        let chosen = watch.columns.iter_mut().flatten().chain(&mut watch.key).chain(&mut watch.changed);
        for name in chosen.chain(watch.filter.iter_mut().flat_map(Filter::columns)) {
            *name = self.follow(name, shape).unwrap_or_else(|| name.clone());
        }
        (watch, gone)
    }
}
