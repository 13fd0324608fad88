//! What idle queues cost, how soon they start a job, and that sharing connections does not tie them together.

use std::time::Duration;

use ssbroker::client::WorkerHandle;
use ssbroker::{Broker, Delivery, HandlerError, HandlerResult, with_state};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use super::{Calls, HOUR, JOBS, Shop, seconds, shop, text};

/// A few requests and a login, each of which takes a millisecond.
const AT_ONCE: Duration = Duration::from_millis(30);
const SESSIONS: &str = "sys.dm_exec_sessions WHERE login_name = N'app'";
const OWNER: &str = "ALTER ROLE db_owner ADD MEMBER app";

/// The workers of the queues `q0`, `q1` and so on.
struct Workers {
    calls: Calls,
    handles: Vec<WorkerHandle>,
    _running: JoinSet<ssbroker::Result<ssbroker::StopReason>>,
}

/// A job whose body is a number postpones itself once, by so many seconds.
async fn obey(delivery: Delivery, calls: Calls) -> HandlerResult {
    calls.note(&delivery);
    match text(&delivery).parse::<u64>() {
        Ok(delay) if delivery.attempt() == 1 => Err(HandlerError::retry_after(seconds(delay), "later")),
        _ => Ok(()),
    }
}

impl Shop {
    /// Creates queues, and returns once their workers are idle.
    async fn idle_workers(&self, broker: &Broker, count: usize) -> Workers {
        let calls = Calls::default();
        let mut handles = Vec::new();
        let mut running = JoinSet::new();
        for number in 0..count {
            self.run(&format!(
                "CREATE QUEUE q{number} WITH POISON_MESSAGE_HANDLING (STATUS = OFF);
                CREATE SERVICE s{number} ON QUEUE q{number} ([DEFAULT]);"
            ))
            .await;
        }
        for number in 0..count {
            let queue = format!("dbo.q{number}");
            let worker = broker.worker(queue.as_str(), with_state(calls.clone(), obey)).jobs(4);
            handles.push(worker.handle());
            running.spawn(worker.run_forever());
        }
        sleep(seconds(15)).await;
        Workers { calls, handles, _running: running }
    }

    /// Sends a job to each of these queues, in one transaction.
    async fn send_to_each(&self, queues: std::ops::Range<usize>, body: &str) {
        let send = |number: usize| {
            format!(
                "BEGIN DIALOG @h FROM SERVICE web TO SERVICE 's{number}' WITH ENCRYPTION = OFF;
                SEND ON CONVERSATION @h ('{body}');"
            )
        };
        let sends = queues.map(send).collect::<Vec<_>>().join(" ");
        self.run(&format!("DECLARE @h uniqueidentifier; BEGIN TRANSACTION; {sends} COMMIT;")).await;
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn fifty_idle_queues_are_cheap_and_seen_and_all_start_a_job_at_once() {
    let shop = shop().await;
    let app = shop.log_in(OWNER).await;
    let workers = shop.idle_workers(&app, 50).await;
    let before = app.requests_sent();
    for _ in 0..6 {
        sleep(seconds(10)).await;
        let seen = "ssbroker.job_queues WHERE consumer_seen > DATEADD(second, -15, SYSUTCDATETIME())";
        assert_eq!(shop.count(seen).await, 50);
    }
    let requests = app.requests_sent() - before;
    let connections = shop.count(SESSIONS).await;
    println!("{requests} requests in a minute, on {connections} connections");
    assert!(requests <= 1_000 && (50..=65).contains(&connections));

    shop.send_to_each(0..50, "1").await;
    sleep(AT_ONCE).await;
    assert_eq!(workers.calls.all().len(), 50);
    sleep(seconds(20)).await;
    assert_eq!(workers.calls.all().len(), 100);
    assert!(shop.count(SESSIONS).await <= 65, "the connections of a burst stay open");
}

#[tokio::test(start_paused = true)]
async fn own_retries_start_on_time_however_they_fall_between_the_waits() {
    let shop = shop().await;
    let workers = shop.idle_workers(&shop.replica().await, 1).await;
    let delays = [1, 2, 3, 5, 9, 22, 23, 61];
    for delay in delays {
        shop.send_to_each(0..1, &delay.to_string()).await;
    }
    sleep(seconds(62)).await;

    for delay in delays {
        let calls = workers.calls.all().into_iter().filter(|(_, body, _)| *body == delay.to_string());
        let starts: Vec<Instant> = calls.map(|(at, ..)| at).collect();
        let waited = starts[1] - starts[0];
        assert!(waited.abs_diff(seconds(delay)) <= AT_ONCE, "{waited:?} instead of {delay} s");
    }
}

#[tokio::test(start_paused = true)]
async fn a_retry_whose_row_is_locked_when_it_is_due_starts_a_second_later() {
    let shop = shop().await;
    let workers = shop.idle_workers(&shop.replica().await, 1).await;
    let margin = Duration::from_millis(100);
    for (round, delay) in [(1, 7), (2, 8)] {
        shop.send_to_each(0..1, &delay.to_string()).await;
        sleep(seconds(delay) - margin).await;
        let mut operator = shop.admin.begin().await.unwrap();
        operator.execute("UPDATE ssbroker.work_items SET last_reason = N'seen'", &[]).await.unwrap();
        sleep(2 * margin).await;
        assert_eq!(workers.calls.all().len(), 2 * round - 1);

        operator.commit().await.unwrap();
        sleep(seconds(1)).await;
        assert_eq!(workers.calls.all().len(), 2 * round);
    }
}

#[tokio::test(start_paused = true)]
async fn a_row_that_an_operator_makes_due_starts_within_five_seconds_also_among_new_jobs() {
    let shop = shop().await;
    let workers = shop.idle_workers(&shop.replica().await, 1).await;
    for round in 0..10 {
        shop.send_to_each(0..1, &HOUR.as_secs().to_string()).await;
        sleep(seconds(11 + round)).await;
        shop.run("UPDATE ssbroker.work_items SET due = SYSUTCDATETIME()").await;
        for _ in 0..10 {
            if round >= 5 {
                shop.send_to_each(0..1, "new").await;
            }
            sleep(seconds(1) / 2).await;
        }
        let retries = workers.calls.attempts().into_iter().filter(|attempt| *attempt == 2).count();
        assert_eq!(retries as u64, round + 1);
    }
}

#[tokio::test(start_paused = true)]
async fn many_locked_or_disabled_queues_delay_no_other() {
    let shop = shop().await;
    let workers = shop.idle_workers(&shop.replica().await, 20).await;
    shop.run("ALTER QUEUE q1 WITH STATUS = OFF").await;
    // A take under a limit waits for the row of its queue, and so does the report that its consumer lives.
    let mut operator = shop.admin.begin().await.unwrap();
    for number in 2..20 {
        let limit = format!(
            "UPDATE q SET max_running = 5 FROM ssbroker.job_queues AS q WITH (ROWLOCK, FORCESEEK)
            WHERE queue_name = N'[dbo].[q{number}]'"
        );
        operator.execute(&limit, &[]).await.unwrap();
    }
    shop.send_to_each(2..20, "blocked").await;

    for round in 0..12 {
        shop.send_to_each(0..1, "1").await;
        sleep(AT_ONCE).await;
        assert_eq!(workers.calls.all().len(), 2 * round + 1);
        sleep(seconds(1) + AT_ONCE).await;
        assert_eq!((workers.calls.all().len(), shop.count(JOBS).await), (2 * round + 2, 0));
    }
    let ready: Vec<bool> = workers.handles[..3].iter().map(|it| it.health().is_ready()).collect();
    assert_eq!(ready, [true, false, false]);

    operator.commit().await.unwrap();
    workers.calls.until(24 + 18).await;
}

#[tokio::test(start_paused = true)]
async fn a_periodic_check_that_meets_a_lock_delays_no_job() {
    let shop = shop().await;
    let workers = shop.idle_workers(&shop.replica().await, 1).await;
    let mut operator = shop.admin.begin().await.unwrap();
    operator.execute("UPDATE ssbroker.job_queues SET consumer_seen = NULL", &[]).await.unwrap();
    for round in 1..=8 {
        // The second wait after a job is the first that has checks.
        sleep(seconds(7)).await;
        shop.send_to_each(0..1, "new").await;
        sleep(AT_ONCE).await;
        assert_eq!(workers.calls.all().len(), round);
    }
}

#[tokio::test(start_paused = true)]
async fn queues_take_turns_on_their_connections_when_no_login_succeeds_any_more() {
    let shop = shop().await;
    let workers = shop.idle_workers(&shop.log_in(OWNER).await, 10).await;
    shop.run("ALTER LOGIN app WITH PASSWORD = 'Another-5678'").await;
    shop.send_to_each(0..10, "1").await;
    sleep(seconds(1) + 4 * AT_ONCE).await;
    assert_eq!((workers.calls.all().len(), shop.count(JOBS).await), (20, 0));
    assert!(workers.handles.iter().all(|handle| handle.health().is_ready()));
}

#[tokio::test(start_paused = true)]
async fn idle_queues_report_a_closed_or_silent_connection_and_recover() {
    let shop = shop().await;
    let (broker, link) = shop.replica_behind_link().await;
    let workers = shop.idle_workers(&broker, 3).await;
    let connected = || workers.handles.iter().filter(|handle| handle.health().is_connected).count();
    for (round, is_silent) in [(1, false), (2, true)] {
        if is_silent {
            link.hold();
        } else {
            link.cut();
        }
        sleep(seconds(if is_silent { 11 } else { 1 })).await;
        assert_eq!(connected(), 0);

        shop.send_to_each(0..3, "new").await;
        link.restore();
        sleep(seconds(3)).await;
        assert_eq!((connected(), workers.calls.all().len()), (3, 3 * round));
    }
}
