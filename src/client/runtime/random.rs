//! Random identifiers, jitter, and the id of the process.

use uuid::Uuid;

use super::simulation;

/// A random identifier of version 4.
pub(crate) fn random_uuid() -> Uuid {
    match simulation::random_bits() {
        Some(bits) => uuid::Builder::from_random_bytes(bits.to_le_bytes()).into_uuid(),
        None => Uuid::new_v4(),
    }
}

/// A random number from 0 to below 1, for spreading retries.
pub(crate) fn random_fraction() -> f64 {
    let (high, _) = random_uuid().as_u64_pair();
    // The version bits are at the low end of the high half; the upper 32 are all random.
    (high >> 32) as f64 / f64::from(u32::MAX)
}

/// A random number below `limit`, or 0 if that is 0.
pub(crate) fn random_below(limit: usize) -> usize {
    // The version and variant bits are in the middle of the identifier.
    (random_uuid().as_u128() as u32) as usize % limit.max(1)
}

/// The id of this process. It is fixed in a simulation, so that two processes send the same requests.
pub(crate) fn process_id() -> u32 {
    if simulation::is_active() { 1 } else { std::process::id() }
}
