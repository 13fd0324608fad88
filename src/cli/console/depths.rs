//! The depth of each queue since the console started, in bounded memory. Pure.

use std::collections::HashMap;
use std::time::Duration;

/// The maximum number of points per queue. When it is reached, neighbouring points merge and each covers twice the
/// time.
const POINTS: usize = 120;

/// What is known about one step of time. Two steps merge into the greater one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Point {
    /// No poll was due, so the line leads on to the next depth.
    BetweenPolls,
    /// A poll was due, but nothing was measured.
    Gap,
    /// The greatest depth.
    Depth(i64),
}

impl Point {
    pub(super) fn depth(self) -> Option<i64> {
        if let Self::Depth(depth) = self { Some(depth) } else { None }
    }
}

pub(super) struct Depths {
    /// The time that one point covers.
    step: Duration,
    /// By queue id, one point for each step.
    queues: HashMap<i32, Vec<Point>>,
    elapsed: Duration,
    /// Whether a poll has failed or was missed since the last depths.
    is_interrupted: bool,
}

impl Default for Depths {
    fn default() -> Self {
        Self {
            step: Duration::from_secs(2),
            queues: HashMap::new(),
            elapsed: Duration::ZERO,
            is_interrupted: false,
        }
    }
}

impl Depths {
    /// Adds the depths of one poll, and forgets the queues that it did not see.
    pub(super) fn record(&mut self, elapsed: Duration, depths: impl Iterator<Item = (i32, i64)>) {
        self.elapsed = elapsed;
        while self.index() >= POINTS {
            self.step *= 2;
            for points in self.queues.values_mut() {
                *points = points.chunks(2).filter_map(|pair| pair.iter().max().copied()).collect();
            }
        }

        let index = self.index();
        let unmeasured =
            if std::mem::take(&mut self.is_interrupted) { Point::Gap } else { Point::BetweenPolls };
        let mut previous = std::mem::take(&mut self.queues);
        for (queue, depth) in depths {
            let mut points = previous.remove(&queue).unwrap_or_default();
            points.resize(index + 1, unmeasured);
            points[index] = points[index].max(Point::Depth(depth));
            self.queues.insert(queue, points);
        }
    }

    /// Makes the time until the next depths a gap.
    pub(super) fn interrupt(&mut self) {
        self.is_interrupted = true;
    }

    pub(super) fn of(&self, queue: i32) -> &[Point] {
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
    use super::Point::{BetweenPolls, Depth, Gap};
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
        assert_eq!((points[0], points[1]), (Depth(900), Depth(5)));
    }

    #[test]
    fn a_dropped_queue_is_forgotten_and_a_new_one_has_no_past() {
        let mut depths = Depths::default();
        depths.record(Duration::ZERO, [(1, 3)].into_iter());
        depths.record(Duration::from_secs(4), [(2, 7)].into_iter());
        assert_eq!((depths.of(1), depths.of(2)), (&[][..], &[BetweenPolls, BetweenPolls, Depth(7)][..]));
    }

    #[test]
    fn only_the_time_of_a_missed_poll_is_a_gap() {
        let mut depths = Depths::default();
        depths.record(Duration::ZERO, [(1, 3)].into_iter());
        depths.interrupt();
        depths.record(Duration::from_secs(6), [(1, 4)].into_iter());
        depths.record(Duration::from_secs(10), [(1, 5)].into_iter());
        assert_eq!(depths.of(1), [Depth(3), Gap, Gap, Depth(4), BetweenPolls, Depth(5)]);
    }
}
