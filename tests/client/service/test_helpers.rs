//! `TestBroker` reports what a handler replied, sent and decided.

use std::time::Duration;

use ssbroker::client::{Backoff, HandlerError, PoisonPolicy, RetrySchedule, Topology};
use ssbroker::testing::{Decision, TestBroker};
use ssbroker::{Broker, Delivery, ErrorKind, HandlerResult, Sender, with_state};
use tokio::time::{Instant, sleep};

use super::{INSERT, number, orders, queued, shipments, shop, stored};

async fn act(delivery: Delivery, shipments: Sender) -> HandlerResult {
    let order = delivery.message().body.to_text()?;
    delivery.reply("reply", "one").await?;
    delivery.reply("reply", "two").await?;
    delivery.send_to(&shipments, "order", &order).await?;
    match order.as_str() {
        "end" => delivery.end().await,
        "error" => delivery.end_with_error(50, "sold out").await,
        "panic" => panic!("on purpose"),
        "careless" => shipments.send("order", "outside").await.map(|()| Err("failed".into()))?,
        _ => Ok(()),
    }
}

#[tokio::test(start_paused = true)]
async fn each_call_reports_only_its_own_effects_and_leaves_other_messages_alone() {
    let shop = shop().await;
    orders(&shop).send("order", "waiting").await.unwrap();
    let run =
        async |order| shop.handle(with_state(shipments(&shop), act), "orders", "order", order).await.unwrap();
    for (order, ended, code) in [("stay", false, None), ("end", true, None), ("error", true, Some(50))] {
        let handled = run(order).await;
        let replies: Vec<_> = handled.replies.iter().map(|reply| reply.body.as_bytes()).collect();
        let sent: Vec<_> =
            handled.sent.iter().map(|it| (&*it.service, &*it.message_type, it.body.as_bytes())).collect();
        assert_eq!((&handled.decision, replies), (&Decision::Done, vec![&b"one"[..], b"two"]));
        assert_eq!(sent, [("shipping", "order", order.as_bytes())]);
        assert_eq!((handled.ended, handled.error.map(|error| error.code)), (ended, code));
    }
    let panicked = run("panic").await;
    assert_eq!(panicked.decision, Decision::Retry("the handler panicked: on purpose".into()));
    assert!(panicked.replies.is_empty() && panicked.sent.is_empty());
    let careless = run("careless").await;
    assert_eq!(careless.sent.iter().map(|it| it.body.as_bytes()).collect::<Vec<_>>(), [b"outside"]);
    assert_eq!(queued(&shop, "Incoming").await, ["waiting"]);
}

#[tokio::test(start_paused = true)]
async fn a_message_to_a_service_elsewhere_is_reported_as_sent() {
    let shop = shop().await;
    shop.share_dialogs("elsewhere");
    let remote = shop.sender("orders", "elsewhere").contract("plain");
    let handled = shop.handle(with_state(remote, act), "orders", "order", "far").await.unwrap();
    assert_eq!(handled.sent.iter().map(|it| &*it.service).collect::<Vec<_>>(), ["elsewhere"]);
}

#[tokio::test(start_paused = true)]
async fn mistakes_in_a_test_are_errors_that_say_where() {
    let shop = shop().await;
    let nothing = |_: Delivery| async { Ok(()) };
    let cases = [
        ("oders", "order", ErrorKind::ObjectMissing),
        ("orders", "reply", ErrorKind::Config),
        ("orders", "xml", ErrorKind::MessageRefused),
    ];
    for (service, message_type, kind) in cases {
        assert_eq!(shop.handle(nothing, service, message_type, "<a>").await.unwrap_err().kind(), kind);
    }
    let script = "CREATE TABLE t (n int)\r\n go \r\nSELECT * FROM missing\r\nGO\r\n";
    let error = TestBroker::start(&Topology::new(), script).await.unwrap_err();
    assert!(error.to_string().starts_with("batch 2 of the script"), "{error}");
}

#[tokio::test(start_paused = true)]
async fn a_retry_after_an_hour_takes_no_real_time() {
    let (shop, hour) = (shop().await, Duration::from_secs(3600));
    // The code under test may connect by itself.
    let broker = Broker::connect(&shop.connection_string()).await.unwrap();
    orders(&broker).send("order", "teapot").await.unwrap();
    let start = Instant::now();
    let handler = move |delivery: Delivery| async move {
        if start.elapsed() < hour {
            return Err(HandlerError::retry_after(hour, "the warehouse is closed"));
        }
        delivery.execute(INSERT, &["teapot".into()]).await.map(drop)
    };
    let policy = PoisonPolicy::default().with_retries(RetrySchedule::new(Backoff::new(hour, hour), 3));
    let worker = broker.worker("Incoming", handler).poison(policy);
    let checks = async {
        sleep(hour - Duration::from_secs(60)).await;
        assert_eq!(
            (stored(&shop).await.len(), number(&shop, "SELECT COUNT(*) FROM ssbroker.retries").await),
            (0, 1)
        );
        sleep(Duration::from_secs(120)).await;
        assert_eq!(stored(&shop).await, ["teapot"]);
    };
    worker.run_until(checks).await.unwrap();
}

async fn plan(mut delivery: Delivery, shipments: Sender) -> HandlerResult {
    let order = delivery.message().body.to_text()?;
    let seconds = Duration::from_secs;
    shipments.schedule("now").after(Duration::ZERO).save(&mut delivery, "order", "now").await?;
    shipments.schedule("reminder").after(seconds(20)).save(&mut delivery, "order", &order).await?;
    shipments.schedule("leap").cron("0 0 29 2 *").save(&mut delivery, "order", &order).await?;
    delivery.send_to(&shipments.delay(seconds(10)), "order", &order).await?;
    if order == "fail" { Err("failed".into()) } else { Ok(()) }
}

#[tokio::test(start_paused = true)]
async fn scheduled_and_delayed_messages_are_reported_and_arrive() {
    let shop = shop().await;
    let handler = || with_state(shipments(&shop), plan);
    let ordered = shop.handle(handler(), "orders", "order", "first").await.unwrap();
    let job = shop.handle_job(handler(), "orders", "order", "second", 1).await.unwrap();
    for (handled, body) in [(ordered, "first"), (job, "second")] {
        let [delayed, reminder, leap] = &handled.scheduled[..] else { panic!("{handled:?}") };
        assert_eq!((delayed.name.as_deref(), delayed.delay.as_secs()), (None, 10));
        assert_eq!((reminder.name.as_deref(), reminder.delay.as_secs()), (Some("reminder"), 20));
        assert_eq!(leap.cron.as_deref(), Some("0 0 29 2 *"));
        assert!(
            handled
                .scheduled
                .iter()
                .all(|it| it.service == "shipping" && it.body.as_bytes() == body.as_bytes())
        );
        assert_eq!(handled.sent.iter().map(|it| it.body.as_bytes()).collect::<Vec<_>>(), [b"now"]);
    }
    let failed = shop.handle(handler(), "orders", "order", "fail").await.unwrap();
    assert!(failed.scheduled.is_empty() && failed.sent.is_empty(), "{failed:?}");
    sleep(Duration::from_secs(30)).await;
    let mut arrived = queued(&shop, "Shipping").await;
    arrived.sort();
    assert_eq!(arrived, ["first", "now", "now", "second", "second"]);
}

#[tokio::test(start_paused = true)]
async fn a_deferred_statement_is_committed_or_is_the_reason_of_the_retry() {
    let shop = shop().await;
    let store = async |delivery: Delivery| {
        delivery.execute_deferred(INSERT, &[delivery.message().body.to_text()?.into()]).await
    };
    assert_eq!(shop.handle(store, "orders", "order", "cup").await.unwrap().decision, Decision::Done);
    assert_eq!(shop.handle_job(store, "orders", "order", "pot", 1).await.unwrap().decision, Decision::Done);
    let message = shop.handle(store, "orders", "order", "cup").await.unwrap();
    let job = shop.handle_job(store, "orders", "order", "pot", 1).await.unwrap();
    for decision in [message.decision, job.decision] {
        assert!(matches!(&decision, Decision::Retry(reason) if reason.contains("UNIQUE")), "{decision:?}");
    }
    assert_eq!(stored(&shop).await, ["cup", "pot"]);
}
