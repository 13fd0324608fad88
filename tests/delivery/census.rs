//! Finds out where every message is, and which conversations are open.
//!
//! The queries take no locks, so a census of a running system can miss a message that is moving.

use std::collections::BTreeMap;

use ssbroker::client::Row;
use uuid::Uuid;

use super::consumers;
use super::scenario::{MessageId, ProducerKind, Tables};
use super::world::{CONTRACT, PUMP_LOG, REJECTED_CONTRACT, World, service};

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Place {
    /// A handler of this consumer stored the message in its transaction.
    Stored(String),
    /// A process wrote the message to this file. That is not transactional, so it may happen more than once.
    Written(String),
    /// A request returned this reply.
    Returned,
    Queue,
    TransmissionQueue,
    DeadLetters,
    Unsent,
    Retries,
    WorkItems,
    Delayed,
    PumpLog,
}

#[derive(Clone, Debug)]
pub(super) struct Sighting {
    pub(super) id: MessageId,
    pub(super) place: Place,
    pub(super) conversation: Option<Uuid>,
}

#[derive(Clone, Debug)]
pub(super) struct Endpoint {
    pub(super) handle: Uuid,
    pub(super) state: String,
    pub(super) is_initiator: bool,
    /// The producer, if this is the initiator's side.
    pub(super) producer: Option<usize>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Census {
    /// Stored and written messages appear in the order in which they were handled.
    pub(super) sightings: Vec<Sighting>,
    /// Messages that a handler process failed on purpose, with their sequence numbers.
    pub(super) failed: BTreeMap<MessageId, i64>,
    pub(super) endpoints: Vec<Endpoint>,
}

impl Census {
    pub(super) async fn take(world: &World) -> Self {
        let mut census = Self { endpoints: endpoints(world).await, ..Self::default() };
        let log = world.scenario.has_producer(ProducerKind::Procedure).then_some((PUMP_LOG, Place::PumpLog));
        for (table, place) in log.into_iter().chain(places(world.scenario.tables)) {
            let handle =
                if matches!(place, Place::Delayed | Place::PumpLog) { "NULL" } else { "conversation_handle" };
            let sql = format!("SELECT message_body, {handle} FROM {table} WITH (NOLOCK)");
            for row in world.query_all(&sql).await {
                census.add_row(&row, place.clone());
            }
        }
        let stored =
            "SELECT message_body, conversation_handle, consumer FROM dbo.stored WITH (NOLOCK) ORDER BY id";
        for row in world.query_all(stored).await {
            census.add_row(&row, Place::Stored(row.get(2).unwrap()));
        }
        consumers::read_output(world, &mut census);
        for &number in &world.ledger().answered {
            let id = MessageId::Reply(number);
            census.sightings.push(Sighting { id, place: Place::Returned, conversation: None });
        }
        census
    }

    pub(super) fn places_of(&self, id: MessageId) -> impl Iterator<Item = &Place> {
        self.sightings.iter().filter(move |sighting| sighting.id == id).map(|sighting| &sighting.place)
    }

    pub(super) fn contains(&self, id: MessageId) -> bool {
        self.places_of(id).next().is_some()
    }

    fn add_row(&mut self, row: &Row, place: Place) {
        let body: Option<Vec<u8>> = row.get(0).unwrap();
        if let Some(id) = body.as_deref().and_then(MessageId::in_body) {
            self.sightings.push(Sighting { id, place, conversation: row.get(1).unwrap() });
        }
    }
}

fn places(tables: Tables) -> Vec<(&'static str, Place)> {
    let mut places = vec![
        ("sys.transmission_queue", Place::TransmissionQueue),
        ("dbo.Orders", Place::Queue),
        ("dbo.Replies", Place::Queue),
    ];
    if tables == Tables::All {
        places.extend([
            ("ssbroker.delayed_messages", Place::Delayed),
            ("ssbroker.work_items", Place::WorkItems),
            ("ssbroker.retries", Place::Retries),
            ("ssbroker.unsent", Place::Unsent),
        ]);
    }
    if tables != Tables::None {
        places.push(("ssbroker.dead_letters", Place::DeadLetters));
    }
    places
}

/// The endpoints of the scenario's conversations, without those of event notifications.
pub(super) async fn endpoints(world: &World) -> Vec<Endpoint> {
    let sql = format!(
        "SELECT e.conversation_handle, e.state, e.is_initiator, s.name
         FROM sys.conversation_endpoints AS e WITH (NOLOCK)
         JOIN sys.services AS s ON s.service_id = e.service_id
         JOIN sys.service_contracts AS c ON c.service_contract_id = e.service_contract_id
         WHERE c.name IN (N'{CONTRACT}', N'{REJECTED_CONTRACT}')"
    );
    let read = |row: &Row| {
        let name: String = row.get(3).unwrap();
        Endpoint {
            handle: row.get(0).unwrap(),
            state: row.get(1).unwrap(),
            is_initiator: row.get(2).unwrap(),
            producer: (0..world.scenario.producers.len()).find(|index| service(*index) == name),
        }
    };
    world.query_all(&sql).await.iter().map(read).collect()
}
