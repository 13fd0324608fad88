//! The warning that a pool's `lifetime` can lose messages.
//!
//! The Error message of an expired dialog overtakes its unread messages. A hand-written reader usually ends the
//! conversation at an Error, which deletes them. ssbroker's own consumers read them first.

use super::destination::Route;
use super::pool::Pool;
use crate::client::connect::SessionPool;
use crate::client::error::Result;
use crate::client::statements::slots::rule;
use crate::client::values::TargetRule;

impl Pool {
    /// Call it before the first send on a route. The pool warns once, at the first target that other code may read.
    ///
    /// # Errors
    /// Only those of getting a connection from `sessions`.
    pub(super) async fn check_lifetime(&self, route: &Route, sessions: &SessionPool) -> Result<()> {
        if self.options.lifetime_seconds.is_none() || self.state().has_warned_of_lifetime {
            return Ok(());
        }
        let spec = route.spec(&self.options);
        let statement = rule::reader_of_service(spec.to.as_str(), spec.broker_instance.as_deref());
        // Sending works without the answer, and the reader is then unknown.
        let results = sessions.get().await?.execute(&statement).await.ok();
        let row = results.as_ref().and_then(|results| results.first_row());
        let rule = row.and_then(|row| row.get::<Option<String>>("target_rule").ok()).flatten();

        if rule.map(TargetRule::from) != Some(TargetRule::SharedByRecord)
            && !std::mem::replace(&mut self.state().has_warned_of_lifetime, true)
        {
            tracing::warn!(
                service = %spec.to,
                "this pool's `lifetime` can lose messages, because ssbroker is not known to read the target's queue; a \
                 reader gets the Error message of an expired dialog first, and deletes the unread messages if it then \
                 ends the conversation; remove `lifetime`, or let the reader take those messages before it ends"
            );
        }
        Ok(())
    }
}
