//! Texts for messages that were not delivered: the status of a held message, and the Error sent to an application whose
//! message was rejected or whose conversation broke (spec 2.12, 4.2, 4.4).
//!
//! This module contains only texts. The `transmission_status` texts are SQL Server's, because scripts match on them.
//! The others use our own wording.

use uuid::Uuid;

use crate::engine::state::ids::{DatabaseId, PrincipalId};

/// Why a message stays in the transmission queue (spec 4.2): the text of `transmission_status`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Held {
    /// The broker of the sender's database is disabled (9791).
    SenderBrokerOff,
    /// No route matches (9750).
    NoRoute,
    /// A LOCAL route, but no such service in the instance (9793, M090).
    NoLocalService,
    /// The named broker instance is not in this server instance (9795).
    NoSuchInstance,
    /// The broker of the target's database is disabled (28012 with reason 28013).
    TargetBrokerOff,
    /// The target is in another database, which does not trust the sender's principals because the sender's database is
    /// not TRUSTWORTHY (916).
    SenderNotTrusted,
    /// The owner of the sender's or the target's database is not a login of this server (15517).
    OwnerUnknown,
    /// The target queue is disabled (28021, M090).
    TargetQueueOff,
    /// The dialog was begun with encryption, or leaves the instance, and the sender's database has no master
    /// key that the broker can use (28050, M030, M096).
    NoMasterKey,
    /// A network route; this server has no transport (9666).
    NoTransport,
    /// A network route on a server with a started endpoint, in an emulator that runs no other servers.
    NoNetwork,
    /// The peer ended the conversation (9779).
    PeerEnded,
    /// An Error arrived on the conversation (9784).
    PeerFailed,
}

impl Held {
    /// The status text.
    pub(crate) fn status(self) -> &'static str {
        match self {
            Held::SenderBrokerOff => "The broker is disabled in the sender's database.",
            Held::NoRoute => {
                "No route matches the destination service name for this conversation. Create a route to the \
                 destination service name for messages in this conversation to be delivered."
            }
            Held::NoLocalService => {
                "The target service name could not be found. Ensure that the service name is specified \
                 correctly and/or the routing information has been supplied."
            }
            Held::NoSuchInstance => "Could not find the target broker in the local SQL Server instance.",
            Held::TargetBrokerOff => {
                "The Service Broker in the target database is unavailable: 'The service broker is \
                 administratively disabled.'."
            }
            Held::SenderNotTrusted => {
                "An exception occurred while enqueueing a message in the target queue. Error: 916, State: 3. \
                 The server principal is not able to access the database of the target under the current \
                 security context."
            }
            Held::OwnerUnknown => {
                "An exception occurred while enqueueing a message in the target queue. Error: 15517, State: 1. \
                 Cannot execute as the database principal because the principal \"dbo\" does not exist, this \
                 type of principal cannot be impersonated, or you do not have permission."
            }
            Held::TargetQueueOff => {
                "One or more messages could not be delivered to the local service targeted by this dialog."
            }
            Held::NoMasterKey => {
                "The session keys for this conversation could not be created or accessed. The database \
                 master key is required for this operation."
            }
            Held::NoTransport => "The Service Broker protocol transport is disabled or not configured.",
            Held::NoNetwork => {
                "The emulator has no transport: it cannot deliver messages to another instance, although its \
                 endpoint is started."
            }
            Held::PeerEnded => {
                "Service Broker received an END CONVERSATION message on this conversation. Service Broker \
                 will not transmit the message; it will be held until the application ends the conversation."
            }
            Held::PeerFailed => {
                "Service Broker received an error message on this conversation. Service Broker will not \
                 transmit the message; it will be held until the application ends the conversation."
            }
        }
    }
}

/// A missing prerequisite of dialog security (spec 1.7). The texts are those of SQL Server's errors, including the ids
/// of the principals they name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum SecurityFault {
    /// ENCRYPTION = ON without a remote service binding (9727).
    NoBinding,
    /// The user has no certificate (9731).
    NoCertificate(PrincipalId),
    /// The private key of the user's certificate is not here (9733).
    NoPrivateKey(PrincipalId),
    /// The private key is protected by a password, which the broker does not have (9737).
    KeyByPassword(PrincipalId),
    /// The certificate is not ACTIVE FOR BEGIN_DIALOG (9767).
    Inactive(PrincipalId),
    /// Its start date is in the future (28024).
    NotYetValid(PrincipalId),
    /// It has expired (28025).
    Expired(PrincipalId),
    /// The target's database of that name has no master key that the broker can use (28054).
    TargetWithoutMasterKey(String),
    /// A certificate or its private key is missing in the target's database (11229).
    UnknownAtTarget,
    /// The owner of the target's certificate does not control the service (28056).
    NoControl(PrincipalId, DatabaseId, String),
}

impl SecurityFault {
    /// The status text.
    pub(crate) fn status(&self) -> String {
        match self {
            SecurityFault::NoBinding => {
                "Dialog security is not available for this conversation because there is no remote service \
                 binding for the target service. Create a remote service binding, or specify ENCRYPTION = OFF \
                 in the BEGIN DIALOG statement."
                    .to_owned()
            }
            SecurityFault::NoCertificate(user) => format!(
                "Dialog security is unavailable for this conversation because there is no security certificate \
                 bound to the database principal (Id: {}). Either create a certificate for the principal, or \
                 specify ENCRYPTION = OFF when beginning the conversation.",
                user.0
            ),
            SecurityFault::NoPrivateKey(user) => format!(
                "There is no private key for the security certificate bound to database principal (Id: {}). \
                 The certificate may have been created or installed incorrectly. Reinstall the certificate, or \
                 create a new certificate.",
                user.0
            ),
            SecurityFault::KeyByPassword(user) => format!(
                "The private key for the security certificate bound to the database principal (ID {}) is \
                 password protected. Password protected private keys are not supported for use with secure \
                 dialogs.",
                user.0
            ),
            SecurityFault::Inactive(user) => format!(
                "The security certificate bound to database principal (Id: {}) has been disabled for use with \
                 BEGIN DIALOG. See the Books Online topics \"Certificates and Service Broker\" for an overview \
                 and \"ALTER CERTIFICATE (Transact-SQL)\" for syntax to make a certificate ACTIVE FOR \
                 BEGIN_DIALOG.",
                user.0
            ),
            SecurityFault::NotYetValid(user) => format!(
                "The security certificate bound to database principal (Id: {}) is not yet valid. Either wait \
                 for the certificate to become valid or install a certificate that is currently valid.",
                user.0
            ),
            SecurityFault::Expired(user) => format!(
                "The security certificate bound to database principal (Id: {}) has expired. Create or install \
                 a new certificate for the database principal.",
                user.0
            ),
            SecurityFault::TargetWithoutMasterKey(database) => format!(
                "Service Broker needs to access the master key in the database '{database}'. Error code:25. \
                 The master key has to exist and the service master key encryption is required."
            ),
            SecurityFault::UnknownAtTarget => {
                "This message could not be delivered because the security context could not be retrieved."
                    .to_owned()
            }
            SecurityFault::NoControl(user, database, service) => format!(
                "This message could not be delivered because the user with ID {} in database ID {} does not \
                 have control permission on the service. Service name: '{service}'.",
                user.0, database.0
            ),
        }
    }
}

/// An error the broker reports to an application inside an Error message; its code there is the negated
/// number (spec 2.12, 4.4).
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct DeliveryFailure {
    /// The code, negative.
    pub(crate) code: i32,
    /// The description.
    pub(crate) text: String,
}

impl DeliveryFailure {
    fn new(number: i32, text: impl Into<String>) -> DeliveryFailure {
        DeliveryFailure { code: -number, text: text.into() }
    }

    /// -8408: the target service does not offer the contract.
    pub(crate) fn contract_not_offered(service: &str, contract: &str) -> DeliveryFailure {
        DeliveryFailure::new(
            8408,
            format!("Target service '{service}' does not support contract '{contract}'."),
        )
    }

    /// -8425: the target database does not know the contract.
    pub(crate) fn contract_unknown(contract: &str) -> DeliveryFailure {
        DeliveryFailure::new(8425, format!("Service contract '{contract}' was not found."))
    }

    /// -8428: the target database does not know the message type.
    pub(crate) fn message_type_unknown(message_type: &str) -> DeliveryFailure {
        DeliveryFailure::new(8428, format!("Message type '{message_type}' was not found."))
    }

    /// -8430: the first message's body fails a validation other than XML (M093).
    pub(crate) fn body_invalid(message_type: &str) -> DeliveryFailure {
        DeliveryFailure::new(
            8430,
            format!("The message body fails the validation of message type '{message_type}'."),
        )
    }

    /// -8499: the body of a later message fails a validation other than XML (M094).
    pub(crate) fn later_body_invalid(message_type: &str) -> DeliveryFailure {
        DeliveryFailure::new(
            8499,
            format!("The peer has sent a body that message type '{message_type}' does not allow."),
        )
    }

    /// -8437: the target sent a message type that its peer's contract reserves for the initiator.
    pub(crate) fn sent_by_target(message_type: &str) -> DeliveryFailure {
        DeliveryFailure::new(
            8437,
            format!("Received from the target a message of type '{message_type}', SENT BY INITIATOR."),
        )
    }

    /// -8457: the initiator sent a message type that its peer's contract reserves for the target.
    pub(crate) fn sent_by_initiator(message_type: &str) -> DeliveryFailure {
        DeliveryFailure::new(
            8457,
            format!("Received from the initiator a message of type '{message_type}', SENT BY TARGET."),
        )
    }

    /// -8462: the peer's endpoint is gone.
    pub(crate) fn remote_endpoint_gone() -> DeliveryFailure {
        DeliveryFailure::new(
            8462,
            "The remote conversation endpoint can no longer exchange messages or does not exist.",
        )
    }

    /// -8469: the peer's service stopped offering the contract.
    pub(crate) fn remote_service_altered() -> DeliveryFailure {
        DeliveryFailure::new(8469, "The remote service was altered.")
    }

    /// -8470: the peer's service was dropped.
    pub(crate) fn remote_service_dropped() -> DeliveryFailure {
        DeliveryFailure::new(8470, "The remote service was dropped.")
    }

    /// -8487: the peer's contract was dropped.
    pub(crate) fn remote_contract_dropped() -> DeliveryFailure {
        DeliveryFailure::new(8487, "The contract of the remote service was dropped.")
    }

    /// -8489: the conversation outlived its lifetime.
    pub(crate) fn lifetime_exceeded() -> DeliveryFailure {
        DeliveryFailure::new(8489, "The dialog exceeded its LIFETIME.")
    }

    /// -8490: the broker instance named by the dialog has no such service.
    pub(crate) fn remote_service_missing(service: &str) -> DeliveryFailure {
        DeliveryFailure::new(
            8490,
            format!("Cannot find remote service '{service}' because it does not exist."),
        )
    }

    /// -8494: the owner of the initiating service may not send to the target service.
    pub(crate) fn no_send_permission(service: &str) -> DeliveryFailure {
        DeliveryFailure::new(8494, format!("No permission to send to service '{service}'."))
    }

    /// -8498: the message type is not part of the peer's version of the contract.
    pub(crate) fn message_type_not_in_remote_contract(message_type: &str, contract: &str) -> DeliveryFailure {
        DeliveryFailure::new(
            8498,
            format!("Message type '{message_type}' is not part of service contract '{contract}'."),
        )
    }

    /// -9615: the body is not well-formed XML (U-04: also used for schema failures). The parts of the text are in SQL
    /// Server's order (M095).
    pub(crate) fn xml_invalid(
        message_type: &str,
        problem: &str,
        conversation: Uuid,
        is_initiator: bool,
        sequence: i64,
    ) -> DeliveryFailure {
        DeliveryFailure::new(
            9615,
            format!(
                "A message of type '{message_type}' failed XML validation on the target service: {problem}. \
                 Conversation ID: '{conversation}', Initiator: {}, Message sequence number: {sequence}.",
                u8::from(is_initiator)
            ),
        )
    }

    /// -9719: ERROR_BROKER_CONVERSATIONS in this endpoint's database.
    pub(crate) fn database_restored() -> DeliveryFailure {
        DeliveryFailure::new(9719, "The database of this conversation endpoint was attached or restored.")
    }

    /// -9720: ERROR_BROKER_CONVERSATIONS in the peer's database.
    pub(crate) fn remote_database_restored() -> DeliveryFailure {
        DeliveryFailure::new(
            9720,
            "The database of the remote conversation endpoint was attached or restored.",
        )
    }
}
