//! Judges a run. Each check returns its violations.

use std::collections::BTreeMap;
use std::time::Duration;

use super::plan::{CHANGED_AT, CORRECTED_AT, Change, Command, Outage, Pause, Plan, SECOND, Symptom, Trouble};
use super::run::Outcome;
use super::workers::{Call, Crash};

const LONGEST_WAIT: Duration = Duration::from_secs(180);
const WARNED_WITHIN: Duration = Duration::from_secs(120);
/// One message explains fewer crashes than this.
const CRASHES_OF_A_RELEASE: usize = 4;
/// An ordered message may crash or hang this often, and once more if an attempt goes uncounted.
const MOST_CRASHES: u32 = 3;
/// A commit and the RECEIVE that goes with it take less than this.
const COMMIT_TIME: Duration = Duration::from_millis(100);
/// A worker notices a pause within this time.
const PAUSE_NOTICED: Duration = Duration::from_millis(1_100);
/// A reload has had its effect after this time, if a message takes two seconds.
const CHANGE_APPLIED: Duration = Duration::from_secs(16);
/// Under a backlog of such messages, the time between two calls is shorter than this.
const BETWEEN_CALLS: Duration = Duration::from_secs(5);

type Check = fn(&Plan, &Outcome) -> Vec<String>;

const CHECKS: [Check; 19] = [
    every_message_is_in_one_place,
    every_message_is_finished,
    dialogs_keep_their_order,
    only_an_outage_makes_good_dead_letters,
    processes_stay_within_max_and_do_not_fail,
    good_messages_do_not_wait_long,
    an_outage_is_warned,
    a_crashing_release_is_warned_while_messages_wait,
    warnings_end_when_all_is_well,
    a_healthy_run_raises_no_warning,
    no_worker_is_wrongly_said_to_hang,
    the_activators_count_every_outcome,
    the_activators_count_exactly_the_failed_runs,
    crashes_and_hangs_are_bounded,
    a_pause_starts_no_call_and_repeats_none,
    a_rejected_dead_letter_is_warned,
    no_call_comes_before_its_delay_is_over,
    a_change_reaches_busy_workers,
    a_change_does_not_stop_the_queue,
];

pub(super) fn violations(plan: &Plan, outcome: &Outcome) -> Vec<String> {
    let found = CHECKS.iter().flat_map(|check| check(plan, outcome));
    found.map(|violation| format!("{violation} in {plan:?}")).collect()
}

/// Includes those that were requeued.
pub(super) fn good_dead_letters(plan: &Plan, outcome: &Outcome) -> usize {
    outcome.dead.iter().chain(&outcome.requeued).filter(|number| plan.is_good(**number)).count()
}

/// The longest time from the arrival of a good message to its success, unless a rejected dead letter holds it up.
pub(super) fn longest_wait(plan: &Plan, outcome: &Outcome) -> Duration {
    longest_wait_since(Plan::arrival, plan, outcome)
}

fn longest_wait_since(start: fn(&Plan, usize) -> Duration, plan: &Plan, outcome: &Outcome) -> Duration {
    let successes = outcome.facts.successes.iter().filter(|(number, _)| !plan.is_behind_rejection(**number));
    let waits = successes.map(|(number, at)| at.saturating_sub(start(plan, *number)));
    waits.max().unwrap_or_default()
}

/// How long after the start of the outage an activator first said that work is blocked.
fn time_to_warning(outage: Outage, outcome: &Outcome) -> Option<Duration> {
    let blocking = outcome.alarms.iter().filter(|alarm| alarm.blocks_work);
    blocking.filter_map(|alarm| alarm.from.checked_sub(outage.from)).min()
}

fn every_message_is_in_one_place(plan: &Plan, outcome: &Outcome) -> Vec<String> {
    let misplaced = |number| {
        let places = outcome.stored.iter().chain(&outcome.dead).chain(&outcome.left);
        let copies = places.filter(|each| **each == number).count();
        (copies != 1).then(|| format!("message {number} is in {copies} places"))
    };
    (0..plan.messages()).filter_map(misplaced).collect()
}

/// A requeued message must be stored. A long run of crashing messages can stop the queue for longer than a run lasts.
fn every_message_is_finished(plan: &Plan, outcome: &Outcome) -> Vec<String> {
    if plan.has_long_run_of_crashes() {
        return Vec::new();
    }

    let unstored = outcome.requeued.iter().filter(|number| !outcome.stored.contains(number));
    outcome.left.iter().chain(unstored).map(|number| format!("message {number} is not finished")).collect()
}

/// A requeued message has been overtaken, unless no later one has succeeded before the requeue.
fn dialogs_keep_their_order(plan: &Plan, outcome: &Outcome) -> Vec<String> {
    if plan.jobs.is_some() {
        return Vec::new();
    }

    let mut latest = BTreeMap::new();
    let overtaken = |&number: &usize| {
        let later = latest.insert(number % plan.dialogs, number).filter(|before| *before > number)?;
        Some(format!("message {later} overtook message {number}"))
    };
    let keeps_its_place =
        |number: &&usize| plan.requeues_during_pause() || !outcome.requeued.contains(number);
    outcome.stored.iter().filter(keeps_its_place).filter_map(overtaken).collect()
}

/// Not even that does, if the handler announces it, if no handler is called, or if jobs fail with errors.
fn only_an_outage_makes_good_dead_letters(plan: &Plan, outcome: &Outcome) -> Vec<String> {
    let is_excused = plan.outage.is_some_and(|outage| match outage.symptom {
        Symptom::Error | Symptom::LostTransaction => plan.jobs.is_none(),
        Symptom::Crash | Symptom::Rejects => true,
        Symptom::RetryAfter(_) | Symptom::UncountedAttempts | Symptom::FailedStart => false,
    });
    if is_excused || good_dead_letters(plan, outcome) == 0 {
        return Vec::new();
    }
    vec![format!("the dead letters {:?} and {:?} include good messages", outcome.dead, outcome.requeued)]
}

fn processes_stay_within_max_and_do_not_fail(plan: &Plan, outcome: &Outcome) -> Vec<String> {
    let excesses = outcome.facts.peaks.iter().filter(|(_, peak)| **peak > plan.settings.max);
    let excesses = excesses.map(|(activator, peak)| format!("activator {activator} ran {peak} processes"));
    let errors = outcome.facts.errors.iter().map(|error| format!("a worker stopped with the error {error}"));
    excesses.chain(errors).collect()
}

/// A hanging message holds up others for as long as the application's limits allow.
fn good_messages_do_not_wait_long(plan: &Plan, outcome: &Outcome) -> Vec<String> {
    let wait = longest_wait_since(Plan::start_of_wait, plan, outcome);
    let has_outage = plan.outage.is_some() || plan.resembles_outage();
    let is_excused = has_outage || plan.has_long_run_of_crashes() || plan.has_hangs();
    if is_excused || wait < LONGEST_WAIT {
        return Vec::new();
    }
    vec![format!("a good message waited for {wait:.0?}")]
}

fn an_outage_is_warned(plan: &Plan, outcome: &Outcome) -> Vec<String> {
    let Some(outage) = plan.outage.filter(|outage| needs_warning(plan, *outage)) else { return Vec::new() };
    match time_to_warning(outage, outcome) {
        Some(time) if time <= WARNED_WITHIN => Vec::new(),
        time => vec![format!("the outage was warned after {time:?}")],
    }
}

/// Whether the outage is complete and long, and meets 16 busy dialogs.
fn needs_warning(plan: &Plan, outage: Outage) -> bool {
    let is_busy = plan.gap <= SECOND && plan.arrival(plan.messages() - 1) >= outage.from + 16 * plan.gap;
    // Jobs that are postponed have not failed, and a process that runs does not need the broken release.
    let is_unseen = match outage.symptom {
        Symptom::RetryAfter(_) => plan.jobs.is_some(),
        Symptom::FailedStart => !outage.from.is_zero(),
        _ => false,
    };
    plan.dialogs == 16 && is_busy && outage.percent == 100 && outage.length >= WARNED_WITHIN && !is_unseen
}

fn a_crashing_release_is_warned_while_messages_wait(plan: &Plan, outcome: &Outcome) -> Vec<String> {
    let Some(outage) = plan.outage else { return Vec::new() };
    if outage.symptom != Symptom::Crash {
        return Vec::new();
    }

    let first_gap = |crash: &Crash| {
        let later = outcome.samples.iter().skip_while(|sample| sample.at <= crash.at);
        let mut waiting = later.take_while(|sample| sample.has_waiting_message && sample.at < outage.end());
        let gap = waiting.find(|sample| !sample.is_warned)?;
        Some(format!("no warning was active at {:?}, after {crash:?}", gap.at))
    };
    crashes_of_a_release(&outcome.facts.crashes).into_iter().filter_map(first_gap).collect()
}

/// The crashes from the fourth in a row that one activator has seen. Processes that ran together count as one.
fn crashes_of_a_release(crashes: &[Crash]) -> Vec<&Crash> {
    let mut runs: BTreeMap<&str, Vec<&Crash>> = BTreeMap::new();
    let mut found = Vec::new();
    for crash in crashes {
        let run = runs.entry(&crash.activator).or_default();
        if crash.follows_success {
            run.clear();
        }
        if run.last().is_none_or(|last| last.at < crash.launched) {
            run.push(crash);
        }
        if run.len() >= CRASHES_OF_A_RELEASE {
            found.push(crash);
        }
    }
    found
}

/// A run ends two minutes after all is well.
fn warnings_end_when_all_is_well(plan: &Plan, outcome: &Outcome) -> Vec<String> {
    if plan.settings.is_resident || !outcome.left.is_empty() {
        return Vec::new();
    }

    let remaining = outcome.alarms.iter().filter(|alarm| alarm.blocks_work && alarm.until.is_none());
    remaining.map(|alarm| format!("{alarm:?} remains")).collect()
}

fn a_healthy_run_raises_no_warning(plan: &Plan, outcome: &Outcome) -> Vec<String> {
    // A much longer call holds its transaction for long enough to raise `receive-uncommitted`.
    let is_harmless = |trouble| match trouble {
        Trouble::Long(time) => time <= 20 * SECOND,
        other => other == Trouble::Postponed,
    };
    let is_broken = plan.outage.is_some() || plan.change == Some(Change::BrokenCommand);
    if is_broken || !plan.troubles.iter().all(|(_, trouble)| is_harmless(*trouble)) {
        return Vec::new();
    }
    outcome.alarms.iter().map(|alarm| format!("{alarm:?} was raised")).collect()
}

fn no_worker_is_wrongly_said_to_hang(plan: &Plan, outcome: &Outcome) -> Vec<String> {
    if plan.has_hangs() {
        return Vec::new();
    }

    let hangs = outcome.alarms.iter().filter(|alarm| alarm.id == "handler-hangs");
    hangs.map(|alarm| format!("{alarm:?} was raised")).collect()
}

/// A crash may lose the last counts of its process, but must not add any. A call that hangs returns no error.
fn the_activators_count_every_outcome(plan: &Plan, outcome: &Outcome) -> Vec<String> {
    let handled: u64 = outcome.counts.iter().map(|(handled, _)| handled).sum();
    let failed: u64 = outcome.counts.iter().map(|(_, failed)| failed).sum();
    let stored = outcome.stored.len() as u64;
    let failed_calls = outcome.facts.failed_calls;

    let is_right = if outcome.facts.crashes.is_empty() {
        handled == stored && (failed == failed_calls || plan.has_hangs())
    } else {
        handled <= stored
    };
    if is_right {
        return Vec::new();
    }
    vec![format!(
        "{handled} of {stored} handled messages and {failed} of {failed_calls} failed attempts were counted"
    )]
}

/// Neither a pause, nor a program that outlives its worker, nor a long run under `timeout` is a failure.
fn the_activators_count_exactly_the_failed_runs(plan: &Plan, outcome: &Outcome) -> Vec<String> {
    let failed = (outcome.facts.crashes.len() + outcome.facts.failed_starts) as u64;
    let is_right =
        if plan.has_hangs() { outcome.failed_runs >= failed } else { outcome.failed_runs == failed };
    if is_right {
        return Vec::new();
    }
    vec![format!("{} failed runs were counted instead of {failed}", outcome.failed_runs)]
}

fn calls_of(outcome: &Outcome, number: usize) -> u32 {
    outcome.facts.calls.iter().filter(|call| call.number == number).count() as u32
}

/// Whether a message may have come with the commit of its predecessor, under the default policy. A crash repeats the calls of
/// a whole batch, so their times prove nothing.
fn may_go_uncounted(plan: &Plan, outcome: &Outcome, number: usize) -> bool {
    let committed = number.checked_sub(plan.dialogs).and_then(|before| outcome.facts.successes.get(&before));
    let follows =
        |call: &Call| call.number == number && committed.is_some_and(|at| call.at < *at + COMMIT_TIME);
    plan.program.policy.is_none() && (plan.batch.is_some() || outcome.facts.calls.iter().any(follows))
}

/// Jobs have a limit of their own.
fn crashes_and_hangs_are_bounded(plan: &Plan, outcome: &Outcome) -> Vec<String> {
    if plan.jobs.is_some() {
        return Vec::new();
    }

    let most = |number| MOST_CRASHES + u32::from(may_go_uncounted(plan, outcome, number));
    let hanging = (0..plan.messages()).filter(|number| plan.trouble_of(*number) == Some(Trouble::Hangs));
    let hangs = hanging.map(|number| (number, calls_of(outcome, number)));
    let crashes = outcome.facts.crashes_by_message.clone().into_iter();

    let excesses = hangs.chain(crashes).filter(|(number, times)| *times > most(*number));
    excesses.map(|(number, times)| format!("message {number} has crashed or hung {times} times")).collect()
}

fn a_pause_starts_no_call_and_repeats_none(plan: &Plan, outcome: &Outcome) -> Vec<String> {
    let Some(Pause { from, until, .. }) = plan.pause else { return Vec::new() };
    let started = outcome.facts.calls.iter().filter(|call| (from + PAUSE_NOTICED..until).contains(&call.at));
    let started = started.map(|call| format!("{call:?} was made during the pause"));

    let expected = |number: &usize| 1 + u32::from(outcome.requeued.contains(number));
    let repeated = (0..plan.messages()).filter(|number| calls_of(outcome, *number) > expected(number));
    started.chain(repeated.map(|number| format!("message {number} was called again"))).collect()
}

/// A job shows its error in the log and in its row.
fn a_rejected_dead_letter_is_warned(plan: &Plan, outcome: &Outcome) -> Vec<String> {
    let is_warned = outcome.alarms.iter().any(|alarm| alarm.id == "cannot-receive");
    if plan.rejection.is_none() || plan.jobs.is_some() || is_warned {
        return Vec::new();
    }
    vec!["the rejected dead letter was not warned".to_owned()]
}

fn no_call_comes_before_its_delay_is_over(_plan: &Plan, outcome: &Outcome) -> Vec<String> {
    // The server rounds its times to milliseconds.
    let is_early = |call: &&Call| call.due.is_some_and(|due| call.at + Duration::from_millis(1) < due);
    outcome.facts.calls.iter().find(is_early).map(|call| format!("{call:?} was early")).into_iter().collect()
}

fn a_change_reaches_busy_workers(plan: &Plan, outcome: &Outcome) -> Vec<String> {
    let ignores_change = |call: &&Call| match plan.change {
        Some(Change::LowerMax(max)) => call.processes > max,
        Some(Change::GoodCommand) => call.command != Command::Good,
        Some(Change::BrokenCommand) | None => false,
    };

    let mut later = outcome.facts.calls.iter().filter(|call| call.at >= CHANGED_AT + CHANGE_APPLIED);
    later.find(ignores_change).map(|call| format!("{call:?} ignores the change")).into_iter().collect()
}

/// After a broken command, only the workers that ran before can go on.
fn a_change_does_not_stop_the_queue(plan: &Plan, outcome: &Outcome) -> Vec<String> {
    if plan.change.is_none() {
        return Vec::new();
    }

    let pairs = outcome.facts.calls.windows(2).filter(|pair| pair[0].at < CORRECTED_AT);
    let gaps = pairs.filter(|pair| pair[1].at >= pair[0].at + BETWEEN_CALLS);
    gaps.map(|pair| format!("no handler was called between {:?} and {:?}", pair[0].at, pair[1].at)).collect()
}
