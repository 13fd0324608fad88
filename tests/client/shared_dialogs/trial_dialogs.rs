//! A trial dialog that cannot begin does not fail a healthy `flush` or `close`, and never confirms a message.

use std::time::Duration;

use ssbroker::client::{PoolOptions, Table};
use ssbroker::{Broker, ErrorKind, Result, Sender};
use ssbroker_emulator::{Fault, Trigger};
use tokio::time::sleep;

use super::Shop;

const GRANTS: &str = "CREATE CONTRACT sale ([DEFAULT] SENT BY ANY); ALTER SERVICE orders (ADD CONTRACT sale);
    GRANT RECEIVE ON dbo.Web TO app; GRANT REFERENCES ON CONTRACT::sale TO app;
    GRANT EXECUTE, SELECT, INSERT ON SCHEMA::ssbroker TO app;";
const REVOKE: &str = "REVOKE REFERENCES ON CONTRACT::sale FROM app;";
const HIDE_DIALOGS: &str = "DENY VIEW DEFINITION TO app;";
const BLOCK_TARGET: &str = "ALTER QUEUE Orders WITH STATUS = OFF;";

#[derive(Clone, Copy, Debug)]
enum Way {
    Alone,
    Concurrently,
    InTransaction,
}

const WAYS: [Way; 3] = [Way::Alone, Way::Concurrently, Way::InTransaction];

/// A login outside `db_owner` in a database without the pump, and its sender of separate dialogs.
async fn start() -> (Shop, Broker, Sender) {
    let shop = Shop::start(&[Table::Sending]).await;
    shop.create_roles().await;
    let app = shop.log_in(GRANTS).await;
    let sender = app.sender("web", "orders").contract("sale").dialog_per_message();
    (shop, app, sender)
}

async fn send(way: Way, app: &Broker, sender: &Sender) -> Result<()> {
    match way {
        Way::Alone => sender.send("DEFAULT", "order").await,
        Way::Concurrently => {
            let (first, second) = tokio::join!(sender.send("DEFAULT", "a"), sender.send("DEFAULT", "b"));
            first.and(second)
        }
        Way::InTransaction => {
            let mut tx = app.begin().await?;
            tx.send(sender, "DEFAULT", "order").await?;
            tx.commit().await
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_destination_whose_sends_were_rejected_or_confirmed_needs_no_trial() {
    for way in WAYS {
        for has_sent in [false, true] {
            let (shop, app, sender) = start().await;
            if has_sent {
                send(way, &app, &sender).await.unwrap();
                sender.flush().await.unwrap();
            }
            shop.run(REVOKE).await;

            let case = format!("{way:?}, has sent: {has_sent}");
            send(way, &app, &sender).await.expect_err(&case);
            sender.flush().await.expect(&case);
            app.close().await.expect(&case);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_failed_trial_confirms_no_later_message() {
    for way in WAYS {
        let (shop, app, sender) = start().await;
        send(way, &app, &sender).await.unwrap();
        sender.flush().await.unwrap();

        shop.run(BLOCK_TARGET).await;
        send(way, &app, &sender).await.unwrap();
        shop.run(&format!("{REVOKE}{HIDE_DIALOGS}")).await;
        for _ in 0..2 {
            sender.flush().await.expect_err(&format!("{way:?}"));
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_send_with_an_unknown_outcome_is_unconfirmed() {
    let (shop, _app, sender) = start().await;
    shop.run(BLOCK_TARGET).await;
    shop.server.emulator.faults().plan(Trigger::commit().of_login("app"), Fault::CutAfter);
    assert_eq!(sender.send("DEFAULT", "order").await.unwrap_err().kind(), ErrorKind::CommitUnknown);

    shop.run(HIDE_DIALOGS).await;
    assert_eq!(shop.count("sys.transmission_queue").await, 1);
    assert_eq!(sender.flush().await.unwrap_err().kind(), ErrorKind::PendingUnknown);
}

#[tokio::test(start_paused = true)]
async fn a_flush_does_not_confirm_a_message_that_is_committed_after_it() {
    let (shop, app, sender) = start().await;
    shop.run(BLOCK_TARGET).await;
    let mut tx = app.begin().await.unwrap();
    tx.send(&sender, "DEFAULT", "order").await.unwrap();

    let slow = Fault::Delay(Duration::from_secs(10));
    shop.server.emulator.faults().plan(Trigger::commit().of_login("app"), slow);
    let flush = async {
        sleep(Duration::from_secs(1)).await;
        sender.flush().await
    };
    let (committed, flushed) = tokio::join!(tx.commit(), flush);
    committed.and(flushed).unwrap();

    shop.run(HIDE_DIALOGS).await;
    assert_eq!(sender.flush().await.unwrap_err().kind(), ErrorKind::PendingUnknown);
}

#[tokio::test(start_paused = true)]
async fn a_shared_dialog_that_is_gone_needs_the_trial_only_for_unconfirmed_messages() {
    for is_confirmed in [true, false] {
        let (shop, app, _) = start().await;
        let pool = app.dialog_pool(PoolOptions::default().width(1)).unwrap();
        let sender = pool.sender("web", "orders").contract("sale");
        sender.send("DEFAULT", "order").await.unwrap();
        if is_confirmed {
            sender.flush().await.unwrap();
        }

        shop.run(&format!(
            "DECLARE @h uniqueidentifier = (SELECT conversation_handle FROM sys.conversation_endpoints WHERE is_initiator = 1);
             END CONVERSATION @h WITH CLEANUP; {REVOKE}"
        ))
        .await;
        let flushed = sender.flush().await;
        assert_eq!(flushed.is_ok(), is_confirmed, "{flushed:?}");
    }
}
