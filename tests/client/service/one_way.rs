//! What a service needs of a `Sender` and a `Broker`: delays, requests, flushing, closing and statements.

use std::time::Duration;

use ssbroker::client::sending::PoolOptions;
use ssbroker::testing::Decision;
use ssbroker::{Body, Delivery, ErrorKind, Executor, Result, Sender, with_json_and_state};
use ssbroker_emulator::{Fault, Trigger};

use super::{INSERT, fail_dialogs, number, orders, pools, queued, shipments, shop, stored};

const MINUTE: Duration = Duration::from_secs(60);

#[tokio::test(start_paused = true)]
async fn a_delayed_message_is_stored_with_its_transaction_and_sent_when_it_is_due() {
    let shop = shop().await;
    let later = orders(&shop).delay(MINUTE).key("k");
    let outcomes = later.send_all([("order", "plain"), ("oder", "unknown type")]).await.unwrap();
    assert!(outcomes[0].is_sent() && !outcomes[1].is_sent());
    for commits in [false, true] {
        let mut tx = shop.begin().await.unwrap();
        tx.send(&later, "order", "transaction").await.unwrap();
        tx.send(&later.delay(Duration::ZERO), "order", "now").await.unwrap();
        if commits { tx.commit().await } else { tx.rollback().await }.unwrap();
    }
    let state = later.clone();
    let handler = ssbroker::with_state(state, async |delivery: Delivery, later: Sender| {
        delivery.send_to(&later, "order", "handler").await
    });
    assert_eq!(shop.handle(handler, "shipping", "order", "").await.unwrap().decision, Decision::Done);
    assert_eq!(later.pool().send_due().await.unwrap().sent, 0);
    assert_eq!(queued(&shop, "Incoming").await, ["now"]);
    tokio::time::sleep(MINUTE + Duration::from_secs(1)).await;
    assert_eq!(queued(&shop, "Incoming").await, ["now", "plain", "transaction", "handler"]);
}

#[tokio::test(start_paused = true)]
async fn the_senders_of_every_pool_make_requests_through_the_brokers_reader() {
    let shop = shop().await;
    let echo = async |delivery: Delivery| delivery.reply("reply", delivery.message().body.clone()).await;
    let asking = async {
        for pool in pools(&shop) {
            let reply =
                pool.sender("web", "orders").contract("plain").request("order", "teapot").await.unwrap();
            assert_eq!(reply.body, Body::utf8("teapot"));
        }
    };
    shop.worker("Incoming", echo).run_until(asking).await.unwrap();
    let groups =
        "SELECT COUNT(DISTINCT conversation_group_id) FROM sys.conversation_endpoints WHERE is_initiator = 1";
    assert!(number(&shop, groups).await <= 1);
    for sender in [orders(&shop).key(1), orders(&shop).delay(MINUTE)] {
        assert_eq!(sender.request("order", "teapot").await.unwrap_err().kind(), ErrorKind::Config);
    }
}

#[tokio::test(start_paused = true)]
async fn flush_reports_pending_messages_and_leaves_the_dialogs_open() {
    let shop = shop().await;
    let retiring = PoolOptions::default().try_end_of_stream("end").unwrap();
    for (index, options) in [PoolOptions::default(), retiring].into_iter().enumerate() {
        let sender = shop.dialog_pool(options).unwrap().sender("web", "orders").contract("checked").key(1);
        shop.batch("ALTER QUEUE Incoming WITH STATUS = OFF").await.unwrap();
        sender.send_all([("order", "a"), ("order", "b")]).await.unwrap();
        let error = sender.flush().await.unwrap_err();
        assert!(error.kind() == ErrorKind::Transient && error.to_string().contains("2 messages"), "{error}");
        shop.batch("ALTER QUEUE Incoming WITH STATUS = ON").await.unwrap();
        sender.flush().await.unwrap();
        sender.send("order", "c").await.unwrap();
        assert_eq!(
            number(&shop, "SELECT COUNT(DISTINCT conversation_handle) FROM Incoming").await,
            index as i64 + 1
        );
    }
}

#[tokio::test(start_paused = true)]
async fn closing_a_broker_repairs_its_dialogs_and_ends_its_connections_and_calls() {
    let shop = shop().await;
    let closing = format!("{};Application Name=closing", shop.connection_string());
    let broker = ssbroker::Broker::connect(&closing).await.unwrap();
    shop.batch("ALTER QUEUE Incoming WITH STATUS = OFF").await.unwrap();
    super::place(&broker, &orders(&broker), "pending").await.unwrap();
    fail_dialogs(&shop).await;
    shop.batch("ALTER QUEUE Incoming WITH STATUS = ON").await.unwrap();
    let waiting = shipments(&broker).request("order", "unanswered").post().await.unwrap();

    broker.clone().close().await.unwrap();
    assert_eq!(queued(&shop, "Incoming").await, ["pending"]);
    assert_eq!(waiting.reply().await.unwrap_err().kind(), ErrorKind::Closed);
    assert_eq!(orders(&broker).send("order", "late").await.unwrap_err().kind(), ErrorKind::Closed);
    assert_eq!(broker.begin().await.unwrap_err().kind(), ErrorKind::Closed);
    broker.close().await.unwrap();
    let sessions = "SELECT COUNT(*) FROM sys.dm_exec_sessions WHERE program_name = N'closing'";
    crate::support::until_number(&shop, sessions, |count| count == 0).await;
}

#[tokio::test(start_paused = true)]
async fn one_function_runs_its_statement_on_a_broker_a_transaction_and_a_delivery() {
    async fn store(database: &mut impl Executor, item: &str) -> Result<()> {
        database.execute(INSERT, &[item.into()]).await.map(drop)
    }
    let shop = shop().await;
    store(&mut shop.broker(), "broker").await.unwrap();
    let mut tx = shop.begin().await.unwrap();
    store(&mut tx, "rolled back").await.unwrap();
    tx.rollback().await.unwrap();
    for item in ["\"kept\"", "\"failed\""] {
        let handler = with_json_and_state(
            "handler",
            async |mut delivery: Delivery, item: String, prefix: &'static str| {
                store(&mut delivery, &format!("{prefix} {item}")).await?;
                ssbroker::HandlerResult::from(if item == "kept" { Ok(()) } else { Err("no".into()) })
            },
        );
        shop.handle(handler, "orders", "order", item).await.unwrap();
    }
    assert_eq!(stored(&shop).await, ["broker", "handler kept"]);
}

#[tokio::test(start_paused = true)]
async fn closing_a_broker_while_it_commits_a_reply_does_not_lose_that_reply() {
    let shop = shop().await;
    let web =
        ssbroker::Broker::with_options(shop.options().clone().with_application_name("web")).await.unwrap();
    let sender = orders(&web);
    let close = async {
        crate::support::until_number(&shop, "SELECT COUNT(*) FROM Incoming", |count| count == 1).await;
        tokio::time::sleep(Duration::from_millis(100)).await;
        let commit = Trigger::commit().of_application("web");
        let slow = shop.emulator().faults().plan(commit, Fault::DelayAnswer(Duration::from_secs(2)));
        let echo = async |delivery: Delivery| delivery.reply("reply", "yes").await;
        super::work(shop.worker("Incoming", echo), 1).await;
        crate::support::until("the commit of the reply", || slow.struck() == 1).await;
        web.close().await.unwrap();
    };
    let (reply, ()) = tokio::join!(sender.request("order", "teapot").into_future(), close);
    assert_eq!(reply.unwrap().body, Body::utf8("yes"));
}
