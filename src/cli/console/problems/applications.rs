//! Converts the activator's status and warnings to problems.

use std::sync::Arc;

use super::{Health, Page, Problem, Remedy};
use crate::activator::status::{AppStatus, Blocks, ListenerStatus, PairRole, Status, Warning, WarningId};
use crate::cli::console::observation::{Observation, QueueView};
use crate::cli::console::visit::Loaded;
use crate::client::counted;
use crate::diagnosis::fix::{Fix, Part, Purpose, commands};
use crate::diagnosis::{CHECKS, Check};

/// The warnings that share one card with a pause of their application, most informative first.
const PAUSES: [WarningId; 2] = [WarningId::EndpointGone, WarningId::ConsumerPaused];
/// The findings about a queue that only follow from an outage or a pause of its application.
const CONSEQUENCES: [&str; 6] = [
    "conversation-blocked",
    "jobs-overdue",
    "jobs-slowed",
    "poison-suspected",
    "queue-unread",
    "retries-overdue",
];

/// The health as the activator alone sees it.
pub(super) fn own_health(app: &AppStatus) -> Health {
    // Another replica may be handling the messages, so a pause alone does not mean that they are stuck.
    let own = if app.paused { Health::Warning } else { Health::Good };
    app.warnings.iter().map(|warning| health_of_warning(app.is_blocked_by(warning))).fold(own, Health::min)
}

fn health_of_warning(is_blocking: bool) -> Health {
    if is_blocking { Health::Stuck } else { Health::Warning }
}

pub(super) fn add(problems: &mut Vec<Problem>, seen: &Observation, status: &Loaded<Arc<Status>>) {
    let status = match status {
        Ok(status) => status,
        Err(reason) => return problems.push(unreachable(reason)),
    };
    problems.extend(standby(status));
    for app in &status.apps {
        add_application(problems, seen, app);
    }

    problems.extend(status.warnings.iter().map(|warning| of_activator("activator".to_owned(), warning)));
    for listener in &status.listeners {
        add_listener(problems, seen, listener);
    }
}

fn add_listener(problems: &mut Vec<Problem>, seen: &Observation, listener: &ListenerStatus) {
    let queue = seen.queues.iter().find(|queue| queue.services.contains(&listener.service));
    for warning in listener.warnings.iter().cloned().chain(listener.not_listening()) {
        let says_it = |problem: &Problem| {
            queue.is_some_and(|queue| affects(problem, seen, queue))
                && has_check(problem, &warning, Check::id_of_service)
        };
        if !problems.iter().any(says_it) {
            problems.push(of_activator(format!("notification service {}", listener.service), &warning));
        }
    }
}

fn of_activator(subject: String, warning: &Warning) -> Problem {
    Problem { subject, ..of_warning(warning, warning.blocks() != Blocks::Nothing) }
}

fn add_application(problems: &mut Vec<Problem>, seen: &Observation, app: &AppStatus) {
    let queue = seen.queue_of_application(&app.queue);
    let is_of_queue = |problem: &Problem| queue.is_some_and(|queue| problem.queues.contains(&queue.id));
    for problem in problems.iter_mut().filter(|problem| is_of_queue(problem)) {
        problem.fix = for_application(&problem.fix, app);
    }

    let located = |problem: Problem| Problem {
        subject: format!("application {}", app.name),
        page: Some(Page::Application(app.name.clone())),
        queues: queue.iter().map(|queue| queue.id).collect(),
        fix: for_application(&problem.fix, app),
        ..problem
    };

    let mut others = Vec::new();
    for warning in app.warnings.iter().filter(|it| PAUSES.iter().all(|id| it.id != *id)) {
        match problems.iter_mut().find(|it| queue.is_some_and(|queue| repeats(warning, it, seen, queue))) {
            Some(problem) => problem.applications.push(app.name.clone()),
            None => others.push(located(of_warning(warning, app.is_blocked_by(warning)))),
        }
    }

    if let Some(outage) = outage(app, queue) {
        let follows = |problem: &Problem| is_of_queue(problem) && CONSEQUENCES.contains(&problem.id.as_str());
        let health =
            problems.iter().filter(|it| follows(it)).map(|it| it.health).fold(outage.health, Health::min);
        problems.retain(|problem| !follows(problem));
        problems.push(located(Problem { health, ..outage }));
    }
    problems.extend(others);
}

/// The fix with the name of the application in its commands.
fn for_application(fix: &Fix, app: &AppStatus) -> Fix {
    let mut fix = fix.clone();
    for command in fix.activator_commands() {
        command.name_application(&app.name);
    }
    fix
}

/// The one problem of an application that is paused, or whose messages all fail.
fn outage(app: &AppStatus, queue: Option<&QueueView>) -> Option<Problem> {
    let warning = PAUSES.iter().find_map(|id| app.warnings.iter().find(|warning| warning.id == *id));
    let is_held = app.paused || app.retry_after.is_some();
    let resume = is_held.then(|| Remedy::ResumeApplication(app.name.clone()));
    // The activator's depth can be a minute old, and the page shows that of the console's own poll.
    let depth = queue.and_then(|queue| queue.row.messages).map(i64::unsigned_abs).or(app.depth);
    let waiting = depth
        .filter(|depth| *depth > 0)
        .map(|depth| format!("its queue holds {}", counted(depth, "message")));

    match warning {
        Some(warning) if !app.paused || warning.id == WarningId::EndpointGone => {
            // The activator suggests this only if it cannot rule out that the messages are to blame.
            let freed = queue.filter(|_| warning.fix.purpose() == Some(Purpose::FreeQueue));
            let remedy = resume.or_else(|| freed.map(|queue| Remedy::FreeQueue(queue.row.queue.clone())));
            let seen = [warning.text.clone()].into_iter().chain(waiting).collect();
            Some(Problem { seen, remedy, ..of_warning(warning, app.is_blocked_by(warning)) })
        }
        _ => app.paused.then(|| Problem {
            health: own_health(app),
            id: "paused".to_owned(),
            seen: ["it is paused on this activator; other replicas are not affected".to_owned()]
                .into_iter()
                .chain(waiting)
                .collect(),
            fix: Part::Command(commands::resume(&app.name).into()).into(),
            remedy: resume,
            ..Problem::default()
        }),
    }
}

fn of_warning(warning: &Warning, is_blocking: bool) -> Problem {
    Problem {
        health: health_of_warning(is_blocking),
        id: warning.id.clone(),
        seen: vec![warning.text.clone()],
        evidence: format!("the activator has reported this since {}", warning.since),
        fix: warning.fix.clone(),
        page: Some(Page::Applications),
        ..Problem::default()
    }
}

/// Whether the warning of the application with this queue says the same as a problem. Their texts differ, because the
/// activator's numbers can be a minute old.
fn repeats(warning: &Warning, problem: &Problem, seen: &Observation, queue: &QueueView) -> bool {
    let is_disabled = problem.id == "queue-off" && problem.queues.contains(&queue.id);
    let follows_from_it = warning.id == WarningId::CannotReceive || warning.id == WarningId::HeldQueueOff;
    (is_disabled && follows_from_it)
        || (affects(problem, seen, queue) && has_check(problem, warning, Check::id_of_application))
}

/// Whether a problem is about this queue or its services, or about what all queues depend on, such as the pump.
fn affects(problem: &Problem, seen: &Observation, queue: &QueueView) -> bool {
    let pump = seen.snapshot.pump_queue().map(|pump| pump.id);
    let is_shared = problem.services.is_empty()
        && problem.unseen_queue.is_none()
        && problem.queues.iter().all(|id| Some(*id) == pump);
    is_shared || problem.concerns(queue)
}

/// Whether one of the problem's findings comes from the check that raises this warning. `raised_as` gives the id that a
/// check has in the activator.
fn has_check(problem: &Problem, warning: &Warning, raised_as: fn(&Check) -> Option<&'static str>) -> bool {
    let id = warning.id.as_str();
    let mut checks = CHECKS.iter().filter(|check| check.id == id || raised_as(check) == Some(id));
    checks.any(|check| problem.findings.iter().any(|finding| finding.id == check.id))
}

fn unreachable(reason: &str) -> Problem {
    Problem {
        health: Health::Stuck,
        id: "activator-unreachable".to_owned(),
        subject: "activator".to_owned(),
        seen: vec!["the activator does not answer, so its applications may not be running".to_owned()],
        evidence: reason.to_owned(),
        fix: "Start the activator. If it is running, run the console as the same user and with the same --config or --state.".into(),
        page: Some(Page::Applications),
        ..Problem::default()
    }
}

fn standby(status: &Status) -> Option<Problem> {
    let pair = status.pair.as_ref().filter(|pair| pair.role == PairRole::Standby)?;
    let active = if pair.active_on.is_empty() { "another machine" } else { &pair.active_on };
    Some(Problem {
        health: Health::Unknown,
        id: "activator-standby".to_owned(),
        subject: "activator".to_owned(),
        seen: vec![
            "this activator is the standby of a pair, so the state of the applications is unknown".to_owned(),
        ],
        fix: format!("Run the console beside the active one, on {active}.").into(),
        page: Some(Page::Applications),
        ..Problem::default()
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn an_application_is_stuck_only_with_a_warning_that_blocks_it() {
        for (id, has_usable_queue, expected) in [
            ("exits-without-receive", true, Health::Stuck),
            ("consumer-failing", true, Health::Stuck),
            ("database-single-user", false, Health::Stuck),
            ("database-single-user", true, Health::Warning),
            ("exits-with-error", false, Health::Warning),
            ("of-another-version", false, Health::Warning),
        ] {
            let app = json!({
                "name": "orders", "kind": "launch", "queue": "Shop.dbo.Orders", "running": 0, "min": 1, "max": 1,
                "pending": false, "paused": false, "children": [], "notifications": 0, "launches": 0,
                "warnings": [{ "id": id, "since": "", "text": "", "cure": "" }],
            });
            let mut app: AppStatus = serde_json::from_value(app).unwrap();
            app.details.has_usable_queue = has_usable_queue;
            assert_eq!(own_health(&app), expected, "{id}");
        }
    }
}
