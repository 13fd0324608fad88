//! The jobs of one application: their counts, their limit and their warnings.

use super::AppBoard;
use crate::activator::monitoring::status::board::standstill::Observation;
use crate::activator::monitoring::status::view::Warning;
use crate::activator::monitoring::status::warnings::{Changes, NewWarning};
use crate::activator::monitoring::status::{Blocks, WarningId};
use crate::activator::tasks::clock;
use crate::client::counted;
use crate::client::inspect::snapshot::Jobs;
use crate::diagnosis::fix::{code, commands, prose, with_commands};
use crate::printable::shell_word;
use std::time::SystemTime;

impl AppBoard {
    /// Records the jobs that the server of a listener has for the queue.
    pub(in super::super) fn set_jobs(
        &mut self,
        listener: usize,
        jobs: Option<Jobs>,
        now: SystemTime,
    ) -> Changes {
        // This poll is regular, so a warning that depends on time is logged even if nobody asks for the status.
        self.warn(now);
        let overdue = self.overdue_jobs(listener, jobs.as_ref());

        let on = &self.app.on;
        let found = jobs.iter().filter(|jobs| jobs.failing > 0).map(|jobs| NewWarning {
            id: WarningId::JobsFailing,
            text: format!(
                "queue {on} has {} that failed for more than an hour",
                counted(jobs.failing, "job")
            ),
            cure: prose![
                with_commands("see their last errors with `ssbroker jobs list` in database "),
                &on.database,
                "; by default a job is a dead letter after a day of failures",
            ]
            .into(),
        });

        let postponed = jobs.iter().filter(|jobs| jobs.postponed > 0).map(|jobs| NewWarning {
            id: WarningId::JobsPostponed,
            text: format!(
                "queue {on} has {} without a result after 100 tries",
                counted(jobs.postponed, "postponed job")
            ),
            cure: prose![
                with_commands("see the handler's reasons with `ssbroker jobs list` in database "),
                &on.database,
                "; a postponed job never becomes a dead letter by itself",
            ]
            .into(),
        });

        let is_paused = |jobs: &&Jobs| jobs.paused_seconds.is_some() && self.app.kind.runs_jobs();
        let paused = jobs.iter().filter(is_paused).map(|jobs| NewWarning {
            id: WarningId::JobsPaused,
            text: format!("the jobs of queue {on} are paused"),
            cure: prose![
                "run ",
                code(format!("ssbroker jobs resume {}", shell_word(&jobs.queue))),
                format!(" in database {}", on.database),
            ]
            .into(),
        });

        let found = found.chain(postponed).chain(paused).chain(overdue).collect();
        let Some(place) = self.places.get_mut(&listener) else { return Changes::default() };
        place.jobs = jobs;
        place.knows_jobs = true;
        let changes = place.job_warning.replace(found, now);
        self.forget_finished_trouble();
        changes
    }

    fn overdue_jobs(&mut self, listener: usize, jobs: Option<&Jobs>) -> Option<NewWarning> {
        let totals = self.totals();
        let attempts = totals.handled + totals.retried + totals.dead_lettered;
        let has_busy_reader = totals.busy_readers > 0;
        drop(totals);
        let is_busy = has_busy_reader || self.processes.feeds().any(|feed| feed.busy_for().is_some());
        let explains =
            |warning: &Warning| warning.blocks() == Blocks::Activator || warning.id.starts_with("consumer-");
        let is_explained = self.own_warnings.list().iter().any(explains);
        let has_known_cause = is_busy || is_explained || self.handlers.paused;
        if !self.app.kind.runs_jobs() {
            return None;
        }
        let place = self.places.get_mut(&listener)?;
        let seen = Observation { jobs, oldest: place.queue.oldest, attempts, has_known_cause };
        place.standstill.observe(&seen, clock::now()).then(|| NewWarning {
            id: WarningId::JobsOverdue,
            text: format!(
                "jobs of queue {} have waited for more than a minute, and none starts",
                self.app.on
            ),
            cure: prose![
                "fix the application's other warnings; without any, run ",
                commands::check_live(),
                " and see the activator's log",
            ]
            .into(),
        })
    }

    /// The highest value of `count` on any server, if the application runs jobs or has some left.
    pub(in super::super) fn jobs(&self, count: fn(&Jobs) -> i64) -> Option<u64> {
        let runs_jobs = self.app.kind.runs_jobs();
        let known =
            self.places.values().filter(|place| place.knows_jobs).filter_map(|place| place.jobs.as_ref());
        known.filter(|jobs| runs_jobs || !jobs.queue.is_empty()).map(|jobs| count(jobs).unsigned_abs()).max()
    }

    /// The most feeds that the settings of its queue can keep busy, on the server that allows most. 0 during a pause.
    pub(in super::super) fn job_limit(&self) -> Option<u32> {
        let limit = |jobs: &Jobs| if jobs.paused_seconds.is_some() { Some(0) } else { jobs.most_running() };
        let places = self.places.values().filter(|place| place.target.is_some());
        let limits: Option<Vec<u64>> = places.map(|place| place.jobs.as_ref().and_then(limit)).collect();
        if !self.app.kind.launches_feeds_for_jobs() {
            return None;
        }
        let most = limits?.into_iter().max()?;
        Some(u32::try_from(most).unwrap_or(u32::MAX))
    }
}
