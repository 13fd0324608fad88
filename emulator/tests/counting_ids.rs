//! Sequential UUIDs, which make a run reproducible. The unit tests include this file too.

use ssbroker_emulator::IdSource;
use uuid::Uuid;

/// Gives the UUIDs that follow this number.
pub(crate) struct CountingIds(pub(crate) u128);

impl IdSource for CountingIds {
    fn uuid(&mut self) -> Uuid {
        self.0 += 1;
        Uuid::from_u128(self.0)
    }
}
