//! The pump beside targets that reject, reply late and set timers: every job, reply, timer and error is seen exactly once,
//! and no endpoint stays open.
//!
//! Two replicas send to two job queues by their names, while commits are cut. Hand-written procedures read `mail` and
//! its replies, with long outages. A worker rejects the jobs of `bills`, and another handles those errors. Both readers of
//! errors are sometimes down, and sometimes fail. The server fails over now and then.

use std::time::Duration;

use fastrand::Rng;
use futures_util::future::join_all;
use ssbroker::client::workers::UnknownType;
use ssbroker::{Body, Broker, Delivery, HandlerError, HandlerResult};
use ssbroker_emulator::{Fault, Trigger};
use tokio::time::sleep;

use super::readers::{NOTE_HANDLED, handled};
use super::stage::Stage;

const JOBS_PER_REPLICA: usize = 12;
/// Enough for both outages, a timer, a late reply, and the pump's wait after it.
const MINUTES: u32 = 150;

/// An error counts only if its sender has read it.
const EVENTS: &str = "SELECT CONCAT(job, N': ', event) FROM dbo.Seen
    UNION ALL SELECT CONCAT(CAST(message_body AS nvarchar(50)), N': dead letter') FROM ssbroker.dead_letters
        WHERE service_name LIKE N'//%'
    UNION ALL SELECT CONCAT(CAST(message_body AS nvarchar(50)), N': unsent') FROM ssbroker.unsent
        WHERE to_service_name LIKE N'//%';";
/// None may name a service of the job queues.
const LEFTOVERS: [&str; 4] = [
    "SELECT far_service FROM sys.conversation_endpoints WHERE state <> 'CD'",
    "SELECT to_service_name FROM sys.transmission_queue",
    "SELECT to_service_name FROM ssbroker_internal.separate_dialogs",
    "SELECT to_service_name FROM ssbroker_internal.dialogs",
];

/// What the target does with a job.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Conduct {
    End,
    KeepOpen,
    Reject,
    ReplyLate,
    SetTimer,
    RejectInWorker,
    /// The target does not accept its contract, so it stays pending on a failed dialog.
    Undeliverable,
}

impl Conduct {
    /// Those that the replicas send.
    const OF_REPLICAS: [Self; 6] =
        [Self::End, Self::KeepOpen, Self::Reject, Self::ReplyLate, Self::SetTimer, Self::RejectInWorker];

    fn events(self) -> &'static [&'static str] {
        match self {
            Self::End | Self::KeepOpen => &["handled"],
            Self::Reject => &["handled", "error"],
            Self::ReplyLate => &["handled", "reply"],
            Self::SetTimer => &["handled", "timer", "reply"],
            Self::RejectInWorker => &["dead letter", "error"],
            Self::Undeliverable => &["unsent"],
        }
    }
}

struct Job {
    conduct: Conduct,
    text: String,
    /// A job whose commit was cut may exist all the same.
    is_accepted: bool,
}

async fn send(broker: &Broker, conduct: Conduct, text: &str, random: &mut Rng) -> ssbroker::Result<()> {
    let queue = if conduct == Conduct::RejectInWorker { "bills" } else { "mail" };
    let sender = broker.job_queue(queue).sender();
    // A key shares its dialog, so only a target that keeps the dialog open may get one.
    let may_share = matches!(conduct, Conduct::KeepOpen | Conduct::ReplyLate | Conduct::SetTimer);

    let sql = match random.u8(..7) {
        0 => return sender.send("DEFAULT", Body::utf16(text)).await,
        1 => {
            let mut tx = broker.begin().await?;
            tx.send(&sender, "DEFAULT", Body::utf16(text)).await?;
            return tx.commit().await;
        }
        2 => "EXEC ssbroker.send @queue = @P1, @text = @P2, @after_seconds = 1;",
        3 => "EXEC ssbroker.schedule @queue = @P1, @name = @P2, @text = @P2, @after_seconds = 1;",
        4 | 5 if may_share => "EXEC ssbroker.send @queue = @P1, @text = @P2, @key = @P2;",
        _ => "EXEC ssbroker.send @queue = @P1, @text = @P2;",
    };
    let name = if random.bool() { queue.to_owned() } else { format!("dbo.{queue}_queue") };
    broker.execute(sql, &[name.into(), text.into()]).await.map(drop)
}

async fn produce(stage: &Stage<'_>, replica: usize, mut random: Rng) -> Vec<Job> {
    let broker = stage.connect("producer", None).await;
    let cut_at = random.usize(..JOBS_PER_REPLICA);

    let mut jobs = Vec::new();
    for (number, conduct) in Conduct::OF_REPLICAS.into_iter().cycle().take(JOBS_PER_REPLICA).enumerate() {
        if number == cut_at {
            let fault = if random.bool() { Fault::CutBefore } else { Fault::CutAfter };
            stage.server.emulator.faults().plan(Trigger::commit().of_application("producer"), fault);
        }
        let text = format!("{conduct:?} {replica}.{number}");
        let is_accepted = send(&broker, conduct, &text, &mut random).await.is_ok();
        jobs.push(Job { conduct, text, is_accepted });
    }
    jobs
}

/// These jobs become due while the consumer of their errors is down, failing or working.
async fn add_undeliverable(admin: &Broker, random: &mut Rng) -> Vec<Job> {
    const INSERT: &str = "INSERT INTO ssbroker.delayed_messages
            (due, from_service_name, to_service_name, contract_name, message_type_name, message_body)
        VALUES (DATEADD(second, @P1, SYSUTCDATETIME()), N'//bills/client', N'//bills/service', N'unaccepted', N'DEFAULT',
            CAST(@P2 AS varbinary(max)));";
    let mut jobs = Vec::new();
    for number in 0..JOBS_PER_REPLICA {
        let text = format!("Undeliverable {number}");
        admin.execute(INSERT, &[random.i32(60..2_400).into(), text.as_str().into()]).await.unwrap();
        jobs.push(Job { conduct: Conduct::Undeliverable, text, is_accepted: true });
    }
    jobs
}

async fn first_column(stage: &Stage<'_>, sql: &str) -> Vec<String> {
    stage.run(sql).await.iter().map(|row| row.get(0).unwrap()).collect()
}

async fn reject(delivery: Delivery) -> HandlerResult {
    let text = delivery.message().body.to_text()?;
    delivery.end_with_error(400, text.as_str()).await
}

/// Calls the hand-written readers once a minute. The second outage of the target can leave its timers unread.
async fn read_by_hand(stage: &Stage<'_>, mut random: Rng, is_sender_prompt: bool) {
    let outages = [0..random.u32(11..30), 45..random.u32(45..85)];
    let sender_starts = if is_sender_prompt { 0 } else { random.u32(35..100) };

    for minute in 0..MINUTES {
        let mut calls = "EXEC dbo.send_replies;".to_owned();
        if !outages.iter().any(|outage| outage.contains(&minute)) {
            calls += &format!("EXEC dbo.read_jobs {}, {};", random.u32(300..520), random.u32(900..2_400));
        }
        if minute >= sender_starts {
            // Five rollbacks in a row would disable the queue.
            calls +=
                &format!("EXEC dbo.read_replies @fails = {};", u8::from(minute % 4 != 3 && random.bool()));
        }
        stage.run(&calls).await;

        if random.u8(..30) == 0 {
            stage.server.emulator.faults().fail_over();
        }
        sleep(Duration::from_secs(60)).await;
    }
}

/// Handles the errors of `bills` after an outage, and is stopped once while its function still fails.
async fn handle_errors(admin: &Broker, mut random: Rng) {
    let minutes = |count: u64| Duration::from_secs(60 * count);
    sleep(minutes(random.u64(..40))).await;

    for (fails, runs_for) in [(true, minutes(random.u64(1..5))), (false, minutes(3))] {
        let worker = admin.worker("dbo.bills_replies", UnknownType::Ignore).on_error(
            move |delivery, error| async move {
                delivery.execute(NOTE_HANDLED, &handled(delivery.message(), error.code)).await?;
                if error.is_from_peer() {
                    delivery
                        .execute("INSERT INTO dbo.Seen VALUES ('error', @P1);", &[error.description.into()])
                        .await?;
                }
                if fails {
                    Err(HandlerError::retry_after(Duration::from_secs(40), "an outage"))
                } else {
                    Ok(())
                }
            },
        );
        worker.run_until(sleep(runs_for)).await.unwrap();
        sleep(minutes(random.u64(1..20))).await;
    }
}

async fn audit(stage: &Stage<'_>, jobs: &[Job]) {
    let mut seen = first_column(stage, EVENTS).await;
    let exists =
        |job: &&Job| job.is_accepted || seen.iter().any(|it| it.starts_with(&format!("{}:", job.text)));
    let mut expected: Vec<String> = jobs
        .iter()
        .filter(exists)
        .flat_map(|job| job.conduct.events().iter().map(move |event| format!("{}: {event}", job.text)))
        .collect();
    seen.sort();
    expected.sort();
    assert_eq!(seen, expected);

    for query in LEFTOVERS {
        let mut services = first_column(stage, query).await;
        services.retain(|service| service.starts_with("//") && service != "//ssbroker/pump");
        assert_eq!(services, [""; 0], "{query}");
    }
}

pub(super) async fn play(stage: &Stage<'_>, mut random: Rng, is_sender_prompt: bool) {
    let admin = &stage.admin;
    let replicas = join_all((0..2).map(|replica| produce(stage, replica, random.fork()))).await;
    let mut jobs: Vec<Job> = replicas.into_iter().flatten().collect();
    jobs.extend(add_undeliverable(admin, &mut random).await);
    assert!(jobs.iter().filter(|job| !job.is_accepted).count() <= 2, "only a cut commit may fail");

    // The delayed jobs are sent before the worker makes its target shared.
    sleep(Duration::from_secs(30)).await;
    let worker = if random.bool() {
        admin.job_queue("bills").worker(reject)
    } else {
        admin.worker("dbo.bills_queue", reject)
    };
    worker.run_until(sleep(Duration::from_secs(30))).await.unwrap();

    let errors = handle_errors(admin, random.fork());
    tokio::join!(errors, read_by_hand(stage, random, is_sender_prompt));

    // A reader that keeps its conversations open has a day to reply.
    stage
        .run("UPDATE ssbroker_internal.separate_dialogs SET quiet_since = DATEADD(day, -1, quiet_since);")
        .await;
    sleep(Duration::from_secs(660)).await;
    stage.run("EXEC dbo.read_replies @fails = 0;").await;
    sleep(Duration::from_secs(60)).await;
    audit(stage, &jobs).await;
}
