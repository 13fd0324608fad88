//! The pieces that several pages share.

use std::fmt::Display;
use std::time::Duration;

use axum::http::StatusCode;
use axum::http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use axum::response::{IntoResponse, Response};
use maud::{Markup, html};

use crate::activator::fix_markup::{CodeStyle, with_code};
use crate::activator::rfc3339;
use crate::cli::console::body;
use crate::cli::console::observation::Total;
use crate::cli::console::problems::Health;
use crate::cli::console::visit::{Loaded, Visit};
use crate::cli::input::excerpt;
use crate::client::{Body, SqlDateTime, split_stack_trace};
use crate::diagnosis::age;
use crate::printable;

/// The rows on one page of a list.
pub(super) const PAGE: usize = 50;
/// The messages that a confirmation shows.
pub(super) const SAMPLE: usize = 5;
/// The headings of the columns with checkboxes and with buttons, which only a screen reader announces.
pub(super) const TICK: &str = "Select";
pub(super) const ACTIONS: &str = "Actions";

/// A whole number with commas between its thousands.
pub(super) fn number(value: impl Display) -> String {
    let mut text = value.to_string();
    let sign = usize::from(text.starts_with('-'));
    for position in (sign + 1..text.len()).rev().skip(2).step_by(3) {
        text.insert(position, ',');
    }
    text
}

/// A number, or a question mark if the login cannot see it.
pub(super) fn known(value: Option<impl Display>) -> Markup {
    html! {
        @match value {
            Some(value) => (number(value)),
            None => span.muted title="Not visible to this login" { "?" },
        }
    }
}

/// A count that may be incomplete is never shown as 0.
pub(super) fn total(total: Total) -> Markup {
    html! {
        @match total {
            Total { count, is_complete: true } => (number(count)),
            Total { count: 0, .. } => span.muted title="Not visible to this login" { "unknown" },
            Total { count, .. } => span title="There may be more, which the console does not see" { (number(count)) "+" },
        }
    }
}

pub(super) fn id_or_dash(id: Option<impl Display>) -> String {
    id.map_or_else(|| "–".to_owned(), |id| id.to_string())
}

pub(super) fn age_or_dash(seconds: Option<i64>) -> String {
    seconds.map_or_else(|| "–".to_owned(), age)
}

pub(super) fn elapsed(time: Duration) -> String {
    age(i64::try_from(time.as_secs()).unwrap_or(i64::MAX))
}

pub(super) fn moment(at: SqlDateTime) -> Markup {
    crate::activator::moment(&rfc3339(at))
}

/// One line of a user's text, with its control characters escaped.
pub(super) fn first_line(text: &str) -> String {
    printable::line(text.lines().next().unwrap_or_default()).to_string()
}

/// The start of a reason, which is never empty, so that it can be a link.
pub(super) fn reason(text: &str) -> String {
    let line = first_line(text);
    if line.trim().is_empty() { "(no reason)".to_owned() } else { excerpt(&line) }
}

/// A whole error as a card, with its stack trace set apart.
pub(super) fn error_card(label: &str, reason: &str) -> Markup {
    let (error, stack_trace) = split_stack_trace(reason);
    html! {
        article.finding.warning {
            h2 { (label) }
            pre { (printable::lines(error)) }
            @if !stack_trace.is_empty() { pre.muted { (printable::lines(stack_trace.trim())) } }
        }
    }
}

pub(super) fn class(health: Health) -> &'static str {
    match health {
        Health::Stuck => "stuck",
        Health::Warning => "warning",
        Health::Unknown => "unknown",
        Health::Good => "good",
    }
}

pub(super) fn badge(health: Health, text: &str) -> Markup {
    html! { span class={ "badge " (class(health)) } { (text) } }
}

pub(super) fn empty(title: &str, hint: &Markup) -> Markup {
    html! { div.empty { strong { (title) } p { (hint) } } }
}

/// Shows the loaded value, or the reason why it could not be loaded.
pub(super) fn loaded<T>(outcome: &Loaded<T>, show: impl FnOnce(&T) -> Markup) -> Markup {
    match outcome {
        Ok(value) => show(value),
        Err(reason) => html! { p.notice.warning { strong { "Not available. " } (with_code(reason)) } },
    }
}

/// Renders a table. A heading that starts with `#` marks a numeric column.
///
/// On a phone, the rows of a table with buttons or long texts wrap, so that nothing has to be scrolled into view. A
/// cell's `data-label` then takes the place of its heading.
pub(super) fn table(headings: &[&str], rows: impl IntoIterator<Item = Markup>) -> Markup {
    let is_unseen = |heading: &&str| [TICK, ACTIONS].contains(heading);
    html! {
        div.table tabindex="0" {
            table {
                thead { tr {
                    @for heading in headings {
                        th.number[heading.starts_with('#')] scope="col" {
                            @if is_unseen(heading) { span.unseen { (heading) } } @else { (heading.trim_start_matches('#')) }
                        }
                    }
                } }
                tbody { @for row in rows { tr { (row) } } }
            }
        }
    }
}

/// A table of one page of `items`. The query parameter `parameter` holds the page's number.
pub(super) fn paged_table<T>(
    visit: &Visit,
    parameter: &str,
    headings: &[&str],
    items: &[T],
    row: impl FnMut(&T) -> Markup,
) -> Markup {
    let (shown, pager) = paged(visit, parameter, items, PAGE);
    html! { (table(headings, shown.iter().map(row))) (pager) }
}

/// One page of `items`, and the links to its neighbours.
pub(super) fn paged<'a, T>(visit: &Visit, parameter: &str, items: &'a [T], size: usize) -> (&'a [T], Markup) {
    let pages = items.len().div_ceil(size).max(1);
    let page = visit.query.parsed(parameter).unwrap_or(1).clamp(1, pages);
    let start = (page - 1) * size;
    let end = items.len().min(page * size);
    let to = |page: usize| visit.link_with(&[(parameter, Some(page.to_string()))]);
    let pager = html! {
        @if pages > 1 {
            div.pager {
                span { (number(start + 1)) "–" (number(end)) " of " (number(items.len())) }
                @if page > 1 { a.button href=(to(page - 1)) rel="prev" { "Previous" } }
                @if page < pages { a.button href=(to(page + 1)) rel="next" { "Next" } }
            }
        }
    };
    (&items[start..end], pager)
}

pub(super) fn search_form(visit: &Visit, label: &str, kept: &[(&str, String)]) -> Markup {
    html! {
        form.search role="search" {
            (hidden_fields(kept)) (database_field(visit))
            input type="search" name="q" value=(visit.query.text("q")) placeholder=(label) aria-label=(label);
            button { "Search" }
        }
    }
}

pub(super) fn hidden_fields(fields: &[(&str, String)]) -> Markup {
    html! { @for (name, value) in fields { input type="hidden" name=(name) value=(value); } }
}

/// A form that is sent with GET replaces the parameters of its address, so it needs the database as a field.
pub(super) fn database_field(visit: &Visit) -> Markup {
    html! { @if let Some((name, value)) = visit.database_field() { input type="hidden" name=(name) value=(value); } }
}

/// A button that runs an action without confirmation. Renders nothing with `--read-only`.
pub(super) fn post_button(
    visit: &Visit,
    path: &str,
    fields: &[(&str, String)],
    label: &str,
    is_primary: bool,
) -> Markup {
    html! {
        @if visit.can_change() {
            form method="post" action=(visit.to(path)) { (hidden_fields(fields)) button.primary[is_primary] { (label) } }
        }
    }
}

/// The cell with a row's checkbox. Nothing with `--read-only`.
pub(super) fn tick(visit: &Visit, name: &str, id: i64) -> Markup {
    html! {
        @if visit.can_change() { td.tick { input type="checkbox" name=(name) value=(id) aria-label={ "Select number " (id) }; } }
    }
}

/// Puts a table with checkboxes into a form that leads to a confirmation. The second action is the destructive one.
/// The form also sends the fields in `kept`.
pub(super) fn ticking(
    visit: &Visit,
    confirmation: &str,
    kept: &[(&str, String)],
    table: &Markup,
    actions: [(&str, &str); 2],
) -> Markup {
    html! {
        @if visit.can_change() {
            form.ticking action=(visit.to(confirmation)) {
                (table)
                input type="hidden" name="ticked" value="1";
                (database_field(visit))
                (hidden_fields(kept))
                div.actions.ticked {
                    span.muted { "Selected rows:" }
                    @for (index, (action, label)) in actions.into_iter().enumerate() {
                        button.danger[index == 1] name="action" value=(action) { (label) }
                    }
                }
            }
        } @else {
            (table)
        }
    }
}

/// The content of a confirmation page. `ask` returns `None` if there is nothing to confirm.
pub(super) fn confirming<T>(counted: &Loaded<T>, ask: impl FnOnce(&T) -> Option<Markup>) -> Markup {
    let hint =
        html! { "No message is selected, or another session was faster. Go back, and reload the list." };
    match counted.as_ref().map(ask) {
        Ok(Some(question)) => question,
        Ok(None) => html! { header.page { h1 { "Nothing to do" } } (empty("Nothing matches", &hint)) },
        Err(_) => html! { header.page { h1 { "Nothing was changed" } } (loaded(counted, |_| html! {})) },
    }
}

/// The confirmation form. It posts to the first address, and "Go back" links to the second.
pub(super) fn confirmation(
    request: &str,
    details: &Markup,
    buttons: &Markup,
    action: String,
    back: String,
) -> Markup {
    html! {
        form.card.confirm method="post" action=(action) {
            h1 { (request) "?" }
            (details)
            div.actions { a.button href=(back) { "Go back" } (buttons) }
        }
    }
}

/// The note below a table that shows only the first of its rows.
pub(super) fn and_more(rows: usize, shown: usize) -> Markup {
    html! { @if rows > shown { p.muted { "And " (number(rows - shown)) " more." } } }
}

/// Figures side by side, each under its label.
pub(super) fn tiles<'a>(tiles: impl IntoIterator<Item = (&'a str, Markup)>) -> Markup {
    html! { dl.tiles { @for (label, value) in tiles { div { dt { (label) } dd { (value) } } } } }
}

pub(super) fn properties<'a>(properties: impl IntoIterator<Item = (&'a str, Markup)>) -> Markup {
    html! { dl.properties { @for (label, value) in properties { dt { (label) } dd { (value) } } } }
}

/// A statement or command with a button that copies it.
pub(super) fn copyable(text: &str) -> Markup {
    html! { div.code { pre { (printable::lines(text)) } button.copy type="button" { "Copy" } } }
}

/// The same within a sentence. The button has an icon, so that it does not interrupt the text.
fn copyable_in_sentence(text: &str) -> Markup {
    html! { span.command { code { (printable::lines(text)) } button.copy type="button" aria-label="Copy" title="Copy" {} } }
}

pub(super) const WITH_COPY_BUTTONS: CodeStyle =
    CodeStyle { alone: copyable, in_sentence: copyable_in_sentence };

/// A body with its envelope's headers, cut after `limit` characters.
pub(super) fn message_body(content: &Body, limit: usize, download: &str) -> Markup {
    let readable = body::readable(content, limit);
    html! {
        div.body {
            @if !readable.headers.is_empty() {
                (properties(readable.headers.iter().take(PAGE).map(|(name, value)| (name.as_str(), html! { (first_line(value)) }))))
            }
            @if !readable.text.is_empty() { pre tabindex="0" { (readable.text) @if readable.is_cut { "…" } } }
            p.muted {
                (readable.format) " · " (indicatif::HumanBytes(content.len() as u64))
                @if readable.is_cut { " · only the start is shown" }
                @if !content.is_empty() { " · " a href=(download) download { "Download" } }
            }
        }
    }
}

/// A body as a file, which a browser saves and never displays.
pub(super) fn attachment(content: Loaded<Option<Body>>) -> Response {
    let headers = [
        (CONTENT_TYPE, "application/octet-stream"),
        (CONTENT_DISPOSITION, "attachment; filename=\"body.bin\""),
    ];
    match content {
        Ok(Some(content)) => (headers, content.into_bytes()).into_response(),
        Ok(None) => (StatusCode::NOT_FOUND, "The message is no longer there.\n").into_response(),
        Err(reason) => (StatusCode::BAD_GATEWAY, reason).into_response(),
    }
}

#[cfg(test)]
mod tests {
    use super::number;

    #[test]
    fn thousands_are_separated() {
        assert_eq!(
            [0, 999, 1_000, -123_456, 1_234_567].map(number),
            ["0", "999", "1,000", "-123,456", "1,234,567"]
        );
    }
}
