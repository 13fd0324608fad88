//! A reader that may not end a conversation goes on, and leaves the pending messages where they are.

use std::time::Duration;

use ssbroker::Broker;
use ssbroker::client::{Ending, Table, UnknownType};

use super::Shop;
use crate::support::{Log, until_number};

const QUIET: Duration = Duration::from_millis(500);
const WARNING: &str = "may not end it";
const GRANTS: &str = "
    ALTER ROLE ssbroker_sender ADD MEMBER app; ALTER ROLE ssbroker_consumer ADD MEMBER app;
    GRANT RECEIVE ON Web TO app; GRANT REFERENCES ON CONTRACT::[DEFAULT] TO app;
    ALTER AUTHORIZATION ON SERVICE::web TO app; GRANT SEND ON SERVICE::orders TO app;";

async fn start(table: Table) -> (Shop, Broker) {
    let shop = Shop::start(&[table]).await;
    shop.create_roles().await;
    let app = shop.log_in(GRANTS).await;
    (shop, app)
}

/// Runs the manual's loop on the sender's queue, and returns the ending of each batch.
async fn receive_all(broker: &Broker) -> Vec<Ending> {
    let mut receiver = broker.receive("Web").open().await.unwrap();
    let mut endings = Vec::new();
    while let Some(mut batch) = receiver.next_within(QUIET).await.unwrap() {
        let conversation = batch.messages()[0].conversation;
        endings.push(batch.end_if_finished(conversation).await.unwrap());
        batch.commit().await.unwrap();
    }
    receiver.close().await;
    endings
}

#[tokio::test(start_paused = true)]
async fn pending_messages_are_moved_only_by_the_reader_that_ends_their_dialog() {
    for reader in ["receiver", "worker", "repairing worker"] {
        let ((shop, app), log) = (start(Table::Sending).await, Log::capture());
        shop.run("ALTER QUEUE Orders WITH STATUS = OFF").await;
        // The administrator begins two dialogs, and the other login's pool adopts them.
        let senders = [&shop.admin, &app].map(|broker| broker.sender("web", "orders"));
        for sender in &senders {
            sender.key(1).send("DEFAULT", "order").await.unwrap();
            sender.key(2).send("DEFAULT", "order").await.unwrap();
        }
        shop.fail_dialogs().await;

        let worker = |broker: &Broker| broker.worker("Web", UnknownType::Refuse).drain_then_exit(QUIET);
        match reader {
            "receiver" => assert_eq!(receive_all(&app).await, [Ending::Active; 2]),
            "worker" => _ = worker(&app).run_forever().await.unwrap(),
            _ => _ = worker(&app).repairs(senders[1].pool()).run_forever().await.unwrap(),
        }
        let counts =
            async || (shop.count("sys.transmission_queue").await, shop.count("ssbroker.unsent").await);
        assert_eq!((counts().await, shop.count("Web").await), ((4, 0), 0), "{reader}");
        assert_eq!((log.lines_with(WARNING).len(), log.lines_with("are moved").len()), (1, 0), "{reader}");

        worker(&shop.admin).drain_then_exit(6 * QUIET).run_forever().await.unwrap();
        // They now wait on new dialogs.
        let failed = shop.count("sys.conversation_endpoints WHERE is_initiator = 1 AND state = 'ER'").await;
        assert_eq!((counts().await, failed), ((4, 0), 0), "{reader}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_receiver_reads_a_reply_on_the_pumps_dialog_without_a_warning() {
    let ((shop, app), log) = (start(Table::SendProcedure).await, Log::capture());
    app.batch("EXEC ssbroker.send N'web', N'orders', N'one teapot'").await.unwrap();
    until_number(&shop.admin, "SELECT COUNT(*) FROM Orders", |queued| queued == 1).await;
    let reply = "DECLARE @h uniqueidentifier; RECEIVE @h = conversation_handle FROM Orders;
        SEND ON CONVERSATION @h (0x01); END CONVERSATION @h;";
    shop.run(reply).await;

    assert_eq!(receive_all(&app).await, [Ending::Active]);
    assert_eq!((shop.count("Web").await, log.lines_with(WARNING).len()), (0, 0));
}
