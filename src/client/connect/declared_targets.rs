//! The targets that a program has declared as shared.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// When the messages to a declared target share dialogs. The later variant includes the earlier.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Declaration {
    /// Only if no pump could record its reader.
    WithoutPump,
    /// Unless a user has set it to separate.
    Always,
}

/// Clones share the entries.
#[derive(Clone, Debug, Default)]
pub(crate) struct DeclaredTargets(Arc<Mutex<BTreeMap<String, Declaration>>>);

impl DeclaredTargets {
    pub(crate) fn get(&self, service: &str) -> Option<Declaration> {
        self.entries().get(service).copied()
    }

    pub(crate) fn insert(&self, service: &str, declaration: Declaration) {
        let mut entries = self.entries();
        let entry = entries.entry(service.to_owned()).or_insert(declaration);
        *entry = declaration.max(*entry);
    }

    fn entries(&self) -> MutexGuard<'_, BTreeMap<String, Declaration>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
