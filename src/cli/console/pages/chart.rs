//! The chart of a queue's depth since the console started.

use maud::{Markup, html};

use super::parts::{elapsed, number};
use crate::cli::console::visit::Visit;

/// The chart is drawn in a square of this size, and the stylesheet stretches it.
const SIZE: i64 = 100;

pub(super) fn small(visit: &Visit, queue: i32) -> Markup {
    draw(visit.poll.history().depths.of(queue))
}

pub(super) fn large(visit: &Visit, queue: i32) -> Markup {
    let history = visit.poll.history();
    let depths = &history.depths;
    html! {
        figure.depth {
            span { "Peak " (number(peak(depths.of(queue)))) }
            (draw(depths.of(queue)))
            figcaption { span { (elapsed(depths.elapsed())) " ago" } span { "now" } }
        }
    }
}

fn peak(depths: &[Option<i64>]) -> i64 {
    depths.iter().flatten().copied().max().unwrap_or(0)
}

fn draw(depths: &[Option<i64>]) -> Markup {
    let peak = peak(depths);
    let last = i64::try_from(depths.len()).unwrap_or(i64::MAX) - 1;
    let point = |(index, depth): (i64, &Option<i64>)| {
        Some((SIZE - (last - index) * SIZE / last.max(1), SIZE - (*depth)? * SIZE / peak.max(1)))
    };
    let mut points: Vec<(i64, i64)> = (0..).zip(depths).filter_map(point).collect();
    if let [(_, y)] = points[..] {
        points.insert(0, (0, y));
    }
    let start = points.first().map_or(SIZE, |(x, _)| *x);
    let line = points.iter().map(|(x, y)| format!("{x},{y}")).collect::<Vec<_>>().join(" ");
    html! {
        svg.chart.idle[peak == 0] viewBox={ "0 0 " (SIZE) " " (SIZE) } preserveAspectRatio="none" role="img"
            aria-label={ "Depth since the console started, at most " (number(peak)) } {
            polygon points={ (start) "," (SIZE) " " (line) " " (SIZE) "," (SIZE) } {}
            polyline points=(line) {}
        }
    }
}
