//! Changing between jobs, an ordered worker and a long worker, and upgrading the table.

use ssbroker::client::{Backoff, PoisonPolicy, RetrySchedule, Table};
use ssbroker::{Delivery, HandlerError};

use super::{DEAD, DONE, JOBS, QUEUE, Shop, drain, seconds, shop_on_any_server, spawn, store, text};
use crate::support::{TABLES_WITHOUT_PUMP, run_script};

async fn fail(_: Delivery) -> Result<(), HandlerError> {
    Err("a bug".into())
}

#[tokio::test(start_paused = true)]
async fn an_ordered_worker_works_off_the_jobs_that_are_left() {
    let shop = shop_on_any_server().await;
    shop.send_jobs("good", 20).await;
    shop.send_jobs("bad", 1).await;
    shop.admin.worker(QUEUE, fail).jobs(4).run_until(shop.expect(JOBS, 21, seconds(1))).await.unwrap();
    assert_eq!(shop.count(JOBS).await, 21);
    let handler = async |delivery: Delivery| {
        if text(&delivery) == "bad 0" { fail(delivery).await } else { store(delivery).await }
    };
    drain(shop.admin.worker(QUEUE, handler)).await;
    assert_eq!((shop.count(JOBS).await, shop.count(DONE).await, shop.count(DEAD).await), (0, 20, 1));
}

#[tokio::test(start_paused = true)]
async fn jobs_take_over_the_scheduled_retries_of_an_ordered_worker() {
    let shop = Shop::start(&TABLES_WITHOUT_PUMP).await;
    shop.send_jobs("job", 3).await;
    let policy =
        PoisonPolicy::default().with_retries(RetrySchedule::new(Backoff::new(seconds(60), seconds(60)), 5));
    shop.admin
        .worker(QUEUE, fail)
        .poison(policy)
        .run_until(shop.expect("ssbroker.retries", 3, seconds(5)))
        .await
        .unwrap();
    drain(shop.admin.worker(QUEUE, store).jobs(4)).await;
    assert_eq!((shop.count("ssbroker.retries").await, shop.count(DONE).await), (0, 3));
}

#[tokio::test(start_paused = true)]
async fn the_rows_of_a_long_worker_in_a_released_table_become_jobs_after_the_upgrade() {
    let shop = Shop::on_any_server(&[Table::DeadLetters]).await;
    shop.send_jobs("stored", 10).await;
    run_script(&shop.admin, include_str!("../../released/v0_1_0_ab172c2/written/sql/11-work-items.sql"))
        .await;
    assert!(shop.admin.verify_tables(&[Table::WorkItems]).await.unwrap().is_complete());
    // This is how the long worker of that release stored its items.
    shop.run(
        "INSERT INTO ssbroker.work_items (queue_name, stored, due, attempts, conversation_group_id, conversation_handle,
            message_sequence_number, service_name, service_contract_name, message_type_name, validation, priority, message_body)
        SELECT N'[dbo].[Orders]', SYSUTCDATETIME(), SYSUTCDATETIME(), 0, conversation_group_id, conversation_handle,
            message_sequence_number, service_name, service_contract_name, message_type_name, validation, priority, message_body
        FROM dbo.Orders;
        WHILE EXISTS (SELECT 1 FROM dbo.Orders) RECEIVE conversation_handle FROM dbo.Orders;",
    )
    .await;
    let error = shop.admin.worker(QUEUE, store).jobs(4).run_forever().await.unwrap_err();
    assert!(error.to_string().contains("setup upgrade"), "{error}");

    shop.admin.ensure_tables(&[Table::WorkItems]).await.unwrap().into_result().unwrap();
    drain(shop.admin.worker(QUEUE, store)).await;
    assert_eq!(shop.count(JOBS).await, 10, "an ordered worker leaves the rows of a long worker alone");
    let _jobs = spawn(shop.admin.worker(QUEUE, store).jobs(4));
    shop.expect(DONE, 10, seconds(2)).await;
}
