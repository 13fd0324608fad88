//! No handler and no policy ends a dialog that other senders share.

use std::time::Duration;

use ssbroker::client::sending::PoolOptions;
use ssbroker::client::{PoisonAction, PoisonPolicy, Table, UnknownType};
use ssbroker::{Broker, Delivery, ErrorKind, Handler, HandlerResult, Worker};

use super::{FINISHED, OPEN_DIALOGS, STORE, Shop};
use crate::support::{Log, until_number};

const TABLES: [Table; 3] = [Table::DeadLetters, Table::Sending, Table::SendProcedure];
const STAYS_OPEN: &str = "other senders share";

async fn store(delivery: &Delivery) -> HandlerResult<String> {
    let body = delivery.message().body.to_text()?;
    delivery.execute(STORE, &[body.as_str().into()]).await?;
    Ok(body)
}

async fn store_and_end(delivery: Delivery) -> HandlerResult {
    store(&delivery).await?;
    delivery.end().await
}

async fn end_with_error_if_bad(delivery: Delivery) -> HandlerResult {
    match store(&delivery).await?.as_str() {
        "bad" => delivery.end_with_error(400, "no such customer").await,
        _ => Ok(()),
    }
}

async fn drain(worker: Worker<impl Handler>) -> ssbroker::Result<()> {
    worker.drain_then_exit(Duration::from_millis(200)).run_forever().await.map(drop)
}

impl Shop {
    /// Sends each body on the dialog of one slot, and on one dialog of the pump.
    async fn send_on_shared_dialogs(&self, bodies: &[&str]) {
        self.run("EXEC ssbroker.set_target N'orders', N'shared'").await;
        for body in bodies {
            self.admin.sender("web", "orders").key(1).send("DEFAULT", *body).await.unwrap();
            self.run(&format!("EXEC ssbroker.send N'web', N'orders', N'{body}', @key = N'1'")).await;
        }
        let count = 2 * bodies.len() as i32;
        until_number(&self.admin, "SELECT COUNT(*) FROM Orders", |queued| queued == count).await;
    }

    /// A consumer with the documented role, which cannot read the pump's table of dialogs.
    async fn consumer(&self) -> Broker {
        self.create_roles().await;
        self.log_in(
            "ALTER ROLE ssbroker_consumer ADD MEMBER app; GRANT RECEIVE ON dbo.Orders TO app; GRANT INSERT ON dbo.Done TO app;
             ALTER AUTHORIZATION ON SERVICE::orders TO app; GRANT SEND ON SERVICE::orders TO public;",
        )
        .await
    }
}

#[tokio::test(start_paused = true)]
async fn end_leaves_a_shared_dialog_open_and_logs_that_once() {
    for has_role in [false, true] {
        let (shop, log) = (Shop::start(&TABLES).await, Log::capture());
        let consumer = if has_role { shop.consumer().await } else { shop.replica().await };
        shop.send_on_shared_dialogs(&["a", "b"]).await;
        shop.run("EXEC ssbroker.send N'web', N'orders', N'without a key'").await;
        drain(consumer.worker("dbo.Orders", store_and_end)).await.unwrap();
        assert_eq!((shop.count("Done").await, shop.count(FINISHED).await), (5, 0));
        assert_eq!(log.lines_with(STAYS_OPEN).len(), 1);
    }
}

#[tokio::test(start_paused = true)]
async fn a_batch_of_many_conversations_ends_only_those_that_nobody_shares() {
    let shop = Shop::start(&TABLES).await;
    let consumer = shop.consumer().await;
    shop.send_on_shared_dialogs(&["a"]).await;
    for key in 0..40 {
        shop.admin.sender("web", "orders").key(key).send("DEFAULT", "shared").await.unwrap();
        shop.admin.dialog("web", "orders").begin().await.unwrap().send("DEFAULT", "own").await.unwrap();
    }
    let only_ends = |delivery: Delivery| async move { delivery.end().await };
    drain(consumer.worker("dbo.Orders", only_ends)).await.unwrap();
    assert_eq!(shop.count(&format!("{FINISHED} AND is_initiator = 1")).await, 40);
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn one_shared_dialog_is_found_wherever_it_stands_in_a_batch() {
    // The owner's batches look up all their dialogs at once. They have 1, 8 and then up to 64 conversations.
    for (tables, uses_pump) in [(&TABLES[..0], false), (&TABLES[..], false), (&TABLES[..], true)] {
        for shared in [1, 9, 25, 49] {
            let shop = Shop::start(tables).await;
            for position in 0..50 {
                if position != shared {
                    shop.admin
                        .dialog("web", "orders")
                        .begin()
                        .await
                        .unwrap()
                        .send("DEFAULT", "own")
                        .await
                        .unwrap();
                } else if uses_pump {
                    shop.run("EXEC ssbroker.set_target N'orders', N'shared'").await;
                    shop.run("EXEC ssbroker.send N'web', N'orders', N'shared', @key = N'1'").await;
                    until_number(&shop.admin, "SELECT COUNT(*) FROM Orders", |queued| queued > shared).await;
                } else {
                    shop.admin.sender("web", "orders").key(1).send("DEFAULT", "shared").await.unwrap();
                }
            }
            let only_ends = |delivery: Delivery| async move { delivery.end().await };
            drain(shop.admin.worker("dbo.Orders", only_ends)).await.unwrap();
            assert_eq!(
                shop.count(&format!("{FINISHED} AND is_initiator = 1")).await,
                49,
                "{shared}, {uses_pump}"
            );
        }
    }
}

#[tokio::test(start_paused = true)]
async fn end_with_error_dead_letters_only_its_own_message() {
    for has_role in [false, true] {
        let shop = Shop::start(&TABLES).await;
        let consumer = if has_role { shop.consumer().await } else { shop.replica().await };
        shop.send_on_shared_dialogs(&["before", "bad", "after"]).await;
        drain(consumer.worker("dbo.Orders", end_with_error_if_bad)).await.unwrap();
        assert_eq!(
            shop.texts("SELECT body FROM Done ORDER BY body").await,
            ["after", "after", "before", "before"]
        );
        let letters = shop.texts("SELECT cause + N': ' + reason FROM ssbroker.dead_letters").await;
        assert_eq!(letters, ["refused: error 400: no such customer"; 2]);
        assert_eq!(shop.count(FINISHED).await, 0);
    }
}

#[tokio::test(start_paused = true)]
async fn the_policies_that_end_a_conversation_dead_letter_instead() {
    let shop = Shop::start(&TABLES).await;
    shop.send_on_shared_dialogs(&["bad", "good"]).await;
    let fails_if_bad = |delivery: Delivery| async move {
        if store(&delivery).await? == "bad" { Err("it fails".into()) } else { Ok(()) }
    };
    let policy = PoisonPolicy::new(2, PoisonAction::EndConversation);
    drain(shop.admin.worker("dbo.Orders", fails_if_bad).poison(policy)).await.unwrap();
    assert_eq!((shop.count("Done").await, shop.count("ssbroker.dead_letters").await), (2, 2));

    shop.send_on_shared_dialogs(&["unknown"]).await;
    drain(shop.admin.worker("dbo.Orders", UnknownType::EndWithError)).await.unwrap();
    assert_eq!((shop.count("ssbroker.dead_letters").await, shop.count(FINISHED).await), (4, 0));
}

#[tokio::test(start_paused = true)]
async fn without_a_dead_letter_table_the_message_stays_and_the_worker_stops() {
    let shop = Shop::start(&[]).await;
    shop.admin.sender("web", "orders").send("DEFAULT", "bad").await.unwrap();
    let error = drain(shop.admin.worker("dbo.Orders", end_with_error_if_bad)).await.unwrap_err();
    assert!(error.kind() == ErrorKind::Handler && error.to_string().contains("dead-letter table"), "{error}");
    assert_eq!((shop.count("Orders").await, shop.count("Done").await, shop.count(FINISHED).await), (1, 0, 0));
}

#[tokio::test(start_paused = true)]
async fn a_handler_of_replies_cannot_end_the_dialog_either() {
    let shop = Shop::start(&[]).await;
    shop.admin.sender("web", "orders").send("DEFAULT", "order").await.unwrap();
    let replies = |delivery: Delivery| async move { delivery.reply("DEFAULT", "reply").await };
    drain(shop.admin.worker("dbo.Orders", replies)).await.unwrap();
    drain(shop.admin.worker("dbo.Web", store_and_end)).await.unwrap();
    assert_eq!((shop.count("Done").await, shop.count(FINISHED).await), (1, 0));
}

#[tokio::test(start_paused = true)]
async fn a_dialog_that_its_sender_has_closed_or_retired_is_ended() {
    let shop = Shop::start(&[]).await;
    let retiring =
        shop.admin.dialog_pool(PoolOptions::default().try_end_of_stream("DEFAULT").unwrap()).unwrap();
    for sender in [shop.admin.sender("web", "orders"), retiring.sender("web", "orders")] {
        sender.send("DEFAULT", "order").await.unwrap();
        sender.close().await.unwrap();
    }
    drain(shop.admin.worker("dbo.Orders", |delivery: Delivery| async move { delivery.end().await }))
        .await
        .unwrap();
    let unended = "sys.conversation_endpoints WHERE is_initiator = 0 AND state NOT IN ('DO', 'CD')";
    assert_eq!((shop.count(unended).await, shop.count(OPEN_DIALOGS).await), (0, 0));
}

#[tokio::test(start_paused = true)]
async fn an_initiator_in_another_database_is_recognised_if_the_login_can_read_it() {
    let shop = Shop::start(&[]).await;
    let other = shop.server.create_database("Front ]door").await;
    other.batch("ALTER DATABASE [Front ]]door] SET TRUSTWORTHY ON; CREATE QUEUE q; CREATE SERVICE front ON QUEUE q").await.unwrap();
    other.ensure_tables(&[Table::SendProcedure]).await.unwrap().into_result().unwrap();
    shop.run("GRANT SEND ON SERVICE::orders TO public").await;
    other.batch("EXEC ssbroker.set_target N'orders', N'shared'").await.unwrap();
    other.sender("front", "orders").send("DEFAULT", "slot").await.unwrap();
    other.batch("EXEC ssbroker.send N'front', N'orders', N'pump'").await.unwrap();
    other.dialog("front", "orders").begin().await.unwrap().send("DEFAULT", "own").await.unwrap();
    until_number(&shop.admin, "SELECT COUNT(*) FROM Orders", |queued| queued == 3).await;
    drain(shop.admin.worker("dbo.Orders", store_and_end)).await.unwrap();
    assert_eq!((shop.count("Done").await, shop.count(FINISHED).await), (3, 1));
}

/// The manual states this risk.
#[tokio::test(start_paused = true)]
async fn a_dialog_whose_initiator_is_hidden_from_the_login_is_ended_as_asked() {
    let shop = Shop::start(&TABLES).await;
    let consumer = shop.consumer().await;
    let other = shop.server.create_database("Front").await;
    other
        .batch("ALTER DATABASE Front SET TRUSTWORTHY ON; CREATE QUEUE q; CREATE SERVICE front ON QUEUE q")
        .await
        .unwrap();
    other.share_dialogs("orders");
    other.sender("front", "orders").send("DEFAULT", "slot").await.unwrap();
    drain(consumer.worker("dbo.Orders", store_and_end)).await.unwrap();
    assert_eq!((shop.count("Done").await, shop.count(FINISHED).await), (1, 1));
}

#[tokio::test(start_paused = true)]
async fn an_end_that_cannot_see_the_initiator_warns_once_but_not_for_a_single_message() {
    for (runs_jobs, messages, warnings) in [(false, 1, 0), (false, 2, 1), (true, 1, 0), (true, 2, 1)] {
        let log = Log::capture();
        let shop = Shop::start(&[Table::DeadLetters, Table::Sending, Table::WorkItems]).await;
        let consumer = shop.consumer().await;
        let other = shop.server.create_database("Front").await;
        let objects =
            "ALTER DATABASE Front SET TRUSTWORTHY ON; CREATE QUEUE q; CREATE SERVICE front ON QUEUE q";
        other.batch(objects).await.unwrap();

        for _ in 0..2 {
            let dialog = other.dialog("front", "orders").begin().await.unwrap();
            for _ in 0..messages {
                dialog.send("DEFAULT", "order").await.unwrap();
            }
        }
        let worker = consumer.worker("dbo.Orders", store_and_end);
        drain(if runs_jobs { worker.jobs(1) } else { worker }).await.unwrap();

        let case = format!("jobs: {runs_jobs}, messages: {messages}");
        assert_eq!(shop.count("Done").await, 2 * messages, "{case}");
        assert_eq!(log.lines_with("cannot inspect the initiator").len(), warnings, "{case}");
    }
}
