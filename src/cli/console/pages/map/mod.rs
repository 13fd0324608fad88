//! A picture of the services, the conversations between them, the watches and the activator's applications.
//!
//! `model` has the contents of the map, `graph` the layout and `labels` the names. This file draws it.

mod graph;
mod labels;
mod model;

use axum::response::Response;
use maud::{Markup, html};

use super::frame;
use super::parts::{class, empty, number, paged, search_form};
use crate::cli::console::visit::Visit;
use graph::Cell;
use model::{Edge, Map, Node};

/// The size of a node and the distance between two, in pixels.
const WIDTH: usize = 184;
const HEIGHT: usize = 52;
const COLUMN: usize = WIDTH + 52;
const ROW: usize = HEIGHT + 20;
const MARGIN: usize = 12;
/// A map with up to this many columns shrinks to fit the window. A wider one scrolls.
const SHRUNK_COLUMNS: usize = 6;
/// The most nodes that are drawn.
const MOST_NODES: usize = 150;
/// The services without conversations on one page.
const UNCONNECTED: usize = 60;

pub(in crate::cli::console) async fn page(visit: Visit) -> Response {
    let map = Map::of(&visit);
    let (connected, unconnected) = map.split(&visit.query.text("q").trim().to_lowercase());
    let is_cut = connected.nodes.len() > MOST_NODES;
    let connected = connected.first(MOST_NODES);
    let (shown, pager) = paged(&visit, "page", &unconnected, UNCONNECTED);

    let content = html! {
        header.page {
            h1 { "Map" }
            (search_form(&visit, "A service and its neighbours", &[]))
            p { "An arrow points from the service that began a conversation. Numbers are waiting messages, and red is stuck." }
        }
        div #map data-live {
            @if is_cut { p.notice { "Only " (MOST_NODES) " parts are drawn, those with problems first. Search to see others." } }
            @if connected.nodes.is_empty() {
                (empty("No conversations", &html! { "Services are connected here as soon as one sends to another." }))
            } @else {
                div.map tabindex="0" { (picture(&connected)) }
            }
            @if !shown.is_empty() {
                h2 { "Services without conversations" }
                ul.chips { @for node in shown { li { (chip(node)) } } }
                (pager)
            }
        }
    };
    frame(&visit, "/map", "Map", &content)
}

fn chip(node: &Node) -> Markup {
    html! {
        a class=(class(node.health)) href=(node.address) {
            (node.name) @if node.waiting > 0 { span.count { (number(node.waiting)) } }
        }
    }
}

fn picture(map: &Map) -> Markup {
    let cells =
        graph::place(map.nodes.len(), &map.edges.iter().map(|edge| (edge.from, edge.to)).collect::<Vec<_>>());
    let (width, height) = cells.iter().map(|cell| corner(*cell)).fold((0, 0), |(width, height), (x, y)| {
        (width.max(x + WIDTH + MARGIN), height.max(y + HEIGHT + MARGIN))
    });
    let names = labels::labels(map.nodes.iter().map(|node| node.name.as_str()));
    let captions = labels::labels(map.nodes.iter().map(|node| node.caption.as_str()));
    html! {
        svg.fit[width <= SHRUNK_COLUMNS * COLUMN] width=(width) height=(height) viewBox={ "0 0 " (width) " " (height) } role="group" aria-label="Services and their conversations" {
            defs {
                marker #arrow viewBox="0 0 8 8" refX="8" refY="4" markerWidth="8" markerHeight="8"
                    markerUnits="userSpaceOnUse" orient="auto" { path d="M0 0L8 4L0 8z" {} }
            }
            @for edge in &map.edges { (arrow(map, edge, cells[edge.from], cells[edge.to])) }
            @for (each, cell) in map.nodes.iter().zip(&cells) { (node(each, [&names[each.name.as_str()], &captions[each.caption.as_str()]], *cell)) }
        }
    }
}

fn corner((column, row): Cell) -> (usize, usize) {
    (MARGIN + column * COLUMN, MARGIN + row * ROW)
}

fn arrow(map: &Map, edge: &Edge, from: Cell, to: Cell) -> Markup {
    let (from_x, from_y) = corner(from);
    let (to_x, to_y) = corner(to);
    let gap = COLUMN - WIDTH;
    // An arrow to the left starts and ends lower, so that it does not hide one in the other direction.
    let (x1, x2, down) = if from.0 < to.0 {
        (from_x + WIDTH, to_x, HEIGHT / 2)
    } else {
        (from_x, to_x + WIDTH, HEIGHT * 3 / 4)
    };
    let y1 = from_y + down;
    let y2 = to_y + down;

    let curve = |(x1, y1): (usize, usize), (x2, y2): (usize, usize)| {
        let middle = x1.midpoint(x2);
        format!("C{middle} {y1} {middle} {y2} {x2} {y2}")
    };
    let (first_turn, last_turn) =
        if x1 < x2 { (x1 + gap, x2 - gap) } else { (x1.saturating_sub(gap), x2 + gap) };
    // An arrow that skips a column runs between two rows, so that it passes behind no node.
    let lane = from_y + HEIGHT + 6;
    let path = match from.0.abs_diff(to.0) {
        0 | 1 => format!("M{x1} {y1}{}", curve((x1, y1), (x2, y2))),
        _ => format!(
            "M{x1} {y1}{}H{last_turn}{}",
            curve((x1, y1), (first_turn, lane)),
            curve((last_turn, lane), (x2, y2))
        ),
    };

    html! {
        a class={ "edge " (class(edge.health)) } href=(edge.address) {
            title { (map.nodes[edge.from].name) " to " (map.nodes[edge.to].name) ": " (edge.description) }
            path.target d=(path) {}
            path d=(path) marker-end="url(#arrow)" {}
            @if edge.waiting > 0 { text x=(last_turn.midpoint(x2)) y=(y2 - 8) { (short(edge.waiting)) } }
        }
    }
}

fn node(node: &Node, [name, caption]: [&str; 2], cell: Cell) -> Markup {
    let (x, y) = corner(cell);
    html! {
        a class={ "node " (node.kind.class()) " " (class(node.health)) } href=(node.address) {
            title { (node.name) " (" (node.caption) ")" }
            rect x=(x) y=(y) width=(WIDTH) height=(HEIGHT) rx="9" {}
            text x=(x + 12) y=(y + 22) { (name) }
            text.caption x=(x + 12) y=(y + 40) { (caption) }
            @if node.waiting > 0 {
                rect.waiting x=(x + WIDTH - 46) y=(y - 9) width="40" height="18" rx="9" {}
                text.waiting x=(x + WIDTH - 26) y=(y + 4) { (short(node.waiting)) }
            }
        }
    }
}

fn short(count: i64) -> String {
    match count {
        ..10_000 => count.to_string(),
        10_000..1_000_000 => format!("{}k", count / 1_000),
        _ => format!("{}M", count / 1_000_000),
    }
}
