//! The reasons for which a message stays in the transmission queue, recognised by its `transmission_status`.

use super::finding::with_safe_order;

/// One reason.
#[derive(Clone, Copy, Debug)]
pub(super) struct Reason {
    /// The id of the check that reports it.
    pub(super) id: &'static str,
    /// The numbers of its texts in `sys.messages`, for readers of error logs.
    pub(super) numbers: &'static str,
    /// Fragments of the server's English texts. Any one of them is a match.
    phrases: &'static [&'static str],
    /// What it means.
    pub(super) means: &'static str,
    /// General advice, for when the snapshot does not show the objects involved. Its commands are in backticks.
    pub(super) cure: &'static str,
}

const fn because(
    id: &'static str,
    numbers: &'static str,
    phrases: &'static [&'static str],
    means: &'static str,
    cure: &'static str,
) -> Reason {
    Reason { id, numbers, phrases, means, cure }
}

pub(super) const RENEW_ENDPOINT: &str = "Renew the endpoint's certificate: run the script of \
    `ssbroker setup print transport-security` with a later --expires, then that of \
    `ssbroker setup print transport-trust` on each other server, and then the first one again with --switch.";

/// Errors that the server quotes by number, which reads the same in every language.
const QUOTED_ERRORS: &[(&str, &str)] = &[
    ("15517", "held-owner"),
    ("15404", "held-owner"),
    ("33009", "held-owner"),
    ("15581", "held-no-key"),
    ("15466", "held-no-key"),
    ("916", "held-no-access"),
];

/// The reasons. The first match wins.
const REASONS: &[Reason] = &[
    because(
        "held-owner",
        "15517, 15404, 33009",
        &[
            "Cannot execute as the database principal",
            "Could not obtain information about Windows",
            "database owner SID",
        ],
        "the server cannot resolve the database owner, as after a move or a restore",
        "Give the database an owner that exists on this server: `ALTER AUTHORIZATION ON DATABASE::<name> TO sa;`",
    ),
    because(
        "held-endpoint-certificate",
        "28036, 28037, 28022, 28023, 9762",
        &[
            "certificate used by this endpoint",
            "initializing the private key",
            "associated with this SQL Server instance",
        ],
        "the certificate of this server's endpoint, or of the other server's, has expired or cannot be used",
        RENEW_ENDPOINT,
    ),
    because(
        "held-endpoint-trust",
        "28035, 28045",
        &["certificate used by the peer"],
        "one of the two servers does not accept the certificate of the other one's endpoint",
        "On each server, import the current certificate of the other one's endpoint. \
         `ssbroker setup print transport-trust` writes the script.",
    ),
    because(
        "held-endpoint-login",
        "28034, 9751, 9752",
        &["CONNECT permission on the endpoint", "Authentication failed", "not permitted to log in"],
        "one of the two servers has no login that may connect to its endpoint for the other one",
        "On each server, grant the other one's login CONNECT on the endpoint. \
         `ssbroker setup print transport-trust` writes the script.",
    ),
    because(
        "held-handshake",
        "28026 to 28039",
        &["Connection handshake failed"],
        "the handshake between the endpoints of the two servers fails",
        "Compare AUTHENTICATION and ENCRYPTION in sys.service_broker_endpoints on both servers, and change one \
         endpoint with ALTER ENDPOINT so that they agree. The error logs have the details.",
    ),
    because(
        "held-port-refused",
        "9754 with 10061",
        &["'10061"],
        "the other server refuses connections on the port of the route",
        "Give the route the port of the other server's Service Broker endpoint, and start that endpoint. If there is \
         none, run the script of `ssbroker setup print transport-security` there.",
    ),
    because(
        "held-unknown-host",
        "DNS error 11001",
        &["DNS lookup failed"],
        "the server cannot resolve the host name of the route",
        "Correct the host in the route's ADDRESS, or add it to DNS. `ssbroker routes explain FROM TO` shows the route.",
    ),
    because(
        "held-broker-off",
        "9791",
        &["broker is disabled in the sender's database"],
        "Service Broker is disabled in this database",
        "ALTER DATABASE CURRENT SET ENABLE_BROKER WITH ROLLBACK IMMEDIATE;",
    ),
    because(
        "held-no-route",
        "9750",
        &["No route matches"],
        "no route leads to the service",
        "Create a route to the service. `ssbroker routes explain FROM TO` shows which routes apply.",
    ),
    because(
        "held-no-service",
        "9793, 9796",
        &["target service name could not be found", "service name matched a LOCAL route"],
        "no service of that name is in a database with Service Broker enabled",
        "Correct the name, which is case-sensitive, create the service, or create a route to its server \
         (`ssbroker setup print routes`).",
    ),
    because(
        "held-no-instance",
        "9795",
        &["Could not find the target broker"],
        "the dialog belongs to a broker instance that is not on this server",
        with_safe_order!(
            "Create a route to the server that has it. If it is gone, send the messages on a new dialog and end this one"
        ),
    ),
    because(
        "held-target-off",
        "28012 to 28018",
        &["Service Broker in the target database is unavailable", "target database is unavailable"],
        "Service Broker is disabled or unavailable in the target database",
        "Bring the target database online, and enable Service Broker in it with ALTER DATABASE .. SET ENABLE_BROKER.",
    ),
    because(
        "held-queue-off",
        "28021, 9749",
        &["could not be delivered to the local service", "target queue is busy"],
        "the queue of the target service is disabled",
        "Fix the reader of the message that disabled the queue, then run ALTER QUEUE .. WITH STATUS = ON.",
    ),
    because(
        "held-no-binding",
        "9727",
        &["no remote service binding"],
        "the dialog uses encryption (the default), and the target service has no remote service binding",
        "Begin the dialog WITH ENCRYPTION = OFF, or run CREATE REMOTE SERVICE BINDING for the target service. \
         `ssbroker setup print dialog-security` writes the script for both sides; two servers then need \
         `ssbroker setup print dialog-trust`.",
    ),
    because(
        "held-no-certificate",
        "9731",
        &["no security certificate bound"],
        "a user has no certificate to secure the dialog with",
        "Create a certificate that this user owns, and install its public key in the peer's database. \
         `ssbroker setup print dialog-security` and `ssbroker setup print dialog-trust` write the scripts.",
    ),
    because(
        "held-no-private-key",
        "9733, 9737",
        &["no private key", "password protected"],
        "the private key of a certificate is missing or protected by a password",
        "Create or import the user's certificate with a private key that the database master key protects.",
    ),
    because(
        "held-certificate-inactive",
        "9767",
        &["disabled for use with BEGIN DIALOG"],
        "a certificate is not active for BEGIN DIALOG",
        "Run ALTER CERTIFICATE .. WITH ACTIVE FOR BEGIN_DIALOG = ON for the user's certificate.",
    ),
    because(
        "held-certificate-dates",
        "28024, 28025",
        &["not yet valid", "has expired"],
        "a certificate has expired or is not valid yet",
        "Create a new certificate for the same user, and install its public key in the peer's database: run \
         `ssbroker setup print dialog-security` with a later --expires, and then `ssbroker setup print dialog-trust`.",
    ),
    because(
        "held-certificate-unknown",
        "11229",
        &["security context could not be retrieved"],
        "the peer does not have this side's certificate, or lacks the private key of its own",
        "In the peer's database, import this side's certificate for the user that represents this side.",
    ),
    because(
        "held-no-control",
        "28056",
        &["control permission on the service"],
        "the user whose certificate secures the target service has no CONTROL permission on it",
        "In the target database, grant that user CONTROL on the service.",
    ),
    because(
        "held-target-key",
        "28054",
        &["needs to access the master key"],
        "the server cannot open the master key of a database that the dialog needs",
        "In that database, open the master key and run ALTER MASTER KEY ADD ENCRYPTION BY SERVICE MASTER KEY. If it \
         has none, run CREATE MASTER KEY.",
    ),
    because(
        "held-no-key",
        "28050, 28051, 15581",
        &["master key"],
        "the database has no master key that the server can open",
        "Run CREATE MASTER KEY. If the key exists, open it and run ALTER MASTER KEY ADD ENCRYPTION BY SERVICE MASTER \
         KEY. Only a dialog within one server can do without it, if it begins WITH ENCRYPTION = OFF.",
    ),
    because(
        "held-no-access",
        "28005 with 916",
        &["Error: 916"],
        "the sender has no access to the target database",
        "Secure the dialog with certificates. Or make the sender's database TRUSTWORTHY, and give its owner access \
         to the target database.",
    ),
    because(
        "held-security",
        "9728 to 9735, 9762 to 9768",
        &["certificate", "security", "principal"],
        "dialog security is not set up completely",
        "Each database needs the other's certificate. `ssbroker setup print dialog-security` writes the script.",
    ),
    because(
        "held-emulator",
        "none",
        &["emulator has no transport"],
        "the route leads to another server, and the emulator has no transport",
        "Run both servers in one emulator, with `ssbroker emulator --server NAME` for each, and use those names as the \
         hosts of the routes.",
    ),
    because(
        "held-no-transport",
        "9666, 9748",
        &["transport is disabled or not configured", "transport is not available"],
        "the route leads to another server, and this server has no Service Broker endpoint",
        "Correct the route, or create the endpoint. `ssbroker setup print transport-security` writes the script.",
    ),
    because(
        "held-unreachable",
        "9736, 9753 to 9759, 9783, 9785",
        &["unreachable", "onnection", "DNS", "address"],
        "the other server is unreachable or rejects the connection",
        "Check the route's host and port, the firewalls, and the CONNECT permission on the other server's endpoint.",
    ),
    because(
        "held-peer-ended",
        "9779",
        &["received an END CONVERSATION message"],
        "the peer has ended the conversation, and this side kept sending",
        with_safe_order!("Send the pending messages on a new dialog, then end this one"),
    ),
    because(
        "held-peer-failed",
        "9784",
        &["received an error message on this conversation"],
        "the conversation has failed, so the server does not send its remaining messages",
        with_safe_order!(
            "Read the Error in the sender's queue with `ssbroker peek QUEUE` and fix its cause. Send the pending messages on \
             a new dialog, then end this one"
        ),
    ),
];

/// The reason with this id.
pub(super) fn by_id(id: &str) -> Option<&'static Reason> {
    REASONS.iter().find(|reason| reason.id == id)
}

/// Why a message with this status waits. A quoted error is the first number of the text, and is followed by
/// its state.
pub(super) fn reason(status: &str) -> Option<&'static Reason> {
    let mut numbers = status.split(|c: char| !c.is_ascii_digit()).filter(|digits| !digits.is_empty());
    let first = numbers.next().filter(|number| status.contains(&format!("{number},")));
    let quoted =
        QUOTED_ERRORS.iter().find(|(number, _)| Some(*number) == first).and_then(|(_, id)| by_id(id));
    quoted
        .or_else(|| REASONS.iter().find(|reason| reason.phrases.iter().any(|phrase| status.contains(phrase))))
}

/// What a status means, and the general advice for it.
#[cfg(feature = "cli")]
pub(crate) fn held_reason(status: &str) -> Option<(&'static str, &'static str)> {
    reason(status).map(|reason| (reason.means, reason.cure))
}
