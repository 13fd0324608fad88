//! What a run of activators and their workers consists of.

use std::time::Duration;

pub(super) const SECOND: Duration = Duration::from_secs(1);
/// From this age on, a message no longer waits for an outage to show.
pub(super) const OLD: Duration = Duration::from_secs(120);
pub(super) const REJECTED_FOR: Duration = Duration::from_secs(240);
pub(super) const CHANGED_AT: Duration = Duration::from_secs(8);
pub(super) const CORRECTED_AT: Duration = Duration::from_secs(28);

/// How a handler stores a good message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Work {
    /// It takes [`Plan::work_time`] and awaits an INSERT, like the handler of the manual.
    Slow,
    Deferred,
    /// It only replies, so many messages share a batch.
    Quick,
}

/// What is special about one message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Trouble {
    Bad,
    /// Its handler rejects it, so it needs no further attempt.
    Refused,
    AlwaysCrashes,
    CrashesOnce,
    /// It is good, and takes this much longer.
    Long(Duration),
    /// Its handler never returns.
    Hangs,
    /// Its first call loses the transaction, takes long to return, and asks for a later attempt.
    SlowRollback,
    /// Its handler postpones it until it is a minute and a half old.
    Postponed,
}

/// How an outage shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Symptom {
    Error,
    RetryAfter(Duration),
    /// A statement of the handler fails, and ends the transaction.
    LostTransaction,
    /// The server rejects the rows in which a worker counts its attempts, so no handler is called.
    UncountedAttempts,
    /// A broken release crashes in its handler.
    Crash,
    /// A broken release exits before it connects.
    FailedStart,
    /// A broken release rejects every message.
    Rejects,
}

/// A time in which good messages fail too.
#[derive(Clone, Copy, Debug)]
pub(super) struct Outage {
    pub(super) symptom: Symptom,
    /// The time since the start of the activators.
    pub(super) from: Duration,
    pub(super) length: Duration,
    /// The share of the calls that fail.
    pub(super) percent: u8,
}

impl Outage {
    pub(super) fn end(&self) -> Duration {
        self.from + self.length
    }
}

/// What an operator has set for a queue of jobs.
#[derive(Clone, Copy, Debug)]
pub(super) enum JobSetting {
    /// It is paused for this long, once the first jobs have run.
    Pause(Duration),
    Rate(&'static str),
    MaxRunning(usize),
}

/// A time in which an operator has paused the application on all activators.
#[derive(Clone, Copy, Debug)]
pub(super) struct Pause {
    /// The time since the start of the activators.
    pub(super) from: Duration,
    pub(super) until: Duration,
    /// Whether the operator requeues all dead letters in the middle of it.
    pub(super) requeues: bool,
}

/// The command of the application.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Command {
    First,
    Good,
    /// It exits before it connects.
    Broken,
}

impl Command {
    pub(super) const ALL: [Self; 3] = [Self::First, Self::Good, Self::Broken];

    /// The argument by which a process knows its command.
    pub(super) fn argument(self) -> &'static str {
        match self {
            Self::First => "first",
            Self::Good => "good",
            Self::Broken => "broken",
        }
    }
}

/// What an operator changes on all activators, at [`CHANGED_AT`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Change {
    LowerMax(usize),
    GoodCommand,
    /// The first command returns at [`CORRECTED_AT`].
    BrokenCommand,
}

/// How the server rejects dead letters, for the first [`REJECTED_FOR`] of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Rejection {
    Denied,
    /// This also ends the transaction.
    ByTrigger,
}

/// A policy of the user's own.
#[derive(Clone, Copy, Debug)]
pub(super) struct Policy {
    pub(super) attempts: u32,
    /// Whether its action is `EndConversation`.
    pub(super) discards: bool,
}

/// How the launched program differs from that of the manual.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Program {
    /// Whether it runs until it is killed, although its worker has stopped.
    pub(super) outlives_worker: bool,
    /// Whether a start script turns its crashes into exits with 0.
    pub(super) hides_crashes: bool,
    pub(super) policy: Option<Policy>,
}

/// The settings of the application, which all activators share. `None` keeps a key's default, as all other keys do.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Settings {
    pub(super) min: usize,
    pub(super) max: usize,
    pub(super) is_resident: bool,
    pub(super) scales_by_backlog: bool,
    pub(super) timeout: Option<Duration>,
    pub(super) stop_grace: Option<Duration>,
    pub(super) hang_after: Option<Duration>,
    pub(super) ends_hangs: bool,
    pub(super) longest_backoff: Option<Duration>,
}

#[derive(Clone, Debug)]
pub(super) struct Plan {
    pub(super) activators: usize,
    pub(super) settings: Settings,
    pub(super) program: Program,
    /// How many jobs a worker runs at once, or `None` for ordered messages.
    pub(super) jobs: Option<usize>,
    pub(super) job_setting: Option<JobSetting>,
    /// The readers of a worker for ordered messages.
    pub(super) readers: usize,
    /// Its `max_messages`.
    pub(super) batch: Option<u32>,
    pub(super) work: Work,
    /// How long [`Work::Slow`] takes.
    pub(super) work_time: Duration,
    /// Whether the activators and the workers have only the permissions that `init --login` grants.
    pub(super) is_restricted: bool,
    /// Whether the application's configuration changes: at the end of the outage, or else in the middle of the traffic.
    pub(super) reloads: bool,
    pub(super) change: Option<Change>,
    /// Whether an operator finally requeues the good dead letters.
    pub(super) requeues: bool,
    /// Message `n` is on dialog `n % dialogs`.
    pub(super) dialogs: usize,
    /// How many messages wait when the activators start.
    pub(super) backlog: usize,
    /// The age of those.
    pub(super) age: Duration,
    /// How many messages follow.
    pub(super) traffic: usize,
    /// The time before each of those.
    pub(super) gap: Duration,
    pub(super) outage: Option<Outage>,
    pub(super) pause: Option<Pause>,
    pub(super) rejection: Option<Rejection>,
    /// The numbers of the messages that cause trouble.
    pub(super) troubles: Vec<(usize, Trouble)>,
}

impl Plan {
    /// Good messages on the 16 dialogs of a default sender, for the handler of the manual. All processes start together.
    pub(super) fn backlog(processes: usize, messages: usize, age: Duration) -> Self {
        Self {
            activators: 1,
            settings: Settings { min: processes, max: processes, ..Settings::default() },
            program: Program::default(),
            jobs: None,
            job_setting: None,
            readers: 1,
            batch: None,
            work: Work::Slow,
            work_time: SECOND / 2,
            is_restricted: false,
            reloads: false,
            change: None,
            requeues: false,
            dialogs: 16,
            backlog: messages,
            age,
            traffic: 0,
            gap: SECOND,
            outage: None,
            pause: None,
            rejection: None,
            troubles: Vec::new(),
        }
    }

    /// The same messages arrive one a second, for up to four processes.
    pub(super) fn traffic(messages: usize) -> Self {
        let settings = Settings { min: 1, max: 4, scales_by_backlog: true, ..Settings::default() };
        Self { settings, traffic: messages, ..Self::backlog(1, 0, Duration::ZERO) }
    }

    pub(super) fn messages(&self) -> usize {
        self.backlog + self.traffic
    }

    /// When a message is sent, since the start of the activators. That is zero for the backlog.
    pub(super) fn arrival(&self, number: usize) -> Duration {
        self.gap * (number + 1).saturating_sub(self.backlog) as u32
    }

    /// When a message has arrived, and no worker is patient any more with a bad one before it on its dialog.
    pub(super) fn start_of_wait(&self, number: usize) -> Duration {
        let earlier = (number % self.dialogs..number).step_by(self.dialogs);
        let bad = earlier.filter(|each| self.jobs.is_none() && self.trouble_of(*each) == Some(Trouble::Bad));
        bad.map(|each| self.end_of_patience(each)).fold(self.arrival(number), Duration::max)
    }

    fn end_of_patience(&self, number: usize) -> Duration {
        if number < self.backlog { OLD.saturating_sub(self.age) } else { self.arrival(number) + OLD }
    }

    /// When the last message has arrived, and the outage, the pause and the rejection of dead letters are over.
    pub(super) fn end(&self) -> Duration {
        let last_arrival = self.arrival(self.messages() - 1);
        let ends = [
            self.outage.map(|outage| outage.end()),
            self.pause.map(|pause| pause.until),
            self.rejection.map(|_| REJECTED_FOR),
        ];
        ends.into_iter().flatten().fold(last_arrival, Duration::max)
    }

    pub(super) fn trouble_of(&self, number: usize) -> Option<Trouble> {
        self.troubles.iter().find(|(each, _)| *each == number).map(|(_, trouble)| *trouble)
    }

    pub(super) fn is_good(&self, number: usize) -> bool {
        !matches!(
            self.trouble_of(number),
            Some(Trouble::Bad | Trouble::Refused | Trouble::AlwaysCrashes | Trouble::Hangs)
        )
    }

    /// Whether a message follows one on its dialog whose dead letter the server rejects.
    pub(super) fn is_behind_rejection(&self, number: usize) -> bool {
        let mut earlier = (number % self.dialogs..number).step_by(self.dialogs);
        self.rejection.is_some() && self.jobs.is_none() && earlier.any(|each| !self.is_good(each))
    }

    pub(super) fn requeues_during_pause(&self) -> bool {
        self.pause.is_some_and(|pause| pause.requeues)
    }

    pub(super) fn has_hangs(&self) -> bool {
        self.troubles.iter().any(|(_, trouble)| *trouble == Trouble::Hangs)
    }

    /// Whether five bad messages hold up every dialog, so that a worker takes them for an outage and pauses.
    pub(super) fn resembles_outage(&self) -> bool {
        let bad: Vec<usize> =
            (0..self.messages()).filter(|number| self.trouble_of(*number) == Some(Trouble::Bad)).collect();
        let is_held_up = |dialog| bad.iter().any(|number| number % self.dialogs == dialog);
        self.jobs.is_none() && bad.len() >= 5 && (0..self.dialogs).all(is_held_up)
    }

    /// Whether more than five messages can crash without a success between them, which looks like a broken release.
    /// Jobs that have crashed return together, and so do the messages of several readers.
    pub(super) fn has_long_run_of_crashes(&self) -> bool {
        let crashes = |number: &usize| self.trouble_of(*number) == Some(Trouble::AlwaysCrashes);
        let numbers: Vec<usize> = (0..self.messages()).collect();
        if self.jobs.is_some() || self.readers > 1 {
            return numbers.into_iter().filter(crashes).count() > 5;
        }
        numbers.windows(6).any(|run| run.iter().all(crashes))
    }
}
