//! A handler sends to another service in its own transaction.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use ssbroker::testing::Decision;
use ssbroker::{Delivery, DeliveryRef, Handler, HandlerError, HandlerResult, Sender, with_state};

use super::{
    INSERT, fail_dialogs, number, orders, pools, queued, received, shipments, shop, sorted, stored, work,
};
use crate::support::until;

#[tokio::test(start_paused = true)]
async fn each_order_ships_once_although_handlers_fail_after_sending() {
    async fn ship(delivery: Delivery, shipments: Sender) -> HandlerResult {
        let item = delivery.message().body.to_text()?;
        delivery.send_to(&shipments.key(&item), "order", &item).await?;
        delivery.execute(INSERT, &[(&item).into()]).await?;
        match &item[2..] {
            "7" => Err(HandlerError::refuse("never")),
            "4" | "10" if delivery.attempt() == 1 => Err("not yet".into()),
            _ => Ok(()),
        }
    }
    let shop = shop().await;
    for (index, pool) in pools(&shop).into_iter().enumerate() {
        for key in ["a", "b"] {
            let items = (0..12).map(|item| ("order", format!("{index}{key}{item}")));
            orders(&shop).key(key).send_all(items).await.unwrap();
        }
        let shipments = pool.sender("web", "shipping").contract("checked");
        work(shop.worker("Incoming", with_state(shipments, ship)).readers(2), 24).await;
    }
    let stored = stored(&shop).await;
    assert_eq!((stored.len(), &stored), (2 * 22, &sorted(queued(&shop, "Shipping").await)));
}

#[tokio::test(start_paused = true)]
async fn a_rejected_message_fails_the_attempt_even_if_the_handler_ignores_it() {
    let shop = shop().await;
    let careless = with_state(shipments(&shop), |delivery: Delivery, shipments: Sender| async move {
        delivery.execute(INSERT, &["teapot".into()]).await?;
        delivery.send_to(&shipments, "order", "valid").await?;
        assert_eq!(delivery.send_to(&shipments, "oder", "x").await.unwrap_err().server_number(), Some(208));
        Ok(())
    });
    let handled = shop.handle(careless, "orders", "order", "teapot").await.unwrap();
    assert!(matches!(&handled.decision, Decision::Retry(reason) if reason.contains("oder")), "{handled:?}");
    assert!(handled.sent.is_empty() && stored(&shop).await.is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_borrowed_delivery_sends_too_and_gets_a_new_dialog_for_a_dead_one() {
    struct Ship {
        shipments: Sender,
        item: &'static str,
    }

    impl Handler for Ship {
        async fn handle(&self, delivery: &mut DeliveryRef<'_>) -> Result<(), HandlerError> {
            Ok(delivery.send_to(&self.shipments, "order", self.item).await?)
        }
    }

    let shop = shop().await;
    for item in ["first", "second"] {
        let handler = Ship { shipments: shipments(&shop).key("k"), item };
        assert_eq!(shop.handle(handler, "orders", "order", "").await.unwrap().decision, Decision::Done);
        fail_dialogs(&shop).await;
    }
    assert_eq!(received(&shop, "Shipping", 2).await, ["first", "second"]);
}

/// Puts a reply on the dialog of the sender's key, so that its handler holds the lock of that dialog.
pub(super) async fn reply_on_dialog_of(shop: &ssbroker::Broker, sender: &Sender) {
    sender.send("order", "first").await.unwrap();
    let reply = "DECLARE @h uniqueidentifier; RECEIVE @h = conversation_handle FROM Incoming;
        SEND ON CONVERSATION @h MESSAGE TYPE reply";
    shop.batch(reply).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn the_handler_of_a_reply_sends_on_its_own_dialog_while_a_plain_send_waits_for_it() {
    let shop = shop().await;
    let sender = orders(&shop).key("k");
    reply_on_dialog_of(&shop, &sender).await;
    let (is_handling, broker) = (Arc::new(AtomicBool::new(false)), shop.broker());
    let state = (sender.clone(), Arc::clone(&is_handling), broker);
    let handler = with_state(state, |delivery: Delivery, (sender, is_handling, broker)| async move {
        assert!(!is_handling.swap(true, Ordering::SeqCst), "the handler is called once");
        let blocked = "SELECT COUNT(*) FROM sys.dm_exec_requests WHERE blocking_session_id <> 0";
        while number(&broker, blocked).await == 0 {
            tokio::time::sleep(std::time::Duration::from_millis(5)).await;
        }
        delivery.send_to(&sender, "order", "from the handler").await
    });
    let plain = async {
        until("the handler", || is_handling.load(Ordering::SeqCst)).await;
        sender.send("order", "plain").await.unwrap();
    };
    tokio::join!(work(shop.worker("Web", handler), 1), plain);
    assert_eq!(queued(&shop, "Incoming").await, ["from the handler", "plain"]);
}

#[tokio::test(start_paused = true)]
async fn the_handler_of_a_reply_on_a_dead_dialog_does_not_wait_for_its_own_lock() {
    let shop = shop().await;
    let sender = orders(&shop).key("k");
    reply_on_dialog_of(&shop, &sender).await;
    fail_dialogs(&shop).await;
    let handler = with_state(sender, |delivery: Delivery, sender: Sender| async move {
        delivery.execute(INSERT, &["again".into()]).await?;
        delivery.send_to(&sender, "order", "again").await
    });
    let shipped = async {
        while number(&shop, "SELECT COUNT(*) FROM Incoming WITH (NOLOCK) WHERE message_type_name = N'order'")
            .await
            == 0
        {
            tokio::time::sleep(std::time::Duration::from_millis(20)).await;
        }
    };
    let working = shop.worker("Web", handler).run_until(shipped);
    tokio::time::timeout(std::time::Duration::from_secs(120), working).await.unwrap().unwrap();
    assert_eq!(
        (stored(&shop).await, queued(&shop, "Incoming").await),
        (vec!["again".into()], vec!["again".into()])
    );
    assert!(shop.dead_letters().list(None, 0, 9).await.unwrap().is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_reply_that_ends_a_shared_dialog_with_an_error_is_refused_and_sends_nothing() {
    let shop = shop().await;
    let sender = orders(&shop).key("k");
    reply_on_dialog_of(&shop, &sender).await;
    shop.batch("ALTER QUEUE Incoming WITH STATUS = OFF").await.unwrap();
    let handler = with_state(sender, |delivery: Delivery, sender: Sender| async move {
        delivery.send_to(&sender, "order", "pending").await?;
        delivery.end_with_error(50, "enough").await
    });
    work(shop.worker("Web", handler), 1).await;
    shop.batch("ALTER QUEUE Incoming WITH STATUS = ON").await.unwrap();
    let letters = shop.dead_letters().list(None, 0, 9).await.unwrap();
    assert_eq!((queued(&shop, "Incoming").await.len(), letters.len()), (0, 1));
    assert!(letters[0].reason.contains("enough"), "{letters:?}");
}
