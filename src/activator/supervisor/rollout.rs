//! How a changed configuration reaches running workers from `Launch`, which never exit while they are busy.
//!
//! Pure. It decides at each report, which covers adopted processes and spares other programs. A worker that is
//! *dismissed* finishes its messages in flight and stops.
//!
//! - A worker is dismissed at once if it is above `max`, is disabled or reads another queue.
//! - An outdated worker is dismissed when a process of the new configuration has proved itself. So a broken release never
//!   stops the queue.
//! - If that *trial* needs a slot, one worker is dismissed first, but never the only one.

use super::event::Action;
use super::process_record::ProcessRecord;
use super::record::Record;
use super::state::{AppState, Launch, Phase};
use super::{Stage, Supervisor, resident};
use crate::activator::launch::{Fingerprint, LaunchId};
use crate::client::report::order::Order;
use std::time::{Duration, Instant};

/// The shortest time between two trials. The backoff does not slow down a script that hides its failures.
const BETWEEN_TRIALS: Duration = Duration::from_secs(10);
/// After this time without a proof, the log says that the outdated workers still run.
const PROOF_OVERDUE: Duration = Duration::from_secs(30);
/// A process that has not reported this long after a change is taken for another program.
const REPORT_OVERDUE: Duration = Duration::from_secs(5);

/// How a process compares with the configuration in effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Standing {
    Current,
    /// It would be launched differently now.
    Outdated,
    /// It is outdated, and a current process has proved itself.
    Superseded,
}

/// How far the latest change of one application has come.
#[derive(Debug, Default)]
pub(super) struct Rollout {
    /// When the first trial was due.
    begun: Option<Instant>,
    next_trial: Option<Instant>,
    /// Whether the log has said that its workers need a restart.
    has_warned: bool,
    /// When to check for other programs that ignore the change.
    review_at: Option<Instant>,
}

impl Launch {
    /// Whether it will keep its slot, as far as the activator knows.
    fn stays(&self) -> bool {
        let is_running = matches!(self.phase, Phase::Starting | Phase::Running { .. });
        is_running && self.ending.is_none() && !self.is_dismissed && self.lingers_since().is_none()
    }

    /// Why this worker has to go, if `kept` others stay.
    fn reason_to_dismiss(&self, state: &AppState, kept: u32) -> Option<&'static str> {
        if !state.app.enabled {
            Some("its application is disabled")
        } else if state.app.kind.http().is_some() {
            Some("its application now delivers over HTTP")
        } else if self.target.as_ref().is_some_and(|target| !state.reads(target)) {
            Some("its application now reads another queue")
        } else if self.standing == Standing::Superseded {
            Some("the new configuration works")
        } else {
            (kept >= state.app.max).then_some("more than `max` workers run")
        }
    }
}

impl Supervisor {
    /// The fingerprint that a launch has got.
    pub(crate) fn fingerprint(&self, id: LaunchId) -> Option<Fingerprint> {
        self.launches.get(&id)?.fingerprint
    }

    /// The fingerprint that a launch would get now.
    fn current_fingerprint(&self, id: LaunchId) -> Option<Fingerprint> {
        let launch = self.launches.get(&id)?;
        let app = &self.apps[launch.app].app;
        let services = &self.config.notifications;

        let own = launch.listener.and_then(|listener| services.get(listener)).filter(|it| it.enabled);
        let service = own.or_else(|| services.get(resident::listener_for(services, &app.on.database)));
        Some(app.fingerprint(id, service))
    }

    /// Finds the processes that a reload has outdated. After a rollback, the previous ones are current again.
    pub(super) fn begin_rollouts(&mut self, now: Instant) {
        for id in self.ids_of_launches() {
            self.compare_with_configuration(id);
        }
        for index in 0..self.apps.len() {
            self.begin_rollout(index, now);
        }
    }

    /// Finds out whether an adopted process is outdated. One from a version up to 0.14.0 has no fingerprint, and counts
    /// as current.
    pub(super) fn restore_fingerprint(&mut self, id: LaunchId, journaled: Option<Fingerprint>, now: Instant) {
        let fingerprint = journaled.or_else(|| self.current_fingerprint(id));
        let Some(launch) = self.launches.get_mut(&id) else { return };
        launch.fingerprint = fingerprint;

        let index = launch.app;
        self.compare_with_configuration(id);
        self.begin_rollout(index, now);
    }

    fn compare_with_configuration(&mut self, id: LaunchId) {
        let current = self.current_fingerprint(id);
        if let Some(launch) = self.launches.get_mut(&id) {
            launch.standing =
                if launch.fingerprint == current { Standing::Current } else { Standing::Outdated };
        }
    }

    fn begin_rollout(&mut self, index: usize, now: Instant) {
        let review_at = self.has_unreachable_process(index).then(|| now + REPORT_OVERDUE);
        self.apps[index].rollout = Rollout { review_at, ..Rollout::default() };
    }

    /// Applies the configuration to the workers of an application, after a report of one of them.
    pub(super) fn follow_configuration(&mut self, id: LaunchId, now: Instant, out: &mut Vec<Action>) {
        let Some(launch) = self.launches.get(&id).filter(|_| self.stage == Stage::Running) else { return };
        let index = launch.app;
        if launch.has_proved_itself(now) {
            self.note_proof(id);
        }

        self.dismiss_unwanted(index, now, out);
        self.try_new_configuration(index, now, out);
    }

    /// Records that a process works. If it is current, the outdated ones are no longer needed.
    pub(super) fn note_proof(&mut self, id: LaunchId) {
        let current = self.launches.get(&id).filter(|launch| launch.standing == Standing::Current);
        let Some(index) = current.map(|launch| launch.app) else { return };

        for launch in self.launches.values_mut() {
            if launch.app == index && launch.standing == Standing::Outdated {
                launch.standing = Standing::Superseded;
            }
        }
    }

    fn staying_processes(&self, index: usize) -> impl Iterator<Item = (&LaunchId, &Launch)> {
        self.launches.iter().filter(move |(_, launch)| launch.app == index && launch.stays())
    }

    /// The running workers of an application, with those first that are most likely to keep the queue moving.
    pub(super) fn staying_workers(&self, index: usize, now: Instant) -> Vec<LaunchId> {
        let ranked = |(id, launch): (&LaunchId, &Launch)| {
            Some((!launch.has_proved_itself(now), launch.longest_call()?, *id))
        };
        let mut workers: Vec<_> = self.staying_processes(index).filter_map(ranked).collect();
        workers.sort_unstable();
        workers.into_iter().map(|(.., id)| id).collect()
    }

    fn dismiss_unwanted(&mut self, index: usize, now: Instant, out: &mut Vec<Action>) {
        let mut kept = 0;
        for id in self.staying_workers(index, now) {
            match self.launches[&id].reason_to_dismiss(&self.apps[index], kept) {
                Some(reason) => self.dismiss(id, reason, out),
                None => kept += 1,
            }
        }
    }

    /// Orders a worker to finish. No signal follows, because that would cancel a long message.
    pub(super) fn dismiss(&mut self, id: LaunchId, reason: &'static str, out: &mut Vec<Action>) {
        let Some(launch) = self.launches.get_mut(&id) else { return };
        let Phase::Running { pid, .. } = launch.phase else { return };
        launch.is_dismissed = true;
        launch.is_ordered_to_finish = true;
        launch.needs_successor = true;

        let app = self.apps[launch.app].app.name.clone();
        out.push(Action::Log(Record::Process(ProcessRecord::Dismissed { launch: id, app, pid, reason })));
        out.push(Action::Order { launch: id, order: Some(Order::Finish) });
    }

    /// Sees to it that a process of the new configuration runs, for as long as outdated workers wait for its proof.
    fn try_new_configuration(&mut self, index: usize, now: Instant, out: &mut Vec<Action>) {
        let workers = self.staying_workers(index, now);
        let is_awaited = workers.iter().any(|id| self.launches[id].standing == Standing::Outdated);
        if !is_awaited || !self.apps[index].is_launchable() {
            return;
        }

        let max = self.apps[index].app.max as usize;
        if max == 1 {
            return self.warn_once(
                index,
                "`max = 1` leaves no slot in which to try the new configuration",
                out,
            );
        }
        let begun = *self.apps[index].rollout.begun.get_or_insert(now);
        if now >= begun + PROOF_OVERDUE {
            self.warn_once(index, "no process of the new configuration has shown that it works", out);
        }

        if self.staying_processes(index).any(|(_, launch)| launch.standing == Standing::Current) {
            return;
        }
        if self.staying_processes(index).count() >= max {
            // The first one stays, and the second one is the most likely to finish soon.
            let Some(second) = workers.get(1) else { return };
            self.dismiss(*second, "its slot is needed to try the new configuration", out);
        }
        self.request_trial(index, now, out);
    }

    /// Launches as a notification would, as soon as a slot is free and the backoff allows it.
    fn request_trial(&mut self, index: usize, now: Instant, out: &mut Vec<Action>) {
        let state = &mut self.apps[index];
        if state.rollout.next_trial.is_some_and(|at| now < at) {
            return;
        }
        state.rollout.next_trial = Some(now + BETWEEN_TRIALS);

        state.last.get_or_insert_with(|| resident::home(&self.config, &state.app));
        state.slots.remember();
        self.act_on_pending(index, now, out);
        self.journal_pending(index, out);
    }

    fn warn_once(&mut self, index: usize, reason: &'static str, out: &mut Vec<Action>) {
        let state = &mut self.apps[index];
        if !std::mem::replace(&mut state.rollout.has_warned, true) {
            out.push(needs_restart(state, reason));
        }
    }

    /// Whether a process is outdated or surplus, and takes no orders. `restart` spares those of a feed's application.
    fn has_unreachable_process(&self, index: usize) -> bool {
        let app = &self.apps[index].app;
        let allowed = if app.enabled { app.max as usize } else { 0 };
        let has_surplus = self.staying_processes(index).count() > allowed;

        let is_unreachable = |(_, launch): (&LaunchId, &Launch)| {
            let takes_no_orders = !launch.is_fed && launch.longest_call().is_none();
            takes_no_orders && (has_surplus || launch.standing != Standing::Current)
        };
        app.kind.feed().is_none() && self.staying_processes(index).any(is_unreachable)
    }

    pub(super) fn review_deadlines(&self) -> impl Iterator<Item = Instant> + '_ {
        let reviews = self.apps.iter().filter_map(|state| state.rollout.review_at);
        reviews.filter(|_| self.stage == Stage::Running)
    }

    /// Logs the applications whose other programs still ignore a change.
    pub(super) fn review_rollouts(&mut self, now: Instant, out: &mut Vec<Action>) {
        for index in 0..self.apps.len() {
            let is_due = self.apps[index].rollout.review_at.take_if(|at| *at <= now).is_some();
            if is_due && self.has_unreachable_process(index) {
                let reason = "a program that is no Rust worker continues until it exits";
                out.push(needs_restart(&self.apps[index], reason));
            }
        }
    }
}

fn needs_restart(state: &AppState, reason: &'static str) -> Action {
    Action::Log(Record::Process(ProcessRecord::NeedsRestart { app: state.app.name.clone(), reason }))
}

#[cfg(test)]
#[path = "rollout_tests.rs"]
mod tests;
