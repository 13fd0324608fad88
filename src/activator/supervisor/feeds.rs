//! The rules for feed-mode handlers: when they are replaced or stopped.
//!
//! Part of the supervisor's machine, and as pure as the rest of it. A crash belongs either to a message or to the
//! program. Once a handler has read a message, the delivery engine counts its failures and the launch backoff does not.

use super::Supervisor;
use super::event::Action;
use super::state::{EndReason, Launch, Phase};
use crate::activator::launch::{LaunchId, Source, Target};
use std::time::Instant;

/// An event about feed-mode handlers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum FeedEvent {
    /// A handler has read its first message, and the result is committed.
    Working { launch: LaunchId },
    /// A feed has ended normally, so its handler does not count as failed however it exits.
    Finished { launch: LaunchId, needs_successor: bool },
    /// Messages wait although all handlers are busy, and there should be `wanted` handlers. `scale = "backlog"` uses it too.
    Backlog { listener: usize, target: Target, wanted: u32 },
    /// A retry, a job or a requeued dead letter is due. The server sends no notification for those.
    Due { listener: usize, target: Target },
    /// The settings of a job queue can keep at most this many feeds busy. `Some(0)` means that it is paused.
    JobLimit { app: String, limit: Option<u32> },
    /// `activator restart`, which also applies to the other kinds of process.
    Restart { app: String },
    /// `activator restart` has found a handler that hangs, and so will not finish its message.
    RestartHanging { launch: LaunchId },
    /// A handler hangs at the time of a reload, which may or may not have asked for its replacement.
    HangsAtReload { launch: LaunchId },
}

impl Supervisor {
    /// The same as [`handle`](Self::handle), for the events about feeds.
    pub(crate) fn handle_feed_event(&mut self, event: FeedEvent, now: Instant) -> Vec<Action> {
        let mut actions = Vec::new();
        match event {
            FeedEvent::Working { launch } => {
                if let Some(launch) = self.launches.get_mut(&launch) {
                    launch.has_read_a_message = true;
                    self.apps[launch.app].policy.succeeded();
                }
                self.note_proof(launch);
            }
            FeedEvent::Finished { launch, needs_successor } => {
                if let Some(launch) = self.launches.get_mut(&launch) {
                    launch.ending.get_or_insert(EndReason::Asked);
                    launch.needs_successor |= needs_successor;
                }
            }
            FeedEvent::Backlog { listener, target, wanted } => {
                self.grow(Source { listener, target }, wanted, now, &mut actions);
            }
            FeedEvent::Due { listener, target } => {
                if let Some(index) = self.idle_app_of(&target, now, &mut actions) {
                    self.launch_unnotified(index, Source { listener, target }, now, &mut actions);
                }
            }
            FeedEvent::JobLimit { app, limit } => self.limit_jobs(&app, limit, now, &mut actions),
            FeedEvent::Restart { app } => self.restart(&app, now, &mut actions),
            FeedEvent::HangsAtReload { launch } => {
                if self.launches.get(&launch).is_some_and(|launch| launch.needs_successor) {
                    self.unfit(
                        launch,
                        "it hangs, and its configuration has changed".to_owned(),
                        now,
                        &mut actions,
                    );
                }
            }
            FeedEvent::RestartHanging { launch } => {
                self.unfit(launch, "it hangs, and a restart was requested".to_owned(), now, &mut actions);
            }
        }
        actions
    }

    /// A pause stops the feeds after their jobs. Another limit only restricts launches, because it may rise again soon.
    fn limit_jobs(&mut self, app: &str, limit: Option<u32>, now: Instant, out: &mut Vec<Action>) {
        let Some(index) = self.named(app) else { return };
        self.apps[index].limit_jobs(limit);
        if limit == Some(0) {
            self.stop_feeds(index, out);
        }
        self.act_on_pending(index, now, out);
    }

    /// Lets each feed of an application finish its message, and take no more.
    pub(super) fn stop_feeds(&mut self, index: usize, out: &mut Vec<Action>) {
        for id in self.ids_of_launches() {
            if self.launches[&id].app == index {
                self.stop_feed(id, out);
            }
        }
    }

    /// Lets each feed-mode handler of an application finish its message, and starts another when it has exited.
    pub(super) fn replace_feeds(&mut self, index: usize, out: &mut Vec<Action>) {
        for id in self.ids_of_launches() {
            if let Some(launch) =
                self.launches.get_mut(&id).filter(|launch| launch.app == index && launch.is_fed)
            {
                launch.needs_successor = true;
                self.stop_feed(id, out);
            }
        }
    }

    /// Stops the feeds above `max`, or all feeds of a disabled application. A busy feed would never exit by itself.
    pub(super) fn stop_surplus_feeds(&mut self, index: usize, out: &mut Vec<Action>) {
        let state = &self.apps[index];
        let allowed = if state.app.enabled { state.app.max } else { 0 };
        let takes_messages = |launch: &Launch| {
            launch.is_fed && launch.ending.is_none() && matches!(launch.phase, Phase::Running { .. })
        };
        let feeds = self.launches.iter().filter(|(_, launch)| launch.app == index && takes_messages(launch));
        let surplus: Vec<LaunchId> = feeds.map(|(id, _)| *id).skip(allowed as usize).collect();
        for id in surplus {
            self.stop_feed(id, out);
        }
    }

    /// Tells a feed to commit its message in flight and take no more. No kill is scheduled, because a pause lets a long
    /// message finish. A handler that then ignores the end of its input is reported as unfit.
    pub(super) fn stop_feed(&mut self, id: LaunchId, out: &mut Vec<Action>) {
        let Some(launch) = self.launches.get_mut(&id) else { return };
        let (Phase::Running { pid, .. }, true, None) = (launch.phase, launch.is_fed, launch.ending) else {
            return;
        };
        launch.ending = Some(EndReason::Asked);
        out.push(Action::Terminate { launch: id, pid });

        // The server sends no notification for the messages that the feed leaves. A successor takes them anyway.
        if !launch.needs_successor {
            let index = launch.app;
            self.keep_notice(index, out);
        }
    }
}

#[cfg(test)]
#[path = "feed_tests.rs"]
mod tests;
