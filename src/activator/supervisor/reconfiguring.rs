//! How a running supervisor switches to a changed configuration.
//!
//! Pure. `config::diff` finds the differences, and this module decides what they mean for applications and launches.

use super::event::Action;
use super::record::Record;
use super::routing::Routes;
use super::state::{AppState, EndReason, Launch};
use super::{Stage, Supervisor};
use crate::activator::config::diff::{Change, Plan, plan};
use crate::activator::config::{Application, Config};
use crate::activator::launch::LaunchId;
use crate::activator::supervisor::resident;
use std::sync::Arc;
use std::time::Instant;

impl Supervisor {
    /// Applies `config`, unless the daemon is stopping.
    pub(super) fn reconfigured(&mut self, config: &Config, now: Instant, out: &mut Vec<Action>) {
        if !matches!(self.stage, Stage::Running | Stage::StandingBy) {
            return;
        }
        let Plan { config, changes } = plan(&self.config, config.clone());
        let served_watches = self.served_watches();
        self.config = Arc::new(config);
        out.push(Action::UseConfig(Arc::clone(&self.config)));
        for change in changes {
            out.push(Action::Log(Record::Reconfigured { change: change.clone() }));
            self.act_on_change(change, now, out);
        }
        self.mark_served_watches(&served_watches);
        self.routes =
            Routes::new(self.apps.iter().map(|state| (!state.is_retired).then(|| Arc::clone(&state.app))));
        for launch in self.ids_of_launches() {
            self.count_by_queue(launch);
        }
        self.begin_rollouts(now);

        // An application that failed and is the same as before keeps its pause.
        self.act_on_waiting(now, out);
    }

    /// Logs why a changed configuration was rejected.
    pub(super) fn reload_refused(faults: Vec<String>, out: &mut Vec<Action>) {
        out.extend(faults.into_iter().map(|fault| Action::Log(Record::ReloadRefused { fault })));
    }

    fn act_on_change(&mut self, change: Change, now: Instant, out: &mut Vec<Action>) {
        let outdated = change.app().filter(|_| change.replaces_feeds()).and_then(|app| self.named(app));
        match change {
            Change::ServiceStarted { listener, .. } | Change::ServiceRebound { listener, .. } => {
                if self.stage == Stage::Running {
                    out.push(Action::Listen { listener });
                }
                if matches!(change, Change::ServiceRebound { .. }) {
                    self.use_new_connection(listener, out);
                }
            }
            Change::ServiceStopped { listener, .. } => {
                out.push(Action::StopListening { listener });
                self.drop_connection(|launch, _| launch.is_fed && launch.listener == Some(listener), out);
                self.leave_listener(listener, out);
            }
            Change::AppRemoved { app } => self.retire(&app, now, out),
            Change::AppAdded { app } => {
                let application = self.configured(&app);
                self.add(application);
            }
            Change::AppRebound { ref app, .. } => {
                self.renew(app);
                self.forget_notifications(app, out);
            }
            Change::AppEnabled { app, .. }
            | Change::AppResized { app, .. }
            | Change::AppChanged { app, .. } => {
                self.renew(&app);
                self.hand_over_to_http(&app, out);
                if let Some(index) = self.named(&app) {
                    self.stop_surplus_feeds(index, out);
                }
            }
            // The tasks that poll the queues pick these changes up by themselves.
            Change::AppReenabling { .. } | Change::AppHang { .. } | Change::NeedsRestart { .. } => {}
        }
        if let Some(index) = outdated {
            self.replace_feeds(index, out);
        }
    }

    /// Failures with the old connection string, such as an expired password, say nothing about the new one. So
    /// they are forgotten, and feeds reconnect after their message in flight.
    fn use_new_connection(&mut self, listener: usize, out: &mut Vec<Action>) {
        let uses_it = |state: &AppState| state.last.as_ref().is_none_or(|last| last.listener == listener);
        self.apps.iter_mut().filter(|state| uses_it(state)).for_each(|state| state.policy.forgive());
        self.drop_connection(
            |launch, state| launch.listener.map_or(uses_it(state), |own| own == listener),
            out,
        );
    }

    /// Marks the launches that have a connection string which no longer applies, and replaces their feeds.
    fn drop_connection(&mut self, has_it: impl Fn(&Launch, &AppState) -> bool, out: &mut Vec<Action>) {
        for id in self.ids_of_launches() {
            if let Some(launch) =
                self.launches.get_mut(&id).filter(|launch| has_it(launch, &self.apps[launch.app]))
            {
                launch.has_old_connection = true;
                launch.needs_successor |= launch.is_fed;
                self.stop_feed(id, out);
            }
        }
    }

    /// Reassigns the notifications of a removed service to one that is still in use. Handlers get that service's
    /// connection, and the journal records it.
    fn leave_listener(&mut self, gone: usize, out: &mut Vec<Action>) {
        for index in 0..self.apps.len() {
            let state = &mut self.apps[index];
            state.queue.forget(gone);
            state.resize();
            if let Some(source) = state.last.as_mut().filter(|source| source.listener == gone) {
                source.listener = resident::home(&self.config, &state.app).listener;
                self.journal_pending(index, out);
            }
        }
    }

    /// Adds an application. If it was removed earlier, its remaining processes still count towards its limits.
    fn add(&mut self, application: Arc<Application>) {
        match self.apps.iter_mut().find(|state| state.app.name == application.name) {
            Some(state) => {
                state.is_retired = false;
                state.reconfigure(application);
            }
            None => self.apps.push(AppState::new(application)),
        }
    }

    fn renew(&mut self, app: &str) {
        let application = self.configured(app);
        if let Some(index) = self.named(app) {
            self.apps[index].reconfigure(application);
        }
    }

    /// Discards the last and the pending notification of an application, because they no longer apply to it.
    fn forget_notifications(&mut self, app: &str, out: &mut Vec<Action>) {
        if let Some(index) = self.named(app) {
            let state = &mut self.apps[index];
            state.last = None;
            if state.slots.is_pending() {
                state.slots.forget();
                out.push(Action::Forget { app: app.to_owned() });
            }
        }
    }

    /// An application that now has kind `http` needs no notification.
    fn hand_over_to_http(&mut self, app: &str, out: &mut Vec<Action>) {
        if self.named(app).is_some_and(|index| self.apps[index].app.kind.http().is_some()) {
            self.forget_notifications(app, out);
        }
    }

    fn retire(&mut self, app: &str, now: Instant, out: &mut Vec<Action>) {
        let Some(index) = self.named(app) else { return };
        self.forget_notifications(app, out);
        self.apps[index].is_retired = true;
        let of_app = |(id, launch): (&LaunchId, &Launch)| (launch.app == index).then_some(*id);
        let launches: Vec<LaunchId> = self.launches.iter().filter_map(of_app).collect();
        for launch in launches {
            self.end_retired(launch, now, out);
        }
    }

    /// Asks a process to exit because its application is no longer configured. That does not count as a failure of the
    /// process.
    pub(super) fn end_retired(&mut self, id: LaunchId, now: Instant, out: &mut Vec<Action>) {
        if let Some(launch) = self.launches.get_mut(&id) {
            launch.ending.get_or_insert(EndReason::Asked);
        }
        self.terminate(id, now, out);
    }

    fn configured(&self, app: &str) -> Arc<Application> {
        let found = self.config.applications.iter().find(|application| application.name == app);
        Arc::clone(found.expect("the change is one of this configuration"))
    }
}

#[cfg(test)]
#[path = "reconfiguring_tests.rs"]
mod tests;
