//! Plays a plan with workers that forget everything when they exit or crash, as launched processes do.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use fastrand::Rng;
use ssbroker::client::Table;
use ssbroker::client::test_hooks::with_launch_defaults;
use ssbroker::{Broker, Delivery, HandlerError, HandlerResult, with_state};
use tokio::sync::Notify;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use super::plan::{Plan, Trouble, Work};
use crate::support::{Embedded, Link, poll};

const SECOND: Duration = Duration::from_secs(1);
/// A run that takes longer is stuck.
const STUCK: Duration = Duration::from_secs(1_800);

const OBJECTS: &str = "
    CREATE QUEUE dbo.Web; CREATE SERVICE web ON QUEUE dbo.Web;
    CREATE QUEUE dbo.Orders WITH POISON_MESSAGE_HANDLING (STATUS = OFF);
    CREATE SERVICE orders ON QUEUE dbo.Orders ([DEFAULT]);
    CREATE TABLE dbo.Done (id int IDENTITY PRIMARY KEY, message_body varbinary(9) NOT NULL);";

/// Sends the numbers from `@P1` to below `@P3` in steps of `@P2`, on a new dialog.
const SEND: &str = "
    DECLARE @h uniqueidentifier, @number int = @P1;
    BEGIN DIALOG @h FROM SERVICE web TO SERVICE 'orders' WITH ENCRYPTION = OFF;
    WHILE @number < @P3
    BEGIN
        SEND ON CONVERSATION @h (CAST(@number AS varchar(9)));
        SET @number += @P2;
    END;";

const STORE: &str = "INSERT INTO dbo.Done (message_body) VALUES (@P1)";

/// Where the messages are at the end of a run.
pub(super) struct Outcome {
    /// In the order in which they were stored.
    pub(super) stored: Vec<usize>,
    pub(super) dead: Vec<usize>,
    /// The time from the first launch to the last success of a handler.
    pub(super) last_success: Duration,
}

/// What the handlers of all processes share.
struct Shop {
    plan: Plan,
    start: Instant,
    random: Mutex<Rng>,
    /// The messages that have reached their trouble before.
    seen: Mutex<BTreeSet<usize>>,
    last_success: Mutex<Duration>,
}

impl Shop {
    fn is_down(&self) -> bool {
        let now = self.start.elapsed();
        let outage = self.plan.outage.filter(|it| (it.from..it.from + it.length).contains(&now));
        outage.is_some_and(|it| self.random.lock().unwrap().u8(..100) < it.percent)
    }
}

async fn handle(delivery: Delivery, (shop, crash): (Arc<Shop>, Arc<Notify>)) -> HandlerResult {
    let body = delivery.message().body.as_bytes().to_vec();
    let number: usize = delivery.message().body.to_utf8()?.parse()?;
    if shop.plan.work == Work::Slow {
        sleep(SECOND / 2).await;
    }
    if shop.is_down() {
        return Err("the warehouse is down".into());
    }

    let is_first_call = shop.seen.lock().unwrap().insert(number);
    match (shop.plan.trouble_of(number), is_first_call) {
        (Some(Trouble::Bad), _) => return Err("no such customer".into()),
        (Some(Trouble::AlwaysCrashes), _) | (Some(Trouble::CrashesOnce), true) => {
            crash.notify_one();
            std::future::pending::<()>().await;
        }
        (Some(Trouble::SlowRollback), true) => {
            sleep(3 * SECOND).await;
            delivery.execute("SELECT CAST('x' AS int)", &[]).await.unwrap_err();
            sleep(SECOND).await;
            return Err(HandlerError::retry_after(SECOND, "the stock is being counted"));
        }
        _ => {}
    }

    match shop.plan.work {
        Work::Slow => drop(delivery.execute(STORE, &[body.into()]).await?),
        Work::Deferred => delivery.execute_deferred(STORE, &[body.into()]).await?,
        Work::Quick => delivery.reply("DEFAULT", body).await?,
    }
    *shop.last_success.lock().unwrap() = shop.start.elapsed();
    Ok(())
}

/// Launches one process after another, with a second between them.
async fn keep_launching(shop: Arc<Shop>, link: Link, connection: String) {
    loop {
        let crash = Arc::new(Notify::new());
        let broker = Broker::connect(&connection).await.unwrap();
        let worker = broker.worker("dbo.Orders", with_state((Arc::clone(&shop), Arc::clone(&crash)), handle));
        let worker = with_launch_defaults(worker).drain_then_exit(2 * SECOND);
        let process = worker.handle();
        tokio::select! {
            biased;
            () = crash.notified() => link.cut(),
            stopped = worker.run_forever() => assert!(stopped.is_ok(), "{stopped:?}"),
        }
        tracing::info!(target: "simulation", "a process has ended with {:?}", process.stats());

        drop(broker);
        sleep(SECOND).await;
        link.restore();
    }
}

async fn numbers_in(observer: &Broker, place: &str, order: &str) -> Vec<usize> {
    let sql = format!("SELECT CAST(CAST(message_body AS varchar(9)) AS int) FROM {place} ORDER BY {order}");
    let rows = observer.execute(&sql, &[]).await.unwrap().into_rows();
    rows.iter().map(|row| row.get::<i32>(0).unwrap() as usize).collect()
}

pub(super) async fn play(plan: &Plan, seed: u64, server: Embedded) -> Outcome {
    let observer = server.create_database("Shop").await;
    observer.batch(OBJECTS).await.unwrap();
    observer.ensure_tables(&[Table::DeadLetters]).await.unwrap().into_result().unwrap();
    for dialog in 0..plan.dialogs {
        let values = [dialog, plan.dialogs, plan.messages].map(|number| (number as i32).into());
        observer.execute(SEND, &values).await.unwrap();
    }
    sleep(plan.age).await;

    let shop = Arc::new(Shop {
        plan: plan.clone(),
        start: Instant::now(),
        random: Mutex::new(Rng::with_seed(seed)),
        seen: Mutex::default(),
        last_success: Mutex::default(),
    });
    let mut processes = JoinSet::new();
    for index in 0..plan.processes {
        let link = Link::to(&server.emulator).await;
        link.delay(1..=3, seed + index as u64);
        let connection = link.route(&server.emulator.connection_string("Shop")) + ";Encrypt=danger_plaintext";
        processes.spawn(keep_launching(Arc::clone(&shop), link, connection));
    }

    let (place, order) =
        if plan.work == Work::Quick { ("dbo.Web", "queuing_order") } else { ("dbo.Done", "id") };
    let finished = format!(
        "SELECT (SELECT COUNT(*) FROM {place} WITH (NOLOCK)) + (SELECT COUNT(*) FROM ssbroker.dead_letters WITH (NOLOCK))"
    );
    let is_done = || async {
        let count: i32 = observer.execute(&finished, &[]).await.unwrap().first_row().unwrap().get(0).unwrap();
        (count as usize >= plan.messages).then_some(()).ok_or(())
    };
    let _ = poll(STUCK, is_done).await;
    // The count includes rows that have yet to be committed.
    sleep(SECOND).await;
    assert!(processes.try_join_next().is_none(), "a worker has failed");
    processes.shutdown().await;

    let stored = numbers_in(&observer, place, order).await;
    let dead = numbers_in(&observer, "ssbroker.dead_letters", "id").await;
    let last_success = *shop.last_success.lock().unwrap();
    Outcome { stored, dead, last_success }
}
