//! Finds out whether the server would reject a message, without sending it or locking a pooled dialog.
//!
//! The first message of a type to a destination is tried on a new dialog that is rolled back. The target checks
//! the contract only after the commit, so the catalog is asked what it will accept. That runs in a task, so a caller with
//! a short timeout finds it done at its next attempt.

use futures_util::FutureExt as _;

use crate::client::conversation::{self, validation};
use crate::client::error::{Error, ErrorKind, Result, server_codes};
use crate::client::send::UsedPools;
use crate::client::send::dialog_pool::DialogPool;
use crate::client::send::dialog_pool::destination::Destination;
use crate::client::values::{MessageTypeName, OutgoingMessage};

/// The errors of a SEND whose message type does not exist, or is not one that the initiator may send.
const WRONG_TYPE: [u32; 4] = [
    server_codes::OBJECT_NOT_FOUND,
    server_codes::MESSAGE_TYPE_NOT_FOUND,
    server_codes::TYPE_NOT_IN_CONTRACT,
    server_codes::TYPE_SENT_BY_TARGET,
];

impl DialogPool {
    /// Checks a message that a transaction will send at its commit, and waits for the pool's rate limit.
    pub(crate) async fn precheck(&self, destination: &Destination, message: &OutgoingMessage) -> Result<()> {
        conversation::check_body_sizes(self.inner.sessions.options().max_body, [message])?;
        self.rejection_of(destination, message).await?.map_or(Ok(()), Err)
    }

    /// Like [`precheck`](Self::precheck), but returns the error of a wrong type or an invalid body as a value. Any other
    /// error would affect every message to this destination.
    pub(crate) async fn rejection_of(
        &self,
        destination: &Destination,
        message: &OutgoingMessage,
    ) -> Result<Option<Error>> {
        UsedPools::note(self);

        let inner = &self.inner;
        let route = &destination.route;
        let message_type = &message.message_type;
        let sessions = inner.sessions.beside_transactions();
        if !inner.state().accepted_types.get(route).is_some_and(|types| types.contains(message_type)) {
            let trial = || self.clone().try_type(destination.clone(), message_type.clone()).boxed();
            let tried = inner.prechecks.run(&(route.clone(), message_type.clone()), trial).await;
            let stopped = || Error::new(ErrorKind::Closed, "the task that checks the message has stopped");
            if let Some(wrong_type) = tried.ok_or_else(stopped)?? {
                return Ok(Some(wrong_type));
            }
        }

        if !validation::is_known_to_pass(sessions.validations(), &[message]) {
            match validation::require_valid(&mut *sessions.get().await?, &[message]).await {
                Err(error) if error.kind() == ErrorKind::MessageRefused => return Ok(Some(error)),
                checked => checked?,
            }
        }
        inner.keep_pace(1).await;
        Ok(None)
    }

    /// Records that a destination accepts a message type, or returns the error of a wrong type as a value.
    async fn try_type(
        self,
        destination: Destination,
        message_type: MessageTypeName,
    ) -> Result<Option<Error>> {
        let inner = &self.inner;
        let route = &destination.route;
        let mut session = inner.sessions.beside_transactions().get().await?;
        let spec = self.spec_of(&destination);
        match inner.try_send(&mut session, &spec, Some(&message_type)).await {
            Err(error) if error.server_number().is_some_and(|number| WRONG_TYPE.contains(&number)) => {
                // BEGIN DIALOG reports a missing service or contract with error 208 too.
                inner.try_send(&mut session, &spec, None).await?;
                return Ok(Some(error));
            }
            tried => tried?,
        };

        // If the check fails, the message is sent, and the next one is checked again.
        let check = inner.check(&mut session, route).await;
        inner.require_current_objects(&session)?;
        let Some(check) = check else { return Ok(None) };
        if let Some(refusal) = check.refusal {
            return Err(Error::new(ErrorKind::MessageRefused, refusal));
        }

        let accepted = &mut inner.state().accepted_types;
        let others = accepted.get(route).into_iter().flatten().filter(|other| **other != message_type);
        accepted.insert(route.clone(), others.chain([&message_type]).cloned().collect());
        Ok(None)
    }
}
