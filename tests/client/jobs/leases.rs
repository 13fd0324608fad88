//! Leases: heartbeats, shutdowns, crashes, and replicas that freeze or lose their connection.

use ssbroker::client::StopReason;
use ssbroker::{Delivery, Handler, with_state};
use tokio::sync::mpsc;
use tokio::time::sleep;

use super::{
    Calls, DEAD, DONE, HOUR, JOBS, QUEUE, STORE, drain, seconds, shop, shop_on_any_server, spawn, store, text,
};
use crate::support::Loss;

/// Stores its job, and then takes so many seconds.
fn taking(time: u64, calls: &Calls) -> impl Handler + use<> {
    with_state(calls.clone(), move |delivery: Delivery, calls: Calls| async move {
        calls.note(&delivery);
        delivery.execute(STORE, &[text(&delivery).into()]).await?;
        sleep(seconds(time)).await;
        Ok(())
    })
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn the_heartbeat_keeps_a_long_job_even_while_its_queue_is_disabled() {
    let (shop, calls) = (shop().await, Calls::default());
    shop.send_jobs("long", 1).await;
    let _first = spawn(shop.replica().await.worker(QUEUE, taking(600, &calls)).jobs(2));
    let _second = spawn(shop.replica().await.worker(QUEUE, taking(600, &calls)).jobs(2));
    sleep(seconds(100)).await;
    shop.run("ALTER QUEUE Orders WITH STATUS = OFF").await;
    sleep(seconds(100)).await;
    shop.run("ALTER QUEUE Orders WITH STATUS = ON").await;
    shop.expect(JOBS, 0, HOUR).await;
    assert_eq!((calls.attempts(), shop.count(DONE).await), (vec![1], 1));
}

#[tokio::test(start_paused = true)]
async fn a_shutdown_finishes_what_it_can_and_frees_the_rest_without_an_attempt() {
    for (time, done, left) in [(5, 3, 0), (600, 0, 3)] {
        let (shop, calls) = (shop_on_any_server().await, Calls::default());
        shop.send_jobs("job", 5).await;
        let worker = shop.admin.worker(QUEUE, taking(time, &calls)).jobs(3);
        assert_eq!(worker.run_until(calls.until(3)).await.unwrap(), StopReason::Shutdown);
        let free = format!("{JOBS} WHERE lease IS NULL AND attempts = 0 AND lost_leases = 0");
        assert_eq!(
            (shop.count("Done").await, shop.count(JOBS).await, shop.count(&free).await),
            (done, left, left)
        );
    }
}

#[tokio::test(start_paused = true)]
async fn the_job_of_a_frozen_replica_takes_effect_once() {
    let (shop, calls) = (shop().await, Calls::default());
    let (frozen, link) = shop.replica_behind_link().await;
    shop.send_jobs("job", 1).await;
    let _frozen = spawn(frozen.worker(QUEUE, taking(5, &calls)).jobs(2));
    shop.expect(DONE, 1, seconds(1)).await;
    link.hold();
    let _healthy = spawn(shop.replica().await.worker(QUEUE, taking(0, &calls)).jobs(2));
    shop.expect(JOBS, 0, seconds(40)).await;
    // The frozen replica's commit arrives now.
    link.restore();
    sleep(seconds(10)).await;
    assert_eq!((calls.attempts(), shop.count("Done").await), (vec![1, 2], 1));
}

#[tokio::test(start_paused = true)]
async fn a_lost_response_neither_repeats_a_job_nor_leaves_it_waiting_for_its_lease() {
    for (request, loss) in ["is_committed", "ssb_before_changes"]
        .into_iter()
        .flat_map(|it| [(it, Loss::Request), (it, Loss::Answer)])
    {
        let shop = shop().await;
        let (broker, link) = shop.replica_behind_link().await;
        shop.send_jobs("job", 20).await;
        link.cut_at(request, loss);
        let _worker = spawn(broker.worker(QUEUE, store).jobs(4));
        sleep(seconds(5)).await;
        let once = shop.count("(SELECT DISTINCT body FROM Done) AS it").await;
        assert_eq!((shop.count(JOBS).await, shop.count(DONE).await, once), (0, 20, 20), "{request} {loss:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_job_that_kills_its_process_is_dead_lettered_and_its_neighbours_are_not() {
    let shop = shop().await;
    shop.admin.sender("web", "orders").send("DEFAULT", "killer").await.unwrap();
    shop.send_jobs("neighbour", 7).await;
    let mut crashes = 0;
    while shop.count(JOBS).await + shop.count("Orders").await > 0 {
        let ((broker, link), (kill, mut killed)) =
            (shop.replica_behind_link().await, mpsc::unbounded_channel());
        let handler = with_state(kill, async |delivery: Delivery, kill: mpsc::UnboundedSender<()>| {
            if text(&delivery) == "killer" {
                sleep(seconds(1)).await;
                kill.send(()).unwrap();
            }
            sleep(seconds(2)).await;
            store(delivery).await
        });
        let mut worker = spawn(broker.worker(QUEUE, handler).drain_then_exit(seconds(1)).jobs(8));
        tokio::select! {
            Some(()) = killed.recv() => crashes += 1,
            ended = &mut worker => assert_eq!(ended.unwrap().unwrap(), StopReason::Idle),
        }
        link.cut();
    }
    assert_eq!((crashes, shop.count(DONE).await, shop.count(DEAD).await), (5, 7, 1));
    assert_eq!(shop.letters().await[0].0, "interrupted");
}

#[tokio::test(start_paused = true)]
async fn jobs_that_lost_leases_take_their_turn_among_many_due_jobs() {
    let (shop, calls) = (shop().await, Calls::default());
    shop.send_jobs("job", 300).await;
    let fails = |_: Delivery| async { Err("not yet".into()) };
    let failed = format!("{JOBS} WHERE attempts > 0");
    shop.admin.worker(QUEUE, fails).jobs(4).run_until(shop.expect(&failed, 300, HOUR)).await.unwrap();
    shop.run(
        "UPDATE ssbroker.work_items SET due = DATEADD(second, id - 1000, SYSUTCDATETIME()), \
         lost_leases = CASE WHEN id IN (150, 151, 300) THEN 2 ELSE 0 END",
    )
    .await;
    let sql = "SELECT CAST(message_body AS varchar(20)) FROM ssbroker.work_items WHERE id = 150";
    let suspect: String = shop.admin.execute(sql, &[]).await.unwrap().first_row().unwrap().get(0).unwrap();
    // The handler takes no time, because a prefetched job that waits too long is released and loses its place.
    drain(shop.admin.worker(QUEUE, taking(0, &calls)).jobs(4)).await;
    let position = calls.all().iter().position(|(_, body, _)| *body == suspect).unwrap();
    // One request takes at most the four jobs that can start and 64 in advance.
    assert!(position.abs_diff(149) <= 68, "the 150th job started at position {position}");
    assert_eq!((calls.all().len(), shop.count(DONE).await, shop.count(JOBS).await), (300, 300, 0));
}

#[tokio::test(start_paused = true)]
async fn no_transaction_stays_open_once_the_jobs_are_done() {
    let shop = shop().await;
    let _worker = spawn(shop.replica().await.worker(QUEUE, store).jobs(4));
    shop.send_jobs("job", 40).await;
    shop.expect(DONE, 40, seconds(1)).await;
    shop.expect(
        "sys.dm_exec_sessions WHERE open_transaction_count > 0 AND status = 'sleeping'",
        0,
        seconds(1),
    )
    .await;
    drain(shop.admin.worker(QUEUE, store).jobs(1)).await;
}

#[tokio::test(start_paused = true)]
async fn a_long_job_keeps_its_lease_when_no_login_succeeds_any_more() {
    let shop = shop().await;
    let calls = Calls::default();
    let app = shop.log_in("ALTER ROLE db_owner ADD MEMBER app").await;
    let _worker = spawn(app.worker(QUEUE, taking(100, &calls)).jobs(2));
    shop.send_jobs("long", 1).await;
    shop.expect(DONE, 1, seconds(1)).await;
    shop.run("ALTER LOGIN app WITH PASSWORD = 'Another-5678'").await;
    shop.expect(JOBS, 0, seconds(101)).await;
    assert_eq!(calls.attempts(), [1]);
}

#[tokio::test(start_paused = true)]
async fn a_long_job_keeps_its_lease_without_a_login_or_a_pooled_connection() {
    let shop = shop().await;
    let calls = Calls::default();
    let app = shop.log_in("ALTER ROLE db_owner ADD MEMBER app").await;
    let _worker = spawn(app.worker(QUEUE, taking(100, &calls)).jobs(2));
    shop.send_jobs("long", 1).await;
    shop.expect(DONE, 1, seconds(1)).await;
    shop.run("ALTER LOGIN app WITH PASSWORD = 'Another-5678'").await;

    // Each abandoned call closes a connection of the pool, until one fails to log in.
    while tokio::time::timeout(seconds(2), app.batch("WAITFOR DELAY '00:00:05'")).await.is_err() {}
    shop.expect(JOBS, 0, seconds(101)).await;
    assert_eq!(calls.attempts(), [1]);
}
