//! Six writers run seeded transactions during a backfill, while dialogs are destroyed and the consumer is killed. A
//! copy that is built from the events must equal the table.
//!
//! `SSBROKER_SIM_SEED` selects another seed.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use futures_util::future::join_all;
use serde::Deserialize;
use ssbroker::client::changes::{Change, Operation};
use ssbroker::{Body, Broker, Delivery, HandlerResult};
use tokio::time::Instant;

use super::{QUEUE, database};
use crate::pump::dialogs::end_all;
use crate::pump::stage::{Random, Stage};

const WRITERS: usize = 6;
const ROWS: usize = 40;

/// Each write of a row counts its `version` up. `dbo.Writes` has the last version of each key, also of a deleted row,
/// and locking it in key order keeps the writers from deadlocking by themselves.
const OBJECTS: &str = "
    CREATE TABLE dbo.Orders (id int NOT NULL PRIMARY KEY, version int NOT NULL);
    CREATE TABLE dbo.Writes (id int NOT NULL PRIMARY KEY, version int NOT NULL);
    CREATE TABLE dbo.Handled (position int IDENTITY PRIMARY KEY, body varbinary(max) NOT NULL);
    INSERT INTO dbo.Orders SELECT value, 0 FROM GENERATE_SERIES(0, 39);
    INSERT INTO dbo.Writes SELECT id, 0 FROM dbo.Orders;
    EXEC (N'CREATE PROCEDURE dbo.write @id int, @deletes bit AS
        DECLARE @version int;
        UPDATE dbo.Writes SET @version = version = version + 1 WHERE id = @id;
        IF NOT EXISTS (SELECT 1 FROM dbo.Orders WHERE id = @id) INSERT INTO dbo.Orders VALUES (@id, @version);
        ELSE IF @deletes = 1 DELETE FROM dbo.Orders WHERE id = @id;
        ELSE UPDATE dbo.Orders SET version = @version WHERE id = @id;');";

#[derive(Deserialize)]
struct Row {
    id: i32,
    version: Option<i32>,
}

async fn store(delivery: Delivery) -> HandlerResult {
    let body = delivery.message().body.as_bytes().to_vec();
    delivery.execute("INSERT INTO dbo.Handled (body) VALUES (@P1)", &[body.into()]).await?;
    Ok(())
}

async fn consume(connection: String) {
    let broker = Broker::connect(&connection).await.unwrap();
    broker.worker(QUEUE, store).readers(3).run_forever().await.unwrap();
}

async fn write(stage: &Stage, mut random: Random, transactions: usize, done: &AtomicUsize) {
    let broker = Broker::connect(&stage.backend.connection_string()).await.unwrap();
    for _ in 0..transactions {
        let mut ids: Vec<usize> = (0..=random.below(3)).map(|_| random.below(ROWS)).collect();
        ids.sort_unstable();
        let calls: String = ids
            .iter()
            .map(|id| format!("EXEC dbo.write {id}, {};", u8::from(random.below(5) == 0)))
            .collect();
        let end = if random.below(5) == 0 { "ROLLBACK" } else { "COMMIT" };
        broker.execute(&format!("BEGIN TRANSACTION; {calls} {end};"), &[]).await.unwrap();
        done.fetch_add(1, Ordering::Relaxed);
    }
}

/// Ends dialogs in the ways that delete no event themselves. It may lose a deadlock, as any administrator's session may.
async fn destroy_dialogs(stage: &Stage, random: &mut Random) {
    let ending = ["WITH CLEANUP", "WITH ERROR = 1 DESCRIPTION = N'test'", ""][random.below(3)];
    let has_nothing_pending = "NOT EXISTS (SELECT 1 FROM sys.transmission_queue WITH (NOLOCK))";
    let script = end_all(&format!("is_initiator = 1 AND {has_nothing_pending}"), ending);
    if let Err(error) = stage.broker.execute(&format!("SET DEADLOCK_PRIORITY -10; {script}"), &[]).await {
        assert_eq!(error.server_number(), Some(1205), "{error:?}");
    }
}

/// Applies the handled events. Returns the copy, and the number of changes of each key.
async fn replay(stage: &Stage, is_trigger: bool) -> (BTreeMap<i32, i32>, BTreeMap<i32, i32>) {
    let (mut copy, mut counts, mut latest) = (BTreeMap::new(), BTreeMap::new(), BTreeMap::new());
    for row in stage.sql("SELECT body FROM dbo.Handled WITH (READPAST) ORDER BY position;").await {
        let change: Change<Row> = Body::from(row.get::<Vec<u8>>(0).unwrap()).to_json().unwrap();
        let id = change.after.as_ref().or(change.before.as_ref()).unwrap().id;
        // This query can skip a row that commits meanwhile, so only the order is asserted here.
        let version = change.after.and_then(|row| row.version);
        let (seq, newest) = latest.entry(id).or_insert((0, 0));
        assert!(
            change.source.seq > *seq && version.is_none_or(|version| version >= *newest),
            "row {id} is out of order"
        );
        (*seq, *newest) = (change.source.seq, version.unwrap_or(*newest));
        match version {
            Some(version) => copy.insert(id, version),
            None => copy.remove(&id),
        };
        if is_trigger && change.op != Operation::Read {
            *counts.entry(id).or_insert(0) += 1;
        }
    }
    (copy, counts)
}

async fn versions(stage: &Stage, rows: &str) -> BTreeMap<i32, i32> {
    let rows = stage.sql(&format!("SELECT id, version FROM {rows};")).await;
    rows.iter().map(|row| (row.get(0).unwrap(), row.get(1).unwrap())).collect()
}

async fn simulate(mode: &str) {
    let seed = std::env::var("SSBROKER_SIM_SEED").map_or(1, |seed| seed.parse::<u64>().unwrap()) * 10;
    let each = crate::pump::size(10, 334);
    let stage = database(OBJECTS).await;
    stage.watch("dbo.Orders", mode, &[]).await;
    // Killing the consumer five times in a row would otherwise disable the queue, which is not what this tests.
    stage.sql(&format!("ALTER QUEUE {QUEUE} WITH POISON_MESSAGE_HANDLING (STATUS = OFF);")).await;
    let mut consumer = tokio::spawn(consume(stage.backend.connection_string()));
    let done = AtomicUsize::new(0);
    let writers =
        join_all((0..WRITERS).map(|writer| write(&stage, Random::new(seed + writer as u64), each, &done)));
    let faults = async {
        let mut random = Random::new(seed + 9);
        let faults = crate::pump::size(3, 25);
        for fault in 1..=faults {
            while done.load(Ordering::Relaxed) < fault * WRITERS * each / (faults + 1) {
                tokio::time::sleep(Duration::from_millis(2)).await;
            }
            if fault == 1 {
                stage
                    .sql("EXEC ssbroker_internal.start_backfill N'Orders', 0; EXEC ssbroker.wake_pump;")
                    .await;
            }
            destroy_dialogs(&stage, &mut random).await;
            consumer.abort();
            consumer = tokio::spawn(consume(stage.backend.connection_string()));
        }
    };
    tokio::join!(writers, faults);

    let is_trigger = mode == "trigger";
    let writes =
        if is_trigger { versions(&stage, "dbo.Writes WHERE version > 0").await } else { BTreeMap::new() };
    let expected = (versions(&stage, "dbo.Orders").await, writes);
    stage.has(0, "ssbroker_internal.watches WITH (NOLOCK) WHERE backfill_step IS NOT NULL").await;
    let deadline = Instant::now() + Duration::from_secs(120);
    while replay(&stage, is_trigger).await != expected && Instant::now() < deadline {
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
    stage.has(0, "ssbroker_internal.outgoing WITH (NOLOCK)").await;
    stage.has(0, &format!("{QUEUE} WITH (NOLOCK)")).await;
    assert_eq!(replay(&stage, is_trigger).await, expected);
    assert_eq!(stage.count("ssbroker.dead_letters").await + stage.count("ssbroker.unsent").await, 0);
    println!("{mode}: {} transactions, {} events", WRITERS * each, stage.count("dbo.Handled").await);
    consumer.abort();
}

#[tokio::test(start_paused = true)]
async fn a_trigger_gives_one_event_for_each_committed_change_in_order() {
    simulate("trigger").await;
}

#[tokio::test(start_paused = true)]
async fn change_tracking_gives_an_equal_copy() {
    simulate("tracking").await;
}
