//! Holds back acknowledgements on request, so that a message arrives without its sender knowing.
//!
//! Inside one instance a message that arrives is acknowledged at once (spec 3.2); between two servers the
//! acknowledgement may be late or lost, and the message stays in the sender's transmission queue with an empty status
//! (spec 4.2).

use crate::engine::instance::core::Core;
use crate::engine::instance::tx::Tx;
use crate::engine::state::definitions::{Endpoint, MessageKind, PendingSend, TransmissionRow};
use crate::engine::state::ids::DatabaseId;
use crate::value::Timestamp;

impl Core {
    /// Starts holding back acknowledgements of application messages, or releases all that were held back.
    pub(crate) fn withhold_acknowledgements(&mut self, withhold: bool, now: Timestamp) {
        let was_withholding = std::mem::replace(&mut self.broker.withholds_acknowledgements, withhold);
        if withhold {
            return;
        }
        if was_withholding {
            // Other servers acknowledge again when they get a message again.
            self.broker.transport.schedule.retry_all();
        }
        let rows = self.state().transmission.iter().filter(|row| row.arrived);
        for row in rows.cloned().collect::<Vec<_>>() {
            self.in_background(row.database, now, |tx| tx.acknowledge_late(&row));
        }
    }
}

impl Tx<'_> {
    /// Acknowledges to the sender that its message has arrived in a database, unless acknowledgements are held back.
    pub(in crate::engine) fn acknowledge_arrival(
        &mut self,
        sender: &Endpoint,
        send: &PendingSend,
        by: DatabaseId,
    ) {
        if !self.core.broker.withholds_acknowledgements || send.kind != MessageKind::User {
            return self.acknowledge(sender, send, Some(by));
        }
        let order = self.allocate_transmission();
        let row = TransmissionRow { arrived: true, ..self.pending_row(order, sender, send) };
        self.keep_pending(row);
    }

    fn acknowledge_late(&mut self, row: &TransmissionRow) {
        self.put_transmission(row.order, None);
        let sender = self.state().endpoints.get(row.handle).cloned();
        let peer = self.state().endpoints.side(row.conversation_id, !row.from_initiator);
        let by = peer.map(|peer| peer.database);
        if let Some(sender) = sender {
            self.acknowledge(&sender, &crate::engine::broker::delivery::dispatch::sent_again(row), by);
        }
    }
}
