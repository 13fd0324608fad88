//! The data that travels between two servers, as plain values.

use std::sync::Arc;

use uuid::Uuid;

use crate::engine::broker::delivery::dialog_security::Credentials;
use crate::engine::broker::delivery::failure_texts::DeliveryFailure;
use crate::engine::state::definitions::{Endpoint, PendingSend, Reach};

/// A packet and the servers to send it to.
#[derive(Debug)]
pub(crate) struct Outgoing {
    /// `TCP://host:port` of each matching route, or `LOCAL`.
    pub(crate) addresses: Vec<Arc<str>>,
    pub(crate) packet: Packet,
    /// The conversation whose `transmission_status` shows whether a connection was possible.
    pub(crate) status_of: Option<StatusOf>,
}

/// The handle of the endpoint that sends a packet.
#[derive(Debug, Clone, Copy)]
pub(crate) enum StatusOf {
    /// Its rows in the transmission queue show the status.
    Messages(Uuid),
    /// An acknowledgement has no row, so only GET_TRANSMISSION_STATUS shows the status.
    Acknowledgement(Uuid),
}

/// Something that one side of a conversation sends to the other.
#[derive(Debug, Clone)]
pub(crate) struct Packet {
    pub(super) conversation: Uuid,
    pub(super) from_initiator: bool,
    pub(super) from_service: Arc<str>,
    pub(super) from_broker: Uuid,
    pub(super) to_service: Arc<str>,
    pub(super) to_broker: Option<Uuid>,
    /// The sender has every message with a lower sequence number. As documented, any packet acknowledges.
    pub(super) acknowledged: i64,
    /// The target's endpoint has existed, so this packet cannot begin the conversation (spec 3.6).
    pub(super) is_established: bool,
    /// The servers that have forwarded it, so that a loop of routes ends.
    pub(super) forwarders: Vec<String>,
    pub(super) content: Content,
}

#[derive(Debug, Clone)]
pub(super) enum Content {
    Messages(Arc<Messages>),
    Acknowledgement,
    /// The sender's broker ends the conversation with this error.
    Failure(DeliveryFailure),
}

/// Consecutive messages of one conversation.
#[derive(Debug)]
pub(super) struct Messages {
    /// The ids in it belong to the sender's server.
    pub(super) sender: Arc<Endpoint>,
    /// Present with the first message of a secured dialog.
    pub(super) credentials: Option<Credentials>,
    pub(super) sends: Vec<PendingSend>,
}

impl Packet {
    /// A packet for the peer of an endpoint, whose database has the id `broker`.
    pub(super) fn from_endpoint(sender: &Endpoint, broker: Uuid, content: Content) -> Packet {
        Packet {
            conversation: sender.conversation_id,
            from_initiator: sender.is_initiator,
            from_service: Arc::clone(&sender.service_name),
            from_broker: broker,
            to_service: Arc::clone(&sender.far_service),
            to_broker: sender.far_broker(),
            acknowledged: sender.inbound.receive_sequence,
            is_established: !sender.is_initiator || sender.inbound.reach == Reach::Confirmed,
            forwarders: Vec::new(),
            content,
        }
    }

    /// The response to this packet. It needs no endpoint.
    pub(super) fn response(&self, broker: Uuid, acknowledged: i64, content: Content) -> Packet {
        Packet {
            conversation: self.conversation,
            from_initiator: !self.from_initiator,
            from_service: Arc::clone(&self.to_service),
            from_broker: broker,
            to_service: Arc::clone(&self.from_service),
            to_broker: Some(self.from_broker),
            acknowledged,
            is_established: true,
            forwarders: Vec::new(),
            content,
        }
    }
}
