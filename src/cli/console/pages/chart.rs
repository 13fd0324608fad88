//! The chart of a queue's depth since the console started.

use maud::{Markup, html};

use super::parts::{elapsed, number};
use crate::cli::console::depths::Point;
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

fn peak(points: &[Point]) -> i64 {
    points.iter().filter_map(|point| point.depth()).max().unwrap_or(0)
}

fn draw(points: &[Point]) -> Markup {
    let peak = peak(points);
    html! {
        svg.chart.idle[peak == 0] viewBox={ "0 0 " (SIZE) " " (SIZE) } preserveAspectRatio="none" role="img"
            aria-label={ "Depth since the console started, at most " (number(peak)) } {
            @for line in lines(points) { (draw_line(&line)) }
        }
    }
}

/// The positions on each line between two gaps.
fn lines(points: &[Point]) -> Vec<Vec<(i64, i64)>> {
    let peak = peak(points);
    let last = i64::try_from(points.len()).unwrap_or(i64::MAX) - 1;
    let position = |(index, point): &(i64, Point)| {
        Some((SIZE - (last - index) * SIZE / last.max(1), SIZE - point.depth()? * SIZE / peak.max(1)))
    };

    let numbered: Vec<(i64, Point)> = (0..).zip(points.iter().copied()).collect();
    let runs = numbered.split(|(_, point)| *point == Point::Gap);
    let mut lines: Vec<Vec<_>> = runs.map(|run| run.iter().filter_map(position).collect()).collect();
    lines.retain(|line| !line.is_empty());

    // The only depth so far fills the chart, and any other single depth is a dot.
    let is_only = lines.len() == 1;
    for line in &mut lines {
        if let [(x, y)] = line[..] {
            line.insert(0, (if is_only { 0 } else { x }, y));
        }
    }
    lines
}

fn draw_line(line: &[(i64, i64)]) -> Markup {
    let (Some((start, _)), Some((end, _))) = (line.first(), line.last()) else { return html! {} };
    let positions = line.iter().map(|(x, y)| format!("{x},{y}")).collect::<Vec<_>>().join(" ");
    html! {
        polygon points={ (start) "," (SIZE) " " (positions) " " (end) "," (SIZE) } {}
        polyline points=(positions) {}
    }
}

#[cfg(test)]
mod tests {
    use super::Point::{BetweenPolls, Depth, Gap};
    use super::lines;

    #[test]
    fn a_line_ends_at_a_gap_but_not_between_two_polls() {
        assert_eq!(
            lines(&[Depth(0), BetweenPolls, Depth(4), Gap, Depth(2)]),
            [[(0, 100), (50, 0)], [(100, 50), (100, 50)]]
        );
        assert_eq!(lines(&[Depth(4)]), [[(0, 0), (100, 0)]]);
    }
}
