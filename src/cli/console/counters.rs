//! How many messages each application has handled, and how many attempts have failed, in the last minute. Pure.
//!
//! The activator only has totals since its start, so a count is the difference between two polls.

use std::collections::{HashMap, VecDeque};
use std::time::Instant;

use super::observation::Total;
use super::rates::{MINUTE, TOLERANCE};
use crate::activator::status::AppStatus;

/// By the application's name, so that a count continues after a restart of the activator.
#[derive(Default)]
pub(super) struct Counters {
    /// The start of the activator that answered last, as its status has it.
    activator: String,
    apps: HashMap<String, AppCounters>,
}

#[derive(Default)]
pub(super) struct AppCounters {
    pub(super) handled: Counter,
    pub(super) failed: Counter,
}

/// The start of an activator.
#[derive(Clone, Copy)]
pub(super) struct Start<'a> {
    /// It tells one activator from the next.
    pub(super) text: &'a str,
    pub(super) at: Option<Instant>,
}

impl Counters {
    /// Adds the totals of one poll, and forgets the applications that it did not include.
    pub(super) fn record(&mut self, now: Instant, start: Start<'_>, apps: &[AppStatus]) {
        let is_new_activator = self.activator != start.text;
        start.text.clone_into(&mut self.activator);

        let mut previous = std::mem::take(&mut self.apps);
        for app in apps {
            let mut counters = previous.remove(&app.name).unwrap_or_default();
            for (counter, total) in [(&mut counters.handled, app.handled), (&mut counters.failed, app.failed)]
            {
                if is_new_activator {
                    counter.restart(start.at);
                }
                counter.record(now, total);
            }
            self.apps.insert(app.name.clone(), counters);
        }
    }

    pub(super) fn of(&self, app: &str) -> Option<&AppCounters> {
        self.apps.get(app)
    }
}

#[derive(Default)]
pub(super) struct Counter {
    /// The last total of the present activator.
    reported: u64,
    /// The total of all activators.
    sum: u64,
    /// The sum at each poll of the last minute, oldest first.
    samples: VecDeque<(Instant, u64)>,
    /// The sum at the poll before those.
    sum_before: u64,
}

impl Counter {
    /// An activator begins at zero, so its start is as good as a poll.
    fn restart(&mut self, start: Option<Instant>) {
        self.reported = 0;
        if let Some(start) = start
            && self.samples.back().is_none_or(|(last, _)| *last < start)
        {
            self.samples.push_back((start, self.sum));
        }
    }

    /// `total` is `None` until a worker has reported, and its first report counts in full.
    fn record(&mut self, now: Instant, total: Option<u64>) {
        if let Some(total) = total {
            // A total falls only if a reload has removed the application, and another has added it again.
            self.sum = self.sum.saturating_add(total.checked_sub(self.reported).unwrap_or(total));
            self.reported = total;
        }
        self.samples.push_back((now, self.sum));

        while let Some(&(at, sum)) = self.samples.front()
            && now.saturating_duration_since(at) > MINUTE + TOLERANCE
        {
            self.sum_before = sum;
            self.samples.pop_front();
        }
    }

    /// The count in the minute before the last poll. It is incomplete if no poll has seen the start of that minute.
    pub(super) fn last_minute(&self) -> Option<Total> {
        let &(now, sum) = self.samples.back()?;
        let distance = |at: Instant| now.saturating_duration_since(at).abs_diff(MINUTE);
        let &(begun, first) = self.samples.iter().min_by_key(|(at, _)| distance(*at))?;

        let is_complete = distance(begun) <= TOLERANCE || first == self.sum_before;
        Some(Total { count: i64::try_from(sum - first).ok()?, is_complete })
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use serde_json::json;

    use super::*;

    struct Polls {
        counters: Counters,
        zero: Instant,
    }

    impl Polls {
        fn new() -> Self {
            Self { counters: Counters::default(), zero: Instant::now() }
        }

        /// Polls an activator that has started at the second `started`. Returns the count and whether it is complete.
        fn poll(&mut self, second: u64, started: u64, handled: Option<u64>) -> (i64, bool) {
            let app = json!({
                "name": "orders", "kind": "launch", "queue": "Shop.dbo.Orders", "running": 0, "min": 1, "max": 1,
                "pending": false, "paused": false, "children": [], "notifications": 0, "launches": 0, "warnings": [],
                "handled": handled,
            });
            let at = |second| self.zero + Duration::from_secs(second);
            let text = started.to_string();
            let start = Start { text: &text, at: Some(at(started)) };
            self.counters.record(at(second), start, &[serde_json::from_value(app).unwrap()]);

            let total = self.counters.of("orders").unwrap().handled.last_minute().unwrap();
            (total.count, total.is_complete)
        }
    }

    #[test]
    fn the_first_burst_counts_for_one_minute_and_is_not_scaled_up() {
        let mut polls = Polls::new();
        assert_eq!(polls.poll(100, 0, None), (0, true));
        for second in (102..=160).step_by(2) {
            assert_eq!(polls.poll(second, 0, Some(200)), (200, true), "{second}");
        }
        assert_eq!(polls.poll(162, 0, Some(200)), (0, true));
    }

    #[test]
    fn a_burst_in_every_minute_has_a_steady_count_at_either_pace_of_polling() {
        for pause in [2, 10] {
            let mut polls = Polls::new();
            for second in (0..600).step_by(pause) {
                let handled = second / 60 * 90 + (second % 60 * 5).min(90);
                let expected = i64::try_from(handled.min(90)).unwrap();
                assert_eq!(polls.poll(second, 0, Some(handled)), (expected, true), "{second}");
            }
        }
    }

    #[test]
    fn a_console_that_starts_late_knows_only_a_young_activators_minute() {
        assert_eq!(Polls::new().poll(20, 0, Some(200)), (200, true));

        let mut polls = Polls::new();
        assert_eq!(polls.poll(1_000, 0, Some(5_000)), (0, false));
        assert_eq!(polls.poll(1_010, 0, Some(5_020)), (20, false));
        assert_eq!(polls.poll(1_060, 0, Some(5_120)), (120, true));
    }

    #[test]
    fn a_count_continues_after_a_restart_or_a_report_without_counts() {
        let mut polls = Polls::new();
        polls.poll(10, 0, Some(7));
        assert_eq!(polls.poll(12, 0, None), (7, true));
        assert_eq!(polls.poll(14, 0, Some(8)), (8, true));
        assert_eq!(polls.poll(20, 18, Some(30)), (38, true));
        assert_eq!(polls.poll(500, 495, Some(4)), (4, true));
    }
}
