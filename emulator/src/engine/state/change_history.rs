//! The change tracking history of one table: an entry for each key that has changed, ordered by the version of its last
//! change.
//!
//! An entry holds enough to compute the net change since any version. This file is pure: the caller passes in versions
//! and times.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use bytes::Bytes;

use super::definitions::RowAction;
use super::table::RowKey;
use crate::value::{Timestamp, Value};

/// How many separate insertions of one key are remembered. Beyond that, the oldest two are merged, and a reader of a
/// version between them gets INSERT instead of UPDATE.
const MOST_ARRIVALS: usize = 8;

/// What a transaction has done to a tracked table.
#[derive(Debug, Clone)]
pub(in crate::engine) enum TrackedChange {
    /// A row changed.
    Row(RowChange),
    /// The table was truncated, or tracking starts here. Earlier changes are no longer known.
    Restart,
}

/// A change of one row.
#[derive(Debug, Clone)]
pub(in crate::engine) struct RowChange {
    /// The row's primary key.
    pub(in crate::engine) key: Arc<[Value]>,
    /// What was done.
    pub(in crate::engine) action: RowAction,
    /// Ids of the columns that an UPDATE named; `None`: all count as changed.
    pub(in crate::engine) columns: Option<Arc<[u16]>>,
    /// CHANGE_TRACKING_CONTEXT of the statement.
    pub(in crate::engine) context: Option<Bytes>,
}

/// All that has happened to a row since a version, as one change.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct NetChange {
    /// The row's primary key.
    pub key: Arc<[Value]>,
    /// The version in which it changed last.
    pub version: i64,
    /// The version in which it was inserted, if that was after the requested version.
    pub creation_version: Option<i64>,
    /// The net action.
    pub action: RowAction,
    /// Ids of the columns that changed; `None`: all count as changed.
    pub columns: Option<Vec<u16>>,
    /// CHANGE_TRACKING_CONTEXT of the last statement that changed the row.
    pub context: Option<Bytes>,
}

/// The version of a key's last change, and its number among all changes.
type ChangePosition = (i64, u64);

/// The changes of one table.
#[derive(Debug, Clone)]
pub(in crate::engine) struct ChangeHistory {
    tracks_columns: bool,
    entries: BTreeMap<ChangePosition, Entry>,
    places: HashMap<RowKey, ChangePosition>,
    noted: u64,
    begin: i64,
    cleaned_up: Option<i64>,
}

/// The history of one key.
#[derive(Debug, Clone)]
struct Entry {
    key: Arc<[Value]>,
    changed: Timestamp,
    deleted: bool,
    context: Option<Bytes>,
    inserted: Option<i64>,
    /// The last version in which all columns counted as changed.
    whole: Option<i64>,
    /// Columns that were changed individually, each with the version of its last change.
    columns: Vec<(u16, i64)>,
    arrivals: Vec<Arrival>,
}

/// An INSERT of a key that no row had. The row is new to readers of versions from `absent` up to, but not including,
/// `version`.
#[derive(Debug, Clone, Copy)]
struct Arrival {
    absent: i64,
    version: i64,
}

impl ChangeHistory {
    /// Creates the history of a table that is tracked from version `begin`.
    pub(in crate::engine) fn new(tracks_columns: bool, begin: i64) -> ChangeHistory {
        ChangeHistory {
            tracks_columns,
            entries: BTreeMap::new(),
            places: HashMap::new(),
            noted: 0,
            begin,
            cleaned_up: None,
        }
    }

    /// TRACK_COLUMNS_UPDATED.
    pub(in crate::engine) fn tracks_columns(&self) -> bool {
        self.tracks_columns
    }

    /// The version at which tracking of the table began.
    pub(in crate::engine) fn begin(&self) -> i64 {
        self.begin
    }

    /// The version up to which changes were forgotten, if any were.
    pub(in crate::engine) fn cleaned_up(&self) -> Option<i64> {
        self.cleaned_up
    }

    /// Discards the history and restarts at version `begin`.
    pub(in crate::engine) fn restart(&mut self, begin: i64) {
        *self = ChangeHistory::new(self.tracks_columns, begin);
    }

    /// Records a change committed in `version`, which must not be earlier than the last recorded version.
    pub(in crate::engine) fn note(&mut self, change: &RowChange, version: i64, now: Timestamp) {
        let key = RowKey::of_values(change.key.iter());
        let before = self.places.get(&key).and_then(|place| Some((place.0, self.entries.remove(place)?)));
        let (last, mut entry) = match before {
            Some((last, entry)) => (Some(last), entry),
            None => (None, Entry::new(Arc::clone(&change.key), now)),
        };
        entry.take(change, last, version);
        entry.changed = now;
        self.noted += 1;
        let place = (version, self.noted);
        self.places.insert(key, place);
        self.entries.insert(place, entry);
    }

    /// Removes the keys whose last change was before `before`, and then the oldest keys until at most `most` remain.
    pub(in crate::engine) fn forget(&mut self, before: Timestamp, most: usize) {
        loop {
            let too_many = self.entries.len() > most;
            let Some(first) = self.entries.first_entry() else { return };
            if !too_many && first.get().changed >= before {
                return;
            }
            let ((version, _), entry) = first.remove_entry();
            self.places.remove(&RowKey::of_values(entry.key.iter()));
            self.cleaned_up = Some(version);
        }
    }

    /// The net changes since a version; `None`: all that are known.
    pub(in crate::engine) fn since(&self, version: Option<i64>) -> impl Iterator<Item = NetChange> {
        let baseline = version.unwrap_or(i64::MIN);
        let after = (baseline.saturating_add(1), 0);
        self.entries.range(after..).map(move |(place, entry)| entry.since(baseline, place.0))
    }

    /// Version and context of the last change of a key.
    pub(in crate::engine) fn last_of(&self, key: &[Value]) -> Option<(i64, Option<Bytes>)> {
        let place = self.places.get(&RowKey::of_values(key.iter()))?;
        Some((place.0, self.entries.get(place)?.context.clone()))
    }
}

impl Entry {
    fn new(key: Arc<[Value]>, changed: Timestamp) -> Entry {
        Entry {
            key,
            changed,
            deleted: false,
            context: None,
            inserted: None,
            whole: None,
            columns: Vec::new(),
            arrivals: Vec::new(),
        }
    }

    /// Adds a change to the entry. `last` is the version of the previous change.
    fn take(&mut self, change: &RowChange, last: Option<i64>, version: i64) {
        match (change.action, &change.columns) {
            (RowAction::Update, Some(columns)) => {
                self.columns.retain(|(column, _)| !columns.contains(column));
                self.columns.extend(columns.iter().map(|column| (*column, version)));
            }
            _ => self.whole = Some(version),
        }
        if change.action == RowAction::Insert {
            self.inserted = Some(version);
            // A row that one transaction deletes and then inserts again counts as an update.
            if last != Some(version) {
                self.arrive(Arrival { absent: last.unwrap_or(i64::MIN), version });
            }
        }
        self.key = Arc::clone(&change.key);
        self.deleted = change.action == RowAction::Delete;
        self.context.clone_from(&change.context);
    }

    fn arrive(&mut self, arrival: Arrival) {
        self.arrivals.push(arrival);
        if self.arrivals.len() > MOST_ARRIVALS {
            let oldest = self.arrivals.remove(0);
            self.arrivals[0].absent = oldest.absent;
        }
    }

    fn since(&self, baseline: i64, version: i64) -> NetChange {
        let is_since = |version: &i64| *version > baseline;
        let is_new = self.arrivals.iter().any(|it| it.absent <= baseline && baseline < it.version);
        let action = match (self.deleted, is_new) {
            (true, _) => RowAction::Delete,
            (false, true) => RowAction::Insert,
            (false, false) => RowAction::Update,
        };
        let changed = self.columns.iter().filter(|(_, version)| is_since(version));
        NetChange {
            key: Arc::clone(&self.key),
            version,
            creation_version: self.inserted.filter(is_since),
            action,
            columns: (!self.whole.as_ref().is_some_and(is_since))
                .then(|| changed.map(|(column, _)| *column).collect()),
            context: self.context.clone(),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::{ChangeHistory, RowChange};
    use crate::engine::state::definitions::RowAction::{self, Delete, Insert, Update};
    use crate::value::{Timestamp, Value};

    fn change(key: i32, action: RowAction, columns: Option<&[u16]>) -> RowChange {
        RowChange { key: [Value::Int(key)].into(), action, columns: columns.map(Arc::from), context: None }
    }

    /// A history in which key 1 goes through these actions, each in the version it is paired with.
    fn history(actions: &[(i64, RowAction)]) -> ChangeHistory {
        let mut history = ChangeHistory::new(false, 0);
        for (version, action) in actions {
            history.note(&change(1, *action, None), *version, Timestamp(*version));
        }
        history
    }

    /// The action and creation version that a reader of a version gets.
    fn told(history: &ChangeHistory, version: Option<i64>) -> Vec<(RowAction, Option<i64>)> {
        history.since(version).map(|net| (net.action, net.creation_version)).collect()
    }

    #[test]
    fn changes_are_relative_to_the_version_they_are_asked_for() {
        let known = history(&[(10, Insert), (15, Update), (20, Delete), (25, Insert), (30, Update)]);
        for version in [None, Some(8)] {
            assert_eq!(told(&known, version), [(Insert, Some(25))], "{version:?}");
        }
        assert_eq!(told(&known, Some(12)), [(Update, Some(25))], "a row that went and came back");
        assert_eq!(told(&known, Some(20)), [(Insert, Some(25))]);
        assert_eq!(told(&known, Some(25)), [(Update, None)]);
        assert_eq!((told(&known, Some(30)), told(&known, Some(i64::MAX))), (vec![], vec![]));
    }

    #[test]
    fn a_row_that_came_and_went_is_deleted_and_one_replaced_in_a_transaction_updated() {
        assert_eq!(told(&history(&[(3, Insert), (3, Delete)]), Some(0)), [(Delete, Some(3))]);
        assert_eq!(told(&history(&[(3, Delete), (3, Insert)]), Some(0)), [(Update, Some(3))]);
        assert_eq!(told(&history(&[(3, Insert), (3, Update)]), Some(0)), [(Insert, Some(3))]);
    }

    #[test]
    fn columns_add_up_until_the_whole_row_counts_as_changed() {
        let mut known = ChangeHistory::new(true, 0);
        let columns = |known: &ChangeHistory, version| known.since(Some(version)).next().unwrap().columns;
        known.note(&change(1, Update, Some(&[3, 2])), 1, Timestamp(1));
        assert_eq!(columns(&known, 0), Some(vec![3, 2]));
        known.note(&change(1, Update, Some(&[4])), 2, Timestamp(2));
        assert_eq!((columns(&known, 0), columns(&known, 1)), (Some(vec![3, 2, 4]), Some(vec![4])));
        known.note(&change(1, Update, None), 3, Timestamp(3));
        known.note(&change(1, Update, Some(&[2])), 4, Timestamp(4));
        assert_eq!((columns(&known, 2), columns(&known, 3)), (None, Some(vec![2])));
    }

    #[test]
    fn one_entry_for_each_key_however_often_it_changes() {
        let mut known = ChangeHistory::new(true, 0);
        for version in 1..=1000 {
            let action = if version % 2 == 1 { Insert } else { Delete };
            known.note(&change(1, action, None), version, Timestamp(version));
        }
        assert_eq!((known.entries.len(), known.places.len()), (1, 1));
        assert!(known.entries.values().all(|entry| entry.arrivals.len() <= super::MOST_ARRIVALS));
        assert_eq!(told(&known, Some(998)), [(Delete, Some(999))]);
    }

    #[test]
    fn old_changes_are_forgotten_and_the_version_up_to_them_told() {
        let mut known = ChangeHistory::new(false, 0);
        for key in 1..=5 {
            known.note(&change(key, Insert, None), i64::from(key), Timestamp(i64::from(key)));
        }
        known.forget(Timestamp(3), 10);
        assert_eq!((known.cleaned_up(), known.since(None).count()), (Some(2), 3));
        known.forget(Timestamp(i64::MIN), 1);
        assert_eq!((known.cleaned_up(), known.since(None).count()), (Some(4), 1));
        assert_eq!(known.last_of(&[Value::Int(4)]), None);
        assert_eq!(known.last_of(&[Value::Int(5)]), Some((5, None)));
    }
}
