//! An Error message waits as a job, while other code has a reason to end its conversation.

use std::time::Duration;

use ssbroker::client::workers::UnknownType;
use ssbroker::{ConversationHandle, Delivery};
use tokio::time::sleep;

use super::super::stage::Stage;
use super::{INITIATORS, REPLY_AND_REJECT, STORED, codes, reject_and_defer, send_on_own_dialog};

const JOBS: &str = "ssbroker.work_items WITH (NOLOCK)";

async fn with_waiting_error() -> (Stage, ConversationHandle) {
    let stage = Stage::start().await;
    let dialog = send_on_own_dialog(&stage).await;
    reject_and_defer(&stage).await;
    (stage, dialog)
}

/// Lets a worker without `on_error` run the job, and expects the rejection to be stored once.
async fn assert_is_stored_after_the_job(stage: &Stage) {
    stage.sql("UPDATE ssbroker.work_items SET due = DATEADD(hour, -2, due);").await;
    let is_done = async {
        stage.has(0, JOBS).await;
        stage.has(0, INITIATORS).await;
    };
    stage.broker.worker("dbo.Replies", UnknownType::Ignore).jobs(1).run_until(is_done).await.unwrap();
    assert_eq!(codes(stage).await, [402]);
}

#[tokio::test(start_paused = true)]
async fn an_idle_ordered_worker_leaves_the_conversation_to_the_job() {
    let (stage, _) = with_waiting_error().await;
    let worker = stage.broker.worker("dbo.Replies", UnknownType::Ignore);
    worker.run_until(sleep(Duration::from_secs(70))).await.unwrap();

    assert_eq!((stage.count(INITIATORS).await, stage.count(STORED).await), (1, 0));
    assert_is_stored_after_the_job(&stage).await;
}

#[tokio::test(start_paused = true)]
async fn a_closing_sender_leaves_the_conversation_to_the_job() {
    let stage = Stage::start().await;
    let orders = stage.broker.sender("web", "orders").key("customer 7");
    orders.send("DEFAULT", "first").await.unwrap();
    reject_and_defer(&stage).await;
    orders.close().await.unwrap();

    assert_eq!((stage.count(INITIATORS).await, stage.count(STORED).await), (1, 0));
    assert_is_stored_after_the_job(&stage).await;
}

#[tokio::test(start_paused = true)]
async fn a_worker_that_gets_a_second_error_stores_the_first() {
    let stage = Stage::start().await;
    let dialog = stage.broker.dialog("web", "orders").lifetime(Duration::from_secs(30));
    dialog.begin().await.unwrap().send("DEFAULT", "order").await.unwrap();
    reject_and_defer(&stage).await;
    sleep(Duration::from_secs(35)).await;

    let worker = stage.broker.worker("dbo.Replies", UnknownType::Ignore);
    worker.run_until(stage.has(0, INITIATORS)).await.unwrap();
    assert_is_stored_after_the_job(&stage).await;
}

#[tokio::test(start_paused = true)]
async fn the_handler_of_a_reply_stores_it_with_either_kind_of_end() {
    for has_error in [false, true] {
        let (stage, first) = with_waiting_error().await;
        // The state that results if the consumer of jobs takes only the Error message, which overtakes the reply.
        let second = send_on_own_dialog(&stage).await;
        stage.sql(REPLY_AND_REJECT).await;
        stage
            .sql(&format!(
                "RECEIVE TOP (1) * FROM dbo.Replies;
                UPDATE ssbroker.work_items SET conversation_handle = '{second}';
                END CONVERSATION '{first}';"
            ))
            .await;

        let handler = move |delivery: Delivery| async move {
            if has_error { delivery.end_with_error(5, "too late").await } else { delivery.end().await }
        };
        stage.broker.worker("dbo.Replies", handler).run_until(stage.has(0, INITIATORS)).await.unwrap();
        assert_is_stored_after_the_job(&stage).await;
    }
}

#[tokio::test(start_paused = true)]
async fn ending_several_conversations_stores_the_errors_that_wait_as_retries() {
    let (stage, first) = with_waiting_error().await;
    let copied = "queue_name, due, attempts, conversation_group_id, message_sequence_number, service_name,
        service_contract_name, message_type_name, validation, priority, message_body";
    // The worker takes one reply, and then two in one batch.
    for _ in 0..3 {
        let dialog = send_on_own_dialog(&stage).await;
        stage.sql(REPLY_AND_REJECT).await;
        stage
            .sql(&format!(
                "RECEIVE TOP (1) * FROM dbo.Replies WHERE conversation_handle = '{dialog}';
                INSERT INTO ssbroker.retries (conversation_handle, retries, {copied})
                SELECT '{dialog}', 1, {copied} FROM ssbroker.work_items;"
            ))
            .await;
    }
    stage.sql(&format!("DELETE FROM ssbroker.work_items; END CONVERSATION '{first}';")).await;

    let handler = |delivery: Delivery| async move { delivery.end().await };
    stage.broker.worker("dbo.Replies", handler).run_until(stage.has(0, INITIATORS)).await.unwrap();
    assert_eq!(codes(&stage).await, [402; 3]);
}

#[tokio::test(start_paused = true)]
async fn every_form_of_the_command_end_stores_it() {
    for options in ["", "--error 1 --text no", "--cleanup --yes"] {
        let (stage, dialog) = with_waiting_error().await;
        stage.succeed(&Vec::from_iter(format!("end {dialog} {options}").split_whitespace())).await;
        assert_is_stored_after_the_job(&stage).await;
    }
}
