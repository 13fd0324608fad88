//! A bounded map for values that can be queried again. No I/O.

use std::hash::Hash;

use crate::client::runtime::HashMap;
use crate::client::send::dialog_pool::destination::MAX_DESTINATIONS;

/// When the cache is full, a new entry evicts an arbitrary one.
#[derive(Debug)]
pub(crate) struct Cache<K, V>(HashMap<K, V>);

impl<K, V> Default for Cache<K, V> {
    fn default() -> Self {
        Self(HashMap::default())
    }
}

impl<K: Clone + Eq + Hash, V> Cache<K, V> {
    pub(crate) fn get(&self, key: &K) -> Option<&V> {
        self.0.get(key)
    }

    pub(crate) fn insert(&mut self, key: K, value: V) {
        let is_full = self.0.len() >= MAX_DESTINATIONS && !self.0.contains_key(&key);
        if let Some(other) = self.0.keys().next().filter(|_| is_full).cloned() {
            self.0.remove(&other);
        }
        self.0.insert(key, value);
    }
}

impl<K: Clone + Eq + Hash> Cache<K, ()> {
    /// Adds a key, and returns whether it was missing.
    pub(crate) fn insert_new(&mut self, key: &K) -> bool {
        let is_new = self.get(key).is_none();
        if is_new {
            self.insert(key.clone(), ());
        }
        is_new
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_cache_keeps_the_new_entry() {
        let mut cache = Cache::default();
        for key in 0..2 * MAX_DESTINATIONS {
            cache.insert(key, key);
        }
        assert_eq!(cache.0.len(), MAX_DESTINATIONS);
        assert!(cache.get(&(2 * MAX_DESTINATIONS - 1)).is_some());
    }
}
