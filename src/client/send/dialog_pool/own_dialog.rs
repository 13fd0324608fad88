//! Sending in order on a dialog that belongs to one caller, for as long as the rule for its target allows that.
//!
//! The dialog is in no slot. No pool repairs or ends it, and its end does not change the rule.

use std::sync::Arc;

use super::DialogPool;
use super::choice::{Choice, Sharing};
use super::destination::Route;
use super::pool::Pool;
use super::rejection::{Caller, rejection};
use crate::client::conversation::{self, SendOutcome};
use crate::client::error::Result;
use crate::client::send::delivery_status::UntrackedStatus;
use crate::client::send::dialog::{DialogBuilder, rolled_back};
use crate::client::statements::{DialogSpec, LockWait, Opening, Scope};
use crate::client::values::{ConversationGroup, ConversationHandle, OutgoingMessage};

const SHARING: Sharing = Sharing::IfShared;

/// A dialog that begins with its first messages. Each send is one transaction, with an outcome for each message.
pub(crate) struct OwnDialog {
    pool: Arc<Pool>,
    route: Route,
    spec: DialogSpec,
    group: ConversationGroup,
    conversation: Option<ConversationHandle>,
}

impl OwnDialog {
    /// All dialogs get the options of `dialog`, not those of the pool.
    pub(crate) fn new(pool: DialogPool, dialog: DialogBuilder) -> Result<Self> {
        let group = ConversationGroup::random();
        let spec = dialog.in_group(group).into_spec()?;
        Ok(Self { pool: pool.inner, route: Route::of(&spec), spec, group, conversation: None })
    }

    /// The conversation and its group, once it is begun.
    pub(crate) fn begun(&self) -> Option<(ConversationHandle, ConversationGroup)> {
        self.conversation.map(|conversation| (conversation, self.group))
    }

    /// Whether the target needs a dialog for each message. It sends nothing, so it can be repeated after any error.
    ///
    /// # Errors
    /// `Config` if the messages can be sent in neither way.
    pub(crate) async fn must_separate(&self) -> Result<bool> {
        let Self { pool, route, .. } = self;
        if pool.is_rule_old(route) {
            pool.read_rule(&mut *pool.sessions.get().await?, route).await?;
        }
        match pool.last_choice(route, SHARING) {
            Choice::Share => Ok(false),
            Choice::Separate => Ok(true),
            Choice::Reject => Err(rejection(Caller::Lines, self.spec.to.as_str(), pool.last_rule(route))),
        }
    }

    /// Sends on the dialog. Returns `None` and sends nothing if the target has become separate.
    pub(crate) async fn send(&mut self, messages: &[OutgoingMessage]) -> Result<Option<Vec<SendOutcome>>> {
        let mut session = self.pool.sessions.get().await?;
        let opening = self.conversation.map_or(Opening::Begin(&self.spec), Opening::Existing);
        let answer = conversation::send_unless_locked(
            &mut session,
            Scope::Own,
            opening,
            LockWait::Unlimited,
            Some(self.pool.rule_check(SHARING, &self.spec)),
            &Vec::from_iter(messages),
        )
        .await;
        let Some(answer) = self.pool.note_check(&mut session, &self.route, answer).await? else {
            return Ok(None);
        };

        if self.conversation.is_none() {
            if answer.rolled_back || answer.conversation.is_none() {
                return Err(rolled_back(answer.outcomes));
            }
            self.conversation = answer.conversation;
        }
        Ok(Some(answer.outcomes))
    }

    /// Sends each message on a dialog of its own instead.
    pub(crate) async fn send_separately(&self, messages: &[OutgoingMessage]) -> Result<Vec<SendOutcome>> {
        let mut session = self.pool.sessions.get().await?;
        let (answer, _) = self
            .pool
            .send_separately(&mut session, Scope::Own, &self.spec, &Vec::from_iter(messages))
            .await?;
        if answer.rolled_back { Err(rolled_back(answer.outcomes)) } else { Ok(answer.outcomes) }
    }

    /// The undelivered messages to the target. It counts those that have become unsent since the first separate send.
    pub(crate) async fn untracked_status(&self) -> Result<UntrackedStatus> {
        self.pool.untracked_status(&self.route).await
    }
}
