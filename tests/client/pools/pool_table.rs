//! No pool uses the dialogs that the pools in a table have left, but their messages are not lost.

use std::time::Duration;

use ssbroker::client::PoolOptions;
use ssbroker::{Delivery, Handler, Worker};

use crate::client::fixtures::stage::Stage;

const LIFETIME_EXPIRED: u32 = 8489;
const CONTRACT_REJECTED: u32 = 8408;

/// Leaves a dialog with two pending messages, as a pool in a table did, and then installs today's objects.
async fn with_pending_messages() -> Stage {
    let stage = Stage::start().await;
    let objects = &stage.objects;
    let (from, to, contract, request) =
        (&objects.initiator, &objects.target, &objects.contract, &objects.request);
    stage.target_takes_messages(false).await;
    // The group has the mark of a pool, and is otherwise random.
    stage
        .run(&format!(
            "DECLARE @h uniqueidentifier;
             BEGIN DIALOG @h FROM SERVICE [{from}] TO SERVICE '{to}' ON CONTRACT [{contract}]
                 WITH RELATED_CONVERSATION_GROUP = '55B0C0DE-0004-4A71-9C3E-5D20B8F61E07', ENCRYPTION = OFF;
             SEND ON CONVERSATION @h MESSAGE TYPE [{request}] ('first');
             SEND ON CONVERSATION @h MESSAGE TYPE [{request}] ('second');"
        ))
        .await;

    objects.broker.install().await.unwrap().into_result().unwrap();
    stage
}

fn worker_on_the_senders_queue(stage: &Stage) -> Worker<impl Handler> {
    stage.objects.broker.worker(&*stage.objects.initiator_queue, async |_: Delivery| Ok(()))
}

async fn drain(worker: Worker<impl Handler>) {
    worker.drain_then_exit(Duration::from_secs(1)).run_forever().await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn pending_messages_arrive_although_a_pool_to_the_same_target_has_closed() {
    let stage = with_pending_messages().await;
    let sender = stage.sender(&stage.objects.broker);
    sender.send(&*stage.objects.request, "third").await.unwrap();
    sender.close().await.unwrap_err();

    stage.target_takes_messages(true).await;
    sender.close().await.unwrap();

    let mut arrived = stage.objects.waiting().await;
    arrived.sort();
    assert_eq!(arrived, ["first", "second", "third"]);
}

#[tokio::test(start_paused = true)]
async fn a_worker_with_repairs_resends_the_messages_of_an_expired_dialog() {
    let stage = with_pending_messages().await;
    stage.fail_all(LIFETIME_EXPIRED).await;
    stage.target_takes_messages(true).await;

    let pool = stage.pool(PoolOptions::default());
    drain(worker_on_the_senders_queue(&stage).repairs(&pool)).await;

    assert_eq!(stage.objects.waiting().await, ["first", "second"]);
    assert_eq!(stage.unsent().await, []);
}

#[tokio::test(start_paused = true)]
async fn a_worker_moves_the_messages_of_a_rejected_dialog_to_unsent() {
    let stage = with_pending_messages().await;
    stage.fail_all(CONTRACT_REJECTED).await;

    drain(worker_on_the_senders_queue(&stage)).await;

    let bodies: Vec<_> = stage.unsent().await.into_iter().map(|(_, body)| body).collect();
    assert_eq!(bodies, ["first", "second"]);
}
