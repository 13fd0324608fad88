//! Closing senders and pools deletes no message, and dialogs that were not closed are reused.

use std::time::Duration;

use ssbroker::client::{
    Body, DialogPool, ErrorKind, MessageKind, MessageTypeName, PoolOptions, QueueName, Repair,
};

use super::repairs::{failed_with_a_reply, ordinary_login};
use crate::client::connecting::reconnect::Lines;
use crate::client::fixtures::stage::{OPEN_DIALOGS, Stage};

const PENDING: &str = "SELECT COUNT(*) FROM sys.transmission_queue";

fn impatient() -> PoolOptions {
    PoolOptions::default().width(1).close_timeout(Duration::from_millis(100))
}

impl Stage {
    async fn send_through(&self, pool: &DialogPool, count: usize) {
        let outcomes = self.objects.send_through(pool, &self.objects.messages(count)).await.unwrap();
        outcomes.into_iter().for_each(|outcome| outcome.into_result().unwrap());
    }

    /// A pool whose dialog has failed with this error while 100 messages were pending.
    async fn failed_pool(&self, options: PoolOptions, number: u32) -> DialogPool {
        let pool = self.pool(options);
        self.target_takes_messages(false).await;
        self.send_through(&pool, 100).await;
        self.fail_all(number).await;
        self.target_takes_messages(true).await;
        pool
    }

    /// Replies to the first message that the target has.
    async fn reply(&self, count: usize) {
        let taken = self.objects.take(&self.objects.target_queue).await;
        let target = self.objects.broker.attach(taken[0].conversation);
        for _ in 0..count {
            target.send(&*self.objects.reply, Body::utf8("r")).await.unwrap();
        }
    }

    async fn replies(&self) -> i32 {
        let (queue, reply) = (&self.objects.initiator_queue, &self.objects.reply);
        self.number(&format!("SELECT COUNT(*) FROM [{queue}] WHERE message_type_name = N'{reply}'")).await
    }

    /// Lets the server see the connections of all dropped pools end.
    async fn dropped_pools_are_gone(&self) {
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}

#[tokio::test(start_paused = true)]
async fn close_sends_the_pending_messages_of_a_failed_dialog_again() {
    let stage = Stage::start().await;
    let pool = stage.failed_pool(PoolOptions::default(), 8489).await;
    pool.close().await.unwrap();
    assert_eq!(stage.objects.waiting().await, (0..100).map(|n| n.to_string()).collect::<Vec<_>>());
    let stats = pool.stats();
    assert_eq!((stats.failed, stats.last_error_code, stats.resent, stats.open), (1, Some(-8489), 100, 0));
    assert_eq!(stage.number(OPEN_DIALOGS).await, 0);
}

#[tokio::test(start_paused = true)]
async fn flush_and_close_wait_for_messages_that_another_process_has_sent_again() {
    for closes in [false, true] {
        let stage = Stage::start().await;
        let pool = stage.pool(impatient());
        stage.target_takes_messages(false).await;
        stage.send_through(&pool, 3).await;
        stage.fail_all(8489).await;
        let replica = stage.replica().await.dialog_pool(impatient()).unwrap();
        stage.repair_with_a_reader(&replica, Duration::from_millis(100)).await;
        assert_eq!(replica.stats().resent, 3);

        let sender = stage.objects.sender(&pool);
        let error = if closes { pool.close().await } else { sender.flush().await }.unwrap_err();
        assert!(error.to_string().contains("3 messages are still in the transmission queue"), "{error}");

        stage.target_takes_messages(true).await;
        tokio::time::sleep(Duration::from_secs(120)).await;
        sender.flush().await.unwrap();
        assert_eq!(stage.objects.waiting().await.len(), 3);
    }
}

#[tokio::test(start_paused = true)]
async fn close_and_retire_idle_keep_rejected_messages_and_return_their_count() {
    for idle in [false, true] {
        let stage = Stage::start().await;
        let pool = stage.failed_pool(PoolOptions::default(), 8408).await;
        let closed = if idle { pool.retire_idle(Duration::ZERO).await } else { pool.close().await };
        let error = closed.unwrap_err();
        assert_eq!(error.kind(), ErrorKind::MessageRefused);
        assert!(error.to_string().contains("100 messages were moved to ssbroker.unsent"), "{error}");
        assert_eq!((stage.unsent().await.len(), stage.number(OPEN_DIALOGS).await), (100, 0));
    }
}

#[tokio::test(start_paused = true)]
async fn without_the_unsent_table_close_leaves_rejected_messages_in_the_transmission_queue() {
    let stage = Stage::start().await;
    stage.run("DROP TABLE ssbroker.unsent").await;
    let pool = stage.failed_pool(PoolOptions::default(), 8408).await;
    for _ in 0..2 {
        let error = pool.close().await.unwrap_err();
        assert!(error.to_string().contains("100 messages of failed dialogs stay"), "{error}");
    }
    assert_eq!((stage.number(PENDING).await, pool.stats().leaked, pool.stats().failed), (100, 1, 1));
}

#[tokio::test(start_paused = true)]
async fn close_waits_for_pending_messages_and_counts_those_that_remain() {
    for has_end_of_stream in [false, true] {
        let stage = Stage::start().await;
        let end = MessageTypeName::new(&*stage.objects.end_of_stream).unwrap();
        let pool = stage.pool(if has_end_of_stream { impatient().end_of_stream(end) } else { impatient() });
        stage.target_takes_messages(false).await;
        stage.send_through(&pool, 7).await;
        let error = pool.close().await.unwrap_err();
        let count = 7 + u32::from(has_end_of_stream);
        assert_eq!(error.kind(), ErrorKind::Transient);
        assert!(error.to_string().contains(&format!("{count} messages are still")), "{error}");
        assert_eq!(stage.open_dialogs().await.len(), 1);
        stage.fail_all(8489).await;
        stage.target_takes_messages(true).await;
        pool.close().await.unwrap();
        assert_eq!((stage.objects.waiting().await.len(), stage.number(PENDING).await), (7, 0));
        assert_eq!(pool.stats().retiring, u64::from(has_end_of_stream));
    }
}

#[tokio::test(start_paused = true)]
async fn close_leaves_a_dialog_with_unread_replies_open() {
    let stage = Stage::start().await;
    let pool = stage.pool(impatient());
    stage.send_through(&pool, 1).await;
    stage.reply(3).await;
    pool.close().await.unwrap();
    stage.fail_all(8489).await;
    pool.close().await.unwrap();
    assert_eq!((stage.replies().await, pool.stats().failed, pool.stats().leaked), (3, 1, 0));
    stage.objects.take(&stage.objects.initiator_queue).await;
    pool.close().await.unwrap();
    assert_eq!(stage.number(OPEN_DIALOGS).await, 0);
}

#[tokio::test(start_paused = true)]
async fn close_counts_the_pending_messages_behind_unread_replies() {
    let stage = Stage::start().await;
    let pool = failed_with_a_reply(&stage, impatient()).await;
    let error = pool.close().await.unwrap_err();
    assert!(error.to_string().contains("1 message is still"), "{error}");
    assert_eq!((stage.replies().await, stage.number(PENDING).await), (1, 1));
}

#[tokio::test(start_paused = true)]
async fn an_error_that_nobody_reads_is_logged_at_the_next_send_and_at_close() {
    let lines = Lines(Default::default());
    let writer = lines.clone();
    // With a single subscriber, the first thread that reaches an event decides for all threads whether it is enabled.
    let _second = tracing::Dispatch::new(tracing_subscriber::registry());
    let subscriber =
        tracing_subscriber::fmt().with_writer(move || writer.clone()).with_env_filter("ssbroker=warn");
    let _guard = tracing::subscriber::set_default(subscriber.finish());
    let stage = Stage::start().await;
    let sender = stage.sender(&stage.objects.broker).key("k");
    for code in [4711, 4712] {
        sender.send(&*stage.objects.request, Body::utf8("m")).await.unwrap();
        let taken = stage.objects.take(&stage.objects.target_queue).await;
        stage
            .objects
            .broker
            .attach(taken[0].conversation)
            .end_with_error(code, "out of paper")
            .await
            .unwrap();
    }
    sender.close().await.unwrap();
    let log = String::from_utf8(lines.0.lock().unwrap().clone()).unwrap();
    let errors: Vec<&str> = log.lines().filter(|line| line.contains("out of paper")).collect();
    assert!(
        matches!(errors[..], [first, second] if first.contains("4711") && second.contains("4712")),
        "{log}"
    );
    assert_eq!((sender.pool().stats().failed, sender.pool().stats().last_error_code), (2, Some(4712)));
}

#[tokio::test(start_paused = true)]
async fn a_sender_closes_only_the_dialogs_to_its_own_destination() {
    let stage = Stage::start().await;
    let objects = &stage.objects;
    stage
        .run(&format!("CREATE SERVICE other ON QUEUE [{}] ([{}])", objects.target_queue, objects.contract))
        .await;
    let own = stage.sender(&objects.broker);
    objects.broker.share_dialogs("other");
    let other = objects.broker.sender(&*objects.initiator, "other").contract(&*objects.contract);
    for sender in [&own, &other] {
        sender.send(&*objects.request, Body::utf8("m")).await.unwrap();
    }
    own.close().await.unwrap();
    assert_eq!(stage.number(OPEN_DIALOGS).await, 1);
    assert_eq!(stage.number(&format!("{OPEN_DIALOGS} AND far_service = N'other'")).await, 1);
}

#[tokio::test(start_paused = true)]
async fn on_error_leaves_a_dialog_open_until_its_replies_are_read() {
    let stage = Stage::start().await;
    let pool = stage.pool(impatient());
    stage.send_through(&pool, 1).await;
    stage.reply(2).await;
    stage.target_takes_messages(false).await;
    stage.send_through(&pool, 5).await;
    stage.fail_all(8489).await;
    stage.target_takes_messages(true).await;
    let queue = QueueName::in_schema("dbo", &*stage.objects.initiator_queue).unwrap();
    let mut reader = stage.objects.broker.receive(queue).max_messages(1).open().await.unwrap();
    let (mut error, mut repairs) = (None, Vec::new());
    for _ in 0..3 {
        let mut batch = reader.next().await.unwrap();
        let error = error.get_or_insert_with(|| batch.messages()[0].clone());
        assert!(matches!(error.kind, MessageKind::Error(_)));
        repairs.push(pool.on_error(&mut batch, error).await.unwrap());
        if repairs.len() == 3 {
            let again = pool.on_error(&mut batch, error).await.unwrap();
            assert!(matches!(again, Repair::NotOurs | Repair::Busy), "{again:?}");
        }
        batch.commit().await.unwrap();
    }
    assert_eq!(repairs, [Repair::LeftOpen, Repair::LeftOpen, Repair::Done { resent: 5, unsent: 0 }]);
    assert_eq!((stage.objects.waiting().await.len(), pool.stats().leaked, pool.stats().failed), (5, 0, 1));
}

#[tokio::test(start_paused = true)]
async fn a_hundred_restarts_without_close_reuse_the_same_dialogs() {
    let stage = Stage::start().await;
    for _ in 0..100 {
        let broker = stage.replica().await;
        for _ in 0..4 {
            stage.sender(&broker).send(&*stage.objects.request, Body::utf8("m")).await.unwrap();
        }
        drop(broker);
        stage.dropped_pools_are_gone().await;
    }
    let groups = "SELECT COUNT(DISTINCT conversation_group_id) FROM sys.conversation_endpoints";
    assert_eq!((stage.number(OPEN_DIALOGS).await, stage.number(groups).await), (16, 32));
    assert_eq!(stage.objects.waiting().await.len(), 400);
}

#[tokio::test(start_paused = true)]
async fn dialogs_of_a_running_pool_or_with_other_options_are_not_closed() {
    let stage = Stage::start().await;
    stage.send_through(&stage.pool(impatient().lifetime(Duration::from_secs(600))), 1).await;
    stage.dropped_pools_are_gone().await;
    let (first, second) = (stage.pool(impatient()), stage.pool(impatient()));
    stage.send_through(&first, 1).await;
    stage.send_through(&second, 1).await;
    second.close().await.unwrap();
    assert_eq!((first.stats().adopted, second.stats().adopted, stage.number(OPEN_DIALOGS).await), (0, 1, 2));
}

#[tokio::test(start_paused = true)]
async fn a_new_pool_repairs_abandoned_dialogs_and_closes_the_surplus() {
    let stage = Stage::start().await;
    // Without a key, each call of a wider pool takes the next slot.
    let earlier = stage.pool(impatient().width(3));
    stage.send_through(&earlier, 1).await;
    stage.target_takes_messages(false).await;
    stage.send_through(&earlier, 100).await;
    stage.fail_all(8489).await;
    stage.target_takes_messages(true).await;
    stage.send_through(&earlier, 1).await;
    drop(earlier);
    stage.dropped_pools_are_gone().await;
    let pool = stage.pool(impatient());
    stage.send_through(&pool, 1).await;
    assert_eq!((pool.stats().resent, pool.stats().failed), (100, 2));
    pool.close().await.unwrap();
    assert_eq!((stage.objects.waiting().await.len(), stage.number(OPEN_DIALOGS).await), (103, 0));
}

#[tokio::test(start_paused = true)]
async fn an_ordinary_login_reuses_dialogs_and_deletes_nothing_it_cannot_see() {
    let stage = Stage::start().await;
    let broker = ordinary_login(&stage, "").await;
    stage.send_through(&broker.dialog_pool(impatient()).unwrap(), 1).await;
    stage.dropped_pools_are_gone().await;
    let pool = broker.dialog_pool(impatient()).unwrap();
    stage.send_through(&pool, 1).await;
    pool.close().await.unwrap();
    assert_eq!((pool.stats().adopted, stage.number(OPEN_DIALOGS).await), (1, 1));
    stage.target_takes_messages(false).await;
    stage.send_through(&pool, 5).await;
    assert_eq!(pool.close().await.unwrap_err().kind(), ErrorKind::Transient);
    stage.fail_all(8408).await;
    assert_eq!(pool.close().await.unwrap_err().kind(), ErrorKind::PendingUnknown);
    assert_eq!(stage.number(PENDING).await, 5);
}

/// Such a login cannot see which queue its service has.
#[tokio::test(start_paused = true)]
async fn a_login_without_view_definition_closes_its_dialog_once_the_replies_are_read() {
    for grant in ["", "GRANT RECEIVE ON another TO plain;"] {
        let stage = Stage::start().await;
        stage.run("CREATE QUEUE another").await;
        let counting = "GRANT EXECUTE ON ssbroker.count_pending TO plain";
        let broker =
            ordinary_login(&stage, &format!("REVOKE VIEW DEFINITION TO plain; {counting}; {grant}")).await;
        let pool = broker.dialog_pool(impatient()).unwrap();
        stage.send_through(&pool, 1).await;
        stage.reply(2).await;
        pool.close().await.unwrap();
        assert_eq!((stage.replies().await, stage.number(OPEN_DIALOGS).await), (2, 1));
        stage.objects.take(&stage.objects.initiator_queue).await;
        pool.close().await.unwrap();
        assert_eq!(stage.number(OPEN_DIALOGS).await, 0);
    }
}
