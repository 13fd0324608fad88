//! The chart of an application's waiting messages and running processes.
//!
//! The two have a panel each, above one time axis, so that neither a colour nor a second scale tells them apart. `plot`
//! computes the axes and the lines, and `words` says the same in text.
//!
//! A panel places its labels by percentages, so that they keep their size at any width. Only its lines are stretched.

mod plot;
mod words;

use std::time::Duration;

use maud::{Markup, html};

use super::parts::{PAGE, and_more, elapsed, number, table};
use crate::cli::console::timelines::Sample;
use crate::cli::console::visit::Visit;
use plot::{Line, Scale, TimeAxis, Value};

/// The labels of `min` and `max` move apart if their lines are closer than this percentage of the panel's height.
const CLOSE_LIMITS: f64 = 16.0;

/// Nothing if the activator has never reported this application.
pub(super) fn chart(visit: &Visit, app: &str) -> Markup {
    let Some(timeline) = visit.poll.history().timelines.of(app).cloned() else { return html! {} };
    let now = visit.poll.uptime();
    let samples = timeline.samples(now);
    let time = TimeAxis::covering(&samples, now);

    let running = if timeline.is_endpoint { "Running deliveries" } else { "Running processes" };
    let mut running_text = words::course(running, &known_values(&samples, |sample| sample.running));
    if samples.last().is_some_and(|sample| sample.running.is_none()) {
        running_text.push_str(" At present, the activator does not answer.");
    }
    let depths = known_values(&samples, |sample| sample.waiting);
    let waiting_text = words::waiting(&depths, &timeline.queue, visit.seen());

    html! {
        h2 { "Scaling" }
        figure.scaling {
            h3 { "Waiting messages" }
            (waiting_panel(&samples, time, &waiting_text))
            h3 { (running) }
            (running_panel(&samples, time, &running_text))
            (time_labels(time))
            figcaption {
                p { (waiting_text) " " (running_text) }
                (changes(&samples, now, running))
            }
        }
    }
}

fn known_values(samples: &[Sample], value: Value) -> Vec<u64> {
    samples.iter().filter_map(value).collect()
}

fn waiting_panel(samples: &[Sample], time: TimeAxis, text: &str) -> Markup {
    let peak = samples.iter().filter_map(|sample| sample.waiting).max();
    let scale = Scale::rounded(peak.unwrap_or(0));
    let line = Line::straight(samples, |sample| sample.waiting, time, scale);

    html! {
        svg.panel.waiting role="img" aria-label=(text) { (grid(time, scale)) (curve(&line)) }
    }
}

fn running_panel(samples: &[Sample], time: TimeAxis, text: &str) -> Markup {
    // After `max` was lowered, more processes can still be running.
    let top = samples.iter().filter_map(|sample| sample.running.max(sample.max)).max();
    let scale = Scale::exact(top.unwrap_or(0));
    let line = |value: Value| Line::stepped(samples, value, time, scale);

    // The labels are those of the latest limits.
    let min = samples.iter().rev().find_map(|sample| sample.min);
    let max = samples.iter().rev().find_map(|sample| sample.max);
    let are_close = min.zip(max).is_some_and(|(min, max)| scale.y(min) - scale.y(max) < CLOSE_LIMITS);
    let max_text = max.map(|max| format!(" The application's max is {max}.")).unwrap_or_default();
    let min_text = min.map(|min| format!(" Its min is {min}.")).unwrap_or_default();

    html! {
        svg.panel.running role="img" aria-label={ (text) (max_text) (min_text) } {
            (grid(time, scale))
            svg viewBox="0 0 100 100" preserveAspectRatio="none" {
                path.limit d=(line(|sample| sample.max).stroke) {}
                path.limit d=(line(|sample| sample.min).stroke) {}
            }
            @if let Some(max) = max { (limit_label("max", max, scale, if are_close { "-.15em" } else { ".35em" })) }
            @if let Some(min) = min { (limit_label("min", min, scale, if are_close { ".85em" } else { ".35em" })) }
            (curve(&line(|sample| sample.running)))
        }
    }
}

/// The grid lines of a panel, with the labels of its values.
fn grid(time: TimeAxis, scale: Scale) -> Markup {
    html! {
        g.grid {
            @for (x, _) in time.ticks() { line x1=(percent(x)) x2=(percent(x)) y1="0" y2="100%" {} }
            @for (y, label) in scale.ticks() {
                line x1="0" x2="100%" y1=(percent(y)) y2=(percent(y)) {}
                text x="-8" y=(percent(y)) dy=".35em" { (label) }
            }
        }
    }
}

/// The label of `min` or `max`, at the end of its dashed line. `shift` moves it down.
fn limit_label(name: &str, value: u64, scale: Scale, shift: &str) -> Markup {
    html! { text.limit x="100%" dx="8" y=(percent(scale.y(value))) dy=(shift) { (name) " " (value) } }
}

fn curve(line: &Line) -> Markup {
    html! {
        svg viewBox="0 0 100 100" preserveAspectRatio="none" {
            path.area d=(line.area) {}
            path.line d=(line.stroke) {}
        }
    }
}

fn time_labels(time: TimeAxis) -> Markup {
    html! {
        svg.time aria-hidden="true" {
            @for (x, label) in time.ticks() { text x=(percent(x)) y="1em" { (label) } }
            text x="50%" y="2.4em" { "Time ago" }
        }
    }
}

fn percent(position: f64) -> String {
    format!("{position:.2}%")
}

/// A table of the polls at which the number of processes has changed, with the newest first.
fn changes(samples: &[Sample], now: Duration, running: &str) -> Markup {
    let changes: Vec<&Sample> =
        samples.chunk_by(|one, next| one.running == next.running).filter_map(<[Sample]>::first).collect();
    let value = |value: Option<u64>| value.map_or_else(|| "unknown".to_owned(), number);
    let row = |sample: &&Sample| {
        html! {
            th scope="row" { (elapsed(now.saturating_sub(sample.at))) " ago" }
            td.number { (value(sample.running)) }
            td.number { (value(sample.waiting)) }
        }
    };

    html! {
        details {
            summary { "Show each change" }
            (table(&["Time", &format!("#{running}"), "#Waiting"], changes.iter().rev().take(PAGE).map(row)))
            (and_more(changes.len(), PAGE))
        }
    }
}
