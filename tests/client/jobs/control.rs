//! The pause, the limits and the history of a queue.

use ssbroker::client::Table;
use ssbroker::{Delivery, HandlerResult, with_state};
use tokio::time::{Instant, sleep, timeout};

use super::{Calls, HOUR, JOBS, QUEUE, Shop, drain, seconds, shop, shop_on_any_server, spawn, store, text};
use crate::support::Log;

const FINISHED: &str = "ssbroker.finished_jobs WITH (NOLOCK)";
const SEEN: &str = "ssbroker.job_counts WHERE consumer_seconds <= 21";
const JOB_GRANTS: &str = "GRANT RECEIVE ON dbo.Orders TO app;
    GRANT SELECT, INSERT, UPDATE, DELETE ON ssbroker.work_items TO app;
    GRANT SELECT, INSERT, UPDATE, DELETE ON ssbroker.attempts TO app;
    GRANT SELECT, INSERT, UPDATE, DELETE ON ssbroker.dead_letters TO app;";

impl Shop {
    async fn set(&self, settings: &str) {
        self.run(&format!("EXEC ssbroker.set_jobs N'Orders', {settings}")).await;
    }
}

async fn note(delivery: Delivery, calls: Calls) -> HandlerResult {
    calls.note(&delivery);
    if text(&delivery).starts_with("bad") {
        Err(format!("error {}", delivery.attempt()).into())
    } else {
        Ok(())
    }
}

#[tokio::test(start_paused = true)]
async fn a_paused_consumer_polls_beside_a_backlog_and_is_not_drained() {
    let (shop, calls) = (shop().await, Calls::default());
    shop.set("@paused = 1").await;
    drain(shop.replica().await.worker(QUEUE, with_state(calls.clone(), note)).jobs(8)).await;

    shop.send_jobs("job", 100).await;
    let broker = shop.replica().await;
    let mut worker =
        spawn(broker.worker(QUEUE, with_state(calls.clone(), note)).jobs(8).drain_then_exit(seconds(1)));
    sleep(seconds(2)).await;
    let before = broker.requests_sent();
    assert!(timeout(seconds(60), &mut worker).await.is_err());
    let requests = broker.requests_sent() - before;
    assert!(requests <= 100 && calls.all().is_empty(), "{requests} requests in a minute");

    shop.set("@paused = 0").await;
    timeout(seconds(5), worker).await.unwrap().unwrap().unwrap();
    assert_eq!(calls.all().len(), 100);
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn three_replicas_reach_their_rate_and_do_not_exceed_it() {
    for (rate, jobs, expected, peak) in
        [("50/s", 300, 5.88, 56), ("10/s", 41, 3.9, 12), ("30/m", 11, 20.0, 1)]
    {
        let (shop, calls) = (shop().await, Calls::default());
        shop.set(&format!("@rate = N'{rate}'")).await;
        shop.send_jobs("job", jobs).await;
        let mut workers = Vec::new();
        for _ in 0..3 {
            workers.push(spawn(shop.replica().await.worker(QUEUE, with_state(calls.clone(), note)).jobs(32)));
        }
        calls.until(jobs).await;
        // The burst of a tenth of a second comes first.
        let took = (calls.all()[jobs - 1].0 - calls.all()[0].0).as_secs_f64();
        assert!((expected - 0.05..expected * 1.05).contains(&took), "{rate}: {took} s");
        for starts in calls.all().windows(peak + 1) {
            assert!(
                starts[peak].0 - starts[0].0 >= seconds(1),
                "{rate}: more than {peak} starts in a second"
            );
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_slow_network_does_not_lower_a_rate() {
    let shop = shop().await;
    let calls = Calls::default();
    shop.set("@rate = N'10/s'").await;
    shop.send_jobs("job", 41).await;
    let (broker, link) = shop.replica_behind_link().await;
    link.delay(30..=30, 0);
    let _worker = spawn(broker.worker(QUEUE, with_state(calls.clone(), note)).jobs(8));
    calls.until(41).await;
    let took = calls.all()[40].0 - calls.all()[0].0;
    assert!(took.as_secs_f64() < 4.1, "{took:?}");
}

#[tokio::test(start_paused = true)]
async fn retries_count_towards_a_rate_and_take_turns_with_new_jobs() {
    let (shop, calls) = (shop().await, Calls::default());
    shop.send_jobs("bad", 40).await;
    let _worker = spawn(shop.replica().await.worker(QUEUE, with_state(calls.clone(), note)).jobs(8));
    calls.until(40).await;
    shop.set("@rate = N'2/s'").await;
    sleep(seconds(5)).await;
    let limited = Instant::now();
    shop.send_jobs("good", 10).await;
    sleep(seconds(12)).await;
    let later: Vec<_> = calls.all().into_iter().filter(|(at, ..)| *at >= limited).collect();
    let good = later.iter().filter(|(_, body, _)| body.starts_with("good")).count();
    assert!(good == 10 && (20..=26).contains(&later.len()), "{good} good jobs among {}", later.len());
}

#[tokio::test(start_paused = true)]
async fn a_finished_job_passes_its_place_on_at_once() {
    let shop = shop_on_any_server().await;
    shop.set("@max_running = 1").await;
    shop.send_jobs("job", 50).await;
    let _worker = spawn(shop.replica().await.worker(QUEUE, store).jobs(8));
    shop.expect(super::DONE, 50, seconds(2)).await;
}

#[tokio::test(start_paused = true)]
async fn a_job_records_who_runs_it_and_its_first_and_last_error() {
    let (shop, calls) = (shop().await, Calls::default());
    shop.send_jobs("bad", 1).await;
    let worker = spawn(shop.replica().await.worker(QUEUE, with_state(calls.clone(), note)).jobs(1));
    let failed =
        format!("{JOBS} WHERE first_reason = N'error 1' AND last_reason = N'error 3' AND started IS NULL");
    shop.expect(&failed, 1, HOUR).await;
    drop(worker);

    let hang = async |_: Delivery| std::future::pending::<HandlerResult>().await;
    let _worker = spawn(shop.replica().await.worker(QUEUE, hang).jobs(1));
    shop.expect("ssbroker.job_counts WHERE running = 1 AND running_seconds >= 100", 1, seconds(200)).await;
    let holder = format!("{JOBS} WHERE host = HOST_NAME() AND process_id = {}", std::process::id());
    assert_eq!(shop.count(&holder).await, 1);
}

#[tokio::test(start_paused = true)]
async fn the_history_has_the_jobs_of_both_kinds_until_they_expire() {
    let shop = shop().await;
    shop.set("@keep_seconds = 60").await;
    let handle = async |delivery: Delivery| match text(&delivery).split(' ').next() {
        Some("stores") => store(delivery).await,
        Some("refused") => Err(ssbroker::HandlerError::refuse("no")),
        _ => Ok(()),
    };
    for (name, count) in [("stores", 5), ("refused", 1), ("empty", 1_200), (&"x".repeat(5_000), 1)] {
        shop.send_jobs(name, count).await;
    }
    // The end of a dialog is not a job.
    shop.run(
        "DECLARE @h uniqueidentifier; BEGIN DIALOG @h FROM SERVICE web TO SERVICE 'orders' WITH ENCRYPTION = OFF;
        SEND ON CONVERSATION @h ('own'); END CONVERSATION @h;",
    )
    .await;
    let _worker = spawn(shop.replica().await.worker(QUEUE, handle).jobs(16));
    sleep(seconds(20)).await;
    assert_eq!(shop.count(&format!("{FINISHED} WHERE attempts = 1 AND started <= finished")).await, 1_207);
    assert_eq!(shop.count("ssbroker.job_counts WHERE finished_last_minute = 1207").await, 1);
    assert_eq!(
        shop.count(&format!("{FINISHED} WHERE body_length = 5002 AND DATALENGTH(message_body) = 4000")).await,
        1
    );
    sleep(seconds(35)).await;
    assert_eq!(shop.count(FINISHED).await, 1_207);
    sleep(seconds(20)).await;
    assert_eq!(shop.count(FINISHED).await, 0);
}

#[tokio::test(start_paused = true)]
async fn the_pump_removes_the_history_of_a_queue_without_a_consumer() {
    let shop = Shop::start(&[Table::WorkItems, Table::DeadLetters, Table::SendProcedure]).await;
    shop.set("@keep_seconds = 3600").await;
    shop.send_jobs("job", 3).await;
    drain(shop.replica().await.worker(QUEUE, store).jobs(2)).await;
    sleep(seconds(30)).await;
    assert_eq!(shop.count(FINISHED).await, 3);
    shop.set("@keep_seconds = 60").await;
    shop.expect(FINISHED, 0, seconds(60)).await;
}

#[tokio::test(start_paused = true)]
async fn a_role_member_that_sets_the_history_wakes_the_pump_if_there_is_one() {
    for (table, dialogs) in [(Table::SendProcedure, 1), (Table::DeadLetters, 0)] {
        let shop = Shop::on_any_server(&[Table::WorkItems, table]).await;
        shop.create_roles().await;
        let app =
            shop.log_in("ALTER ROLE ssbroker_consumer ADD MEMBER app; GRANT RECEIVE ON Orders TO app").await;
        let to_pump = "(SELECT DISTINCT far_service FROM sys.conversation_endpoints) AS e WHERE far_service = N'//ssbroker/pump'";
        assert_eq!(shop.count(to_pump).await, 0);
        app.batch("EXEC ssbroker.set_jobs N'Orders', @keep_seconds = 60").await.unwrap();
        assert_eq!(shop.count(to_pump).await, dialogs);
    }
}

#[tokio::test(start_paused = true)]
async fn a_consumer_of_jobs_is_seen_until_an_ordered_one_replaces_it() {
    let shop = shop().await;
    let jobs = spawn(shop.replica().await.worker(QUEUE, store).jobs(2));
    for _ in 0..4 {
        sleep(seconds(17)).await;
        assert_eq!(shop.count(SEEN).await, 1);
    }
    let _ordered = spawn(shop.replica().await.worker(QUEUE, store));
    sleep(seconds(30)).await;
    drop(jobs);
    shop.expect("ssbroker.job_queues WHERE consumer_seen IS NULL", 1, seconds(10)).await;
}

#[tokio::test(start_paused = true)]
async fn a_consumer_without_permissions_on_the_history_warns_and_finishes_its_jobs() {
    let (shop, calls, log) = (shop().await, Calls::default(), Log::capture());
    shop.set("@keep_seconds = 3600").await;
    let app = shop.log_in(JOB_GRANTS).await;
    let _worker = spawn(app.worker(QUEUE, with_state(calls.clone(), note)).jobs(2));
    let grant = |table| format!("GRANT SELECT, INSERT, UPDATE, DELETE ON ssbroker.{table} TO app;");
    let changes = [
        (String::new(), 0),
        (grant("job_queues") + &grant("finished_jobs"), 3),
        ("REVOKE INSERT ON ssbroker.finished_jobs FROM app".to_owned(), 3),
    ];
    for (round, (change, recorded)) in changes.into_iter().enumerate() {
        shop.run(&format!("SELECT 1; {change}")).await;
        sleep(seconds(2)).await;
        shop.send_jobs("job", 3).await;
        sleep(seconds(5)).await;
        assert_eq!((calls.all().len(), shop.count(JOBS).await), (3 * (round + 1), 0), "{change}");
        assert_eq!(shop.count(FINISHED).await, recorded, "{change}");
    }
    assert_eq!(
        ["cannot use ssbroker.job_queues", "cannot use ssbroker.finished_jobs"]
            .map(|it| log.lines_with(it).len()),
        [1, 1]
    );
}

#[tokio::test(start_paused = true)]
async fn an_upgrade_copies_grants_and_denials_and_secures_the_new_tables() {
    let shop = shop_on_any_server().await;
    shop.run("DROP PROCEDURE ssbroker.set_jobs; DROP VIEW ssbroker.job_counts; DROP TABLE ssbroker.job_queues, ssbroker.finished_jobs")
        .await;
    shop.create_roles().await;
    let app = shop.log_in(JOB_GRANTS).await;
    shop.run(
        "CREATE USER reader WITHOUT LOGIN; GRANT SELECT ON SCHEMA::ssbroker TO reader; DENY SELECT ON ssbroker.work_items TO reader;
        CREATE USER other WITHOUT LOGIN; ALTER ROLE ssbroker_consumer ADD MEMBER other; GRANT RECEIVE ON dbo.Shipping TO other;
        CREATE USER watcher WITHOUT LOGIN; ALTER ROLE ssbroker_monitor ADD MEMBER watcher;",
    )
    .await;
    app.ensure_tables(&[Table::WorkItems]).await.unwrap().into_result().unwrap();
    shop.admin.ensure_tables(&[Table::WorkItems]).await.unwrap().into_result().unwrap();

    app.batch("EXEC ssbroker.set_jobs N'Orders', @keep_seconds = 3600").await.unwrap();
    shop.send_jobs("job", 2).await;
    drain(app.worker(QUEUE, async |_: Delivery| Ok(())).jobs(2)).await;
    let as_user = async |user: &str, sql: &str| {
        let results =
            shop.replica().await.batch(&format!("EXECUTE AS USER = '{user}'; {sql}; REVERT;")).await;
        results.map(|results| results.deserialize::<i32>().unwrap()).map_err(|error| error.server_number())
    };
    let count = "SELECT COUNT(*) FROM ssbroker.finished_jobs";
    assert_eq!(as_user("app", count).await, Ok(vec![2]));
    assert_eq!(as_user("other", count).await, Ok(vec![0]));
    assert_eq!(as_user("reader", count).await, Err(Some(229)));
    assert_eq!(as_user("watcher", count).await, Err(Some(229)));
    let counts = "SELECT CAST(finished_last_minute AS int) FROM ssbroker.job_counts";
    assert_eq!(as_user("watcher", counts).await, Ok(vec![2]));
    assert_eq!(as_user("other", "EXEC ssbroker.set_jobs N'Orders', @paused = 1").await, Err(Some(50_000)));
}

#[tokio::test(start_paused = true)]
async fn a_setting_stays_until_it_is_removed_and_a_wrong_one_changes_nothing() {
    let shop = shop_on_any_server().await;
    let settings = "SELECT CONCAT(SIGN(paused_seconds + 1), '|', pause_reason, '|', max_running, '|', rate_count, '/', rate_seconds, '|',
        keep_seconds) FROM ssbroker.job_counts";
    for (change, expected) in [
        (
            "@paused = 1, @reason = N'50% done', @max_running = 3, @rate = N'100/m', @keep_seconds = 60",
            "1|50% done|3|100/60|60",
        ),
        ("@max_running = 4", "1|50% done|4|100/60|60"),
        ("@paused = 0, @rate = N''", "||4|/|60"),
        ("@max_running = 0, @keep_seconds = 0, @rate = N'1/d'", "|||1/86400|"),
    ] {
        shop.set(change).await;
        assert_eq!(shop.texts(settings).await, [expected]);
    }
    for wrong in [
        "@rate = N'0/s'",
        "@rate = N'5'",
        "@rate = N'1.5/s'",
        "@rate = N'5/w'",
        "@rate = N'1000001/s'",
        "@keep_seconds = -1",
        "@reason = N'why'",
    ] {
        let error = shop
            .admin
            .batch(&format!("EXEC ssbroker.set_jobs N'Orders', @max_running = 9, {wrong}"))
            .await
            .unwrap_err();
        assert!(format!("{error:?}").contains(wrong.split(' ').next().unwrap()), "{wrong}: {error}");
    }
    assert_eq!(shop.texts(settings).await, ["|||1/86400|"]);
}
