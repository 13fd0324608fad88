//! The HTML status page: warnings with their fixes, applications, processes, services and recent runs.
//!
//! Pure: values go in, HTML comes out. The page works without scripts, refreshes itself and is read-only. Like the
//! other pages, it shows names and numbers, but nothing that a handler wrote.

use super::fix_markup;
use super::status::{AppStatus, ListenerStatus, PairRole, PairStatus, Status, Warning};
use crate::activator::state::history::Run;
use maud::{DOCTYPE, Markup, PreEscaped, html};

/// The interval in seconds at which a browser reloads the page.
const REFRESH: u32 = 10;
pub(crate) const STYLE: &str = include_str!("page.css");

/// The whole page, with the newest runs of all applications.
pub(super) fn render(status: &Status, runs: &[Run]) -> String {
    let title = match warnings(status).count() {
        0 => "ssbroker activator".to_owned(),
        count => format!("({count}) ssbroker activator"),
    };
    html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width";
                meta http-equiv="refresh" content=(REFRESH);
                title { (title) }
                style { (PreEscaped(STYLE)) }
            }
            body { main {
                header.page {
                    h1 { "ssbroker activator" }
                    p { "version " (status.version) ", started " (moment(&status.started)) }
                    @if let Some(pair) = &status.pair { (role(pair)) }
                }
                @if warnings(status).next().is_none() { p.notice.good { "No warnings are active." } }
                (all_warnings(status))
                (applications(&status.apps))
                (deliveries(&status.apps))
                (processes(&status.apps))
                (services(&status.listeners))
                (last_runs(runs))
            } }
        }
    }
    .into_string()
}

fn role(pair: &PairStatus) -> Markup {
    html! {
        p {
            @match pair.role {
                PairRole::Active => { "active since " (moment(&pair.since)) }
                PairRole::Standby => {
                    "standby since " (moment(&pair.since))
                    @if !pair.active_on.is_empty() { "; the active one is on " (pair.active_on) }
                }
            }
            @if let Some(error) = &pair.error { ": " (error) }
        }
    }
}

/// Every warning with its subject.
fn warnings(status: &Status) -> impl Iterator<Item = (&str, &Warning)> {
    let apps = status.apps.iter().flat_map(|app| app.warnings.iter().map(|one| (app.name.as_str(), one)));
    let services = status.listeners.iter();
    let own = status.warnings.iter().map(|warning| ("activator", warning));
    own.chain(apps)
        .chain(services.flat_map(|one| one.warnings.iter().map(|warning| (one.service.as_str(), warning))))
}

fn all_warnings(status: &Status) -> Markup {
    html! { section aria-label="Warnings" { @for (subject, each) in warnings(status) { (warning(subject, each)) } } }
}

fn warning(subject: &str, warning: &Warning) -> Markup {
    html! {
        article.finding.warning id=(warning.id) {
            header { h3 { (subject) ": " (warning.text) } span { "since " (moment(&warning.since)) } }
            (fix_markup::parts(&warning.fix, fix_markup::WITHOUT_BUTTONS))
        }
    }
}

fn applications(apps: &[AppStatus]) -> Markup {
    let heads =
        ["application", "running", "queue", "waiting", "oldest", "monitor", "notification", "last exit"];
    table(
        "Applications",
        &heads,
        apps.iter().map(|app| {
            let state = match (app.paused, app.pending) {
                (true, _) => ", paused",
                (false, true) => ", pending",
                (false, false) => "",
            };
            let exit = app.last_exit.as_ref();
            html! {
                th scope="row" { (app.name) }
                td { (app.running) " of " (app.max) (state) }
                td { (app.queue) }
                td { (known(app.depth)) }
                td { @match app.oldest { Some(seconds) => { (seconds) " s" }, None => "–" } }
                td { (known(app.monitor_state.as_ref())) }
                td { (known(app.notification.as_ref())) }
                td {
                    @match exit {
                        Some(exit) => { (exit.outcome.in_brief()) " " (moment(&exit.at)) },
                        None => "–",
                    }
                }
            }
        }),
    )
}

fn deliveries(apps: &[AppStatus]) -> Markup {
    let row = |[name, last_success, retries, requests]: [String; 4]| {
        html! { th scope="row" { (name) } td { (moment(&last_success)) } td { (retries) } td { (requests) } }
    };
    let mut rows = apps.iter().filter_map(AppStatus::deliveries).map(row).peekable();
    if rows.peek().is_none() {
        html! {}
    } else {
        table("Deliveries", &AppStatus::DELIVERY_COLUMNS, rows)
    }
}

fn processes(apps: &[AppStatus]) -> Markup {
    let of = |app: &'_ AppStatus| app.children.len();
    if apps.iter().map(of).sum::<usize>() == 0 {
        return html! {};
    }
    let rows = apps.iter().flat_map(|app| {
        app.children.iter().map(move |child| {
            html! {
                th scope="row" { (child.pid) }
                td { (app.name) }
                td { (moment(&child.since)) }
                td { (child.received.map_or_else(|| "–".to_owned(), |count| count.to_string())) }
                td { (child.activity().unwrap_or_else(|| "–".to_owned())) }
            }
        })
    });
    table("Processes", &["process", "application", "since", "messages delivered", "state"], rows)
}

fn services(listeners: &[ListenerStatus]) -> Markup {
    let heads = ["notification service", "server", "state", "since", "last event"];
    table(
        "Notification services",
        &heads,
        listeners.iter().map(|listener| {
            html! {
                th scope="row" { (listener.service) }
                td { (listener.server) }
                td { (format!("{:?}", listener.state).to_lowercase())
                     @if let Some(error) = &listener.error { ": " (error) } }
                td { (moment(&listener.since)) }
                td { @match &listener.last_event { Some(at) => (moment(at)), None => "–" } }
            }
        }),
    )
}

fn last_runs(runs: &[Run]) -> Markup {
    if runs.is_empty() {
        return html! {};
    }
    table(
        "Last runs",
        &["ended", "application", "process", "took", "outcome"],
        runs.iter().map(|run| {
            html! {
                td { (moment(&run.ended)) }
                td { (run.app) }
                td { (known(run.pid)) }
                td { @match run.seconds { Some(seconds) => { (format!("{seconds:.3}")) " s" }, None => "?" } }
                td { (run.in_brief()) }
            }
        }),
    )
}

fn table(caption: &str, heads: &[&str], rows: impl Iterator<Item = Markup>) -> Markup {
    html! {
        h2 { (caption) }
        div.table tabindex="0" {
            table aria-label=(caption) {
                thead { tr { @for head in heads { th scope="col" { (head) } } } }
                tbody { @for row in rows { tr { (row) } } }
            }
        }
    }
}

/// An unknown value is a question mark.
fn known(value: Option<impl ToString>) -> String {
    value.map_or_else(|| "?".to_owned(), |value| value.to_string())
}

/// An RFC 3339 time in UTC, to the second.
pub(crate) fn moment(text: &str) -> Markup {
    // Drops the fractions of a second. A text that is not a timestamp is left unchanged.
    let short = text.split_once('.').map_or(text, |(whole, _)| whole).replace('T', " ");
    html! { time datetime=(text) title="UTC" { (short) } }
}

#[cfg(test)]
mod tests {
    use super::render;
    use crate::activator::status::Status;
    use crate::diagnosis::fix;

    const STATUS: &str = r#"{"version":"1","started":"2026-01-01T00:00:00.000Z","apps":[{"name":"<b>orders</b>",
        "kind":"launch","queue":"Sales.dbo.Orders","depth":7,"oldest":null,"monitor_state":"NOTIFIED",
        "notification":"dead","running":1,"min":1,"max":4,"pending":false,"paused":true,
        "children":[{"launch_id":"58c2b1b4-e610-4e22-8520-580a0687b12e","pid":4711,"since":"2026-01-02T03:04:05.678Z","received":null,"kind":"launch"}],
        "last_exit":{"signal":9,"at":"2026-01-02T03:04:05.678Z","stderr_tail":"the customer's name"},
        "warnings":[{"id":"notification-dead","since":"2026-01-02T03:04:05.678Z","text":"it is dead","cure":"CREATE \"it\" & go"}],
        "notifications":1,"launches":1}],
        "listeners":[{"service":"//n","server":"db,1433","state":"failing","since":"2026-01-02T03:04:05.678Z",
        "last_event":null,"error":"refused","depth":null,"warnings":[]}]}"#;

    #[test]
    fn the_page_shows_what_the_status_knows_and_names_stay_text() {
        let mut status: Status = serde_json::from_str(STATUS).unwrap();
        for warning in status.all_warnings() {
            warning.fix = fix::sql(&warning.cure);
        }

        let page = render(&status, &[]);
        for part in [
            "<title>(1) ssbroker activator</title>",
            "&lt;b&gt;orders&lt;/b&gt;: it is dead",
            "<pre>CREATE &quot;it&quot; &amp; go</pre>",
            "1 of 4, paused",
            "signal 9",
            "4711",
            "failing: refused",
            "2026-01-02 03:04:05<",
        ] {
            assert!(page.contains(part), "{part} is missing in\n{page}");
        }
        assert!(!page.contains("<b>") && !page.contains("<script") && !page.contains("customer"), "{page}");
    }
}
