//! Actions that run once the transaction of a batch is known to be committed.
//!
//! They follow the savepoints: a rollback to a savepoint drops the actions that were added after it.

use std::fmt;

/// The actions, in the order in which they were added. They are dropped without running unless [`run`](Afterwards::run)
/// is called.
#[derive(Default)]
pub(super) struct Afterwards {
    work: Vec<Box<dyn FnOnce() + Send + Sync>>,
    /// The number of actions that a rollback to the savepoint keeps.
    kept: usize,
}

impl Afterwards {
    pub(super) fn push(&mut self, work: impl FnOnce() + Send + Sync + 'static) {
        self.work.push(Box::new(work));
    }

    /// Records that the savepoint was set again, so a later undo keeps the actions so far.
    pub(super) fn keep(&mut self) {
        self.kept = self.work.len();
    }

    /// Drops the actions added since the savepoint, after a rollback to it.
    pub(super) fn undo(&mut self) {
        self.work.truncate(self.kept);
    }

    /// Drops all actions, after all work was undone.
    pub(super) fn clear(&mut self) {
        *self = Self::default();
    }

    /// Runs the actions, after the transaction was committed.
    pub(super) fn run(self) {
        self.work.into_iter().for_each(|work| work());
    }
}

impl fmt::Debug for Afterwards {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} to do, {} of them kept", self.work.len(), self.kept)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::{Sender, channel};

    use super::*;

    fn note(sender: &Sender<u32>, number: u32) -> impl FnOnce() + Send + Sync + 'static {
        let sender = sender.clone();
        move || sender.send(number).unwrap()
    }

    #[test]
    fn what_was_kept_survives_an_undo_and_runs_in_order() {
        let (sender, done) = channel();
        let mut afterwards = Afterwards::default();
        afterwards.push(note(&sender, 1));
        afterwards.keep();
        afterwards.push(note(&sender, 2));
        afterwards.undo();
        afterwards.push(note(&sender, 3));
        afterwards.run();
        assert_eq!(done.try_iter().collect::<Vec<_>>(), [1, 3]);
    }

    #[test]
    fn after_a_clear_nothing_is_left_to_keep() {
        let (sender, done) = channel();
        let mut afterwards = Afterwards::default();
        afterwards.push(note(&sender, 1));
        afterwards.keep();
        afterwards.clear();
        afterwards.push(note(&sender, 2));
        afterwards.undo();
        afterwards.run();
        assert_eq!(done.try_iter().count(), 0);
    }
}
