//! A service starts while its server is down, and passes the arguments that it has.

use std::time::Duration;

use ssbroker::client::{Envelope, Table};
use ssbroker::{Body, Broker, Delivery, ErrorKind};
use tokio::time::{Instant, sleep};

use crate::client::shared_dialogs::Shop;
use crate::support::Link;

#[test]
fn a_lazy_broker_checks_its_string_and_needs_no_runtime() {
    let broker = Broker::connect_lazy("Server=db;User ID=app;Password=secret;Min Pool Size=2").unwrap();
    let worker = broker.worker("Orders", async |_: Delivery| Ok(()));
    assert!(!worker.handle().health().is_connected);
    assert_eq!(broker.sender("web", "orders").pool().stats().open, 0);

    assert_eq!(Broker::connect_lazy("Server=db;Encript=true").unwrap_err().kind(), ErrorKind::Config);
}

#[tokio::test(start_paused = true)]
async fn workers_of_a_lazy_broker_wait_for_the_server_and_other_calls_fail_in_time() {
    let shop = Shop::start(&[Table::DeadLetters, Table::WorkItems]).await;
    let link = Link::to(&shop.server.emulator).await;
    link.cut();
    let broker = Broker::connect_lazy(&link.route(&shop.server.emulator.connection_string("Shop"))).unwrap();
    let worker =
        |queue| broker.worker(queue, async |delivery: Delivery| delivery.reply("DEFAULT", "done").await);
    let handles = [worker("Orders"), worker("Shipping").jobs(2)].map(|worker| {
        let handle = worker.handle();
        tokio::spawn(worker.run_forever());
        handle
    });

    let (sender, started) = (broker.sender("web", "orders"), Instant::now());
    let (installed, sent, replied) = tokio::join!(
        broker.install(),
        sender.send("DEFAULT", "x"),
        sender.request("DEFAULT", "x").into_future()
    );
    for error in [installed.unwrap_err(), sent.unwrap_err(), replied.unwrap_err()] {
        assert!(error.is_retryable(), "{error}");
    }
    assert!(started.elapsed() <= Duration::from_secs(31));
    sleep(Duration::from_secs(120)).await;
    assert!(handles.iter().all(|it| !it.health().is_connected && !it.health().can_receive()));

    link.restore();
    for to in ["orders", "shipping"] {
        broker.request("web", to, "DEFAULT", "x").timeout(Duration::from_secs(120)).await.unwrap();
    }
    assert!(handles.iter().all(|it| it.health().can_receive()));
}

#[tokio::test(start_paused = true)]
async fn a_borrowed_string_is_a_name() {
    let shop = Shop::start(&[]).await;
    let [from, to, default, queue] = &["web", "orders", "DEFAULT", "dbo.Orders"].map(String::from);
    shop.admin.sender(from, to).contract(default).send(default, "order").await.unwrap();
    let worker = shop.admin.worker(queue, async |_: Delivery| Ok(()));
    worker.drain_then_exit(Duration::from_secs(1)).run_forever().await.unwrap();
    assert_eq!(shop.count("Orders").await, 0);
}

#[tokio::test(start_paused = true)]
async fn xml_in_an_envelope_is_readable_but_does_not_pass_a_validation() {
    let body = Body::from(Envelope::new(Body::utf16("<order/>")));
    assert_eq!(body.to_xml_text().unwrap(), "<order/>");

    let shop = Shop::start(&[]).await;
    shop.run(
        "CREATE MESSAGE TYPE x VALIDATION = WELL_FORMED_XML; CREATE CONTRACT c (x SENT BY ANY);
         ALTER SERVICE orders (ADD CONTRACT c);",
    )
    .await;
    let error = shop.admin.sender("web", "orders").contract("c").send("x", body).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::MessageRefused);
}
