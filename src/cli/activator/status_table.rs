//! The status and the history of a daemon as text for people. Pure.

use super::super::table::table;
use crate::activator::Run;
use crate::activator::status::{AppStatus, ListenerStatus, PairRole, PairStatus, Status, Warning};
use crate::client::counted;
use crate::diagnosis::fix::Fix;
use crate::printable::shell_command;
use std::fmt::Write;

/// The status: a table of applications, one of notification services, and every warning with its fix.
pub(super) fn status(status: &Status) -> String {
    let mut text = format!("activator {}, started {}\n", status.version, status.started);
    text.extend(status.pair.iter().map(role));
    text.push('\n');

    let mut apps = vec![
        ["application", "running", "queue", "waiting", "oldest", "monitor", "notification", "last exit"]
            .map(str::to_owned),
    ];
    apps.extend(status.apps.iter().map(app_row));
    text.push_str(&table(&apps));

    let mut deliveries = vec![AppStatus::DELIVERY_COLUMNS.map(str::to_owned)];
    deliveries.extend(status.apps.iter().filter_map(AppStatus::deliveries));
    if deliveries.len() > 1 {
        write!(text, "\n{}", table(&deliveries)).expect("writing to a string does not fail");
    }
    status.apps.iter().for_each(|app| blocking(&mut text, app));

    let mut listeners =
        vec![["notification service", "server", "state", "since", "last event"].map(str::to_owned)];
    listeners.extend(status.listeners.iter().map(listener_row));
    write!(text, "\n{}", table(&listeners)).expect("writing to a string does not fail");

    let mut processes = vec![["process", "application", "since", "fed", "state"].map(str::to_owned)];
    processes.extend(status.apps.iter().flat_map(process_rows));
    if processes.len() > 1 {
        write!(text, "\n{}", table(&processes)).expect("writing to a string does not fail");
    }

    warnings(&mut text, "activator", &status.warnings);
    for app in &status.apps {
        warnings(&mut text, &app.name, &app.warnings);
    }
    for listener in &status.listeners {
        warnings(&mut text, &listener.service, &listener.warnings);
        if let Some(error) = &listener.error {
            write!(text, "\n{}: {error}", listener.service).expect("writing to a string does not fail");
        }
    }
    text.trim_end().to_owned()
}

/// The runs, newest first.
pub(super) fn history(runs: &[Run]) -> String {
    if runs.is_empty() {
        return "no runs are recorded".to_owned();
    }
    let mut rows =
        vec![["ended", "process", "took", "outcome", "last line on standard error"].map(str::to_owned)];
    rows.extend(runs.iter().map(|run| {
        [
            run.ended.clone(),
            run.pid.map(|pid| pid.to_string()).unwrap_or_default(),
            run.seconds.map_or_else(|| "unknown".to_owned(), |seconds| format!("{seconds:.3} s")),
            run.in_brief(),
            run.stderr_tail.lines().last().unwrap_or_default().to_owned(),
        ]
    }));
    table(&rows).trim_end().to_owned()
}

fn role(pair: &PairStatus) -> String {
    let PairStatus { role, since, active_on, error, .. } = pair;
    let error = error.as_ref().map(|error| format!(": {error}")).unwrap_or_default();
    match role {
        PairRole::Active => format!("active since {since}{error}\n"),
        _ if active_on.is_empty() => format!("standby since {since}{error}\n"),
        _ => format!("standby since {since}; the active one is on {active_on}{error}\n"),
    }
}

/// Names the messages that hold up their conversations, each with the command that removes it.
fn blocking(text: &mut String, app: &AppStatus) {
    let queue = app.queue.split_once('.').map_or(&*app.queue, |(_database, queue)| queue);
    for message in &app.blocking {
        let conversation = &message.conversation;
        let sequence = message.sequence;
        let add = shell_command("dlq add", &[queue, &conversation.to_string(), &sequence.to_string()], "");
        write!(
            text,
            "\n{}: message {sequence} of conversation {conversation} has failed {} and holds up the later ones: {}\n  \
             to move it to the dead letters: {add}\n",
            app.name,
            counted(message.attempts, "time"),
            message.error
        )
        .expect("writing to a string does not fail");
    }
}

fn app_row(app: &AppStatus) -> [String; 8] {
    let unknown = || "?".to_owned();
    let state = match (app.paused, app.pending) {
        (true, _) => " paused",
        (false, true) => " pending",
        (false, false) => "",
    };
    [
        app.name.clone(),
        format!("{} of {}{state}", app.running, app.max),
        app.queue.clone(),
        app.depth.map_or_else(unknown, |depth| depth.to_string()),
        app.oldest.map_or_else(|| "-".to_owned(), |seconds| format!("{seconds} s")),
        app.monitor_state.clone().unwrap_or_else(unknown),
        app.notification.clone().unwrap_or_else(unknown),
        app.last_exit
            .as_ref()
            .map_or_else(|| "-".to_owned(), |exit| format!("{} at {}", exit.outcome.in_brief(), exit.at)),
    ]
}

fn process_rows(app: &AppStatus) -> impl Iterator<Item = [String; 5]> {
    app.children.iter().map(|child| {
        let fed = child.received.map_or_else(|| "-".to_owned(), |count| count.to_string());
        let state = child.activity().unwrap_or_else(|| "-".to_owned());
        [child.pid.to_string(), app.name.clone(), child.since.clone(), fed, state]
    })
}

fn listener_row(listener: &ListenerStatus) -> [String; 5] {
    [
        listener.service.clone(),
        listener.server.clone(),
        format!("{:?}", listener.state).to_lowercase(),
        listener.since.clone(),
        listener.last_event.clone().unwrap_or_else(|| "-".to_owned()),
    ]
}

fn warnings(text: &mut String, of: &str, warnings: &[Warning]) {
    let mut listed = Vec::new();
    for warning in warnings {
        let Warning { id, since, text: what, .. } = warning;
        let fix = lines_of_fix(&warning.fix, &mut listed).join("\n    ");
        write!(text, "\n{of}: {what} [{id}, since {since}]\n    {fix}\n")
            .expect("writing to a string does not fail");
    }
}

/// Sets the numbered steps of a fix as a list. `listed` has the introductions of the steps in the application's earlier
/// warnings, which are not repeated.
fn lines_of_fix(fix: &Fix, listed: &mut Vec<String>) -> Vec<String> {
    let Some((before, steps, after)) = fix.around_steps() else { return vec![fix.to_string()] };

    let mut lines = Vec::new();
    if listed.contains(&steps.introduction) {
        lines.extend([before.to_string(), "See also the numbered steps above.".to_owned()]);
    } else {
        lines.push(format!("{before} {}", steps.introduction).trim_start().to_owned());
        lines.extend(steps.items.iter().zip(1..).map(|(step, number)| format!("  {number}. {step}")));
        lines.push(steps.remark.clone());
        listed.push(steps.introduction.clone());
    }

    lines.push(after.to_string());
    lines.retain(|line| !line.is_empty());
    lines
}

#[cfg(test)]
mod tests {
    use super::{status, warnings};
    use crate::activator::status::{Status, Warning};
    use crate::diagnosis::fix::{self, Fix};
    use crate::diagnosis::recipes::poison_message;

    #[test]
    fn a_recipe_is_listed_once_and_each_warning_keeps_its_own_advice() {
        let in_comment = Fix::from(poison_message("dbo.q")).then(fix::sql("ALTER QUEUE q WITH STATUS = ON;"));
        let in_prose = Fix::from("find the cause.").then(poison_message("'[dbo].[q]'"));
        let warning = |fix: &Fix| Warning::new("id", "noon".to_owned(), "it fails".to_owned(), fix.clone());

        for cures in [[&in_comment, &in_prose], [&in_prose, &in_comment]] {
            let mut text = String::new();
            warnings(&mut text, "orders", &cures.map(warning));

            for once in [
                "\n      1. If",
                "\n      7. Resume",
                "Pause every",
                "find the cause.",
                "\n    ALTER QUEUE",
                "above",
            ] {
                assert_eq!(text.matches(once).count(), 1, "{once}\n{text}");
            }
            assert!(text.lines().all(|line| line.len() < 140), "{text}");
        }
    }

    #[test]
    fn the_status_shows_what_is_known_and_every_warning_with_its_cure() {
        let status_json = r#"{"version":"1","started":"2026-01-01T00:00:00.000Z","apps":[{"name":"orders",
            "kind":"launch","queue":"Sales.dbo.Orders","depth":7,"oldest":null,"monitor_state":"NOTIFIED",
            "notification":"dead","running":1,"min":1,"max":4,"pending":false,"paused":true,
            "children":[{"launch_id":"00000000-0000-0000-0000-000000000001","pid":4711,"since":"noon",
            "received":null,"kind":"launch"}],
            "last_exit":{"signal":9,"at":"noon","stderr_tail":""},"warnings":[{"id":"notification-dead",
            "since":"noon","text":"it is dead","cure":"CREATE it"}],"notifications":1,"launches":1}],
            "listeners":[{"service":"//n","server":"db,1433","state":"failing","since":"noon",
            "last_event":null,"error":"refused","depth":null,"warnings":[]}]}"#;
        let mut shown: Status = serde_json::from_str(status_json).unwrap();
        for warning in shown.all_warnings() {
            warning.fix = crate::diagnosis::fix::sql(&warning.cure);
        }

        let text = status(&shown);
        for part in [
            "orders",
            "1 of 4 paused",
            "7",
            "NOTIFIED",
            "dead",
            "signal 9 at noon",
            "failing",
            "refused",
            "4711",
        ] {
            assert!(text.contains(part), "{part}\n{text}");
        }
        assert!(text.contains("orders: it is dead [notification-dead, since noon]\n    CREATE it"), "{text}");
    }
}
