//! One catalog: entries by id with an index by name.

use std::borrow::Borrow;
use std::collections::BTreeMap;
use std::ops::Bound;
use std::sync::Arc;

use super::ids::NumericId;

/// An entry that a [`Catalog`] stores.
pub(crate) trait Entity {
    /// Its identifier.
    type Id: NumericId;
    /// Its name in the form used for comparison, together with the scope in which the name is unique.
    type Name: Ord + Clone + std::fmt::Debug;
    /// First id that user-made entries get.
    const FIRST_USER_ID: i32;
    /// Last id for user-made entries; higher ids belong to built-in entries.
    const LAST_USER_ID: i32 = i32::MAX;
    /// The difference between two consecutively allocated ids.
    const ID_STEP: i32 = 1;

    /// The identifier.
    fn id(&self) -> Self::Id;

    /// The name to compare by.
    fn name_key(&self) -> Self::Name;

    /// The name to compare by in a database with a case-sensitive collation.
    fn exact_name_key(&self) -> Self::Name {
        self.name_key()
    }
}

/// Entries by id and by name, both in order.
#[derive(Debug, Clone)]
pub(crate) struct Catalog<T: Entity> {
    entries: BTreeMap<T::Id, Arc<T>>,
    names: BTreeMap<T::Name, T::Id>,
    next: i32,
    case_sensitive: bool,
}

impl<T: Entity> Default for Catalog<T> {
    fn default() -> Catalog<T> {
        Catalog {
            entries: BTreeMap::new(),
            names: BTreeMap::new(),
            next: T::FIRST_USER_ID,
            case_sensitive: false,
        }
    }
}

impl<T: Entity> Catalog<T> {
    /// The entry of that id.
    pub(crate) fn get(&self, id: T::Id) -> Option<&Arc<T>> {
        self.entries.get(&id)
    }

    /// The entry of that name, given in comparison form.
    pub(crate) fn find<Q: Ord + ?Sized>(&self, name: &Q) -> Option<&Arc<T>>
    where
        T::Name: Borrow<Q>,
    {
        self.entries.get(self.names.get(name)?)
    }

    /// All entries in order of their ids.
    pub(crate) fn iter(&self) -> impl DoubleEndedIterator<Item = &Arc<T>> {
        self.entries.values()
    }

    /// The entry of that id, or all entries if there is no id.
    pub(crate) fn only(&self, id: Option<T::Id>) -> impl Iterator<Item = &Arc<T>> {
        let bound = id.map_or(Bound::Unbounded, Bound::Included);
        self.entries.range((bound, bound)).map(|(_, entry)| entry)
    }

    /// The entries in order of their names, from this name on.
    pub(in crate::engine) fn named_from(&self, name: T::Name) -> impl Iterator<Item = &Arc<T>> {
        self.names.range(name..).filter_map(|(_, id)| self.entries.get(id))
    }

    /// Whether there is no entry.
    pub(crate) fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// The id that the next entry will get.
    pub(in crate::engine) fn next_id(&self) -> T::Id {
        T::Id::from_number(self.next)
    }

    /// Allocates an id for a new entry. The id is never reused, even if the entry is rolled back.
    pub(in crate::engine) fn allocate(&mut self) -> T::Id {
        let id = T::Id::from_number(self.next);
        self.next += T::ID_STEP;
        id
    }

    /// Puts, replaces or removes the entry of `id`, and returns the previous entry.
    pub(in crate::engine) fn put(&mut self, id: T::Id, value: Option<Arc<T>>) -> Option<Arc<T>> {
        let before = match value {
            Some(value) => {
                assert_eq!(value.id(), id, "an entry is kept under its own id");
                self.entries.insert(id, value)
            }
            None => self.entries.remove(&id),
        };
        self.reindex(id, before.as_deref());
        before
    }

    /// Sets whether names are case-sensitive, and returns whether all entries still have different names.
    pub(in crate::engine) fn set_case_sensitive(&mut self, case_sensitive: bool) -> bool {
        if std::mem::replace(&mut self.case_sensitive, case_sensitive) != case_sensitive {
            self.names = self.entries.iter().map(|(id, entry)| (self.key_of(entry), *id)).collect();
        }
        self.names.len() == self.entries.len()
    }

    fn key_of(&self, entry: &T) -> T::Name {
        if self.case_sensitive { entry.exact_name_key() } else { entry.name_key() }
    }

    fn reindex(&mut self, id: T::Id, before: Option<&T>) {
        if let Some(name) = before.map(|before| self.key_of(before))
            && self.names.get(&name) == Some(&id)
        {
            self.names.remove(&name);
        }
        let Some(after) = self.entries.get(&id) else { return };
        self.names.insert(self.key_of(after), id);
        if (self.next..=T::LAST_USER_ID).contains(&id.number()) {
            self.next = id.number() + T::ID_STEP;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::Catalog;
    use crate::engine::state::definitions::{MessageType, User, Validation};
    use crate::engine::state::ids::MessageTypeId;

    fn entry(id: i32, name: &str) -> Option<Arc<MessageType>> {
        let (id, name) = (MessageTypeId(id), name.into());
        Some(Arc::new(MessageType {
            id,
            name,
            owner: User::DBO,
            validation: Validation::None,
            collection: None,
        }))
    }

    #[test]
    fn names_follow_replacement_and_removal() {
        let mut catalog = Catalog::default();
        let id = catalog.allocate();
        assert_eq!(id, MessageTypeId(65536));
        assert!(catalog.put(id, entry(65536, "a")).is_none());
        let before = catalog.put(id, entry(65536, "b"));
        assert!(catalog.find("a").is_none() && catalog.find("b").is_some());
        catalog.put(id, before);
        assert!(catalog.find("a").is_some() && catalog.find("b").is_none());
        catalog.put(id, None);
        assert!(catalog.is_empty() && catalog.find("a").is_none());
    }

    #[test]
    fn ids_are_never_given_twice_and_skip_entries_put_under_higher_ids() {
        let mut catalog: Catalog<MessageType> = Catalog::default();
        assert_ne!(catalog.allocate(), catalog.allocate());
        catalog.put(MessageTypeId(70000), entry(70000, "x"));
        assert_eq!(catalog.allocate(), MessageTypeId(70001));
    }

    #[test]
    fn ordinal_families_tell_names_apart_by_case() {
        let mut catalog = Catalog::default();
        catalog.put(MessageTypeId(1), entry(1, "Type"));
        assert!(catalog.find("type").is_none());
    }
}
