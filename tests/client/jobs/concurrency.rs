//! A job waits for nothing but a free handler.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};
use std::time::Duration;

use ssbroker::client::{ErrorKind, PoolOptions, Table, UnknownType};
use ssbroker::{Broker, Delivery, HandlerError, with_state};
use tokio::time::sleep;

use super::{
    Calls, DEAD, DONE, HOUR, JOBS, QUEUE, Shop, drain, seconds, shop, shop_on_any_server, spawn, store, text,
};

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn jobs_that_fail_wait_or_hang_hold_up_no_other() {
    for (trouble, count) in [("fails", 200), ("waits", 32), ("hangs", 4)] {
        let shop = shop_on_any_server().await;
        let handler = async |delivery: Delivery| match text(&delivery).split(' ').next() {
            Some("fails") => Err("it is bad".into()),
            Some("waits") => Err(HandlerError::retry_after(HOUR, "later")),
            Some("hangs") => std::future::pending().await,
            _ => store(delivery).await,
        };
        let _worker = spawn(shop.replica().await.worker(QUEUE, handler).jobs(8));
        shop.send_jobs(trouble, count).await;
        shop.send_jobs("good", 200).await;
        shop.expect(DONE, 200, seconds(2)).await;
        shop.expect(JOBS, count as i32, seconds(1)).await;
        assert_eq!(shop.count(DEAD).await, 0);
    }
}

#[tokio::test(start_paused = true)]
async fn the_jobs_of_one_dialog_use_every_handler_and_no_more() {
    let shop = shop().await;
    let sender = shop.admin.sender("web", "orders").key("one");
    sender.send_all((0..200).map(|number| ("DEFAULT", number.to_string()))).await.unwrap();
    let counts = Arc::new([const { AtomicUsize::new(0) }; 2]);
    let handler =
        with_state(Arc::clone(&counts), async |delivery: Delivery, counts: Arc<[AtomicUsize; 2]>| {
            counts[1].fetch_max(counts[0].fetch_add(1, SeqCst) + 1, SeqCst);
            sleep(seconds(1)).await;
            counts[0].fetch_sub(1, SeqCst);
            store(delivery).await
        });
    let _worker = spawn(shop.admin.worker(QUEUE, handler).jobs(50));
    shop.expect(DONE, 200, seconds(5)).await;
    assert_eq!(counts[1].load(SeqCst), 50);
}

#[tokio::test(start_paused = true)]
async fn the_backlog_of_slow_jobs_stays_in_the_queue_for_other_replicas() {
    let shop = shop().await;
    shop.send_jobs("slow", 100).await;
    let hang = async |_: Delivery| std::future::pending().await;
    let _busy = spawn(shop.replica().await.worker(QUEUE, hang).jobs(4));
    sleep(seconds(120)).await;
    assert_eq!((shop.count(JOBS).await, shop.count("Orders").await), (4, 96));
    let _free = spawn(shop.replica().await.worker(QUEUE, store).jobs(4));
    shop.expect(DONE, 96, seconds(2)).await;
}

#[tokio::test(start_paused = true)]
async fn prefetched_jobs_that_do_not_start_go_to_another_replica() {
    let shop = shop().await;
    let sender = shop.admin.sender("web", "orders").key("one");
    sender.send_all((0..60).map(|number| ("DEFAULT", number.to_string()))).await.unwrap();
    let slows_down = async |delivery: Delivery| match text(&delivery).as_str() {
        "20" => std::future::pending().await,
        _ => store(delivery).await,
    };
    let _first = spawn(shop.replica().await.worker(QUEUE, slows_down).jobs(1));
    sleep(Duration::from_millis(500)).await;
    assert!(shop.count(JOBS).await > 1, "it has taken some in advance");
    let _second = spawn(shop.replica().await.worker(QUEUE, store).jobs(1));
    shop.expect(DONE, 59, seconds(3)).await;
}

#[tokio::test(start_paused = true)]
async fn waiting_for_a_connection_costs_no_attempt() {
    let (shop, calls) = (shop().await, Calls::default());
    shop.send_jobs("job", 6).await;
    let one_connection = shop.server.emulator.connection_string("Shop") + ";Max Pool Size=1";
    let handler = with_state(calls.clone(), async |delivery: Delivery, calls: Calls| {
        calls.note(&delivery);
        delivery.execute("SELECT 1", &[]).await?;
        sleep(seconds(100)).await;
        store(delivery).await
    });
    drain(Broker::connect(&one_connection).await.unwrap().worker(QUEUE, handler).jobs(6)).await;
    assert_eq!((calls.attempts(), shop.count(DONE).await), (vec![1; 6], 6));
}

#[tokio::test(start_paused = true)]
async fn routes_pauses_health_and_statistics_work_as_for_an_ordered_worker() {
    let shop = shop().await;
    let worker = shop.admin.worker(QUEUE, UnknownType::Refuse).on("DEFAULT", store).unwrap().jobs(4);
    let handle = worker.handle();
    assert!(!handle.health().can_receive());
    let running = spawn(worker);
    shop.send_jobs("first", 10).await;
    shop.expect(DONE, 10, seconds(1)).await;
    assert!(handle.health().is_ready());

    handle.pause();
    sleep(seconds(1)).await;
    shop.send_jobs("second", 10).await;
    sleep(seconds(10)).await;
    assert_eq!((shop.count(DONE).await, shop.count("Orders").await), (10, 10));
    shop.run("ALTER QUEUE Orders WITH STATUS = OFF").await;
    handle.resume();
    sleep(seconds(10)).await;
    assert!(handle.health().is_queue_disabled);
    shop.run("ALTER QUEUE Orders WITH STATUS = ON").await;
    shop.expect(DONE, 20, seconds(60)).await;
    assert!(handle.health().is_ready());
    handle.stop();
    running.await.unwrap().unwrap();
    assert_eq!((handle.stats().messages, handle.stats().calls, handle.stats().failures), (20, 20, 0));
}

#[tokio::test(start_paused = true)]
async fn a_missing_table_and_contradicting_settings_are_errors_at_the_start() {
    let shop = Shop::on_any_server(&[Table::DeadLetters]).await;
    let worker = || shop.admin.worker(QUEUE, store).jobs(4);
    let error = worker().run_forever().await.unwrap_err();
    assert!(
        error.kind() == ErrorKind::ObjectMissing && error.to_string().contains("setup print tables"),
        "{error}"
    );
    let pool = shop.admin.dialog_pool(PoolOptions::default()).unwrap();
    for worker in [worker().max_messages(5), worker().repairs(&pool), worker().jobs(10_001)] {
        assert_eq!(worker.run_forever().await.unwrap_err().kind(), ErrorKind::Config);
    }
    shop.admin.ensure_tables(&[Table::WorkItems]).await.unwrap().into_result().unwrap();
    let error = shop.admin.worker("dbo.Missing", store).jobs(4).run_forever().await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::ObjectMissing, "{error}");
}

#[tokio::test(start_paused = true)]
async fn the_consumer_role_is_enough() {
    let shop =
        Shop::on_any_server(&[Table::WorkItems, Table::DeadLetters, Table::Retries, Table::SendProcedure])
            .await;
    shop.create_roles().await;
    let grants = "ALTER ROLE ssbroker_consumer ADD MEMBER app; GRANT RECEIVE ON Orders TO app; GRANT INSERT ON Done TO app;
        ALTER AUTHORIZATION ON SERVICE::orders TO app";
    let app = shop.log_in(grants).await;
    shop.run("EXEC ssbroker.send N'web', N'orders', N'good'; EXEC ssbroker.send N'web', N'orders', N'bad'")
        .await;
    let handler = async |delivery: Delivery| match text(&delivery).as_str() {
        "bad" => Err(HandlerError::refuse("it is bad")),
        _ => delivery.end().await.and(store(delivery).await),
    };
    let _worker = spawn(app.worker(QUEUE, handler).jobs(4));
    shop.expect(DONE, 1, seconds(5)).await;
    shop.expect(DEAD, 1, seconds(5)).await;
    shop.expect(JOBS, 0, seconds(1)).await;
}
