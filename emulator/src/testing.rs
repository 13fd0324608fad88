//! Long runs of random input, for the tests that ask for them: as long as `FUZZ_SECONDS` says, from the seed `FUZZ_SEED`.
//!
//! Every round has a seed of its own. When one fails the run says which, and `FUZZ_SEED` with that number begins there.

use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::time::{Duration, Instant};

use rand::SeedableRng;
use rand::rngs::StdRng;

/// Rounds between two looks at the clock.
const STEP: u64 = 64;

/// Tries random input until the time is over; says how much that was.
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
