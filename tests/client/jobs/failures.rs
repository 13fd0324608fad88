//! When a job that has failed runs again, and when it becomes a dead letter.

use std::time::Duration;

use ssbroker::client::{Backoff, ErrorKind, PoisonAction, PoisonPolicy, RetrySchedule, Table};
use ssbroker::{Delivery, HandlerError, HandlerResult, with_state};
use tokio::time::{Instant, sleep};

use super::{
    Calls, DEAD, DONE, HOUR, JOBS, QUEUE, STORE, Shop, drain, seconds, shop, shop_on_any_server, spawn,
    store, text,
};
use crate::support::TABLES_WITHOUT_PUMP;

async fn fail(delivery: Delivery, calls: Calls) -> HandlerResult {
    calls.note(&delivery);
    store(delivery).await?;
    Err("the mail server is down".into())
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn the_delay_doubles_up_to_15_minutes_and_a_day_of_failures_makes_a_dead_letter() {
    let (shop, calls) = (shop().await, Calls::default());
    shop.send_jobs("job", 1).await;
    let _worker = spawn(shop.admin.worker(QUEUE, with_state(calls.clone(), fail)).jobs(2));
    sleep(HOUR).await;
    for (pair, failures) in calls.all().windows(2).zip(0..) {
        let (delay, longest) = (pair[1].0 - pair[0].0, seconds((2 << failures.min(20)).min(900)));
        assert!((longest / 2..longest + seconds(2)).contains(&delay), "{delay:?} after {failures} failures");
    }
    assert_eq!(calls.attempts(), Vec::from_iter(1..=calls.all().len() as u32));
    // Each idle second costs a poll, so the test skips to an attempt a minute before the day is over, and then to the next.
    let before = calls.all().len();
    let retry_now = "UPDATE ssbroker.work_items SET due = SYSUTCDATETIME()";
    shop.run(&format!("{retry_now}, first_failed = DATEADD(minute, 1 - 23 * 60, first_failed)")).await;
    sleep(seconds(65)).await;
    assert!(calls.all().len() > before);
    assert_eq!(shop.count(DEAD).await, 0);
    shop.run(retry_now).await;
    shop.expect(DEAD, 1, HOUR / 3).await;
    let attempts = calls.all().len() as u32;
    assert_eq!(shop.letters().await, [("attempts".into(), attempts, "the mail server is down".into())]);
    assert_eq!((shop.count(JOBS).await, shop.count(DONE).await), (0, 0));
}

#[tokio::test(start_paused = true)]
async fn only_a_refusal_and_an_unreadable_body_make_a_dead_letter_at_once() {
    let shop = shop_on_any_server().await;
    for name in ["refuse", "json", "panic", "slow", "doom"] {
        shop.send_jobs(name, 1).await;
    }
    let handler = async |delivery: Delivery| {
        delivery.execute(STORE, &[text(&delivery).into()]).await?;
        match (text(&delivery).as_str(), delivery.attempt()) {
            ("refuse 0", _) => Err(HandlerError::refuse("no such customer")),
            ("json 0", _) => delivery.json::<u32>().map(drop),
            ("panic 0", 1) => panic!("on purpose"),
            ("slow 0", 1) => std::future::pending().await,
            // The handler hides an error that has ended its transaction.
            ("doom 0", 1) => {
                delivery.execute("SELECT CAST('x' AS int)", &[]).await.map_or(Ok(()), |_| Ok(()))
            }
            _ => Ok(()),
        }
    };
    drain(shop.admin.worker(QUEUE, handler).handler_timeout(seconds(5)).jobs(5)).await;
    assert_eq!(shop.texts("SELECT body FROM Done ORDER BY body").await, ["doom 0", "panic 0", "slow 0"]);
    let letters = shop.letters().await;
    assert!(
        letters.len() == 2 && letters.iter().all(|it| (it.0.as_str(), it.1) == ("refused", 1)),
        "{letters:?}"
    );
}

#[tokio::test(start_paused = true)]
async fn an_explicit_policy_replaces_the_default() {
    let schedule = RetrySchedule::new(Backoff::new(seconds(60), seconds(60)), 2);
    let two = PoisonPolicy::new(2, PoisonAction::Park);
    for (policy, cause, attempts, took) in [
        (two.with_retry_delay(seconds(30)), "attempts", 2, 30..32),
        (two.with_retries(schedule), "retries", 4, 61..125),
    ] {
        let (shop, calls) = (shop().await, Calls::default());
        shop.send_jobs("job", 1).await;
        drain(shop.admin.worker(QUEUE, with_state(calls.clone(), fail)).poison(policy).jobs(2)).await;
        assert_eq!(shop.letters().await, [(cause.into(), attempts, "the mail server is down".into())]);
        let calls = calls.all();
        assert!(took.contains(&(calls[calls.len() - 1].0 - calls[0].0).as_secs()), "{calls:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_job_can_name_the_time_of_its_next_attempt() {
    for policy in [None, Some(PoisonPolicy::new(1, PoisonAction::Park))] {
        let (shop, calls) = (shop().await, Calls::default());
        shop.send_jobs("job", 1).await;
        let handler = with_state(calls.clone(), async |delivery: Delivery, calls: Calls| {
            calls.note(&delivery);
            if delivery.attempt() == 1 {
                Err(HandlerError::retry_after(seconds(100), "later"))
            } else {
                Ok(())
            }
        });
        drain(
            policy
                .into_iter()
                .fold(shop.admin.worker(QUEUE, handler).jobs(2), |it, policy| it.poison(policy)),
        )
        .await;
        let calls = calls.all();
        assert_eq!((calls.len(), (calls[1].0 - calls[0].0).as_secs(), shop.count(DEAD).await), (2, 100, 0));
    }
}

#[tokio::test(start_paused = true)]
async fn a_requeued_dead_letter_becomes_a_job_again() {
    for tables in [&[Table::WorkItems, Table::DeadLetters][..], &TABLES_WITHOUT_PUMP] {
        let shop = Shop::on_any_server(tables).await;
        shop.send_jobs("job", 1).await;
        drain(shop.admin.worker(QUEUE, async |_: Delivery| Err(HandlerError::refuse("a bug"))).jobs(2)).await;
        let _worker = spawn(shop.admin.worker(QUEUE, store).jobs(2));
        sleep(seconds(10)).await;
        let letters = shop.admin.dead_letters();
        letters.hand_back(letters.list(None, 0, 1).await.unwrap()[0].id).await.unwrap();
        shop.expect(DONE, 1, seconds(7)).await;
        shop.expect(JOBS, 0, seconds(1)).await;
        assert_eq!(shop.count(DEAD).await, 0);
    }
}

#[tokio::test(start_paused = true)]
async fn a_login_that_cannot_see_the_retry_table_does_not_requeue_as_if_there_were_none() {
    let shop = Shop::on_any_server(&TABLES_WITHOUT_PUMP).await;
    shop.send_jobs("job", 1).await;
    drain(shop.admin.worker(QUEUE, async |_: Delivery| Err(HandlerError::refuse("a bug"))).jobs(2)).await;
    let operator = shop.log_in("GRANT SELECT, UPDATE, DELETE ON ssbroker.dead_letters TO app").await;
    let error = operator.dead_letters().hand_back(1).await.unwrap_err();
    assert!(error.kind() == ErrorKind::PermissionDenied && error.to_string().contains("retries"), "{error}");
    assert_eq!(shop.letters().await[0].0, "refused");

    shop.run("DROP TABLE ssbroker.retries").await;
    operator.dead_letters().hand_back(1).await.unwrap();
    assert_eq!(shop.letters().await[0].0, "requeued");
}

/// Every job fails until the outage is over.
async fn outage(jobs: usize, length: Duration) {
    let shop = shop().await;
    shop.send_jobs("job", jobs).await;
    let end = Instant::now() + length;
    let handler = move |delivery: Delivery| async move {
        if Instant::now() < end { Err("the mail server is down".into()) } else { store(delivery).await }
    };
    let worker = shop.admin.worker(QUEUE, handler).jobs(16);
    let (handle, _worker) = (worker.handle(), spawn(worker));
    sleep(seconds(10)).await;
    assert!(handle.health().is_paused && handle.health().can_receive());
    shop.expect("Orders WITH (NOLOCK)", 0, seconds(10)).await;
    let before = handle.stats().calls;
    sleep(seconds(10)).await;
    let retries = handle.stats().calls - before;
    assert!((140..=192).contains(&retries), "16 handlers made {retries} retries in ten seconds");
    tokio::time::sleep_until(end).await;
    shop.expect(DONE, jobs as i32, seconds(20 * 60)).await;
    assert_eq!((shop.count(DEAD).await, shop.count(JOBS).await, handle.health().is_paused), (0, 0, false));
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn an_outage_slows_the_retries_down() {
    outage(1_500, seconds(60)).await;
}

#[tokio::test(start_paused = true)]
#[ignore = "takes about 17 minutes in a debug build"]
async fn an_outage_of_six_hours_dead_letters_none_of_10_000_jobs() {
    outage(10_000, 6 * HOUR).await;
}

#[tokio::test(start_paused = true)]
async fn a_new_job_does_not_wait_for_a_mailing_that_fails() {
    let shop = shop().await;
    shop.send_jobs("broken", 1_300).await;
    let handler = async |delivery: Delivery| {
        if text(&delivery).starts_with("broken") { Err("no template".into()) } else { store(delivery).await }
    };
    let worker = shop.admin.worker(QUEUE, handler).jobs(4);
    let (handle, _worker) = (worker.handle(), spawn(worker));
    sleep(seconds(5)).await;
    assert!(handle.health().is_paused);

    shop.send_jobs("good", 1).await;
    shop.expect(DONE, 1, Duration::from_millis(200)).await;
}
