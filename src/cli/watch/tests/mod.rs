//! A seeded simulation of migrations with concurrent writers and consumers, on virtual time.
//!
//! After each migration, each copy equals the table or the watch says that it is stale or has dead letters. After a
//! refresh and a requeue, each copy equals the table, however late the failed events arrive. A second refresh does nothing.
//! No write ever fails because of the watch.
//!
//! `SSBROKER_SIM_SEED` repeats a seed, after the earlier ones of its block. `SSBROKER_SIM_MINUTES` runs seeds for that long,
//! from `SSBROKER_SIM_FIRST_SEED`.

mod copy;
mod migrations;
mod triggers;
mod world;

use std::ops::Range;
use std::time::{Duration, UNIX_EPOCH};

use super::definition::Capture;
use crate::client::test_hooks::Simulation;
use copy::Rule;
use migrations::Migration;
use world::World;

const SEEDS: u64 = 200;
/// The seeds of the gate. They start with each kind of migration in each mode. The default tests run one block.
const IN_GATE: u64 = 60;
const _: () = assert!(2 * Migration::ALL.len() as u64 <= IN_GATE);
/// This many consecutive seeds share an emulator for each mode, because installing the scripts takes time.
const BLOCK: u64 = 20;
/// Virtual time starts on 1 January 2030.
const START: Duration = Duration::from_secs(1_893_456_000);

async fn simulate(world: &mut World, seed: u64) {
    let mut random = fastrand::Rng::with_seed(seed);
    // The first migration rotates with the seed, so that every kind runs.
    let first = Migration::ALL[usize::try_from(seed / 2).unwrap() % Migration::ALL.len()];
    let max_later = if seed < SEEDS { 1 } else { 3 };
    let later: Vec<Migration> =
        (0..random.usize(..=max_later)).map(|_| random.choice(Migration::ALL).unwrap()).collect();
    let is_planned = |migration| first == migration || later.contains(&migration);
    let has_text_key = seed.is_multiple_of(5) || is_planned(Migration::RespellKeys);
    world
        .begin(seed, has_text_key, seed.is_multiple_of(11) || is_planned(Migration::DropSubscriberForAWhile))
        .await;
    let mut was_stale = false;
    for (step, migration) in std::iter::once(first).chain(later.iter().copied()).enumerate() {
        world.note(format!("{migration:?}"));
        let writers = [random.fork(), random.fork()].map(|random| world.write_some(random));
        tokio::join!(futures_util::future::join_all(writers), async {
            tokio::time::sleep(Duration::from_millis(random.u64(..6))).await;
            migration.apply(world, &mut random).await;
        });
        world.settle().await;
        if random.bool() {
            requeue(world, &mut random).await;
        }
        let (is_stale, difference) = (world.is_stale().await, world.difference().await);
        let is_explained = difference.is_none() || is_stale || world.has_dead_letters().await;
        assert!(is_explained, "{}: healthy, but {difference:?}", world.history());
        assert!(
            !is_stale || was_stale || !migration.is_harmless() || world.has_deleted_after_rename().await,
            "{}: stale without a reason",
            world.history()
        );
        was_stale = is_stale;
        if step == later.len() || random.bool() {
            world.note("refresh".to_owned());
            migrations::restore_key(world).await;
            tokio::join!(world.write_some(random.fork()), async { world.refresh(false).await.unwrap() });
            world.settle().await;
            requeue(world, &mut random).await;
            let (is_stale, difference) = (world.is_stale().await, world.difference().await);
            assert!(!is_stale, "{}: stale after a refresh", world.history());
            assert!(difference.is_none(), "{}: healthy, but {difference:?}", world.history());
            was_stale = false;
        }
    }
    if random.u8(..4) == 0 {
        world.refresh(false).await.unwrap();
        assert!(world.was_left_alone().await, "{}: a second refresh has changed the watch", world.history());
    }
    world.end().await;
}

async fn requeue(world: &World, random: &mut fastrand::Rng) {
    if world.has_dead_letters().await {
        world.note("requeue".to_owned());
        world.requeue(random).await;
        world.settle().await;
    }
}

/// Simulates the seeds of one mode from the start of a block up to `last`, on one emulator. The same arguments give the
/// same run.
fn run_block(capture: Capture, rule: Rule, first: u64, last: u64) {
    in_world(capture, rule, first, async |world| {
        for seed in (first..=last).step_by(2) {
            simulate(world, seed).await;
        }
    });
}

/// Runs `work` on a new emulator, on virtual time.
fn in_world(capture: Capture, rule: Rule, seed: u64, work: impl AsyncFnOnce(&mut World)) {
    let runtime =
        tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build().unwrap();
    runtime.block_on(async {
        let mut random = fastrand::Rng::with_seed(seed);
        let _client = Simulation::enter(UNIX_EPOCH + START, move || random.u128(..));
        work(&mut World::start(capture, rule, seed).await).await;
    });
}

/// Even seeds start with a trigger, and odd ones with change tracking.
fn run(capture: Capture, parity: u64, seeds: Range<u64>) {
    let setting = |name: &str| std::env::var(name).ok().map(|value| value.parse::<u64>().unwrap());
    if let Some(seed) = setting("SSBROKER_SIM_SEED") {
        if seed % 2 == parity {
            run_block(capture, Rule::ComparesSeq, seed - seed % BLOCK + parity, seed);
        }
        return;
    }
    #[allow(clippy::disallowed_methods, reason = "the length of a long run is real time")]
    let now = std::time::Instant::now;
    let until = now() + Duration::from_secs(60 * setting("SSBROKER_SIM_MINUTES").unwrap_or(0));
    let start = setting("SSBROKER_SIM_FIRST_SEED").unwrap_or(seeds.start) / BLOCK * BLOCK;
    let mut next = start;
    while next < seeds.end || now() < until {
        run_block(capture, Rule::ComparesSeq, next + parity, next + BLOCK - 1);
        next += BLOCK;
        println!("{}: the seeds from {start} to {} pass", capture.word(), next - 1);
    }
}

#[test]
fn a_trigger_watch_survives_migrations() {
    run(Capture::Trigger, 0, 0..BLOCK);
}

#[test]
fn a_tracking_watch_survives_migrations() {
    run(Capture::Tracking, 1, 0..BLOCK);
}

#[test]
#[ignore = "slow, portable"]
fn more_seeds_leave_no_wrong_copy_behind_a_healthy_watch() {
    run(Capture::Trigger, 0, BLOCK..IN_GATE);
    run(Capture::Tracking, 1, BLOCK..IN_GATE);
}

#[test]
#[ignore = "slow"]
fn further_seeds_leave_no_wrong_copy_behind_a_healthy_watch() {
    run(Capture::Trigger, 0, IN_GATE..SEEDS);
    run(Capture::Tracking, 1, IN_GATE..SEEDS);
}

/// Shows that the simulation detects the damage from a late event. In some seeds such a copy is wrong before any requeue.
#[test]
#[should_panic(expected = "requeue: healthy, but")]
fn a_copy_that_ignores_seq_does_not_survive_late_events() {
    for seed in (0..SEEDS).step_by(2) {
        if let Err(panic) =
            std::panic::catch_unwind(|| run_block(Capture::Trigger, Rule::IgnoresSeq, seed, seed))
            && panic.downcast_ref::<String>().is_some_and(|text| text.contains("requeue: healthy, but"))
        {
            std::panic::resume_unwind(panic);
        }
    }
}
