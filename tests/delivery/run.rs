//! Plays the steps of one scenario, drains the queues and audits the result.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use tokio::task::JoinHandle;
use tokio::time::Instant;

use super::census::Census;
use super::checks::Audit;
use super::consumers::{self, Consumer, Stop};
use super::errors::{Evidence, Fate};
use super::faults::{self, excuse_future_replies};
use super::producers::Producer;
use super::scenario::{ConsumerKind, Fault, Mode, Order, ProducerKind, Queue, Scenario, Step, Tables};
use super::world::{PUMP_LOG, Site, World, poll, queue_name};
use crate::support::{Embedded, Log, Transfer};

/// A run that takes longer than this is stuck.
const STUCK: Duration = Duration::from_secs(300);
const STUCK_IN_VIRTUAL_TIME: Duration = Duration::from_secs(4 * 3600);
/// How long the consumers of the scenario may work before healthy workers take over.
const LONGEST_SETTLE: Duration = Duration::from_secs(15);
/// How long a healthy worker may go without progress in one round of draining.
const LONGEST_DRAIN: Duration = Duration::from_secs(8);
/// A server sends a pending message again within this time.
const LONGEST_BACKOFF: Duration = Duration::from_secs(70);
/// The pending messages that can still reach the other server.
const IN_TRANSIT: &str = "(SELECT 1 AS one FROM sys.transmission_queue WITH (NOLOCK) \
                          WHERE transmission_status NOT LIKE '%will be held%') AS in_transit";
/// The milliseconds before each round of draining. A violation counts if the last round still finds it.
const AUDIT_PAUSES: [u64; 5] = [0, 0, 50, 500, 2000];

#[derive(Debug, Default)]
pub(super) struct Outcome {
    /// The number of orders and replies whose send succeeded.
    pub(super) accepted: usize,
    /// What has become of the Error messages.
    pub(super) fates: BTreeSet<Fate>,
    pub(super) violations: Vec<String>,
    /// All traffic of the code under test. Only in virtual time.
    pub(super) transfers: Vec<Transfer>,
}

pub(super) struct Run {
    world: Arc<World>,
    producers: Vec<Producer>,
    /// One for each consumer of the scenario, or none while they are stopped.
    consumers: Vec<Consumer>,
    /// Whether `Step::StartConsumers` has happened.
    started: bool,
    /// Each restores a link after its fault.
    outages: Vec<JoinHandle<()>>,
}

pub(super) async fn play(
    scenario: Scenario,
    server: Embedded,
    remote: Option<Embedded>,
    log: &Log,
) -> Outcome {
    let limit = if scenario.mode == Mode::Virtual { STUCK_IN_VIRTUAL_TIME } else { STUCK };
    let world = Arc::new(World::create(scenario, server, remote).await);
    let producers =
        join_all((0..world.scenario.producers.len()).map(|index| Producer::open(&world, index))).await;
    let mut run = Run {
        world: Arc::clone(&world),
        producers,
        consumers: Vec::new(),
        started: false,
        outages: Vec::new(),
    };
    let mut stage = String::new();
    let playing = async {
        for &step in &world.scenario.steps {
            stage = format!("{step:?}");
            tracing::info!(target: "simulation", "{stage}");
            run.step(step).await;
        }
        stage = "the final drain".to_owned();
        tracing::info!(target: "simulation", "{stage}");
        run.stop_consumers(Stop::Graceful).await;
        drain_and_audit(&world, log).await
    };
    let outcome = tokio::time::timeout(limit, playing).await;
    let outcome = outcome.unwrap_or_else(|_| Outcome::failed(format!("stuck in {stage}")));
    Outcome { transfers: world.link.take_recording(), ..outcome }
}

impl Outcome {
    pub(super) fn failed(violation: String) -> Self {
        Self { violations: vec![violation], ..Self::default() }
    }
}

impl Run {
    pub(super) fn world(&self) -> Arc<World> {
        Arc::clone(&self.world)
    }

    async fn step(&mut self, step: Step) {
        match step {
            Step::Send(wave) => self.send(wave).await,
            Step::StartConsumers => {
                self.started = true;
                self.start_consumers();
            }
            Step::Close => self.close().await,
            Step::Inject(fault) => {
                if fault != Fault::EnableQueue {
                    self.await_activity().await;
                }
                faults::inject(self, fault).await;
            }
            Step::Wait { minutes } => tokio::time::sleep(Duration::from_secs(60 * minutes)).await,
            Step::Settle => {
                for outage in std::mem::take(&mut self.outages) {
                    outage.await.unwrap();
                }
                self.settle().await;
            }
        }
    }

    pub(super) fn restore_after(&mut self, seconds: u64, restore: fn(&World)) {
        let world = self.world();
        self.outages.push(tokio::spawn(async move {
            tokio::time::sleep(Duration::from_secs(seconds)).await;
            restore(&world);
        }));
    }

    /// Starts the consumers that should be running and are not, as an operator would after a repair.
    pub(super) fn start_consumers(&mut self) {
        for (index, plan) in self.world.scenario.consumers.iter().enumerate().filter(|_| self.started) {
            match self.consumers.get_mut(index) {
                Some(consumer) if consumer.is_running() => {}
                Some(consumer) => *consumer = Consumer::start(&self.world, *plan),
                None => self.consumers.push(Consumer::start(&self.world, *plan)),
            }
        }
    }

    pub(super) async fn stop_consumers(&mut self, how: Stop) {
        join_all(self.consumers.drain(..).map(|consumer| consumer.stop(how))).await;
    }

    async fn send(&mut self, wave: usize) {
        let (world, scenario) = (&self.world, &self.world.scenario);
        for (index, plan) in scenario.producers.iter().enumerate() {
            let retires = plan.kind.uses_pool() && scenario.retires_dialogs();
            let malformed = scenario.orders_of(index).any(|order| order.wave == wave && order.malformed);
            if retires || malformed || plan.kind == ProducerKind::Script {
                excuse_future_replies(world, scenario.orders_of(index).collect(), retires && self.started)
                    .await;
            }
        }
        let sends = self.producers.iter_mut().enumerate().map(async |(index, producer)| {
            let orders: Vec<&Order> = scenario.orders_of(index).filter(|order| order.wave == wave).collect();
            producer.send(&orders).await;
            if scenario.retires_dialogs() {
                producer.retire_idle().await;
            }
            producer.flush(scenario.flushes_after(wave)).await;
        });
        join_all(sends).await;
    }

    async fn close(&mut self) {
        let (world, scenario) = (&self.world, &self.world.scenario);
        for (index, mut producer) in std::mem::take(&mut self.producers).into_iter().enumerate() {
            if !scenario.producers[index].closes {
                continue;
            }
            excuse_future_replies(world, scenario.orders_of(index).collect(), self.started).await;
            let closed = producer.close().await;
            let may_have_unread =
                self.started && scenario.orders_of(index).any(|order| order.reply.is_some());
            if closed && !may_have_unread {
                world.ledger().closed.insert(index);
            }
        }
    }

    /// The number of messages that running consumers have yet to finish.
    async fn waiting(&self) -> i32 {
        let running = self.consumers.iter().filter(|consumer| consumer.is_running());
        let mut places: Vec<&str> = running.map(|consumer| queue_name(consumer.queue)).collect();
        if places.is_empty() {
            return 0;
        }
        if self.world.scenario.tables == Tables::All {
            places.extend(["ssbroker.work_items", "ssbroker.retries"]);
        }
        if self.world.scenario.is_remote() {
            places.push(IN_TRANSIT);
        }
        self.world.count_all(&places).await
    }

    /// Waits briefly for a handler to run, so that the next fault hits work in progress.
    async fn await_activity(&self) {
        let activity = || self.world.ledger().handler_calls + consumers::output_size(&self.world);
        let before = activity();
        if self.waiting().await > 0 {
            poll(Duration::from_millis(500), async || activity() != before).await;
        }
    }

    /// Waits until the consumers are done or make no progress. The final drain handles whatever they leave.
    async fn settle(&self) {
        let scenario = &self.world.scenario;
        // With default settings, a feed waits 5 s before each of its two retries.
        let slow_feed = scenario.has_consumer(ConsumerKind::Feed)
            && scenario.settings.is_none()
            && scenario.has_failures();
        let patience = Duration::from_secs(if slow_feed { 13 } else { 4 });
        let (least, progressed) = (Cell::new(i32::MAX), Cell::new(Instant::now()));
        poll(LONGEST_SETTLE, async || {
            let waiting = self.waiting().await;
            if waiting < least.get() {
                least.set(waiting);
                progressed.set(Instant::now());
            }
            waiting == 0 || progressed.get().elapsed() > patience
        })
        .await;
    }
}

/// Waits until the servers have exchanged all that they can, which may take a retry.
async fn await_servers(world: &World) {
    if world.scenario.is_remote() {
        poll(LONGEST_BACKOFF, async || world.count_all(&[IN_TRANSIT]).await == 0).await;
    }
}

/// A census can miss a message that a requester is just handing over, and ending one side of a conversation creates
/// work for the other. So the audit is repeated: a real violation does not go away.
async fn drain_and_audit(world: &Arc<World>, log: &Log) -> Outcome {
    let mut outcome = Outcome::default();
    for pause in AUDIT_PAUSES {
        tokio::time::sleep(Duration::from_millis(pause)).await;
        faults::repair(world);
        await_servers(world).await;
        if world.scenario.has_producer(ProducerKind::Procedure) {
            poll(LONGEST_SETTLE, async || world.count(&[PUMP_LOG]).await == 0).await;
        }
        await_servers(world).await;
        world.ledger().drain_errors.clear();
        for queue in [Queue::Orders, Queue::Replies] {
            if let Err(error) = drain_while_progressing(world, queue).await {
                world.ledger().drain_errors.push(error.to_string());
            }
            await_servers(world).await;
        }
        let census = Census::take(world).await;
        let ledger = world.ledger().clone();
        let audit = Audit { scenario: &world.scenario, ledger: &ledger, census: &census };
        (outcome.accepted, outcome.violations) = (audit.accepted().count(), audit.violations());

        let mut errors = error_evidence(world, log).await;
        if world.scenario.mode == Mode::Real {
            errors.ignore_deleted_expiries();
        }
        outcome.fates = errors.fates();
        if world.scenario.audits_errors {
            outcome.violations.extend(errors.violations());
        }
        if outcome.violations.is_empty() {
            break;
        }
    }
    outcome
}

async fn error_evidence(world: &World, log: &Log) -> Evidence {
    let servers: Vec<_> = world.sites().iter().map(Site::emulator).collect();
    let testimony = async || {
        let mut testimony = world.ledger().errors.clone();
        testimony.printed.extend(consumers::printed_lines(world));
        testimony
    };
    Evidence::collect(&servers, async |sql: &str| world.query_all(sql).await, log, testimony).await
}

/// A drain that stalls is cut short and continues in the next round. A slow one goes on, because the machine may be busy.
async fn drain_while_progressing(world: &Arc<World>, queue: Queue) -> ssbroker::Result<()> {
    let mut drain = std::pin::pin!(consumers::drain(world, queue));
    // Error and EndDialog messages reach no handler, so only the queue shows progress on them.
    let progress =
        async || (world.site_of(queue).count(&[queue_name(queue)]).await, world.ledger().handler_calls);
    loop {
        let before = progress().await;
        match tokio::time::timeout(LONGEST_DRAIN, &mut drain).await {
            Ok(drained) => return drained,
            Err(_) if progress().await == before => return Ok(()),
            Err(_) => {}
        }
    }
}
