//! Which parts of a configuration a process keeps from its launch until its exit. Pure.

use super::argument::MacroValues;
use super::model::{Application, NotificationService};
use crate::activator::launch::{Fingerprint, LaunchId};
use aws_lc_rs::digest::{SHA256, digest};

/// Leaves the macros in the arguments, because their values come from a notification.
const UNFILLED: MacroValues<'static> =
    MacroValues { server: "%sqlserver%", database: "%database%", schema: "%schema%", queue: "%queue%" };

impl Application {
    /// The fingerprint of a launch of this application, for a notification from `service`.
    ///
    /// It covers secrets. So it is salted with the launch's id, and too short to reveal one.
    pub(crate) fn fingerprint(&self, launch: LaunchId, service: Option<&NotificationService>) -> Fingerprint {
        // List every field, so that the compiler reports a new field that is not handled here.
        let Self {
            on,
            command,
            arguments: _,
            legacy_line,
            work_dir,
            kind,
            user,
            group,
            umask,
            limits,
            environment,
            pass_connection,
            // The activator applies these itself, so they need no new process.
            name: _,
            enabled: _,
            strict_server: _,
            min: _,
            max: _,
            scale: _,
            timeout: _,
            stop_grace: _,
            hang: _,
            backoff: _,
            rate: _,
            reenable: _,
        } = self;

        let program = (command, self.arguments_for(UNFILLED), legacy_line, kind.name(), on.to_string());
        let surroundings = (work_dir, user, group, umask, limits);
        let variables: Vec<_> = environment.iter().collect();
        let connection = service.filter(|_| *pass_connection).map(|service| service.connection.expose());

        let text = format!("{launch} {program:?} {surroundings:?} {variables:?} {connection:?}");
        let hash = digest(&SHA256, text.as_bytes());
        Fingerprint(hash.as_ref().first_chunk().map_or(0, |bytes| u32::from_be_bytes(*bytes)))
    }
}
