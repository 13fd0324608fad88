//! The workloads: what each needs on the server, and how the library runs it with default settings.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use ssbroker::client::Table;
use ssbroker::{Body, Broker, Delivery, Error};
use tokio::task::JoinSet;

use super::connections::connect_uncounted;
use super::proxy::Proxy;
use super::{Outcome, RUN_TIME};

const OBJECTS: &str = "CREATE QUEUE bi; CREATE QUEUE bt; CREATE SERVICE [//b/i] ON QUEUE bi;
    CREATE SERVICE [//b/t] ON QUEUE bt ([DEFAULT]); CREATE TABLE bs (body varbinary(100));";
const INSERT: &str = "INSERT INTO bs VALUES (@P1)";
const BODY: [u8; 100] = [7; 100];
/// The backlog on the sender's dialogs, and the backlog with one dialog for each message.
const POOLED: u64 = 50_000;
const DIALOGS: u64 = 10_000;
/// The dialogs of a default sender.
pub(super) const SHARED_DIALOGS: u32 = 16;
/// The readers of [`Work::DeferredReaders`].
const READERS: u16 = 4;
/// Begins `@P1` dialogs, and sends `@P2` messages on each.
const FILL: &str = "DECLARE @h uniqueidentifier, @left bigint; WHILE @P1 > 0 BEGIN
    BEGIN DIALOG @h FROM SERVICE [//b/i] TO SERVICE '//b/t' WITH ENCRYPTION = OFF; SET @left = @P2;
    WHILE @left > 0 BEGIN SEND ON CONVERSATION @h (@P3); SET @left -= 1; END;
    SET @P1 -= 1; END";

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Work {
    Empty,
    Send,
    Replicas,
    Reply,
    End,
    Request,
    Insert,
    Deferred,
    /// The rows from here on change a setting.
    DeferredReaders,
    SharedInsert,
    SharedDeferred,
    EmptyJob,
    InsertJob,
    DeferredJob,
    InsertJob32,
    CallJob,
}

pub(super) struct Figures {
    pub(super) requests_per_message: f64,
    pub(super) per_second: f64,
}

impl Work {
    pub(super) const ALL: [Self; 16] = [
        Self::Empty,
        Self::Send,
        Self::Replicas,
        Self::Reply,
        Self::End,
        Self::Request,
        Self::Insert,
        Self::Deferred,
        Self::DeferredReaders,
        Self::SharedInsert,
        Self::SharedDeferred,
        Self::EmptyJob,
        Self::InsertJob,
        Self::DeferredJob,
        Self::InsertJob32,
        Self::CallJob,
    ];

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Empty => "empty",
            Self::Send => "send",
            Self::Replicas => "replicas",
            Self::Reply => "reply",
            Self::End => "end",
            Self::Request => "request",
            Self::Insert => "insert",
            Self::Deferred => "deferred",
            Self::DeferredReaders => "deferred-readers",
            Self::SharedInsert => "shared-insert",
            Self::SharedDeferred => "shared-deferred",
            Self::EmptyJob => "empty-job",
            Self::InsertJob => "insert-job",
            Self::DeferredJob => "deferred-job",
            Self::InsertJob32 => "insert-job-32",
            Self::CallJob => "call-job",
        }
    }

    fn jobs(self) -> Option<usize> {
        match self {
            Self::EmptyJob | Self::InsertJob | Self::DeferredJob => Some(16),
            Self::InsertJob32 => Some(32),
            Self::CallJob => Some(200),
            _ => None,
        }
    }

    /// Whether a peer that works in this style gives the guarantee that the library gives in this row. Only `each`
    /// keeps the failure or the locks of one message from affecting others.
    pub(super) fn compares_with(self, style: &str) -> bool {
        (style == "each")
            == (matches!(self, Self::Insert | Self::Deferred | Self::DeferredReaders)
                || self.jobs().is_some())
    }

    /// How many connections the other clients get if the library has held this many. In most rows that includes the
    /// library's idle connection.
    pub(super) fn connections_of_peers(self, held: u32) -> u32 {
        if self == Self::DeferredReaders { READERS.into() } else { held }
    }

    /// The work that the other clients do in this row. They have no way to keep a key's order across processes.
    pub(super) fn of_peers(self) -> Self {
        match self {
            Self::Replicas => Self::Send,
            Self::InsertJob32 => Self::InsertJob,
            Self::DeferredReaders | Self::DeferredJob => Self::Deferred,
            Self::SharedDeferred => Self::SharedInsert,
            _ => self,
        }
    }

    pub(super) fn description(self) -> &'static str {
        match self {
            Self::Empty => "a worker with an empty handler",
            Self::Send => "256 tasks that each call `send`",
            Self::Replicas => "4 replicas with 64 tasks each, which `send` on 1,000 keys",
            Self::Reply => "a worker that replies",
            Self::End => "a worker on one dialog per message, which it ends",
            Self::Request => "64 tasks that each call `request` (asking side)",
            Self::Insert => "a worker that runs one INSERT",
            Self::Deferred => "a worker that defers one INSERT",
            Self::DeferredReaders => "`readers(4)` that each defer one INSERT, against four connections",
            Self::SharedInsert => "one INSERT with `max_messages(100)`",
            Self::SharedDeferred => "one deferred INSERT with `max_messages(100)`",
            Self::DeferredJob => "`jobs(16)` that each defer one INSERT",
            Self::EmptyJob => "`jobs(16)` with an empty handler",
            Self::InsertJob => "`jobs(16)` that each run one INSERT",
            Self::InsertJob32 => "`jobs(32)` that each run one INSERT",
            Self::CallJob => "`jobs(200)` that each wait 50 ms for a call",
        }
    }

    /// Creates the objects and the backlog. Requests are answered, without a delay, until the result is dropped.
    ///
    /// The backlog has at least `groups` conversation groups. A peer locks one for each message in flight, so it needs as
    /// many groups as it has connections.
    pub(super) async fn prepare(self, server: &str, groups: u32) -> Outcome<JoinSet<()>> {
        let (broker, mut responder) = (connect_uncounted(server).await?, JoinSet::new());
        let fill = async |dialogs: u64, each: u64| {
            broker.execute(FILL, &[(dialogs as i64).into(), (each as i64).into(), BODY.to_vec().into()]).await
        };
        broker.batch(OBJECTS).await?;
        if self.jobs().is_some() {
            broker.ensure_tables(&[Table::WorkItems, Table::DeadLetters]).await?.into_result()?;
        }
        match self {
            Self::End => drop(fill(DIALOGS, 1).await?),
            Self::Request => {
                let worker = broker.worker("bt", |delivery: Delivery| async move {
                    delivery.reply("DEFAULT", &BODY).await?;
                    delivery.end().await
                });
                responder.spawn(async move { _ = worker.run_forever().await });
            }
            Self::Send | Self::Replicas => {}
            _ if groups > SHARED_DIALOGS => drop(fill(groups.into(), POOLED / u64::from(groups)).await?),
            _ => {
                let sender = broker.sender("//b/i", "//b/t");
                for _ in 0..POOLED / 100 {
                    let outcomes = sender.send_all([("DEFAULT", &BODY); 100]).await?;
                    outcomes.into_iter().try_for_each(|outcome| outcome.into_result())?;
                }
            }
        }
        Ok(responder)
    }

    /// Measures from the first message on, so that logging in does not count.
    pub(super) async fn run(self, proxy: &Proxy) -> Outcome<Figures> {
        let (broker, done) = (Broker::connect(&proxy.connection_string).await?, Arc::new(AtomicU64::new(0)));
        let mut brokers = vec![broker];
        while self == Self::Replicas && brokers.len() < 4 {
            brokers.push(Broker::connect(&proxy.connection_string).await?);
        }
        let mut tasks = self.start(&brokers, &done);
        let backlog = match self {
            Self::End => DIALOGS,
            Self::Send | Self::Replicas | Self::Request => u64::MAX,
            _ => POOLED,
        };
        let mut wait_until = async |is_reached: &dyn Fn(u64) -> bool| loop {
            let count = done.load(Ordering::Relaxed);
            match tasks.try_join_next() {
                Some(ended) => return Outcome::Err(format!("the work has ended early: {ended:?}").into()),
                None if is_reached(count) => return Ok(count),
                None => tokio::time::sleep(Duration::from_millis(1)).await,
            }
        };
        // Jobs open their connections when they first need them.
        let warm_up = if self.jobs().is_some() { 400 } else { 0 };
        let first = wait_until(&|count| count > warm_up).await?;
        let (begun, _) = (Instant::now(), proxy.take_requests());
        let last = wait_until(&|count| count >= backlog || begun.elapsed() >= RUN_TIME).await?;
        let (requests, messages) = (proxy.take_requests(), (last - first) as f64);
        Ok(Figures {
            requests_per_message: requests as f64 / messages,
            per_second: messages / begun.elapsed().as_secs_f64(),
        })
    }

    /// Starts tasks that count their messages in `done` and run until they are dropped.
    fn start(self, brokers: &[Broker], done: &Arc<AtomicU64>) -> JoinSet<Result<(), Error>> {
        let mut tasks = JoinSet::new();
        if matches!(self, Self::Send | Self::Replicas | Self::Request) {
            for broker in brokers.iter().cycle().take(if self == Self::Request { 64 } else { 256 }) {
                tasks.spawn(self.call_in_a_loop(broker.clone(), Arc::clone(done)));
            }
            return tasks;
        }
        let done = Arc::clone(done);
        let worker = brokers[0].worker("bt", move |delivery: Delivery| {
            done.fetch_add(1, Ordering::Relaxed);
            async move {
                match self {
                    Self::Reply => delivery.reply("DEFAULT", &BODY).await,
                    Self::End => delivery.end().await,
                    Self::CallJob => {
                        tokio::time::sleep(Duration::from_millis(50)).await;
                        Ok(())
                    }
                    Self::Insert | Self::SharedInsert | Self::InsertJob | Self::InsertJob32 => {
                        delivery.execute(INSERT, &[BODY.to_vec().into()]).await.map(drop)
                    }
                    Self::Deferred | Self::DeferredReaders | Self::SharedDeferred | Self::DeferredJob => {
                        delivery.execute_deferred(INSERT, &[BODY.to_vec().into()]).await
                    }
                    _ => Ok(()),
                }
            }
        });
        let worker = match self {
            Self::SharedInsert | Self::SharedDeferred => worker.max_messages(100),
            Self::DeferredReaders => worker.readers(READERS.into()),
            _ => worker,
        };
        let worker = self.jobs().into_iter().fold(worker, |worker, count| worker.jobs(count));
        tasks.spawn(async move { worker.run_forever().await.map(drop) });
        tasks
    }

    async fn call_in_a_loop(self, broker: Broker, done: Arc<AtomicU64>) -> Result<(), Error> {
        let sender = broker.sender("//b/i", "//b/t");
        loop {
            match self {
                Self::Send => sender.send("DEFAULT", Body::from(&BODY)).await?,
                Self::Replicas => {
                    sender.key(fastrand::u32(..1_000)).send("DEFAULT", Body::from(&BODY)).await?
                }
                _ => drop(broker.request("//b/i", "//b/t", "DEFAULT", Body::from(&BODY)).await?),
            }
            done.fetch_add(1, Ordering::Relaxed);
        }
    }
}
