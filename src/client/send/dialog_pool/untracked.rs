//! Follows the delivery of untracked messages: those that have a separate dialog, or go through the pump.
//!
//! The pool keeps no record of their dialogs, so it asks about their whole destination.

use std::sync::Arc;

use super::destination::Route;
use super::pool::Pool;
use crate::client::connect::Session;
use crate::client::error::Result;
use crate::client::send::delivery_status::{self, UntrackedStatus};
use crate::client::statements::slots::targets::Counted;

impl Pool {
    /// Call it before an untracked send. `flush` reports only the messages that become unsent from then on.
    pub(super) async fn prepare_untracked(&self, session: &mut Session, route: &Route) -> Result<()> {
        if self.has_sent_untracked(route) {
            return Ok(());
        }
        let reading = self.state().routes.target(route, |target| Arc::clone(&target.reading_unsent));
        let _only_caller = reading.lock().await;
        if !self.has_sent_untracked(route) {
            let spec = route.spec(&self.options);
            let before = delivery_status::of_destination(session, &spec, Counted::None, 0, None).await?;
            self.state().routes.target(route, |target| target.follow_unsent_after(before.last_unsent));
        }
        Ok(())
    }

    pub(super) fn has_sent_untracked(&self, route: &Route) -> bool {
        self.state().routes.target(route, |target| target.last_unsent.is_some())
    }

    /// The messages of a route that are not delivered. Each unsent message is counted once, and recorded for `flush`.
    pub(super) async fn untracked_status(&self, route: &Route) -> Result<UntrackedStatus> {
        let mut session = self.sessions.get().await?;
        let spec = route.spec(&self.options);
        let sends = self.state().untracked_sends(route);
        let finished = sends.finished();
        loop {
            let after = self.state().routes.target(route, |target| target.last_unsent.unwrap_or(0));
            // Hidden dialogs matter only if a message of this pool may be pending on one of them.
            let status = if sends.has_confirmed(finished) {
                self.count_visible(&mut session, &spec, Counted::Separate, after).await?
            } else {
                self.count_destination(&mut session, &spec, Counted::Separate, after).await?
            };
            if status.delivery.pending == Some(0) {
                sends.confirm(finished);
            }

            // Otherwise a concurrent call has counted some of these rows.
            let state = &mut *self.state();
            if state.routes.target(route, |target| target.last_unsent.unwrap_or(0)) == after {
                state.routes.target(route, |target| target.last_unsent = Some(status.last_unsent));
                state.reports.add(route.number(), status.unsent, |counts| &mut counts.of_route);
                return Ok(status);
            }
        }
    }
}
