//! The first code that a new user writes: names as strings, a sender, a closure as a worker, and an awaited request.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use ssbroker::ErrorKind;
use ssbroker::{Body, Broker, Delivery, HandlerResult, StopReason};

use crate::support::{Backend as _, Embedded, until};

const OBJECTS: &str = "CREATE MESSAGE TYPE [//shop/new-order]; CREATE MESSAGE TYPE [//shop/confirmed];
    CREATE CONTRACT [//shop/order] ([//shop/new-order] SENT BY INITIATOR, [//shop/confirmed] SENT BY TARGET);
    CREATE QUEUE dbo.WebQueue; CREATE QUEUE dbo.OrderQueue; CREATE SERVICE [//shop/web] ON QUEUE dbo.WebQueue;
    CREATE SERVICE [//shop/orders] ON QUEUE dbo.OrderQueue ([//shop/order])";
const IDLE: Duration = Duration::from_millis(100);

async fn shop() -> (Embedded, Broker) {
    let embedded = Embedded::start().await;
    let broker = crate::support::sharing(
        Broker::connect(&embedded.connection_string()).await.unwrap(),
        &["//shop/orders"],
    );
    broker.batch(OBJECTS).await.unwrap();
    (embedded, broker)
}

async fn count(broker: &Broker, sql: &str) -> i32 {
    broker.execute(sql, &[]).await.unwrap().first_row().unwrap().get(0).unwrap()
}

#[tokio::test(start_paused = true)]
async fn senders_share_dialogs_and_keep_the_order_of_a_key() {
    let (_embedded, broker) = shop().await;
    for number in 0..20 {
        // Creating a new sender for every message does not begin a new dialog each time.
        let orders = broker.sender("//shop/web", "//shop/orders").contract("//shop/order");
        orders.key(7).send("//shop/new-order", Body::utf8(number.to_string())).await.unwrap();
    }
    assert_eq!(
        count(&broker, "SELECT COUNT(*) FROM sys.conversation_endpoints WHERE is_initiator = 1").await,
        1
    );
    let seen = Arc::new(Mutex::new(Vec::new()));
    let noted = Arc::clone(&seen);
    let worker = broker.worker("dbo.OrderQueue", move |delivery: Delivery| {
        let noted = Arc::clone(&noted);
        async move {
            noted.lock().unwrap().push(delivery.message().body.to_utf8()?.parse::<u32>()?);
            Ok(())
        }
    });
    assert_eq!(worker.drain_then_exit(IDLE).run_forever().await.unwrap(), StopReason::Idle);
    assert_eq!(*seen.lock().unwrap(), (0..20).collect::<Vec<u32>>());
}

#[tokio::test(start_paused = true)]
async fn a_request_is_awaited_and_a_closure_answers_it() {
    let (_embedded, broker) = shop().await;
    let (stop, stopped) = tokio::sync::oneshot::channel::<()>();
    let worker = broker.worker("dbo.OrderQueue", |delivery: Delivery| async move {
        let pieces: u32 = delivery.json()?;
        delivery.reply("//shop/confirmed", Body::json(&(pieces * 2))?).await?;
        delivery.end().await
    });
    let worker = tokio::spawn(worker.run_until(stopped));
    let ask = async |pieces: u32| {
        let body = Body::json(&pieces).unwrap();
        let request = broker.request("//shop/web", "//shop/orders", "//shop/new-order", body);
        request.contract("//shop/order").timeout(Duration::from_secs(20)).await.unwrap().body.to_json::<u32>()
    };
    let (one, two) = tokio::join!(ask(1), ask(2));
    assert_eq!((one.unwrap(), two.unwrap()), (2, 4));
    stop.send(()).unwrap();
    assert_eq!(worker.await.unwrap().unwrap(), StopReason::Shutdown);
}

#[tokio::test(start_paused = true)]
async fn a_faulty_name_is_reported_where_something_is_done_and_named() {
    let (_embedded, broker) = shop().await;
    let told = |error: ssbroker::Error| {
        assert_eq!(error.kind(), ErrorKind::Config, "{error}");
        error.to_string()
    };
    let sent = broker.sender("", "//shop/orders").send("//shop/new-order", b"x").await;
    assert!(told(sent.unwrap_err()).contains("service name"));
    let worker = broker.worker("a.b.c", |_delivery: Delivery| async { Ok(()) });
    assert!(told(worker.run_forever().await.unwrap_err()).contains("a.b.c"));
    let requested = broker.request("//shop/web", "//shop/orders", "", b"x").await;
    assert!(told(requested.unwrap_err()).contains("message type name"));
    assert!(told(broker.receive("").open().await.unwrap_err()).contains("queue name"));
}

#[tokio::test(start_paused = true)]
async fn without_tables_a_message_that_fails_three_times_stays_queued() {
    let (_embedded, broker) = shop().await;
    let dialog = broker.dialog("//shop/web", "//shop/orders").contract("//shop/order").begin().await.unwrap();
    dialog.send("//shop/new-order", b"one unicorn").await.unwrap();
    let attempts = Arc::new(Mutex::new(Vec::new()));
    let noted = Arc::clone(&attempts);
    let worker = broker.worker("dbo.OrderQueue", move |delivery: Delivery| {
        noted.lock().unwrap().push(delivery.attempt());
        async move { HandlerResult::Err("there are no unicorns".into()) }
    });
    let error = worker.drain_then_exit(IDLE).run_forever().await.unwrap_err();
    assert!(error.to_string().contains("there are no unicorns"), "{error}");
    assert_eq!(*attempts.lock().unwrap(), [1, 2, 3]);

    let mut orders = broker.receive("dbo.OrderQueue").open().await.unwrap();
    assert_eq!(orders.next().await.unwrap().messages()[0].body.as_bytes(), b"one unicorn");
}

#[tokio::test(start_paused = true)]
async fn a_delivery_that_outlives_its_handler_does_nothing_in_the_transaction_of_others() {
    let (_embedded, broker) = shop().await;
    let orders = broker.sender("//shop/web", "//shop/orders").contract("//shop/order");
    let messages = [b"first", b"again"].map(|body| ("//shop/new-order", body));
    let outcomes = orders.send_all(messages).await.unwrap();
    assert!(outcomes.iter().all(|outcome| outcome.is_sent()));
    let kept = Arc::new(Mutex::new(None::<Delivery>));
    let (shelf, refused) = (Arc::clone(&kept), Arc::new(Mutex::new(String::new())));
    let noted = Arc::clone(&refused);
    let worker = broker.worker("dbo.OrderQueue", move |delivery: Delivery| {
        let (shelf, noted) = (Arc::clone(&shelf), Arc::clone(&noted));
        async move {
            let earlier = shelf.lock().unwrap().take();
            if let Some(earlier) = earlier {
                let error = earlier.reply("//shop/confirmed", b"late").await.unwrap_err();
                *noted.lock().unwrap() = error.to_string();
            }
            *shelf.lock().unwrap() = Some(delivery);
            Ok(())
        }
    });
    worker.drain_then_exit(IDLE).run_forever().await.unwrap();
    assert!(refused.lock().unwrap().contains("has returned"), "{refused:?}");
    assert_eq!(count(&broker, "SELECT COUNT(*) FROM dbo.WebQueue").await, 0);
}

#[tokio::test(start_paused = true)]
async fn dropping_the_broker_ends_what_it_opened_by_itself() {
    let (embedded, broker) = shop().await;
    let request = broker.request("//shop/web", "//shop/orders", "//shop/new-order", b"x");
    let unanswered = request.contract("//shop/order").timeout(Duration::from_millis(50)).await;
    assert_eq!(unanswered.unwrap_err().kind(), ErrorKind::ReplyTimeout);
    let open = &embedded.emulator.server_counters().connections_open;
    let before = open.load(std::sync::atomic::Ordering::Relaxed);
    drop(broker);
    until("the connections are closed", || open.load(std::sync::atomic::Ordering::Relaxed) < before).await;
}
