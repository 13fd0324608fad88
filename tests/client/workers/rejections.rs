//! A handler ends a conversation with an error: what is kept of its message, and how the sender learns of it.

use std::time::Duration;

use ssbroker::client::{PoisonAction, PoisonPolicy, Table, UnknownType};
use ssbroker::{Broker, Delivery, Handler, HandlerError, HandlerResult};

use crate::client::fixtures::work::drain;
use crate::client::shared_dialogs::{STORE, Shop};
use crate::support::until_number;

const LETTERS: &str =
    "SELECT CONCAT(CAST(message_body AS varchar(50)), N', ', reason) FROM ssbroker.dead_letters";
const LETTER: &str = "bad, error 422: no such address";
const DONE: &str = "SELECT body FROM dbo.Done ORDER BY body";
const READER: &str = "GRANT RECEIVE ON dbo.Orders TO app; GRANT INSERT ON dbo.Done TO app;
    ALTER AUTHORIZATION ON SERVICE::orders TO app;";

/// No worker has run yet, so each message gets a separate dialog.
async fn shop_with(bodies: &[&str]) -> Shop {
    let shop = Shop::start(&[]).await;
    shop.admin.install().await.unwrap().into_result().unwrap();
    send(&shop, bodies).await;
    shop
}

async fn send(shop: &Shop, bodies: &[&str]) {
    // The brokers of the shop would share dialogs.
    let broker = shop.server.connect().await;
    for body in bodies {
        broker.sender("web", "orders").send("DEFAULT", *body).await.unwrap();
    }
}

async fn store_and_reject(delivery: Delivery) -> HandlerResult {
    let body = delivery.message().body.to_text()?;
    delivery.execute_deferred(STORE, &[body.as_str().into()]).await?;
    if body == "bad" { delivery.end_with_error(422, "no such address").await } else { Ok(()) }
}

async fn work(broker: &Broker, runs_jobs: bool, handler: impl Handler) {
    let worker = broker.worker("dbo.Orders", handler);
    drain(if runs_jobs { worker.jobs(4) } else { worker }).await;
}

/// Stores the code of each Error message that the sender gets, at the second attempt.
fn listen(shop: &Shop) {
    let worker = shop.admin.worker("dbo.Web", UnknownType::Ignore).on_error(|delivery, error| async move {
        delivery.execute(STORE, &[error.code.to_string().into()]).await?;
        if delivery.attempt() == 1 { Err("not yet".into()) } else { Ok(()) }
    });
    tokio::spawn(worker.jobs(1).run_forever());
}

async fn until_done(shop: &Shop, expected: &[&str]) {
    until_number(&shop.admin, "SELECT COUNT(*) FROM dbo.Done", |count| {
        count.unsigned_abs() as usize >= expected.len()
    })
    .await;
    assert_eq!(shop.texts(DONE).await, expected);
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn on_a_separate_dialog_the_work_commits_the_error_is_sent_and_the_body_is_kept() {
    for (runs_jobs, replies) in [(false, false), (false, true), (true, false), (true, true)] {
        let shop = shop_with(&[]).await;
        let consumer = shop.log_in(&format!("{READER} ALTER ROLE ssbroker_consumer ADD MEMBER app;")).await;
        send(&shop, &["good", "bad", "good"]).await;
        listen(&shop);

        work(&consumer, runs_jobs, move |delivery: Delivery| async move {
            if replies {
                delivery.reply("DEFAULT", "seen").await?;
            }
            store_and_reject(delivery).await
        })
        .await;
        until_done(&shop, &["422", "bad", "good", "good"]).await;
        assert_eq!(shop.texts(LETTERS).await, [LETTER], "jobs: {runs_jobs}, replies: {replies}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_requeued_message_that_is_rejected_again_is_kept_again() {
    for (runs_jobs, has_procedure) in [(false, true), (true, true), (true, false)] {
        let shop = shop_with(&["bad"]).await;
        if !has_procedure {
            shop.run("DROP PROCEDURE ssbroker_internal.keeps_rejected").await;
        }
        work(&shop.admin, runs_jobs, store_and_reject).await;
        tokio::time::sleep(Duration::from_secs(30)).await;
        assert_eq!(shop.count("ssbroker.rejections").await, 0);

        let letters = shop.admin.dead_letters();
        assert!(letters.hand_back(letters.list(None, 0, 1).await.unwrap()[0].id).await.unwrap());
        work(&shop.admin, runs_jobs, store_and_reject).await;
        assert_eq!(shop.texts(DONE).await, ["bad", "bad"]);
        assert_eq!(shop.texts(LETTERS).await, [LETTER]);
    }
}

#[tokio::test(start_paused = true)]
async fn two_replicas_keep_each_message_of_an_unknown_type_once() {
    let shop = shop_with(&["any"; 10]).await;
    let other = shop.replica().await;
    tokio::join!(
        work(&shop.admin, false, UnknownType::EndWithError),
        work(&other, false, UnknownType::EndWithError)
    );
    assert_eq!(shop.texts(LETTERS).await, ["any, error 2: there is no handler for message type DEFAULT"; 10]);
}

#[tokio::test(start_paused = true)]
async fn a_message_from_the_pump_of_another_database_is_kept() {
    let shop = shop_with(&[]).await;
    shop.run("CREATE DATABASE Far; ALTER DATABASE Far SET TRUSTWORTHY ON;").await;
    let far = Broker::connect(&shop.server.emulator.connection_string("Far")).await.unwrap();
    far.install().await.unwrap().into_result().unwrap();
    far.batch("CREATE QUEUE dbo.Outbox; CREATE SERVICE far ON QUEUE dbo.Outbox;").await.unwrap();
    far.sender("far", "orders").dialog_per_message().send("DEFAULT", "bad").await.unwrap();

    work(&shop.admin, true, store_and_reject).await;
    assert_eq!(shop.texts(LETTERS).await, [LETTER]);
}

#[tokio::test(start_paused = true)]
async fn a_login_that_cannot_store_a_dead_letter_leaves_the_message_until_it_has_the_role() {
    let shop = shop_with(&[]).await;
    let consumer = shop.log_in(READER).await;
    send(&shop, &["bad", "good"]).await;
    listen(&shop);
    tokio::spawn(consumer.worker("dbo.Orders", store_and_reject).run_forever());

    tokio::time::sleep(Duration::from_secs(10)).await;
    assert_eq!(shop.texts(DONE).await, ["good"]);
    assert_eq!(shop.count("dbo.Orders WITH (NOLOCK) WHERE message_type_name = N'DEFAULT'").await, 1);

    shop.run("ALTER ROLE ssbroker_consumer ADD MEMBER app;").await;
    until_done(&shop, &["422", "bad", "good"]).await;
    assert_eq!(shop.texts(LETTERS).await, [LETTER]);
}

#[tokio::test(start_paused = true)]
async fn the_caller_of_a_request_gets_the_error_and_no_dead_letter_is_needed() {
    for has_tables in [true, false] {
        let shop = if has_tables { shop_with(&[]).await } else { Shop::start(&[]).await };
        let consumer = match has_tables {
            true => shop.log_in(&format!("{READER} ALTER ROLE ssbroker_consumer ADD MEMBER app;")).await,
            false => shop.replica().await,
        };
        let handler = async |delivery: Delivery| match delivery.message().body.as_bytes() {
            b"failing" => Err("it fails".into()),
            _ => store_and_reject(delivery).await,
        };
        tokio::spawn(consumer.worker("dbo.Orders", handler).run_forever());

        let error_of = async |body: &'static str| {
            shop.admin.request("web", "orders", "DEFAULT", body).await.unwrap_err().to_string()
        };
        assert!(error_of("bad").await.contains("no such address"));
        if has_tables {
            assert_eq!(shop.count("ssbroker.dead_letters").await, 0);
        } else {
            assert!(error_of("failing").await.contains("it fails"));
        }
    }
}

#[tokio::test(start_paused = true)]
async fn the_policy_that_ends_leaves_no_dead_letter_but_a_rejection_on_a_dialog_of_other_code_does() {
    let shop = shop_with(&["poison"]).await;
    listen(&shop);
    let failing = shop.admin.worker("dbo.Orders", async |_: Delivery| Err(HandlerError::refuse("no")));
    drain(failing.poison(PoisonPolicy::new(1, PoisonAction::EndConversation))).await;

    for runs_jobs in [false, true] {
        let dialog = shop.admin.dialog("web", "orders").begin().await.unwrap();
        dialog.send("DEFAULT", "bad").await.unwrap();
        work(&shop.admin, runs_jobs, store_and_reject).await;
    }
    until_done(&shop, &["1", "422", "422", "bad", "bad"]).await;
    assert_eq!(shop.texts(LETTERS).await, [LETTER; 2]);
}

#[tokio::test(start_paused = true)]
async fn on_error_gets_the_errors_of_a_service_with_its_own_handler_and_nothing_else() {
    let shop = Shop::start(&[]).await;
    for ending in ["", "WITH ERROR = 402 DESCRIPTION = N'card <declined>'"] {
        shop.admin.sender("web", "orders").dialog_per_message().send("DEFAULT", "order").await.unwrap();
        shop.run(&format!(
            "DECLARE @h uniqueidentifier; RECEIVE TOP (1) @h = conversation_handle FROM dbo.Orders;
            SEND ON CONVERSATION @h ('reply'); END CONVERSATION @h {ending};"
        ))
        .await;
    }

    let worker =
        shop.admin.worker("dbo.Web", UnknownType::Refuse).at_service("web", store_and_reject).unwrap();
    drain(worker.on_error(|delivery, error| async move {
        delivery.execute(STORE, &[error.description.into()]).await.map(drop)
    }))
    .await;
    assert_eq!(shop.texts(DONE).await, ["card <declined>", "reply", "reply"]);
    assert_eq!(shop.count("sys.conversation_endpoints WHERE state <> 'CD'").await, 0);
}

#[tokio::test(start_paused = true)]
async fn a_message_is_kept_if_its_sender_can_no_longer_get_the_error() {
    let shop = shop_with(&[]).await;
    for has_procedure in [true, false] {
        if !has_procedure {
            shop.run("DROP PROCEDURE ssbroker_internal.keeps_rejected").await;
        }
        for (runs_jobs, ending) in [(false, ""), (true, ""), (false, "WITH ERROR = 1 DESCRIPTION = N'gone'")]
        {
            shop.run(&format!(
                "DELETE FROM ssbroker.dead_letters; DECLARE @h uniqueidentifier;
                BEGIN DIALOG @h FROM SERVICE web TO SERVICE 'orders' WITH ENCRYPTION = OFF;
                SEND ON CONVERSATION @h ('bad'); END CONVERSATION @h {ending};"
            ))
            .await;

            work(&shop.admin, runs_jobs, store_and_reject).await;
            assert_eq!(shop.texts(LETTERS).await, [LETTER], "{has_procedure}, {runs_jobs}, {ending}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_batch_keeps_the_message_that_it_rejects_on_a_separate_dialog() {
    let shop = shop_with(&[]).await;
    let mut receiver = shop.admin.receive("dbo.Orders").open().await.unwrap();
    for way in ["borrowed", "taken", "more"] {
        send(&shop, &[if way == "more" { "good" } else { "bad" }]).await;
        let mut batch = receiver.next().await.unwrap();
        let conversation = match way {
            "borrowed" => batch.messages()[0].conversation,
            "taken" => batch.take_messages()[0].conversation,
            _ => {
                send(&shop, &["bad"]).await;
                batch.receive_more().await.unwrap()[0].conversation
            }
        };
        batch.end_with_error(conversation, 0, "an invalid code").await.unwrap_err();
        batch.end_with_error(conversation, 422, "no such address").await.unwrap();
        batch.commit().await.unwrap();
    }
    assert_eq!(shop.texts(LETTERS).await, [LETTER; 3]);

    // The owner of this dialog may have no copy either.
    let dialog = shop.admin.dialog("web", "orders").begin().await.unwrap();
    dialog.send("DEFAULT", "bad").await.unwrap();
    let mut batch = receiver.next().await.unwrap();
    let conversation = batch.messages()[0].conversation;
    batch.end_with_error(conversation, 422, "no such address").await.unwrap();
    batch.commit().await.unwrap();
    assert_eq!(shop.count("ssbroker.dead_letters").await, 4);
}

#[tokio::test(start_paused = true)]
async fn a_worker_finds_the_requeued_dead_letter_of_a_receiver_that_names_no_schema() {
    let shop = shop_with(&["good"]).await;
    let mut receiver = shop.admin.receive("Orders").open().await.unwrap();
    let mut batch = receiver.next().await.unwrap();
    let conversation = batch.messages()[0].conversation;
    batch.end_with_error(conversation, 422, "no such address").await.unwrap();
    batch.commit().await.unwrap();
    assert_eq!(shop.texts("SELECT queue_name FROM ssbroker.dead_letters").await, ["[dbo].[Orders]"]);

    let letters = shop.admin.dead_letters();
    assert!(letters.hand_back(letters.list(None, 0, 1).await.unwrap()[0].id).await.unwrap());
    work(&shop.admin, false, store_and_reject).await;
    assert_eq!(shop.texts(DONE).await, ["good"]);
}

#[tokio::test(start_paused = true)]
async fn a_worker_that_gets_the_error_of_a_dropped_sender_before_the_pump_handles_the_message() {
    for runs_jobs in [false, true] {
        let shop = shop_with(&[]).await;
        shop.run("ALTER QUEUE ssbroker_internal.pump_queue WITH ACTIVATION (STATUS = OFF)").await;
        send(&shop, &["good"]).await;
        shop.run("DROP SERVICE web").await;
        until_number(&shop.admin, "SELECT COUNT(*) FROM dbo.Orders", |count| count == 2).await;

        work(&shop.admin, runs_jobs, store_and_reject).await;
        assert_eq!(shop.texts(DONE).await, ["good"]);
    }
}

#[tokio::test(start_paused = true)]
async fn ensure_tables_names_the_script_and_the_role_if_the_dead_letters_are_hidden() {
    let shop = shop_with(&[]).await;
    let consumer = shop.log_in(READER).await;
    let error = consumer.ensure_tables(&[Table::DeadLetters]).await.unwrap_err().to_string();
    assert!(error.contains("sql/05-dead-letters.sql") && error.contains("ssbroker_consumer"), "{error}");
    assert!(!error.contains("GRANT CREATE"), "{error}");
}
