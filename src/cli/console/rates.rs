//! How the depths of queues change, and when a queue will be empty. Pure.

use std::collections::{HashMap, VecDeque};
use std::time::Duration;

pub(super) const MINUTE: Duration = Duration::from_secs(60);
/// How far a poll may be from the start of the last minute. Without an open page, polls are about ten seconds apart.
pub(super) const TOLERANCE: Duration = Duration::from_secs(6);
/// An estimate continues the pace of this time, so that it ends soon after the work does.
const RECENT: Duration = Duration::from_secs(30);
/// There is no trend until the samples cover this time.
const MIN_SPAN: Duration = Duration::from_secs(3);

/// The samples of the last minute, by queue id.
#[derive(Default)]
pub(super) struct Rates(HashMap<i32, VecDeque<(Duration, i64)>>);

/// How a depth has changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Trend {
    /// The change in the last minute, or in the part of it that the polls cover.
    pub(super) last_minute: i64,
    /// By how much it has fallen within `recent_span`.
    recent_fall: i64,
    recent_span: Duration,
}

/// What becomes of a queue's unfinished messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Outlook {
    /// Those that have not failed are finished in this many seconds.
    EmptyIn(i64),
    /// The queue shrinks, but that may be only because its messages fail.
    Retrying,
    NotDraining,
}

impl Rates {
    /// Adds the depths of one poll, and drops the queues that it did not include.
    pub(super) fn record(&mut self, now: Duration, depths: impl Iterator<Item = (i32, i64)>) {
        let mut previous = std::mem::take(&mut self.0);
        for (queue, depth) in depths {
            let mut samples = previous.remove(&queue).unwrap_or_default();
            samples.retain(|(at, _)| now.saturating_sub(*at) <= MINUTE + TOLERANCE);
            samples.push_back((now, depth));
            self.0.insert(queue, samples);
        }
    }

    /// `None` until there are enough samples.
    pub(super) fn trend(&self, queue: i32) -> Option<Trend> {
        let samples = self.0.get(&queue)?;
        let &(now, depth) = samples.back()?;
        let nearest = |age: Duration| {
            let earlier = samples.iter().filter(|(at, _)| now.saturating_sub(*at) >= MIN_SPAN);
            earlier.min_by_key(|(at, _)| now.saturating_sub(*at).abs_diff(age)).copied()
        };

        let (_, first_depth) = nearest(MINUTE)?;
        let (recently, recent_depth) = nearest(RECENT)?;
        Some(Trend {
            last_minute: depth - first_depth,
            recent_fall: recent_depth - depth,
            recent_span: now.saturating_sub(recently),
        })
    }
}

impl Trend {
    /// `failed` messages wait for another attempt, which may come late and fail again. A message that fails can also
    /// leave its queue. So there is an estimate only if both the finished and the remaining ones outnumber them.
    pub(super) fn outlook(self, unfinished: i64, failed: i64) -> Outlook {
        if self.recent_fall <= 0 {
            return Outlook::NotDraining;
        }
        let others = unfinished - failed;
        if self.recent_fall.min(others) <= failed {
            return Outlook::Retrying;
        }

        let span_ms = i64::try_from(self.recent_span.as_millis()).unwrap_or(i64::MAX);
        Outlook::EmptyIn((others.saturating_mul(span_ms) / self.recent_fall / 1_000).max(1))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn trend_of(samples: impl IntoIterator<Item = (u64, i64)>) -> Option<Trend> {
        let mut rates = Rates::default();
        for (second, depth) in samples {
            rates.record(Duration::from_secs(second), [(1, depth)].into_iter());
        }
        rates.trend(1)
    }

    #[test]
    fn a_change_is_that_of_the_last_minute_and_is_never_scaled_up() {
        let filling_then_draining = (0..100).map(|step| (step * 2, 5_000 - (step as i64 - 50).abs() * 20));
        let trend = trend_of(filling_then_draining).unwrap();
        assert_eq!((trend.last_minute, trend.outlook(4_000, 0)), (-600, Outlook::EmptyIn(400)));
        assert_eq!(trend_of([(0, 0), (4, 20)]).unwrap().last_minute, 20);
    }

    #[test]
    fn there_is_no_trend_at_the_start_or_after_a_long_gap() {
        assert_eq!(trend_of([(0, 10), (2, 20)]), None);
        assert_eq!(trend_of([(0, 10), (10, 20), (600, 900)]), None);
    }

    #[test]
    fn only_finished_work_gives_an_estimate() {
        let outlook = |before, unfinished, failed| {
            trend_of([(0, before), (30, unfinished)]).unwrap().outlook(unfinished, failed)
        };
        assert_eq!(outlook(1, 1, 1), Outlook::NotDraining);
        assert_eq!(outlook(100, 1, 1), Outlook::Retrying, "only the failing job is left");
        assert_eq!(outlook(1_000, 900, 100), Outlook::Retrying, "each message has left to wait for a retry");
        assert_eq!(outlook(1_001, 901, 1), Outlook::EmptyIn(270));

        let stalled = trend_of([(0, 900), (30, 500), (60, 500)]).unwrap();
        assert_eq!(stalled.outlook(500, 0), Outlook::NotDraining);
    }
}
