//! Sending each message on a dialog of its own, where `choice.rs` says so.
//!
//! The pool keeps no record of a separate dialog. The pump ends it, or else the reader of the replies.

use std::sync::Arc;

use super::{Pool, Route};
use crate::client::connect::Session;
use crate::client::conversation;
use crate::client::conversation::outcome::SendAnswer;
use crate::client::error::Result;
use crate::client::send::delivery_status::{self, SeparateStatus};
use crate::client::statements::slots::targets::Counted;
use crate::client::statements::{DialogSpec, Opening, Scope};
use crate::client::values::OutgoingMessage;

impl Pool {
    /// Call it before a send on separate dialogs. `flush` reports only the messages that become unsent from then on.
    pub(super) async fn prepare_separate(&self, session: &mut Session, route: &Route) -> Result<()> {
        if self.has_sent_separately(route) {
            return Ok(());
        }
        let reading = self.state().routes.target(route, |target| Arc::clone(&target.reading_unsent));
        let _only_caller = reading.lock().await;
        if !self.has_sent_separately(route) {
            let spec = route.spec(&self.options);
            let before = delivery_status::of_destination(session, &spec, Counted::None, 0, None).await?;
            self.state().routes.target(route, |target| {
                target.first_unsent = Some(*target.last_unsent.get_or_insert(before.last_unsent));
            });
        }
        Ok(())
    }

    pub(super) async fn send_separately(
        &self,
        session: &mut Session,
        scope: Scope,
        spec: &DialogSpec,
        messages: &[&OutgoingMessage],
    ) -> Result<SendAnswer> {
        let route = Route::of(spec);
        self.prepare_separate(session, &route).await?;
        let answer =
            conversation::send_many(session, scope, Opening::Begin(&spec.separate()), messages).await?;
        if let Some(rule) = answer.rule {
            self.note_rule(&route, rule);
        }
        Ok(answer)
    }

    pub(super) fn has_sent_separately(&self, route: &Route) -> bool {
        self.state().routes.target(route, |target| target.last_unsent.is_some())
    }

    /// The messages of a route that are not delivered. Each unsent message is counted once, and recorded for `flush`.
    pub(super) async fn separate_status(&self, route: &Route) -> Result<SeparateStatus> {
        let mut session = self.sessions.get().await?;
        let spec = route.spec(&self.options);
        loop {
            let after = self.state().routes.target(route, |target| target.last_unsent.unwrap_or(0));
            let status = self.count_destination(&mut session, &spec, Counted::Separate, after).await?;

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
