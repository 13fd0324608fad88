//! The soaks, and what they share: how long they run, and the objects they run on.
//!
//! The tests run them too, with small budgets.

#![cfg_attr(test, allow(dead_code, reason = "each test program runs some of them"))]

pub(crate) mod commands;
pub(crate) mod drops;
#[cfg(feature = "activator")]
pub(crate) mod failover;
pub(crate) mod leaks;
#[cfg(feature = "activator")]
pub(crate) mod limits;
#[cfg(feature = "activator")]
pub(crate) mod pair;
pub(crate) mod poison;
pub(crate) mod proxy;
pub(crate) mod reconnect;
pub(crate) mod requests;
#[cfg(feature = "activator")]
pub(crate) mod restart;
mod signal;
pub(crate) mod stage;

use std::error::Error;
use std::time::{Duration, Instant};

/// A soak's counts, or the error that says which guarantee was broken.
pub(crate) type Answer = Result<String, Box<dyn Error>>;

/// A process that a soak may kill.
pub(crate) type Child = tokio::process::Child;

/// How long a soak runs: a deadline and a maximum number of iterations.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Budget {
    end: Instant,
    most: u64,
}

impl Budget {
    /// A budget that is limited only by time.
    pub(crate) fn time(span: Duration) -> Self {
        Self { end: Instant::now() + span, most: u64::MAX }
    }

    /// A budget of `most` iterations, with a deadline of ten minutes.
    #[cfg_attr(not(test), expect(dead_code, reason = "for the tests, which count"))]
    pub(crate) fn times(most: u64) -> Self {
        Self { end: Instant::now() + Duration::from_secs(600), most }
    }

    /// Whether to continue after `done` iterations.
    pub(crate) fn has_left(&self, done: u64) -> bool {
        done < self.most && Instant::now() < self.end
    }
}

/// Returns `expected` as an error unless the condition holds.
pub(crate) fn ensure(holds: bool, expected: impl Into<String>) -> Result<(), Box<dyn Error>> {
    if holds { Ok(()) } else { Err(expected.into().into()) }
}
