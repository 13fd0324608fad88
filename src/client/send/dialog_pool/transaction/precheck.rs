//! Finds out whether the server would reject a message, without sending it or locking a pooled dialog.
//!
//! The first message of a type to a destination is tried on a new dialog that is rolled back. The target checks
//! the contract only after the commit, so the catalog is asked what it will accept.

use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};

use crate::client::connect::Session;
use crate::client::conversation::{self, validation};
use crate::client::error::{Error, ErrorKind, Result};
use crate::client::send::dialog_pool::destination::Route;
use crate::client::send::dialog_pool::state::cache::Cache;
use crate::client::send::dialog_pool::{Destination, DialogPool, Pool, held};
use crate::client::statements::precheck;
use crate::client::values::{MessageTypeName, OutgoingMessage};

/// What the checks have found out.
#[derive(Default)]
pub(crate) struct Prechecks {
    /// The message types that each route accepts.
    accepted: Mutex<Cache<Route, Vec<MessageTypeName>>>,
    hides_dialogs: AtomicBool,
}

impl Prechecks {
    /// Whether the catalog shows this login the state of its dialogs.
    pub(crate) fn sees_dialogs(&self) -> bool {
        !self.hides_dialogs.load(Ordering::Relaxed)
    }

    pub(crate) fn note_hidden_dialog(&self) {
        self.hides_dialogs.store(true, Ordering::Relaxed);
    }

    fn accepts(&self, route: &Route, message_type: &MessageTypeName) -> bool {
        held(&self.accepted).get(route).is_some_and(|types| types.contains(message_type))
    }

    fn note_accepted(&self, route: &Route, message_type: &MessageTypeName) {
        let mut accepted = held(&self.accepted);
        let others = accepted.get(route).into_iter().flatten().filter(|other| *other != message_type);
        let types = others.chain([message_type]).cloned().collect();
        accepted.insert(route.clone(), types);
    }
}

impl DialogPool {
    /// Checks a message that a transaction will send at its commit, and waits for the pool's rate limit.
    pub(crate) async fn precheck(&self, destination: &Destination, message: &OutgoingMessage) -> Result<()> {
        let (shared, route) = (&self.shared, &destination.route);
        conversation::check_body_sizes(shared.sessions.options().max_body, [message])?;
        let (message_type, sessions) = (&message.message_type, shared.sessions.beside_transactions());
        if !shared.prechecks.accepts(route, message_type) {
            shared.check_type(&mut *sessions.get().await?, route, message_type).await?;
            shared.prechecks.note_accepted(route, message_type);
        }
        if !validation::is_known_to_pass(sessions.validations(), &[message]) {
            validation::require_valid(&mut *sessions.get().await?, &[message]).await?;
        }
        shared.keep_pace(1).await;
        Ok(())
    }
}

impl Pool {
    async fn check_type(
        &self,
        session: &mut Session,
        route: &Route,
        message_type: &MessageTypeName,
    ) -> Result<()> {
        let spec = route.spec(&self.options);
        let tried = session.execute(&precheck::try_send(&spec, message_type)).await;
        if tried.is_err() && session.is_clean() {
            // TRY does not catch every error, so the transaction may still be open.
            session.rollback_if_open().await?;
        }
        if tried?.first_row().is_some_and(|row| row.get::<i32>("is_visible").is_ok_and(|count| count == 0)) {
            self.prechecks.note_hidden_dialog();
        }
        if let Some(name) = &self.options.shared {
            self.prepare_shared(name, session, route).await?;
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
