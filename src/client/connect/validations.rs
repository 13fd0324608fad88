//! The validation of each message type, as the connections of one broker have read it.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use crate::client::runtime::{HashMap, Instant};
use crate::client::values::{MessageTypeName, Validation};

/// How long an entry is used. After that, a message type that was altered is noticed.
const MAX_AGE: Duration = Duration::from_secs(60);
/// The maximum number of entries. Callers may pass any number of names that do not exist.
const MAX_ENTRIES: usize = 10_000;

/// Clones share the entries.
#[derive(Clone, Debug, Default)]
pub(crate) struct Validations(Arc<Mutex<HashMap<MessageTypeName, (Validation, Instant)>>>);

impl Validations {
    pub(crate) fn get(&self, message_type: &MessageTypeName) -> Option<Validation> {
        let (validation, read) = *self.entries().get(message_type)?;
        (read.elapsed() < MAX_AGE).then_some(validation)
    }

    pub(crate) fn insert(&self, message_type: &MessageTypeName, validation: Validation) {
        let mut entries = self.entries();
        if entries.len() >= MAX_ENTRIES {
            entries.clear();
        }
        entries.insert(message_type.clone(), (validation, Instant::now()));
    }

    fn entries(&self) -> MutexGuard<'_, HashMap<MessageTypeName, (Validation, Instant)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
