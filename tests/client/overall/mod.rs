//! What concerns the whole library: a first program, cancellation, set-up, telemetry, costs and soak tests.

mod cancelling_cases;
mod first_sight;
mod outdated;
mod performance_cases;
mod soaking;
#[cfg(feature = "metrics")]
mod telemetry;
mod topology;
