//! BEGIN travels with a transaction's first statement, and its deferred statements travel with the commit.

use std::time::Duration;

use ssbroker::client::server_codes;
use ssbroker::{Broker, ErrorKind, Result, Sender};
use ssbroker_emulator::{Fault, Trigger};

use super::{INSERT, fail_dialogs, number, orders, place, pools, queued, received, shop, stored};

const ADD: &str = "INSERT INTO dbo.Counted VALUES (@P1)";
const COUNTED: &str = "CREATE TABLE dbo.Counted (item nvarchar(max))";

async fn place_deferred(broker: &Broker, senders: &[Sender], item: &str) -> Result<()> {
    let mut tx = broker.begin().await?;
    tx.execute_deferred(INSERT, &[item.into()]).await?;
    for sender in senders {
        tx.send(sender, "order", item).await?;
    }
    tx.commit().await
}

async fn requests_of(broker: &Broker, work: impl Future<Output = Result<()>>) -> u64 {
    let before = broker.requests_sent();
    work.await.unwrap();
    broker.requests_sent() - before
}

#[tokio::test(start_paused = true)]
async fn a_transaction_takes_two_requests_and_a_deferred_one_takes_one() {
    let shop = shop().await;
    let sender = orders(&shop).key(1);
    place(&shop, &sender, "first").await.unwrap();

    assert_eq!(requests_of(&shop, place(&shop, &sender, "at once")).await, 2);
    assert_eq!(requests_of(&shop, place_deferred(&shop, std::slice::from_ref(&sender), "deferred")).await, 1);
    assert_eq!(requests_of(&shop, place_deferred(&shop, &[], "no message")).await, 1);
    let only_sends = shop.transact(async |tx| tx.send(&sender, "order", "no row").await);
    assert_eq!(requests_of(&shop, only_sends).await, 1);
    assert_eq!(requests_of(&shop, shop.transact(async |_| Ok(()))).await, 0);

    assert_eq!(stored(&shop).await, ["at once", "deferred", "first", "no message"]);
    assert_eq!(queued(&shop, "Incoming").await, ["first", "at once", "deferred", "no row"]);
}

#[tokio::test(start_paused = true)]
async fn new_slots_separate_dialogs_and_delays_travel_with_the_commit() {
    let shop = shop().await;
    let senders = |key: u32| {
        let shipping = shop.sender("web", "shipping").contract("plain");
        let later = orders(&shop).delay(Duration::from_secs(3600));
        [orders(&shop).key(key), shipping.dialog_per_message(), later, orders(&shop).key(key + 100)]
    };
    place_deferred(&shop, &senders(0), "0").await.unwrap();

    for key in 1..5 {
        assert_eq!(requests_of(&shop, place_deferred(&shop, &senders(key), &key.to_string())).await, 1);
    }
    assert_eq!(queued(&shop, "Incoming").await.len(), 10);
    assert_eq!(queued(&shop, "Shipping").await, ["0", "1", "2", "3", "4"]);
    assert_eq!(number(&shop, "SELECT COUNT(DISTINCT conversation_handle) FROM Shipping").await, 5);
    assert_eq!(number(&shop, "SELECT COUNT(*) FROM ssbroker.delayed_messages").await, 5);
}

#[tokio::test(start_paused = true)]
async fn a_commit_that_waits_for_a_dialog_stores_and_sends_its_other_messages_once() {
    let shop = shop().await;
    let separate = shop.sender("web", "shipping").contract("plain").dialog_per_message();
    let senders = [orders(&shop).key(1), separate, orders(&shop).delay(Duration::from_secs(3600))];
    place_deferred(&shop, &senders, "first").await.unwrap();

    let lock = "DECLARE @h uniqueidentifier = (
            SELECT conversation_handle FROM sys.conversation_endpoints WHERE is_initiator = 1 AND far_service = 'orders');
        BEGIN CONVERSATION TIMER (@h) TIMEOUT = 1000;";
    let mut holder = shop.begin().await.unwrap();
    holder.execute(lock, &[]).await.unwrap();
    let release = async {
        tokio::time::sleep(Duration::from_secs(1)).await;
        holder.rollback().await
    };
    tokio::try_join!(place_deferred(&shop, &senders, "second"), release).unwrap();

    assert_eq!(stored(&shop).await, ["first", "second"]);
    assert_eq!(queued(&shop, "Incoming").await, ["first", "second"]);
    assert_eq!(queued(&shop, "Shipping").await, ["first", "second"]);
    assert_eq!(number(&shop, "SELECT COUNT(*) FROM ssbroker.delayed_messages").await, 2);
}

#[tokio::test(start_paused = true)]
async fn a_failing_statement_or_delay_commits_nothing() {
    let shop = shop().await;
    let sender = orders(&shop).key(1);
    place(&shop, &sender, "teapot").await.unwrap();

    let mut tx = shop.begin().await.unwrap();
    tx.execute_deferred(INSERT, &["cup".into()]).await.unwrap();
    tx.send(&sender, "order", "cup").await.unwrap();
    tx.execute_deferred(INSERT, &["teapot".into()]).await.unwrap();
    let error = tx.commit().await.unwrap_err();
    assert_eq!(error.server_number(), Some(2627));
    assert!(error.to_string().starts_with("running deferred statement 2"), "{error}");

    let mut tx = shop.begin().await.unwrap();
    tx.execute_deferred(INSERT, &["teapot".into()]).await.unwrap();
    assert_eq!(tx.execute(INSERT, &["cup".into()]).await.unwrap_err().server_number(), Some(2627));
    assert_eq!(tx.commit().await.unwrap_err().kind(), ErrorKind::TransactionDoomed);

    shop.batch("ALTER TABLE ssbroker.delayed_messages ADD CHECK (message_type_name <> N'order')")
        .await
        .unwrap();
    let senders = [sender.clone(), sender.delay(Duration::from_secs(60))];
    let error = place_deferred(&shop, &senders, "cup").await.unwrap_err();
    assert!(error.to_string().starts_with("storing a message in ssbroker.delayed_messages"), "{error}");

    assert_eq!(stored(&shop).await, ["teapot"]);
    assert_eq!(queued(&shop, "Incoming").await, ["teapot"]);
}

#[tokio::test(start_paused = true)]
async fn a_commit_that_needs_several_requests_runs_no_statement_twice() {
    let shop = shop().await;
    shop.batch(COUNTED).await.unwrap();
    for pool in pools(&shop) {
        let sender = pool.sender("web", "orders").contract("checked").key("k");
        for _ in 0..2 {
            let mut tx = shop.begin().await.unwrap();
            tx.execute_deferred(ADD, &["x".into()]).await.unwrap();
            tx.send(&sender, "order", "x").await.unwrap();
            tx.commit().await.unwrap();
            fail_dialogs(&shop).await;
        }
    }
    assert_eq!(number(&shop, "SELECT COUNT(*) FROM dbo.Counted").await, 4);
    assert_eq!(received(&shop, "Incoming", 4).await.len(), 4);
}

#[tokio::test(start_paused = true)]
async fn what_waits_is_limited_in_parameters_and_bytes() {
    let shop = shop().await;
    shop.batch(COUNTED).await.unwrap();
    let large = "x".repeat(5 << 20);

    // Each small statement needs three of a request's 2,000 parameters.
    for (item, statements, requests) in [("small", 666, 0), ("small", 667, 1), (large.as_str(), 2, 1)] {
        let mut tx = shop.begin().await.unwrap();
        let defer = async {
            for _ in 0..statements {
                tx.execute_deferred(ADD, &[item.into()]).await?;
            }
            Ok(())
        };
        assert_eq!(requests_of(&shop, defer).await, requests, "{statements}");
        tx.commit().await.unwrap();
    }
    assert_eq!(number(&shop, "SELECT COUNT(*) FROM dbo.Counted").await, 666 + 667 + 2);
}

#[tokio::test(start_paused = true)]
async fn the_first_statement_returns_what_a_later_one_does() {
    let shop = shop().await;
    shop.batch(COUNTED).await.unwrap();
    for sql in [
        "INSERT INTO dbo.Counted VALUES (@P1), (@P1)",
        "UPDATE dbo.Counted SET item = @P1 WHERE 1 = 0; SELECT @@TRANCOUNT, @@OPTIONS & 2",
        "SET NOCOUNT ON; INSERT INTO dbo.Counted VALUES (@P1); SELECT 1",
        "INSERT INTO dbo.Orders (item) VALUES (@P1), (@P1)",
        "SELECT no_such_column FROM dbo.Counted",
    ] {
        let mut tx = shop.begin().await.unwrap();
        let first = tx.execute(sql, &["x".into()]).await.map_err(|error| error.server_number());
        let later = tx.execute(sql, &["x".into()]).await.map_err(|error| error.server_number());
        assert_eq!(first, later, "{sql}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_stray_commit_in_the_first_request_is_noticed_and_not_retryable() {
    let shop = shop().await;
    for (item, defers) in [("cup", false), ("lid", true)] {
        let sql = format!("{INSERT}; COMMIT; BEGIN TRANSACTION");
        let mut tx = shop.begin().await.unwrap();
        tx.send(&orders(&shop), "order", item).await.unwrap();
        let error = if defers {
            tx.execute_deferred(sql, &[item.into()]).await.unwrap();
            tx.commit().await.unwrap_err()
        } else {
            tx.execute(sql, &[item.into()]).await.unwrap_err()
        };
        assert!(error.to_string().contains("has committed") && !error.is_retryable(), "{error}");
    }
    assert_eq!(queued(&shop, "Incoming").await, [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn only_a_silent_loss_without_a_commit_repeats_the_first_request() {
    let shop = shop().await;
    shop.batch(COUNTED).await.unwrap();
    let faults = shop.emulator().faults();
    let adding = || Trigger::statement().containing("dbo.Counted");

    faults.plan(adding(), Fault::CutAfter);
    let mut tx = shop.begin().await.unwrap();
    tx.execute(ADD, &["repeated".into()]).await.unwrap();
    tx.commit().await.unwrap();

    faults.plan(adding(), Fault::CutAfter);
    let mut tx = shop.begin().await.unwrap();
    let error = tx.execute(format!("{ADD}; IF 1 = 0 COMMIT"), &["own commit".into()]).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::ConnectionLost);

    faults.plan(adding(), Fault::error(server_codes::SESSION_KILLED.cast_signed()));
    let mut tx = shop.begin().await.unwrap();
    let error = tx.execute(ADD, &["killed".into()]).await.unwrap_err();
    assert_eq!(error.server_number(), Some(server_codes::SESSION_KILLED));

    faults.plan(Trigger::commit(), Fault::CutAfter);
    let mut tx = shop.begin().await.unwrap();
    tx.execute_deferred(ADD, &["unknown".into()]).await.unwrap();
    assert_eq!(tx.commit().await.unwrap_err().kind(), ErrorKind::CommitUnknown);

    let items = shop.execute("SELECT item FROM dbo.Counted ORDER BY item", &[]).await.unwrap();
    assert_eq!(items.deserialize::<String>().unwrap(), ["repeated", "unknown"]);
}
