//! Several launched workers share a backlog, which is old or fresh, through outages, bad messages, slow rollbacks and
//! crashes. Each run checks:
//!
//! 1. Every message is stored once or is a dead letter, and each dialog keeps its order.
//! 2. A good message becomes a dead letter only in an outage.
//!
//! The tests with a fixed plan check the figures of "A launched worker" in `docs/reference/outages.md`.

mod plan;
mod run;

use std::collections::BTreeMap;
use std::time::Duration;

use super::jobs::simulate;
use super::runtime::on_virtual_time;
use plan::{OLD, Outage, Plan, Trouble};
use run::{Outcome, play};

const SECOND: Duration = Duration::from_secs(1);

fn good_dead_letters(plan: &Plan, outcome: &Outcome) -> usize {
    outcome.dead.iter().filter(|number| plan.is_good(**number)).count()
}

fn violations(plan: &Plan, outcome: &Outcome) -> Vec<String> {
    let mut found = Vec::new();
    for number in 0..plan.messages {
        let copies = outcome.stored.iter().chain(&outcome.dead).filter(|each| **each == number).count();
        if copies != 1 {
            found.push(format!("message {number} is in {copies} places"));
        }
    }

    let mut latest = BTreeMap::new();
    for &number in &outcome.stored {
        if let Some(later) = latest.insert(number % plan.dialogs, number).filter(|it| *it > number) {
            found.push(format!("message {later} overtook message {number}"));
        }
    }

    if plan.outage.is_none() && good_dead_letters(plan, outcome) > 0 {
        found.push(format!("the dead letters {:?} include good messages", outcome.dead));
    }
    found.into_iter().map(|violation| format!("{violation} in {plan:?}")).collect()
}

fn play_seeds(seeds: std::ops::Range<u64>) {
    simulate(seeds, &["launched workers"], async |seed, _, server| {
        let plan = Plan::from_seed(seed);
        violations(&plan, &play(&plan, seed, server).await)
    });
}

#[test]
fn launched_workers_account_for_every_message() {
    play_seeds(0..2);
}

#[test]
#[ignore = "slow, portable"]
fn more_seeds_account_for_every_message() {
    play_seeds(2..8);
}

#[test]
#[ignore = "slow"]
fn further_seeds_account_for_every_message() {
    play_seeds(8..60);
}

/// Plays a fixed plan, and returns its good dead letters and the time of its last success.
fn measure(plan: &Plan, seed: u64) -> (usize, Duration) {
    let outcome = on_virtual_time(seed, async |server| play(plan, seed, server).await);
    assert_eq!(violations(plan, &outcome), [""; 0]);

    let lost = good_dead_letters(plan, &outcome);
    println!(
        "{} processes, {} dialogs: {lost} good dead letters, done after {:?}",
        plan.processes, plan.dialogs, outcome.last_success
    );
    (lost, outcome.last_success)
}

/// The outage begins after each process has had a success.
fn outage_under_an_old_backlog(processes: usize, messages: usize) -> Plan {
    let outage = Outage { from: 2 * SECOND, length: 30 * SECOND, percent: 100 };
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
