//! Reports to the supervisor whether a watch's queue is [taken](super::taken_watch), and adapts the queue's warnings.

use super::PollContext;
use super::polled_queue::{PolledQueue, WHILE_MISSING};
use super::taken_watch::TakenWatch;
use crate::activator::inbox::Receipt;
use crate::activator::monitoring::status::warnings::NewWarning;
use crate::activator::supervisor::{Event, WatchInspected};
use crate::activator::tasks::clock;
use crate::client::inspect::Snapshot;
use crate::client::{QueueState, Visible};

impl PolledQueue {
    /// Passes on the result of an inspection. `state` is `None` if this service does not poll the queue.
    pub(super) async fn report_watch(
        &mut self,
        context: &PollContext,
        state: Option<&QueueState>,
        own: &[String],
    ) {
        let state = state.filter(|it| it.database.is_accessible && it.details != Visible::Known(None));
        let is_taken = state.map(|state| TakenWatch::find(&self.app, state, own).is_some());
        self.is_taken = is_taken == Some(true);
        if !self.app.on.is_of_watch() {
            return;
        }

        let seen = WatchInspected { listener: context.listener, queue: self.app.on.clone(), is_taken };
        context.events.report(Event::WatchInspected(seen), Receipt::none()).await;
        if self.is_taken {
            self.inspect_by(clock::now() + WHILE_MISSING);
        }
    }

    /// Lets the warning about a taken queue replace the others, which describe an application that works on the queue.
    pub(super) fn warn_of_taken_watch(
        &self,
        state: &QueueState,
        snapshot: &Snapshot,
        own: &[String],
        found: &mut Vec<NewWarning>,
    ) {
        if let Some(taken) = TakenWatch::find(&self.app, state, own) {
            *found = vec![taken.warning(snapshot)];
        }
    }
}
