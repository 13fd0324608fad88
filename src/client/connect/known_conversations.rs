//! An open conversation to each notification service, as the connections of one broker have last seen it. Checking a
//! known conversation is a seek, and finding one is a scan of all endpoints.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use uuid::Uuid;

use crate::client::runtime::HashMap;

/// The maximum number of entries. Services can come and go for as long as a program runs.
const MAX_ENTRIES: usize = 10_000;

/// The database, as the prefix of a name, and the service.
type Key = (String, String);

/// Clones share the entries.
#[derive(Clone, Debug, Default)]
pub(crate) struct KnownConversations(Arc<Mutex<HashMap<Key, Uuid>>>);

impl KnownConversations {
    pub(crate) fn get(&self, key: &Key) -> Option<Uuid> {
        self.entries().get(key).copied()
    }

    pub(crate) fn insert(&self, key: Key, handle: Uuid) {
        let mut entries = self.entries();
        if entries.len() >= MAX_ENTRIES {
            entries.clear();
        }
        entries.insert(key, handle);
    }

    fn entries(&self) -> MutexGuard<'_, HashMap<Key, Uuid>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
