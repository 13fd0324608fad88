//! A handler starts on a clean session, as a job and in order.

use ssbroker::client::Worker;
use ssbroker::{Broker, Delivery, Handler, HandlerResult};

use super::{DONE, QUEUE, Shop, drain, seconds, shop, shop_on_any_server, spawn, text};
use crate::support::Backend;

const PROCEDURE: &str =
    "CREATE PROCEDURE dbo.enter_tenant AS EXEC sp_set_session_context N'tenant', 7, @read_only = 1";
const STORE_STATE: &str = "INSERT INTO dbo.Done (body) SELECT CASE WHEN SESSION_CONTEXT(N'tenant') IS NULL AND \
                           ISNULL(DATALENGTH(CONTEXT_INFO()), 0) = 0 THEN N'clean' ELSE N'used' END";

/// Stores the state that it finds, and then leaves some. Every fifth message fails once after that.
async fn leave_state(delivery: Delivery) -> HandlerResult {
    let number: usize = text(&delivery).trim_start_matches("job ").parse()?;
    delivery.execute(STORE_STATE, &[]).await?;
    let ways = [
        "EXEC sp_set_session_context N'tenant', 7",
        "EXEC dbo.enter_tenant",
        "dbo.enter_tenant",
        "SET CONTEXT_INFO 0x07",
    ];
    delivery.execute(ways[number % ways.len()], &[]).await?;
    // The state lasts until the handler has finished.
    let kept = delivery.execute("SELECT 1 WHERE SESSION_CONTEXT(N'tenant') IS NOT NULL", &[]).await?;
    assert_eq!(kept.first_row().is_some(), number % ways.len() < 3);
    if number.is_multiple_of(5) && delivery.attempt() == 1 { Err("not yet".into()) } else { Ok(()) }
}

fn in_mode<H: Handler>(worker: Worker<H>, mode: &str) -> Worker<H> {
    match mode {
        "jobs" => worker.jobs(2),
        "shared transactions" => worker.max_messages(20),
        _ => worker,
    }
}

#[tokio::test(start_paused = true)]
async fn no_handler_sees_the_session_state_of_an_earlier_one() {
    for (mode, is_direct) in
        ["jobs", "ordered", "shared transactions"].into_iter().flat_map(|it| [(it, true), (it, false)])
    {
        let shop = shop_on_any_server().await;
        shop.run(PROCEDURE).await;
        let messages = (0..40).map(|number| ("DEFAULT", format!("job {number}")));
        shop.admin.sender("web", "orders").key("one").send_all(messages).await.unwrap();
        let connection = format!("{};Direct Requests={is_direct}", shop.server.connection_string());
        drain(in_mode(Broker::connect(&connection).await.unwrap().worker(QUEUE, leave_state), mode)).await;
        assert_eq!(shop.texts("SELECT body FROM Done").await, ["clean"; 40], "{mode}, direct: {is_direct}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_session_lock_of_a_handler_is_released_while_the_worker_is_idle() {
    for mode in ["jobs", "ordered"] {
        let shop = shop_on_any_server().await;
        let handler = async |delivery: Delivery| {
            delivery.execute("EXEC sp_getapplock N'report', N'Exclusive', N'Session'", &[]).await?;
            super::store(delivery).await
        };
        let _worker = spawn(in_mode(shop.replica().await.worker(QUEUE, handler), mode));
        shop.send_jobs("job", 1).await;
        shop.expect(DONE, 1, seconds(1)).await;
        let is_free =
            "(SELECT 1 AS n WHERE APPLOCK_TEST(N'public', N'report', N'Exclusive', N'Session') = 1) AS it";
        shop.expect(is_free, 1, seconds(1)).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_reset_needs_no_request_and_no_connection() {
    async fn cost(shop: &Shop, mode: &str, statement: &'static str) -> (u64, usize) {
        shop.send_jobs("job", 100).await;
        let (broker, link) = shop.replica_behind_link().await;
        link.record();
        let handler =
            move |delivery: Delivery| async move { delivery.execute(statement, &[]).await.map(drop) };
        drain(in_mode(broker.worker(QUEUE, handler), mode)).await;
        let last = link.take_recording().iter().map(|it| it.connection).max().unwrap();
        (broker.requests_sent(), last as usize)
    }
    for mode in ["jobs", "ordered"] {
        let shop = shop().await;
        shop.run(PROCEDURE).await;
        let (plain, reset) =
            (cost(&shop, mode, "SELECT 1").await, cost(&shop, mode, "EXEC dbo.enter_tenant").await);
        assert!(reset.0 <= plain.0 + 10 && reset.1 <= plain.1 + 1, "{mode}: {reset:?} against {plain:?}");
    }
}
