//! Receives groups by name while some have to wait. No transaction or connection is held for a waiting message.

use uuid::Uuid;

use super::super::settings::Source;
use super::listing::{Candidate, Listed};
use super::{Found, Reader};
use crate::client::error::Result;
use crate::client::runtime::Instant;
use crate::client::statements::{Selection, consuming};
use crate::client::values::{ConversationGroup, Message};

/// How many groups are listed at once, in addition to those that have to wait.
const LISTED: usize = 10_000;

impl Reader {
    /// Receives a group that does not have to wait. During a pause that is one message, as a probe.
    pub(super) async fn choose(&mut self) -> Result<Found> {
        let now = Instant::now();
        let is_alone = matches!(self.engine.settings.source, Source::Conversation(_));
        if let Some(until) = self.engine.state().failures.nothing_to_choose_until(is_alone, now) {
            return Ok(Found::Deferred(until));
        }

        self.list_if_due(now).await?;
        let (mut candidates, is_probe) = {
            let mut state = self.engine.state();
            let candidates = state.candidates(1, Instant::now());
            state.listing.reserve(&candidates);
            (candidates, state.failures.only_probes())
        };
        if candidates.is_empty() {
            return Ok(self.found_no_candidate());
        }

        let most = if is_probe { 1 } else { self.size.get() };
        let batch = match self.engine.settings.source {
            Source::Queue => self.free_receiver().await?.try_listed(groups_of(&candidates), most).await?,
            _ => {
                candidates.truncate(1);
                self.try_next(Selection::Conversation(candidates[0].1.into()), most).await?
            }
        };

        self.note_tried(&candidates, batch.as_ref().map_or(&[], |batch| batch.messages()));
        if batch.is_some() && !is_probe {
            self.engine.state().listing.poll_quickly();
        }
        Ok(batch.map_or(Found::Missed, Found::Batch))
    }

    /// Removes the candidates that the server has tried in order to return these messages.
    pub(super) fn note_tried(&self, candidates: &[Candidate], messages: &[Message]) {
        let last = messages.last().map(|message| self.engine.settings.unit_of(message));
        self.engine.state().listing.tried(candidates, last);
    }

    fn found_no_candidate(&mut self) -> Found {
        let state = self.engine.state();
        let until = state.next_candidate(Instant::now());
        let number = state.listing.number();
        match state.listing.latest() {
            Listed::Messages => Found::Deferred(until),
            // Only a new listing shows that the queue is still empty.
            Listed::Nothing if self.last_listing != number => {
                self.last_listing = number;
                if self.state.expects_messages() { Found::Empty } else { Found::Nothing }
            }
            _ => Found::Later(until),
        }
    }

    async fn list_if_due(&self, now: Instant) -> Result<()> {
        let engine = &self.engine;
        let settings = &self.engine.settings;
        let (most, from_newest, letters) = {
            let mut state = engine.state();
            let has_candidates = !state.candidates(1, now).is_empty();
            if !state.listing.is_due(has_candidates, now) {
                return Ok(());
            }
            state.listing.begin(now);
            // During a pause, more failing groups than one listing holds must not hide the good ones behind them.
            (
                LISTED + state.failures.deferred_units() + state.letters.held_groups(),
                state.failures.only_probes() && state.listing.number().is_multiple_of(2),
                settings.letter_rule().filter(|_| state.letters.are_present()),
            )
        };

        let mut session = self.sessions.get().await?;
        let begun = Instant::now();
        let statement = match letters {
            Some(rule) => {
                consuming::waiting_groups_and_letters(&settings.receive_spec(), rule, most, from_newest)
            }
            None => consuming::waiting_units(&settings.queue, settings.own_group(), most, from_newest),
        };
        let mut rows = session.execute(&statement).await?.into_rows();
        if from_newest {
            rows.reverse();
        }

        let mut state = engine.state();
        if letters.is_none() && state.letters.are_present() {
            // Another reader has found the letters meanwhile, and that has made a new listing due.
            return Ok(());
        }

        let mut free: Vec<(Uuid, i64)> = Vec::with_capacity(rows.len());
        for row in &rows {
            if letters.is_none() || row.get::<Option<bool>>("has_letters")?.is_none() {
                free.push((row.get("id")?, row.get("first_sequence")?));
            }
        }
        state.letters.listed(rows.len(), free.iter().map(|(unit, _)| *unit));

        let mut units = Vec::with_capacity(free.len());
        let now = Instant::now();
        let mut blocked = 0;
        for (unit, first_sequence) in free {
            if !state.failures.is_still_deferred(unit, first_sequence, now) {
                units.push(unit);
            } else if state.failures.waits_for_kept(unit, now) {
                blocked += 1;
            }
        }

        let has_only_blocked = blocked > 0 && blocked == rows.len();
        if has_only_blocked
            && settings.fails_when_blocked
            && let Some(error) = state.failures.kept_error(now)
        {
            return Err(error);
        }

        let has_work_for_others = units.len() > 1 && !state.failures.only_probes();
        state.listing.replace(units, rows.len(), most, now - begun, now);
        if has_work_for_others {
            engine.changed.notify_waiters();
        }
        Ok(())
    }
}

pub(super) fn groups_of(candidates: &[Candidate]) -> Vec<ConversationGroup> {
    candidates.iter().map(|(_, unit)| (*unit).into()).collect()
}
