//! Checks of the transmission queue: why messages wait there, and the fix for the objects involved.

use std::collections::BTreeSet;

use super::facts::{EVENT_CONTRACT, Facts, age};
use super::finding::{Sightings, Subject};
use super::fix::{Fix, Prose, code, prose, with_commands};
use super::held_reasons::{Reason, by_id, reason};
use super::neighbours::use_certificates;
use super::routing::RouteEnd;
use super::{fix, queues, wrong_targets};
use crate::client::counted;
use crate::client::inspect::snapshot::{Database, Held};
use crate::client::quote;

/// A message without a status counts as unacknowledged after this many seconds.
const UNACKNOWLEDGED: i64 = 120;
/// The advice for a status that no reason matches.
const LOOK_IT_UP: &str =
    "Search sys.messages for this text to find its error number, then look that number up.";

/// Messages that the server could not deliver.
#[derive(Clone, Copy)]
pub(super) struct Undelivered<'a> {
    pub(super) status: &'a str,
    pub(super) from: &'a str,
    pub(super) to: &'a str,
    pub(super) broker: Option<&'a str>,
}

impl<'a> From<&'a Held> for Undelivered<'a> {
    fn from(it: &'a Held) -> Self {
        Self {
            status: &it.status,
            from: &it.from_service,
            to: &it.to_service,
            broker: it.to_broker.as_deref(),
        }
    }
}

/// Why messages wait, and what to do.
pub(super) struct Explanation {
    /// `None` for a status that is not known.
    pub(super) reason: Option<&'static Reason>,
    pub(super) cause: String,
    pub(super) cure: Fix,
}

pub(super) fn explain(facts: &Facts<'_>, it: Undelivered<'_>) -> Explanation {
    let target = facts.database_with(it.to, it.broker);
    let Some(reason) = real_reason(facts, it.status, target) else {
        let cause = "the server gives a reason that ssbroker does not know".to_owned();
        return Explanation { reason: None, cause, cure: LOOK_IT_UP.into() };
    };
    let user = user_in(it.status).map(|user| format!(" ({})", facts.user(user))).unwrap_or_default();
    let cure = exact_fix(facts, reason, it, target).unwrap_or_else(|| with_commands(reason.cure).into());
    let leaves =
        || facts.way_to(it.to, it.broker).choices.iter().any(|choice| choice.end == RouteEnd::Leaves);
    let means = match reason.id {
        "held-no-key" if leaves() => {
            "a dialog to another server needs a master key that the server can open, and the database has none"
        }
        _ => reason.means,
    };
    Explanation { reason: Some(reason), cause: format!("{means}{user}"), cure }
}

/// The server says that it cannot find a service when Service Broker is disabled in the service's database.
fn real_reason(facts: &Facts<'_>, status: &str, target: Option<&Database>) -> Option<&'static Reason> {
    let stated = reason(status)?;
    match target.filter(|target| stated.id == "held-no-service" && !target.is_broker_enabled) {
        Some(target) if target.id == facts.here.id => by_id("held-broker-off"),
        Some(_) => by_id("held-target-off"),
        None => Some(stated),
    }
}

/// The fix with the names of the objects, where the snapshot shows them.
fn exact_fix(
    facts: &Facts<'_>,
    reason: &Reason,
    it: Undelivered<'_>,
    target: Option<&Database>,
) -> Option<Fix> {
    let here = &facts.here;
    match reason.id {
        "held-owner" => Some(new_owners(facts, it.status, target)),
        "held-broker-off" => Some(fix::enable_broker(facts, here)),
        "held-target-off" => {
            target.filter(|it| !it.is_broker_enabled).map(|it| fix::enable_broker(facts, it))
        }
        "held-no-instance" | "held-no-route"
            if target.is_none()
                && it.broker.is_some_and(|broker| facts.has_pooled_dialogs(it.to, broker)) =>
        {
            Some(prose!["Create a route to the server that has the broker instance.", if_moved(it.to)].into())
        }
        "held-no-route" => target.map(|_| fix::local_route(facts)),
        "held-queue-off" => {
            let mut queues = [it.to, it.from].into_iter().filter_map(|service| facts.queue_of(service));
            queues.find(|queue| !queue.is_receive_enabled).map(|queue| queues::enable(facts, queue))
        }
        "held-no-key" => {
            // If the server can open the sender's key, the error is about the target's.
            let other = target.filter(|target| here.has_master_key && !target.has_master_key);
            Some(fix::usable_master_key(facts, &other.unwrap_or(here).name))
        }
        "held-target-key" => database_in(it.status).map(|name| fix::usable_master_key(facts, name)),
        "held-no-access" if facts.lacks_owner(here) && here.is_trustworthy => {
            Some(fix::new_owner(facts, &here.name))
        }
        "held-no-access" => {
            let is_bound = facts.seen.bindings.iter().any(|binding| binding.service == it.to);
            (!here.is_trustworthy && !is_bound).then(|| fix::trust(facts, use_certificates()))
        }
        "held-certificate-inactive" => {
            let user = user_in(it.status)?;
            let certificate = facts.seen.certificates.iter().find(|it| it.owner == user && !it.is_active)?;
            Some(facts.sql(&format!(
                "ALTER CERTIFICATE {} WITH ACTIVE FOR BEGIN_DIALOG = ON;",
                quote(&certificate.name)
            )))
        }
        _ => None,
    }
}

/// Follows another sentence.
fn if_moved(service: &str) -> Prose {
    prose![
        " If the service has moved to another database or got NEW_BROKER, its dialogs belong to the old broker \
         instance, and this resends the messages of pooled dialogs: ",
        code(fix::reroute(service)),
    ]
}

/// Gives a new owner to each database of the dialog that lacks one, or that the status points to by its name or
/// its owner. Without any such sign, it is the sender's database.
fn new_owners(facts: &Facts<'_>, status: &str, target: Option<&Database>) -> Fix {
    let is_meant = |it: &&Database| {
        facts.lacks_owner(it) || it.owner.as_ref().is_some_and(|owner| status.contains(&format!("'{owner}'")))
    };
    let databases = [Some(&facts.here), target].into_iter().flatten().filter(is_meant);
    let mut names: BTreeSet<&str> = databases.map(|it| it.name.as_str()).chain(database_in(status)).collect();
    if names.is_empty() {
        names.insert(&facts.here.name);
    }
    names.iter().map(|name| fix::new_owner(facts, name)).fold(Fix::default(), Fix::then)
}

/// The database that a status names.
fn database_in(status: &str) -> Option<&str> {
    let (_, rest) = status.split_once("database '")?;
    Some(rest.split_once("'. ").or_else(|| rest.rsplit_once('\''))?.0)
}

/// The user that a status names by its number.
fn user_in(status: &str) -> Option<i32> {
    let (_, rest) = status.split_once("(Id: ").or_else(|| status.split_once("(ID "))?;
    rest.split(')').next()?.parse().ok()
}

fn waiting(it: &Held) -> String {
    format!(
        "the transmission queue holds {}, the oldest for {}",
        counted(it.count, "message"),
        age(it.seconds)
    )
}

/// Whether `held-no-service` reports these messages.
pub(super) fn lacks_service(facts: &Facts<'_>, it: &Held) -> bool {
    let target = facts.database_with(&it.to_service, it.to_broker.as_deref());
    real_reason(facts, &it.status, target).is_some_and(|reason| reason.id == "held-no-service")
}

/// Like [`explain`], with the details of a wrong target.
fn explain_held(facts: &Facts<'_>, it: &Held) -> Explanation {
    let general = explain(facts, it.into());
    if !lacks_service(facts, it) {
        return general;
    }
    Explanation {
        reason: general.reason,
        cause: facts.other_case(&it.to_service).map_or(general.cause, wrong_targets::case_matters),
        cure: wrong_targets::fix_waiting(facts, it).unwrap_or(general.cure),
    }
}

/// Messages that wait for the reason with this id, or for an unknown reason.
pub(super) fn held_for(id: Option<&str>, facts: &Facts<'_>, found: &mut Sightings) {
    // The activator reports events as `notification-held`.
    let is_relevant = |it: &&Held| facts.watcher.is_none() || it.contract != EVENT_CONTRACT;
    for it in facts.seen.held.iter().filter(is_relevant).filter(|it| !it.status.trim().is_empty()) {
        let Explanation { reason, cause, cure } = explain_held(facts, it);
        if reason.map(|reason| reason.id) == id {
            let numbers = reason.map(|reason| format!(" (errors {})", reason.numbers)).unwrap_or_default();
            found.add(
                Subject::pair(&it.from_service, &it.to_service),
                format!("{}: {cause}", waiting(it)),
                format!("sys.transmission_queue.transmission_status{numbers}: {}", it.status),
                cure,
            );
        }
    }
}

pub(super) fn unexplained(facts: &Facts<'_>, found: &mut Sightings) {
    held_for(None, facts, found);
}

/// C107 and C108: messages that were sent but never acknowledged.
pub(super) fn unacknowledged(facts: &Facts<'_>, found: &mut Sightings) {
    for it in facts.seen.held.iter().filter(|it| it.status.trim().is_empty() && it.seconds >= UNACKNOWLEDGED)
    {
        let moved = it.to_broker.as_ref().map(|_| if_moved(&it.to_service)).unwrap_or_default();
        found.add(
            Subject::pair(&it.from_service, &it.to_service),
            format!("{}: the peer has not acknowledged them", waiting(it)),
            "rows of sys.transmission_queue with an empty transmission_status",
            with_commands(
                "Run `ssbroker doctor` on the other server. It may lack a return route (`ssbroker setup print routes`) \
                 or this side's current certificate (`ssbroker setup print dialog-trust --side to`), or its queue may \
                 be disabled. In those cases, do not send the messages again.",
            )
            .and(moved),
        );
    }
}
