//! How fast the activator and launched workers drain a burst, with both values of `scale`.
//!
//! `cargo bench --bench bursts` takes about seven minutes, mostly sleeps, and fails if a goal is missed. The time runs
//! from the commit of the burst to that of its last message. This program is also the worker.
#![allow(clippy::print_stdout, reason = "it prints its numbers")]

use std::error::Error;
use std::path::Path;
use std::time::{Duration, Instant};
use std::{env, fs, io};

use ssbroker::activator::config::{self, Resolver};
use ssbroker::activator::{Activator, Record};
use ssbroker::{Broker, Delivery, HandlerResult, Launch, Table};
use ssbroker_emulator::Emulator;
use tokio::sync::{mpsc, watch};
use tokio::time::{sleep, timeout};

type Outcome<T = ()> = Result<T, Box<dyn Error>>;

/// How long a handler takes for one message.
const WORK: Duration = Duration::from_millis(500);
/// With `"backlog"`, a burst on many dialogs takes at most this many times its ideal time.
const GOAL: f64 = 1.15;
const TIME_LIMIT: Duration = Duration::from_secs(300);

const BURSTS: [Burst; 3] = [
    Burst { messages: 240, dialogs: 240, max: 8 },
    Burst { messages: 960, dialogs: 960, max: 32 },
    Burst { messages: 240, dialogs: 1, max: 8 },
];

const OBJECTS: &str = "
    CREATE TABLE handled (process bigint NOT NULL);
    CREATE QUEUE replies;
    CREATE SERVICE web ON QUEUE replies;
    CREATE QUEUE orders WITH POISON_MESSAGE_HANDLING (STATUS = OFF);
    CREATE SERVICE orders ON QUEUE orders ([DEFAULT]);
    CREATE QUEUE events;
    CREATE SERVICE events ON QUEUE events ([http://schemas.microsoft.com/SQL/Notifications/PostEventNotification]);
    CREATE EVENT NOTIFICATION wake ON QUEUE orders FOR QUEUE_ACTIVATION TO SERVICE 'events', 'current database';";

#[derive(Clone, Copy)]
struct Burst {
    messages: u32,
    dialogs: u32,
    max: u32,
}

impl Burst {
    /// The time that it takes if all processes are busy from the start.
    fn ideal(self) -> Duration {
        WORK * self.messages / self.max.min(self.dialogs)
    }
}

#[derive(Clone, Copy, Default)]
struct Processes {
    launches: u32,
    peak: u32,
}

#[tokio::main]
async fn main() -> Outcome {
    if env::var_os("SSBROKER_LAUNCH_ID").is_some() {
        Launch::connect().await?.worker(handle).run_forever().await?;
        return Ok(());
    }

    println!(
        "| Messages | Dialogs | max | scale | Ideal | Seconds | Peak processes | Launches | Received nothing |"
    );
    let mut goals = Vec::new();
    for burst in BURSTS {
        let (_, default) = measure(burst, "notifications").await?;
        let (time, backlog) = measure(burst, "backlog").await?;
        goals.push(match burst.dialogs {
            1 => (backlog.launches <= default.launches, "one dialog gets no more launches".to_owned()),
            dialogs => (
                time <= burst.ideal().mul_f64(GOAL),
                format!("{dialogs} dialogs drain within {GOAL} times the ideal"),
            ),
        });
    }

    for (is_met, goal) in &goals {
        println!("{goal}: {}", if *is_met { "met" } else { "MISSED" });
    }
    if goals.iter().all(|(is_met, _)| *is_met) { Ok(()) } else { Err("a goal is missed".into()) }
}

async fn handle(delivery: Delivery) -> HandlerResult {
    sleep(WORK).await;
    delivery.execute("INSERT INTO handled VALUES (@P1)", &[i64::from(std::process::id()).into()]).await?;
    Ok(())
}

/// Runs one burst on a new server, and prints its row.
async fn measure(burst: Burst, scale: &str) -> Outcome<(Duration, Processes)> {
    let (emulator, folder) = (Emulator::start().await?, tempfile::tempdir()?);
    let connection = emulator.connection_string("msdb");
    let broker = Broker::connect(&connection).await?;
    broker.batch(OBJECTS).await?;
    broker.ensure_tables(&[Table::DeadLetters]).await?.into_result()?;

    let (counter, processes) = watch::channel(Processes::default());
    let activator = activator(folder.path(), &connection, burst.max, scale)?.observe(move |record| {
        if let Record::Launched { running, .. } = record {
            counter.send_modify(|seen| {
                *seen = Processes { launches: seen.launches + 1, peak: seen.peak.max(*running) }
            });
        }
    });
    let (stop, stop_requests) = mpsc::channel(1);
    let running = tokio::spawn(activator.run(stop_requests));
    let drained = timeout(TIME_LIMIT, drain(&broker, burst)).await;
    // An activator that has failed to start reports why below.
    let _ = stop.send(()).await;
    running.await??;

    let (time, processes) = (drained??, *processes.borrow());
    let (Burst { messages, dialogs, max }, Processes { launches, peak }) = (burst, processes);
    let idle = launches - number(&broker, "SELECT COUNT(DISTINCT process) FROM handled").await?;
    let (ideal, seconds) = (burst.ideal().as_secs(), time.as_secs_f64());
    println!(
        "| {messages} | {dialogs} | {max} | {scale} | {ideal} | {seconds:.1} | {peak} | {launches} | {idle} |"
    );
    Ok((time, processes))
}

/// Sends the burst in one transaction, and returns how long it took to handle.
async fn drain(broker: &Broker, Burst { messages, dialogs, .. }: Burst) -> Outcome<Duration> {
    let send = format!(
        "DECLARE @dialog uniqueidentifier, @sent int = 0;
         BEGIN TRANSACTION;
         WHILE @sent < {messages}
         BEGIN
             IF @sent < {dialogs} BEGIN DIALOG @dialog FROM SERVICE web TO SERVICE 'orders' WITH ENCRYPTION = OFF;
             SEND ON CONVERSATION @dialog (0x01);
             SET @sent += 1;
         END;
         COMMIT;"
    );
    broker.batch(&send).await?;

    let begun = Instant::now();
    while number(broker, "SELECT COUNT(*) FROM handled WITH (READPAST, ROWLOCK)").await? < messages {
        sleep(Duration::from_millis(100)).await;
    }
    Ok(begun.elapsed())
}

async fn number(broker: &Broker, query: &str) -> Outcome<u32> {
    let results = broker.batch(query).await?;
    Ok(results.first_row().ok_or("the count is missing")?.get::<i32>(0)?.try_into()?)
}

fn activator(folder: &Path, connection: &str, max: u32, scale: &str) -> Outcome<Activator> {
    let worker = toml::Value::from(env::current_exe()?.to_string_lossy().as_ref());
    let text = format!(
        "state.dir = 'state'
         [[notification]]
         name = 'events'
         connection = '{connection}'
         [[app]]
         name = 'orders'
         on = {{ schema = 'dbo', queue = 'orders' }}
         command = {worker}
         pass_connection = true
         min = 1
         max = {max}
         scale = '{scale}'"
    );
    let loaded = config::parse(Path::new("activator.toml"), folder, text.as_bytes(), &NoVariables)?;
    Ok(Activator::new(loaded.config).program(env!("CARGO_BIN_EXE_ssbroker")))
}

struct NoVariables;

impl Resolver for NoVariables {
    fn environment(&self, _name: &str) -> Option<String> {
        None
    }

    fn file(&self, path: &Path) -> io::Result<String> {
        fs::read_to_string(path)
    }
}
