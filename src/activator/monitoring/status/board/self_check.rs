//! The results of the activator's self-checks: its configuration, its programs and, on a standby, its servers.

use super::Board;
use crate::activator::monitoring::log_lines::log_failure;
use crate::activator::monitoring::readiness::{Facts, Problem};
use crate::activator::monitoring::status::WarningId;
use crate::activator::monitoring::status::quotes::public_substitute;
use crate::activator::monitoring::status::warnings::NewWarning;
use crate::activator::tasks::clock;

impl Board {
    /// Raises or clears the warning about a rejected configuration. The reload logs the errors itself.
    pub(crate) fn set_config_warning(&self, found: Option<NewWarning>) {
        drop(self.lock().warnings.replace(found.into_iter().collect(), clock::time_of_day()));
    }

    /// Records why the program of an application cannot be started, or that it can.
    pub(crate) fn set_missing_program(&self, app: &str, reason: Option<String>) {
        let is_new = self.lock().app(app).is_some_and(|board| board.set_missing_program(reason.clone()));
        if let Some(reason) = reason.filter(|_| is_new) {
            tracing::warn!(target: "activator", app, warning = WarningId::CannotLaunch.as_str(), "application {app}: {reason}");
        }
    }

    /// Records the result of a standby's check of the servers; `None` forgets it. Only `/readyz` shows it.
    pub(crate) fn set_standby_problems(&self, mut problems: Option<Vec<Problem>>) {
        for problem in problems.iter_mut().flatten() {
            if let Some(text) = public_substitute(&problem.id) {
                problem.text = text.to_string();
            }
        }
        self.lock().standby_problems = problems;
    }

    pub(crate) fn readiness_facts(&self) -> Facts {
        let state = self.lock();
        let enabled = || state.apps.iter().filter(|board| board.app.enabled);
        let without_queue = enabled().filter(|board| {
            !board.places.is_empty() && board.places.values().all(|place| place.target.is_none())
        });
        Facts {
            enabled: enabled().map(|board| board.app.name.clone()).collect(),
            without_queue: without_queue.map(|board| board.app.name.clone()).collect(),
            standby_problems: state.standby_problems.clone(),
        }
    }
}

pub(super) fn unwritable_log() -> Option<NewWarning> {
    let cure = "free space on the disk of `log.file`, or fix its permissions; messages are still handled";
    log_failure().map(|text| NewWarning { id: WarningId::LogUnwritable, text, cure: cure.into() })
}
