//! Messages that wait in the transmission queue: each text the server gives as reason, explained.

use super::facts::{Facts, age};
use super::finding::{Sightings, Subject, with_safe_order};

/// A reason to wait.
#[derive(Clone, Copy, Debug)]
pub(super) struct Reason {
    pub(super) id: &'static str,
    /// Numbers in `sys.messages` of the texts, for readers of error logs.
    numbers: &'static str,
    /// Parts of the server's English texts; one of them is enough.
    phrases: &'static [&'static str],
    /// What it means.
    pub(super) means: &'static str,
    /// What helps.
    pub(super) cure: &'static str,
}

/// The reasons; the first that fits counts.
pub(super) const REASONS: &[Reason] = &[
    Reason {
        id: "held-broker-off",
        numbers: "9791",
        phrases: &["broker is disabled in the sender's database"],
        means: "the broker of this database is off",
        cure: "ALTER DATABASE CURRENT SET ENABLE_BROKER WITH ROLLBACK IMMEDIATE;",
    },
    Reason {
        id: "held-no-route",
        numbers: "9750",
        phrases: &["No route matches"],
        means: "no route leads to the service",
        cure: "CREATE ROUTE .. WITH SERVICE_NAME = .., ADDRESS = ..; see: ssbroker routes explain",
    },
    Reason {
        id: "held-no-service",
        numbers: "9793, 9796",
        phrases: &["target service name could not be found", "service name matched a LOCAL route"],
        means: "no service of that name is on this server, where the route leads",
        cure: "correct the name (upper and lower case count), create the service, or route to its server",
    },
    Reason {
        id: "held-no-instance",
        numbers: "9795",
        phrases: &["Could not find the target broker"],
        means: "the dialog belongs to a broker that this server does not have",
        cure: with_safe_order!(
            "route to the server that has it; if that broker is gone, end the dialog and send its messages on a new one"
        ),
    },
    Reason {
        id: "held-target-off",
        numbers: "28012 to 28018",
        phrases: &["Service Broker in the target database is unavailable", "target database is unavailable"],
        means: "the broker of the target's database is off or the database cannot be used",
        cure: "there: ALTER DATABASE .. SET ENABLE_BROKER WITH ROLLBACK IMMEDIATE;",
    },
    Reason {
        id: "held-queue-off",
        numbers: "28021, 9749",
        phrases: &["could not be delivered to the local service", "target queue is busy"],
        means: "the queue of the target service is off",
        cure: "ALTER QUEUE .. WITH STATUS = ON; after the message that switched it off has been found",
    },
    Reason {
        id: "held-no-binding",
        numbers: "9727",
        phrases: &["no remote service binding"],
        means: "the dialog was begun with encryption (the default), and no binding says who the other side is",
        cure: "BEGIN DIALOG .. WITH ENCRYPTION = OFF; or CREATE REMOTE SERVICE BINDING .. TO SERVICE '..' WITH USER = ..;",
    },
    Reason {
        id: "held-no-certificate",
        numbers: "9731",
        phrases: &["no security certificate bound"],
        means: "a user has no certificate to secure the dialog with",
        cure: "CREATE CERTIFICATE .. AUTHORIZATION that user; and give its public part to the other side",
    },
    Reason {
        id: "held-no-private-key",
        numbers: "9733, 9737",
        phrases: &["no private key", "password protected"],
        means: "the private key of a certificate is not here, or a password protects it",
        cure: "make or import the certificate of that user with its key, ENCRYPTION BY the master key",
    },
    Reason {
        id: "held-certificate-inactive",
        numbers: "9767",
        phrases: &["disabled for use with BEGIN DIALOG"],
        means: "a certificate may not be used to begin dialogs",
        cure: "ALTER CERTIFICATE .. WITH ACTIVE FOR BEGIN_DIALOG = ON;",
    },
    Reason {
        id: "held-certificate-dates",
        numbers: "28024, 28025",
        phrases: &["not yet valid", "has expired"],
        means: "a certificate has expired, or is not valid yet",
        cure: "make a new one for the same user, and give its public part to the other side",
    },
    Reason {
        id: "held-certificate-unknown",
        numbers: "11229",
        phrases: &["security context could not be retrieved"],
        means: "the other side does not know the certificate of this one, or lacks the key of its own",
        cure: "there: CREATE CERTIFICATE .. AUTHORIZATION the user that stands for this side, FROM FILE = '..';",
    },
    Reason {
        id: "held-no-control",
        numbers: "28056",
        phrases: &["control permission on the service"],
        means: "the user whose certificate secures the target service neither owns nor controls it",
        cure: "there: GRANT CONTROL ON SERVICE::.. TO that user;",
    },
    Reason {
        id: "held-target-key",
        numbers: "28054",
        phrases: &["needs to access the master key"],
        means: "the target's database has no master key that the broker can open",
        cure: "there: CREATE MASTER KEY ..; or ALTER MASTER KEY ADD ENCRYPTION BY SERVICE MASTER KEY;",
    },
    Reason {
        id: "held-no-key",
        numbers: "28050, 28051",
        phrases: &["master key"],
        means: "the dialog was begun with encryption (the default), and the database has no master key",
        cure: "BEGIN DIALOG .. WITH ENCRYPTION = OFF; or CREATE MASTER KEY ENCRYPTION BY PASSWORD = '..';",
    },
    Reason {
        id: "held-no-access",
        numbers: "28005 with 916",
        phrases: &["Error: 916", "916,"],
        means: "the target's database does not let in who sends",
        cure: "secure the dialog with certificates, or make the sender's database TRUSTWORTHY",
    },
    Reason {
        id: "held-security",
        numbers: "9728 to 9735, 9762 to 9768",
        phrases: &["certificate", "security", "principal"],
        means: "the dialog is to be secured, and something for it is missing",
        cure: "each database needs the other's certificate; ssbroker setup print dialog-security writes the script",
    },
    Reason {
        id: "held-no-transport",
        numbers: "9666, 9748",
        phrases: &["transport is disabled or not configured", "transport is not available"],
        means: "the route leads to another server, and this one has no endpoint for Service Broker",
        cure: "CREATE ENDPOINT .. FOR SERVICE_BROKER; or correct the route",
    },
    Reason {
        id: "held-unreachable",
        numbers: "9736, 9751 to 9759, 9783, 9785, 28026 to 28039",
        phrases: &["unreachable", "onnection", "Authentication failed", "DNS", "address"],
        means: "the other server cannot be reached, or refuses the connection",
        cure: "check host and port of the route, firewalls, and CONNECT on the endpoint there",
    },
    Reason {
        id: "held-peer-ended",
        numbers: "9779",
        phrases: &["received an END CONVERSATION message"],
        means: "the other side has ended the conversation, and this one sends on",
        cure: with_safe_order!("send the pending messages on a new dialog, then end this one"),
    },
    Reason {
        id: "held-peer-failed",
        numbers: "9784",
        phrases: &["received an error message on this conversation"],
        means: "the other side has refused a message; what follows it is kept back",
        cure: with_safe_order!(
            "read the Error in the sender's queue (ssbroker peek) and fix its cause; send the pending messages on a \
             new dialog, then end this one"
        ),
    },
];

/// Blank for longer than this many seconds: the other side does not acknowledge.
const UNACKNOWLEDGED: i64 = 120;

/// Why a message with this status waits.
pub(super) fn reason(status: &str) -> Option<&'static Reason> {
    let fits = |reason: &&Reason| reason.phrases.iter().any(|phrase| status.contains(phrase));
    REASONS.iter().find(fits)
}

/// The same in words, with its cure.
#[cfg(feature = "cli")]
pub(crate) fn held_reason(status: &str) -> Option<(&'static str, &'static str)> {
    reason(status).map(|reason| (reason.means, reason.cure))
}

/// Messages that wait for this reason.
pub(super) fn held_for(wanted: &Reason, facts: &Facts<'_>, found: &mut Sightings) {
    for it in &facts.seen.held {
        if reason(&it.status).is_none_or(|reason| reason.id != wanted.id) {
            continue;
        }
        found.add(
            Subject::pair(&it.from_service, &it.to_service),
            format!(
                "{} waiting, the oldest for {}: {}{}",
                it.count,
                age(it.seconds),
                wanted.means,
                user_in(&it.status).map(|user| format!(" ({})", facts.user(user))).unwrap_or_default()
            ),
            format!("sys.transmission_queue.transmission_status (errors {}): {}", wanted.numbers, it.status),
            wanted.cure,
        );
    }
}

/// The user that a text names by its number.
fn user_in(status: &str) -> Option<i32> {
    let (_, rest) = status.split_once("(Id: ").or_else(|| status.split_once("(ID "))?;
    rest.split(')').next()?.parse().ok()
}

/// C107 and C108: sent, never acknowledged.
pub(super) fn unacknowledged(facts: &Facts<'_>, found: &mut Sightings) {
    for it in facts.seen.held.iter().filter(|it| it.status.trim().is_empty() && it.seconds >= UNACKNOWLEDGED)
    {
        found.add(
            Subject::pair(&it.from_service, &it.to_service),
            format!("{} sent and not acknowledged, the oldest {} ago", it.count, age(it.seconds)),
            "rows of sys.transmission_queue with an empty transmission_status",
            "run ssbroker doctor on the other server: it may lack a route back; do not send them again",
        );
    }
}

/// Texts in other languages than English, and rare ones.
pub(super) fn unexplained(facts: &Facts<'_>, found: &mut Sightings) {
    for it in &facts.seen.held {
        if reason(&it.status).is_none() && !it.status.trim().is_empty() {
            found.add(
                Subject::pair(&it.from_service, &it.to_service),
                format!(
                    "{} waiting, the oldest for {}, for the reason that the server gives",
                    it.count,
                    age(it.seconds)
                ),
                format!("sys.transmission_queue.transmission_status: {}", it.status),
                "look for that text in sys.messages; its number is explained in docs/contributing/service-broker.md",
            );
        }
    }
}
