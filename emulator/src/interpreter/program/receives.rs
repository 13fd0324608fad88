//! The columns that the RECEIVE statements of a program ask for, found once: workers run the same one for ever.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use crate::relational::Picked;

/// Lists of columns by the step that asks for them.
#[derive(Debug, Default)]
pub(in crate::interpreter) struct Receives(Mutex<Vec<(usize, Arc<Picked>)>>);

impl Receives {
    /// The list of a step, if it is kept.
    pub(in crate::interpreter) fn get(&self, step: usize) -> Option<Arc<Picked>> {
        self.lists().iter().find(|(of, _)| *of == step).map(|(_, list)| Arc::clone(list))
    }

    /// Keeps the list of a step that has none.
    pub(in crate::interpreter) fn keep(&self, step: usize, list: &Arc<Picked>) {
        self.lists().push((step, Arc::clone(list)));
    }

    fn lists(&self) -> MutexGuard<'_, Vec<(usize, Arc<Picked>)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
