//! Senders that repair a dialog, and requesters.

use std::time::Duration;

use ssbroker::ErrorKind;
use ssbroker::client::requests::DiscardReplies;
use ssbroker::client::workers::UnknownType;

use super::super::rejections::reject;
use super::super::stage::Stage;
use super::{ERRORS, INITIATORS, REPLY_AND_REJECT, STORED, codes, reject_and_defer};
use crate::support::Log;

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn a_sender_stores_the_error_of_a_dialog_that_it_repairs() {
    for call in ["send", "flush", "close"] {
        let stage = Stage::start().await;
        let orders = stage.broker.sender("web", "orders").key("customer 7");
        orders.send("DEFAULT", "first").await.unwrap();
        reject(&stage, "dbo.Inbox", "declined").await;
        match call {
            "send" => orders.send("DEFAULT", "second").await.unwrap(),
            "flush" => orders.flush().await.unwrap(),
            _ => orders.close().await.unwrap(),
        }
        assert_eq!((stage.count(ERRORS).await, codes(&stage).await), (0, vec![402]), "{call}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_sender_leaves_a_dialog_open_whose_rejection_waits_as_a_job() {
    let stage = Stage::start().await;
    let orders = stage.broker.sender("web", "orders").key("customer 7");
    orders.send("DEFAULT", "first").await.unwrap();
    reject_and_defer(&stage).await;

    orders.flush().await.unwrap();
    assert_eq!((stage.count(INITIATORS).await, stage.count(STORED).await), (1, 0));

    stage.sql("UPDATE ssbroker.work_items SET due = DATEADD(hour, -2, due);").await;
    let worker = stage.broker.worker("dbo.Replies", UnknownType::Ignore).jobs(1);
    worker.run_until(stage.has(0, INITIATORS)).await.unwrap();
    assert_eq!(codes(&stage).await, [402]);
}

#[tokio::test(start_paused = true)]
async fn a_sender_that_cannot_read_the_jobs_stores_the_rejection_before_it_ends_the_dialog() {
    let stage = Stage::start().await;
    let login = ssbroker::Broker::connect(&stage.login("app").await).await.unwrap();
    stage
        .sql(
            "ALTER ROLE ssbroker_sender ADD MEMBER app; GRANT RECEIVE ON dbo.Replies TO app;
            GRANT REFERENCES ON CONTRACT::[DEFAULT] TO app; GRANT SEND ON SERVICE::orders TO public;
            DENY SELECT ON ssbroker.work_items TO app;",
        )
        .await;
    let orders = login.sender("web", "orders").key("customer 7");
    orders.send("DEFAULT", "first").await.unwrap();
    reject_and_defer(&stage).await;

    orders.flush().await.unwrap();
    assert_eq!((stage.count(INITIATORS).await, codes(&stage).await), (0, vec![402]));
}

#[tokio::test(start_paused = true)]
async fn a_sender_goes_on_if_storing_the_error_dooms_its_repair() {
    let stage = Stage::start().await;
    let orders = stage.broker.sender("web", "orders").key("customer 7");
    orders.send("DEFAULT", "first").await.unwrap();
    reject(&stage, "dbo.Inbox", "declined").await;
    stage
        .sql(&format!(
            "CREATE TRIGGER ssbroker_internal.dooms ON {STORED} AFTER INSERT AS THROW 50001, N'no', 1;"
        ))
        .await;

    let log = Log::capture();
    orders.send("DEFAULT", "second").await.unwrap();
    assert_eq!(stage.count("dbo.Inbox").await, 1);
    assert!(!log.lines_with("could not be stored").is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_dropped_target_is_no_rejection_of_a_pools_idle_dialog() {
    let stage = Stage::start().await;
    let orders = stage.broker.sender("web", "orders");
    orders.send("DEFAULT", "first").await.unwrap();
    stage.receive("dbo.Inbox", 1).await;
    stage.sql("DROP SERVICE orders;").await;

    let log = Log::capture();
    orders.flush().await.unwrap();
    assert_eq!((stage.count(ERRORS).await, stage.count(STORED).await), (0, 0));
    assert_eq!(log.lines_with("code=-8470").len(), 1);
}

#[tokio::test(start_paused = true)]
async fn a_requester_stores_an_error_that_its_caller_does_not_get_unless_it_has_timed_out() {
    let stage = Stage::start().await;
    let requester = stage.broker.requester("web", DiscardReplies).remember_as("web").open().await.unwrap();
    for (caller, stored, logged) in
        [("waits", 0, 0), ("has a reply", 1, 1), ("timed out", 0, 1), ("gone", 1, 1), ("resumes", 1, 1)]
    {
        let log = Log::capture();
        let request = match caller {
            "resumes" => requester.request("orders", "DEFAULT", "quote"),
            _ => stage.broker.request("web", "orders", "DEFAULT", "quote"),
        };
        let pending = request.timeout(Duration::from_secs(20)).post().await.unwrap();
        match caller {
            "waits" => {
                reject(&stage, "dbo.Inbox", "declined").await;
                assert_eq!(pending.reply().await.unwrap_err().kind(), ErrorKind::RequestFailed);
            }
            "has a reply" => {
                stage.sql(REPLY_AND_REJECT).await;
                drop(pending.reply().await.unwrap());
            }
            "timed out" => {
                assert_eq!(pending.reply().await.unwrap_err().kind(), ErrorKind::ReplyTimeout);
                reject(&stage, "dbo.Inbox", "declined").await;
            }
            "gone" => {
                drop(pending);
                reject(&stage, "dbo.Inbox", "declined").await;
            }
            _ => {
                drop(pending);
                stage.sql(REPLY_AND_REJECT).await;
            }
        }

        stage.has(0, INITIATORS).await;
        assert_eq!(codes(&stage).await, vec![402; stored], "{caller}");
        assert_eq!(log.lines_with("a conversation failed").len(), logged, "{caller}");
        stage.sql(&format!("DELETE FROM {STORED};")).await;
    }
}
