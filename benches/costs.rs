//! What one job costs the server from its send to its end, as counted by the emulator: `cargo bench --bench costs`.
//!
//! The counts do not depend on the machine. They leave out what the pump and the worker do in an equally long idle time.
//! `-- --sql FOLDER` installs the scripts of another version, and `-- --only TEXT` selects rows by their title.
#![allow(clippy::print_stdout, reason = "printing the numbers is what this program is for")]

#[path = "support/in_process.rs"]
mod in_process;

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use in_process::{OWN_SCRIPTS, Outcome, ROUND_TRIP, Server, in_one_transaction};
use ssbroker::{Broker, Delivery, HandlerResult};
use tokio::sync::Mutex;
use tokio::time::{Instant, sleep, sleep_until};

/// The application names of the caller, the pump and the worker.
const PARTS: [&str; 3] = ["caller", "internal activation", "worker"];
const SENDS: [(&str, &str); 4] = [
    ("plain", "EXEC ssbroker.send N'//mail/client', N'//mail/service', N'x'"),
    ("by @queue", "EXEC ssbroker.send @queue = N'mail', @text = N'x'"),
    ("key", "EXEC ssbroker.send N'//mail/client', N'//mail/service', N'x', @key = @n"),
    ("delay", "EXEC ssbroker.send N'//mail/client', N'//mail/service', N'x', @after_seconds = 3"),
];
const PACES: [(&str, Pace); 3] =
    [("alone", Pace::Alone), ("backlog", Pace::Backlog), ("one transaction", Pace::OneTransaction)];

const LONE_JOBS: u32 = 4;
const BACKLOG: u32 = 200;
/// How long each measurement lasts. It is a multiple of the intervals at which the pump and the worker poll.
const PERIOD: Duration = Duration::from_secs(60);

#[derive(Clone, Copy)]
enum Pace {
    /// Each job finds the pump and the worker idle.
    Alone,
    /// Each send has its own transaction, and no handler returns before the last send.
    Backlog,
    OneTransaction,
}

/// For each part: statements, row writes, conversation writes and commits.
#[derive(Clone, Copy)]
struct Counts([[f64; 4]; 3]);

#[tokio::main(flavor = "current_thread", start_paused = true)]
async fn main() -> Outcome {
    let option = |name: &str| std::env::args().skip_while(|word| word != name).nth(1);
    let scripts = option("--sql").unwrap_or_else(|| OWN_SCRIPTS.to_owned());
    let only = option("--only").unwrap_or_default();

    println!("Each cell is send + pump + worker, for one job.\n");
    println!("| Job | Statements | Row writes | Conversation writes | Commits |\n|---|--:|--:|--:|--:|");
    for (title, send) in SENDS.into_iter().filter(|(title, _)| title.contains(&only)) {
        let server = Server::start(Path::new(&scripts)).await?;
        if send.contains("@queue") && !has_queue_parameter(&server).await? {
            println!("| {title} | not in these scripts | | | |");
        } else {
            count_jobs(&server, title, send).await?;
        }
        server.emulator.shutdown().await;
    }
    if "table".contains(&only) {
        count_table(&Server::start(Path::new(&scripts)).await?).await?;
    }
    Ok(())
}

/// Whether the scripts are those of version 0.6 or later.
async fn has_queue_parameter(server: &Server) -> Outcome<bool> {
    let query =
        "SELECT 1 FROM sys.parameters WHERE object_id = OBJECT_ID(N'ssbroker.send') AND name = N'@queue';";
    Ok(server.connect("installer").await?.batch(query).await?.first_row().is_some())
}

async fn count_jobs(server: &Server, title: &str, send: &str) -> Outcome {
    let handled = Arc::new(Mutex::new(0));
    let counter = Arc::clone(&handled);
    let (caller, consumer) = (server.connect("caller").await?, server.connect("worker").await?);
    let worker = consumer.worker("dbo.mail_queue", move |_: Delivery| {
        let counter = Arc::clone(&counter);
        async move {
            *counter.lock().await += 1;
            HandlerResult::Ok(())
        }
    });

    let measure = async {
        // The worker records its queue, and the first jobs open the dialogs.
        sleep(Duration::from_secs(1)).await;
        run_period(&caller, send, Pace::OneTransaction, &handled).await?;

        let before = Counts::of(server);
        sleep(PERIOD).await;
        let idle = Counts::of(server).minus(before);

        for (pace_title, pace) in PACES {
            let before = Counts::of(server);
            let jobs = run_period(&caller, send, pace, &handled).await?;
            Counts::of(server).minus(before).minus(idle).print(&format!("{title}, {pace_title}"), jobs);
        }
        Ok(())
    };
    let mut outcome: Outcome = Err("the worker stopped before the last measurement".into());
    worker.jobs(16).run_until(async { outcome = measure.await }).await?;
    outcome
}

/// Sends jobs, waits for the end of the period, and returns their number.
async fn run_period(caller: &Broker, send: &str, pace: Pace, handled: &Mutex<u32>) -> Outcome<u32> {
    let end = Instant::now() + PERIOD;
    let send_each = async |jobs: u32, interval: Duration| -> Outcome<u32> {
        for number in 1..=jobs {
            caller.batch(&format!("DECLARE @n int = {number}; {send};")).await?;
            sleep(interval).await;
        }
        Ok(jobs)
    };
    let sent = match pace {
        Pace::Alone => send_each(LONE_JOBS, PERIOD / LONE_JOBS).await?,
        Pace::Backlog => {
            let _blocks_handlers = handled.lock().await;
            send_each(BACKLOG, ROUND_TRIP).await?
        }
        Pace::OneTransaction => caller.batch(&in_one_transaction(BACKLOG, send)).await.map(|_| BACKLOG)?,
    };

    sleep_until(end).await;
    match std::mem::take(&mut *handled.lock().await) {
        count if count == sent => Ok(sent),
        count => Err(format!("the worker handled {count} of {sent} jobs").into()),
    }
}

/// The least that a queue can cost: a table without leases, retries or a wake-up.
async fn count_table(server: &Server) -> Outcome {
    let (caller, consumer) = (server.connect("caller").await?, server.connect("worker").await?);
    caller.batch("CREATE TABLE jobs (id bigint IDENTITY PRIMARY KEY, body nvarchar(max));").await?;

    let before = Counts::of(server);
    caller.batch("INSERT INTO jobs (body) VALUES (N'x');").await?;
    consumer.batch("DELETE TOP (1) FROM jobs WITH (ROWLOCK, READPAST) OUTPUT deleted.body;").await?;
    Counts::of(server).minus(before).print("table", 1);
    Ok(())
}

impl Counts {
    fn of(server: &Server) -> Self {
        Self(PARTS.map(|application| {
            let work = server.emulator.work_counters(application);
            [work.statements, work.row_writes, work.conversation_writes, work.commits]
                .map(|count| count as f64)
        }))
    }

    fn minus(mut self, other: Self) -> Self {
        for (count, other) in self.0.as_flattened_mut().iter_mut().zip(other.0.as_flattened()) {
            *count -= other;
        }
        self
    }

    fn print(self, title: &str, jobs: u32) {
        let cell =
            |column: usize| self.0.map(|part| format!("{:.1}", part[column] / f64::from(jobs))).join(" + ");
        println!("| {title} | {} |", [0, 1, 2, 3].map(cell).join(" | "));
    }
}
