//! Finds out whether the server would reject a message, without sending it or locking a pooled dialog.
//!
//! The first message of a type to a destination is tried on a new dialog that is rolled back. The target checks
//! the contract only after the commit, so the catalog is asked what it will accept.

use crate::client::connect::Session;
use crate::client::conversation::{self, validation};
use crate::client::error::{Error, ErrorKind, Result};
use crate::client::send::dialog_pool::{Destination, DialogPool, SharedTable};
use crate::client::statements::precheck;
use crate::client::values::{MessageTypeName, OutgoingMessage};

impl DialogPool {
    /// Checks a message that a transaction will send at its commit, and waits for the pool's rate limit.
    pub(crate) async fn precheck(&self, destination: &Destination, message: &OutgoingMessage) -> Result<()> {
        let shared = &self.shared;
        let route = &destination.route;
        conversation::check_body_sizes(shared.sessions.options().max_body, [message])?;
        let message_type = &message.message_type;
        let sessions = shared.sessions.beside_transactions();
        if !shared.state().accepted_types.get(route).is_some_and(|types| types.contains(message_type)) {
            self.check_type(&mut *sessions.get().await?, destination, message_type).await?;
            let accepted = &mut shared.state().accepted_types;
            let others = accepted.get(route).into_iter().flatten().filter(|other| *other != message_type);
            accepted.insert(route.clone(), others.chain([message_type]).cloned().collect());
        }
        if !validation::is_known_to_pass(sessions.validations(), &[message]) {
            validation::require_valid(&mut *sessions.get().await?, &[message]).await?;
        }
        shared.keep_pace(1).await;
        Ok(())
    }

    async fn check_type(
        &self,
        session: &mut Session,
        destination: &Destination,
        message_type: &MessageTypeName,
    ) -> Result<()> {
        let spec = self.spec_of(destination);
        let tried = session.execute(&precheck::try_send(&spec, message_type)).await;
        if tried.is_err() && session.is_clean() {
            // TRY does not catch every error, so the transaction may still be open.
            session.rollback_if_open().await?;
        }
        if tried?.first_row().is_some_and(|row| row.get::<i32>("is_visible").is_ok_and(|count| count == 0)) {
            self.shared.state().hides_dialogs = true;
        }
        if let Some(table) = SharedTable::of(&self.shared, destination) {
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
