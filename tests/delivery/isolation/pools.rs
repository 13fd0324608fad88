//! The bounds that `docs/reference/outages.md` states, for backlogs on the 16 dialogs of a default `Sender` or of
//! `ssbroker.send`.
//!
//! In every run, each conversation keeps its order and no good message is handled twice. [`Trouble`] has the rest.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use fastrand::Rng;
use ssbroker::client::{ConversationHandle, PoisonPolicy, Table, WorkerHandle};
use ssbroker::{Broker, Delivery, HandlerError, HandlerResult};
use tokio::time::{Instant, sleep};

use super::{BEFORE_A_PAUSE, OBJECTS, simulate, stop};
use crate::support::{Embedded, poll, until_number};

/// How long a consumer may take to work off a backlog, apart from the waits that the manual states.
const WORKING_TIME: Duration = Duration::from_secs(10);
/// The longest pause between two probes.
const PROBE_PAUSE: Duration = Duration::from_secs(10);
/// After each such period, a paused replica may dead-letter one message.
const PATIENCE: Duration = Duration::from_secs(300);
const DEFERRAL: Duration = Duration::from_secs(120);
const CONVERSATIONS: usize = 16;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Trouble {
    /// One message in `one_in` is bad. Each becomes a dead letter, and holds up its conversation for its two delays.
    Scattered { one_in: usize },
    /// The first `length` messages are bad. While no message succeeds, they cost no more dead letters than an outage,
    /// every replica that has paused still passes its readiness probe, and a good message in a new conversation gets
    /// through.
    Run { length: usize },
    /// All messages fail for `time`. That costs each replica four dead letters and one more every five minutes, or none
    /// if the handler asks to wait or the delays outlast it. The first probe after it resumes the consumer.
    Outage { time: Duration, asks_to_wait: bool },
    /// One message asks to wait. The later messages of its conversation wait with it, and no others.
    Deferred { number: usize },
}

#[derive(Clone, Copy, Debug)]
struct Plan {
    uses_procedure: bool,
    has_keys: bool,
    replicas: usize,
    readers: usize,
    retry_delay: Duration,
    count: usize,
    trouble: Trouble,
}

impl Plan {
    fn from_seed(seed: u64) -> Self {
        let mut random = Rng::with_seed(seed);
        let outage = Duration::from_secs([1, 8, 40, 200, 700][random.usize(..5)]);
        let (trouble, count) = match seed % 4 {
            0 => (Trouble::Scattered { one_in: random.usize(20..=100) }, random.usize(1000..2000)),
            1 => (Trouble::Run { length: random.usize(20..=150) }, 200),
            2 => (Trouble::Outage { time: outage, asks_to_wait: random.usize(..3) == 0 }, 200),
            _ => (Trouble::Deferred { number: random.usize(..100) }, 400),
        };
        Self {
            uses_procedure: seed / 4 % 2 == 1,
            has_keys: random.bool(),
            replicas: random.usize(1..=3),
            readers: random.usize(1..=4),
            retry_delay: Duration::from_secs([0, 1, 5][random.usize(..3)]),
            count,
            trouble,
        }
    }

    fn is_bad(&self, number: usize) -> bool {
        match self.trouble {
            Trouble::Scattered { one_in } => number % one_in == one_in / 2,
            Trouble::Run { length } => number < length,
            _ => false,
        }
    }

    /// How many messages all replicas may dead-letter while nothing succeeds for this long.
    fn cost_of_outage(&self, time: Duration) -> usize {
        self.replicas * (BEFORE_A_PAUSE + (time.as_secs() / PATIENCE.as_secs()) as usize)
    }
}

/// One call of the handler.
#[derive(Clone, Copy, Debug)]
struct Call {
    number: usize,
    conversation: ConversationHandle,
    sequence: i64,
    /// Since the workers were started.
    at: Duration,
    has_succeeded: bool,
}

struct Shop {
    plan: Plan,
    broker: Broker,
    start: Instant,
    calls: Mutex<Vec<Call>>,
}

impl Shop {
    fn handle(&self, delivery: &Delivery) -> HandlerResult {
        let (message, at) = (delivery.message(), self.start.elapsed());
        let number = message.body.to_utf8()?.parse()?;
        let result = match self.plan.trouble {
            _ if self.plan.is_bad(number) => Err("the message is bad".into()),
            Trouble::Outage { time, asks_to_wait: true } if at < time => {
                Err(HandlerError::retry_after(Duration::from_secs(1), "the service is down"))
            }
            Trouble::Outage { time, .. } if at < time => Err("the service is down".into()),
            Trouble::Deferred { number: deferred } if number == deferred && at < DEFERRAL => {
                Err(HandlerError::retry_after(DEFERRAL - at, "it is too early"))
            }
            _ => Ok(()),
        };
        let (conversation, sequence) = (message.conversation, message.sequence_number);
        self.calls.lock().unwrap().push(Call {
            number,
            conversation,
            sequence,
            at,
            has_succeeded: result.is_ok(),
        });
        result
    }

    fn successes(&self) -> Vec<Call> {
        self.calls.lock().unwrap().iter().filter(|call| call.has_succeeded).copied().collect()
    }

    async fn dead_letters(&self) -> Vec<usize> {
        let sql =
            "SELECT CAST(CAST(message_body AS varchar(9)) AS int) FROM ssbroker.dead_letters WITH (NOLOCK)";
        let rows = self.broker.execute(sql, &[]).await.unwrap().into_rows();
        rows.iter().map(|row| row.get::<i32>(0).unwrap() as usize).collect()
    }

    /// Waits until every message is handled or a dead letter. Returns a violation if that takes longer than `limit`.
    async fn finish_within(&self, limit: Duration) -> Option<String> {
        let is_done = || async {
            let done = self.dead_letters().await.len() + self.successes().len();
            (done >= self.plan.count).then_some(()).ok_or(done)
        };
        let left = limit.saturating_sub(self.start.elapsed());
        poll(left, is_done).await.err().map(|done| format!("only {done} messages were done after {limit:?}"))
    }

    /// The last success that came later than `limit` allows for it.
    fn late(&self, limit: impl Fn(&Call) -> Duration) -> Option<String> {
        let late = self.successes().into_iter().rfind(|call| call.at > limit(call))?;
        Some(format!("{late:?} was due within {:?}", limit(&late)))
    }

    async fn check_scattered(&self) -> Vec<String> {
        let hold = 2 * self.plan.retry_delay + Duration::from_secs(1);
        let bad = (0..self.plan.count).filter(|number| self.plan.is_bad(*number)).count();
        let mut found = Vec::from_iter(self.finish_within(WORKING_TIME + hold * bad as u32).await);
        let calls = self.calls.lock().unwrap().clone();
        let failed: BTreeSet<_> = calls
            .iter()
            .filter(|call| !call.has_succeeded)
            .map(|call| (call.conversation, call.sequence))
            .collect();
        let bad_before =
            |call: &Call| failed.range((call.conversation, 0)..(call.conversation, call.sequence)).count();
        found.extend(self.late(|call| WORKING_TIME + hold * bad_before(call) as u32));
        found
    }

    async fn check_run(&self, workers: &[WorkerHandle]) -> Vec<String> {
        let mut found = Vec::new();
        for time in [PATIENCE / 2, PATIENCE + PATIENCE / 2] {
            tokio::time::sleep_until(self.start + time).await;
            let dead = self.dead_letters().await.len();
            if self.successes().is_empty() && dead > self.plan.cost_of_outage(time) {
                found.push(format!("{dead} dead letters after {time:?} without a success"));
            }
            if !workers.iter().all(|worker| worker.health().can_receive()) {
                found.push(format!("a worker is not ready after {time:?}"));
            }
        }
        let (number, sent) = (self.plan.count, self.start.elapsed());
        let new_dialog = "DECLARE @h uniqueidentifier; BEGIN DIALOG @h FROM SERVICE web TO SERVICE 'orders' WITH \
                          ENCRYPTION = OFF; SEND ON CONVERSATION @h (CAST(@P1 AS varchar(9)));";
        self.broker.execute(new_dialog, &[(number as i32).into()]).await.unwrap();
        sleep(Duration::from_secs(3)).await;
        if !self.successes().iter().any(|call| call.number == number) {
            found.push(format!(
                "a good message that was sent after {sent:?} in a new conversation is waiting"
            ));
        }
        found
    }

    async fn check_outage(&self, time: Duration) -> Vec<String> {
        let limit = time + PROBE_PAUSE + self.plan.retry_delay + WORKING_TIME;
        tokio::time::sleep_until(self.start + time).await;
        self.finish_within(limit).await.into_iter().chain(self.late(|_| limit)).collect()
    }

    async fn check_deferred(&self, number: usize) -> Vec<String> {
        let mut found = Vec::from_iter(self.finish_within(DEFERRAL + WORKING_TIME).await);
        let Some(deferred) = self.successes().into_iter().find(|call| call.number == number) else {
            return found;
        };
        let waits =
            |call: &Call| call.conversation == deferred.conversation && call.sequence >= deferred.sequence;
        found.extend(self.late(|call| WORKING_TIME + DEFERRAL * u32::from(waits(call))));
        found
    }

    /// What holds for every kind of trouble.
    async fn check_order_and_losses(&self) -> Vec<String> {
        let (plan, mut found, mut latest) = (self.plan, Vec::new(), BTreeMap::new());
        for call in self.successes() {
            if latest.insert(call.conversation, call.sequence).is_some_and(|before| before >= call.sequence) {
                found.push(format!("{call:?} is repeated or out of order"));
            }
        }
        let allowed = match plan.trouble {
            Trouble::Outage { time, asks_to_wait: false } if time >= 2 * plan.retry_delay => {
                plan.cost_of_outage(time)
            }
            _ => 0,
        };
        let good: Vec<_> =
            self.dead_letters().await.into_iter().filter(|number| !plan.is_bad(*number)).collect();
        if good.len() > allowed {
            found.push(format!("the good messages {good:?} are dead letters"));
        }
        found
    }
}

async fn send_backlog(plan: Plan, broker: &Broker) {
    if plan.uses_procedure {
        // No worker has recorded the target yet.
        broker.batch("EXEC ssbroker.set_target N'orders', N'shared';").await.unwrap();
        let key = if plan.has_keys { "CAST(@n % 97 AS nvarchar(9))" } else { "NULL" };
        let script = format!(
            "DECLARE @n int = 0, @body varbinary(max), @key nvarchar(9); WHILE @n < {} BEGIN SELECT @body = \
             CAST(CAST(@n AS varchar(9)) AS varbinary(max)), @key = {key}; EXEC ssbroker.send N'web', N'orders', \
             @body = @body, @key = @key; SET @n += 1; END;",
            plan.count
        );
        broker.batch(&script).await.unwrap();
    } else {
        broker.share_dialogs("orders");
        let sender = broker.sender("web", "orders");
        for number in 0..plan.count {
            let keyed = if plan.has_keys { sender.key(number % 97) } else { sender.clone() };
            keyed.send("DEFAULT", ssbroker::Body::utf8(number.to_string())).await.unwrap();
        }
    }
    until_number(broker, "SELECT COUNT(*) FROM dbo.Orders WITH (NOLOCK)", |count| {
        count as usize == plan.count
    })
    .await;
    let conversations = "SELECT COUNT(DISTINCT conversation_handle) FROM dbo.Orders WITH (NOLOCK)";
    until_number(broker, conversations, |count| (2..=CONVERSATIONS).contains(&(count as usize))).await;
}

async fn play(seed: u64, server: Embedded) -> Vec<String> {
    let (plan, broker) = (Plan::from_seed(seed), server.create_database("Shop").await);
    broker.batch(OBJECTS).await.unwrap();
    let tables = [Table::DeadLetters, Table::SendProcedure];
    broker.ensure_tables(&tables[..=usize::from(plan.uses_procedure)]).await.unwrap().into_result().unwrap();
    send_backlog(plan, &broker).await;
    let shop = Arc::new(Shop { plan, broker, start: Instant::now(), calls: Mutex::default() });
    let (connection, mut replicas) =
        (server.emulator.connection_string("Shop") + ";Encrypt=danger_plaintext", Vec::new());
    for _ in 0..plan.replicas {
        let (broker, shop) = (Broker::connect(&connection).await.unwrap(), Arc::clone(&shop));
        let worker =
            broker.worker("dbo.Orders", move |delivery: Delivery| std::future::ready(shop.handle(&delivery)));
        let worker =
            worker.readers(plan.readers).poison(PoisonPolicy::default().with_retry_delay(plan.retry_delay));
        replicas.push((worker.handle(), tokio::spawn(worker.run_forever())));
    }
    let workers: Vec<_> = replicas.iter().map(|(handle, _)| handle.clone()).collect();
    let mut found = match plan.trouble {
        Trouble::Scattered { .. } => shop.check_scattered().await,
        Trouble::Run { .. } => shop.check_run(&workers).await,
        Trouble::Outage { time, .. } => shop.check_outage(time).await,
        Trouble::Deferred { number } => shop.check_deferred(number).await,
    };
    for replica in replicas {
        found.extend(stop(replica).await);
    }
    found.extend(shop.check_order_and_losses().await);
    found
}

fn describe(seed: u64) -> String {
    format!("{:?}", Plan::from_seed(seed))
}

#[test]
fn the_default_senders_keep_the_bounds_of_the_manual() {
    simulate(0..1, play, describe);
}

#[test]
#[ignore = "slow, portable"]
fn more_seeds_keep_the_bounds() {
    simulate(1..8, play, describe);
}

#[test]
#[ignore = "slow"]
fn further_seeds_keep_the_bounds() {
    simulate(8..24, play, describe);
}
