//! The whole activator and its launched workers, on virtual time. The workers are tasks, but the polls, the scaling, the
//! journal and the reports are the real ones. Signals and permissions are left to `tools/disturb`.
//!
//! `draw` turns a seed into a `plan`. `run` plays it with `activators` and `workers`, and `checks` judges it:
//!
//! 1. Every message is stored once or is a dead letter, each dialog keeps its order, and no activator exceeds `max`.
//! 2. A good message becomes a dead letter only in an outage, even if it shares a process with 20 crashing ones. A
//!    requeue then gets it stored. A message that hangs becomes a dead letter through `timeout` or `hang.end`.
//! 3. With at most five crashing messages in a row, no outage and no hang, no good message waits three minutes. After a
//!    longer run of them, messages may be left at the end. Five bad messages that hold up every dialog count as an outage.
//!    Behind a bad message, the three minutes begin when that message is old.
//! 4. An outage of 16 busy dialogs is warned within two minutes. From the fourth crash of a broken release, a warning
//!    lasts while messages wait, on any number of dialogs.
//! 5. Two minutes after all is well, no warning that blocks work remains, unless the worker is resident. After a job
//!    that hangs, that may take `backoff.reset_after`.
//! 6. A healthy run raises no warning, and only a handler that hangs raises `handler-hangs`.
//! 7. Unless a process has crashed, the activators have counted exactly the handled messages and the failed attempts.
//! 8. They have counted exactly the processes that crashed, even if a script hides the exit code. A program that outlives
//!    its worker has not failed, and neither has a busy worker under `timeout`.
//! 9. An ordered message crashes or hangs at most four times, or three under a policy of the user's own, and is not
//!    discarded for that.
//! 10. No handler is called during a pause, or before the end of a delay that it has asked for.
//! 11. A dead letter that the server rejects holds up only its dialog, and is warned.
//! 12. A lower `max` and a new command reach busy workers, and even a broken command does not stop the queue.
//! 13. Letters that are requeued during a pause stay ahead of the waiting messages of their dialogs.
//!
//! The tests with a fixed plan check the rules of "A launched worker" in `docs/reference/outages.md`.

mod activators;
mod checks;
mod draw;
mod plan;
mod run;
mod workers;

use std::ops::Range;
use std::time::Duration;

use super::jobs::simulate;
use super::runtime::on_virtual_time;
use checks::{good_dead_letters, longest_wait, violations};
use draw::{FIRST_ROUND, FIRST_ROUND_OF_CHANGES, plan_of, plan_with_change};
use plan::{OLD, Outage, Plan, SECOND, Symptom, Trouble};
use run::{Outcome, play};

/// The first round of the stories, and two plans that are all random. Several tests share them, and so run in parallel.
const DEFAULT_SEEDS: u64 = FIRST_ROUND + 2;

fn play_seeds(seeds: Range<u64>) {
    play_drawn(plan_of, seeds);
}

fn play_drawn(draw: fn(u64) -> Plan, seeds: Range<u64>) {
    simulate(seeds, &["launched workers"], async |seed, _, server| {
        let plan = draw(seed);
        let outcome = play(&plan, seed, server).await;
        println!("seed {seed}: {}", describe(&plan, &outcome));
        violations(&plan, &outcome)
    });
}

#[test]
fn activators_and_their_workers_lose_no_message_and_warn_truly() {
    play_seeds(0..6);
}

#[test]
fn outages_lose_no_message_and_are_warned() {
    play_seeds(6..12);
}

#[test]
fn neither_an_idle_worker_nor_another_reader_hides_the_cause_of_a_crash() {
    play_seeds(12..14);
}

#[test]
fn crashing_jobs_neither_spoil_nor_starve_good_ones() {
    play_seeds(14..16);
}

#[test]
fn only_a_handler_that_hangs_is_stopped_and_uses_attempts() {
    play_seeds(16..20);
}

#[test]
fn a_process_is_judged_by_the_report_of_its_worker() {
    play_seeds(20..24);
}

#[test]
fn a_pause_lets_workers_finish_and_stops_them() {
    play_seeds(24..26);
}

#[test]
fn a_rejected_dead_letter_holds_up_only_its_dialog() {
    play_seeds(26..28);
}

#[test]
fn crashes_count_under_any_policy_and_a_delay_binds_all_processes() {
    play_seeds(28..30);
}

#[test]
fn uncounted_attempts_add_at_most_one_crash_and_keep_their_delays() {
    play_seeds(30..FIRST_ROUND);
}

#[test]
fn random_plans_lose_no_message_and_warn_truly() {
    play_seeds(FIRST_ROUND..DEFAULT_SEEDS);
}

#[test]
#[ignore = "slow"]
fn further_seeds_lose_no_message_and_warn_truly() {
    play_seeds(DEFAULT_SEEDS..DEFAULT_SEEDS + 500);
}

#[test]
fn deliberate_changes_apply_and_keep_the_order() {
    play_drawn(plan_with_change, 0..FIRST_ROUND_OF_CHANGES);
}

#[test]
#[ignore = "slow"]
fn further_seeds_of_deliberate_changes_apply_and_keep_the_order() {
    play_drawn(plan_with_change, FIRST_ROUND_OF_CHANGES..FIRST_ROUND_OF_CHANGES + 80);
}

fn play_fixed(plan: &Plan, seed: u64) -> Outcome {
    let outcome = on_virtual_time(seed, async |server| play(plan, seed, server).await);
    println!("{}", describe(plan, &outcome));
    outcome
}

fn play_checked(plan: &Plan, seed: u64) -> Outcome {
    let outcome = play_fixed(plan, seed);
    assert_eq!(violations(plan, &outcome), [""; 0]);
    outcome
}

fn describe(plan: &Plan, outcome: &Outcome) -> String {
    let alarms =
        outcome.alarms.iter().map(|alarm| format!("{} {:?}..{:?}", alarm.id, alarm.from, alarm.until));
    format!(
        "{} launches, {} good dead letters, longest wait {:.0?}, warnings [{}]",
        outcome.facts.launches,
        good_dead_letters(plan, outcome),
        longest_wait(plan, outcome),
        alarms.collect::<Vec<_>>().join(", ")
    )
}

/// Plays a backlog, and returns its good dead letters and the time of its last success.
fn measure(plan: &Plan, seed: u64) -> (usize, Duration) {
    let outcome = play_checked(plan, seed);
    (good_dead_letters(plan, &outcome), longest_wait(plan, &outcome))
}

#[test]
#[ignore = "slow, portable"]
fn a_seed_replays_the_same_run() {
    let plan = Plan { activators: 2, ..crashing_in_a_row(2, 16) };
    assert_eq!(play_fixed(&plan, 1), play_fixed(&plan, 1));
}

/// The outage begins after each process has had a success.
fn outage_under_an_old_backlog(processes: usize, messages: usize) -> Plan {
    let outage = Outage { symptom: Symptom::Error, from: 2 * SECOND, length: 30 * SECOND, percent: 100 };
    Plan { outage: Some(outage), ..Plan::backlog(processes, messages, 2 * OLD) }
}

#[test]
fn a_short_outage_under_an_old_backlog_makes_no_dead_letter() {
    assert_eq!(measure(&outage_under_an_old_backlog(4, 112), 4).0, 0);
}

#[test]
#[ignore = "slow, portable"]
fn more_processes_make_no_dead_letter_either() {
    let lost =
        [8, 16].map(|processes| measure(&outage_under_an_old_backlog(processes, 160), processes as u64).0);
    assert_eq!(lost, [0, 0]);
}

#[test]
#[ignore = "slow, portable"]
fn the_same_outage_costs_a_few_messages_if_few_dialogs_wait() {
    let lost = [1, 4]
        .map(|dialogs| measure(&Plan { dialogs, ..outage_under_an_old_backlog(4, 48) }, dialogs as u64).0);
    assert!(lost[0] <= 6 && lost[1] <= 4, "{lost:?}");
}

#[test]
#[ignore = "slow, portable"]
fn scattered_bad_messages_delay_an_old_backlog_by_seconds_and_a_fresh_one_until_it_is_old() {
    // The last bad messages have no success after them, so they look like an outage.
    let troubles: Vec<_> = (3..160).step_by(10).map(|number| (number, Trouble::Bad)).collect();
    let times = [(SECOND, 1), (2 * OLD, 2)].map(|(age, seed)| {
        measure(&Plan { troubles: troubles.clone(), ..Plan::backlog(4, 160, age) }, seed).1
    });
    assert!(times[0] < OLD + 20 * SECOND && times[1] < 60 * SECOND, "{times:?}");
}

fn crashing_in_a_row(count: usize, dialogs: usize) -> Plan {
    let troubles = (10..10 + count).map(|number| (number, Trouble::AlwaysCrashes)).collect();
    Plan { dialogs, troubles, ..Plan::traffic(60) }
}

#[test]
#[ignore = "slow, portable"]
fn five_crashing_messages_in_a_row_delay_good_ones_by_under_a_minute_and_a_half() {
    for dialogs in [16, 1] {
        let (_, wait) = measure(&crashing_in_a_row(5, dialogs), dialogs as u64);
        assert!(wait < 90 * SECOND, "{wait:?} on {dialogs} dialogs");
    }
}

#[test]
#[ignore = "slow, portable"]
fn a_release_that_crashes_on_everything_makes_few_dead_letters() {
    let outage = Outage { symptom: Symptom::Crash, from: Duration::ZERO, length: 300 * SECOND, percent: 100 };
    let plan = Plan { outage: Some(outage), backlog: 60, ..Plan::traffic(0) };

    let (lost, _) = measure(&plan, 1);
    assert!(lost <= 15, "{lost}");
}

#[test]
#[ignore = "slow, portable"]
fn an_announced_outage_of_four_dialogs_is_warned_only_as_a_stall_and_is_no_hang() {
    let symptom = Symptom::RetryAfter(30 * SECOND);
    let outage = Outage { symptom, from: Duration::ZERO, length: 750 * SECOND, percent: 100 };
    let plan = Plan { dialogs: 4, outage: Some(outage), ..Plan::traffic(8) };

    let alarms = play_checked(&plan, 1).alarms;
    assert_eq!(alarms.iter().map(|alarm| &alarm.id).collect::<Vec<_>>(), ["delivery-stalled"]);
}
