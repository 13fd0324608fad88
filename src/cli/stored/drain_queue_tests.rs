//! A seeded simulation of `drain --queue` beside keyed senders, the pump, retries and several workers, on virtual time.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};
use std::time::UNIX_EPOCH;

use tokio::time::sleep;
use tokio_util::task::AbortOnDropHandle;

use super::*;
use crate::client::test_hooks::Simulation;
use crate::client::{
    Backoff, Delivery, HandlerError, HandlerResult, PoisonAction, PoisonPolicy, RetrySchedule, Sender,
    Topology, with_state,
};
use crate::testing::TestBroker;

const OBJECTS: &str = "CREATE QUEUE dbo.Replies; CREATE SERVICE [web] ON QUEUE dbo.Replies;
    CREATE QUEUE dbo.Inbox; CREATE SERVICE [orders] ON QUEUE dbo.Inbox ([DEFAULT]);
    CREATE TABLE dbo.Done (task int NOT NULL PRIMARY KEY);";
const TASKS: i32 = 18;

/// What the handlers share. A message has the number of its task, and that of the messages that are yet to follow it.
#[derive(Clone)]
struct World {
    sender: Sender,
    /// Whether the target is separate, so that only T-SQL can send with a key.
    is_separate: bool,
    random: Arc<Mutex<fastrand::Rng>>,
    /// The tasks that have become dead letters.
    rejected: Arc<Mutex<BTreeSet<i32>>>,
}

impl World {
    fn below(&self, limit: u64) -> u64 {
        self.random.lock().unwrap().u64(..limit)
    }

    async fn pause(&self, most_milliseconds: u64) {
        sleep(Duration::from_millis(self.below(most_milliseconds))).await;
    }
}

/// Every sixth task is rejected once, so that it has to be requeued.
fn is_rejected_once(task: i32) -> bool {
    task % 6 == 5
}

async fn handle(delivery: Delivery, world: World) -> HandlerResult {
    let text = delivery.message().body.to_text()?.to_string();
    let (task, following) = text.split_once(' ').unwrap();
    let (task, following) = (task.parse::<i32>()?, following.parse::<u64>()?);
    world.pause(400).await;

    if is_rejected_once(task) && world.rejected.lock().unwrap().insert(task) {
        return Err(HandlerError::refuse("rejected once"));
    }
    if world.below(5) == 0 {
        return Err("failed for now".into());
    }
    if following == 0 {
        return delivery.execute("INSERT INTO dbo.Done VALUES (@P1);", &[task.into()]).await.map(drop);
    }

    let next = format!("{task} {}", following - 1);
    if world.is_separate {
        delivery.execute(call_send(task, &next), &[]).await.map(drop)
    } else {
        delivery.send_to(&world.sender.key(task), "DEFAULT", next).await
    }
}

fn call_send(key: impl std::fmt::Display, text: &str) -> String {
    format!("EXEC ssbroker.send @from = N'web', @to = N'orders', @text = N'{text}', @key = N'{key}';")
}

/// Sends the tasks in bursts, from Rust and from T-SQL. `sent` gets each after its commit.
async fn send_all(broker: &Broker, world: &World, sent: &Mutex<BTreeSet<i32>>) {
    for task in 0..TASKS {
        let (key, text) = (world.below(3), format!("{task} {}", world.below(3)));
        if world.below(2) == 0 && !world.is_separate {
            world.sender.key(key).send("DEFAULT", text).await.unwrap();
        } else {
            broker.batch(&call_send(key, &text)).await.unwrap();
        }
        sent.lock().unwrap().insert(task);

        if world.below(3) == 0 {
            world.pause(5_000).await;
        }
    }
}

/// The tasks whose last message is committed.
async fn done(broker: &Broker) -> BTreeSet<i32> {
    let rows = broker.batch("SELECT task FROM dbo.Done WITH (ROWLOCK, READPAST);").await.unwrap().into_rows();
    rows.iter().map(|row| row.get(0).unwrap()).collect()
}

fn start_worker(broker: &Broker, world: &World, runs_jobs: bool) -> AbortOnDropHandle<()> {
    // These retries are always due so soon that the command waits for them.
    let soon = Backoff::new(Duration::from_millis(10), Duration::from_millis(50));
    let policy = PoisonPolicy::new(1, PoisonAction::Park).with_retries(RetrySchedule::new(soon, 100));
    let worker = broker.worker("dbo.Inbox", with_state(world.clone(), handle)).poison(policy);
    let worker = if runs_jobs { worker.jobs(2) } else { worker };
    AbortOnDropHandle::new(tokio::spawn(async move {
        worker.run_forever().await.unwrap();
    }))
}

/// Odd seeds run jobs. In every other pair of seeds the target is separate, so that keys wait in the pump.
async fn simulate(seed: u64) {
    let mut ids = fastrand::Rng::with_seed(!seed);
    let _simulation =
        Simulation::enter(UNIX_EPOCH + Duration::from_secs(1_800_000_000), move || ids.u128(..));
    let server = TestBroker::start(&Topology::default(), OBJECTS).await.unwrap();
    let broker = server.broker();
    let is_separate = seed % 4 >= 2;
    if is_separate {
        broker.batch("EXEC ssbroker.set_target N'orders', 'separate';").await.unwrap();
    }
    let world = World {
        sender: broker.sender("web", "orders"),
        is_separate,
        random: Arc::new(Mutex::new(fastrand::Rng::with_seed(seed))),
        rejected: Arc::default(),
    };
    let _workers = [(); 3].map(|()| start_worker(&broker, &world, seed % 2 == 1));
    let queue = QueueName::new("dbo.Inbox").unwrap();
    let has_drained = async |wait| is_drained(&wait_for(&broker, &queue, wait, |_| ()).await.unwrap());

    let sent = Mutex::new(BTreeSet::new());
    let check_often = async {
        let mut failures = 0;
        loop {
            let mut owed = sent.lock().unwrap().clone();
            let is_last = owed.contains(&(TASKS - 1));
            owed.retain(|task| !is_rejected_once(*task));

            if has_drained(Duration::ZERO).await {
                let done = done(&broker).await;
                assert!(done.is_superset(&owed), "seed {seed}: drained before {:?}", &owed - &done);
                if is_last {
                    break failures;
                }
            } else {
                failures += 1;
                assert!(failures < 2_000, "seed {seed}: the queue never drains");
            }
            world.pause(500).await;
        }
    };
    let ((), failures) = tokio::join!(biased; send_all(&broker, &world, &sent), check_often);
    assert!(failures > 3, "seed {seed}: only {failures} checks have met any work");

    let letters = broker.dead_letters().list(None, 0, 100).await.unwrap();
    assert_eq!(letters.len(), (0..TASKS).filter(|task| is_rejected_once(*task)).count(), "seed {seed}");
    for letter in letters {
        broker.dead_letters().hand_back(letter.id).await.unwrap();
    }
    assert!(has_drained(Duration::from_secs(300)).await, "seed {seed}");
    assert_eq!(done(&broker).await, (0..TASKS).collect(), "seed {seed}");
}

#[tokio::test(start_paused = true)]
async fn it_never_succeeds_before_the_last_commit_of_ordered_workers() {
    simulate(2).await;
}

#[tokio::test(start_paused = true)]
async fn it_never_succeeds_before_the_last_commit_of_a_job() {
    simulate(1).await;
}

#[tokio::test(start_paused = true)]
#[ignore = "slow"]
async fn it_never_succeeds_before_the_last_commit_with_more_seeds() {
    for seed in 3..9 {
        simulate(seed).await;
    }
}

#[test]
fn the_description_has_the_total_and_each_place_in_the_order_of_a_message() {
    let work = |place: &str, count, is_awaited| Work { place: place.to_owned(), count, is_awaited };
    let mut found = vec![
        work("requeued", 1, true),
        work("dead letters", 2, false),
        work("outbound", 7, false),
        work("pump", 22, true),
    ];
    assert_eq!(awaited(&found), "23 messages (22 in the pump, 1 requeued letter)");
    assert_eq!(list(&found, false).unwrap(), "2 dead letters");

    found[3].count = MOST_COUNTED;
    assert!(awaited(&found).starts_with("at least 100001 messages (at least 100000 in the pump"));
    assert_eq!(awaited(&[work("in flight", 1, true)]), UNCOUNTED[0].1);
}
