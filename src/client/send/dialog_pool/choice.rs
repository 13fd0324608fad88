//! The one place that chooses between a shared dialog and a dialog for each message. Every way to send asks here.
//!
//! The pool learns the pump's rule for a target from requests that it sends anyway: the scan for a route's dialogs, each
//! request that begins a dialog, and the next send once its knowledge is old.

use std::time::Duration;

use super::{Destination, Pool, Route};
use crate::client::connect::Session;
use crate::client::conversation::outcome::SendAnswer;
use crate::client::error::{Error, ErrorKind, Result};
use crate::client::runtime::Instant;
use crate::client::statements::DialogSpec;
use crate::client::statements::slots::rule::{self, Rule, RuleCheck, SHARING_FORBIDDEN};

/// How long a pool relies on the rule that it has read.
const MAX_RULE_AGE: Duration = Duration::from_secs(20);

/// When the messages of a call share a dialog. Each variant shares in more cases than the one before.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Sharing {
    /// The sender has asked for a dialog for each message.
    Never,
    /// No order is promised, so nothing is risked for it.
    IfShared,
    /// They keep their order, unless the target is known to lose them that way.
    UnlessSeparate,
    /// The caller relies on a single dialog.
    Required,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Choice {
    Share,
    Separate,
    /// Neither would keep the call's promises.
    Reject,
}

impl Sharing {
    pub(crate) fn choose(self, rule: Rule) -> Choice {
        match self {
            _ if Some(rule) <= self.limit() => Choice::Share,
            Self::Required => Choice::Reject,
            _ => Choice::Separate,
        }
    }

    /// The last rule under which the messages share a dialog.
    fn limit(self) -> Option<Rule> {
        match self {
            Self::Never => None,
            Self::IfShared => Some(Rule::Shared),
            Self::UnlessSeparate => Some(Rule::Unknown),
            Self::Required => Some(Rule::Separate),
        }
    }

    /// Lets the server confirm [`Choice::Share`] in the request that sends.
    pub(super) fn check(self, spec: &DialogSpec) -> Option<RuleCheck<'_>> {
        self.limit().map(|limit| RuleCheck { spec, limit })
    }
}

impl Pool {
    /// How an ordinary send to this destination shares.
    pub(super) fn sharing(&self, destination: &Destination) -> Sharing {
        match destination.key {
            Some(_) => Sharing::Required,
            None if destination.has_dialog_per_message => Sharing::Never,
            None => self.sharing_without_key(),
        }
    }

    pub(super) fn sharing_without_key(&self) -> Sharing {
        if self.options.slots() == 1 || self.end_of_stream.is_some() {
            Sharing::Required
        } else {
            Sharing::IfShared
        }
    }

    /// Chooses by the rule as it was last read. Call it before anything else of a send, because even the first scan may
    /// repair a dialog, and has to know whether the order matters.
    pub(super) fn last_choice(&self, route: &Route, sharing: Sharing) -> Choice {
        let rule = self.state().routes.target(route, |target| {
            target.needs_order |= sharing == Sharing::Required;
            target.rule
        });
        if rule == Rule::Separate {
            self.warn_of_sharing(route);
        }
        sharing.choose(rule)
    }

    /// Whether the messages get a dialog each. If not, the request that sends them may [need a check](Self::needs_check).
    ///
    /// # Errors
    /// `Config` if they can be sent in neither way.
    pub(super) async fn needs_separate_dialogs(
        &self,
        session: &mut Session,
        route: &Route,
        sharing: Sharing,
    ) -> Result<bool> {
        let mut choice = self.last_choice(route, sharing);
        // A call that follows the advice of the error must succeed at once.
        if choice == Choice::Reject || (choice == Choice::Separate && !self.is_known_separate(route, sharing))
        {
            Box::pin(self.read_rule(session, route)).await?;
            choice = self.last_choice(route, sharing);
        }

        if choice == Choice::Reject {
            return Err(Error::config(format!(
                "nothing was sent: ssbroker.set_target has made {} separate, but a key, the outbox, and a pool of width 1 \
                 or with an end of stream need a shared dialog; send without them, or call the procedure ssbroker.send, \
                 which keeps the order of a key",
                route.spec(&self.options).to
            )));
        }
        Ok(choice == Choice::Separate)
    }

    /// Whether the messages can go straight to separate dialogs, without asking the server about the rule.
    pub(super) fn is_known_separate(&self, route: &Route, sharing: Sharing) -> bool {
        self.last_choice(route, sharing) == Choice::Separate
            && (sharing == Sharing::Never || !self.is_rule_old(route))
    }

    /// Whether a request that is about to share needs a [check](Sharing::check). Another call may have just read a new rule,
    /// so the age comes first.
    pub(super) fn needs_check(&self, route: &Route, sharing: Sharing) -> bool {
        self.is_rule_old(route) || self.last_choice(route, sharing) != Choice::Share
    }

    pub(super) fn is_rule_old(&self, route: &Route) -> bool {
        self.state()
            .routes
            .target(route, |target| target.rule_read.is_none_or(|read| read.elapsed() >= MAX_RULE_AGE))
    }

    /// Reads the rule with a request of its own.
    pub(super) async fn read_rule(&self, session: &mut Session, route: &Route) -> Result<()> {
        self.require_same_database(session).await?;
        let spec = route.spec(&self.options);
        let results = session
            .execute(&rule::reader_of_service(spec.to.as_str(), spec.broker_instance.as_deref()))
            .await?;
        let missing = || Error::new(ErrorKind::Protocol, "the server did not return the rule for a target");
        self.note_rule(route, Rule::from_row(results.first_row().ok_or_else(missing)?)?);
        Ok(())
    }

    /// Learns from a request that may have had a check. `None` means that it has sent nothing, and that the caller has to
    /// choose again.
    pub(super) async fn note_check(
        &self,
        session: &mut Session,
        route: &Route,
        answer: Result<SendAnswer>,
    ) -> Result<Option<SendAnswer>> {
        if answer.as_ref().is_err_and(|error| error.server_number() == Some(SHARING_FORBIDDEN.unsigned_abs()))
        {
            Box::pin(self.read_rule(session, route)).await?;
            return Ok(None);
        }
        let answer = answer?;
        if let Some(rule) = answer.rule {
            self.note_rule(route, rule);
        }
        Ok(Some(answer))
    }

    /// Records what the server has just said about the target.
    pub(super) fn note_rule(&self, route: &Route, rule: Rule) {
        self.state().routes.target(route, |target| {
            target.rule = rule;
            target.rule_read = Some(Instant::now());
        });
        if rule == Rule::Separate {
            self.warn_of_sharing(route);
        }
    }

    /// Whether the pending messages of a dialog that is over each need a new one. A pending message does not show its key.
    /// So they stay together and in order, unless that is known to lose them or this pool has promised no order.
    pub(super) fn resends_separately(&self, route: &Route, has_peer_ended: bool) -> bool {
        self.end_of_stream.is_none()
            && self.state().routes.target(route, |target| {
                let sharing = if has_peer_ended && !target.needs_order {
                    Sharing::UnlessSeparate
                } else {
                    Sharing::Required
                };
                sharing.choose(target.rule) != Choice::Share
            })
    }

    /// Warns once if this pool has to share dialogs to a target that is separate.
    fn warn_of_sharing(&self, route: &Route) {
        let is_news = self.state().routes.target(route, |target| {
            target.needs_order && !std::mem::replace(&mut target.has_warned_of_sharing, true)
        });
        if is_news {
            tracing::warn!(
                service = %route.spec(&self.options).to,
                "this target is separate, but messages with a key still share a dialog, as do the outbox and a pool of \
                 width 1 or with an end of stream; they are lost if the target ends that dialog, so send them with the \
                 procedure ssbroker.send, or mark a target that keeps its dialogs as shared with ssbroker.set_target"
            );
        }
    }
}
