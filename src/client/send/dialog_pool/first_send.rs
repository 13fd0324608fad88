//! The request before a pool's first send to a destination. It checks the destination, reads the validations that the
//! send would otherwise ask for, and notes from when on `flush` counts messages.
//!
//! Sending works if it fails, and `flush` can then only report more. But if it finds that ssbroker's objects are
//! outdated, each send fails until they are upgraded.

use super::destination::Route;
use super::pool::Pool;
use crate::client::connect::{Connection as _, Session, SessionPool};
use crate::client::conversation::validation::validation_in;
use crate::client::error::{Error, Result};
use crate::client::send::destination_check::{self, DestinationCheck, incomplete};
use crate::client::statements::{DialogSpec, outdated, precheck};
use crate::client::values::{MessageTypeName, Row};

impl Pool {
    /// A check whose caller stopped waiting is not repeated. A slow one would otherwise fail every send with a shorter timeout.
    pub(super) async fn check_once(&self, session: &mut Session, route: &Route) {
        if self.state().checked.get(route).is_some() {
            return;
        }
        let was_cancelled =
            self.state().routes.target(route, |target| std::mem::replace(&mut target.has_begun_check, true));
        if was_cancelled {
            self.prepare_without_check(session).await;
        } else {
            self.check(session, route).await;
        }
    }

    /// Reads only what `flush` needs.
    async fn prepare_without_check(&self, session: &mut Session) {
        if let Err(error) = self.read_clock_once(session).await {
            tracing::debug!(%error, "the server's clock could not be read");
            self.state().note_first_send(None);
        }
        if self.state().unsent.last_id.is_none() {
            self.read_last_unsent(session).await;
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

    /// Fails if the last check has found outdated objects.
    pub(super) fn require_current_objects(&self, session: &Session) -> Result<()> {
        if self.state().has_outdated_objects {
            return Err(Error::outdated_objects(session.database()));
        }
        Ok(())
    }

    /// Like [`require_current_objects`](Self::require_current_objects), but it first asks the server again, so that a
    /// running pool notices the upgrade.
    pub(super) async fn check_objects_again(&self, sessions: &SessionPool) -> Result<()> {
        let mut session = sessions.get().await?;
        let results = session.execute(&outdated::is_outdated()).await?;
        self.note_objects(results.first_row().ok_or_else(incomplete)?)?;
        self.require_current_objects(&session)
    }

    fn note_objects(&self, row: &Row) -> Result<()> {
        self.state().has_outdated_objects = row.get::<i32>("is_outdated")? == 1;
        Ok(())
    }

    /// Call it before a send that checks no destination, such as the repair of another process's dialog.
    pub(super) async fn read_clock_once(&self, session: &mut Session) -> Result<()> {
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
        self.note_objects(limits)?;
        self.state().note_first_send(limits.get("since")?);
        if self.state().unsent.last_id.is_none() {
            self.note_last_unsent(limits)?;
        }
        DestinationCheck::read(spec, destination)
    }
}
