//! Recovery after a restart: finds the processes of the previous daemon that still run, and the notifications that
//! still need a launch.
//!
//! [`settle`] is pure except for its queries to the [`ProcessTable`]. The loop acts on its result once, before its
//! first event.

use super::event_loop::EventLoop;
use crate::activator::config::Config;
use crate::activator::inbox::{Input, Receipt};
use crate::activator::launch::{LaunchId, Outcome};
use crate::activator::monitoring::log_lines;
use crate::activator::platform;
use crate::activator::process::children::is_legacy;
use crate::activator::state::history::Run;
use crate::activator::state::journal::{Entry, KeptNotice, Process, Replay, RunningLaunch, UnfinishedLaunch};
use crate::activator::supervisor::Event;
use crate::activator::tasks::clock;
use crate::activator::text::moments::rfc3339;
use crate::client::runtime::HashMap;

/// The operating system's process table.
pub(crate) trait ProcessTable {
    /// Whether this exact process is still running.
    fn is_running(&self, process: &Process) -> bool;

    /// Whether a process that has exited has left others that belong to its launch, as a start script leaves its program.
    fn is_outlived(&self, running: &RunningLaunch) -> bool;

    /// Finds the process that was started with this launch id.
    fn find(&self, launch: LaunchId) -> Option<Process>;
}

/// The real process table.
pub(crate) struct System<'a>(&'a Config);

impl ProcessTable for System<'_> {
    fn is_running(&self, process: &Process) -> bool {
        platform::is_running(process)
    }

    fn is_outlived(&self, running: &RunningLaunch) -> bool {
        !is_legacy(self.0, &running.notice.app) && platform::is_outlived(&running.process, running.launch)
    }

    fn find(&self, launch: LaunchId) -> Option<Process> {
        platform::find_launched(launch)
    }
}

/// The recovery steps to perform at startup, in field order.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Recovered {
    /// Entries that bring the journal up to date. The entry that ends a launch follows the entry for the notification
    /// that must survive it, and must not be written without it.
    pub(crate) entries: Vec<Entry>,
    /// Running processes to adopt.
    pub(crate) adopted: Vec<RunningLaunch>,
    /// Launches to adopt although their process has exited, because the rest of their session still runs.
    pub(crate) outlived: Vec<RunningLaunch>,
    /// Notifications to act on, once all survivors are counted.
    pub(crate) remembered: Vec<KeptNotice>,
}

impl EventLoop {
    /// Recovers the state that an earlier daemon left. Call it once, before the first event.
    pub(crate) async fn recover(&mut self, replay: Replay) {
        for damaged in &replay.damaged {
            let line = damaged.line;
            let reason = &damaged.reason;
            tracing::error!(
                target: "activator",
                "line {line} of the journal is damaged and is ignored ({reason}); the old file is kept as \
                 journal.damaged"
            );
        }

        let paused: Vec<String> = self.pauses.apps().map(str::to_owned).collect();
        for app in paused {
            self.take_in(Event::Paused { app }.into()).await;
        }

        let known = launches_of(&replay);
        let Recovered { entries, adopted, outlived, remembered } = settle(replay, &System(&self.config));
        let mut is_kept = true;
        for entry in entries {
            log_lines::write_recovered(&entry, app_of(&entry, &known));
            self.note_recovered(&entry, &known);
            if matches!(entry, Entry::Kept { .. }) {
                is_kept = self.keep(&entry);
            } else if std::mem::replace(&mut is_kept, true) {
                self.journal.note(&entry);
            }
        }

        for survivor in adopted {
            self.adopt(survivor, false).await;
        }
        for survivor in outlived {
            self.adopt(survivor, true).await;
        }

        for kept in remembered {
            let services = &self.config.notifications;
            match services.iter().position(|service| service.name == kept.service) {
                Some(listener) => {
                    let event = Event::Remembered { app: kept.app, listener, target: kept.target };
                    self.take_in(event.into()).await;
                }
                // The notification stays in the journal, so it is handled once the service is configured again.
                None => tracing::error!(
                    target: "activator", app = kept.app,
                    "a notification for {} waits for notification service {}, which is no longer configured",
                    kept.target, kept.service
                ),
            }
        }
    }

    async fn adopt(&mut self, survivor: RunningLaunch, is_outlived: bool) {
        let RunningLaunch { launch, notice, fingerprint, process } = survivor;
        let KeptNotice { app, service, target } = notice;
        let pid = process.pid;
        self.children.adopt(&app, launch, process, is_outlived, &self.config);
        let event = Event::Adopted { launch, app, pid, service, target, fingerprint };
        self.take_in(Input { event, receipt: Receipt::none() }).await;

        if is_outlived {
            self.take_in(Input { event: Event::Outlived { launch }, receipt: Receipt::none() }).await;
        }
    }

    /// Adds to the history the processes that ended while no daemon ran, and those that may have run without being
    /// reported.
    fn note_recovered(&self, entry: &Entry, known: &HashMap<LaunchId, (String, Option<u32>)>) {
        let (launch, outcome) = match entry {
            Entry::Ended { launch, outcome } => (*launch, *outcome),
            Entry::Failed { launch, .. } => (*launch, Outcome::Unknown),
            _ => return,
        };
        let Some((app, pid)) = known.get(&launch).cloned() else { return };
        // The previous daemon crashed after writing the history entry but before writing the journal entry.
        if self.history.has(launch) {
            return;
        }
        let ended = rfc3339(clock::time_of_day());
        self.keep_run(Run {
            app,
            launch_id: launch,
            pid,
            ended,
            seconds: None,
            outcome,
            worker: None,
            timed_out: false,
            stderr_tail: String::new(),
        });
    }
}

/// The application whose launch the entry refers to. Empty for other entries.
fn app_of<'a>(entry: &Entry, known: &'a HashMap<LaunchId, (String, Option<u32>)>) -> &'a str {
    let launch = match entry {
        Entry::Ended { launch, .. } | Entry::Failed { launch, .. } | Entry::Started { launch, .. } => launch,
        Entry::Kept { .. } | Entry::Forgotten { .. } | Entry::Intent { .. } => return "",
    };
    known.get(launch).map_or("", |(app, _)| app)
}

/// Maps every launch that an earlier daemon left open to its application and, if recorded, its process id.
fn launches_of(replay: &Replay) -> HashMap<LaunchId, (String, Option<u32>)> {
    let running =
        replay.running.iter().map(|one| (one.launch, (one.notice.app.clone(), Some(one.process.pid))));
    let unfinished = replay.unfinished.iter().map(|one| (one.launch, (one.notice.app.clone(), None)));
    running.chain(unfinished).collect()
}

/// Compares the journal with the system.
pub(crate) fn settle(replay: Replay, system: &impl ProcessTable) -> Recovered {
    let mut recovered = Recovered { remembered: replay.kept, ..Recovered::default() };
    for running in replay.running {
        if system.is_running(&running.process) {
            recovered.adopted.push(running);
        } else if system.is_outlived(&running) {
            recovered.outlived.push(running);
        } else {
            // No daemon waited for the process, so its exit status is unknown, as is whether it received any messages.
            recovered.act_again(running.notice);
            recovered.entries.push(Entry::Ended { launch: running.launch, outcome: Outcome::Unknown });
        }
    }
    for UnfinishedLaunch { launch, notice, fingerprint } in replay.unfinished {
        match system.find(launch) {
            Some(process) => {
                recovered.adopt_unreported(RunningLaunch { launch, notice, fingerprint, process })
            }
            None => recovered.give_up(launch, notice),
        }
    }
    recovered
}

impl Recovered {
    /// Adopts a process whose daemon crashed after starting it but before journaling the start.
    fn adopt_unreported(&mut self, running: RunningLaunch) {
        self.entries.push(Entry::Started { launch: running.launch, process: running.process.clone() });
        self.adopted.push(running);
    }

    /// Marks a launch as failed. Either the daemon crashed before starting the process, or the process has exited too.
    fn give_up(&mut self, launch: LaunchId, notice: KeptNotice) {
        let reason = "the activator stopped before the process was recorded".to_owned();
        self.act_again(notice);
        self.entries.push(Entry::Failed { launch, reason });
    }

    /// Treats the notification as not handled. An extra handler only finds an empty queue, whereas a missing handler
    /// leaves messages unprocessed.
    fn act_again(&mut self, notice: KeptNotice) {
        let KeptNotice { app, service, target } = notice.clone();
        self.entries.push(Entry::Kept { app, service, target });
        self.remembered.retain(|kept| kept.app != notice.app);
        self.remembered.push(notice);
    }
}

#[cfg(test)]
mod tests {
    use super::{ProcessTable, settle};
    use crate::activator::launch::{LaunchId, Outcome, Target};
    use crate::activator::state::journal::{
        Entry, KeptNotice, Process, Replay, RunningLaunch, UnfinishedLaunch,
    };

    /// A fake system where only processes with even ids run. Each has a launch id derived from its process id.
    struct Even;

    impl ProcessTable for Even {
        fn is_running(&self, process: &Process) -> bool {
            process.pid.is_multiple_of(2)
        }

        fn is_outlived(&self, _running: &RunningLaunch) -> bool {
            false
        }

        fn find(&self, launch: LaunchId) -> Option<Process> {
            (0..10).step_by(2).map(process).find(|process| id(process.pid) == launch)
        }
    }

    fn id(number: u32) -> LaunchId {
        LaunchId::from_u128(u128::from(number))
    }

    fn process(pid: u32) -> Process {
        Process { pid, start_time: 5, boot_id: "boot".to_owned() }
    }

    fn notice(app: &str) -> KeptNotice {
        let target =
            Target { server: "S".into(), database: "D".into(), schema: "s".into(), queue: app.into() };
        KeptNotice { app: app.to_owned(), service: "//n".to_owned(), target }
    }

    fn replay() -> Replay {
        Replay { running: Vec::new(), unfinished: Vec::new(), kept: Vec::new(), damaged: Vec::new() }
    }

    #[test]
    fn processes_that_run_are_counted_again_and_the_others_have_ended() {
        let running = |number| RunningLaunch {
            launch: id(number),
            notice: notice("a"),
            fingerprint: None,
            process: process(number),
        };
        let recovered = settle(Replay { running: vec![running(1), running(2)], ..replay() }, &Even);
        let KeptNotice { app, service, target } = notice("a");
        let kept = Entry::Kept { app, service, target };
        let ended = Entry::Ended { launch: id(1), outcome: Outcome::Unknown };
        assert_eq!(
            recovered.entries,
            [kept, ended],
            "the first before the second, as the second may be lost"
        );
        assert_eq!(recovered.adopted, [running(2)]);
        assert_eq!(recovered.remembered, [notice("a")], "it may have ended before it received anything");
    }

    #[test]
    fn an_intent_whose_process_is_found_is_completed() {
        let unfinished = vec![UnfinishedLaunch { launch: id(4), notice: notice("a"), fingerprint: None }];
        let recovered = settle(Replay { unfinished, ..replay() }, &Even);
        assert_eq!(recovered.entries, [Entry::Started { launch: id(4), process: process(4) }]);
        assert_eq!(recovered.adopted.len(), 1);
        assert!(recovered.remembered.is_empty());
    }

    #[test]
    fn an_intent_without_a_process_is_acted_on_again_and_once_only() {
        let unfinished = vec![UnfinishedLaunch { launch: id(3), notice: notice("a"), fingerprint: None }];
        let kept = vec![notice("a"), notice("b")];
        let recovered = settle(Replay { unfinished, kept, ..replay() }, &Even);
        assert!(matches!(&recovered.entries[..], [Entry::Kept { .. }, Entry::Failed { .. }]));
        assert_eq!(recovered.remembered, [notice("b"), notice("a")]);
        assert!(recovered.adopted.is_empty());
    }
}
