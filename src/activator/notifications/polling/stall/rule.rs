//! Decides whether delivery has stalled. Pure: the time is passed in.

use crate::activator::config::Application;
use crate::activator::monitoring::status::{Activity, Attempt};
use crate::client::inspect::snapshot::Jobs;
use std::time::{Duration, Instant};

/// The time between two polls always counts up to this much.
const USUAL_GAP: Duration = Duration::from_secs(10);

/// What one poll shows.
pub(super) struct Observation<'a> {
    pub(super) own: &'a Activity,
    /// How long the first message has been due, wherever it waits. A message in flight is not visible.
    pub(super) due_for: Option<Duration>,
    /// Whether any replica has finished a message since the last poll.
    pub(super) has_progress: bool,
    /// Whether the queue has no message, not even one in flight.
    pub(super) is_queue_empty: bool,
    /// Whether a transaction may hold messages of the queue.
    pub(super) has_locked: bool,
}

#[derive(Debug, Default)]
pub(super) struct Stall {
    /// Since when messages have waited without any progress.
    since: Option<Instant>,
    polled_at: Option<Instant>,
    /// Whether a handler was at work at the last poll.
    was_working: bool,
    is_raised: bool,
}

impl Stall {
    pub(super) fn is_waiting(&self) -> bool {
        self.since.is_some()
    }

    /// Records a poll, and returns whether the warning is active. A further attempt does not end it.
    pub(super) fn observe(
        &mut self,
        app: &Application,
        after: Duration,
        seen: &Observation<'_>,
        now: Instant,
    ) -> bool {
        let may_be_in_flight = self.is_waiting() && (!seen.is_queue_empty || seen.own.jobs.running > 0);
        if seen.has_progress || is_paused(app, seen.own) || (seen.due_for.is_none() && !may_be_in_flight) {
            *self = Self::default();
            return false;
        }

        // Messages may have come and gone unseen while the server did not answer, so one gap cannot raise the warning.
        let gap = self.polled_at.replace(now).map_or(Duration::ZERO, |at| now.saturating_duration_since(at));
        self.since = self.since.map(|since| since + gap.saturating_sub(USUAL_GAP.max(after / 2)));

        let quiet_for = now.saturating_duration_since(*self.since.get_or_insert(now));
        let stalled_for = quiet_for.min(seen.due_for.unwrap_or_default());
        let overdue_for = stalled_for.checked_sub(after.saturating_add(rate_interval(app, seen.own)));
        let is_working = is_handler_working(app, seen, stalled_for, overdue_for.unwrap_or_default());
        // A handler that has just answered gets until the next poll for its commit or its next message.
        let was_working = std::mem::replace(&mut self.was_working, is_working);
        let has_just_answered = was_working && seen.own.may_hold_work && seen.own.attempts.is_empty();
        self.is_raised |= overdue_for.is_some() && !is_working && !has_just_answered;
        self.is_raised
    }
}

pub(super) fn is_paused(app: &Application, own: &Activity) -> bool {
    own.is_paused || job_settings(app, own).is_some_and(|jobs| jobs.paused_seconds.is_some())
}

/// An ordered feed ignores the settings of jobs. A handler that receives by itself may run jobs.
fn job_settings<'a>(app: &Application, own: &'a Activity) -> Option<&'a Jobs> {
    (app.kind.runs_jobs() || app.kind.feed().is_none()).then_some(&own.jobs)
}

/// The longest wait that an operator's rate can cause. A rate explains no more than that.
fn rate_interval(app: &Application, own: &Activity) -> Duration {
    let of_jobs = job_settings(app, own).and_then(|jobs| {
        Duration::from_secs(jobs.rate_seconds?.unsigned_abs().into())
            .checked_div(jobs.rate_count?.unsigned_abs())
    });
    of_jobs.max(app.rate.as_ref().map(|rate| rate.per)).unwrap_or_default()
}

/// Whether the messages wait for a handler that has not answered and is within its time.
fn is_handler_working(
    app: &Application,
    seen: &Observation<'_>,
    stalled_for: Duration,
    overdue_for: Duration,
) -> bool {
    let limit = app.kind.http().map(|http| http.timeout).or(app.timeout).or(app.hang.after);
    let is_in_time = |time: Duration| limit.is_none_or(|limit| time < limit);
    if seen.own.may_hold_work {
        // Attempts that began too late do not count, or a series of timeouts would count as work for ever.
        let is_working =
            |it: &Attempt| it.running_for >= overdue_for && is_in_time(it.silent_for.min(stalled_for));
        return seen.own.attempts.iter().any(is_working);
    }

    // A lease proves that its holder lives, and that replica judges its own handlers. A lock may be that of a lost session.
    let is_at_limit = |jobs: &Jobs| jobs.max_running.is_some_and(|max| jobs.running >= i64::from(max));
    job_settings(app, seen.own).is_some_and(is_at_limit) || (seen.has_locked && is_in_time(stalled_for))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::activator::config::AlertSettings;
    use crate::activator::supervisor::testing::config;

    const MINUTE: Duration = Duration::from_secs(60);
    const FEED: &str = "kind = \"feed\"";
    const JOBS: &str = "kind = \"feed\"\njobs = true";
    const SLOW: &str = "kind = \"feed\"\ntimeout = \"30m\"";

    /// The first and the last minute with a warning, in 100 minutes that begin with an hour's backlog.
    fn warned(
        keys: &str,
        own: impl Fn(u32) -> Activity,
        change: impl Fn(u32, &mut Observation<'_>),
    ) -> Option<(u32, u32)> {
        let (config, mut stall, start) = (config(&[keys]), Stall::default(), Instant::now());
        let after = AlertSettings::default().stalled_after.unwrap();
        let is_warned = |&minute: &u32| {
            let (own, due_for) = (own(minute), Some((60 + minute) * MINUTE));
            let mut seen = Observation {
                own: &own,
                due_for,
                has_progress: false,
                is_queue_empty: false,
                has_locked: false,
            };
            change(minute, &mut seen);
            stall.observe(&config.applications[0], after, &seen, start + minute * MINUTE)
        };
        let minutes: Vec<u32> = (0..=100).filter(is_warned).collect();
        Some((*minutes.first()?, *minutes.last()?))
    }

    fn begins(keys: &str, own: impl Fn(u32) -> Activity) -> Option<u32> {
        warned(keys, own, |_, _| {}).map(|(first, _)| first)
    }

    fn idle(_minute: u32) -> Activity {
        Activity::default()
    }

    fn busy(running: u32, silent: u32) -> Activity {
        let attempts = vec![Attempt { running_for: running * MINUTE, silent_for: silent * MINUTE }];
        Activity { attempts, may_hold_work: true, ..Activity::default() }
    }

    #[test]
    fn the_warning_begins_after_ten_minutes_and_ends_with_progress_or_with_the_last_message() {
        assert_eq!(warned(FEED, idle, |minute, seen| seen.has_progress = minute > 20), Some((10, 20)));
        let in_flight_then_gone = warned(FEED, idle, |minute, seen| {
            seen.due_for = seen.due_for.filter(|_| minute < 15);
            seen.is_queue_empty = minute > 30;
        });
        assert_eq!(in_flight_then_gone, Some((10, 30)));
    }

    #[test]
    fn an_outage_of_the_polls_counts_for_at_most_half_of_the_time() {
        let (config, mut stall, start) = (config(&[FEED]), Stall::default(), Instant::now());
        let own = Activity::default();
        let seen = Observation {
            own: &own,
            due_for: Some(60 * MINUTE),
            has_progress: false,
            is_queue_empty: false,
            has_locked: false,
        };
        let is_warned =
            |minute: u32| stall.observe(&config.applications[0], 10 * MINUTE, &seen, start + minute * MINUTE);
        assert_eq!([0, 30, 34, 35].map(is_warned), [false, false, false, true]);
    }

    #[test]
    fn a_slow_backlog_and_young_messages_raise_nothing() {
        assert_eq!(warned(FEED, idle, |minute, seen| seen.has_progress = minute % 9 == 8), None);
        assert_eq!(warned(FEED, idle, |_, seen| seen.due_for = Some(9 * MINUTE)), None);
    }

    #[test]
    fn a_handler_counts_as_working_within_its_timeout_or_else_until_it_hangs() {
        assert_eq!(begins(SLOW, |minute| busy(minute, minute)), Some(30));
        assert_eq!(begins(FEED, |minute| busy(minute, minute)), Some(10));
        assert_eq!(begins(FEED, |minute| busy(minute, 1)), None, "it keeps writing");
        assert_eq!(begins("hang = { after = \"20m\" }", |minute| busy(500 + minute, 500 + minute)), Some(20));
        assert_eq!(begins(SLOW, |minute| busy(minute % 4, minute % 4)), Some(12), "each attempt fails");
    }

    #[test]
    fn a_lock_is_tolerated_for_the_timeout_unless_its_handler_is_known_to_have_answered() {
        let answered = |_| Activity { may_hold_work: true, ..Activity::default() };
        assert_eq!(warned(SLOW, idle, |_, seen| seen.has_locked = true), Some((30, 100)));
        assert_eq!(
            begins(SLOW, |minute| if minute < 15 { busy(minute, 0) } else { answered(minute) }),
            Some(16)
        );
        assert_eq!(warned(SLOW, answered, |_, seen| seen.has_locked = true), Some((10, 100)));
    }

    #[test]
    fn a_pause_or_a_limit_explains_only_the_wait_that_it_causes() {
        let with =
            |keys, jobs: Jobs| begins(keys, |_| Activity { jobs: jobs.clone(), ..Activity::default() });
        assert_eq!(
            begins(FEED, |minute| Activity { is_paused: minute < 50, ..Activity::default() }),
            Some(60)
        );
        assert_eq!(with(JOBS, Jobs { paused_seconds: Some(1), ..Jobs::default() }), None);
        assert_eq!(with(FEED, Jobs { paused_seconds: Some(1), ..Jobs::default() }), Some(10));
        assert_eq!(
            with(JOBS, Jobs { rate_count: Some(2), rate_seconds: Some(3600), ..Jobs::default() }),
            Some(40)
        );
        assert_eq!(with(JOBS, Jobs { max_running: Some(2), running: 2, ..Jobs::default() }), None);
        assert_eq!(with(JOBS, Jobs { max_running: Some(2), running: 1, ..Jobs::default() }), Some(10));
    }
}
