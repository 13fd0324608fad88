//! A worker repairs the dialogs on which its handlers send, and does not keep waiting for its own locks.

use std::sync::Arc;
use std::time::Duration;

use ssbroker::client::{ErrorKind, PoolOptions};
use ssbroker::{Broker, Delivery, Handler, HandlerResult, Sender};
use tokio::time::{Instant, sleep};

use super::{ALL_TABLES, emulated_shop, text_of};
use crate::client::fixtures::objects::Objects;
use crate::client::fixtures::work::drain;
use crate::support::Embedded;

const SECOND: Duration = Duration::from_secs(1);

/// A worker's queue, and the services to which it forwards.
struct Stage {
    shop: Objects,
    billing: Objects,
    embedded: Arc<Embedded>,
}

impl Stage {
    async fn start() -> Self {
        let (shop, embedded) = emulated_shop(ALL_TABLES).await;
        Self { shop, billing: Objects::create(embedded.clone()).await, embedded }
    }

    /// Forwards a message, and then queues one for the worker whose copy will fail.
    async fn queue_one_after_a_clean_up(&self, sender: &Sender) {
        sender.send(&*self.billing.request, "first").await.unwrap();
        clean_up(&self.billing).await;
        self.shop.begin_with(&["second"]).await;
    }

    fn forwarding(&self, sender: &Sender, is_in_transaction: bool) -> impl Handler {
        let sender = sender.clone();
        let message_type = self.billing.request.clone();
        move |delivery: Delivery| {
            let (sender, message_type) = (sender.clone(), message_type.clone());
            async move {
                if is_in_transaction {
                    delivery.send_to(&sender, &*message_type, text_of(&delivery)).await?;
                } else {
                    sender.send(&*message_type, text_of(&delivery)).await?;
                }
                HandlerResult::Ok(())
            }
        }
    }
}

/// Ends the target's sides as an administrator might, so that the sender learns of it only after its next message.
async fn clean_up(objects: &Objects) {
    while !objects.waiting().await.is_empty() {
        let conversation = objects.take(&objects.target_queue).await[0].conversation;
        objects.broker.batch(&format!("END CONVERSATION '{conversation}' WITH CLEANUP")).await.unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn a_worker_repairs_at_its_exit_whichever_way_its_handler_has_sent() {
    for (has_own_pool, is_in_transaction, runs_jobs) in
        [(false, true, false), (true, true, false), (true, false, false), (false, true, true)]
    {
        let stage = Stage::start().await;
        let Stage { shop, billing, .. } = &stage;
        let sender = if has_own_pool {
            billing.sender(&billing.broker.dialog_pool(PoolOptions::default()).unwrap())
        } else {
            billing.default_sender()
        };
        let sender = sender.key(7);
        stage.queue_one_after_a_clean_up(&sender).await;

        let worker = shop.broker.worker(shop.queue(), stage.forwarding(&sender, is_in_transaction));
        drop(sender);
        drain(if runs_jobs { worker.jobs(1) } else { worker }).await;
        assert_eq!(billing.waiting().await, ["second"], "{has_own_pool} {is_in_transaction} {runs_jobs}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_worker_repairs_what_a_task_of_its_handler_has_forwarded() {
    for runs_jobs in [false, true] {
        let stage = Stage::start().await;
        let Stage { shop, billing, .. } = &stage;
        let sender = billing.default_sender().key(7);
        stage.queue_one_after_a_clean_up(&sender).await;
        let message_type = billing.request.clone();
        let handler = move |delivery: Delivery| {
            let (sender, message_type) = (sender.clone(), message_type.clone());
            let forward = async move { delivery.send_to(&sender, &*message_type, text_of(&delivery)).await };
            async move {
                tokio::spawn(forward).await.unwrap()?;
                HandlerResult::Ok(())
            }
        };

        let worker = shop.broker.worker(shop.queue(), handler);
        drain(if runs_jobs { worker.jobs(1) } else { worker }).await;

        assert_eq!(billing.waiting().await, ["second"], "{runs_jobs}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_running_worker_repairs_after_ten_seconds_and_one_that_is_asked_to_stop_at_once() {
    for seconds in [11, 1] {
        let stage = Stage::start().await;
        let Stage { shop, billing, .. } = &stage;
        let sender = billing.default_sender().key(7);
        stage.queue_one_after_a_clean_up(&sender).await;

        let before_the_stop = async {
            sleep(seconds * SECOND).await;
            assert_eq!(billing.waiting().await.len(), usize::from(seconds > 10));
        };
        shop.broker
            .worker(shop.queue(), stage.forwarding(&sender, true))
            .run_until(before_the_stop)
            .await
            .unwrap();
        assert_eq!(billing.waiting().await, ["second"]);
    }
}

#[tokio::test(start_paused = true)]
async fn the_repair_waits_for_no_delivery_and_leaves_the_report_to_flush() {
    let stage = Stage::start().await;
    let Stage { shop, billing, .. } = &stage;
    let sender = billing.default_sender().key(7);
    sender.send(&*billing.request, "first").await.unwrap();
    billing.broker.batch(&format!("ALTER QUEUE {} WITH STATUS = OFF", billing.queue())).await.unwrap();

    shop.begin_with(&["pending"]).await;
    let begun = Instant::now();
    drain(shop.broker.worker(shop.queue(), stage.forwarding(&sender, true))).await;
    assert!(begun.elapsed() < SECOND, "{:?}", begun.elapsed());

    shop.begin_with(&["unsent"]).await;
    let drop_service = async {
        sleep(SECOND).await;
        billing.broker.batch(&format!("DROP SERVICE [{}]", billing.target)).await.unwrap();
    };
    shop.broker.worker(shop.queue(), stage.forwarding(&sender, true)).run_until(drop_service).await.unwrap();
    assert_eq!(shop.rows("unsent").await, 2);
    assert_eq!(sender.flush().await.unwrap_err().kind(), ErrorKind::MessageRefused);
}

#[tokio::test(start_paused = true)]
async fn a_handler_that_replies_and_forwards_after_a_clean_up_waits_for_its_own_lock_only_once() {
    let stage = Stage::start().await;
    let Stage { shop, billing, embedded } = &stage;
    let shipping = Objects::create(embedded.clone()).await;
    shop.broker.install().await.unwrap().into_result().unwrap();
    for objects in [billing, &shipping] {
        for key in 0..8 {
            objects.default_sender().key(key).send(&*objects.request, "first").await.unwrap();
        }
        clean_up(objects).await;
    }

    // A new process finds those dialogs while its first handler has locked an endpoint.
    let broker = Broker::connect(&shop.backend().connection_string()).await.unwrap();
    let senders = [billing, &shipping].map(|it| {
        it.declare(broker.clone());
        (broker.sender(&*it.initiator, &*it.target).contract(&*it.contract).key(0), it.request.clone())
    });
    let reply = shop.reply.clone();
    let handler = move |delivery: Delivery| {
        let (senders, reply) = (senders.clone(), reply.clone());
        async move {
            delivery.reply(&*reply, "done").await?;
            for (sender, message_type) in &senders {
                delivery.send_to(sender, &**message_type, "second").await?;
            }
            HandlerResult::Ok(())
        }
    };

    shop.begin_with(&["order"]).await;
    let begun = Instant::now();
    drain(broker.worker(shop.queue(), handler)).await;
    assert!(begun.elapsed() < 4 * SECOND, "{:?}", begun.elapsed());
    for objects in [billing, &shipping] {
        crate::support::eventually(async || {
            let waiting = objects.waiting().await;
            if waiting == ["second"] { Ok(()) } else { Err(format!("{waiting:?}")) }
        })
        .await;
    }
}
