//! The overview's table of queues, which sorts by any column.

use std::cmp::Reverse;

use maud::{Markup, html};

use super::parts::{self, age_or_dash, badge, empty, known, paged};
use super::{chart, queue};
use crate::cli::console::observation::QueueView;
use crate::cli::console::rates::Outlook;
use crate::cli::console::visit::Visit;
use crate::client::inspect::snapshot::Jobs;

/// A column's name in the URL, its heading, and the function that returns its numeric value. The first two columns hold
/// text.
type Column = (&'static str, &'static str, Option<fn(&Visit, &QueueView) -> Option<i64>>);

const COLUMNS: [Column; 9] = [
    ("name", "Queue", None),
    ("state", "State", None),
    ("messages", "Messages", Some(|_, queue| queue.row.messages)),
    ("oldest", "Oldest", Some(|_, queue| queue.row.oldest_seconds)),
    ("jobs", "Jobs", Some(|_, queue| queue.jobs().map(Jobs::stored))),
    ("finished", "Finished/min", Some(|_, queue| queue.jobs()?.finished_last_minute)),
    ("change", "Change/min", Some(|visit, queue| Some(queue::trend(visit, queue)?.last_minute))),
    ("empty", "Empty in", Some(seconds_until_empty)),
    ("readers", "Readers", Some(|_, queue| queue.readers())),
];

/// The columns that appear only if the database has a job queue.
const JOB_COLUMNS: [&str; 2] = ["jobs", "finished"];

pub(super) fn table(visit: &Visit) -> Markup {
    let seen = visit.seen();
    let search = visit.query.text("q").trim().to_lowercase();
    let queues = seen.queues.iter().filter(|queue| queue.label.to_lowercase().contains(&search));
    let mut rows: Vec<&QueueView> = queues.collect();

    let column = COLUMNS.iter().find(|(name, ..)| *name == visit.query.text("sort")).unwrap_or(&COLUMNS[1]);
    let is_reversed = visit.query.get("reverse").is_some();
    sort(visit, &mut rows, column, is_reversed);
    let (shown, pager) = paged(visit, "page", &rows, parts::PAGE);

    let has_jobs = seen.queues.iter().any(|queue| queue.jobs().is_some());
    let columns = COLUMNS.iter().filter(|(name, ..)| has_jobs || !JOB_COLUMNS.contains(name));

    html! {
        @if seen.queues.is_empty() {
            (empty("No queues", &html! {
                "This database has none, or this login may not see them. " code { "ssbroker init NAME --language python" } " writes a first one."
            }))
        } @else if rows.is_empty() {
            (empty("No queue has this name", &html! { a href=(visit.to("/")) { "Show all queues" } }))
        } @else {
            div.table.queues tabindex="0" {
                table {
                    thead { tr {
                        @for each in columns { (heading(visit, each, (each.0 == column.0).then_some(is_reversed))) }
                        th.spark scope="col" { "Depth" }
                    } }
                    tbody { @for each in shown { tr { (row(visit, each, has_jobs)) } } }
                }
            }
            (pager)
        }
    }
}

fn seconds_until_empty(visit: &Visit, queue: &QueueView) -> Option<i64> {
    match queue::outlook(visit, queue)? {
        Outlook::EmptyIn(seconds) => Some(seconds),
        Outlook::Retrying | Outlook::NotDraining => None,
    }
}

/// Numbers sort the largest first. Queues with problems stay on top, unless the column is their state.
fn sort(visit: &Visit, rows: &mut [&QueueView], (name, _, number): &Column, is_reversed: bool) {
    rows.sort_by_cached_key(|queue| queue.label.to_lowercase());
    match number {
        Some(number) => rows.sort_by_cached_key(|queue| Reverse(number(visit, queue))),
        None if *name == "state" => rows.sort_by_key(|queue| queue.health),
        None => {}
    }
    if is_reversed {
        rows.reverse();
    }
    if *name != "state" {
        rows.sort_by_key(|queue| !queue.health.is_problem());
    }
}

/// `is_reversed` is `None` unless the table is sorted by this column.
fn heading(visit: &Visit, (name, label, number): &Column, is_reversed: Option<bool>) -> Markup {
    let order = is_reversed
        .map(|is_reversed| if is_reversed == number.is_some() { "ascending" } else { "descending" });
    let reverse = (is_reversed == Some(false)).then(|| "1".to_owned());
    let address =
        visit.link_with(&[("sort", Some((*name).to_owned())), ("reverse", reverse), ("page", None)]);
    html! { th.number[number.is_some()] scope="col" aria-sort=[order] { a href=(address) { (label) } } }
}

fn row(visit: &Visit, queue: &QueueView, has_jobs: bool) -> Markup {
    html! {
        th scope="row" { a href=(queue::address(visit, queue)) { (queue.label) } }
        td { (badge(queue.health, queue::state(queue))) }
        td.number { (known(queue.row.messages)) }
        td.number { (age_or_dash(queue.row.oldest_seconds)) }
        @if has_jobs {
            td.number { (queue.jobs().map_or_else(|| "–".to_owned(), |jobs| parts::number(jobs.stored()))) }
            td.number { (queue::finished(queue)) }
        }
        td.number { (queue::change(visit, queue)) }
        td.number { (queue::empty_in(visit, queue)) }
        td.number { (queue::readers(queue)) }
        td.spark { (chart::small(visit, queue.id)) }
    }
}
