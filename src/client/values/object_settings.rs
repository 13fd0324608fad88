//! Settings of message types, contracts, queues and routes, as a program declares them.

use super::names::ServiceName;

/// How the target checks bodies of a message type.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Validation {
    /// Any bytes.
    #[default]
    None,
    /// No body at all.
    Empty,
    /// Well-formed XML.
    WellFormedXml,
}

/// Which side of a dialog may send a message type.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum SentBy {
    /// The side that begins the dialog.
    Initiator,
    /// The side the dialog is begun with.
    Target,
    /// Both.
    Any,
}

/// Settings of a queue. Internal activation is not declared here and not checked.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[must_use]
pub struct QueueSettings {
    pub(crate) status: QueueStatus,
    pub(crate) retention: bool,
    /// `None` if the declaration does not name it.
    pub(crate) poison_message_handling: Option<bool>,
}

/// Whether a queue is enabled (`STATUS = ON`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum QueueStatus {
    On,
    Off,
}

impl Default for QueueSettings {
    fn default() -> Self {
        Self { status: QueueStatus::On, retention: false, poison_message_handling: None }
    }
}

impl QueueSettings {
    /// Creates the queue disabled. Default: enabled.
    pub fn off(mut self) -> Self {
        self.status = QueueStatus::Off;
        self
    }

    /// Keeps messages until their conversation ends, which is costly. Default: off.
    pub fn retention(mut self, on: bool) -> Self {
        self.retention = on;
        self
    }

    /// Whether five rollbacks in a row disable the queue.
    ///
    /// By default a new queue is created with this off, because ssbroker's consumers handle poison messages
    /// themselves. An existing queue then keeps its setting, and is not reported for it.
    pub fn poison_message_handling(mut self, on: bool) -> Self {
        self.poison_message_handling = Some(on);
        self
    }
}

/// Where a route leads and which dialogs take it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[must_use]
pub struct RouteSettings {
    pub(crate) address: String,
    pub(crate) service: Option<ServiceName>,
    pub(crate) broker_instance: Option<String>,
}

impl RouteSettings {
    /// A route to this address: `LOCAL`, `TRANSPORT` or `TCP://host:port`.
    pub fn to(address: impl Into<String>) -> Self {
        Self { address: address.into(), service: None, broker_instance: None }
    }

    /// Only for dialogs to this service.
    pub fn service(mut self, service: ServiceName) -> Self {
        self.service = Some(service);
        self
    }

    /// Only for this broker.
    pub fn broker_instance(mut self, id: uuid::Uuid) -> Self {
        self.broker_instance = Some(id.hyphenated().to_string().to_uppercase());
        self
    }
}
