//! Jobs commit through `ssbroker.finish_job`, and without it if it cannot be used.

use ssbroker::{Delivery, HandlerError, HandlerResult, with_state};
use tokio::time::sleep;

use super::roles::MEMBER;
use super::{Calls, DEAD, DONE, JOBS, QUEUE, STORE, Shop, drain, seconds, shop, spawn, store, text};
use crate::support::count_statements;

const HISTORY: &str = "ssbroker.finished_jobs WITH (NOLOCK)";
const KEEP_HISTORY: &str = "EXEC ssbroker.set_jobs N'Orders', @keep_seconds = 3600";
const CALL: &str = "EXEC [ssbroker].[finish_job]";
const MEMBERS_ONLY: &str = "CREATE FUNCTION dbo.members_only (@queue nvarchar(300))
    RETURNS TABLE WITH SCHEMABINDING AS RETURN SELECT 1 AS is_allowed WHERE USER_NAME() IN (N'app', N'dbo');";

async fn shop_with_roles() -> Shop {
    let shop = shop().await;
    shop.create_roles().await;
    shop
}

async fn defer(delivery: Delivery) -> HandlerResult {
    delivery.execute_deferred(STORE, &[text(&delivery).into()]).await
}

/// Works for two seconds, and then ends as its body says.
async fn work(delivery: Delivery, calls: Calls) -> HandlerResult {
    calls.note(&delivery);
    sleep(seconds(2)).await;
    match text(&delivery).as_str() {
        "defers 0" => defer(delivery).await,
        "fails 0" => Err(HandlerError::refuse("no such order")),
        _ => store(delivery).await,
    }
}

#[tokio::test(start_paused = true)]
async fn a_job_with_one_statement_costs_one_more() {
    let shop = shop_with_roles().await;
    let app = shop.log_in(MEMBER).await;
    shop.send_jobs("job", 400).await;
    let statements = || shop.server.emulator.work_counters("ssbroker").statements;
    let before = statements();

    drain(app.worker(QUEUE, defer).jobs(16)).await;
    let cost = statements() - before;
    assert!((800..1_100).contains(&cost), "{cost} statements for 400 jobs");
    assert_eq!((shop.count(DONE).await, shop.count(JOBS).await, shop.count(HISTORY).await), (400, 0, 0));
}

#[tokio::test(start_paused = true)]
async fn the_history_gets_neither_a_dead_letter_nor_the_end_of_a_dialog() {
    let shop = shop_with_roles().await;
    shop.run(KEEP_HISTORY).await;
    shop.send_jobs("fails", 1).await;
    shop.run(
        "DECLARE @h uniqueidentifier; BEGIN DIALOG @h FROM SERVICE web TO SERVICE 'orders' WITH ENCRYPTION = OFF;
        SEND ON CONVERSATION @h (N'stores 0'); END CONVERSATION @h;",
    )
    .await;

    drain(shop.admin.worker(QUEUE, with_state(Calls::default(), work)).jobs(4)).await;
    assert_eq!((shop.count(HISTORY).await, shop.count(DEAD).await, shop.count(JOBS).await), (1, 1, 0));
}

#[tokio::test(start_paused = true)]
async fn running_jobs_commit_once_if_the_procedure_becomes_unusable() {
    for change in [
        "DROP PROCEDURE ssbroker.finish_job",
        "DENY EXECUTE ON ssbroker.finish_job TO public",
        "DROP SECURITY POLICY ssbroker.work_items_by_queue;
        EXEC (N'CREATE SECURITY POLICY dbo.own ADD FILTER PREDICATE dbo.members_only(queue_name) ON ssbroker.work_items');",
    ] {
        let (shop, calls) = (shop_with_roles().await, Calls::default());
        shop.run(MEMBERS_ONLY).await;
        shop.run(KEEP_HISTORY).await;
        shop.send_jobs("stores", 1).await;
        shop.send_jobs("defers", 1).await;
        let app = shop.log_in(MEMBER).await;
        let procedure_calls = count_statements(&shop.server.emulator.faults(), CALL);
        let _worker = spawn(app.worker(QUEUE, with_state(calls.clone(), work)).jobs(4));
        calls.until(2).await;

        shop.run(change).await;
        shop.expect(&format!("{HISTORY} WHERE attempts = 1"), 2, seconds(5)).await;
        assert_eq!((calls.attempts(), shop.count(DONE).await), (vec![1, 1], 2), "{change}");
        assert!(procedure_calls.struck() > 0, "{change}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_job_that_has_lost_its_lease_commits_nothing() {
    let (shop, calls) = (shop_with_roles().await, Calls::default());
    shop.run(KEEP_HISTORY).await;
    shop.send_jobs("stores", 1).await;
    shop.send_jobs("defers", 1).await;
    let app = shop.log_in(MEMBER).await;
    let procedure_calls = count_statements(&shop.server.emulator.faults(), CALL);
    let _worker = spawn(app.worker(QUEUE, with_state(calls.clone(), work)).jobs(4));
    calls.until(2).await;

    shop.run("UPDATE ssbroker.work_items SET lease = NEWID()").await;
    sleep(seconds(5)).await;
    assert_eq!(procedure_calls.struck(), 2);
    assert_eq!((shop.count(DONE).await, shop.count(HISTORY).await, shop.count(JOBS).await), (0, 0, 2));
}
