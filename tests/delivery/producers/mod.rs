//! The ways to send orders. Each producer notes the outcome of every send in the ledger.

mod closing;
mod dialog;
mod pool;
mod procedure;
pub(super) mod replicas;
mod request;
mod transaction;

use std::sync::Arc;

use futures_util::future::join_all;
use ssbroker::client::{Broker, Dialog, DialogPool, MessageTypeName, OutgoingMessage, SendOutcome, Sender};

use super::flushing::judge::Judge;
use super::ledger::Sent;
use super::scenario::{Mode, Order, ProducerKind};
use super::world::{CONTRACT, ORDER, REJECTED_CONTRACT, World, service};

type Error = Box<dyn std::error::Error + Send + Sync>;

/// A producer of the scenario while it runs.
pub(super) struct Producer {
    index: usize,
    processes: Vec<Process>,
}

struct Process {
    origin: Origin,
    state: State,
    judge: Judge,
}

enum State {
    Sender(Sender),
    Transaction(Sender),
    Handler(Sender),
    Outbox(DialogPool),
    Delayed(DialogPool),
    Dialog(Option<Dialog>),
    Script,
    Procedure,
    /// The handles that `ssbroker send` printed.
    Command(Vec<String>),
    /// One broker for each replica.
    Request(Vec<Broker>),
}

/// Where a producer's dialogs start.
struct Origin {
    world: Arc<World>,
    broker: Broker,
    service: String,
    contract: &'static str,
}

impl Producer {
    pub(super) async fn open(world: &Arc<World>, index: usize) -> Self {
        let kind = world.scenario.producers[index].kind;
        if matches!(kind, ProducerKind::Transaction | ProducerKind::Handler) {
            transaction::create_objects(world, &service(index)).await;
        }
        // The application's broker never stops, so a process that restarts has another one.
        let is_own = kind.uses_pool() && replicas::restart(&world.scenario);
        let mut brokers =
            vec![if is_own { replicas::start(world).await } else { Some(world.application.clone()) }];
        for _ in (1..replicas::count(&world.scenario)).filter(|_| kind.uses_pool()) {
            brokers.push(replicas::start(world).await);
        }
        let processes = brokers.into_iter().map(|broker| Process::open(world, index, broker.unwrap()));
        Self { index, processes: join_all(processes).await }
    }

    /// The processes take turns, each with up to two parts of the wave.
    pub(super) async fn send(&mut self, orders: &[&Order]) {
        let world = Arc::clone(&self.processes[0].origin.world);
        let restarts =
            world.scenario.producers[self.index].kind.uses_pool() && replicas::restart(&world.scenario);
        if restarts
            && orders[0].wave > 0
            && let Some(broker) = replicas::start(&world).await
        {
            self.processes[0] = Process::open(&world, self.index, broker).await;
        }
        let count = self.processes.len();
        for (turn, part) in orders.chunks(orders.len().div_ceil(2 * count - 1)).enumerate() {
            self.processes[turn % count].send(part).await;
        }
    }

    pub(super) async fn retire_idle(&self) {
        join_all(self.processes.iter().map(Process::retire_idle)).await;
    }

    /// Each process makes this many calls at once.
    pub(super) async fn flush(&self, calls: usize) {
        join_all(self.processes.iter().map(|process| process.flush(calls))).await;
    }

    /// Returns whether all processes succeeded. The last one ends the dialogs that they share.
    pub(super) async fn close(&mut self) -> bool {
        join_all(self.processes.iter_mut().map(Process::close)).await.into_iter().all(|closed| closed)
    }
}

impl Process {
    async fn open(world: &Arc<World>, index: usize, broker: Broker) -> Self {
        let plan = world.scenario.producers[index];
        let contract = if plan.rejected { REJECTED_CONTRACT } else { CONTRACT };
        let origin = Origin { world: Arc::clone(world), broker, service: service(index), contract };
        let state = match plan.kind {
            ProducerKind::Sender | ProducerKind::KeyedSender => State::Sender(pool::sender(&origin)),
            ProducerKind::Transaction => State::Transaction(pool::sender(&origin)),
            ProducerKind::Handler => State::Handler(pool::sender(&origin)),
            ProducerKind::Outbox => State::Outbox(pool::open(&origin)),
            ProducerKind::Delayed => State::Delayed(pool::open(&origin)),
            ProducerKind::Dialog => State::Dialog(None),
            ProducerKind::Script => State::Script,
            ProducerKind::Procedure => State::Procedure,
            ProducerKind::Command => State::Command(Vec::new()),
            ProducerKind::Request { replicas } => State::Request(request::replicas(world, replicas).await),
        };
        // On real time, a busy machine can make any call time out.
        let judge = Judge::new(world.scenario.interruptions() > 0 || world.scenario.mode == Mode::Real);
        Self { origin, state, judge }
    }

    async fn send(&mut self, orders: &[&Order]) {
        let origin = &self.origin;
        match &mut self.state {
            State::Sender(sender) => pool::send(origin, sender, orders).await,
            State::Transaction(sender) => transaction::send(origin, sender, orders).await,
            State::Handler(sender) => transaction::send_from_handler(origin, sender, orders).await,
            State::Outbox(pool) => pool::send_through_outbox(origin, pool, orders).await,
            State::Delayed(pool) => pool::send_delayed(origin, pool, orders).await,
            State::Dialog(dialog) => origin.note(orders, dialog::send(origin, dialog, orders).await),
            State::Script => origin.note(orders, dialog::run_script(origin, orders).await),
            State::Procedure => procedure::send(origin, orders).await,
            State::Command(handles) => {
                origin.note(orders, dialog::run_command(origin, handles, orders).await)
            }
            State::Request(replicas) => request::send(origin, replicas, orders).await,
        }
        self.note_accepted(orders);
    }
}

impl Origin {
    /// Notes the result of one call, which has one outcome for each order.
    fn note(&self, orders: &[&Order], result: Result<Vec<Sent>, Error>) {
        let outcomes = result.unwrap_or_else(|error| vec![Sent::Failed(error.to_string()); orders.len()]);
        assert_eq!(outcomes.len(), orders.len());
        self.world.ledger().sent.extend(orders.iter().map(|order| order.number).zip(outcomes));
    }
}

fn messages(orders: &[&Order]) -> Vec<OutgoingMessage> {
    let message_type = MessageTypeName::new(ORDER).unwrap();
    orders.iter().map(|order| OutgoingMessage::new(message_type.clone(), order.body().into_bytes())).collect()
}

fn outcomes(outcomes: &[SendOutcome]) -> Vec<Sent> {
    let read = |outcome: &SendOutcome| {
        outcome.error().map_or(Sent::Accepted, |error| Sent::Failed(error.to_string()))
    };
    outcomes.iter().map(read).collect()
}

fn all_accepted(orders: &[&Order]) -> Vec<Sent> {
    vec![Sent::Accepted; orders.len()]
}
