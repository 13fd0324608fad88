//! The failure handling of a launched worker, whose process may be too short-lived to notice an outage.

use std::sync::{Arc, Mutex};
use std::time::{Duration, SystemTime};

use ssbroker::client::test_hooks::{Simulation, with_launch_defaults};
use ssbroker::client::{PoisonAction, PoisonPolicy};
use ssbroker::{Broker, Delivery, Handler, HandlerError, HandlerResult, Worker};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use super::{
    ALL_TABLES, DEAD_LETTERS, NO_TABLES, ROLLBACK, numbers, shop_without_poison_handling, store, text_of,
    virtual_shop, with_tables, without_poison_handling,
};
use crate::client::fixtures::objects::Objects;
use crate::support::{Embedded, seeded_world};

const SECOND: Duration = Duration::from_secs(1);

/// Sets the client's clock this many seconds ahead of the server's.
async fn clock_ahead_by(shop: &Objects, seconds: f64) -> Simulation {
    let sql = "SELECT DATEDIFF_BIG(millisecond, '1970-01-01', SYSUTCDATETIME())";
    let millis: i64 = shop.broker.batch(sql).await.unwrap().first_row().unwrap().get(0).unwrap();
    let now = SystemTime::UNIX_EPOCH + Duration::from_secs_f64(millis as f64 / 1000.0 + seconds);
    let mut random = fastrand::Rng::with_seed(1);
    Simulation::enter(now, move || random.u128(..))
}

/// Keeps `count` workers running. Like a process, each forgets everything when the queue is empty.
async fn launch<H: Handler + Clone>(
    shop: &Objects,
    count: usize,
    handler: H,
    configure: fn(Worker<H>) -> Worker<H>,
) -> JoinSet<()> {
    let mut processes = JoinSet::new();
    for _ in 0..count {
        let broker = Broker::connect(&shop.backend().connection_string()).await.unwrap();
        let (queue, handler) = (shop.queue(), handler.clone());
        processes.spawn(async move {
            loop {
                let worker = configure(broker.worker(queue.clone(), handler.clone()));
                worker.drain_then_exit(2 * SECOND).run_forever().await.unwrap();
            }
        });
    }
    processes
}

async fn obey(delivery: Delivery) -> HandlerResult {
    match text_of(&delivery).as_str() {
        "bad" => Err("no such customer".into()),
        "later" if delivery.attempt() == 1 => Err("no such customer".into()),
        "later" if delivery.attempt() == 2 => Err(HandlerError::retry_after(60 * SECOND, "not yet")),
        _ => store(&delivery).await,
    }
}

/// Sends a message every 20 seconds while the handlers run the failing `sql`, and expects all to be stored afterwards.
async fn outlast(processes: usize, messages: u32, sql: &'static str, clock_error: f64) {
    let shop = shop_without_poison_handling().await;
    let _clock = clock_ahead_by(&shop, clock_error).await;
    let end = Instant::now() + messages * 20 * SECOND;
    let handler = move |delivery: Delivery| async move {
        if Instant::now() < end {
            delivery.execute(sql, &[]).await?;
        }
        store(&delivery).await
    };
    let _processes = launch(&shop, processes, handler, with_launch_defaults).await;

    for _ in 0..messages {
        shop.begin_with(&["order"]).await;
        sleep(20 * SECOND).await;
    }
    sleep(35 * SECOND).await;
    let outcome = (shop.rows("dead_letters").await, shop.stored().await.len());
    assert_eq!(outcome, (0, messages as usize), "{processes} processes, {sql}, {clock_error} s ahead");
}

#[tokio::test(start_paused = true)]
async fn an_outage_of_a_quiet_queue_makes_no_dead_letter_even_if_the_clock_is_wrong() {
    for clock_error in [-10.0, 3600.0] {
        outlast(2, 2, ROLLBACK, clock_error).await;
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn an_outage_of_ten_minutes_makes_no_dead_letter() {
    for (processes, sql) in [(1, ROLLBACK), (4, ROLLBACK), (4, "RAISERROR (N'x', 16, 1)")] {
        outlast(processes, 30, sql, 0.0).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_process_that_starts_late_in_an_outage_pauses_before_it_counts_an_attempt() {
    let shop = shop_without_poison_handling().await;
    let _clock = clock_ahead_by(&shop, 0.0).await;
    for text in ["before", "1", "2", "3", "4", "5"] {
        shop.begin_with(&[text]).await;
    }
    sleep(3600 * SECOND).await;

    let end = Instant::now() + 60 * SECOND;
    let handler = move |delivery: Delivery| async move {
        if Instant::now() < end && text_of(&delivery) != "before" {
            return Err(HandlerError::from("the warehouse is down"));
        }
        store(&delivery).await
    };

    // All messages are old, so each waits only once in each process.
    let _first = launch(&shop, 1, handler, with_launch_defaults).await;
    sleep(10 * SECOND).await;
    let _late = launch(&shop, 1, handler, with_launch_defaults).await;
    sleep(70 * SECOND).await;
    assert_eq!((shop.rows("dead_letters").await, shop.stored().await.len()), (0, 6));
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn an_outage_with_slow_failures_makes_no_dead_letter() {
    for (processes, age, seconds) in [(1, 0, 10), (1, 0, 40), (1, 3600, 10), (3, 3600, 40)] {
        let shop = shop_without_poison_handling().await;
        let _clock = clock_ahead_by(&shop, 0.0).await;
        for _ in 0..8 {
            shop.begin_with(&["order"]).await;
        }
        sleep(age * SECOND).await;

        let end = Instant::now() + 300 * SECOND;
        let handler = move |delivery: Delivery| async move {
            if Instant::now() < end {
                sleep(seconds * SECOND).await;
                return Err(HandlerError::from("the warehouse does not answer"));
            }
            store(&delivery).await
        };

        let _processes = launch(&shop, processes, handler, with_launch_defaults).await;
        sleep(380 * SECOND).await;
        let outcome = (shop.rows("dead_letters").await, shop.stored().await.len());
        assert_eq!(outcome, (0, 8), "{processes} processes, messages of {age} s, failures of {seconds} s");
    }
}

#[tokio::test(start_paused = true)]
async fn processes_with_a_short_life_dead_letter_an_old_bad_message() {
    let shop = shop_without_poison_handling().await;
    shop.begin_with(&["bad", "behind"]).await;
    sleep(3600 * SECOND).await;

    for _ in 0..5 {
        let worker = with_launch_defaults(shop.broker.worker(shop.queue(), obey));
        worker.run_until(sleep(5 * SECOND)).await.unwrap();
    }
    assert_eq!((shop.rows("dead_letters").await, shop.stored().await), (1, vec!["behind".to_owned()]));
}

#[tokio::test(start_paused = true)]
async fn a_short_outage_does_not_turn_requeued_letters_into_dead_letters_again() {
    for processes in [1, 4] {
        let shop = shop_without_poison_handling().await;
        shop.requeued_before_backlog(3, 6).await;
        let end = Instant::now() + 60 * SECOND;
        let handler = move |delivery: Delivery| async move {
            if Instant::now() < end {
                return Err(HandlerError::from("the warehouse is down"));
            }
            store(&delivery).await
        };

        let _processes = launch(&shop, processes, handler, with_launch_defaults).await;
        sleep(100 * SECOND).await;

        let outcome = (shop.rows("dead_letters").await, shop.stored().await);
        assert_eq!(outcome, (0, numbers(0..6)), "{processes} processes");
    }
}

#[tokio::test(start_paused = true)]
async fn requeued_letters_that_are_still_bad_share_one_wait_for_an_outage() {
    let shop = shop_without_poison_handling().await;
    shop.requeued_before_backlog(3, 4).await;
    let handler = async |delivery: Delivery| match text_of(&delivery).as_str() {
        "3" => store(&delivery).await,
        _ => Err("no such customer".into()),
    };

    let _process = launch(&shop, 1, handler, with_launch_defaults).await;
    sleep(200 * SECOND).await;

    assert_eq!((shop.rows("dead_letters").await, shop.stored().await), (3, numbers(3..4)));
}

/// Sends a bad message, lets it reach this age, and returns for how many seconds it then keeps this worker running.
async fn seconds_until_dead(shop: &Objects, worker: Worker<impl Handler>, age: Duration) -> u64 {
    shop.begin_with(&["bad"]).await;
    sleep(age).await;

    let start = Instant::now();
    worker.drain_then_exit(SECOND / 10).run_until(sleep(300 * SECOND)).await.unwrap();

    let letters = shop.broker.dead_letters().list(None, 0, 9).await.unwrap();
    assert_eq!((letters[0].attempts, letters[0].reason.as_str()), (3, "no such customer"));
    start.elapsed().as_secs()
}

#[tokio::test(start_paused = true)]
async fn a_lone_bad_message_waits_until_it_is_two_minutes_old_by_the_servers_clock() {
    for (age, ahead, expected) in
        [(0, -3600.0, 126..158), (0, 3600.0, 126..158), (100, -10.0, 36..38), (3600, -7200.0, 6..8)]
    {
        let shop = virtual_shop(DEAD_LETTERS).await;
        let _clock = clock_ahead_by(&shop, ahead).await;
        let worker = with_launch_defaults(shop.broker.worker(shop.queue(), obey));
        let took = seconds_until_dead(&shop, worker, age * SECOND).await;
        assert!(expected.contains(&took), "{took} s with a clock that is {ahead} s ahead");
    }
}

#[tokio::test(start_paused = true)]
async fn a_success_ends_the_wait_for_an_outage_but_not_a_postponement() {
    let shop = shop_without_poison_handling().await;
    let _clock = clock_ahead_by(&shop, 0.01).await;
    let ended = shop.begin_with(&["first"]).await;
    shop.begin_with(&["bad", "behind"]).await;
    shop.begin_with(&["later"]).await;
    let _process = launch(&shop, 1, obey, with_launch_defaults).await;

    sleep(5 * SECOND).await;
    ended.end().await.unwrap();
    sleep(35 * SECOND).await;
    assert_eq!(shop.stored().await, ["first"], "an EndDialog is no such success");

    shop.begin_with(&["good"]).await;
    sleep(8 * SECOND).await;
    assert_eq!(shop.stored().await, ["first", "good", "behind"]);
}

#[tokio::test(start_paused = true)]
async fn an_explicit_policy_and_jobs_keep_their_own_rules() {
    let shop = virtual_shop(ALL_TABLES).await;
    let _clock = clock_ahead_by(&shop, 0.01).await;
    let worker = || with_launch_defaults(shop.broker.worker(shop.queue(), obey));
    assert_eq!(seconds_until_dead(&shop, worker().poison(PoisonPolicy::default()), Duration::ZERO).await, 6);

    shop.begin_with(&["bad"]).await;
    worker().jobs(1).run_until(sleep(20 * SECOND)).await.unwrap();
    assert_eq!(shop.count("SELECT COUNT(*) AS n FROM ssbroker.work_items WHERE attempts > 3").await, 1);
}

/// Runs a launched worker with this policy for five seconds, and then drops it as a kill would.
async fn run_until_killed(shop: &Objects, policy: PoisonPolicy, handler: impl Handler) {
    let worker = with_launch_defaults(shop.broker.worker(shop.queue(), handler)).poison(policy);
    tokio::time::timeout(5 * SECOND, worker.run_forever()).await.unwrap_err();
}

async fn hang(_: Delivery) -> HandlerResult {
    std::future::pending().await
}

#[tokio::test(start_paused = true)]
async fn neither_a_kill_nor_a_postponement_after_it_takes_the_only_attempt() {
    let shop = shop_without_poison_handling().await;
    let policy = PoisonPolicy::new(1, PoisonAction::EndConversation);
    shop.begin_with(&["unlucky"]).await;

    run_until_killed(&shop, policy, hang).await;
    run_until_killed(&shop, policy, async |_: Delivery| Err(HandlerError::retry_after(9 * SECOND, "later")))
        .await;
    run_until_killed(&shop, policy, obey).await;
    assert_eq!(
        (shop.stored().await.len(), shop.rows("attempts").await),
        (0, 1),
        "its delay outlasts a restart"
    );

    run_until_killed(&shop, policy, obey).await;
    assert_eq!(shop.stored().await, ["unlucky"]);
}

#[tokio::test(start_paused = true)]
async fn crashes_make_a_dead_letter_although_the_policy_discards() {
    let discarding = PoisonPolicy::new(1, PoisonAction::EndConversation);
    for (policy, crashes) in [(discarding, 3), (discarding.with_ledger(), 1)] {
        let shop = shop_without_poison_handling().await;
        shop.begin_with(&["crashing"]).await;
        for _ in 0..crashes {
            run_until_killed(&shop, policy, hang).await;
        }
        assert_eq!(shop.rows("dead_letters").await, 0);

        run_until_killed(&shop, policy, obey).await;
        assert_eq!((shop.stored().await.len(), shop.rows("dead_letters").await), (0, 1));
    }
}

#[tokio::test(start_paused = true)]
async fn a_policy_that_needs_no_table_still_needs_none() {
    let shop = virtual_shop(NO_TABLES).await;
    shop.begin_with(&["good"]).await;
    run_until_killed(&shop, PoisonPolicy::new(1, PoisonAction::EndConversation), obey).await;
    assert_eq!(shop.stored().await, ["good"]);
}

#[tokio::test(start_paused = true)]
async fn a_job_whose_dead_letter_is_rejected_stops_no_other_job() {
    let shop = virtual_shop(ALL_TABLES).await;
    let trigger =
        "CREATE TRIGGER ssbroker.no_room ON ssbroker.dead_letters AFTER INSERT AS THROW 50001, N'no room', 1";
    shop.broker.batch(trigger).await.unwrap();
    shop.begin_with(&["bad", "good"]).await;

    let policy = PoisonPolicy::new(1, PoisonAction::Park);
    let worker = || with_launch_defaults(shop.broker.worker(shop.queue(), obey)).poison(policy).jobs(1);
    worker().run_until(sleep(20 * SECOND)).await.unwrap();
    assert_eq!((shop.stored().await.len(), shop.rows("work_items").await), (1, 1));

    shop.broker.batch("DROP TRIGGER ssbroker.no_room").await.unwrap();
    worker().run_until(sleep(60 * SECOND)).await.unwrap();
    assert_eq!((shop.rows("dead_letters").await, shop.rows("work_items").await), (1, 0));
}

#[tokio::test(start_paused = true)]
async fn it_does_not_start_without_the_dead_letter_table() {
    let without_one = virtual_shop(DEAD_LETTERS).await;
    without_one.broker.batch("DROP TABLE ssbroker.dead_letters").await.unwrap();
    for shop in [virtual_shop(NO_TABLES).await, without_one] {
        let worker = with_launch_defaults(shop.broker.worker(shop.queue(), obey));
        let error = worker.run_until(sleep(SECOND)).await.unwrap_err().to_string();
        assert!(error.contains("05-dead-letters.sql"), "{error}");
    }
}

#[tokio::test(start_paused = true)]
async fn with_poison_message_handling_counting_crashes_costs_one_more_request_for_a_message() {
    let shop = virtual_shop(DEAD_LETTERS).await;
    for (defers, is_launched, expected) in
        [(false, false, 2), (false, true, 3), (true, false, 1), (true, true, 2)]
    {
        let handler = move |delivery: Delivery| async move {
            let insert = "INSERT INTO dbo.Stored (text) VALUES (N'deferred')";
            if defers { delivery.execute_deferred(insert, &[]).await } else { store(&delivery).await }
        };
        let worker = shop.broker.worker(shop.queue(), handler).drain_then_exit(SECOND);
        let worker = if is_launched { with_launch_defaults(worker) } else { worker };

        shop.backlog(50).await;
        let before = shop.broker.requests_sent();
        worker.run_forever().await.unwrap();
        assert_eq!((shop.broker.requests_sent() - before) / 50, expected);
    }
    assert_eq!((shop.stored().await.len(), shop.rows("attempts").await), (200, 0));
}

#[tokio::test(start_paused = true)]
async fn a_backlog_needs_no_request_for_counting_unless_the_worker_has_a_policy() {
    let shop = shop_without_poison_handling().await;
    let bodies = ["order"; 100];
    let own = PoisonPolicy::default();

    for (policy, expected) in [(None, 2), (Some(own), 3), (Some(own.with_ledger()), 3)] {
        let worker = with_launch_defaults(shop.broker.worker(shop.queue(), obey)).drain_then_exit(SECOND);
        let worker = if let Some(policy) = policy { worker.poison(policy) } else { worker };

        shop.begin_with(&bodies).await;
        shop.begin_with(&bodies).await;
        let before = shop.broker.requests_sent();
        worker.run_forever().await.unwrap();
        assert_eq!((shop.broker.requests_sent() - before) / 200, expected);
    }
    assert_eq!((shop.stored().await.len(), shop.rows("attempts").await), (600, 0));
}

#[tokio::test(start_paused = true)]
async fn a_message_within_a_backlog_crashes_once_without_a_count() {
    let shop = shop_without_poison_handling().await;
    shop.begin_with(&["first", "second", "crashing", "last"]).await;

    let attempts = Arc::new(Mutex::new(Vec::new()));
    let noted = Arc::clone(&attempts);
    let handler = move |delivery: Delivery| {
        let noted = Arc::clone(&noted);
        async move {
            if text_of(&delivery) != "crashing" {
                return store(&delivery).await;
            }
            noted.lock().unwrap().push(delivery.attempt());
            hang(delivery).await
        }
    };
    for _ in 0..5 {
        let worker = with_launch_defaults(shop.broker.worker(shop.queue(), handler.clone()));
        tokio::time::timeout(10 * SECOND, worker.run_forever()).await.unwrap_err();
    }

    assert_eq!(*attempts.lock().unwrap(), [1, 1, 2, 3]);
    assert_eq!(shop.stored().await, ["first", "second", "last"]);
}

#[tokio::test(start_paused = true)]
async fn a_reader_prefers_a_dialog_for_200_milliseconds() {
    let shop = shop_without_poison_handling().await;
    let busy = shop.begin_with(&["busy", "busy"]).await;
    shop.begin_with(&["other"]).await;
    for _ in 0..20 {
        busy.send(&*shop.request, "busy").await.unwrap();
    }

    let handler = async |delivery: Delivery| {
        sleep(Duration::from_millis(45)).await;
        store(&delivery).await
    };
    let worker = with_launch_defaults(shop.broker.worker(shop.queue(), handler));
    worker.drain_then_exit(SECOND).run_forever().await.unwrap();

    // Two calls are for older messages, and five begin within 200 ms.
    let position = shop.stored().await.iter().position(|text| text == "other").unwrap();
    assert!((5..=7).contains(&position), "{position}");
}

/// Sends 20 messages a second on 16 shared dialogs, of which 1 % are bad. Returns the sorted delays of the good ones.
async fn delays_in_a_pool(processes: usize, is_launched: bool) -> Vec<Duration> {
    // The number of late messages depends on the ids, so every run gets the same ones.
    let (emulator, _client) = seeded_world(1);
    let server = Arc::new(Embedded::with(emulator).await);
    let shop = Objects::create_named(server, uuid::Uuid::nil(), |options| options).await;
    let shop = without_poison_handling(with_tables(shop, DEAD_LETTERS).await).await;

    let start = Instant::now();
    let delays = Arc::new(Mutex::new(Vec::new()));
    let noted = Arc::clone(&delays);
    let handler = move |delivery: Delivery| {
        let noted = Arc::clone(&noted);
        async move {
            let text = text_of(&delivery);
            obey(delivery).await?;
            let sent = Duration::from_millis(text.parse().unwrap());
            noted.lock().unwrap().push(start.elapsed() - sent);
            Ok(())
        }
    };
    let configure = if is_launched { with_launch_defaults } else { std::convert::identity };
    let _processes = launch(&shop, processes, handler, configure).await;

    let sender = shop.default_sender();
    for number in 0..1200 {
        let text =
            if number % 100 == 50 { "bad".to_owned() } else { start.elapsed().as_millis().to_string() };
        sender.key(number).send(&*shop.request, ssbroker::Body::utf8(text)).await.unwrap();
        sleep(SECOND / 20).await;
    }
    sleep(8 * SECOND).await;

    let mut delays = delays.lock().unwrap().clone();
    delays.sort_unstable();
    delays
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn bad_messages_hold_up_a_busy_pool_no_longer_than_with_other_workers() {
    for processes in [1, 4] {
        let usual = delays_in_a_pool(processes, false).await;
        let launched = delays_in_a_pool(processes, true).await;
        let late = |delays: &[Duration]| delays.iter().filter(|delay| **delay > SECOND).count();
        for (name, delays) in [("usual", &usual), ("launched", &launched)] {
            let (median, longest) = (delays[delays.len() / 2], delays[delays.len() - 1]);
            println!("{processes} {name}: {} late, median {median:?}, longest {longest:?}", late(delays));
        }

        assert_eq!((usual.len(), launched.len()), (1188, 1188));
        assert!(late(&launched) <= late(&usual) + 5 && launched[1187] < 7 * SECOND);
    }
}
