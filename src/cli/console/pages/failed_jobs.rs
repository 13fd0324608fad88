//! The tab "Failed" of the Jobs page. It lists the dead letters that were not cancelled.

use maud::{Markup, html};

use super::parts::{empty, number};
use super::stored_list;
use crate::admin::{Place, Selector};
use crate::cli::console::job_list::Selection;
use crate::cli::console::stored::{Cause, Filter, Found, Previews, Store};
use crate::cli::console::visit::Visit;
use crate::client::{Error, ErrorKind};

/// The tab's value of the field `state`.
const STATE: &str = "failed";

pub(super) fn is_chosen(visit: &Visit) -> bool {
    visit.query.get("state") == Some(STATE)
}

pub(super) struct Tab {
    /// Whether the database has dead letters that this login may read.
    is_shown: bool,
    /// The failed jobs of the selected queue, whatever is searched. `None` if they could not be counted.
    count: Option<u64>,
    filter: Filter,
    /// Only if the tab is chosen.
    rows: Option<(Found, Previews)>,
}

impl Tab {
    pub(super) async fn read(visit: &Visit, selection: &Selection) -> Result<Self, Error> {
        let Selector { queue, either, .. } = selection.filter.clone();
        let of_queue = Selector { queue: queue.clone(), ..Selector::default() }.only_failed();
        // The other tabs must work while the dead letters cannot be read. This tab then reports the error.
        let count = visit.broker().admin().count_selected(&Place::DeadLetters, &of_queue).await;
        let is_shown = !count.as_ref().is_err_and(|error| {
            matches!(error.kind(), ErrorKind::ObjectMissing | ErrorKind::PermissionDenied)
        });

        let pattern = selection.pattern.clone();
        let filter =
            Filter { ids: None, destination: queue, pattern, search: either, cause: Some(Cause::Failed) };
        let rows = if is_chosen(visit) {
            Some(stored_list::read(visit, Store::DeadLetters, &filter).await?)
        } else {
            None
        };
        Ok(Self { is_shown, count: count.ok(), filter, rows })
    }

    pub(super) fn link(&self, visit: &Visit, selection: &Selection) -> Markup {
        let fields = [selection.in_state(None).to_fields(), vec![("state", STATE.to_owned())]].concat();
        let is_searched = self.filter.search.is_some() || self.filter.pattern.is_some();
        html! {
            @if self.is_shown {
                a href=(visit.link("/retries", &fields)) aria-current=[is_chosen(visit).then_some("true")] {
                    "Failed" @if let Some(count) = self.count.filter(|_| !is_searched) { " " span.count { (number(count)) } }
                }
            }
        }
    }

    /// The content of the tab, if it is chosen.
    pub(super) fn list(&self, visit: &Visit) -> Option<Markup> {
        let (found, previews) = self.rows.as_ref()?;
        Some(if self.count == Some(0) && found.messages.is_empty() {
            empty(
                "No failed jobs",
                &html! { "A job appears here when it is rejected or has failed too often." },
            )
        } else {
            stored_list::results(visit, Store::DeadLetters, &self.filter, found, previews)
        })
    }
}
