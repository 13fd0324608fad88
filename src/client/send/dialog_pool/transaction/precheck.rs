//! Finds out whether the server would reject a message, without sending it or locking a pooled dialog.
//!
//! The first message of a type to a destination is tried on a new dialog that is rolled back. The target checks
//! the contract only after the commit, so the catalog is asked what it will accept.

use crate::client::connect::Session;
use crate::client::conversation::{self, validation};
use crate::client::error::{Error, ErrorKind, Result, server_codes};
use crate::client::send::dialog_pool::{Destination, DialogPool, SharedTable};
use crate::client::statements::precheck;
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
        let inner = &self.inner;
        let route = &destination.route;
        let message_type = &message.message_type;
        let sessions = inner.sessions.beside_transactions();
        if !inner.state().accepted_types.get(route).is_some_and(|types| types.contains(message_type)) {
            let mut session = sessions.get().await?;
            match self.try_send(&mut session, destination, Some(message_type)).await {
                Err(error) if error.server_number().is_some_and(|number| WRONG_TYPE.contains(&number)) => {
                    // BEGIN DIALOG reports a missing service or contract with error 208 too.
                    self.try_send(&mut session, destination, None).await?;
                    return Ok(Some(error));
                }
                tried => tried?,
            }
            self.check_target(&mut session, destination).await?;
            let accepted = &mut inner.state().accepted_types;
            let others = accepted.get(route).into_iter().flatten().filter(|other| *other != message_type);
            accepted.insert(route.clone(), others.chain([message_type]).cloned().collect());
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

    async fn try_send(
        &self,
        session: &mut Session,
        destination: &Destination,
        message_type: Option<&MessageTypeName>,
    ) -> Result<()> {
        let spec = self.spec_of(destination);
        let tried = session.execute(&precheck::try_send(&spec, message_type)).await;
        if tried.is_err() && session.is_clean() {
            // TRY does not catch every error, so the transaction may still be open.
            session.rollback_if_open().await?;
        }
        if tried?.first_row().is_some_and(|row| row.get::<i32>("is_visible").is_ok_and(|count| count == 0)) {
            self.inner.state().hides_dialogs = true;
        }
        Ok(())
    }

    async fn check_target(&self, session: &mut Session, destination: &Destination) -> Result<()> {
        let spec = self.spec_of(destination);
        if let Some(table) = SharedTable::of(&self.inner, destination) {
            table.create_rows(session).await?;
        }
        if spec.broker_instance.as_deref().is_some_and(|it| !it.eq_ignore_ascii_case("CURRENT DATABASE")) {
            return Ok(());
        }
        let results = session.execute(&precheck::local_target(&spec)).await?;
        if results.first_row().map(|target| target.get::<i32>("accepts_contract")).transpose()? != Some(0) {
            return Ok(());
        }
        let contract = spec.contract.as_ref().map_or("DEFAULT", |contract| contract.as_str());
        let text = format!(
            "service {} does not accept the contract {contract}; name its contract with `Sender::contract`",
            spec.to
        );
        Err(Error::new(ErrorKind::MessageRefused, text))
    }
}
