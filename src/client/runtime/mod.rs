//! The client's only sources of time and randomness.
//!
//! Time follows Tokio's clock, so tests can pause it. Randomness, including the order of hash maps, can be seeded, so
//! a simulation can replay a run. `clippy.toml` and `tests/architecture` reject other sources.

mod clock;
mod hashing;
mod random;
mod simulation;

pub(crate) use clock::{Instant, system_time};
pub(crate) use hashing::{HashMap, HashSet};
pub(crate) use random::{random_below, random_fraction, random_uuid};
pub use simulation::Simulation;
