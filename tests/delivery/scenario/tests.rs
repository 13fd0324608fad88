//! The seeds of the gate cover every ingredient.

use super::{
    Action, Consumer, ConsumerKind, Fault, Mode, Outage, Poison, ProducerKind, Queue, Scenario, Step, Tables,
};
use crate::delivery::seeds::default_count;

/// The scenarios of both modes.
fn scenarios() -> Vec<Scenario> {
    let of = |mode| (0..default_count(mode)).map(move |seed| Scenario::from_seed(seed, mode));
    of(Mode::Virtual).chain(of(Mode::Real)).collect()
}

/// Asserts that an ingredient occurs in at least three scenarios with default settings.
fn assert_occurs(name: impl std::fmt::Debug, has: impl Fn(&Scenario) -> bool) {
    let count = scenarios().iter().filter(|scenario| scenario.settings.is_none() && has(scenario)).count();
    assert!(count >= 3, "{name:?} occurs in only {count} scenarios with default settings");
}

#[test]
fn a_seed_always_gives_the_same_scenario() {
    assert_eq!(scenarios(), scenarios());
    assert_ne!(Scenario::from_seed(0, Mode::Virtual).orders, Scenario::from_seed(1, Mode::Virtual).orders);
}

#[test]
fn at_least_half_of_the_scenarios_have_default_settings() {
    let scenarios = scenarios();
    let defaults = scenarios.iter().filter(|scenario| scenario.settings.is_none()).count();
    assert!(defaults * 2 >= scenarios.len(), "only {defaults}");
    for poison in [Poison::CountFirst, Poison::RetryTable, Poison::EndConversation] {
        assert!(scenarios.iter().any(|each| each.poison() == poison && each.has_failures()), "{poison:?}");
    }
}

#[test]
fn every_producer_occurs() {
    use ProducerKind::{Command, Delayed, Dialog, KeyedSender, Outbox, Request, Script, Sender};
    let mut kinds = vec![Dialog, Outbox, Delayed, Request { replicas: 1 }, Request { replicas: 3 }, Script];
    kinds.push(ProducerKind::Procedure);
    kinds.extend(cfg!(unix).then_some(Command));
    kinds.extend([ProducerKind::Transaction, ProducerKind::Handler]);
    for kind in kinds {
        assert_occurs(kind, |scenario| scenario.producers.iter().any(|each| each.kind == kind));
    }
    for wanted in [(Sender, true), (Sender, false), (KeyedSender, true), (KeyedSender, false)] {
        assert_occurs(wanted, |scenario| {
            scenario.producers.iter().any(|each| (each.kind, each.closes) == wanted)
        });
    }
    assert_occurs("a request from the target's queue", |scenario| {
        scenario.producers.iter().any(|each| each.queue == Queue::Orders)
    });
}

#[test]
fn every_consumer_occurs_on_both_queues() {
    let mut kinds = vec![ConsumerKind::Worker, ConsumerKind::LongWorker, ConsumerKind::Jobs];
    if cfg!(unix) {
        kinds.extend([ConsumerKind::Feed, ConsumerKind::Http, ConsumerKind::Command]);
    }
    for kind in kinds {
        for queue in [Queue::Orders, Queue::Replies] {
            let consumer = Consumer { kind, queue };
            assert_occurs(consumer, |scenario| scenario.consumers.contains(&consumer));
        }
    }
    assert_occurs("a receiver", |scenario| scenario.has_consumer(ConsumerKind::Receiver));
}

#[test]
fn every_handler_behaviour_and_table_set_occurs() {
    use Action::{End, EndWithError, Fail, FailOnce, Reject, Slow, Store};
    for action in [Store, Slow, End, EndWithError, FailOnce, Fail, Reject] {
        assert_occurs(action, |scenario| scenario.has_action(action));
    }
    assert_occurs("a reply", |scenario| scenario.orders.iter().any(|order| order.reply.is_some()));
    for tables in [Tables::None, Tables::DeadLetters, Tables::All] {
        assert_occurs(tables, |scenario| scenario.tables == tables);
    }
}

#[test]
fn pools_with_a_rate_occur() {
    let mut with_rate = 0;
    for scenario in scenarios() {
        for kind in scenario.producers.iter().map(|producer| producer.kind) {
            with_rate += usize::from(kind.uses_pool() && scenario.limits_rate());
        }
    }
    assert!(with_rate >= 3, "{with_rate} with a rate");
}

#[test]
fn every_fault_occurs() {
    use Fault::{BeginOutage, CutCommit, DisableQueue, ExpireLifetime, FailOver, Kill, Restore, Shutdown};
    let outages = [BeginOutage(Outage::RetryAfter), BeginOutage(Outage::PlainError)];
    for fault in [ExpireLifetime, Restore, DisableQueue, FailOver, Shutdown, Kill].into_iter().chain(outages)
    {
        assert_occurs(fault, |scenario| scenario.has_fault(fault));
    }
    for wanted in [false, true] {
        assert_occurs(("a cut commit", wanted), |scenario| {
            scenario.faults().any(|fault| matches!(fault, CutCommit { committed, .. } if committed == wanted))
        });
    }
    assert_occurs("a lost savepoint", |scenario| scenario.has_fault(Fault::LoseSavepoint { nth: 1 }));
    assert_occurs("a cut link", |scenario| scenario.faults().any(|it| matches!(it, Fault::CutLink { .. })));
    assert_occurs("a held link", |scenario| scenario.faults().any(|it| matches!(it, Fault::HoldLink { .. })));
    assert_occurs("a wait", |scenario| scenario.steps.iter().any(|it| matches!(it, Step::Wait { .. })));
    assert_occurs("a malformed message", |scenario| scenario.orders.iter().any(|order| order.malformed));
    assert_occurs("a rejected contract", |scenario| scenario.producers.iter().any(|each| each.rejected));
}
