//! The line of `doctor --to` that says whether messages to the target share dialogs, and why.

use crate::client::inspect::Snapshot;
use crate::client::{Broker, CREATE_TABLES};
use crate::printable;

/// The rule for a service about which nothing is known, and whose dialogs the pump could not close.
const DEFAULT_RULE: &str = "shared by default";

/// Asks the pump for the target's rule. This is no check, so a failure appears only in the line.
pub(super) async fn line(broker: Option<&Broker>, service: &str, snapshot: &Snapshot) -> String {
    let answer = match broker {
        None => "only the server knows whether it is shared, separate or unknown; run this without a file"
            .to_owned(),
        Some(broker) => match broker.admin().reader_of_service(service).await {
            Ok(reader) => explain(reader.basis.as_deref(), place_of(service, snapshot)),
            Err(error) => format!("cannot read whether it is shared, separate or unknown: {error}"),
        },
    };
    printable::line(&format!("target {service}: {answer}")).into_owned()
}

/// Where a service is, as far as this login can see.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Place {
    Here,
    Elsewhere,
    Unseen,
}

fn place_of(service: &str, snapshot: &Snapshot) -> Place {
    if snapshot.services.iter().any(|it| it.name == service) {
        Place::Here
    } else if snapshot.server.sees_definitions {
        Place::Elsewhere
    } else {
        Place::Unseen
    }
}

/// `rule` is a result of `rule_with_queue` in `sql/pump/04-targets.sql`, or `None` if this login finds no pump.
fn explain(rule: Option<&str>, place: Place) -> String {
    let Some(rule) = rule else {
        return format!(
            "this login finds no pump in this database, and without the pump every target is shared; install it with {CREATE_TABLES}"
        );
    };

    let explained = match (rule, place) {
        ("shared by setting", _) => "shared, because ssbroker.set_target has set that",
        ("separate by setting", _) => "separate, because ssbroker.set_target has set that",
        ("separate by end", _) => {
            "separate, because code outside ssbroker has ended one of its shared dialogs"
        }
        ("separate by procedure", _) => "separate, because its queue has an activation procedure",
        ("shared by record", _) => "shared, because its queue is recorded as one that ssbroker reads",
        ("shared by upgrade", _) => {
            "shared, because an upgrade has found that its procedure keeps dialogs open"
        }
        ("unknown", _) => {
            "unknown, because ssbroker has not read its queue and ssbroker.set_target has set nothing"
        }
        (DEFAULT_RULE, Place::Here) => {
            "shared by default, because a route leads out of this database, the service is ssbroker's own, or the pump is outdated"
        }
        (DEFAULT_RULE, Place::Elsewhere) => "shared by default",
        (DEFAULT_RULE, Place::Unseen) => {
            "shared by default, as is a service that is not in this database; this login cannot see where it is"
        }
        // A later schema version may have further rules.
        (other, _) => other,
    };

    match place {
        Place::Elsewhere => format!("{explained}; the service is not in this database"),
        Place::Here | Place::Unseen => explained.to_owned(),
    }
}
