//! Formats the daemon's metrics in the two text formats that scrapers request.
//!
//! Pure: it takes the counts of the status board and the `Accept` header. An unknown value has no sample, so that an
//! alert on its absence works.

use crate::activator::monitoring::status::board::AppCounts;
use crate::activator::monitoring::status::{ListenerState, PairRole, Status};
use crate::client::report::format::MessageCounts;
use prometheus_client::encoding::{EncodeMetric, MetricEncoder, prometheus_text, text};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::Histogram;
use prometheus_client::registry::Registry;
use std::time::UNIX_EPOCH;

/// A text format for metrics.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Form {
    /// Prometheus text 0.0.4, which every scraper reads.
    Prometheus,
    /// OpenMetrics 1.0.
    OpenMetrics,
}

impl Form {
    /// The format that a request asks for: OpenMetrics only if `Accept` names it and does not prefer plain text.
    pub(crate) fn wanted(accept: &str) -> Self {
        let quality = |types: &[&str]| {
            let ranges = accept.split(',').filter_map(media_range);
            ranges.filter(|(name, _)| types.contains(&name.as_str())).map(|(_, quality)| quality).max()
        };
        let open = quality(&["application/openmetrics-text"]).unwrap_or(0);
        let plain = quality(&["text/plain"]).unwrap_or(0);
        if open > 0 && open >= plain { Self::OpenMetrics } else { Self::Prometheus }
    }

    /// The value of the header Content-Type.
    pub(crate) fn content_type(self) -> &'static str {
        match self {
            Self::Prometheus => prometheus_text::CONTENT_TYPE,
            Self::OpenMetrics => "application/openmetrics-text; version=1.0.0; charset=utf-8",
        }
    }
}

/// Name and quality, in thousandths, of one entry of `Accept`; `None` if its quality is not a number.
fn media_range(entry: &str) -> Option<(String, u32)> {
    let mut parts = entry.split(';').map(str::trim);
    let name = parts.next()?.to_ascii_lowercase();
    let quality = parts.find_map(|part| part.strip_prefix("q=").or(part.strip_prefix("Q=")));
    let quality: f32 = quality.map_or(Some(1.0), |written| written.parse().ok())?;
    Some((name, (quality.clamp(0.0, 1.0) * 1000.0) as u32))
}

type Labels = Vec<(&'static str, String)>;

/// Formats the metrics. `unmatched` counts notifications that matched no application, `unreadable` counts messages that
/// were not valid notifications, and `dropped_log_lines` counts lost log lines.
pub(crate) fn exposition(
    form: Form,
    status: &Status,
    apps: &[AppCounts],
    unmatched: u64,
    unreadable: u64,
    dropped_log_lines: u64,
) -> String {
    let mut families = Families { registry: Registry::with_prefix("ssbroker_activator") };
    families.gauge(
        "build",
        "Always 1; the label holds the version of the program",
        [(vec![("version", status.version.clone())], 1)],
    );

    families.of_handlers(apps);
    families.of_messages(apps);
    families.of_feeds(apps);
    families.of_queues(apps);
    families.of_listeners(status);

    let warnings = status.warnings.iter().map(|warning| (vec![("id", warning.id.clone())], 1));
    families.gauge("daemon_warning", "1 for each active warning about the activator as a whole", warnings);
    let active = status.pair.iter().map(|pair| (Vec::new(), u64::from(pair.role == PairRole::Active)));
    families.gauge("pair_active", "1 for the active activator, 0 for the standby", active);

    families.counter(
        "notifications_unmatched",
        "Notifications for queues that match no application",
        [(Vec::new(), unmatched)],
    );
    families.counter(
        "notifications_unreadable",
        "Messages that were not event notifications",
        [(Vec::new(), unreadable)],
    );
    families.counter(
        "log_lines_dropped",
        "Log lines that were lost because the log could not be written fast enough, or at all",
        [(Vec::new(), dropped_log_lines)],
    );

    let mut page = String::new();
    match form {
        Form::Prometheus => prometheus_text::encode(&mut page, &families.registry),
        Form::OpenMetrics => text::encode(&mut page, &families.registry),
    }
    .expect("writing to a string does not fail");
    page
}

struct Families {
    registry: Registry,
}

impl Families {
    fn gauge(&mut self, name: &str, help: &str, samples: impl IntoIterator<Item = (Labels, u64)>) {
        let family = Family::<Labels, Gauge>::default();
        for (labels, value) in samples {
            family.get_or_create(&labels).set(i64::try_from(value).unwrap_or(i64::MAX));
        }
        self.registry.register(name, help, family);
    }

    fn counter(&mut self, name: &str, help: &str, samples: impl IntoIterator<Item = (Labels, u64)>) {
        let family = Family::<Labels, Counter>::default();
        for (labels, value) in samples {
            family.get_or_create(&labels).inc_by(value);
        }
        self.registry.register(name, help, family);
    }

    fn of_handlers(&mut self, apps: &[AppCounts]) {
        let of = |count: fn(&AppCounts) -> u64| {
            let sample = move |app: &AppCounts| (label(app), count(app));
            apps.iter().map(sample).collect::<Vec<_>>()
        };

        self.gauge("handlers", "Processes that are running or starting", of(|app| app.status.running.into()));
        self.gauge("handlers_max", "Maximum number of concurrent processes", of(|app| app.status.max.into()));
        self.gauge(
            "notification_pending",
            "1 if a notification is waiting to be acted on",
            of(|app| app.status.pending.into()),
        );
        self.gauge(
            "paused",
            "1 if an operator has paused the application",
            of(|app| app.status.paused.into()),
        );

        self.counter("notifications", "Notifications received", of(|app| app.status.notifications));
        self.counter("launches", "Processes launched", of(|app| app.status.launches));
        self.counter("launch_failures", "Launches that failed", of(|app| app.failed_launches));
        self.counter("queue_reenables", "Times that its queue was re-enabled", of(|app| app.reenabled));
        self.gauge(
            "failures_in_a_row",
            "Failures since its last success",
            of(|app| app.status.failures.into()),
        );
        self.counter(
            "handler_failures",
            "Processes that timed out or did not exit with 0",
            of(|app| app.failed_exits),
        );
    }

    fn of_messages(&mut self, apps: &[AppCounts]) {
        let of = |count: fn(MessageCounts) -> u64| {
            apps.iter().filter_map(move |app| Some((label(app), count(app.messages?))))
        };
        self.counter(
            "messages_handled",
            "Messages that a Launch worker, a feed-mode handler or an HTTP endpoint handled, committed",
            of(|counts| counts.handled),
        );
        self.counter(
            "messages_retried",
            "Times that a message was deferred for another try",
            of(|counts| counts.retried),
        );
        self.counter(
            "messages_dead_lettered",
            "Messages that were dead-lettered",
            of(|counts| counts.dead_lettered),
        );
    }

    fn of_feeds(&mut self, apps: &[AppCounts]) {
        let feeds = || apps.iter().filter_map(|app| Some((label(app), app.feed.as_ref()?)));
        let successes = feeds().filter_map(|(labels, feed)| {
            Some((labels, feed.last_success?.duration_since(UNIX_EPOCH).ok()?.as_secs()))
        });
        self.gauge(
            "last_success_timestamp_seconds",
            "Unix time at which a message was last handled",
            successes,
        );
        let requests = apps.iter().flat_map(|app| {
            let labels = |class: &String| [label(app), vec![("class", class.clone())]].concat();
            app.status.requests.iter().flatten().map(move |(class, count)| (labels(class), *count))
        });
        self.counter(
            "http_requests",
            "Requests to the endpoint by status class; none means no response",
            requests,
        );
        let durations = Histograms(feeds().map(|(labels, feed)| (labels, feed.durations.clone())).collect());
        let help = "Time that a feed-mode handler or an HTTP endpoint took for one message";
        self.registry.register("handler_duration_seconds", help, durations);
    }

    fn of_queues(&mut self, apps: &[AppCounts]) {
        let depth = apps.iter().filter_map(|app| Some((label(app), app.status.depth?)));
        self.gauge("queue_depth", "Messages in the queue, approximately", depth);
        let oldest = apps.iter().filter_map(|app| Some((label(app), app.status.oldest?)));
        self.gauge("queue_oldest_seconds", "Age of the oldest ready message", oldest);
        let held = apps.iter().filter_map(|app| Some((label(app), app.status.held?)));
        let help = "Time for which an open transaction of no working handler has held messages";
        self.gauge("queue_oldest_held_seconds", help, held);
        let dead_letters = apps.iter().filter_map(|app| Some((label(app), app.dead_letters?)));
        self.gauge("dead_letters", "Rows of the queue in ssbroker.dead_letters", dead_letters);
        let retries = apps.iter().filter_map(|app| Some((label(app), app.status.retries_waiting?)));
        self.gauge("retries_waiting", "Messages that wait for another attempt", retries);
        let running = apps.iter().filter_map(|app| Some((label(app), app.status.jobs_running?)));
        self.gauge("jobs_running", "Jobs of the queue that run in any process", running);
        let waiting = apps.iter().filter_map(|app| Some((label(app), app.status.jobs_waiting?)));
        self.gauge("jobs_waiting", "Jobs that wait for a retry or for a handler", waiting);
        let warnings = apps.iter().flat_map(|app| {
            let labels = |id: &str| vec![("app", app.status.name.clone()), ("id", id.to_owned())];
            app.status.warnings.iter().map(move |warning| (labels(&warning.id), 1))
        });
        self.gauge("warning", "1 for each active warning of an application", warnings);
    }

    fn of_listeners(&mut self, status: &Status) {
        let labels = |service: &str, server: &str| {
            vec![("service", service.to_owned()), ("server", server.to_owned())]
        };
        let is_off = |state| matches!(state, ListenerState::Disabled | ListenerState::Standby);
        let enabled = || status.listeners.iter().filter(|one| !is_off(one.state));
        // Services in different databases can have the same labels. The last sample counts, so that must be the worst.
        let mut up: Vec<_> = enabled()
            .map(|one| (labels(&one.service, &one.server), u64::from(one.state == ListenerState::Listening)))
            .collect();
        up.sort_by_key(|(_, up)| std::cmp::Reverse(*up));
        self.gauge("listener_up", "1 if the activator is listening on the notification service", up);
        let mut depth: Vec<_> =
            enabled().filter_map(|one| Some((labels(&one.service, &one.server), one.depth?))).collect();
        depth.sort_by_key(|(_, depth)| *depth);
        self.gauge("notification_queue_depth", "Messages in the notification queue, approximately", depth);
        let warnings = enabled().flat_map(|one| {
            let labels = |id: &str| vec![("service", one.service.clone()), ("id", id.to_owned())];
            one.warnings.iter().map(move |warning| (labels(&warning.id), 1))
        });
        self.gauge("listener_warning", "1 for each active warning of a notification service", warnings);
    }
}

/// A family of histograms that already exist; [`Family`] only holds those that it has created.
#[derive(Debug)]
struct Histograms(Vec<(Labels, Histogram)>);

impl EncodeMetric for Histograms {
    fn encode(&self, mut encoder: MetricEncoder<'_>) -> std::fmt::Result {
        self.0.iter().try_for_each(|(labels, histogram)| histogram.encode(encoder.encode_family(labels)?))
    }

    fn metric_type(&self) -> MetricType {
        MetricType::Histogram
    }

    fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

fn label(app: &AppCounts) -> Labels {
    vec![("app", app.status.name.clone())]
}

#[cfg(test)]
mod tests {
    use super::Form;

    /// Assumed: scrapers that ask for plain text reject OpenMetrics.
    #[test]
    fn a_scraper_gets_the_form_it_asks_for() {
        let prometheus = "application/openmetrics-text;version=1.0.0;q=0.5,\
                          application/openmetrics-text;version=0.0.1;q=0.4, \
                          text/plain;version=0.0.4;q=0.3,*/*;q=0.2";
        for (accept, form) in [
            ("", Form::Prometheus),
            ("*/*", Form::Prometheus),
            ("text/plain;version=0.0.4", Form::Prometheus),
            ("text/plain;q=0.9, application/openmetrics-text;q=0.1", Form::Prometheus),
            ("application/openmetrics-text;q=0, */*", Form::Prometheus),
            ("application/openmetrics-text;q=x", Form::Prometheus),
            ("application/openmetrics-text; version=1.0.0", Form::OpenMetrics),
            ("Application/OpenMetrics-Text, */*;q=0.1", Form::OpenMetrics),
            (prometheus, Form::OpenMetrics),
        ] {
            assert_eq!(Form::wanted(accept), form, "{accept}");
        }
    }
}
