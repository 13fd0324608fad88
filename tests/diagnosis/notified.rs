//! Queues with an event notification: a reader that never answers, a message that arrives during a snapshot, and a
//! notification service that is created again.

use std::time::Duration;

use ssbroker::client::Broker;

use super::shop::{Street, ids, problems, until_count};

const SERVICE: &str = "CREATE SERVICE [//events] ON QUEUE dbo.Events \
                       ([http://schemas.microsoft.com/SQL/Notifications/PostEventNotification]);";
const NOTIFICATIONS: &str = "
CREATE EVENT NOTIFICATION wake ON QUEUE dbo.Orders FOR QUEUE_ACTIVATION TO SERVICE '//events', 'current database';
CREATE EVENT NOTIFICATION tell ON QUEUE dbo.Orders FOR BROKER_QUEUE_DISABLED TO SERVICE '//events', 'current database';";
const SEND: &str = "EXEC ask '//orders';";
const TAKE_EVENTS: &str = "RECEIVE status FROM dbo.Events;";
/// The second RECEIVE finds nothing, which makes the monitor inactive.
const DRAIN: &str = "RECEIVE status FROM dbo.Orders; RECEIVE status FROM dbo.Orders;";

async fn notifying_shop(street: &Street) -> Broker {
    street.shop(&format!("CREATE QUEUE dbo.Events; {SERVICE} {NOTIFICATIONS}")).await
}

#[tokio::test(start_paused = true)]
async fn old_messages_behind_a_notified_monitor_are_unread_once_the_notification_is_old_too() {
    let street = Street::open().await;
    let shop = street.shop(&format!("CREATE QUEUE dbo.Events; {SERVICE} {SEND}")).await;
    street.pass_seconds(3_600);
    shop.batch(&format!("{NOTIFICATIONS} {SEND}")).await.unwrap();
    until_count(&shop, "dbo.Events", 1).await;
    shop.batch(TAKE_EVENTS).await.unwrap();
    street.pass_seconds(590);
    assert_eq!(problems(&shop).await, []);

    street.pass_seconds(10);
    let found = problems(&shop).await;
    assert_eq!(ids(&found), ["queue-unread"]);
    assert!(found[0].cure.contains("activator status --history"), "{found:?}");
}

#[tokio::test(start_paused = true)]
async fn a_message_that_arrives_during_a_snapshot_does_not_make_the_monitor_look_stuck() {
    let street = Street::open().await;
    let (shop, sender) = (notifying_shop(&street).await, street.connect("Shop").await);
    for delay in 0..6 {
        let send = async {
            tokio::time::sleep(Duration::from_millis(delay)).await;
            sender.batch(SEND).await.unwrap();
        };
        let (found, ()) = tokio::join!(problems(&shop), send);
        assert_eq!(found, [], "sent after {delay} ms");
        sender.batch(&format!("{DRAIN} {TAKE_EVENTS}")).await.unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn the_fix_for_a_recreated_notification_service_renews_every_notification() {
    let street = Street::open().await;
    let shop = notifying_shop(&street).await;
    shop.batch(&format!("{SEND} {DRAIN} {TAKE_EVENTS}")).await.unwrap();
    shop.batch(&format!("DROP SERVICE [//events]; {SERVICE}")).await.unwrap();
    for _ in 0..2 {
        shop.batch(SEND).await.unwrap();
        shop.batch(DRAIN).await.unwrap();
    }

    let found = problems(&shop).await;
    let held = found.iter().find(|it| it.id == "notification-held").unwrap_or_else(|| panic!("{found:#?}"));
    assert_eq!(held.cure.matches("CREATE EVENT NOTIFICATION").count(), 2, "{held:?}");
    street.paste(held).await;
    shop.batch(SEND).await.unwrap();
    until_count(&shop, "dbo.Events", 1).await;
    let left = problems(&shop).await;
    assert!(left.iter().all(|it| !it.id.starts_with("notification-")), "{left:#?}");
}
