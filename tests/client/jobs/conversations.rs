//! Replies, sends and ends of jobs.

use std::time::Duration;

use ssbroker::client::{DeliveryRef, PoolOptions};
use ssbroker::{Delivery, Handler, HandlerError, Sender, with_state};
use tokio::time::sleep;

use super::{
    DEAD, DONE, JOBS, QUEUE, STORE, Shop, drain, seconds, shop, shop_on_any_server, spawn, store, text,
};
use crate::client::shared_dialogs::FINISHED;
use crate::support::TABLES_WITHOUT_PUMP;

#[tokio::test(start_paused = true)]
async fn statements_replies_and_sends_take_effect_once_and_lock_no_dialog_meanwhile() {
    let shop = shop_on_any_server().await;
    let handler =
        with_state(shop.admin.sender("web", "shipping"), async |delivery: Delivery, shipping: Sender| {
            let body = text(&delivery);
            delivery.reply("DEFAULT", &*body).await?;
            delivery.send_to(&shipping, "DEFAULT", &*body).await?;
            delivery.execute(STORE, &[body.as_str().into()]).await?;
            delivery.end().await?;
            match (body.as_str(), delivery.attempt()) {
                ("hangs", _) => std::future::pending().await,
                (_, 1) => Err("the first attempt fails".into()),
                _ => Ok(()),
            }
        });
    let sender = shop.admin.sender("web", "orders").key("one");
    for body in ["hangs", "a", "b", "c"] {
        sender.send("DEFAULT", body).await.unwrap();
    }
    let _worker = spawn(shop.replica().await.worker(QUEUE, handler).jobs(4));
    shop.expect("Shipping", 3, seconds(5)).await;
    for queue in ["Web", "Shipping"] {
        let mut queued = shop.queued(queue).await;
        queued.sort();
        assert_eq!(queued, ["a", "b", "c"], "{queue}");
    }
    assert_eq!((shop.count(JOBS).await, shop.count(FINISHED).await), (1, 0));
}

#[tokio::test(start_paused = true)]
async fn a_rejected_reply_fails_only_its_own_job() {
    let shop = shop_on_any_server().await;
    shop.send_jobs("job", 10).await;
    let handler = async |delivery: Delivery| {
        delivery.reply(if text(&delivery) == "job 3" { "unknown" } else { "DEFAULT" }, "done").await?;
        store(delivery).await
    };
    let _worker = spawn(shop.admin.worker(QUEUE, handler).jobs(10));
    shop.expect(&format!("{JOBS} WHERE attempts > 1 AND last_reason LIKE N'%unknown%'"), 1, seconds(10))
        .await;
    shop.expect(JOBS, 1, seconds(1)).await;
    assert_eq!((shop.count("Done").await, shop.queued("Web").await.len()), (9, 9));
}

#[tokio::test(start_paused = true)]
async fn a_conversation_ends_after_its_jobs_so_that_they_can_still_reply() {
    let shop = shop_on_any_server().await;
    let dialog = shop.admin.dialog("web", "orders").begin().await.unwrap();
    for body in ["slow", "last"] {
        dialog.send("DEFAULT", body).await.unwrap();
    }
    let handler = async |delivery: Delivery| match text(&delivery).as_str() {
        "last" => delivery.end().await,
        _ => {
            sleep(seconds(20)).await;
            delivery.reply("DEFAULT", "late").await
        }
    };
    drain(shop.admin.worker(QUEUE, handler).jobs(4)).await;
    let types = shop.texts("SELECT RIGHT(message_type_name, 7) FROM Web ORDER BY queuing_order").await;
    assert_eq!(types, ["DEFAULT", "dDialog"]);
}

struct WithHook;

impl Handler for WithHook {
    async fn handle(&self, delivery: &mut DeliveryRef<'_>) -> Result<(), HandlerError> {
        if delivery.attempt() < 4 {
            return Err("not yet".into());
        }
        delivery.reply(&"DEFAULT".try_into()?, "too late").await?;
        Ok(delivery.execute(STORE, &["job".into()]).await.map(drop)?)
    }

    async fn on_end(&self, delivery: &mut DeliveryRef<'_>) -> Result<(), HandlerError> {
        Ok(delivery.execute(STORE, &["end".into()]).await.map(drop)?)
    }
}

#[tokio::test(start_paused = true)]
async fn the_end_dialog_message_waits_for_the_jobs_and_a_late_reply_is_kept() {
    let shop = Shop::on_any_server(&TABLES_WITHOUT_PUMP).await;
    shop.run("DECLARE @h uniqueidentifier; BEGIN DIALOG @h FROM SERVICE web TO SERVICE 'orders' WITH ENCRYPTION = OFF;
        SEND ON CONVERSATION @h (0x01); SEND ON CONVERSATION @h (0x02); END CONVERSATION @h").await;
    drain(shop.admin.worker(QUEUE, WithHook).jobs(4)).await;
    assert_eq!(shop.texts("SELECT body FROM Done ORDER BY id").await, ["job", "job", "end"]);
    let open = shop.count("sys.conversation_endpoints WHERE is_initiator = 0 AND state <> 'CD'").await;
    assert_eq!((open, shop.count("ssbroker.unsent").await, shop.count(JOBS).await), (0, 2, 0));
    // The database's own id would change with NEW_BROKER.
    assert_eq!(shop.count("ssbroker.unsent WHERE broker_instance = N'CURRENT DATABASE'").await, 2);
}

#[tokio::test(start_paused = true)]
async fn each_late_reply_of_a_job_is_kept_with_its_own_body() {
    const REPLIES: [&str; 3] = ["first", "", "the third"];
    let shop = Shop::on_any_server(&TABLES_WITHOUT_PUMP).await;
    shop.run("DECLARE @h uniqueidentifier; BEGIN DIALOG @h FROM SERVICE web TO SERVICE 'orders' WITH ENCRYPTION = OFF;
        SEND ON CONVERSATION @h (0x01); END CONVERSATION @h").await;
    let answer = async |delivery: Delivery| {
        for body in REPLIES {
            delivery.reply("DEFAULT", body.as_bytes().to_vec()).await?;
        }
        Ok(())
    };
    drain(shop.admin.worker(QUEUE, answer).jobs(4)).await;
    let kept = "SELECT ISNULL(CAST(message_body AS varchar(20)), '') FROM ssbroker.unsent ORDER BY id";
    assert_eq!(shop.texts(kept).await, REPLIES);
}

#[tokio::test(start_paused = true)]
async fn a_late_reply_is_resent_to_the_database_that_asked() {
    for runs_jobs in [false, true] {
        let shop = Shop::start(&TABLES_WITHOUT_PUMP).await;
        shop.create_roles().await;
        shop.run("ALTER SERVICE web (ADD CONTRACT [DEFAULT]); GRANT SEND ON SERVICE::orders TO public").await;
        let tenant = shop.server.create_database("Tenant").await;
        for sql in [
            "ALTER DATABASE Shop SET TRUSTWORTHY ON; ALTER DATABASE Tenant SET TRUSTWORTHY ON",
            "CREATE QUEUE Web; CREATE SERVICE web ON QUEUE Web ([DEFAULT]); GRANT SEND ON SERVICE::web TO public",
            "DECLARE @h uniqueidentifier; BEGIN DIALOG @h FROM SERVICE web TO SERVICE 'orders' WITH ENCRYPTION = OFF;
             SEND ON CONVERSATION @h (0x01); END CONVERSATION @h",
        ] {
            tenant.batch(sql).await.unwrap();
        }
        let grants = "ALTER ROLE ssbroker_consumer ADD MEMBER app; GRANT RECEIVE ON Orders TO app;
            GRANT VIEW DEFINITION ON SERVICE::orders TO app";
        let answer = async |delivery: Delivery| delivery.reply("DEFAULT", "too late").await;
        let worker = shop.log_in(grants).await.worker(QUEUE, answer);
        drain(if runs_jobs { worker.jobs(4) } else { worker }).await;

        let noted = shop.admin.unsent().list(0, 100).await.unwrap();
        let pool = shop.admin.dialog_pool(PoolOptions::default()).unwrap();
        assert!(pool.send_unsent(noted[0].id).await.unwrap());
        let replies =
            async |queue| shop.count(&format!("{queue} WHERE message_type_name = N'DEFAULT'")).await;
        assert_eq!((replies("Tenant.dbo.Web").await, replies("Web").await), (1, 0), "jobs: {runs_jobs}");
    }
}

#[tokio::test(start_paused = true)]
async fn an_end_with_an_error_reaches_its_own_sender_and_spares_a_shared_dialog() {
    let shop = shop_on_any_server().await;
    shop.send_jobs("shared", 1).await;
    for body in ["own", "replies"] {
        shop.admin.dialog("web", "orders").begin().await.unwrap().send("DEFAULT", body).await.unwrap();
    }
    let handler = async |delivery: Delivery| {
        if text(&delivery) == "replies" {
            delivery.reply("DEFAULT", "first").await?;
        }
        delivery.end_with_error(400, "it is invalid").await?;
        store(delivery).await
    };
    drain(shop.admin.worker(QUEUE, handler).jobs(4)).await;
    assert_eq!(shop.texts("SELECT body FROM Done ORDER BY body").await, ["own", "replies"]);
    assert_eq!(shop.letters().await, vec![("refused".into(), 1, "error 400: it is invalid".into()); 3]);
    assert_eq!(
        (shop.count("Web WHERE message_type_name LIKE N'%/Error'").await, shop.queued("Web").await.len()),
        (2, 1)
    );
}

#[tokio::test(start_paused = true)]
async fn a_requester_on_the_same_queue_keeps_its_replies() {
    let shop = shop().await;
    let answer = async |delivery: Delivery| {
        sleep(Duration::from_millis(20)).await;
        delivery.reply("DEFAULT", text(&delivery)).await?;
        delivery.end().await
    };
    let _answering = spawn(shop.replica().await.worker("dbo.Shipping", answer).jobs(4));
    let _jobs = spawn(shop.replica().await.worker(QUEUE, store).jobs(4));
    let (asking, link) = shop.replica_behind_link().await;
    link.delay(5..=30, 1);
    for number in 0..20 {
        shop.send_jobs(&format!("job {number}"), 2).await;
        let question = format!("question {number}");
        let reply = asking.request("orders", "shipping", "DEFAULT", &*question).await.unwrap();
        assert_eq!(reply.body.to_text().unwrap(), question);
    }
    shop.expect(DONE, 40, seconds(2)).await;
    assert_eq!((shop.count(DEAD).await, shop.count(&format!("{DONE} WHERE body LIKE N'q%'")).await), (0, 0));
}
