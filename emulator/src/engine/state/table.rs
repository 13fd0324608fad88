//! The rows of one table, with its indexes.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ops::Bound::{Excluded, Unbounded};
use std::sync::Arc;

use super::definitions::{KeyDef, TableDef};
use super::ids::{RowId, TxnId};
use crate::value::{Decimal, NamedCollation, Text, Value, trimmed};

/// A row.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Row {
    /// Values in the order of the table's columns.
    pub values: Arc<[Value]>,
    /// The open transaction that deleted it: until that commits, the row is a ghost that others wait for.
    pub deleted_by: Option<TxnId>,
    /// The version that snapshot readers see while the transaction that wrote this row is open. It is kept if
    /// READ_COMMITTED_SNAPSHOT is on, or if the transaction has changed an indexed column.
    pub superseded: Option<Superseded>,
}

/// The last committed version of a row.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Superseded {
    /// The transaction that overwrote it.
    pub by: TxnId,
    /// Its values; `None`: there was no row.
    pub values: Option<Arc<[Value]>>,
}

impl Row {
    /// A row that is not deleted and has no earlier version.
    pub(crate) fn new(values: Arc<[Value]>) -> Row {
        Row { values, deleted_by: None, superseded: None }
    }

    /// Its present and its superseded key in an index.
    fn keys<'r>(&'r self, key: &'r KeyDef) -> impl Iterator<Item = RowKey> + 'r {
        let superseded = self.superseded.as_ref().and_then(|it| it.values.as_ref());
        superseded.into_iter().chain([&self.values]).filter_map(|values| RowKey::of(key, values))
    }
}

/// The comparison form of a unique key: two rows have the same key if and only if these bytes are the same.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct RowKey(Box<[u8]>);

impl RowKey {
    /// The key of `values` by the columns of `key`; `None` if a filtered index leaves the row out.
    fn of(key: &KeyDef, values: &[Value]) -> Option<RowKey> {
        key.covers(values).then(|| RowKey::of_values(key.columns.iter().map(|column| &values[*column])))
    }

    /// The key made of these values.
    pub(super) fn of_values<'a>(values: impl Iterator<Item = &'a Value>) -> RowKey {
        let mut bytes = Vec::with_capacity(96);
        for value in values {
            push_value(&mut bytes, value);
        }
        RowKey(bytes.as_slice().into())
    }
}

/// Whether two rows with these values in a key have the same key.
pub(in crate::engine) fn same_row_key(left: &[Value], right: &[Value]) -> bool {
    RowKey::of_values(left.iter()) == RowKey::of_values(right.iter())
}

/// Rows by id, which is the order of insertion.
#[derive(Debug, Clone, Default)]
pub(crate) struct TableData {
    rows: BTreeMap<RowId, Arc<Row>>,
    /// Unique keys with their index; a key may have ghosts beside its one live row.
    indexes: Vec<(KeyDef, HashMap<RowKey, Vec<RowId>>)>,
    /// Indexes that can be searched by their first columns, or that have many rows for a key. A row is also under
    /// its superseded key, so that a reader finds it and waits for the transaction that may change it back.
    ordered: Vec<(KeyDef, BTreeSet<(RowKey, RowId)>)>,
    /// The columns of unique keys whose integers have always risen with the row id, as those of an identity do.
    rising: Vec<usize>,
    next_row: u64,
    last_identity: Option<i64>,
    writes: Writes,
}

/// Counts the writes to a table's rows, so that a cursor can detect whether its rows are still current.
#[derive(Debug, Default, Clone, Copy)]
pub(crate) struct Writes {
    /// All writes.
    pub(crate) total: u64,
    /// The row written last, and `total` before the unbroken run of writes to that row.
    pub(crate) last: Option<(RowId, u64)>,
}

impl TableData {
    /// An empty table of that shape.
    pub(crate) fn new(def: &TableDef) -> TableData {
        let indexes = def.keys.iter().filter(|key| key.unique).map(|key| (key.clone(), HashMap::new()));
        let ordered = def.keys.iter().filter(|key| key.is_ordered());
        let ordered = ordered.map(|key| (key.clone(), BTreeSet::new())).collect();
        let simple_keys = def.keys.iter().filter(|key| key.unique && key.columns.len() == 1);
        let rising = simple_keys.map(|key| key.columns[0]).collect();
        TableData { indexes: indexes.collect(), ordered, rising, ..TableData::default() }
    }

    /// The row of that id, ghost or not.
    pub(crate) fn get(&self, id: RowId) -> Option<&Arc<Row>> {
        self.rows.get(&id)
    }

    /// All rows in order of insertion, ghosts among them.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (RowId, &Arc<Row>)> {
        self.rows.iter().map(|(id, row)| (*id, row))
    }

    /// Whether the order of insertion is also the order of this column's values.
    pub(in crate::engine) fn is_sorted_by(&self, column: usize) -> bool {
        self.rising.contains(&column)
    }

    /// The row that follows `after` in the order of insertion or, if `backwards`, in the reverse order.
    pub(in crate::engine) fn row_after(&self, after: Option<RowId>, backwards: bool) -> Option<RowId> {
        let bound = after.map_or(Unbounded, Excluded);
        let found = match backwards {
            true => self.rows.range((Unbounded, bound)).next_back(),
            false => self.rows.range((bound, Unbounded)).next(),
        };
        found.map(|(id, _)| *id)
    }

    /// Forgets the rising columns in which this row is out of order.
    fn check_order(&mut self, id: RowId) {
        let ids = [self.row_after(Some(id), true), Some(id), self.row_after(Some(id), false)];
        let rows = ids.map(|id| self.rows.get(&id?));
        self.rising.retain(|column| {
            let integers = rows.iter().flatten().map(|row| match row.values.get(*column) {
                Some(Value::Int(value)) => Some(i64::from(*value)),
                Some(Value::BigInt(value)) => Some(*value),
                _ => None,
            });
            integers.clone().all(|value| value.is_some()) && integers.is_sorted()
        });
    }

    /// How many rows there are, ghosts among them.
    pub(crate) fn len(&self) -> usize {
        self.rows.len()
    }

    /// The unique keys, each with the rows (ghosts among them) that have the key of `values`.
    pub(crate) fn same_keys<'a>(
        &'a self,
        values: &'a [Value],
    ) -> impl Iterator<Item = (&'a KeyDef, &'a [RowId])> {
        self.indexes.iter().map(move |(key, index)| {
            let rows = RowKey::of(key, values).and_then(|key| index.get(&key));
            (key, rows.map_or(&[][..], Vec::as_slice))
        })
    }

    /// The rows (ghosts among them) whose columns of the unique key `name` have these values; `None` without
    /// such a key.
    pub(crate) fn find(&self, name: &str, values: &[Value]) -> Option<&[RowId]> {
        let (_, index) = self.indexes.iter().find(|(key, _)| &*key.name == name)?;
        Some(index.get(&RowKey::of_values(values.iter())).map_or(&[][..], Vec::as_slice))
    }

    /// How often rows have been written.
    pub(crate) fn writes(&self) -> Writes {
        self.writes
    }

    /// The rows that have or had these values in the first columns of the index `name`, in order of insertion;
    /// `None` without such an index. Rows whose next column is above `limit` are left out. Only keys of
    /// integers and of `datetime2` sort as their values do.
    pub(in crate::engine) fn seek(
        &self,
        name: &str,
        values: &[Value],
        limit: Option<&Value>,
    ) -> Option<Vec<RowId>> {
        let Some((_, entries)) = self.entries(name, values, limit) else {
            return self.find(name, values).map(<[RowId]>::to_vec);
        };
        let mut rows: Vec<RowId> = entries.map(|(_, id)| *id).collect();
        rows.sort_unstable();
        rows.dedup();
        Some(rows)
    }

    /// The value of the next column in one of the rows that [`seek`](TableData::seek) finds. `position` counts from 0
    /// in the order of the index, without the rows that an open transaction may have moved.
    pub(in crate::engine) fn value_in_index(
        &self,
        name: &str,
        values: &[Value],
        limit: Option<&Value>,
        position: usize,
    ) -> Option<&Value> {
        let (key, entries) = self.entries(name, values, limit)?;
        let mut unmoved =
            entries.filter_map(|(_, id)| self.rows.get(id)).filter(|row| row.superseded.is_none());
        unmoved.nth(position)?.values.get(*key.columns.get(values.len())?)
    }

    /// The last `count` rows of an ordered index that begins with this column, the last one first. `None` without such an
    /// index, or if an open transaction may have moved one of them.
    pub(in crate::engine) fn last_in_index(&self, column: usize, count: usize) -> Option<Vec<RowId>> {
        let (_, index) = self.ordered.iter().find(|(key, _)| key.columns.first() == Some(&column))?;
        let is_unmoved = |id: &RowId| self.rows.get(id).is_some_and(|row| row.superseded.is_none());
        index.iter().rev().take(count).map(|(_, id)| Some(*id).filter(is_unmoved)).collect()
    }

    /// The first or, if `backwards`, the last `count` rows that [`seek`](TableData::seek) finds, in the order of their
    /// present keys. `None` without such an ordered index.
    pub(in crate::engine) fn first_in_index(
        &self,
        (name, values, limit): (&str, &[Value], Option<&Value>),
        backwards: bool,
        count: usize,
    ) -> Option<Vec<RowId>> {
        let (key, entries) = self.entries(name, values, limit)?;
        let ids = entries.filter_map(|(listed, id)| {
            let row = self.rows.get(id)?;
            (row.superseded.is_none() || RowKey::of(key, &row.values).as_ref() == Some(listed)).then_some(*id)
        });
        Some(if backwards { ids.rev().take(count).collect() } else { ids.take(count).collect() })
    }

    /// An ordered index and the part of it that a seek reads.
    fn entries(
        &self,
        name: &str,
        values: &[Value],
        limit: Option<&Value>,
    ) -> Option<(&KeyDef, impl DoubleEndedIterator<Item = &(RowKey, RowId)>)> {
        let is_wanted =
            |key: &KeyDef| *key.name == *name && (!key.unique || values.len() < key.columns.len());
        let (key, index) = self.ordered.iter().find(|(key, _)| is_wanted(key))?;
        let prefix = RowKey::of_values(values.iter());
        let last = RowKey::of_values(values.iter().chain(limit));
        // No value begins with this byte, so the end follows every key that begins with `last`.
        let end = RowKey([&last.0[..], &[u8::MAX]].concat().into());
        Some((key, index.range((prefix, RowId(0))..(end, RowId(0)))))
    }

    /// Whether a change from `before` to `after` moves a row in an index that [`seek`](TableData::seek) reads.
    pub(in crate::engine) fn is_moved(&self, before: &[Value], after: &[Value]) -> bool {
        self.ordered.iter().any(|(key, _)| {
            !has_same_columns(key, before, after) && RowKey::of(key, before) != RowKey::of(key, after)
        })
    }

    /// The last identity value generated; `None` before the first.
    pub(crate) fn last_identity(&self) -> Option<i64> {
        self.last_identity
    }

    /// Records the last identity value generated. As in SQL Server, a rollback does not undo this.
    pub(in crate::engine) fn set_last_identity(&mut self, value: Option<i64>) {
        self.last_identity = value;
    }

    /// Allocates an id for a new row. The id is never reused, even if the row is rolled back.
    pub(in crate::engine) fn allocate_row(&mut self) -> RowId {
        let id = RowId(self.next_row);
        self.next_row += 1;
        id
    }

    /// Forgets what a row was before its last change. This does not count as a write.
    pub(in crate::engine) fn drop_old_version(&mut self, id: RowId) {
        let Some(row) = self.rows.get(&id) else { return };
        let row = Row::new(Arc::clone(&row.values));
        let writes = self.writes;
        self.put(id, Some(Arc::new(row)));
        self.writes = writes;
    }

    /// Puts, replaces or removes the row of `id`, and returns the previous row.
    pub(in crate::engine) fn put(&mut self, id: RowId, value: Option<Arc<Row>>) -> Option<Arc<Row>> {
        let before = match value.clone() {
            Some(row) => self.rows.insert(id, row),
            None => self.rows.remove(&id),
        };

        // A delete, and an update of other columns, leave a row where it is in an index.
        let stays = |key: &KeyDef| match (&before, &value) {
            (Some(old), Some(new)) if old.superseded.is_none() && new.superseded.is_none() => {
                key.covers_all_rows() && has_same_columns(key, &old.values, &new.values)
            }
            _ => false,
        };
        for (key, index) in self.indexes.iter_mut().filter(|(key, _)| !stays(key)) {
            let keys = [&before, &value].map(|row| RowKey::of(key, &row.as_ref()?.values));
            reindex(index, id, keys);
        }
        for (key, index) in self.ordered.iter_mut().filter(|(key, _)| !stays(key)) {
            for old in before.iter().flat_map(|row| row.keys(key)) {
                index.remove(&(old, id));
            }
            index.extend(value.iter().flat_map(|row| row.keys(key)).map(|new| (new, id)));
        }

        if value.is_some() && !self.rising.is_empty() {
            self.check_order(id);
        }
        self.next_row = self.next_row.max(id.0 + 1);
        let Writes { total, last } = self.writes;
        self.writes =
            Writes { total: total + 1, last: last.filter(|(row, _)| *row == id).or(Some((id, total))) };
        before
    }
}

fn has_same_columns(key: &KeyDef, one: &[Value], other: &[Value]) -> bool {
    key.columns.iter().all(|column| one[*column] == other[*column])
}

fn reindex(index: &mut HashMap<RowKey, Vec<RowId>>, id: RowId, [before, after]: [Option<RowKey>; 2]) {
    if before == after {
        return;
    }
    if let Some(key) = before
        && let Some(rows) = index.get_mut(&key)
    {
        rows.retain(|row| *row != id);
        if rows.is_empty() {
            index.remove(&key);
        }
    }
    if let Some(key) = after {
        index.entry(key).or_default().push(id);
    }
}

/// Columns are typed, so values of one column have one form; a tag and a length keep neighbours apart.
fn push_value(bytes: &mut Vec<u8>, value: &Value) {
    match value {
        Value::Null => bytes.push(0),
        Value::Bit(value) => push(bytes, 1, &[u8::from(*value)]),
        Value::TinyInt(value) => push_number(bytes, i64::from(*value)),
        Value::SmallInt(value) => push_number(bytes, i64::from(*value)),
        Value::Int(value) => push_number(bytes, i64::from(*value)),
        Value::BigInt(value) => push_number(bytes, *value),
        Value::Money(value) => push_number(bytes, *value),
        Value::Decimal(value) => push_decimal(bytes, *value),
        Value::Real(value) => push(bytes, 3, &(value + 0.0).to_bits().to_le_bytes()),
        Value::Float(value) => push(bytes, 3, &(value + 0.0).to_bits().to_le_bytes()),
        Value::Text(text) | Value::Xml(text) => push_text(bytes, text),
        Value::Binary(value) => push(bytes, 5, value),
        Value::Uuid(value) => push(bytes, 6, value.as_bytes()),
        Value::Date(value) => push_number(bytes, i64::from(value.0)),
        Value::Time(value) => push(bytes, 7, &value.ticks.to_le_bytes()),
        Value::DateTime(value) => {
            push_number(bytes, i64::from(value.days));
            push_number(bytes, i64::from(value.thirds));
        }
        Value::DateTime2(value) => push_moment(bytes, *value),
        Value::DateTimeOffset(value) => push_moment(bytes, value.utc),
    }
}

fn push(bytes: &mut Vec<u8>, tag: u8, content: &[u8]) {
    bytes.push(tag);
    bytes.extend_from_slice(&(content.len() as u32).to_le_bytes());
    bytes.extend_from_slice(content);
}

fn push_number(bytes: &mut Vec<u8>, value: i64) {
    // With the sign bit flipped, the bytes sort as the numbers do.
    push(bytes, 2, &(value ^ i64::MIN).to_be_bytes());
}

fn push_moment(bytes: &mut Vec<u8>, value: crate::value::DateTime2) {
    push_number(bytes, i64::from(value.date.0));
    push(bytes, 7, &value.time.ticks.to_be_bytes());
}

fn push_decimal(bytes: &mut Vec<u8>, value: Decimal) {
    let Decimal { mut unscaled, mut scale } = value;
    while scale > 0 && unscaled % 10 == 0 {
        unscaled /= 10;
        scale -= 1;
    }
    push(bytes, 8, &[&unscaled.to_le_bytes()[..], &[scale]].concat());
}

fn push_text(bytes: &mut Vec<u8>, text: &Text) {
    let collation = NamedCollation::from(text.collation());
    let folded = trimmed(text.units()).iter().flat_map(|unit| collation.fold(*unit).to_le_bytes());
    push(bytes, 4, &folded.collect::<Vec<u8>>());
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::{Row, RowKey, TableData};
    use crate::engine::state::definitions::{KeyDef, TableDef};
    use crate::engine::state::ids::RowId;
    use crate::value::{Collation, Decimal, Text, Value};

    fn key(values: &[Value]) -> RowKey {
        RowKey::of_values(values.iter())
    }

    #[test]
    fn keys_compare_as_the_collation_says() {
        assert_eq!(key(&[Value::nvarchar("Ab ")]), key(&[Value::varchar("aB")]));
        let binary = |text| Value::Text(Text::unicode(text).with_collation(Collation::Binary));
        assert_ne!(key(&[binary("Ab")]), key(&[binary("ab")]));
    }

    #[test]
    fn keys_compare_numbers_by_value_and_keep_columns_apart() {
        let decimal = |unscaled, scale| Value::Decimal(Decimal { unscaled, scale });
        assert_eq!(key(&[decimal(150, 2)]), key(&[decimal(15, 1)]));
        assert_eq!(key(&[Value::Float(0.0)]), key(&[Value::Float(-0.0)]));
        let (a, bc, ab, c) =
            (Value::varchar("a"), Value::varchar("bc"), Value::varchar("ab"), Value::varchar("c"));
        assert_ne!(key(&[a, bc]), key(&[ab, c]));
    }

    #[test]
    fn unique_indexes_follow_rows() {
        let primary = KeyDef {
            name: "pk".into(),
            columns: vec![0],
            primary: true,
            unique: true,
            constraint: true,
            ignore_duplicates: false,
            options: Default::default(),
        };
        let def = TableDef { columns: Vec::new(), keys: vec![primary], ..TableDef::default() };
        let mut table = TableData::new(&def);
        let row = |number: i32| Some(Arc::new(Row::new([Value::Int(number)].into())));
        let id = table.allocate_row();
        table.put(id, row(1));
        let before = table.put(id, row(2));
        assert_eq!(table.find("pk", &[Value::Int(1)]), Some(&[][..]));
        assert_eq!(table.find("pk", &[Value::Int(2)]), Some(&[RowId(0)][..]));
        table.put(id, before);
        assert_eq!(table.same_keys(&[Value::Int(1)]).next().unwrap().1, [RowId(0)]);
    }
}
