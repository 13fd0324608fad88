//! The request before a pool's first send to a destination. It checks the destination, reads the validations that the
//! send would otherwise ask for, and notes from when on `flush` counts messages.
//!
//! Sending works without it, and `flush` can then only report more.

use super::{Pool, Route};
use crate::client::connect::Session;
use crate::client::conversation::validation::validation_in;
use crate::client::error::Result;
use crate::client::send::destination_check::{self, DestinationCheck, incomplete};
use crate::client::statements::{DialogSpec, precheck};
use crate::client::values::MessageTypeName;

impl Pool {
    pub(super) async fn check_once(&self, session: &mut Session, route: &Route) {
        if self.state().checked.get(route).is_none() {
            self.check(session, route).await;
        }
    }

    /// Logs the first result for each route. Returns `None` if the request has failed.
    pub(super) async fn check(&self, session: &mut Session, route: &Route) -> Option<DestinationCheck> {
        let spec = route.spec(&self.options);
        let check = destination_check::attempt(self.read_before_send(session, &spec)).await;
        self.state().note_first_send(None);

        let check = check?;
        if self.state().checked.insert_new(route) {
            check.log(&spec);
        }
        Some(check)
    }

    /// A pool's first send can be the repair of another process's dialog, which checks no destination.
    pub(super) async fn prepare_resend(&self, session: &mut Session) -> Result<()> {
        let is_first = !self.state().may_have_sent;
        if is_first {
            let results = session.execute(&precheck::since()).await?;
            let since = results.first_row().ok_or_else(incomplete)?.get("since")?;
            self.state().note_first_send(since);
        }
        Ok(())
    }

    async fn read_before_send(&self, session: &mut Session, spec: &DialogSpec) -> Result<DestinationCheck> {
        let results = session.execute(&precheck::before_first_send(spec)).await?;
        let [types, limits, destination @ ..] = results.sets() else { return Err(incomplete()) };
        for row in types.rows() {
            let message_type = MessageTypeName::new(row.get::<String>("name")?)?;
            self.sessions.validations().insert(&message_type, validation_in(row)?);
        }

        let limits = limits.rows().first().ok_or_else(incomplete)?;
        self.state().note_first_send(limits.get("since")?);
        if self.state().unsent.last_id.is_none() {
            self.note_last_unsent(limits)?;
        }
        DestinationCheck::read(spec, destination)
    }
}
