//! The waiting messages and running processes of each application in the last ten minutes. Pure.
//!
//! Every poll keeps its own sample. Merging samples by their maximum, as `depths` does, would hide each fall.

use std::collections::{HashMap, VecDeque};
use std::time::Duration;

use crate::activator::status::AppStatus;
use crate::client::inspect::Snapshot;

/// How long a sample is kept.
pub(super) const WINDOW: Duration = Duration::from_secs(600);

/// What one poll has seen of an application.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Sample {
    /// The time since the console started.
    pub(super) at: Duration,
    /// `None` if the poll has not seen the queue's depth.
    pub(super) waiting: Option<u64>,
    /// `None` if the activator has not answered.
    pub(super) running: Option<u64>,
    /// The limits at that moment, if the activator has answered. An endpoint has no `min`.
    pub(super) min: Option<u64>,
    pub(super) max: Option<u64>,
}

/// By the application's name, so that a timeline continues after a restart of the activator.
#[derive(Default)]
pub(super) struct Timelines(HashMap<String, Timeline>);

/// It has all that a chart needs, so that the chart stays while the activator is down.
#[derive(Clone, Default)]
pub(super) struct Timeline {
    /// `database.schema.queue`.
    pub(super) queue: String,
    /// Whether it is an HTTP endpoint, which has no processes.
    pub(super) is_endpoint: bool,
    samples: VecDeque<Sample>,
}

impl Timeline {
    /// The oldest first.
    pub(super) fn samples(&self, now: Duration) -> Vec<Sample> {
        self.samples.iter().filter(|sample| now.saturating_sub(sample.at) <= WINDOW).copied().collect()
    }
}

impl Timelines {
    /// Adds one poll, which lacks `snapshot` if the server has not answered, and `apps` if the activator has not.
    pub(super) fn record(&mut self, now: Duration, snapshot: Option<&Snapshot>, apps: Option<&[AppStatus]>) {
        if let Some(apps) = apps {
            self.follow(apps);
        }
        if self.0.is_empty() {
            return;
        }

        let depths = snapshot.map(depths_by_name).unwrap_or_default();
        let by_name: HashMap<&str, &AppStatus> =
            apps.into_iter().flatten().map(|app| (app.name.as_str(), app)).collect();

        for (name, Timeline { queue, is_endpoint, samples }) in &mut self.0 {
            let app = by_name.get(name.as_str());
            samples.retain(|sample| now.saturating_sub(sample.at) <= WINDOW);
            samples.push_back(Sample {
                at: now,
                waiting: depths.get(&queue.to_lowercase()).copied(),
                running: app.map(|app| app.running.into()),
                min: if *is_endpoint { None } else { app.map(|app| app.min.into()) },
                max: app.map(|app| app.max.into()),
            });
        }
    }

    pub(super) fn of(&self, app: &str) -> Option<&Timeline> {
        self.0.get(app)
    }

    /// The applications that the activator had when it last answered, in alphabetical order.
    pub(super) fn names(&self) -> Vec<String> {
        let mut names: Vec<String> = self.0.keys().cloned().collect();
        names.sort_unstable();
        names
    }

    /// Keeps a timeline for each of these applications, and forgets all others.
    fn follow(&mut self, apps: &[AppStatus]) {
        let mut previous = std::mem::take(&mut self.0);
        for app in apps {
            let samples = previous.remove(&app.name).unwrap_or_default().samples;
            let timeline =
                Timeline { queue: app.queue.clone(), is_endpoint: app.requests.is_some(), samples };
            self.0.insert(app.name.clone(), timeline);
        }
    }
}

fn depths_by_name(snapshot: &Snapshot) -> HashMap<String, u64> {
    let named = snapshot.queues.iter().filter_map(|queue| {
        let name = format!("{}.{}.{}", snapshot.database(), queue.schema, queue.name);
        Some((name.to_lowercase(), u64::try_from(snapshot.backlog_of(queue)?).ok()?))
    });
    named.collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn snapshot(database: &str, depth: u64) -> Snapshot {
        let document = json!({
            "ssbroker_snapshot": 1,
            "server": { "database": database },
            "queues": [{ "id": 1, "schema": "dbo", "name": "Orders", "depth": depth }],
        });
        Snapshot::from_json(&document.to_string()).unwrap()
    }

    #[test]
    fn the_charts_count_what_waits_outside_a_queue() {
        let mut snapshot = snapshot("Shop", 1);
        let outside = json!([{ "queue": "[dbo].[Orders]", "messages": 39, "seconds": 75 }]);
        snapshot.outside = serde_json::from_value(outside).unwrap();
        assert_eq!(depths_by_name(&snapshot)["shop.dbo.orders"], 40);
    }

    fn apps(running: u64) -> [AppStatus; 1] {
        let app = json!({
            "name": "orders", "kind": "launch", "queue": "SHOP.dbo.orders", "depth": 999, "running": running, "min": 1,
            "max": 3, "pending": false, "paused": false, "children": [], "notifications": 0, "launches": 0, "warnings": [],
        });
        [serde_json::from_value(app).unwrap()]
    }

    fn values(timelines: &Timelines, now: Duration) -> Vec<(Option<u64>, Option<u64>)> {
        let samples = timelines.of("orders").map(|timeline| timeline.samples(now)).unwrap_or_default();
        samples.iter().map(|sample| (sample.waiting, sample.running)).collect()
    }

    #[test]
    fn every_poll_of_the_last_ten_minutes_is_kept_as_it_was() {
        let mut timelines = Timelines::default();
        for poll in 0..=1_000 {
            let now = Duration::from_secs(poll * 2);
            timelines.record(now, Some(&snapshot("Shop", poll)), Some(&apps(poll % 2)));
        }

        let expected: Vec<_> = (700..=1_000).map(|poll| (Some(poll), Some(poll % 2))).collect();
        assert_eq!(values(&timelines, Duration::from_secs(2_000)), expected);
        assert_eq!(timelines.0["orders"].samples.len(), expected.len());
        assert_eq!(values(&timelines, Duration::from_secs(2_600)), expected[300..]);
    }

    #[test]
    fn what_a_poll_has_not_seen_is_unknown_and_a_removed_application_is_forgotten() {
        let now = Duration::ZERO;
        let mut timelines = Timelines::default();
        timelines.record(now, None, Some(&apps(1)));
        timelines.record(now, Some(&snapshot("Shop", 5)), None);
        timelines.record(now, Some(&snapshot("Other", 5)), Some(&apps(2)));
        assert_eq!(values(&timelines, now), [(None, Some(1)), (Some(5), None), (None, Some(2))]);

        timelines.record(now, None, Some(&[]));
        assert_eq!(values(&timelines, now), []);
    }

    #[test]
    fn each_sample_keeps_the_limits_of_its_moment() {
        let now = Duration::ZERO;
        let mut raised = apps(0);
        raised[0].min = 2;
        raised[0].max = 8;

        let mut timelines = Timelines::default();
        timelines.record(now, None, Some(&apps(0)));
        timelines.record(now, None, None);
        timelines.record(now, None, Some(&raised));

        let samples = timelines.of("orders").unwrap().samples(now);
        let limits: Vec<_> = samples.iter().map(|sample| sample.min.zip(sample.max)).collect();
        assert_eq!(limits, [Some((1, 3)), None, Some((2, 8))]);
    }
}
