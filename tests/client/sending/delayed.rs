//! Delayed messages are sent when due by the server's clock, once and in order, even across restarts.

use std::time::Duration;

use ssbroker::client::{DialogPool, ErrorKind, PoolOptions, Table};

use crate::client::fixtures::objects::pairs;
use crate::client::fixtures::stage::Stage;
use crate::client::shared_dialogs::Shop;
use crate::support::Backend;

/// The message is stored, but the server counts its delay in whole milliseconds.
pub(in crate::client) const DUE_AT_ONCE: Duration = Duration::from_nanos(1);

const KEPT: &str = "SELECT COUNT(*) FROM ssbroker.delayed_messages";

#[tokio::test(start_paused = true)]
async fn a_delayed_message_is_sent_when_its_time_has_come_and_not_before() {
    let stage = Stage::with_manual_clock().await;
    let pool = stage.pool(PoolOptions::default().width(1));
    let sender = stage.objects.sender(&pool);
    sender.delay(Duration::from_secs(60)).send(&*stage.objects.request, "late").await.unwrap();
    sender.delay(Duration::from_millis(1_500)).send(&*stage.objects.request, "soon").await.unwrap();
    let first = pool.send_due().await.unwrap();
    assert_eq!((first.sent, first.next), (0, Some(Duration::from_millis(1_500))));
    let clock = stage.backend.manual_clock().unwrap();
    clock.advance(Duration::from_millis(1_500));
    assert_eq!(pool.send_due().await.unwrap().sent, 1);
    assert_eq!(stage.objects.waiting().await, ["soon"]);
    clock.advance(Duration::from_secs(60));
    assert_eq!(pool.send_due().await.unwrap().sent, 1);
    assert_eq!(pool.send_due().await.unwrap().next, None);
    assert_eq!((stage.objects.waiting().await.len(), stage.number(KEPT).await), (2, 0));
}

/// Stores a message that is due, without the checks of a sender. Its objects may have changed since it was checked.
async fn store(stage: &Stage, from: &str, contract: &str, message_type: &str, text: &str) {
    let insert = "INSERT INTO ssbroker.delayed_messages
        (due, from_service_name, to_service_name, contract_name, message_type_name, message_body)
        VALUES (SYSUTCDATETIME(), @P1, @P2, @P3, @P4, CAST(CAST(@P5 AS varchar(50)) AS varbinary(50)))";
    let values = [from, &stage.objects.target, contract, message_type, text].map(Into::into);
    stage.objects.broker.execute(insert, &values).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn messages_of_several_keys_and_destinations_keep_the_order_of_their_times() {
    let stage = Stage::with_manual_clock().await;
    let pool = stage.pool(PoolOptions::default().width(3));
    for number in 0..12u64 {
        let sender = stage.objects.sender(&pool).key(format!("k{}", number % 3));
        let delay = Duration::from_secs(100 - number);
        let text = format!("k{}:{}", number % 3, 100 - number);
        sender.delay(delay).send(&*stage.objects.request, text).await.unwrap();
    }
    stage.backend.manual_clock().unwrap().advance(Duration::from_secs(200));
    let mut sent = 0;
    while sent < 12 {
        sent += pool.send_due().await.unwrap().sent;
    }
    let keys = crate::client::fixtures::stage::by_key(&stage.objects.waiting().await);
    assert!(
        keys.len() == 3 && keys.values().all(|numbers| numbers.len() == 4 && numbers.is_sorted()),
        "{keys:?}"
    );
}

/// Pumps are repeatedly cancelled at arbitrary points, and other pumps take over.
#[tokio::test(start_paused = true)]
async fn pumps_that_are_cut_off_anywhere_send_each_message_once() {
    let stage = Stage::start().await;
    let keeper = stage.pool(PoolOptions::default().width(1));
    let sender = stage.objects.sender(&keeper).delay(DUE_AT_ONCE);
    sender.send_all(pairs(&stage.objects.messages(300))).await.unwrap();
    let mut micros = 0;
    while stage.number(KEPT).await > 0 {
        let pool = stage.pool(PoolOptions::default().width(1));
        let pumps = async { tokio::join!(pool.send_due(), pool.send_due()) };
        drop(tokio::time::timeout(Duration::from_micros(micros), pumps).await);
        // The timeout grows slowly at first, where a pump's steps are short. It then grows faster, so that a slow
        // machine finishes too.
        micros += 500.max(micros / 10);
    }
    let mut numbers: Vec<u32> =
        stage.objects.waiting().await.iter().map(|text| text.parse().unwrap()).collect();
    numbers.sort_unstable();
    assert_eq!(numbers, (0..300).collect::<Vec<_>>());
}

#[tokio::test(start_paused = true)]
async fn the_pump_sends_until_it_is_stopped() {
    let stage = Stage::start().await;
    let pool = stage.pool(PoolOptions::default().width(1));
    let (stop, stopped) = tokio::sync::oneshot::channel::<()>();
    let pump = {
        let pool = pool.clone();
        tokio::spawn(async move { pool.run_delayed(async { drop(stopped.await) }).await })
    };
    let sender = stage.objects.sender(&pool).delay(Duration::from_millis(30));
    sender.send(&*stage.objects.request, "0").await.unwrap();
    let received = stage.objects.take(&stage.objects.target_queue).await;
    assert_eq!(received.len(), 1);
    drop(stop);
    tokio::time::timeout(Duration::from_secs(5), pump).await.unwrap().unwrap().unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_refused_delayed_message_goes_to_the_unsent_table_and_does_not_hold_up_the_others() {
    let stage = Stage::start().await;
    let pool = stage.pool(PoolOptions::default().width(1));
    let objects = &stage.objects;
    for (message_type, text) in [(&objects.request, "0"), (&objects.reply, "1"), (&objects.request, "2")] {
        store(&stage, &objects.initiator, &objects.contract, message_type, text).await;
    }
    let done = pool.send_due().await.unwrap();
    assert_eq!((done.sent, done.unsent), (2, 1));
    assert_eq!(stage.unsent().await, [(Some(8432), "1".to_owned())]);
    assert_eq!(stage.objects.waiting().await, ["0", "2"]);
}

#[tokio::test(start_paused = true)]
async fn a_destination_that_cannot_be_sent_to_does_not_hold_up_the_others() {
    let stage = Stage::start().await;
    let pool = stage.pool(PoolOptions::default().width(1));
    let objects = &stage.objects;
    let good = (&*objects.initiator, &*objects.contract);
    let no_contract = (&*objects.initiator, "//test/none");
    let no_service = ("//test/nobody", "DEFAULT");
    for ((from, contract), text) in [(no_contract, "a"), (no_service, "b"), (good, "c"), (no_contract, "d")] {
        store(&stage, from, contract, &objects.request, text).await;
    }
    let (stop, stopped) = tokio::sync::oneshot::channel::<()>();
    let runner = pool.clone();
    let pump = tokio::spawn(async move {
        runner
            .run_delayed(async {
                let _ = stopped.await;
            })
            .await
    });
    let emptied = async {
        while stage.number(KEPT).await > 0 {
            assert!(!pump.is_finished());
            tokio::task::yield_now().await;
        }
    };
    tokio::time::timeout(Duration::from_secs(60), emptied).await.unwrap();
    stop.send(()).unwrap();
    pump.await.unwrap().unwrap();
    assert_eq!(stage.objects.waiting().await, ["c"]);
    let mut unsent = stage.unsent().await;
    unsent.sort_by(|left, right| left.1.cmp(&right.1));
    let texts: Vec<&str> = unsent.iter().map(|(_, text)| text.as_str()).collect();
    assert_eq!(texts, ["a", "b", "d"]);
    assert!(unsent.iter().all(|(code, _)| code.is_some()), "{unsent:?}");
}

#[tokio::test(start_paused = true)]
async fn a_dialog_that_is_over_is_replaced_by_the_pump() {
    let stage = Stage::start().await;
    let pool = stage.pool(PoolOptions::default().width(1));
    stage.objects.send_through(&pool, &stage.objects.messages(1)).await.unwrap();
    stage.objects.sender(&pool).delay(DUE_AT_ONCE).send(&*stage.objects.request, "1").await.unwrap();
    stage.fail_all(8489).await;
    assert_eq!(pool.send_due().await.unwrap().sent, 1);
    assert_eq!(stage.objects.waiting().await, ["0", "1"]);
}

#[tokio::test(start_paused = true)]
async fn without_the_table_the_error_names_it() {
    let stage = Stage::start().await;
    stage.run("DROP TABLE ssbroker.delayed_messages").await;
    let pool = stage.pool(PoolOptions::default().width(1));
    let sent = stage.objects.sender(&pool).delay(DUE_AT_ONCE).send(&*stage.objects.request, "0").await;
    let error = sent.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::ObjectMissing);
    assert!(error.to_string().contains("ssbroker.delayed_messages"), "{error}");
    assert!(pool.run_delayed(std::future::pending()).await.is_err());
}

#[tokio::test(start_paused = true)]
async fn a_pool_that_requires_encryption_stores_only_messages_that_it_sends_itself() {
    let stage = Stage::start().await;
    let pool = stage.pool(PoolOptions::default().encryption(true));
    let sender = stage.objects.sender(&pool).delay(Duration::from_secs(3_600));
    let store = async || sender.send(&*stage.objects.request, "0").await;
    assert_eq!(store().await.unwrap_err().kind(), ErrorKind::Config);

    pool.send_due().await.unwrap();
    store().await.unwrap();

    stage.objects.broker.ensure_tables(&[Table::SendProcedure]).await.unwrap().into_result().unwrap();
    assert!(store().await.unwrap_err().to_string().contains("`encryption`"));
    assert_eq!(stage.number(KEPT).await, 1);
}

#[tokio::test(start_paused = true)]
async fn the_pump_sends_a_message_on_time_with_or_without_a_key() {
    let shop = Shop::start(&[Table::SendProcedure]).await;
    let (sender, second) = (shop.admin.sender("web", "orders"), Duration::from_secs(1));
    sender.delay(second).key("k").send("DEFAULT", "keyed").await.unwrap();
    sender.delay(2 * second).send("DEFAULT", "plain").await.unwrap();
    for (pause, expected) in [(second / 2, &[][..]), (second, &["keyed"]), (second, &["keyed", "plain"])] {
        tokio::time::sleep(pause).await;
        assert_eq!(shop.queued("Orders").await, expected);
    }
}

/// Stores a message that requires encryption and one that does not, and waits until they are due.
async fn store_secret_and_plain(shop: &Shop) -> DialogPool {
    shop.run("CREATE MASTER KEY ENCRYPTION BY PASSWORD = 'Password#1'").await;
    let encrypted = shop.admin.dialog_pool(PoolOptions::default().encryption(true)).unwrap();
    encrypted.send_due().await.unwrap();

    let second = Duration::from_secs(1);
    encrypted.sender("web", "orders").delay(second).send("DEFAULT", "secret").await.unwrap();
    shop.admin.sender("web", "orders").delay(second).send("DEFAULT", "plain").await.unwrap();
    tokio::time::sleep(2 * second).await;
    encrypted
}

#[tokio::test(start_paused = true)]
async fn a_message_that_would_lose_its_encryption_becomes_unsent_and_can_be_sent_again() {
    for installs_pump in [false, true] {
        let shop = Shop::start(&[Table::DelayedMessages, Table::Sending]).await;
        let encrypted = store_secret_and_plain(&shop).await;
        let plain = shop.admin.dialog_pool(PoolOptions::default()).unwrap();
        if installs_pump {
            shop.admin.install().await.unwrap().into_result().unwrap();
            tokio::time::sleep(Duration::from_secs(30)).await;
        } else {
            let done = plain.send_due().await.unwrap();
            assert_eq!((done.sent, done.unsent), (1, 1));
        }
        assert_eq!(shop.queued("Orders").await, ["plain"]);
        assert_eq!(shop.count("ssbroker.delayed_messages").await, 0);

        let id = shop.admin.unsent().list(0, 1).await.unwrap()[0].id;
        assert_eq!(plain.send_unsent(id).await.unwrap_err().kind(), ErrorKind::Config);
        assert!(encrypted.send_unsent(id).await.unwrap());
        assert_eq!(shop.queued("Orders").await, ["plain", "secret"]);
    }
}

#[tokio::test(start_paused = true)]
async fn a_pool_with_encryption_sends_its_messages() {
    let shop = Shop::start(&[Table::DelayedMessages]).await;
    store_secret_and_plain(&shop).await.send_due().await.unwrap();
    assert_eq!(shop.queued("Orders").await, ["secret", "plain"]);
}
