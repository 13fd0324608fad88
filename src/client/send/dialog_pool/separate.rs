//! Sending each message on a dialog of its own, because the sender or the pump's rule for the target says so.
//!
//! The pool learns the rule from requests that it sends anyway: the scan for a route's dialogs, and each request that
//! begins a dialog. It keeps no record of a separate dialog. The pump ends it, or else the reader of the replies.

use super::state::Target;
use super::{Destination, DialogPool, Pool, Route};
use crate::client::connect::Session;
use crate::client::conversation;
use crate::client::conversation::outcome::SendAnswer;
use crate::client::error::Result;
use crate::client::send::delivery_status::{self, SeparateStatus};
use crate::client::statements::slots::Origin;
use crate::client::statements::{DialogSpec, Opening, Scope};
use crate::client::values::OutgoingMessage;

/// Whether the messages of a call may share a dialog with others.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Sharing {
    Always,
    UnlessTargetIsSeparate,
    Never,
}

impl DialogPool {
    /// Whether a transaction has to send to this destination on separate dialogs.
    pub(crate) async fn needs_separate_dialogs(&self, destination: &Destination) -> Result<bool> {
        self.note_key(destination);
        let shared = &self.shared;
        shared.start_using(&destination.route, &shared.sessions.beside_transactions()).await?;
        Ok(shared.is_separate(destination.sharing(), &destination.route))
    }

    /// Call it before a send, because even the first one may repair a dialog.
    pub(super) fn note_key(&self, destination: &Destination) {
        if destination.key.is_some() {
            self.shared.state().routes.target(&destination.route, |target| target.has_keys = true);
        }
    }

    /// Warns once if messages with a key share a dialog although their target is separate.
    pub(crate) fn warn_of_key(&self, destination: &Destination) {
        let is_news = |target: &mut Target| {
            target.is_separate && !std::mem::replace(&mut target.has_warned_of_keys, true)
        };
        if destination.key.is_some() && self.shared.state().routes.target(&destination.route, is_news) {
            tracing::warn!(
                service = %destination.target(),
                "this target is separate, but messages with a key still share a dialog, and are lost if it ends that \
                 dialog; send them with the procedure ssbroker.send, or mark a target that keeps its dialogs as shared \
                 with ssbroker.set_target"
            );
        }
    }
}

impl Pool {
    pub(super) fn is_separate(&self, sharing: Sharing, route: &Route) -> bool {
        match sharing {
            Sharing::Always => false,
            Sharing::UnlessTargetIsSeparate => self.state().routes.target(route, |target| target.is_separate),
            Sharing::Never => true,
        }
    }

    /// Whether the pending messages of a dialog that the target has ended each need a new one. A pending message does not
    /// show its key, so all of them stay together and in order if this pool uses keys.
    pub(super) fn resends_separately(&self, route: &Route) -> bool {
        self.options.follows_rule
            && self.state().routes.target(route, |target| target.is_separate && !target.has_keys)
    }

    /// Records what the server has said about the target.
    pub(super) fn note_rule(&self, route: &Route, is_separate: bool) {
        if self.options.follows_rule {
            self.state().routes.target(route, |target| target.is_separate = is_separate);
        }
    }

    pub(super) async fn send_separately(
        &self,
        session: &mut Session,
        scope: Scope,
        spec: &DialogSpec,
        messages: &[&OutgoingMessage],
    ) -> Result<SendAnswer> {
        let route = Route::of(spec);
        if !self.has_sent_separately(&route) {
            // `flush` reports only the messages that become unsent from now on.
            let before = delivery_status::of_separate(session, spec, 0, false).await?;
            self.state()
                .routes
                .target(&route, |target| _ = target.last_unsent.get_or_insert(before.last_unsent));
        }
        let answer =
            conversation::send_many(session, scope, Opening::Begin(&spec.separate()), messages).await?;
        if let Some(is_separate) = answer.is_separate {
            self.note_rule(&route, is_separate);
        }
        self.state().hides_dialogs |= answer.origin == Some(Origin::Hidden);
        Ok(answer)
    }

    pub(super) fn has_sent_separately(&self, route: &Route) -> bool {
        self.state().routes.target(route, |target| target.last_unsent.is_some())
    }

    /// The messages of a route that are not delivered. Each unsent message is reported once.
    pub(super) async fn separate_status(&self, route: &Route) -> Result<SeparateStatus> {
        let after = self.state().routes.target(route, |target| target.last_unsent.unwrap_or(0));
        let sees_dialogs = !self.state().hides_dialogs;
        let mut session = self.sessions.get().await?;
        let spec = route.spec(&self.options);
        let status = delivery_status::of_separate(&mut session, &spec, after, sees_dialogs).await?;
        self.state().routes.target(route, |target| target.last_unsent = Some(status.last_unsent));
        Ok(status)
    }
}
