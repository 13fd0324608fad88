//! How a backlog adds several processes at once, for feeds and for `scale = "backlog"`.
//!
//! Pure. The first notification causes no count, because most messages come alone. A further one shows that the
//! running processes fall behind. It takes five seconds, so the report of a busy worker causes one count before it.

use super::event::Action;
use super::process_record::ProcessRecord;
use super::record::Record;
use super::{Stage, Supervisor};
use crate::activator::config::Scale;
use crate::activator::launch::Source;
use crate::admin::queues::ReadyGroups;
use std::time::Instant;

/// A request to count the conversation groups of a queue.
#[derive(Debug)]
pub(crate) struct CountRequest {
    pub(crate) app: String,
    pub(crate) source: Source,
    /// How many processes ran before the notification or the report.
    running: u32,
}

impl CountRequest {
    /// How many processes should run in total, given this count and the previous one.
    ///
    /// The count cannot show which processes are busy, and which are still starting or about to take their next message.
    /// So each group gets a process in total, and only a new dialog gets one beyond those that run.
    pub(crate) fn wanted(&self, groups: &ReadyGroups, previous: &ReadyGroups) -> u32 {
        let as_count = |number: usize| u32::try_from(number).unwrap_or(u32::MAX);
        let all = &groups.has_first_message;
        let new =
            all.iter().filter(|(id, is_first)| **is_first && !previous.has_first_message.contains_key(id));
        let wanted = as_count(all.len()).max(self.running.saturating_add(as_count(new.count())));

        // One long dialog can fill the sample, and hide all others.
        if groups.is_sample_full { wanted.max(2 * self.running) } else { wanted }
    }
}

impl Supervisor {
    /// Takes the count that the last event has asked for.
    pub(crate) fn take_count_request(&mut self) -> Option<CountRequest> {
        self.count_request.take()
    }

    /// Launches for a new notification. If that adds to running processes and leaves a free slot, it asks for a count.
    pub(super) fn activate_and_count(
        &mut self,
        index: usize,
        source: Source,
        now: Instant,
        out: &mut Vec<Action>,
    ) {
        let running = self.apps[index].slots.occupied();
        self.activate(index, source.clone(), now, out);

        let has_added = running > 0 && self.apps[index].slots.occupied() > running;
        if has_added {
            self.request_count(index, source, running);
        }
    }

    /// Asks for a count if this is the first time since a cold start that a worker has succeeded and is still busy.
    pub(super) fn count_after_cold_start(&mut self, index: usize) {
        let state = &mut self.apps[index];
        let was_cold = std::mem::take(&mut state.is_cold);
        if was_cold && let Some(source) = state.last.clone() {
            let running = state.slots.occupied();
            self.request_count(index, source, running);
        }
    }

    /// Asks for a count, if the application scales by its backlog and has a free slot.
    fn request_count(&mut self, index: usize, source: Source, running: u32) {
        let state = &self.apps[index];
        let has_free_slot = state.slots.occupied() < state.slots.max();
        if state.app.scale == Scale::Backlog && has_free_slot {
            self.count_request = Some(CountRequest { app: state.app.name.clone(), source, running });
        }
    }

    /// Raises the total of processes to `wanted`, as far as the application's limits allow.
    pub(super) fn grow(&mut self, source: Source, wanted: u32, now: Instant, out: &mut Vec<Action>) {
        let Some(index) = self.route(&source.target, out) else { return };
        let state = &mut self.apps[index];
        if self.stage != Stage::Running || !state.is_launchable() || state.policy.allowance(now).is_err() {
            return;
        }
        let app = state.app.name.clone();
        let wanted = wanted.min(state.slots.max());
        let permits = state.slots.fill(wanted);
        if permits.is_empty() {
            return;
        }
        state.last = Some(source);
        let permits = self.within_rate(index, permits, now);
        let starting = u32::try_from(permits.len()).unwrap_or(u32::MAX);
        out.push(Action::Log(Record::Process(ProcessRecord::KeepingAlive { app, starting, wanted })));
        self.launch(index, permits, now, out);
        self.journal_pending(index, out);
    }
}

#[cfg(test)]
#[path = "backlog_tests.rs"]
mod tests;
