//! A login sees only the endpoints of its own queues and services. Nothing may take a hidden one for an ended one.

use std::time::Duration;

use ssbroker::client::{QueueName, Table};
use ssbroker::diagnosis::{Focus, judge};
use ssbroker::{Broker, Delivery, HandlerResult};

use super::{FINISHED, Shop};
use crate::support::{Log, count_statements, until_number};

/// What a consumer needs to receive and end, without any of ssbroker's roles.
const CONSUMER: &str = "GRANT RECEIVE ON dbo.Orders TO app; ALTER AUTHORIZATION ON SERVICE::orders TO app;
    GRANT SEND ON SERVICE::orders TO public;";
const ENDED_TARGETS: &str = "sys.conversation_endpoints WHERE is_initiator = 0 AND state IN ('DO', 'CD')";

async fn end_all(consumer: &Broker) {
    async fn end(delivery: Delivery) -> HandlerResult {
        delivery.end().await
    }
    let worker = consumer.worker("dbo.Orders", end).drain_then_exit(Duration::from_millis(200));
    worker.run_forever().await.unwrap();
}

/// Begins 20 dialogs with one message each, and runs `then` on each.
fn own_dialogs(then: &str) -> String {
    format!(
        "DECLARE @h uniqueidentifier, @n int = 0; WHILE @n < 20 BEGIN SET @n += 1;
         BEGIN DIALOG @h FROM SERVICE web TO SERVICE 'orders' WITH ENCRYPTION = OFF; SEND ON CONVERSATION @h; {then} END;"
    )
}

#[tokio::test(start_paused = true)]
async fn a_consumer_outside_the_roles_spares_shared_dialogs() {
    for table in [Table::Sending, Table::SendProcedure] {
        let shop = Shop::start(&[table]).await;
        let consumer = shop.log_in(CONSUMER).await;
        shop.run(&own_dialogs("")).await;
        shop.admin.sender("web", "orders").key(1).send("DEFAULT", "slot").await.unwrap();
        if table == Table::SendProcedure {
            shop.run("EXEC ssbroker.set_target N'orders', N'shared'").await;
            shop.run("EXEC ssbroker.send N'web', N'orders', N'pump', @key = N'1'").await;
            until_number(&shop.admin, "SELECT COUNT(*) FROM Orders", |queued| queued == 22).await;
        }

        end_all(&consumer).await;
        assert_eq!((shop.count("Orders").await, shop.count(ENDED_TARGETS).await), (0, 20), "{table:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn ending_a_backlog_counts_no_pending_messages() {
    for then in ["", "END CONVERSATION @h;"] {
        let shop = Shop::start(&[Table::Sending]).await;
        shop.create_roles().await;
        let consumer = shop.log_in(&format!("{CONSUMER} ALTER ROLE ssbroker_consumer ADD MEMBER app;")).await;
        shop.run(&own_dialogs(then)).await;
        let counts = count_statements(&shop.server.emulator.faults(), "EXEC [ssbroker].[count_pending]");

        end_all(&consumer).await;
        assert_eq!((shop.count(ENDED_TARGETS).await, counts.struck()), (20, 0), "{then}");

        // The fault does count such a call.
        let dialog = shop.admin.dialog("web", "orders").begin().await.unwrap();
        consumer.delivery_status(dialog.handle()).await.unwrap();
        assert_eq!(counts.struck(), 1);
    }
}

#[tokio::test(start_paused = true)]
async fn a_sender_counts_each_dialog_only_if_a_message_may_be_pending() {
    const SENDER: &str = "ALTER ROLE ssbroker_sender ADD MEMBER app; GRANT RECEIVE ON dbo.Web TO app;
        ALTER AUTHORIZATION ON SERVICE::web TO app; GRANT REFERENCES ON CONTRACT::[DEFAULT] TO app;
        GRANT SEND ON SERVICE::orders TO app;";
    let stuck = own_dialogs("").replace("'orders'", "'nowhere'");
    for (change, expected) in [
        ("SELECT 1", 0..=5),
        (stuck.as_str(), 20..=20),
        ("DROP PROCEDURE ssbroker.any_pending", 20..=20),
        ("DENY EXECUTE ON ssbroker.any_pending TO public", 20..=20),
    ] {
        let shop = Shop::start(&[Table::Sending]).await;
        shop.create_roles().await;
        let sender = shop.log_in(SENDER).await;
        sender.batch(&own_dialogs("")).await.unwrap();
        end_all(&shop.admin).await;
        shop.run(change).await;
        let counts = count_statements(&shop.server.emulator.faults(), "EXEC [ssbroker].[count_pending]");

        let worker = sender.worker("dbo.Web", |_: Delivery| async { HandlerResult::Ok(()) });
        worker.drain_then_exit(Duration::from_millis(200)).run_forever().await.unwrap();
        assert_eq!(shop.count("sys.conversation_endpoints WHERE state = 'DI'").await, 0, "{change}");
        assert!(expected.contains(&counts.struck()), "{} counts after {change}", counts.struck());
    }
}

#[tokio::test(start_paused = true)]
async fn a_denied_end_is_logged_once_unless_the_pump_ends_the_dialog() {
    let (log, shop) = (Log::capture(), Shop::start(&[Table::SendProcedure]).await);
    let consumer = shop.log_in("GRANT RECEIVE ON dbo.Orders TO app;").await;
    shop.run(
        "EXEC ssbroker.set_target N'orders', N'separate'; EXEC ssbroker.send N'web', N'orders', N'pump';",
    )
    .await;
    until_number(&shop.admin, "SELECT COUNT(*) FROM Orders", |queued| queued == 1).await;
    end_all(&consumer).await;
    assert_eq!((shop.count("Orders").await, log.lines_with("may not end it").len()), (0, 0));

    shop.run(&own_dialogs("END CONVERSATION @h;")).await;
    end_all(&consumer).await;
    assert_eq!((shop.count("Orders").await, log.lines_with("may not end it").len()), (0, 1));
}

#[tokio::test(start_paused = true)]
async fn the_delivery_of_a_hidden_conversation_is_unknown() {
    let shop = Shop::start(&[]).await;
    let stranger = shop.log_in(CONSUMER).await;
    let dialog = shop.admin.dialog("web", "orders").begin().await.unwrap();
    dialog.send("DEFAULT", "order").await.unwrap();

    let status = stranger.delivery_status(dialog.handle()).await.unwrap();
    assert_eq!((status.state, status.is_delivered()), (None, None));
    assert_eq!(shop.count(FINISHED).await, 0);
}

#[tokio::test(start_paused = true)]
async fn only_an_owner_concludes_that_a_notification_is_dead() {
    let shop = Shop::start(&[]).await;
    let monitor = shop.log_in("GRANT VIEW DEFINITION TO app;").await;
    shop.run(
        "CREATE QUEUE dbo.Events;
         CREATE SERVICE events ON QUEUE dbo.Events ([http://schemas.microsoft.com/SQL/Notifications/PostEventNotification]);
         CREATE EVENT NOTIFICATION wake ON QUEUE dbo.Orders FOR QUEUE_ACTIVATION TO SERVICE 'events', 'current database';
         DECLARE @h uniqueidentifier = (SELECT conversation_handle FROM sys.conversation_endpoints WHERE is_initiator = 1);
         END CONVERSATION @h WITH CLEANUP;",
    )
    .await;

    for (broker, is_owner) in [(&shop.admin, true), (&monitor, false)] {
        let state = broker.inspect_queue(&QueueName::new("dbo.Orders").unwrap()).await.unwrap().unwrap();
        assert_eq!(state.notifications.known().unwrap()[0].has_conversation, !is_owner);

        let diagnosis = judge(&broker.snapshot(None).await.unwrap(), &Focus::default());
        assert_eq!(diagnosis.findings.iter().any(|it| it.id == "notification-dead"), is_owner);
        assert_eq!(
            diagnosis.not_visible.iter().any(|it| it.what.contains("conversations of event")),
            !is_owner
        );
    }
}
