//! The axes and lines of the chart. Pure. A position is a percentage of a panel, from its top left corner.

use std::time::Duration;

use crate::cli::console::timelines::{Sample, WINDOW};

/// The lengths of the time axis until the samples need the whole window, each with its number of intervals.
const SHORT_SPANS: [(Duration, u32); 3] =
    [(Duration::from_secs(60), 4), (Duration::from_secs(120), 4), (Duration::from_secs(300), 5)];
const WINDOW_INTERVALS: u32 = 5;
/// A scale up to this value labels every number.
const SMALL_SCALE: u64 = 6;

/// The horizontal axis, which ends now.
#[derive(Clone, Copy)]
pub(super) struct TimeAxis {
    now: Duration,
    span: Duration,
    intervals: u32,
}

impl TimeAxis {
    /// The shortest axis that shows all samples, so that a console which has just started is readable.
    pub(super) fn covering(samples: &[Sample], now: Duration) -> Self {
        let oldest = samples.first().map_or(Duration::ZERO, |sample| now.saturating_sub(sample.at));
        let short = SHORT_SPANS.into_iter().find(|(span, _)| oldest <= *span);
        let (span, intervals) = short.unwrap_or((WINDOW, WINDOW_INTERVALS));
        Self { now, span, intervals }
    }

    /// The positions and labels, from left to right.
    pub(super) fn ticks(self) -> impl Iterator<Item = (f64, String)> {
        (0..=self.intervals).rev().map(move |interval| {
            let age = self.span * interval / self.intervals;
            let label = match age.as_secs() {
                0 => "now".to_owned(),
                seconds if seconds % 60 == 0 => format!("{} min", seconds / 60),
                seconds => format!("{seconds} s"),
            };
            (self.x(age), label)
        })
    }

    fn x(self, age: Duration) -> f64 {
        100.0 - 100.0 * age.div_duration_f64(self.span)
    }
}

/// A vertical axis, which starts at zero.
#[derive(Clone, Copy)]
pub(super) struct Scale {
    top: u64,
}

impl Scale {
    /// Ends at this value.
    pub(super) fn exact(top: u64) -> Self {
        Self { top: top.max(1) }
    }

    /// Ends at the next round value whose half is round too.
    pub(super) fn rounded(peak: u64) -> Self {
        let unit = 10_u64.pow(peak.max(1).ilog10()).saturating_mul(2);
        Self::exact(peak.max(1).checked_next_multiple_of(unit).unwrap_or(peak))
    }

    /// The positions and labels, from the bottom up.
    pub(super) fn ticks(self) -> impl Iterator<Item = (f64, String)> {
        let values = match self.top {
            top @ ..=SMALL_SCALE => (0..=top).collect(),
            top if top % 2 == 0 => vec![0, top / 2, top],
            top => vec![0, top],
        };
        values.into_iter().map(move |value| (self.y(value), short_number(value)))
    }

    pub(super) fn y(self, value: u64) -> f64 {
        100.0 - 100.0 * value as f64 / self.top as f64
    }
}

/// Abbreviates whole thousands and millions.
fn short_number(value: u64) -> String {
    match value {
        1_000_000.. if value.is_multiple_of(1_000_000) => format!("{}M", value / 1_000_000),
        1_000.. if value.is_multiple_of(1_000) => format!("{}k", value / 1_000),
        _ => value.to_string(),
    }
}

/// The SVG paths of one series. Both have a gap where the value is unknown.
#[derive(Default)]
pub(super) struct Line {
    pub(super) stroke: String,
    pub(super) area: String,
}

pub(super) type Value = fn(&Sample) -> Option<u64>;

impl Line {
    /// Joins the samples directly.
    pub(super) fn straight(samples: &[Sample], value: Value, time: TimeAxis, scale: Scale) -> Self {
        Self::through(&points(samples, value, time, scale), |(x, y)| format!("L{x:.2},{y:.2}"))
    }

    /// Keeps each value until the next sample.
    pub(super) fn stepped(samples: &[Sample], value: Value, time: TimeAxis, scale: Scale) -> Self {
        Self::through(&points(samples, value, time, scale), |(x, y)| format!("H{x:.2}V{y:.2}"))
    }

    fn through(points: &[Option<(f64, f64)>], segment_to: fn((f64, f64)) -> String) -> Self {
        let mut line = Self::default();
        for run in points.split(Option::is_none) {
            let Some(Some((x, y))) = run.first() else { continue };

            // The first segment has no length, so that a single point still appears as a dot.
            let segments: String = run.iter().flatten().copied().map(segment_to).collect();
            let stroke = format!("M{x:.2},{y:.2}{segments}");
            line.area.push_str(&format!("{stroke}V100H{x:.2}Z"));
            line.stroke.push_str(&stroke);
        }
        line
    }
}

fn points(samples: &[Sample], value: Value, time: TimeAxis, scale: Scale) -> Vec<Option<(f64, f64)>> {
    let point = |sample: &Sample| Some((time.x(time.now.saturating_sub(sample.at)), scale.y(value(sample)?)));
    samples.iter().map(point).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sample(second: u64, running: Option<u64>) -> Sample {
        Sample { at: Duration::from_secs(second), waiting: None, running, min: None, max: None }
    }

    fn labels(ticks: impl Iterator<Item = (f64, String)>) -> String {
        ticks.map(|(_, label)| label).collect::<Vec<_>>().join(", ")
    }

    #[test]
    fn the_time_axis_grows_to_ten_minutes() {
        let after = |seconds| TimeAxis::covering(&[sample(0, None)], Duration::from_secs(seconds)).ticks();
        assert_eq!(labels(after(0)), "1 min, 45 s, 30 s, 15 s, now");
        assert_eq!(labels(after(61)), "2 min, 90 s, 1 min, 30 s, now");
        assert_eq!(labels(after(301)), "10 min, 8 min, 6 min, 4 min, 2 min, now");
    }

    #[test]
    fn a_scale_includes_its_peak_and_has_short_labels() {
        for (peak, expected) in [
            (0, "0, 1, 2"),
            (7, "0, 4, 8"),
            (73, "0, 40, 80"),
            (80, "0, 40, 80"),
            (999, "0, 500, 1k"),
            (3_000_001, "0, 2M, 4M"),
        ] {
            assert_eq!(labels(Scale::rounded(peak).ticks()), expected);
        }
        assert_eq!(labels(Scale::exact(7).ticks()), "0, 7");
        assert_eq!(Scale::rounded(u64::MAX).y(u64::MAX), 0.0);
    }

    #[test]
    fn a_line_has_a_gap_where_its_value_is_unknown() {
        let samples = [sample(0, Some(0)), sample(15, Some(4)), sample(30, None), sample(60, Some(1))];
        let time = TimeAxis::covering(&samples, Duration::from_secs(60));

        let line = Line::stepped(&samples, |sample| sample.running, time, Scale::exact(4));
        assert_eq!(line.stroke, "M0.00,100.00H0.00V100.00H25.00V0.00M100.00,75.00H100.00V75.00");
        assert_eq!(line.area.matches('Z').count(), 2);
        assert_eq!(Line::straight(&samples, |sample| sample.waiting, time, Scale::exact(4)).stroke, "");
    }
}
