//! Fixes the time of day and the random numbers of a test on virtual time.

use std::time::{Duration, UNIX_EPOCH};

use fastrand::Rng;
use ssbroker::client::test_hooks::Simulation;
use ssbroker_emulator::value::Timestamp;
use ssbroker_emulator::{Clock, EmulatorBuilder, IdSource};
use uuid::Uuid;

use super::builder;

/// Virtual time starts on 1 January 2030.
const START: Duration = Duration::from_secs(1_893_456_000);

/// The seconds by which the clients' clock is ahead of the server's. Nothing that a simulation checks may depend on that.
const CLOCK_ERRORS: [i64; 5] = [0, -10, 3 * 3600, -3 * 3600, 10];

/// Returns a seeded emulator, and a guard that seeds this thread's clients and sets their clock until it is dropped.
pub(crate) fn seeded_world(seed: u64) -> (EmulatorBuilder, Simulation) {
    let mut random = Rng::with_seed(seed);
    let clock = Clock::tokio(Timestamp::from_unix_ticks(0).plus(START));
    let emulator = builder().clock(clock).ids(SeededIds(Rng::with_seed(!seed))).password("simulation");

    let error = CLOCK_ERRORS[(seed % CLOCK_ERRORS.len() as u64) as usize];
    let shown = Duration::from_secs(START.as_secs().saturating_add_signed(error));
    (emulator, Simulation::enter(UNIX_EPOCH + shown, move || random.u128(..)))
}

struct SeededIds(Rng);

impl IdSource for SeededIds {
    fn uuid(&mut self) -> Uuid {
        uuid::Builder::from_random_bytes(self.0.u128(..).to_le_bytes()).into_uuid()
    }
}
