//! The promises that every run must keep, checked message by message. Pure.

use std::collections::{BTreeMap, BTreeSet};

use super::census::{Census, Endpoint, Place};
use super::consumers::{OUTPUT_OF_FEED, WORKER};
use super::ledger::{Ledger, Sent};
use super::scenario::{Action, ConsumerKind, Fault, MessageId, Poison, ProducerKind, Scenario, Tables};

/// How many messages or endpoints a violation names.
const MOST_NAMED: usize = 12;

/// The state of a run after the queues were drained.
pub(super) struct Audit<'a> {
    pub(super) scenario: &'a Scenario,
    pub(super) ledger: &'a Ledger,
    pub(super) census: &'a Census,
}

impl Audit<'_> {
    /// One line for each broken promise.
    pub(super) fn violations(&self) -> Vec<String> {
        let lines = [
            describe("lost", self.lost()),
            describe("duplicated", self.duplicated()),
            describe("sent despite a rollback", self.sent_despite_rollback()),
            describe("handled out of order", self.out_of_order()),
            describe("sent on another dialog than its key", self.on_another_dialog()),
            describe("dead-lettered without a failure", self.wrongly_dead_lettered()),
            describe("not delivered", self.undelivered()),
            describe("wrong results of flush or close", &self.ledger.wrong_results),
            describe("taken from a waiting request by a worker", self.taken_from_requests()),
            describe("conversations left open", self.left_open()),
            describe("sends that failed without a fault", self.unexplained_send_errors()),
            describe("consumers that stopped without a fault", self.unexplained_consumer_errors()),
            describe(
                "healthy workers that stopped",
                self.ledger.drain_errors.iter().collect::<BTreeSet<_>>(),
            ),
        ];
        lines.into_iter().flatten().collect()
    }

    /// Every message whose send succeeded: orders, and the replies of committed handlers.
    pub(super) fn accepted(&self) -> impl Iterator<Item = MessageId> {
        let replying = self.scenario.orders.iter().filter(|order| order.reply.is_some());
        let replies = replying.map(|order| order.number).filter(|number| self.handler_committed(*number));
        self.ledger.accepted().map(MessageId::Order).chain(replies.map(MessageId::Reply))
    }

    /// A feed handler's output proves a commit only if the order did not turn up anywhere else afterwards.
    fn handler_committed(&self, number: usize) -> bool {
        let id = MessageId::Order(number);
        let places: Vec<&Place> = self.census.places_of(id).collect();
        let fed = |place: &&Place| matches!(place, Place::Written(file) if file.starts_with(OUTPUT_OF_FEED));
        places.iter().any(|place| matches!(place, Place::Stored(_)))
            || (!places.is_empty() && places.iter().all(fed) && !self.may_be_discarded(id))
    }

    fn lost(&self) -> Vec<MessageId> {
        let is_excused = |id| {
            self.ledger.excused.contains(&id)
                || self.may_be_discarded(id)
                || self.is_undeliverable_request(id)
                || self.was_ended_unacknowledged(id)
        };
        self.accepted().filter(|id| !self.census.contains(*id) && !is_excused(*id)).collect()
    }

    /// Service Broker drops what is pending on a dialog that its sender has ended, if the target then fails or ends it.
    /// Between servers, a plain END CONVERSATION can come before the acknowledgements. A pool must wait for them.
    fn was_ended_unacknowledged(&self, id: MessageId) -> bool {
        let (scenario, producer) = (self.scenario, self.scenario.producer_of(id));
        let ends = producer.kind == ProducerKind::Script
            || (producer.kind == ProducerKind::Dialog && producer.closes);
        scenario.is_remote() && matches!(id, MessageId::Order(_)) && ends && !scenario.keeps_dialogs()
    }

    /// A request that could not be delivered and has returned that error. It is kept only in `ssbroker.unsent`.
    fn is_undeliverable_request(&self, id: MessageId) -> bool {
        let (scenario, MessageId::Order(number)) = (self.scenario, id) else { return false };
        let undeliverable = scenario.orders[number].malformed
            || scenario.producer_of(id).rejected
            || scenario.has_fault(Fault::DisableQueue)
            || scenario.is_remote();
        undeliverable && self.ledger.refused.contains(&number) && scenario.tables != Tables::All
    }

    /// The sequence number of a message that a handler failed on purpose.
    fn failed_at(&self, id: MessageId) -> Option<i64> {
        self.ledger.failed.get(&id).or(self.census.failed.get(&id)).copied()
    }

    fn is_late_reply(&self, id: MessageId) -> bool {
        matches!(id, MessageId::Reply(number) if self.ledger.abandoned.contains(&number))
    }

    /// A failing message is discarded if the settings ask for that. Without a dead-letter table, the same happens to
    /// a request, whose caller gets the error, and to a late reply.
    fn may_be_discarded(&self, id: MessageId) -> bool {
        let failed_at = self.failed_at(id);
        let is_request = matches!(id, MessageId::Order(_))
            && matches!(self.scenario.producer_of(id).kind, ProducerKind::Request { .. });
        let is_failed_request = is_request && failed_at.is_some();
        (self.scenario.poison() == Poison::EndConversation && failed_at.is_some())
            || (self.scenario.tables == Tables::None && (is_failed_request || self.is_late_reply(id)))
    }

    /// Every place except a process's output is transactional, so a message can be in only one of them, once.
    fn duplicated(&self) -> Vec<String> {
        let mut places: BTreeMap<MessageId, Vec<&Place>> = BTreeMap::new();
        for sighting in self.census.sightings.iter().filter(|each| !matches!(each.place, Place::Written(_))) {
            places.entry(sighting.id).or_default().push(&sighting.place);
        }
        let repeated = places.into_iter().filter(|(id, places)| {
            places.len() > 1 && !self.ledger.in_doubt.contains(id) && !self.is_kept_rejection(*id, places)
        });
        repeated.map(|(id, places)| format!("{id} in {places:?}")).collect()
    }

    /// `end_with_error` commits the handler's work. It also keeps one dead letter if its error may reach no sender.
    fn is_kept_rejection(&self, id: MessageId, places: &[&Place]) -> bool {
        matches!(id, MessageId::Order(number) if self.scenario.orders[number].action == Action::EndWithError)
            && matches!(places, [Place::DeadLetters, Place::Stored(_)])
    }

    fn sent_despite_rollback(&self) -> Vec<MessageId> {
        let rolled_back = self.ledger.sent.iter().filter(|(_, sent)| **sent == Sent::RolledBack);
        rolled_back
            .map(|(number, _)| MessageId::Order(*number))
            .filter(|id| self.census.contains(*id))
            .collect()
    }

    /// A key keeps its order while its dialog lives. Jobs and the retry table give the order up, and so does a long
    /// worker that shares its queue with another kind of consumer.
    fn out_of_order(&self) -> Vec<String> {
        let consumers = &self.scenario.consumers;
        let mixed = consumers
            .iter()
            .filter(|long| long.kind == ConsumerKind::LongWorker)
            .any(|long| consumers.iter().any(|other| other.queue == long.queue && other.kind != long.kind));
        if mixed
            || self.scenario.has_consumer(ConsumerKind::Jobs)
            || self.scenario.poison() == Poison::RetryTable
        {
            return Vec::new();
        }
        let (mut seen, mut latest, mut late) = (BTreeSet::new(), BTreeMap::new(), Vec::new());
        for sighting in &self.census.sightings {
            let order = &self.scenario.orders[sighting.id.number()];
            let file = match &sighting.place {
                Place::Stored(_) => None,
                Place::Written(file) => Some(file),
                _ => continue,
            };
            let accepted = self.ledger.sent.get(&order.number) == Some(&Sent::Accepted);
            if order.key.is_none() || !accepted || !seen.insert((file, sighting.id)) {
                continue;
            }
            let dialog = sighting.conversation.filter(|_| !self.scenario.keeps_dialogs());
            let is_reply = matches!(sighting.id, MessageId::Reply(_));
            let previous = latest.insert((file, order.producer, order.key, dialog, is_reply), sighting.id);
            late.extend(
                previous.filter(|id| *id > sighting.id).map(|id| format!("{} after {id}", sighting.id)),
            );
        }
        late
    }

    /// Whether a second dialog breaks the order depends on the consumers' timing, so it is reported in any case.
    fn on_another_dialog(&self) -> Vec<MessageId> {
        let (scenario, mut dialogs) = (self.scenario, BTreeMap::new());
        let stored = self.census.sightings.iter().filter(|each| matches!(each.place, Place::Stored(_)));
        let moved = stored.filter(|each| {
            let order = &scenario.orders[each.id.number()];
            let is_keyed = each.id == MessageId::Order(order.number) && order.key.is_some();
            is_keyed
                && scenario.keeps_dialogs()
                && scenario.producer_of(each.id).kind.uses_pool()
                && *dialogs.entry((order.producer, order.key)).or_insert(each.conversation)
                    != each.conversation
        });
        moved.map(|each| each.id).collect()
    }

    fn wrongly_dead_lettered(&self) -> Vec<MessageId> {
        // A consumer that counts attempts beforehand also counts those that a fault interrupts.
        if self.scenario.ends_with_errors() || self.scenario.interruptions() > 1 {
            return Vec::new();
        }
        let dead = self.census.sightings.iter().filter(|each| each.place == Place::DeadLetters);
        dead.map(|each| each.id)
            .filter(|id| self.failed_at(*id).is_none() && !self.is_late_reply(*id))
            .collect()
    }

    /// Healthy workers leave nothing waiting, and only a failed or ended dialog keeps an order from its target.
    fn undelivered(&self) -> Vec<String> {
        let stuck = self.census.sightings.iter().filter(|each| match each.place {
            Place::Queue | Place::Retries | Place::WorkItems | Place::PumpLog => true,
            Place::TransmissionQueue | Place::Unsent => {
                matches!(each.id, MessageId::Order(_)) && self.scenario.keeps_dialogs()
            }
            _ => false,
        });
        stuck.map(|each| format!("{} in {:?}", each.id, each.place)).collect()
    }

    /// The first replica belongs to the same application as the workers.
    fn taken_from_requests(&self) -> Vec<MessageId> {
        let is_awaited = |id: MessageId| match (id, self.scenario.producer_of(id).kind) {
            (MessageId::Reply(number), ProducerKind::Request { replicas }) => {
                number % replicas == 0 && !self.is_late_reply(id) && self.scenario.interruptions() == 0
            }
            _ => false,
        };
        let stored =
            self.census.sightings.iter().filter(|each| each.place == Place::Stored(WORKER.to_owned()));
        stored.map(|each| each.id).filter(|id| is_awaited(*id)).collect()
    }

    fn left_open(&self) -> Vec<String> {
        let open = self.census.endpoints.iter().filter(|endpoint| !self.may_stay(endpoint));
        open.map(|endpoint| match endpoint.producer {
            Some(producer) => format!("producer {producer} in {}", endpoint.state),
            None => format!("target in {}", endpoint.state),
        })
        .collect()
    }

    fn may_stay(&self, endpoint: &Endpoint) -> bool {
        let holds = |place: Place| {
            self.census
                .sightings
                .iter()
                .any(|each| each.place == place && each.conversation == Some(endpoint.handle))
        };
        match endpoint.state.as_str() {
            // Pending messages keep a finished conversation open only if there is no table to move them to.
            "DI" | "ER" => {
                holds(Place::Queue)
                    || (holds(Place::TransmissionQueue) && self.scenario.tables != Tables::All)
            }
            "SO" | "CO" => !endpoint.producer.is_some_and(|producer| self.has_ended_its_dialogs(producer)),
            _ => true,
        }
    }

    fn has_ended_its_dialogs(&self, producer: usize) -> bool {
        let answered =
            self.scenario.orders_of(producer).all(|order| self.ledger.answered.contains(&order.number));
        // A producer does not know a dialog that it began just before its connection was cut.
        let closed = self.senders_for(producer).all(|sender| self.ledger.closed.contains(&sender));
        answered || (closed && self.is_calm())
    }

    /// The producers whose dialogs can carry the orders of this one. All pumps read one table of delayed messages.
    fn senders_for(&self, producer: usize) -> impl Iterator<Item = usize> {
        let is_delayed = |producer: usize| self.scenario.producers[producer].kind == ProducerKind::Delayed;
        let all = 0..self.scenario.producers.len();
        all.filter(move |other| *other == producer || (is_delayed(producer) && is_delayed(*other)))
    }

    fn is_calm(&self) -> bool {
        self.scenario.keeps_dialogs() && self.scenario.interruptions() == 0
    }

    fn unexplained_send_errors(&self) -> Vec<String> {
        // A request cannot read its replies from a disabled queue.
        if !self.is_calm() || self.scenario.has_fault(Fault::DisableQueue) {
            return Vec::new();
        }
        let errors = self.ledger.sent.iter().filter_map(|(number, sent)| match sent {
            Sent::Failed(error) => Some(format!("order-{number}: {error}")),
            _ => None,
        });
        errors.collect()
    }

    fn unexplained_consumer_errors(&self) -> BTreeSet<&String> {
        let scenario = self.scenario;
        let needs_table =
            scenario.tables == Tables::None && (scenario.has_failures() || scenario.ends_with_errors());
        let explained =
            needs_table || scenario.interruptions() > 0 || scenario.has_fault(Fault::DisableQueue);
        self.ledger.consumer_errors.iter().filter(|_| !explained).collect()
    }
}

fn describe(what: &str, items: impl IntoIterator<Item = impl ToString>) -> Option<String> {
    let items: Vec<String> = items.into_iter().map(|item| item.to_string()).collect();
    let more = if items.len() > MOST_NAMED { ", ..." } else { "" };
    let named = items[..items.len().min(MOST_NAMED)].join(", ");
    (!items.is_empty()).then(|| format!("{what} ({}): {named}{more}", items.len()))
}

/// The checks must notice each kind of violation, also those that the product does not commit.
mod tests {
    use uuid::Uuid;

    use super::*;
    use crate::delivery::census::Sighting;
    use crate::delivery::scenario::{Action, Mode, Order, Producer, Queue};
    use MessageId::{Order as O, Reply as R};

    /// Audits two accepted orders with one key. The second asks for a reply.
    fn violations(sightings: &[(MessageId, Place)], state: &str) -> Vec<String> {
        let order = |number, reply| Order {
            number,
            producer: 0,
            wave: 0,
            key: Some(0),
            action: Action::Store,
            reply,
            malformed: false,
        };
        let kind = ProducerKind::KeyedSender;
        let scenario = Scenario {
            seed: 0,
            mode: Mode::Virtual,
            audits_errors: true,
            max_delay: 1,
            server_delay: None,
            tables: Tables::All,
            settings: None,
            producers: vec![Producer { kind, queue: Queue::Replies, closes: true, rejected: false }],
            consumers: Vec::new(),
            orders: vec![order(0, None), order(1, Some(Action::Store))],
            steps: Vec::new(),
        };
        let sent = [(0, Sent::Accepted), (1, Sent::Accepted)].into();
        let ledger = Ledger { sent, closed: [0].into(), ..Ledger::default() };
        let sighting = |(id, place)| Sighting { id, place, conversation: None };
        let endpoint =
            Endpoint { handle: Uuid::nil(), state: state.to_owned(), is_initiator: true, producer: Some(0) };
        let sightings = sightings.iter().cloned().map(sighting).collect();
        let census = Census { sightings, endpoints: vec![endpoint], ..Census::default() };
        Audit { scenario: &scenario, ledger: &ledger, census: &census }.violations()
    }

    fn stored(ids: &[MessageId]) -> Vec<(MessageId, Place)> {
        ids.iter().map(|id| (*id, Place::Stored(WORKER.to_owned()))).collect()
    }

    #[test]
    fn missing_repeated_and_reordered_messages_are_reported() {
        assert_eq!(violations(&stored(&[O(0), O(1), R(1)]), "CD"), [""; 0]);
        assert_eq!(violations(&stored(&[O(1)]), "CD"), ["lost (2): order-0, reply-1"]);
        assert!(
            violations(&stored(&[O(0), O(1), R(1), R(1)]), "CD")[0].starts_with("duplicated (1): reply-1")
        );
        let reordered = violations(&stored(&[O(1), O(0), R(1)]), "CD");
        assert_eq!(reordered, ["handled out of order (1): order-0 after order-1"]);
    }

    #[test]
    fn healthy_messages_that_were_not_handled_are_reported() {
        assert_eq!(
            violations(&[(O(0), Place::DeadLetters), (O(1), Place::Unsent)], "CD"),
            ["dead-lettered without a failure (1): order-0", "not delivered (1): order-1 in Unsent"]
        );
    }

    #[test]
    fn open_conversations_are_reported() {
        for state in ["CO", "DI", "ER"] {
            let expected = format!("conversations left open (1): producer 0 in {state}");
            assert_eq!(violations(&stored(&[O(0), O(1), R(1)]), state), [expected]);
        }
    }
}
