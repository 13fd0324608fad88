//! Separate dialogs under faults: each accepted message is handled once, and the pump's keys keep their order.
//!
//! Four readers of a hand-written target take different times, and roll back now and then. With an even seed they end
//! each conversation, and nothing is set, so the defaults must protect them. With an odd seed they keep it, and the target changes between shared and separate.

use std::collections::BTreeMap;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::time::Duration;

use fastrand::Rng;
use futures_util::future::join_all;
use ssbroker::client::{Destination, PoolOptions, SendOnce, Table};
use ssbroker::{Body, Broker, OutgoingMessage};
use ssbroker_emulator::{Fault, Trigger};
use tokio::time::sleep;
use tokio_util::task::AbortOnDropHandle;
use uuid::Uuid;

use crate::delivery::runtime::on_virtual_time;
use crate::delivery::seeds::Selection;
use crate::support::{Embedded, eventually};

/// A way that needs an order fails while the target is set to `separate`. `key1` and `key2` are keys of the procedure.
const WAYS: [&str; 16] = [
    "sender",
    "sender",
    "explicit",
    "transaction",
    "once",
    "procedure",
    "delay",
    "key1",
    "key1",
    "key2",
    "ordered",
    "narrow",
    "later",
    "reminder",
    "resend",
    "job",
];
const WEB: &str = "//orders/client";
const ORDERS: &str = "//orders/service";
const OBJECTS: &str = "CREATE QUEUE dbo.Web; CREATE SERVICE [//orders/client] ON QUEUE dbo.Web;
    CREATE QUEUE dbo.Orders WITH POISON_MESSAGE_HANDLING (STATUS = OFF); CREATE SERVICE [//orders/service] ON QUEUE dbo.Orders ([DEFAULT]);
    CREATE TABLE dbo.Done (id int IDENTITY PRIMARY KEY, body nvarchar(50) NOT NULL);";

async fn read(broker: Broker, mut random: Rng, ends: bool) {
    loop {
        let end = ["END CONVERSATION @h;", "END CONVERSATION @h WITH CLEANUP;"][random.usize(..2)];
        let end = if ends { end } else { "" };
        let work = random.u8(..80);
        let outcome = if random.u8(..8) == 0 { "ROLLBACK" } else { "COMMIT" };
        let sql = format!(
            "SET XACT_ABORT ON; DECLARE @h uniqueidentifier, @body varbinary(100); BEGIN TRANSACTION;
             WAITFOR (RECEIVE TOP (1) @h = conversation_handle, @body = message_body FROM dbo.Orders), TIMEOUT 5000;
             IF @body IS NOT NULL
             BEGIN
                 {end}
                 WAITFOR DELAY '00:00:00.{work:03}';
                 INSERT INTO dbo.Done (body) VALUES (CAST(@body AS nvarchar(50)));
             END;
             {outcome};"
        );
        if broker.batch(&sql).await.is_err() {
            sleep(Duration::from_millis(50)).await;
        }
    }
}

/// Each body is sent once. A random id would make two recordings of a seed differ.
fn id_of(body: &str) -> Uuid {
    Uuid::from_u64_pair(0, BuildHasherDefault::<DefaultHasher>::default().hash_one(body))
}

async fn resend(broker: &Broker, body: &str) -> ssbroker::Result<()> {
    let insert = "INSERT INTO ssbroker.unsent (noted, from_service_name, to_service_name, contract_name, message_type_name, reason,
            message_body)
        OUTPUT inserted.id VALUES (SYSUTCDATETIME(), @P1, @P2, N'DEFAULT', N'DEFAULT', N'', CAST(@P3 AS varbinary(max)));";
    let inserted = broker.execute(insert, &[WEB.into(), ORDERS.into(), body.into()]).await?;
    broker.sender(WEB, ORDERS).pool().send_unsent(inserted.first_row().unwrap().get(0)?).await.map(drop)
}

async fn send(broker: &Broker, way: &str, body: &str) -> ssbroker::Result<()> {
    let sender = broker.sender(WEB, ORDERS);
    let option = match way {
        "sender" => return sender.send("DEFAULT", Body::utf16(body)).await,
        "explicit" => return sender.dialog_per_message().send("DEFAULT", Body::utf16(body)).await,
        "ordered" => return sender.key("k").send("DEFAULT", Body::utf16(body)).await,
        "later" => return sender.delay(Duration::from_secs(1)).send("DEFAULT", Body::utf16(body)).await,
        "job" => return broker.job_queue("orders").sender().send("DEFAULT", Body::utf16(body)).await,
        "narrow" => {
            let pool = broker.dialog_pool(PoolOptions::default().width(1))?;
            return pool.sender(WEB, ORDERS).send("DEFAULT", Body::utf16(body)).await;
        }
        "reminder" => {
            let reminder = sender.schedule(body).after(Duration::from_secs(1));
            return reminder.save(&mut broker.clone(), "DEFAULT", Body::utf16(body)).await;
        }
        "resend" => return resend(broker, body).await,
        "transaction" => {
            let mut tx = broker.begin().await?;
            tx.send(&sender, "DEFAULT", Body::utf16(body)).await?;
            return tx.commit().await;
        }
        "once" => {
            let message = (id_of(body), OutgoingMessage::new("DEFAULT".parse()?, Body::utf16(body)));
            return match sender.pool().send_once(&Destination::new(WEB, ORDERS)?, &[message]).await?.remove(0)
            {
                SendOnce::Failed(error) => Err(error),
                _ => Ok(()),
            };
        }
        "procedure" => "@key = NULL",
        "delay" => "@after_seconds = 1",
        _ => "@key = @P2",
    };
    broker
        .execute(
            &format!("EXEC ssbroker.send N'{WEB}', N'{ORDERS}', @P1, {option};"),
            &[body.into(), way.into()],
        )
        .await
        .map(drop)
}

/// Returns the accepted bodies, which read `WAY REPLICA NUMBER`.
async fn produce(connection: &str, replica: u64, mut random: Rng) -> Vec<String> {
    let broker = Broker::connect(&format!("{connection};Application Name=producer")).await.unwrap();
    let mut accepted = Vec::new();
    for number in 0..30 {
        let way = random.choice(WAYS).unwrap();
        // So many concurrent calls share a request.
        let calls = if way == "sender" && number % 3 == 0 { 8 } else { 1 };
        let bodies: Vec<_> = (0..calls).map(|call| format!("{way} {replica} {number:02}.{call}")).collect();
        let results = join_all(bodies.iter().map(|body| send(&broker, way, body))).await;
        accepted
            .extend(bodies.into_iter().zip(results).filter(|(_, sent)| sent.is_ok()).map(|(body, _)| body));
        sleep(Duration::from_millis(random.u64(..80))).await;
    }
    accepted
}

async fn disturb(server: &Embedded, admin: &Broker, mut random: Rng, ends: bool) {
    let faults = server.emulator.faults();
    for mode in ["shared", "separate"].repeat(3) {
        sleep(Duration::from_millis(random.u64(100..400))).await;
        if !ends {
            let sql = format!("EXEC ssbroker.set_target N'{ORDERS}', N'{mode}';");
            eventually(|| async { admin.batch(&sql).await.map(drop).map_err(|error| error.to_string()) })
                .await;
        }
        match random.u8(..4) {
            0 => faults.fail_over(),
            1 => _ = faults.plan(Trigger::commit().of_application("producer"), Fault::CutBefore),
            2 => _ = faults.plan(Trigger::commit().of_application("producer"), Fault::CutAfter),
            _ => {
                faults.disable_queue("Shop", "dbo.Orders").unwrap();
                sleep(Duration::from_millis(200)).await;
                faults.enable_queue("Shop", "dbo.Orders").unwrap();
            }
        }
    }
}

async fn play(seed: u64, server: Embedded) {
    let mut random = Rng::with_seed(seed);
    let ends = seed.is_multiple_of(2);
    let admin = server.create_database("Shop").await;
    admin.ensure_tables(&[Table::SendProcedure]).await.unwrap().into_result().unwrap();
    admin.batch(OBJECTS).await.unwrap();
    let reader = |_| AbortOnDropHandle::new(tokio::spawn(read(admin.clone(), random.fork(), ends)));
    let _readers: Vec<_> = (0..4).map(reader).collect();
    let link = crate::support::Link::to(&server.emulator).await;
    link.delay(1..=3, seed);
    let connection = link.route(&server.emulator.connection_string("Shop")) + ";Encrypt=danger_plaintext";
    let producers = join_all((0..3).map(|replica| produce(&connection, replica, random.fork())));
    let (accepted, ()) = tokio::join!(producers, disturb(&server, &admin, random, ends));
    let accepted = accepted.concat();
    assert!(accepted.len() > 45, "only {} messages were accepted", accepted.len());
    sleep(Duration::from_secs(120)).await;

    let rows = admin.batch("SELECT body FROM dbo.Done ORDER BY id;").await.unwrap().into_rows();
    let done: Vec<String> = rows.iter().map(|row| row.get(0).unwrap()).collect();
    for body in accepted.iter().chain(&done) {
        assert_eq!(done.iter().filter(|it| *it == body).count(), 1, "{body}");
    }
    let mut latest = BTreeMap::new();
    for body in done.iter().filter(|body| body.starts_with("key") || (ends && body.starts_with("ordered"))) {
        let (stream, number) = body.rsplit_once(' ').unwrap();
        assert!(latest.insert(stream, number) < Some(number), "{body} is out of order");
    }
    let open = "SELECT 1 FROM sys.conversation_endpoints WHERE far_service IN (@P1, @P2) AND state <> 'CD';";
    let open = admin.execute(open, &[WEB.into(), ORDERS.into()]).await.unwrap();
    assert_eq!(open.first_row().is_none(), ends);
}

#[test]
fn separate_dialogs_lose_no_message_and_keep_the_order_of_keys() {
    simulate(0..1);
}

#[test]
#[ignore = "slow, portable"]
fn more_seeds_lose_no_message_on_separate_dialogs() {
    simulate(1..2);
}

#[test]
#[ignore = "slow"]
fn further_seeds_lose_no_message_on_separate_dialogs() {
    simulate(2..8);
}

fn simulate(seeds: std::ops::Range<u64>) {
    let selection = Selection::from_environment(seeds);
    let start = std::time::Instant::now();
    for seed in (0..).map_while(|played| selection.seed(played, start.elapsed())) {
        println!("SSBROKER_SIM_SEED={seed}");
        on_virtual_time(seed, async |server| play(seed, server).await);
    }
}
