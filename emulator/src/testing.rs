//! Fuzzing support for tests: runs random input for `FUZZ_SECONDS`, starting from the seed `FUZZ_SEED`.
//!
//! Every round has its own seed. When a round fails, the run prints that seed; set `FUZZ_SEED` to it to start there.

use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::time::{Duration, Instant};

use rand::SeedableRng;
use rand::rngs::StdRng;

/// Rounds between two checks of the clock.
const STEP: u64 = 64;

/// Tries random input until the time is up, and reports how much it tried.
pub(crate) fn random_input(what: &str, mut round: impl FnMut(&mut StdRng)) {
    let seconds = number("FUZZ_SECONDS").unwrap_or(1);
    let first = number("FUZZ_SEED").unwrap_or(1);
    let end = Instant::now() + Duration::from_secs(seconds);
    let mut seed = first;
    while Instant::now() < end {
        for _ in 0..STEP {
            let mut random = StdRng::seed_from_u64(seed);
            if let Err(panic) = catch_unwind(AssertUnwindSafe(|| round(&mut random))) {
                eprintln!("{what}: failed with FUZZ_SEED={seed}");
                resume_unwind(panic);
            }
            seed += 1;
        }
    }
    println!("{what}: {} rounds in {seconds} s, seeds from {first}", seed - first);
}

fn number(variable: &str) -> Option<u64> {
    std::env::var(variable).ok()?.parse().ok()
}
