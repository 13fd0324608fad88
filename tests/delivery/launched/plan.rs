//! What a run of launched workers consists of.

use std::time::Duration;

use fastrand::Rng;

/// From this age on, a message no longer waits for an outage to show.
pub(super) const OLD: Duration = Duration::from_secs(120);

/// How a handler stores a good message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Work {
    /// It takes half a second and awaits an INSERT, like the handler of the manual.
    Slow,
    Deferred,
    /// It only replies, so many messages share a batch.
    Quick,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Trouble {
    Bad,
    AlwaysCrashes,
    CrashesOnce,
    /// Its first call loses the transaction, takes long to return, and asks for a later attempt.
    SlowRollback,
}

/// A time in which handlers fail with an ordinary error.
#[derive(Clone, Copy, Debug)]
pub(super) struct Outage {
    /// The time since the first launch.
    pub(super) from: Duration,
    pub(super) length: Duration,
    /// The share of the calls that fail.
    pub(super) percent: u8,
}

#[derive(Clone, Debug)]
pub(super) struct Plan {
    pub(super) processes: usize,
    /// Message `n` is on dialog `n % dialogs`.
    pub(super) dialogs: usize,
    pub(super) messages: usize,
    /// The age of the backlog at the first launch.
    pub(super) age: Duration,
    pub(super) work: Work,
    pub(super) outage: Option<Outage>,
    /// The numbers of the messages that cause trouble.
    pub(super) troubles: Vec<(usize, Trouble)>,
}

impl Plan {
    /// Good messages on the 16 dialogs of a default sender, for the handler of the manual.
    pub(super) fn backlog(processes: usize, messages: usize, age: Duration) -> Self {
        Self { processes, dialogs: 16, messages, age, work: Work::Slow, outage: None, troubles: Vec::new() }
    }

    pub(super) fn from_seed(seed: u64) -> Self {
        let mut random = Rng::with_seed(seed);
        let work = [Work::Slow, Work::Quick, Work::Slow, Work::Deferred][seed as usize % 4];
        let age = [2 * OLD, Duration::from_secs(1), OLD - Duration::from_secs(10)][seed as usize % 3];
        let processes = [1, 2, 4, 4, 8][random.usize(..5)];
        let dialogs = [1, 4, 16, 16, 16][random.usize(..5)];
        let messages = random.usize(40..100);

        // Other handlers would finish the backlog before the outage.
        let from =
            Duration::from_millis(if work == Work::Slow { random.u64(..3_000) } else { random.u64(..60) });
        let length = Duration::from_secs(random.u64(3..40));
        let outage =
            (random.u8(..3) > 0).then(|| Outage { from, length, percent: [50, 100, 100][random.usize(..3)] });

        let mut troubles = Vec::new();
        for trouble in [Trouble::Bad, Trouble::AlwaysCrashes, Trouble::CrashesOnce, Trouble::SlowRollback] {
            let count = if random.bool() { random.usize(1..=3) } else { 0 };
            troubles.extend((0..count).map(|_| (random.usize(..messages), trouble)));
        }
        Self { processes, dialogs, messages, age, work, outage, troubles }
    }

    pub(super) fn trouble_of(&self, number: usize) -> Option<Trouble> {
        self.troubles.iter().find(|(each, _)| *each == number).map(|(_, trouble)| *trouble)
    }

    pub(super) fn is_good(&self, number: usize) -> bool {
        !matches!(self.trouble_of(number), Some(Trouble::Bad | Trouble::AlwaysCrashes))
    }
}
