//! Replies, ends and small conversation groups share the round trips of a batch.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use ssbroker::client::{Body, SqlValue};
use ssbroker::{Delivery, HandlerError, HandlerResult};
use tokio::sync::{Barrier, Notify};

use super::{DEAD_LETTERS, Log, NO_TABLES, emulated_shop, numbers, requests_to, shop, store, text_of};
use crate::client::fixtures::objects::Objects;
use crate::client::fixtures::work::drain;
use crate::support::until;

impl Objects {
    /// The texts 0, 1, 2 and so on, each on a dialog of its own, in one transaction. `then` follows each SEND and can use `@h` and `@n`.
    pub(super) async fn one_dialog_each(&self, count: i32, then: &str) {
        let Self { initiator, target, contract, request, .. } = self;
        let sql = format!(
            "DECLARE @h uniqueidentifier, @n int = 0; BEGIN TRANSACTION; WHILE @n < @P1 BEGIN BEGIN DIALOG @h FROM
             SERVICE [{initiator}] TO SERVICE '{target}' ON CONTRACT [{contract}] WITH ENCRYPTION = OFF; SEND ON
             CONVERSATION @h MESSAGE TYPE [{request}] (CAST(@n AS varchar(9))); {then} SET @n += 1; END; COMMIT;"
        );
        self.broker.execute(&sql, &[count.into()]).await.unwrap();
    }

    /// The texts of the replies, in the order in which they were sent.
    pub(super) async fn sent_replies(&self) -> Vec<String> {
        let sql = format!(
            "SELECT CAST(message_body AS varchar(99)) FROM [{}] WHERE message_type_name = @P1 ORDER BY queuing_order",
            self.initiator_queue
        );
        let rows = self.broker.execute(&sql, &[self.reply.as_str().into()]).await.unwrap().into_rows();
        rows.iter().map(|row| row.get(0).unwrap()).collect()
    }

    /// Drains the queue with a handler that also gets the reply type and the number in its message.
    async fn drain_with<F>(&self, handler: impl Fn(Delivery, String, usize) -> F + Send + Sync + 'static)
    where
        F: Future<Output = HandlerResult> + Send + 'static,
    {
        let reply = self.reply.clone();
        let handler = move |delivery: Delivery| {
            let number = text_of(&delivery).parse().unwrap();
            handler(delivery, reply.clone(), number)
        };
        drain(self.broker.worker(self.queue(), handler)).await;
    }
}

async fn echo(delivery: &Delivery, reply: &str) -> HandlerResult {
    delivery.reply(reply, Body::utf8(text_of(delivery))).await
}

#[tokio::test(start_paused = true)]
async fn replies_share_the_requests_of_their_batch() {
    let (shop, embedded) = emulated_shop(NO_TABLES).await;
    shop.backlog(1_000).await;
    let before = requests_to(&embedded);
    shop.drain_with(async |delivery, reply, _| echo(&delivery, &reply).await).await;
    assert!(requests_to(&embedded) - before <= 50, "{} requests", requests_to(&embedded) - before);
    assert_eq!(shop.sent_replies().await, numbers(0..1_000));
}

#[tokio::test(start_paused = true)]
async fn groups_that_arrive_together_at_a_waiting_worker_share_a_batch_unless_a_body_is_long() {
    let (shop, _embedded) = emulated_shop(NO_TABLES).await;
    let longest = Arc::new(AtomicUsize::new(0));
    let seen = Arc::clone(&longest);
    let worker = shop.broker.worker(shop.queue(), move |delivery: Delivery| {
        seen.fetch_max(delivery.message().body.len(), Ordering::Relaxed);
        async { Ok(()) }
    });
    let (handle, running) = (worker.handle(), tokio::spawn(worker.run_forever()));
    // The first message shows the worker that its handler is quick.
    shop.one_dialog_each(1, "").await;
    until("the first message is committed", || handle.stats().messages == 1).await;
    shop.one_dialog_each(4, "").await;
    until("the messages are committed", || handle.stats().messages == 5).await;
    assert_eq!(handle.stats().batches, 2, "{:?}", handle.stats());
    let long = "REPLICATE(CAST('x' AS varchar(max)), 3000000)";
    let send_long = format!("IF @n = 1 SEND ON CONVERSATION @h MESSAGE TYPE [{}] ({long});", shop.request);
    shop.one_dialog_each(3, &send_long).await;
    until("the long message is committed", || handle.stats().messages == 9).await;
    assert_eq!(longest.load(Ordering::Relaxed), 3_000_000);
    running.abort();
}

#[tokio::test(start_paused = true)]
async fn small_groups_share_a_batch_and_only_finished_conversations_are_ended() {
    let (shop, embedded) = emulated_shop(NO_TABLES).await;
    let second = format!("IF @n % 7 = 0 SEND ON CONVERSATION @h MESSAGE TYPE [{}] ('999');", shop.request);
    shop.one_dialog_each(600, &second).await;
    let before = requests_to(&embedded);
    shop.drain_with(async |delivery, reply, _| {
        echo(&delivery, &reply).await?;
        delivery.end().await
    })
    .await;
    // The goal is 0.1 for each message. A loaded machine makes batches smaller.
    assert!(requests_to(&embedded) - before <= 150, "{} requests", requests_to(&embedded) - before);
    let (seconds, firsts): (Vec<_>, Vec<_>) =
        shop.sent_replies().await.into_iter().partition(|it| it == "999");
    assert_eq!((firsts, seconds.len(), shop.open_at_target().await), (numbers(0..600), 86, 0));
}

#[tokio::test(start_paused = true)]
async fn a_failure_among_several_groups_affects_only_its_own_message() {
    let shop = shop(DEAD_LETTERS).await;
    shop.one_dialog_each(120, "").await;
    let calls = Arc::new(AtomicUsize::new(0));
    let counter = Arc::clone(&calls);
    shop.drain_with(move |delivery, reply, number| {
        counter.fetch_add(1, Ordering::Relaxed);
        async move {
            store(&delivery).await?;
            echo(&delivery, &reply).await?;
            delivery.end().await?;
            if number % 40 == 30 { Err(HandlerError::refuse("no")) } else { Ok(()) }
        }
    })
    .await;
    let good: Vec<String> = (0..120).filter(|number| number % 40 != 30).map(|it| it.to_string()).collect();
    assert_eq!((shop.stored().await, shop.sent_replies().await), (good.clone(), good));
    assert_eq!((shop.rows("dead_letters").await, calls.load(Ordering::Relaxed)), (3, 120));
}

#[tokio::test(start_paused = true)]
async fn deferred_replies_keep_their_order_with_the_statements_of_handlers() {
    let shop = shop(DEAD_LETTERS).await;
    shop.backlog(60).await;
    shop.drain_with(async |delivery, reply, number| {
        delivery.reply(&*reply, Body::utf8((2 * number).to_string())).await?;
        let second = (2 * number + 1).to_string();
        if number % 5 != 0 {
            delivery.reply(&*reply, Body::utf8(&second)).await?;
        } else {
            let handle = SqlValue::from(delivery.message().conversation.as_uuid());
            let sql = format!("SEND ON CONVERSATION @P1 MESSAGE TYPE [{reply}] (@P2)");
            delivery.execute(sql, &[handle, second.into_bytes().into()]).await?;
        }
        if number == 42 { Err(HandlerError::refuse("no")) } else { Ok(()) }
    })
    .await;
    assert_eq!(shop.sent_replies().await, [numbers(0..84), numbers(86..120)].concat());
}

#[tokio::test(start_paused = true)]
async fn a_handler_sees_a_wrong_reply_type_at_once_after_other_replies_have_succeeded() {
    let shop = shop(NO_TABLES).await;
    shop.backlog(30).await;
    shop.drain_with(async |delivery, reply, _| {
        assert!(delivery.reply("//no/such/type", b"x").await.is_err());
        assert!(delivery.reply(&*delivery.message().message_type, b"x").await.is_err());
        echo(&delivery, &reply).await
    })
    .await;
    assert_eq!(shop.sent_replies().await, numbers(0..30));
}

/// Both sides of this contract may send DEFAULT, but only the target may send the answer. So an answer that has
/// succeeded on the target's side is deferred, and then rejected, on a dialog that the same service has begun.
#[tokio::test(start_paused = true)]
async fn a_deferred_reply_that_is_rejected_is_charged_to_its_own_message() {
    for runs_statements in [false, true] {
        let shop = shop(DEAD_LETTERS).await;
        let id = &shop.target_queue;
        let set_up = format!(
            "CREATE MESSAGE TYPE [answer_{id}]; CREATE CONTRACT [both_{id}] ([DEFAULT] SENT BY ANY, [answer_{id}] SENT
             BY TARGET); ALTER SERVICE [{0}] (ADD CONTRACT [both_{id}]); ALTER SERVICE [{1}] (ADD CONTRACT [both_{id}]);",
            shop.initiator, shop.target
        );
        shop.broker.batch(&set_up).await.unwrap();
        let fill = format!(
            "DECLARE @h uniqueidentifier, @n int = 0; WHILE @n < 30 BEGIN IF @n <> 20 BEGIN DIALOG @h FROM SERVICE
             [{0}] TO SERVICE '{1}' ON CONTRACT [both_{id}] WITH ENCRYPTION = OFF; ELSE BEGIN BEGIN DIALOG @h FROM
             SERVICE [{1}] TO SERVICE '{0}' ON CONTRACT [both_{id}] WITH ENCRYPTION = OFF; SEND ON CONVERSATION @h;
             WAITFOR (RECEIVE @h = conversation_handle FROM [{2}]); END; SEND ON CONVERSATION @h (CAST(@n AS
             varchar(9))); SET @n += 1; END",
            shop.initiator, shop.target, shop.initiator_queue
        );
        shop.broker.batch(&fill).await.unwrap();
        let answer = format!("answer_{id}");
        shop.drain_with(move |delivery, _, _| {
            let answer = answer.clone();
            async move {
                if runs_statements {
                    store(&delivery).await?;
                }
                echo(&delivery, &answer).await
            }
        })
        .await;
        let answers = format!("SELECT COUNT(*) AS n FROM [{}]", shop.initiator_queue);
        let dead = "SELECT CAST(CAST(message_body AS varchar(9)) AS int) AS n FROM ssbroker.dead_letters";
        assert_eq!(
            (shop.count(&answers).await, shop.rows("dead_letters").await, shop.count(dead).await),
            (29, 1, 20)
        );
        assert_eq!(shop.stored().await.len(), if runs_statements { 29 } else { 0 });
    }
}

#[tokio::test(start_paused = true)]
async fn a_slow_handler_returns_the_other_groups_of_its_batch() {
    let shop = Arc::new(shop(NO_TABLES).await);
    shop.one_dialog_each(60, "").await;
    let observer = Arc::clone(&shop);
    let committed = Arc::new(Mutex::new(None));
    let seen = Arc::clone(&committed);
    let worker = shop.broker.worker(shop.queue(), move |delivery: Delivery| {
        let (observer, seen) = (Arc::clone(&observer), Arc::clone(&seen));
        async move {
            match text_of(&delivery).as_str() {
                "20" => tokio::time::sleep(Duration::from_millis(300)).await,
                "21" => {
                    let sql =
                        format!("SELECT COUNT(*) AS n FROM [{}] WITH (READPAST)", observer.target_queue);
                    let free = observer.count(&sql).await;
                    *seen.lock().unwrap() = Some(free);
                }
                _ => {}
            }
            Ok(())
        }
    });
    drain(worker).await;
    assert_eq!(*committed.lock().unwrap(), Some(38), "message 21 is alone in the next batch");
}

#[tokio::test(start_paused = true)]
async fn sixteen_readers_all_work_on_the_messages_of_a_default_sender() {
    let shop = shop(NO_TABLES).await;
    for _ in 0..16 {
        shop.default_sender().send(&*shop.request, b"job").await.unwrap();
    }
    let all_running = Arc::new(Barrier::new(16));
    let worker = shop.broker.worker(shop.queue(), move |_: Delivery| {
        let all_running = Arc::clone(&all_running);
        async move {
            all_running.wait().await;
            Ok(())
        }
    });
    tokio::time::timeout(Duration::from_secs(60), drain(worker.readers(16))).await.unwrap();
    assert!(shop.waiting().await.is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_backlog_on_too_few_dialogs_is_reported() {
    let (shop, log) = (shop(NO_TABLES).await, Log::capture());
    shop.backlog(600).await;
    let worker = shop.broker.worker(shop.queue(), |_: Delivery| async {
        tokio::time::sleep(Duration::from_millis(100)).await;
        Ok(())
    });
    let warned =
        until("the warning", || !log.lines_with("readers are idle although messages are waiting").is_empty());
    worker.readers(4).run_until(warned).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn ending_with_an_error_waits_for_a_message_that_the_handler_sent_in_its_own_statement() {
    let shop = shop(DEAD_LETTERS).await;
    shop.backlog(1).await;
    shop.broker.batch(&format!("ALTER QUEUE [{}] WITH STATUS = OFF", shop.initiator_queue)).await.unwrap();
    shop.drain_with(async |delivery, reply, _| {
        let sql = format!("SEND ON CONVERSATION @P1 MESSAGE TYPE [{reply}] ('kept')");
        delivery.execute(sql, &[delivery.message().conversation.as_uuid().into()]).await?;
        delivery.end_with_error(7, "no").await
    })
    .await;
    let pending = format!(
        "SELECT COUNT(*) AS n FROM sys.transmission_queue WHERE message_type_name = N'{}'",
        shop.reply
    );
    assert_eq!(shop.count(&pending).await, 1);
}

#[tokio::test(start_paused = true)]
async fn ending_many_old_conversations_on_a_slow_network_does_not_hold_up_a_new_message() {
    let (shop, embedded) = emulated_shop(NO_TABLES).await;
    shop.one_dialog_each(60, "END CONVERSATION @h;").await;
    for _ in 0..60 {
        shop.take(&shop.target_queue).await;
    }
    embedded.emulator.faults().slow_down(Duration::from_millis(20));
    let handled = Arc::new(Notify::new());
    let is_handled = Arc::clone(&handled);
    let worker = shop.broker.worker(shop.queue(), move |_: Delivery| {
        handled.notify_one();
        async { Ok(()) }
    });
    let running = tokio::spawn(worker.run_forever());
    while shop.open_at_target().await == 60 {}
    shop.one_dialog_each(1, "").await;
    is_handled.notified().await;
    assert!(shop.open_at_target().await > 5, "the message waited for all of them");
    running.abort();
}
