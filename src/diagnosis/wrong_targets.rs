//! Checks of dialogs to a service that does not exist, usually because the sender has named the wrong one.
//!
//! One mistake has one finding. That is `held-no-service` while the server holds messages for that reason, and otherwise
//! one of the checks here.

use std::collections::BTreeSet;

use super::facts::{DBO, Facts, Pair};
use super::finding::{Sightings, Subject};
use super::fix::{Fix, Prose, code, prose, with_commands};
use super::nearest::meant_service;
use super::routing::RouteEnd;
use super::{fix, outbox};
use crate::client::inspect::snapshot::{Held, Queue, Service};
use crate::client::quote;
use crate::printable::shell_option;

/// The server also fails to find a service whose broker is disabled. That service exists, so it is not reported here.
pub(super) fn missing(facts: &Facts<'_>, found: &mut Sightings) {
    for pair in unreported(facts).filter(|pair| facts.other_case(pair.to).is_none()) {
        let seen = if always_ends(facts, pair.to, pair.broker, RouteEnd::Refused) {
            format!("the broker instance that the dialog names has no service {}", pair.to)
        } else if is_nowhere(facts, pair.to, pair.broker) {
            format!(
                "no database of this server has a service {}, and no route leads to another server",
                pair.to
            )
        } else {
            continue;
        };

        let advice =
            facts.seen.held.iter().filter(|it| is_of(it, pair)).find_map(|it| fix_waiting(facts, it));
        found.add(
            Subject::pair(pair.from, pair.to),
            seen,
            "no such row in sys.services",
            advice.unwrap_or_else(|| fix_sender(facts, pair.to).into()),
        );
    }
}

pub(super) fn wrong_case(facts: &Facts<'_>, found: &mut Sightings) {
    for pair in unreported(facts) {
        if let Some(actual) = facts.other_case(pair.to) {
            found.add(
                Subject::pair(pair.from, pair.to),
                case_matters(actual),
                format!("TO SERVICE '{}', sys.services.name = {actual}", pair.to),
                format!("Change the sender to begin its dialogs TO SERVICE {}.", fix::literal(actual)),
            );
        }
    }
}

pub(super) fn case_matters(actual: &str) -> String {
    format!("the service is named {actual}, and service names are case-sensitive")
}

/// Whether it is certain that no database of this server has the service, and that no route leads to it.
pub(super) fn is_nowhere(facts: &Facts<'_>, service: &str, broker: Option<&str>) -> bool {
    always_ends(facts, service, broker, RouteEnd::Waits(9793))
        && facts.service_names().all(|name| name != service)
}

fn always_ends(facts: &Facts<'_>, service: &str, broker: Option<&str>, end: RouteEnd<'_>) -> bool {
    facts.sees_neighbours() && facts.way_to(service, broker).choices.iter().all(|choice| choice.end == end)
}

fn is_of(held: &Held, pair: &Pair<'_>) -> bool {
    held.from_service == pair.from && held.to_service == pair.to
}

/// The pairs that `held-no-service` does not cover.
fn unreported<'a>(facts: &'a Facts<'a>) -> impl Iterator<Item = &'a Pair<'a>> {
    facts.pairs.iter().filter(move |pair| {
        !facts.seen.held.iter().any(|it| is_of(it, pair) && outbox::lacks_service(facts, it))
    })
}

/// The advice if no message could still be delivered. Creating the misspelt service would only hide the mistake.
fn fix_sender(facts: &Facts<'_>, target: &str) -> Prose {
    let guess = intended(facts, target).map(|(it, _)| format!(", probably to {}", fix::literal(&it.name)));
    prose![
        format!(
            "Correct the target in the sender{}, and send the messages again.",
            guess.unwrap_or_default()
        ),
        " If the target is correct, run ",
        code(format!("CREATE SERVICE {} ON QUEUE <queue> ({});", quote(target), contracts(facts, target))),
        " or create a route to the server that has the service.",
    ]
}

/// Says how to deliver or discard these messages. `None` if a new service in this database would not get them.
pub(super) fn fix_waiting(facts: &Facts<'_>, held: &Held) -> Option<Fix> {
    let target = held.to_service.as_str();
    let names_broker = held.to_broker.as_ref().is_some_and(|broker| !broker.is_empty());
    let is_known = facts.service_names().any(|name| name == target);
    if names_broker || is_known || !facts.pairs.iter().any(|pair| is_of(held, pair)) {
        return None;
    }

    let sharing = if held.count > held.conversations {
        " They share dialogs, so a reader that ends each conversation deletes some of them."
    } else {
        ""
    };
    let discard = format!(
        "ssbroker end {} {} --cleanup --yes",
        shell_option("service", &held.from_service),
        shell_option("to", target)
    );
    let rest = prose![
        sharing,
        with_commands(
            " If the service is on another server, create a route instead (`ssbroker setup print routes`)."
        ),
        " To discard the messages, run ",
        code(discard),
        ", which deletes them.",
    ];

    let Some((service, queue)) = intended(facts, target) else {
        let advice = prose![
            "Correct the target in the sender if it is wrong. To deliver the waiting messages, create the service on \
             the queue that they were meant for: ",
            code(create(facts, target, DBO, "<queue>")),
            rest,
        ];
        return Some(advice.into());
    };

    let note = format!(
        "Correct the target in the sender, probably to {}. Run the following only if the waiting messages were meant \
         for that service: it delivers them to its queue. Keep the new service until they are handled.",
        fix::literal(&service.name)
    );
    Some(fix::after_note(
        prose![note, rest],
        &facts.sql(&create(facts, target, service.owner, &queue.quoted())),
    ))
}

/// The service that the senders probably meant, and its queue.
fn intended<'a>(facts: &Facts<'a>, target: &str) -> Option<(&'a Service, &'a Queue)> {
    // A binding shows that the target is meant to be in another database.
    if facts.seen.bindings.iter().any(|binding| binding.service == target) {
        return None;
    }

    let accepts_all = |service: &Service| {
        let accepted = facts.accepted(&service.name, |id| id == facts.here.id);
        let mut used = facts.pairs.iter().filter(|pair| pair.to == target).filter_map(|pair| pair.contract);
        used.all(|contract| accepted.contains(&contract))
    };
    let candidates: Vec<_> = facts
        .services()
        .filter(|it| it.name != target && !it.name.starts_with("//ssbroker/") && accepts_all(it))
        .map(|it| (it.name.as_str(), facts.seen.queue_of(it.id).map(|queue| queue.name.as_str())))
        .collect();

    let name = facts.other_case(target).or_else(|| meant_service(target, &candidates))?;
    facts.services().find(|it| it.name == name).zip(facts.queue_of(name))
}

/// The quoted contracts of all dialogs to the target. A dialog fails if the new service lacks its contract.
fn contracts(facts: &Facts<'_>, target: &str) -> String {
    let used = facts.pairs.iter().filter(|pair| pair.to == target).filter_map(|pair| pair.contract);
    let quoted: BTreeSet<String> = used.map(quote).collect();
    if quoted.is_empty() { quote("DEFAULT") } else { Vec::from_iter(quoted).join(", ") }
}

/// Creates the target. A waiting dialog would fail without SEND, so the grants are in the same transaction.
fn create(facts: &Facts<'_>, target: &str, owner: i32, queue: &str) -> String {
    let name = quote(target);
    let authorization =
        if owner == DBO { String::new() } else { format!(" AUTHORIZATION {}", quote(&facts.user(owner))) };
    let statement =
        format!("CREATE SERVICE {name}{authorization} ON QUEUE {queue} ({});", contracts(facts, target));

    let senders: BTreeSet<String> = facts
        .services()
        .filter(|it| facts.pairs.iter().any(|pair| pair.to == target && pair.from == it.name))
        .filter(|it| it.owner != DBO && it.owner != owner)
        .map(|it| quote(&facts.user(it.owner)))
        .collect();
    if senders.is_empty() {
        return statement;
    }
    format!(
        "SET XACT_ABORT ON; BEGIN TRANSACTION; {statement} GRANT SEND ON SERVICE::{name} TO {}; COMMIT;",
        Vec::from_iter(senders).join(", ")
    )
}
