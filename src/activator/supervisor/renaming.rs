//! Counts a process towards the `max` of the application that reads its queue now, as after a rename.
//!
//! Pure. The process still belongs to the application that launched it, so it occupies a slot of each.

use super::event::Action;
use super::routing::Route;
use super::slots::LaunchPermit;
use super::{Supervisor, resident};
use crate::activator::launch::{LaunchId, Source};
use std::time::Instant;

impl Supervisor {
    /// Gives a process a slot of the application that has taken its queue over, if there is one.
    pub(super) fn count_by_queue(&mut self, id: LaunchId) {
        let Some(launch) = self.launches.get_mut(&id) else { return };
        if let Some((index, permit)) = launch.other_slot.take() {
            self.apps[index].slots.release(permit);
        }

        let own = &self.apps[launch.app];
        let Some(target) = launch.target.clone().filter(|target| own.is_retired || !own.reads(target)) else {
            return;
        };
        let Route::To { app: index, .. } = self.routes.find(&target) else { return };
        let state = &mut self.apps[index];
        if state.app.kind.http().is_some() {
            return;
        }

        launch.other_slot = Some((index, state.slots.adopt()));
        let is_enabled =
            |listener: &usize| self.config.notifications.get(*listener).is_some_and(|it| it.enabled);
        let listener = launch.listener.filter(is_enabled);
        let listener = listener.unwrap_or_else(|| resident::home(&self.config, &state.app).listener);
        state.last.get_or_insert(Source { listener, target });
    }

    /// Frees that slot when the process has ended, and starts a successor for the messages that it may have left.
    pub(super) fn release_other_slot(
        &mut self,
        slot: Option<(usize, LaunchPermit)>,
        now: Instant,
        out: &mut Vec<Action>,
    ) {
        let Some((index, permit)) = slot else { return };
        self.apps[index].slots.release(permit);
        self.keep_notice(index, out);
        self.act_on_pending(index, now, out);
        self.keep_alive(index, now, out);
    }
}
