//! The cost of 100 and of 1,000 launched applications in one database, with 500 handlers alive and a soft limit of
//! 1,024 open files.
//!
//! `cargo bench --bench launching` takes about eight minutes, needs Linux, and fails if a goal is missed. Memory and processor
//! time are those of the activator's own process. The goal for memory assumes an optimised build, whose code is far smaller.
#![allow(clippy::print_stdout, clippy::print_stderr, reason = "it prints its progress and its numbers")]

use std::error::Error;
use std::fmt::Write as _;
use std::fs;
use std::ops::Range;
use std::process::{Child, Command};
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use ssbroker::Broker;
use ssbroker_emulator::Emulator;
use tempfile::TempDir;
use tokio::time::sleep;

type Outcome<T = ()> = Result<T, Box<dyn Error>>;

const PROGRAM: &str = env!("CARGO_BIN_EXE_ssbroker");
const CONTRACT: &str = "http://schemas.microsoft.com/SQL/Notifications/PostEventNotification";

/// The queues whose handlers stay alive, and how many each has.
const BUSY: Range<usize> = 0..50;
const HANDLERS_EACH: usize = 10;
/// The queues whose launches are measured.
const MEASURED: Range<usize> = 50..99;
/// The queue whose handler exits without RECEIVE.
const FAILING: usize = 99;

const LAUNCHES: usize = 120;
const BETWEEN_LAUNCHES: Duration = Duration::from_millis(125);
const SECOND: Duration = Duration::from_secs(1);
/// The time from one full poll to the next.
const MINUTE: Duration = Duration::from_secs(60);
/// The unit of processor time in `/proc`.
const MILLISECONDS_PER_TICK: f64 = 10.0;

struct Cost {
    megabytes: f64,
    connections: u64,
    idle_requests: u64,
    failing_requests: u64,
    launch_milliseconds: f64,
}

#[tokio::main]
async fn main() -> Outcome {
    println!(
        "| Applications | Peak MB | Of that, program code | Connections | Idle requests a minute | With a failing queue | ms per launch |"
    );
    let (few, many) = (measure(100).await?, measure(1_000).await?);

    let is_isolated = |cost: &Cost| cost.failing_requests * 10 <= cost.idle_requests * 11;
    let goals = [
        (many.megabytes <= 100.0, "at most 100 MB"),
        (many.connections <= 4, "at most 4 connections"),
        (many.idle_requests <= 10 * few.idle_requests, "idle requests grow at most linearly"),
        (many.launch_milliseconds <= 2.0 * few.launch_milliseconds, "a launch costs at most twice as much"),
        (is_isolated(&few) && is_isolated(&many), "a failing queue adds at most 10 % of requests"),
    ];
    for (is_met, goal) in goals {
        println!("{goal}: {}", if is_met { "met" } else { "MISSED" });
    }
    if goals.iter().all(|(is_met, _)| *is_met) { Ok(()) } else { Err("a goal is missed".into()) }
}

async fn measure(applications: usize) -> Outcome<Cost> {
    eprintln!("starting {applications} applications");
    let site = Site::start(applications).await?;
    let alive = BUSY.len() * HANDLERS_EACH;
    for queue in BUSY {
        site.send(queue).await?;
        site.wait_for_lines("alive", (queue + 1) * HANDLERS_EACH).await?;
        site.broker.batch(&format!("RECEIVE status FROM q{queue}")).await?;
    }

    eprintln!("launching handlers after the next full poll");
    site.wait_for_full_poll().await?;
    let launch_milliseconds = site.launch_cost().await?;

    eprintln!("counting requests for two minutes");
    let idle_requests = site.requests_in(MINUTE).await;
    site.send(FAILING).await?;
    let failing_requests = site.requests_in(MINUTE).await;
    if site.lines("failed") < 3 || site.sleeping_handlers()? != alive {
        return Err(
            "the failing handler was not launched again, or the number of live handlers has changed".into()
        );
    }

    // One connection is this program's.
    let connections = site.emulator.server_counters().connections_open.load(Ordering::Relaxed) - 1;
    let (megabytes, code) = (site.megabytes("VmHWM:")?, site.megabytes("RssFile:")?);
    println!(
        "| {applications} | {megabytes:.0} | {code:.0} | {connections} | {idle_requests} | {failing_requests} | {launch_milliseconds:.1} |"
    );
    Ok(Cost { megabytes, connections, idle_requests, failing_requests, launch_milliseconds })
}

fn application(queue: usize) -> String {
    let (script, handlers) = match queue {
        _ if BUSY.contains(&queue) => ("echo $$ >> alive; exec sleep 900", HANDLERS_EACH),
        FAILING => ("echo >> failed", 1),
        _ => ("\"$0\" digest-handler - msdb dbo $SSBROKER_QUEUE > /dev/null 2>&1 && echo >> handled", 1),
    };
    format!(
        "[[app]]\nname = 'q{queue}'\non = {{ schema = 'dbo', queue = 'q{queue}' }}\ncommand = '/bin/sh'\n\
         args = ['-c', '{script}', '{PROGRAM}']\nmin = {handlers}\nmax = {handlers}\npass_connection = true\n"
    )
}

/// A server and its activator.
struct Site {
    emulator: Emulator,
    broker: Broker,
    folder: TempDir,
    activator: Child,
}

impl Site {
    async fn start(applications: usize) -> Outcome<Self> {
        let (emulator, folder) = (Emulator::start().await?, TempDir::new()?);
        let connection = emulator.connection_string("msdb");
        let broker = Broker::connect(&format!("{connection};Max Pool Size=1")).await?;
        broker
            .batch(&format!("CREATE QUEUE events; CREATE SERVICE events ON QUEUE events ([{CONTRACT}])"))
            .await?;

        let mut config = "[state]\ndir = 'state'\n[log]\nfile = 'activator.log'\n".to_owned();
        writeln!(config, "[[notification]]\nname = 'events'\nconnection = '{connection}'")?;
        for queue in 0..applications {
            let objects = format!(
                "CREATE QUEUE q{queue}; CREATE SERVICE q{queue} ON QUEUE q{queue} ([DEFAULT]); \
                 CREATE EVENT NOTIFICATION e ON QUEUE q{queue} FOR QUEUE_ACTIVATION TO SERVICE 'events', 'current database'"
            );
            broker.batch(&objects).await?;
            config += &application(queue);
        }
        fs::write(folder.path().join("activator.toml"), config)?;

        let script = "ulimit -Sn 1024 && exec \"$0\" activator run --config activator.toml";
        let activator =
            Command::new("sh").args(["-c", script, PROGRAM]).current_dir(folder.path()).spawn()?;
        Ok(Self { emulator, broker, folder, activator })
    }

    async fn send(&self, queue: usize) -> Outcome {
        let send = format!(
            "DECLARE @h uniqueidentifier; BEGIN DIALOG @h FROM SERVICE q{queue} TO SERVICE 'q{queue}' WITH ENCRYPTION = OFF; \
             SEND ON CONVERSATION @h (0x01)"
        );
        self.broker.batch(&send).await?;
        Ok(())
    }

    /// The processor time of one launch in milliseconds, beyond what the idle activator uses in the same time.
    async fn launch_cost(&self) -> Outcome<f64> {
        let (idle_since, before_idle) = (Instant::now(), self.milliseconds()?);
        sleep(10 * SECOND).await;
        let (begun, before) = (Instant::now(), self.milliseconds()?);
        let idle_rate = (before - before_idle) / (begun - idle_since).as_secs_f64();

        for queue in MEASURED.cycle().take(LAUNCHES) {
            self.send(queue).await?;
            sleep(BETWEEN_LAUNCHES).await;
        }
        self.wait_for_lines("handled", LAUNCHES).await?;
        let spent = self.milliseconds()? - before - idle_rate * begun.elapsed().as_secs_f64();
        Ok(spent / self.lines("handled") as f64)
    }

    async fn requests_in(&self, time: Duration) -> u64 {
        let requests = &self.emulator.server_counters().requests;
        let before = requests.load(Ordering::Relaxed);
        sleep(time).await;
        requests.load(Ordering::Relaxed) - before
    }

    /// Waits for the end of the next full poll, which shows as a burst of requests.
    async fn wait_for_full_poll(&self) -> Outcome {
        let deadline = Instant::now() + 3 * MINUTE;
        for is_polling in [false, true, false] {
            while (self.requests_in(2 * SECOND).await > 100) != is_polling {
                if Instant::now() > deadline {
                    return Err("no full poll has begun and ended in three minutes".into());
                }
            }
        }
        Ok(())
    }

    fn lines(&self, file: &str) -> usize {
        fs::read_to_string(self.folder.path().join(file)).map_or(0, |text| text.lines().count())
    }

    async fn wait_for_lines(&self, file: &str, count: usize) -> Outcome {
        let deadline = Instant::now() + MINUTE;
        while self.lines(file) < count {
            if Instant::now() > deadline {
                return Err(format!(
                    "only {} of {count} handlers have written to `{file}`",
                    self.lines(file)
                )
                .into());
            }
            sleep(SECOND / 50).await;
        }
        Ok(())
    }

    fn sleeping_handlers(&self) -> Outcome<usize> {
        let is_sleeping =
            |pid: &&str| fs::read(format!("/proc/{pid}/comm")).is_ok_and(|name| name == b"sleep\n");
        Ok(fs::read_to_string(self.folder.path().join("alive"))?.lines().filter(is_sleeping).count())
    }

    /// The activator's user and system time so far.
    fn milliseconds(&self) -> Outcome<f64> {
        let stat = fs::read_to_string(format!("/proc/{}/stat", self.activator.id()))?;
        let (_, fields) = stat.rsplit_once(") ").ok_or("no processor time")?;
        let ticks = fields.split(' ').skip(11).take(2).map(str::parse::<f64>).sum::<Result<f64, _>>()?;
        Ok(ticks * MILLISECONDS_PER_TICK)
    }

    fn megabytes(&self, field: &str) -> Outcome<f64> {
        let status = fs::read_to_string(format!("/proc/{}/status", self.activator.id()))?;
        let kibibytes =
            status.split_whitespace().skip_while(|word| *word != field).nth(1).ok_or("no memory")?;
        Ok(kibibytes.parse::<f64>()? * 1024.0 / 1e6)
    }
}

impl Drop for Site {
    /// Sends SIGTERM, because a kill would leave the handlers running.
    fn drop(&mut self) {
        let _ = Command::new("sh").args(["-c", &format!("kill {}", self.activator.id())]).status();
        let _ = self.activator.wait();
    }
}
