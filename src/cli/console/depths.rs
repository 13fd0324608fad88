//! The depth of each queue since the console started, in bounded memory. Pure.

use std::collections::HashMap;
use std::time::Duration;

/// The maximum number of points per queue. When it is reached, neighbouring points merge and each covers twice the
/// time.
const POINTS: usize = 120;

pub(super) struct Depths {
    /// The time that one point covers.
    step: Duration,
    /// By queue id, the greatest depth in each step. `None` is a step without a poll.
    queues: HashMap<i32, Vec<Option<i64>>>,
    elapsed: Duration,
}

impl Default for Depths {
    fn default() -> Self {
        Self { step: Duration::from_secs(2), queues: HashMap::new(), elapsed: Duration::ZERO }
    }
}

impl Depths {
    /// Adds the depths of one poll, and forgets the queues that it did not see.
    pub(super) fn record(&mut self, elapsed: Duration, depths: impl Iterator<Item = (i32, i64)>) {
        self.elapsed = elapsed;
        while self.index() >= POINTS {
            self.step *= 2;
            for points in self.queues.values_mut() {
                *points = points.chunks(2).map(|pair| pair.iter().flatten().max().copied()).collect();
            }
        }
        let index = self.index();
        let mut previous = std::mem::take(&mut self.queues);
        for (queue, depth) in depths {
            let mut points = previous.remove(&queue).unwrap_or_default();
            points.resize(index + 1, None);
            points[index] = points[index].max(Some(depth));
            self.queues.insert(queue, points);
        }
    }

    pub(super) fn of(&self, queue: i32) -> &[Option<i64>] {
        self.queues.get(&queue).map_or(&[], Vec::as_slice)
    }

    /// The time that the points cover.
    pub(super) fn elapsed(&self) -> Duration {
        self.elapsed
    }

    fn index(&self) -> usize {
        usize::try_from(self.elapsed.as_millis() / self.step.as_millis()).unwrap_or(usize::MAX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_week_fits_into_the_points_and_keeps_its_peak() {
        let mut depths = Depths::default();
        for minute in 0..7 * 24 * 60 {
            depths.record(
                Duration::from_secs(minute * 60),
                [(1, if minute == 3 { 900 } else { 5 })].into_iter(),
            );
        }
        let points = depths.of(1);
        assert!((POINTS / 2..=POINTS).contains(&points.len()), "{}", points.len());
        assert_eq!((points[0], points[1]), (Some(900), Some(5)));
    }

    #[test]
    fn a_dropped_queue_is_forgotten_and_a_new_one_has_no_past() {
        let mut depths = Depths::default();
        depths.record(Duration::ZERO, [(1, 3)].into_iter());
        depths.record(Duration::from_secs(4), [(2, 7)].into_iter());
        assert_eq!((depths.of(1), depths.of(2)), (&[][..], &[None, None, Some(7)][..]));
    }
}
