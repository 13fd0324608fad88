//! The running processes of an application, and its last runs with their output.

use maud::{Markup, html};

use super::applications;
use super::parts::{empty, known, paged_table, table};
use crate::activator::status::{AppStatus, ChildStatus};
use crate::activator::{Run, kept_output, moment};
use crate::cli::console::visit::Visit;
use crate::client::counted;
use crate::printable;

/// Nothing if no process is running.
pub(super) fn running(visit: &Visit, app: &AppStatus) -> Markup {
    // The activator does not see the messages of a program that receives by itself.
    let is_fed = applications::is_fed(app);
    let mut headings = vec!["Process", "Since (UTC)", "Launch"];
    if is_fed {
        headings.extend(["#Messages", "State"]);
    }

    let row = |child: &ChildStatus| {
        html! {
            th scope="row" { (child.pid) }
            td { (moment(&child.since)) }
            td { code { (child.launch_id) } }
            @if is_fed {
                td.number { (known(child.received)) }
                td { (child.activity().unwrap_or_default()) }
            }
        }
    };
    html! {
        @if !app.children.is_empty() {
            h2 { "Running processes" }
            (paged_table(visit, "processes", &headings, &app.children, row))
        }
    }
}

/// The runs, newest first. The output of the newest failure is unfolded.
pub(super) fn ended(visit: &Visit, runs: &[Run]) -> Markup {
    if runs.is_empty() {
        return empty(
            "No run has ended yet",
            &html! { "A run appears here when a handler process has exited." },
        );
    }

    let newest_failure = runs.iter().find(|run| run.is_failure()).map(|run| run.launch_id);
    let row = |run: &Run| {
        html! {
            td { (moment(&run.ended)) }
            td.number data-label="Process" { @if let Some(pid) = run.pid { (pid) } }
            td.number { @if let Some(seconds) = run.seconds { (format!("{seconds:.1} s")) } }
            td.name { (run.in_brief()) }
            td.wide { (output(visit, run, newest_failure == Some(run.launch_id))) }
        }
    };
    html! { div.runs { (table(&["Ended (UTC)", "#Process", "#Took", "Outcome", "Output"], runs.iter().map(row))) } }
}

fn output(visit: &Visit, run: &Run, is_open: bool) -> Markup {
    let files: Vec<_> =
        visit.console.state_dir.iter().flat_map(|dir| kept_output(dir, run.launch_id)).flatten().collect();
    let summary = match run.stderr_tail.lines().count() {
        0 if files.is_empty() => return html! { span.muted { "None stored" } },
        0 => counted(files.len(), "file"),
        lines => format!("{} of standard error", counted(lines, "line")),
    };
    html! {
        details open[is_open] {
            summary { (summary) }
            div.body {
                @if !run.stderr_tail.is_empty() { pre tabindex="0" { (printable::lines(&run.stderr_tail)) } }
                @for file in files { code.muted { (file.display()) } }
            }
        }
    }
}
