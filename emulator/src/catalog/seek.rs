//! Views that find the rows of one object by its id without building all other rows. The activator reads these for each
//! of its queues, and the trigger of a watch for each write.

use super::{
    View, columns, constraints, indexes, modules, monitoring, notifications, objects, partitions, triggers,
};
use crate::engine::{DatabaseId, ObjectId, Op, Tx};
use crate::value::Value;

/// Makes the rows with this id, and possibly a few others; or all rows if there is no id.
type RowsWithId = fn(&Tx<'_>, DatabaseId, Option<ObjectId>) -> Op<Vec<Vec<Value>>>;

/// The view, its column with the id, and its rows.
const SEEKS: &[(&str, &str, RowsWithId)] = &[
    ("columns", "object_id", columns::columns),
    ("dm_broker_queue_monitors", "queue_id", monitoring::queue_monitors),
    ("dm_db_partition_stats", "object_id", partitions::partition_stats),
    ("event_notifications", "parent_id", notifications::event_notifications),
    ("events", "object_id", notifications::events),
    ("index_columns", "object_id", constraints::index_columns),
    ("indexes", "object_id", indexes::indexes),
    ("internal_tables", "parent_object_id", objects::internal_tables),
    ("objects", "object_id", objects::objects_with_id),
    ("partitions", "object_id", partitions::partitions),
    ("service_queues", "object_id", objects::service_queues),
    ("sql_modules", "object_id", modules::modules),
    ("tables", "object_id", objects::tables),
    ("triggers", "object_id", triggers::triggers),
];

impl View {
    /// The position of the column that [`rows_with_id`](View::rows_with_id) seeks by.
    pub(crate) fn seek_column(&self) -> Option<usize> {
        let (_, name, _) = self.seek()?;
        self.columns.iter().position(|column| column.name == *name)
    }

    /// The rows with this id in the [`seek_column`](View::seek_column), and possibly others.
    pub(crate) fn rows_with_id(&self, tx: &Tx<'_>, database: DatabaseId, id: i32) -> Op<Vec<Vec<Value>>> {
        let Some((.., rows)) = self.seek() else { return self.rows(tx, database) };
        Ok(rows(tx, database, Some(ObjectId(id)))?.into_iter().map(|row| self.completed(row)).collect())
    }

    fn seek(&self) -> Option<&'static (&'static str, &'static str, RowsWithId)> {
        SEEKS.iter().find(|(view, ..)| *view == self.name)
    }
}

#[cfg(test)]
mod tests {
    use crate::catalog::find;

    #[test]
    fn the_views_of_tables_and_triggers_seek_by_object_id() {
        for name in ["columns", "index_columns", "indexes", "objects", "sql_modules", "tables", "triggers"] {
            let view = find(Some("sys"), name).unwrap();
            assert_eq!(
                view.seek_column().map(|column| view.columns[column].name),
                Some("object_id"),
                "{name}"
            );
        }
    }
}
