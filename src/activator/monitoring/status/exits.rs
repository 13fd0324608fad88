//! The recent exits of an application's processes, and whether their failures deserve a warning. Pure: the time is passed
//! in.

use crate::activator::launch::Outcome;
use std::collections::VecDeque;
use std::time::{Duration, Instant};

/// The time within which failures are counted.
const WINDOW: Duration = Duration::from_secs(600);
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
pub(super) struct Exit {
    pub(super) outcome: Outcome,
    /// Whether the activator had asked for it.
    pub(super) was_asked: bool,
    /// Whether it is a legacy handler's exit code, which starts no backoff.
    pub(super) is_ignored: bool,
    pub(super) started: Option<Instant>,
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
    is_in_outage: bool,
    outage_ended: Option<Instant>,
}

#[derive(Debug)]
struct Second {
    start: Instant,
    exits: u32,
    failures: u32,
}

impl Exits {
    /// Records whether the server and the queue can be used. The failures just before an outage belong to it.
    pub(super) fn set_outage(&mut self, is_in_outage: bool, now: Instant) {
        if std::mem::replace(&mut self.is_in_outage, is_in_outage) == is_in_outage {
            return;
        }
        if !is_in_outage {
            self.outage_ended = Some(now);
            return;
        }

        let was_polled = self.was_polled;
        for second in
            self.seconds.iter_mut().filter(|second| !was_polled || now < second.start + BEFORE_OUTAGE)
        {
            let failures = std::mem::take(&mut second.failures);
            second.exits -= failures;
            self.in_a_row = self.in_a_row.saturating_sub(failures);
        }
    }

    pub(super) fn record(&mut self, exit: Exit, now: Instant) {
        let has_failed = !exit.was_asked && !matches!(exit.outcome, Outcome::Code(0) | Outcome::Unknown);
        let was_running = |end: Instant| now < end + AFTER_OUTAGE && exit.started.is_some_and(|at| at < end);
        if has_failed && (self.is_in_outage || self.outage_ended.is_some_and(was_running)) {
            return;
        }

        if has_failed {
            self.last_failure = Some(exit.outcome);
            self.in_a_row = self.in_a_row.saturating_add(u32::from(exit.is_ignored));
        } else if exit.outcome == Outcome::Code(0) {
            self.in_a_row = 0;
        }

        while self.seconds.front().is_some_and(|second| second.start + WINDOW <= now) {
            self.seconds.pop_front();
        }
        match self.seconds.back_mut().filter(|second| now < second.start + Duration::from_secs(1)) {
            Some(second) => {
                (second.exits, second.failures) = (second.exits + 1, second.failures + u32::from(has_failed))
            }
            None => self.seconds.push_back(Second { start: now, exits: 1, failures: u32::from(has_failed) }),
        }
    }

    /// Why the failures deserve a warning, if they do. `is_legacy` says whether exit codes are still ignored.
    pub(super) fn failing(&self, is_legacy: bool, now: Instant) -> Option<Failing> {
        let last = self.last_failure?;
        if is_legacy && self.in_a_row >= CODES_IN_A_ROW {
            return Some(Failing::InARow { count: self.in_a_row, last });
        }

        // The latest failures may yet turn out to belong to an outage.
        let counts = |second: &&Second| second.start + BEFORE_OUTAGE <= now && now < second.start + WINDOW;
        let add = |(failures, exits): (u32, u32), second: &Second| {
            (failures + second.failures, exits + second.exits)
        };
        let (failures, exits) = self.seconds.iter().filter(counts).fold((0, 0), add);
        let is_often = failures > TOLERATED_FAILURES && failures * EXITS_PER_FAILURE >= exits;
        is_often.then_some(Failing::Often { failures, exits, last })
    }
}

#[cfg(test)]
mod tests {
    use super::{Exit, Exits, Failing, Outcome};
    use std::time::{Duration, Instant};

    const SECOND: Duration = Duration::from_secs(1);
    const CRASH: Exit =
        Exit { outcome: Outcome::Signal(11), was_asked: false, is_ignored: false, started: None };
    const SUCCESS: Exit = Exit { outcome: Outcome::Code(0), ..CRASH };

    fn record(exits: &mut Exits, times: u32, exit: Exit, now: Instant) {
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
            assert_eq!(exits.failing(false, start + 600 * SECOND), None);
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
        exits.set_outage(true, start + 20 * SECOND);
        assert_eq!(exits.failing(false, start + 30 * SECOND), None);
    }

    #[test]
    fn the_failures_of_an_outage_do_not_count_even_if_they_come_just_before_or_after_it() {
        let (mut exits, start) = (Exits { was_polled: true, ..Exits::default() }, Instant::now());
        let at = |seconds: u32| start + seconds * SECOND;
        record(&mut exits, 5, CRASH, at(0));
        record(&mut exits, 8, CRASH, at(10));
        assert_eq!(exits.failing(false, at(11)), None);

        exits.set_outage(true, at(11));
        record(&mut exits, 8, CRASH, at(20));
        exits.set_outage(false, at(30));
        record(&mut exits, 8, Exit { started: Some(at(25)), ..CRASH }, at(45));
        assert_eq!(exits.failing(false, at(50)), None);

        exits.record(Exit { started: Some(at(50)), ..CRASH }, at(51));
        assert_eq!(
            exits.failing(false, at(60)),
            Some(Failing::Often { failures: 6, exits: 6, last: CRASH.outcome })
        );
    }
}
