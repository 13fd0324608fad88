//! Caches the column lists of a program's RECEIVE statements, because workers run the same statement repeatedly.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use crate::relational::Picked;

/// Column lists, keyed by step.
#[derive(Debug, Default)]
pub(in crate::interpreter) struct Receives(Mutex<Vec<(usize, Arc<Picked>)>>);

impl Receives {
    /// Returns the cached list for a step, if any.
    pub(in crate::interpreter) fn get(&self, step: usize) -> Option<Arc<Picked>> {
        self.lists().iter().find(|(of, _)| *of == step).map(|(_, list)| Arc::clone(list))
    }

    /// Caches the list for a step that does not have one yet.
    pub(in crate::interpreter) fn keep(&self, step: usize, list: &Arc<Picked>) {
        self.lists().push((step, Arc::clone(list)));
    }

    fn lists(&self) -> MutexGuard<'_, Vec<(usize, Arc<Picked>)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
