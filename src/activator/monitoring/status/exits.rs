//! The recent exits of an application's processes, and whether their failures deserve a warning. Pure: the time is passed
//! in.

use crate::activator::launch::{Outcome, WorkerEnd};
use crate::client::runtime::HashMap;
use std::collections::VecDeque;
use std::time::{Duration, Instant};

/// The time within which failures are counted. The latest one must lie within it.
const WINDOW: Duration = Duration::from_secs(600);
/// On a quiet queue, the window widens until it holds this many exits, up to [`WIDEST_WINDOW`].
const ENOUGH_EXITS: u32 = 50;
const WIDEST_WINDOW: Duration = Duration::from_secs(24 * 3600);
/// More failures than this within the window raise the warning, if they are also one in [`EXITS_PER_FAILURE`] exits.
const TOLERATED_FAILURES: u32 = 5;
const EXITS_PER_FAILURE: u32 = 10;
/// How many exit codes in a row raise it for a legacy handler, whatever time lies between them.
const CODES_IN_A_ROW: u32 = 5;
/// Handlers can notice an outage this much sooner than the activator does.
const BEFORE_OUTAGE: Duration = Duration::from_secs(3);
/// How long after an outage a process may still fail because of it. Drivers time out after 15 to 30 seconds.
const AFTER_OUTAGE: Duration = Duration::from_secs(30);

/// One exit.
#[derive(Debug, Clone, Copy)]
pub(super) struct Exit<'a> {
    pub(super) outcome: Outcome,
    pub(super) worker: Option<WorkerEnd>,
    /// Whether the activator had asked for it.
    pub(super) was_asked: bool,
    /// Whether it is a legacy handler's exit code, which starts no backoff.
    pub(super) is_ignored: bool,
    pub(super) started: Option<Instant>,
    /// The address of the server for whose queue it was launched.
    pub(super) server: &'a str,
}

/// Why the warning is raised.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Failing {
    InARow { count: u32, last: Outcome },
    Often { failures: u32, exits: u32, last: Outcome },
}

/// The exits of one application.
#[derive(Debug, Default)]
pub(super) struct Exits {
    /// Oldest first. Counting by the second limits the memory, however many processes exit.
    seconds: VecDeque<Second>,
    /// The ignored exit codes since the last 0.
    in_a_row: u32,
    last_failure: Option<Outcome>,
    /// Whether a poll has reached the queue. An outage that is found before that may have lasted from the start.
    pub(super) was_polled: bool,
    /// The latest outage of the queue on each server.
    outages: HashMap<String, Outage>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Outage {
    Lasting,
    Ended(Instant),
}

/// The exits within one second, of the processes for one server.
#[derive(Debug)]
struct Second {
    start: Instant,
    server: String,
    exits: u32,
    failures: u32,
}

impl Exits {
    /// Records whether a server and its queue can be used. The failures just before an outage belong to it.
    pub(super) fn set_outage(&mut self, server: &str, is_in_outage: bool, now: Instant) {
        if (self.outages.get(server) == Some(&Outage::Lasting)) == is_in_outage {
            return;
        }
        if !is_in_outage {
            self.outages.insert(server.to_owned(), Outage::Ended(now));
            return;
        }

        self.outages.insert(server.to_owned(), Outage::Lasting);
        for second in self.seconds.iter_mut().filter(|second| second.server == server) {
            if !self.was_polled || now < second.start + BEFORE_OUTAGE {
                let failures = std::mem::take(&mut second.failures);
                second.exits -= failures;
                self.in_a_row = self.in_a_row.saturating_sub(failures);
            }
        }
        self.seconds.retain(|second| second.exits > 0);
    }

    pub(super) fn record(&mut self, exit: Exit<'_>, now: Instant) {
        let has_failed = !exit.was_asked && WorkerEnd::is_failure(exit.worker, exit.outcome);
        if has_failed && self.is_due_to_outage(exit, now) {
            return;
        }

        if has_failed {
            self.last_failure = Some(exit.outcome);
            self.in_a_row = self.in_a_row.saturating_add(u32::from(exit.is_ignored));
        } else if exit.outcome == Outcome::Code(0) {
            self.in_a_row = 0;
        }

        // Each entry has at least one exit, so these old ones are enough to widen the window.
        let old = self.seconds.partition_point(|second| second.start + WINDOW <= now);
        self.seconds.drain(..old.saturating_sub(ENOUGH_EXITS as usize));

        let failures = u32::from(has_failed);
        let mut current =
            self.seconds.iter_mut().rev().take_while(|it| now < it.start + Duration::from_secs(1));
        match current.find(|second| second.server == exit.server) {
            Some(second) => {
                second.exits += 1;
                second.failures += failures;
            }
            None => self.seconds.push_back(Second {
                start: now,
                server: exit.server.to_owned(),
                exits: 1,
                failures,
            }),
        }
    }

    fn is_due_to_outage(&self, exit: Exit<'_>, now: Instant) -> bool {
        match self.outages.get(exit.server) {
            Some(Outage::Lasting) => true,
            Some(&Outage::Ended(end)) => now < end + AFTER_OUTAGE && exit.started.is_some_and(|at| at < end),
            None => false,
        }
    }

    /// Why the failures deserve a warning, if they do. `is_legacy` says whether exit codes are still ignored.
    pub(super) fn failing(&self, is_legacy: bool, now: Instant) -> Option<Failing> {
        let last = self.last_failure?;
        if is_legacy && self.in_a_row >= CODES_IN_A_ROW {
            return Some(Failing::InARow { count: self.in_a_row, last });
        }

        let (failures, exits) = self.count_in_window(now);
        let is_often = failures > TOLERATED_FAILURES && failures * EXITS_PER_FAILURE >= exits;
        is_often.then_some(Failing::Often { failures, exits, last })
    }

    /// Returns the number of failures and of all exits. The window widens only if it has a failure.
    fn count_in_window(&self, now: Instant) -> (u32, u32) {
        let mut failures = 0;
        let mut exits = 0;
        // The latest failures may yet turn out to belong to an outage.
        for second in self.seconds.iter().rev().filter(|second| second.start + BEFORE_OUTAGE <= now) {
            let counted = match now - second.start {
                age if age < WINDOW => second.exits,
                age if age < WIDEST_WINDOW && failures > 0 => {
                    second.exits.min(ENOUGH_EXITS.saturating_sub(exits))
                }
                _ => break,
            };
            exits += counted;
            // The order within a second is not known, so a part of it has as few failures as possible.
            failures += second.failures.saturating_sub(second.exits - counted);
        }
        (failures, exits)
    }
}

#[cfg(test)]
mod tests {
    use super::{Exit, Exits, Failing, Outcome};
    use std::time::{Duration, Instant};

    const SECOND: Duration = Duration::from_secs(1);
    const CRASH: Exit<'_> = Exit {
        outcome: Outcome::Signal(11),
        worker: None,
        was_asked: false,
        is_ignored: false,
        started: None,
        server: "a",
    };
    const SUCCESS: Exit<'_> = Exit { outcome: Outcome::Code(0), ..CRASH };

    fn record(exits: &mut Exits, times: u32, exit: Exit<'_>, now: Instant) {
        (0..times).for_each(|_| exits.record(exit, now));
    }

    #[test]
    fn more_than_five_failures_in_ten_minutes_warn_if_they_are_a_tenth_of_all_exits() {
        for (failures, successes_after_each, warns) in
            [(5, 0, false), (6, 1, true), (6, 9, true), (6, 10, false)]
        {
            let (mut exits, start) = (Exits::default(), Instant::now());
            for minute in 0..failures {
                exits.record(CRASH, start + minute * 60 * SECOND);
                record(&mut exits, successes_after_each, SUCCESS, start + minute * 60 * SECOND);
            }
            let all = failures * (1 + successes_after_each);
            let expected = warns.then_some(Failing::Often { failures, exits: all, last: CRASH.outcome });
            assert_eq!(exits.failing(false, start + 599 * SECOND), expected);
            assert_eq!(exits.failing(false, start + 900 * SECOND), None);
        }
    }

    #[test]
    fn a_requested_or_unknown_exit_is_no_failure() {
        let (mut exits, now) = (Exits::default(), Instant::now());
        record(&mut exits, 8, Exit { was_asked: true, ..CRASH }, now);
        record(&mut exits, 8, Exit { outcome: Outcome::Unknown, ..CRASH }, now);
        assert_eq!(exits.failing(false, now + 10 * SECOND), None);
    }

    #[test]
    fn an_outage_that_the_first_poll_finds_explains_all_earlier_failures() {
        let (mut exits, start) = (Exits::default(), Instant::now());
        record(&mut exits, 8, CRASH, start);
        exits.set_outage("a", true, start + 20 * SECOND);
        assert_eq!(exits.failing(false, start + 30 * SECOND), None);
    }

    #[test]
    fn the_failures_of_an_outage_do_not_count_even_if_they_come_just_before_or_after_it() {
        let (mut exits, start) = (Exits { was_polled: true, ..Exits::default() }, Instant::now());
        let at = |seconds: u32| start + seconds * SECOND;
        record(&mut exits, 5, CRASH, at(0));
        record(&mut exits, 8, CRASH, at(10));
        assert_eq!(exits.failing(false, at(11)), None);

        exits.set_outage("a", true, at(11));
        record(&mut exits, 8, CRASH, at(20));
        exits.set_outage("a", false, at(30));
        record(&mut exits, 8, Exit { started: Some(at(25)), ..CRASH }, at(45));
        assert_eq!(exits.failing(false, at(50)), None);

        exits.record(Exit { started: Some(at(50)), ..CRASH }, at(51));
        assert_eq!(
            exits.failing(false, at(60)),
            Some(Failing::Often { failures: 6, exits: 6, last: CRASH.outcome })
        );
    }

    #[test]
    fn on_a_quiet_queue_failures_count_for_a_day_while_the_latest_is_recent() {
        for (minutes_apart, successes, warns) in
            [(3, 1, true), (240, 1, true), (300, 1, false), (30, 8, true), (30, 9, false)]
        {
            let (mut exits, mut now) = (Exits::default(), Instant::now());
            for _ in 0..60 {
                now += minutes_apart * 60 * SECOND;
                record(&mut exits, successes, SUCCESS, now - SECOND);
                exits.record(CRASH, now);
            }
            assert_eq!(
                exits.failing(false, now + 599 * SECOND).is_some(),
                warns,
                "{minutes_apart}, {successes}"
            );
            assert_eq!(exits.failing(false, now + 600 * SECOND), None);
        }
    }

    #[test]
    fn an_earlier_burst_of_successes_hides_no_failures() {
        let (mut exits, start) = (Exits::default(), Instant::now());
        record(&mut exits, 500, SUCCESS, start);
        record(&mut exits, 6, CRASH, start + 700 * SECOND);
        let expected = Failing::Often { failures: 6, exits: 50, last: CRASH.outcome };
        assert_eq!(exits.failing(false, start + 710 * SECOND), Some(expected));
    }
}
