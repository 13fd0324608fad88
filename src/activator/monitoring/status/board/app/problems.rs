//! The warnings about the processes and feeds of one application.

use super::AppBoard;
use crate::activator::config::{Kind, write_duration};
use crate::activator::monitoring::status::WarningId;
use crate::activator::monitoring::status::board::polls::log_app_warnings;
use crate::activator::monitoring::status::exits::Failing;
use crate::activator::monitoring::status::quotes::Audience;
use crate::activator::monitoring::status::view::Warning;
use crate::activator::monitoring::status::warnings::NewWarning;
use crate::activator::tasks::clock;
use crate::activator::text::moments::rfc3339;
use crate::client::quote;
use crate::diagnosis::fix::commands::{check_live, history, kick};
use crate::diagnosis::fix::{Fix, prose};
use crate::diagnosis::recipes;
use crate::printable::shell_word;
use std::time::SystemTime;

impl AppBoard {
    /// Updates the warnings about its processes, and logs those that nothing else logs.
    pub(in super::super) fn warn(&mut self, now: SystemTime) {
        let found = self.problems_of_processes(Audience::Operator);
        let mut changes = self.own_warnings.replace(found, now);

        changes.came.retain(|warning| {
            [WarningId::ConsumerFailing, WarningId::ExitsWithError, WarningId::NotificationMissing]
                .into_iter()
                .any(|id| warning.id == id)
        });
        // A pause takes the place of `consumer-failing` without resolving it.
        changes.went.retain(|warning| {
            warning.id == WarningId::ExitsWithError
                || warning.id == WarningId::NotificationMissing
                || (warning.id == WarningId::ConsumerFailing && self.totals().failures.is_none())
        });
        log_app_warnings(&self.address, &self.app.name, changes);
    }

    fn problems_of_processes(&self, audience: Audience<'_>) -> Vec<NewWarning> {
        let mut found = Vec::new();
        let obstacle = self.obstacle.as_ref().or(self.missing_program.as_ref());
        found.extend(obstacle.map(|reason| self.cannot_launch(reason)));
        if self.is_standby {
            return found;
        }

        if self.has_given_up {
            found.push(self.given_up());
        } else if self.failures > 1 && self.obstacle.is_none() {
            found.push(self.crash_loop());
        }
        found.extend(self.exits_with_error());
        found.extend(self.dropped_notification());
        found.extend(self.feed_warnings(audience));
        found
    }

    fn feed_warnings(&self, audience: Audience<'_>) -> Vec<NewWarning> {
        let mut found = self.totals().warnings(&self.app, audience);
        if !self.follows_dead_letter_table() {
            found.extend(self.totals().recent_dead_letters(&self.app, clock::now(), audience));
        }
        found
    }

    fn cannot_launch(&self, reason: &str) -> NewWarning {
        let name = &self.app.name;
        let next = self.next_launch.map(|next| format!("; next attempt at {}", rfc3339(next)));
        NewWarning {
            id: WarningId::CannotLaunch,
            text: format!("cannot launch {name}: {reason}{}", next.unwrap_or_default()),
            cure: prose!["fix the cause; the activator retries, or retry now with ", kick(name)].into(),
        }
    }

    fn crash_loop(&self) -> NewWarning {
        let name = &self.app.name;
        let failures = self.failures;
        let then = match self.next_launch {
            Some(next) => format!("next launch at {}", rfc3339(next)),
            None => "it has been launched again since".to_owned(),
        };
        let for_residents = match self.app.kind {
            Kind::Resident => format!(
                ". A resident program fails even if it exits with 0; if it exits on purpose, set \
                 `backoff.reset_after` (now {}) below the length of its runs",
                write_duration(self.app.backoff.reset_after)
            ),
            Kind::Launch | Kind::Feed(_) => String::new(),
        };

        NewWarning {
            id: WarningId::CrashLoop,
            text: format!("{name} failed {failures} times in a row; {then}"),
            cure: prose![
                "find the cause with ",
                history(name),
                "; ",
                kick(name),
                " launches it now",
                for_residents
            ]
            .into(),
        }
    }

    fn exits_with_error(&self) -> Option<NewWarning> {
        let name = &self.app.name;
        let seen = match self.exits.failing(self.app.ignores_exit_code(), clock::now())? {
            Failing::InARow { count, last } => {
                format!(
                    "the legacy handler of {name} failed {count} times in a row, most recently with {last}"
                )
            }
            Failing::Often { failures, exits, last } => format!(
                "the handler of {name} failed in {failures} of its last {exits} runs, most recently with {last}"
            ),
        };

        let advice = prose![
            "find the cause with ",
            history(name),
            "; if the program always exits with this code although it works, start it from a script that turns this \
             code into 0",
        ];
        // Without poison message handling, no disabled queue leads the operator to these steps.
        let queue = format!("{}.{}", quote(&self.app.on.schema), quote(&self.app.on.queue));
        let cure = match self.app.kind.feed() {
            Some(_) => advice.into(),
            None => Fix::from(advice.and(".")).then(recipes::poison_message(&shell_word(queue))),
        };

        self.app.enabled.then(|| NewWarning {
            id: WarningId::ExitsWithError,
            text: format!("{seen}; if it receives without a transaction, each crash can lose a message"),
            cure,
        })
    }

    /// The server does not say whose event notification it has dropped. Polling makes up for it, and a login that can
    /// see the event notifications finds out by itself.
    fn dropped_notification(&self) -> Option<NewWarning> {
        let prevents_polling =
            |warning: &Warning| warning.id == WarningId::RightSelect || warning.id == WarningId::RightConnect;
        let mut places = self.dropped_notifications.iter().filter_map(|listener| self.places.get(listener));
        let is_blind = places.any(|place| {
            place.queue.notification.is_none() && place.warnings.list().iter().any(prevents_polling)
        });

        let name = &self.app.name;
        let on = &self.app.on;
        (is_blind && self.app.kind.http().is_none()).then(|| NewWarning {
            id: WarningId::NotificationMissing,
            text: format!(
                "an event notification was dropped, and it may be that of queue {on}, which cannot be polled; then \
                 nothing launches {name}"
            ),
            cure: prose![
                "run ",
                check_live(),
                " with a login in db_owner, which prints the fix, and then ",
                kick(name),
                format!("; the next notification for {name} ends this warning"),
            ].into(),
        })
    }

    fn given_up(&self) -> NewWarning {
        let name = &self.app.name;
        NewWarning {
            id: WarningId::GivenUp,
            text: format!("{name} failed too often in a row and is no longer launched"),
            cure: prose!["find the cause with ", history(name), ", then run ", kick(name)].into(),
        }
    }

    pub(super) fn own_warnings_for(&self, audience: Audience<'_>) -> Vec<Warning> {
        let active = self.own_warnings.list();
        if matches!(audience, Audience::Operator) {
            return active.to_vec();
        }

        // The stored texts are the operator's, so only the time of each warning is taken from there.
        let with_time = |NewWarning { id, text, cure }| {
            let since = active.iter().find(|warning| warning.id == id)?.since.clone();
            Some(Warning::new(id.as_str(), since, text, cure))
        };
        self.problems_of_processes(audience).into_iter().filter_map(with_time).collect()
    }
}
