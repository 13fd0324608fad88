//! Asks `turns.rs` whether a batch may run beside those of the other readers. If not, it returns to the queue at once.

use std::time::Duration;

use super::super::location::Location;
use super::super::shared::Engine;
use super::super::turns::Gate;
use super::BatchRun;
use crate::client::receive::Batch;
use crate::client::runtime::Instant;
use crate::client::statements::Selection;
use crate::client::values::MessageKey;

/// How long a last attempt is deferred while the readers cannot drain for it.
const WHILE_CROWDED: Duration = Duration::from_secs(2);

/// Counts a batch as running until it is dropped.
pub(super) struct BatchTurn<'a>(&'a Engine, MessageKey);

impl Drop for BatchTurn<'_> {
    fn drop(&mut self) {
        let Self(engine, key) = *self;
        let turns = &mut engine.state().turns;
        let was_open = turns.gate(Instant::now()) == Gate::Open;
        turns.finish(key);
        if !was_open && turns.is_idle() {
            engine.changed.notify_waiters();
        }
    }
}

impl<'a> BatchRun<'a> {
    /// Returns `None` while a last attempt runs, or while the readers drain for one.
    pub(super) fn take_turn(&self) -> Option<BatchTurn<'a>> {
        let key = self.messages[0].key();
        let turns = &mut self.engine.state().turns;
        if turns.gate(Instant::now()) != Gate::Open {
            return None;
        }

        turns.start(key);
        Some(BatchTurn(self.engine, key))
    }

    /// Returns `None` unless no other batch runs. The readers then drain if they can, and receive the message again.
    pub(super) fn take_turn_alone(&self, batch: &Batch) -> Option<BatchTurn<'a>> {
        let message = &self.messages[0];
        let now = Instant::now();
        let mut state = self.engine.state();
        if state.turns.is_idle() {
            state.turns.start_alone(message.key());
            return Some(BatchTurn(self.engine, message.key()));
        }

        // Behind a closed gate, no reader receives the message again for now.
        let is_open = state.turns.gate(now) == Gate::Open;
        if is_open && state.turns.may_drain() {
            state.turns.begin_drain(now);
            state.last_attempt = Some(match self.location {
                Location::Queue => Selection::Conversation(message.conversation),
                _ => batch.selection(),
            });
        } else if is_open {
            state.failures.defer(message, WHILE_CROWDED, now);
        }
        None
    }
}
