//! Keeps the consumer's knowledge of requeued letters (`letters.rs`) up to date, and holds back the messages behind them.

use std::sync::Arc;
use std::time::Duration;

use super::super::letters::Letters;
use super::super::shared::Engine;
use super::Reader;
use crate::client::error::Result;
use crate::client::receive::Batch;

/// The longest time between two checks while there are letters, because the readers poll the queue meanwhile.
const BETWEEN_CHECKS: Duration = Duration::from_secs(5);

impl Engine {
    /// Makes the readers check the tables before they handle another message, as they do at their start.
    pub(crate) fn expect_letters(&self) {
        if self.settings.letter_rule().is_some() {
            self.state().letters = Letters::Unknown;
        }
    }

    /// Records whether a check of the tables has found letters that hold up their conversations.
    pub(super) fn note_letters(&self, has_letters: bool) {
        let mut state = self.state();
        let have_stalled = state.failures.check_stalled_letters(has_letters);
        if have_stalled && state.letters.are_present() {
            tracing::warn!(
                queue = &*self.queue,
                "the requeued letters have only failed for longer than an outage may last, so later messages no \
                 longer wait for them"
            );
        }

        if state.letters.checked(has_letters && !have_stalled) {
            state.listing.expire();
            self.changed.notify_waiters();
        }
        drop(state);

        if has_letters {
            self.check_tables_in(BETWEEN_CHECKS);
        }
    }
}

impl Reader {
    /// Checks the tables if it is unknown whether they hold letters. One reader does that, and the others wait for it.
    pub(super) async fn learn_of_letters(&mut self) -> Result<()> {
        if !self.engine.state().letters.are_unknown() {
            return Ok(());
        }
        let engine = Arc::clone(&self.engine);
        let _turn = engine.awaited_check.lock().await;
        if !engine.state().letters.are_unknown() {
            return Ok(());
        }

        engine.postpone_table_check();
        match self.check_tables().await {
            Ok(_) => {}
            Err(error) if error.is_retryable() => return Err(error),
            // A consumer that cannot read the tables cannot take their letters either.
            Err(error) => {
                engine.log_failure(Err(error));
                engine.note_letters(false);
            }
        }
        Ok(())
    }

    /// Returns the batch, unless it may have to wait for letters. Then it goes back to the queue.
    pub(super) async fn unless_behind_letters(&mut self, batch: Batch) -> Result<Option<Batch>> {
        if self.engine.state().letters.allow_batch(batch.selection(), batch.messages()) {
            return Ok(Some(batch));
        }
        self.streak = None;
        batch.give_back().await.map(|()| None)
    }
}
