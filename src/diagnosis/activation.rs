//! Checks of internal activation: the procedure that the server starts when messages arrive.

use super::facts::{DBO, Facts, OWNER, age};
use super::finding::Sightings;
use super::fix::{self, Purpose};
use crate::client::counted;
use crate::client::inspect::snapshot::{Permission, Queue};
use crate::client::quote;

/// An activated procedure should have executed RECEIVE after this many seconds.
const STARTED_SECONDS: i64 = 10;

/// The queues that start a procedure.
fn activated<'a>(facts: &Facts<'a>) -> impl Iterator<Item = (&'a Queue, &'a str)> {
    let active = facts.queues().filter(|queue| queue.is_activation_enabled);
    active.filter_map(|queue| Some((queue, queue.procedure.as_deref()?)))
}

fn is_missing(facts: &Facts<'_>, queue: &Queue) -> bool {
    queue.procedure_id.is_none() && facts.sees_all()
}

/// The user that the procedure runs as, if that user may not execute it, and the DENY if that is the reason.
fn denied_user<'a>(facts: &Facts<'a>, queue: &Queue) -> Option<(i32, Option<&'a Permission>)> {
    let user = queue.execute_as.filter(|user| *user != OWNER).unwrap_or(DBO);
    let procedure = facts.seen.procedures.iter().find(|it| Some(it.id) == queue.procedure_id)?;
    let scopes = [(0, 0), (1, procedure.id), (3, procedure.schema)];
    let denial = facts.denial(user, "EXECUTE", &scopes, procedure.owner);
    let may = denial.is_none() && (procedure.owner == user || facts.has_right(user, "EXECUTE", &scopes));
    (facts.sees_all() && !may).then_some((user, denial))
}

/// Makes the queue monitor start the procedure again.
fn restart(facts: &Facts<'_>, queue: &Queue) -> String {
    let settings = ["ACTIVATION (STATUS = OFF)", "ACTIVATION (STATUS = ON)"];
    settings.map(|settings| facts.alter_queue_statement(queue, settings)).join(" ")
}

pub(super) fn procedure_missing(facts: &Facts<'_>, found: &mut Sightings) {
    for (queue, procedure) in activated(facts).filter(|(queue, _)| is_missing(facts, queue)) {
        found.add(
            facts.queue(queue),
            format!("the activation procedure {procedure} does not exist"),
            format!("OBJECT_ID({}) is NULL", fix::literal(procedure)),
            fix::after_note("Create the procedure again first.", &facts.sql(&restart(facts, queue))),
        );
    }
}

pub(super) fn procedure_elsewhere(facts: &Facts<'_>, found: &mut Sightings) {
    for (queue, procedure) in activated(facts).filter(|(_, procedure)| procedure.matches("].[").count() > 1) {
        found.add(
            facts.queue(queue),
            format!("the activation procedure {procedure} is in another database, which does not trust its user"),
            "sys.service_queues.activation_procedure has three parts",
            "Move the procedure into this database. Sign it with a certificate if it needs the other database.",
        );
    }
}

pub(super) fn no_readers(facts: &Facts<'_>, found: &mut Sightings) {
    for (queue, procedure) in activated(facts).filter(|(queue, _)| queue.max_readers == 0) {
        found.add(
            facts.queue(queue),
            format!("activation is enabled, but MAX_QUEUE_READERS is 0, so {procedure} never starts"),
            "sys.service_queues.max_readers = 0",
            facts.alter_queue(queue, "ACTIVATION (MAX_QUEUE_READERS = 1)"),
        );
    }
}

pub(super) fn user_missing(facts: &Facts<'_>, found: &mut Sightings) {
    if !facts.sees_all() {
        return;
    }

    for (queue, _) in activated(facts) {
        let Some(user) = queue.execute_as.filter(|user| *user != OWNER) else { continue };
        if !facts.seen.principals.iter().any(|it| it.id == user) {
            found.add(
                facts.queue(queue),
                "the user that the activation procedure runs as does not exist",
                format!("sys.service_queues.execute_as_principal_id = {user}"),
                facts.alter_queue(queue, "ACTIVATION (EXECUTE AS OWNER)"),
            );
        }
    }
}

pub(super) fn not_allowed(facts: &Facts<'_>, found: &mut Sightings) {
    for (queue, procedure) in activated(facts) {
        let Some((user, denial)) = denied_user(facts, queue) else { continue };
        // The pump needs its role, and a GRANT would only hide that.
        if facts.seen.pump_queue() == Some(queue) && super::pump::lacks_role(facts) {
            continue;
        }
        let user = facts.user(user);
        let grant = facts.sql(&format!(
            "GRANT EXECUTE ON {procedure} TO {}; {}",
            quote(&user),
            restart(facts, queue)
        ));
        let grant = grant.with_purpose(Purpose::Grant);
        let (evidence, cure) = match denial {
            None => ("no EXECUTE in sys.database_permissions for that user or its roles".to_owned(), grant),
            Some(denial) => {
                let scope = match denial.class {
                    0 => "the database",
                    1 => "the procedure",
                    _ => "the procedure's schema",
                };
                let denial = format!("DENY {} on {scope} to {}", denial.name, facts.user(denial.to));
                let note = format!("First revoke the {denial}, which overrides a GRANT.");
                (format!("{denial} in sys.database_permissions"), fix::after_note(&note, &grant))
            }
        };
        found.add(
            facts.queue(queue),
            format!("activation runs as {user}, who has no EXECUTE permission on {procedure}"),
            evidence,
            cure,
        );
    }
}

pub(super) fn switched_off(facts: &Facts<'_>, found: &mut Sightings) {
    for queue in facts.queues().filter(|queue| !queue.is_activation_enabled) {
        let ready = facts.contents(queue).ready;
        if let (Some(procedure), 1..) = (&queue.procedure, ready) {
            found.add(
                facts.queue(queue),
                format!(
                    "the queue holds {}, and activation of {procedure} is disabled",
                    counted(ready, "message")
                ),
                "sys.service_queues.is_activation_enabled = 0",
                facts.alter_queue(queue, "ACTIVATION (STATUS = ON)"),
            );
        }
    }
}

/// Reports nothing if another check explains why the procedure cannot start.
pub(super) fn fails(facts: &Facts<'_>, found: &mut Sightings) {
    for (queue, procedure) in activated(facts) {
        let Some(monitor) = facts.monitor(queue) else { continue };
        let ready = facts.contents(queue).ready;
        let since = monitor.activated_seconds.unwrap_or_default();
        let is_stuck =
            monitor.state == "NOTIFIED" && monitor.tasks == 0 && ready > 0 && since >= STARTED_SECONDS;
        if !is_stuck
            || queue.max_readers == 0
            || is_missing(facts, queue)
            || denied_user(facts, queue).is_some()
        {
            continue;
        }
        let restart = facts.sql(&restart(facts, queue));
        found.add(
            facts.queue(queue),
            format!(
                "{procedure} was started {} ago and ended without a RECEIVE, so the server does not start it again",
                age(since)
            ),
            format!("monitor NOTIFIED, no activated task, {} ready", counted(ready, "message")),
            match facts.lacks_owner(&facts.here) {
                true => fix::new_owner(facts, &facts.here.name).then(restart),
                false => fix::after_note(
                    "First find the procedure's error in the SQL Server error log (9724, 28087) and fix it.",
                    &restart,
                ),
            },
        );
    }
}
