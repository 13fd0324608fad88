//! How long a poll rests, so that it does not add to the load of a slow server. Pure.

use std::time::Duration;

/// A server is slow if this many polls in a row were. A single one may have met a stall that is over.
const IN_A_ROW: usize = 3;
/// The pause on a slow server is this many times as long as a poll.
const REST: u32 = 5;

/// The durations of the latest polls.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Pace([Duration; IN_A_ROW]);

impl Pace {
    pub(super) fn record(&mut self, duration: Duration) {
        self.0.rotate_left(1);
        self.0[IN_A_ROW - 1] = duration;
    }

    /// The time that each of the latest polls has taken at least.
    pub(super) fn usual(&self) -> Duration {
        self.0.into_iter().min().unwrap_or_default()
    }

    pub(super) fn pause(&self, shortest: Duration) -> Duration {
        shortest.max(self.usual() * REST)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pauses<const N: usize>(polls: [u64; N]) -> [u64; N] {
        let mut pace = Pace::default();
        polls.map(|seconds| {
            pace.record(Duration::from_secs(seconds));
            pace.pause(Duration::from_secs(2)).as_secs()
        })
    }

    #[test]
    fn only_several_slow_polls_in_a_row_lengthen_the_pause() {
        assert_eq!(pauses([0, 12, 0, 12, 12, 0]), [2; 6]);
        assert_eq!(pauses([3, 3, 3, 12, 3, 0]), [2, 2, 15, 15, 15, 2]);
    }
}
