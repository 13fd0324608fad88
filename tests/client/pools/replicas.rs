//! Senders in several processes share one dialog for each slot, so a key keeps its order across them.

use std::time::Duration;

use futures_util::future::join_all;
use ssbroker::Sender;
use ssbroker::client::sending::PoolOptions;

use super::repairs::ordinary_login;
use crate::client::fixtures::stage::{OPEN_DIALOGS, Stage, by_key};
use crate::client::sending::delayed::DUE_AT_ONCE;
use crate::support::Link;

const KEYS: u32 = 20;

impl Stage {
    /// Sends `key:number` for all keys at once, one number after the other.
    async fn send_rounds(&self, sender: &Sender, numbers: std::ops::Range<u32>) {
        for number in numbers {
            let send =
                async |key| sender.key(key).send(&*self.objects.request, format!("{key}:{number}")).await;
            join_all((0..KEYS).map(send)).await.into_iter().for_each(Result::unwrap);
        }
    }

    /// Checks that each key has the numbers below `count`, in order and on one dialog.
    async fn assert_one_dialog_for_each_key(&self, count: u32) {
        let keys = by_key(&self.objects.waiting().await);
        assert_eq!(keys.len(), KEYS as usize);
        assert!(keys.values().all(|numbers| numbers.iter().copied().eq(0..count)), "{keys:?}");
        let pairs = format!(
            "SELECT COUNT(*) FROM (SELECT DISTINCT conversation_handle, LEFT(CAST(message_body AS varchar(9)), \
             CHARINDEX(':', CAST(message_body AS varchar(9)))) AS prefix FROM [{}] WHERE message_body IS NOT NULL) AS p",
            self.objects.target_queue
        );
        assert_eq!(self.number(&pairs).await, KEYS as i32);
    }

    /// Does what a pool of commit b631b5d9 with default options did: it sends on a dialog in a group with its own hash
    /// and a random owner.
    async fn send_as_released_version(&self, owner: u32, text: &str) {
        let objects = &self.objects;
        let parts = [&*objects.initiator, &objects.target, &objects.contract, "", "", "0", "", ""];
        let bytes = parts.iter().flat_map(|part| part.bytes().chain([0xff]));
        let hash = bytes.fold(0xcbf2_9ce4_8422_2325_u64, |hash, byte| {
            (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3)
        });
        let hash = (hash ^ (hash >> 33)).wrapping_mul(0xff51_afd7_ed55_8ccd);
        let hash = (hash ^ (hash >> 33)) as u32;
        let prefix = format!("55B0C0DE-0004-{:04X}-{:04X}-{owner:08X}", hash >> 16, hash & 0xffff);
        self.run(&format!(
            "DECLARE @h uniqueidentifier; BEGIN DIALOG @h FROM SERVICE [{}] TO SERVICE '{}' ON CONTRACT [{}] WITH \
             RELATED_CONVERSATION_GROUP = '{prefix}0001', ENCRYPTION = OFF; SEND ON CONVERSATION @h MESSAGE TYPE [{}] ('{text}')",
            objects.initiator, objects.target, objects.contract, objects.request
        ))
        .await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_key_keeps_its_dialog_across_a_crash_and_a_rolling_restart() {
    let stage = Stage::start().await;
    let link = Link::to(&stage.backend.embedded.emulator).await;
    let crashing = stage.sender(&stage.replica_behind(&link).await);
    stage.send_rounds(&crashing, 0..2).await;
    link.cut();
    let (old, new) = (stage.sender(&stage.replica().await), stage.sender(&stage.replica().await));
    stage.send_rounds(&old, 2..4).await;
    stage.send_rounds(&new, 4..6).await;
    old.close().await.unwrap();
    stage.send_rounds(&new, 6..8).await;
    stage.assert_one_dialog_for_each_key(8).await;
    new.close().await.unwrap();
    assert_eq!(stage.number(OPEN_DIALOGS).await, 0);
}

#[tokio::test(start_paused = true)]
async fn closing_leaves_the_dialogs_of_a_sender_that_has_lost_its_connections_once() {
    let stage = Stage::start().await;
    let link = Link::to(&stage.backend.embedded.emulator).await;
    let running = stage.sender(&stage.replica_behind(&link).await);
    stage.send_rounds(&running, 0..1).await;
    link.cut();
    link.restore();
    tokio::time::sleep(Duration::from_secs(1)).await;
    let job = stage.sender(&stage.replica().await);
    stage.send_rounds(&job, 1..2).await;
    job.pool().retire_idle(Duration::ZERO).await.unwrap();
    job.close().await.unwrap();
    stage.send_rounds(&running, 2..3).await;
    stage.assert_one_dialog_for_each_key(3).await;
}

#[tokio::test(start_paused = true)]
async fn delayed_messages_use_the_dialog_of_their_key_in_every_process() {
    let stage = Stage::start().await;
    stage.send_rounds(&stage.sender(&stage.replica().await), 0..1).await;
    let pool = stage.replica().await.dialog_pool(PoolOptions::default()).unwrap();
    for key in 0..KEYS {
        let sender = stage.objects.sender(&pool).key(key).delay(DUE_AT_ONCE);
        sender.send(&*stage.objects.request, format!("{key}:1")).await.unwrap();
    }
    while pool.send_due().await.unwrap().next.is_some() {}
    stage.assert_one_dialog_for_each_key(2).await;
}

#[tokio::test(start_paused = true)]
async fn a_key_that_is_too_long_for_the_table_of_delayed_messages_keeps_its_dialog() {
    let stage = Stage::start().await;
    let pool = stage.replica().await.dialog_pool(PoolOptions::default()).unwrap();
    for key in 0..KEYS {
        let sender = stage.objects.sender(&pool).key(format!("{}{key}", "😀".repeat(200)));
        sender.send(&*stage.objects.request, format!("{key}:0")).await.unwrap();
        sender.delay(DUE_AT_ONCE).send(&*stage.objects.request, format!("{key}:1")).await.unwrap();
    }

    while pool.send_due().await.unwrap().next.is_some() {}
    stage.assert_one_dialog_for_each_key(2).await;
}

/// Each process sends on all keys at once, and commits transactions whose keys are in an order of its own.
async fn eight_processes(stage: &Stage) {
    let run = async |process: u32| {
        let broker = stage.replica().await;
        let sender = stage.sender(&broker);
        for round in 0..3 {
            let transaction = async {
                let mut tx = broker.begin().await.unwrap();
                for key in (0..4).map(|step| (process * 7 + step * 3 * (round + 1)) % KEYS) {
                    tx.send(&sender.key(key), &*stage.objects.request, "t").await.unwrap();
                }
                tx.commit().await.unwrap();
            };
            tokio::join!(transaction, stage.send_rounds(&sender, round..round + 1));
        }
        sender.pool().stats().repeated
    };
    assert_eq!(join_all((0..8).map(run)).await, [0; 8]);
    assert_eq!(stage.objects.waiting().await.len(), 8 * 3 * (4 + KEYS as usize));
    let groups =
        "SELECT COUNT(DISTINCT conversation_group_id) FROM sys.conversation_endpoints WHERE is_initiator = 1";
    let open = stage.number(OPEN_DIALOGS).await;
    assert!(open <= 16 && open == stage.number(groups).await, "{open} dialogs");
}

#[tokio::test(start_paused = true)]
async fn eight_processes_never_deadlock_and_keep_one_dialog_for_each_slot() {
    eight_processes(&Stage::start().await).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn eight_processes_never_deadlock_on_real_threads() {
    eight_processes(&Stage::start().await).await;
}

#[tokio::test(start_paused = true)]
async fn processes_that_meet_a_failed_dialog_together_resend_its_messages_once_and_first() {
    let stage = Stage::start().await;
    let brokers = join_all((0..4).map(|_| stage.replica())).await;
    let (key, request) = (|broker| stage.sender(broker).key("k"), &*stage.objects.request);
    stage.target_takes_messages(false).await;
    for (number, broker) in brokers[..2].iter().enumerate() {
        key(broker).send(request, format!("k:{number}")).await.unwrap();
    }
    stage.fail_all(8489).await;
    stage.target_takes_messages(true).await;
    let sends = brokers.iter().enumerate().map(async |(index, broker)| {
        if index % 2 == 0 {
            return key(broker).send(request, "k:2").await;
        }
        let mut tx = broker.begin().await?;
        tx.send(&key(broker), request, "k:2").await?;
        tx.commit().await
    });
    join_all(sends).await.into_iter().for_each(Result::unwrap);
    assert_eq!(by_key(&stage.objects.waiting().await)["k"], [0, 1, 2, 2, 2, 2]);
    assert_eq!((stage.objects.conversations().await, stage.number(OPEN_DIALOGS).await), (1, 1));
}

#[tokio::test(start_paused = true)]
async fn a_login_that_may_not_repair_the_dialog_of_another_still_sends() {
    for grants in ["", "GRANT EXECUTE ON SCHEMA::ssbroker TO plain;"] {
        let stage = Stage::start().await;
        let request = &*stage.objects.request;
        stage.target_takes_messages(false).await;
        let owner = stage.sender(&stage.objects.broker).key("k");
        owner.send(request, "pending").await.unwrap();
        stage.fail_all(8489).await;
        stage.target_takes_messages(true).await;
        stage.sender(&ordinary_login(&stage, grants).await).key("k").send(request, "later").await.unwrap();
        owner.close().await.unwrap();
        assert_eq!(stage.objects.waiting().await, ["later", "pending"]);
    }
}

#[tokio::test(start_paused = true)]
async fn two_databases_with_the_same_services_have_dialogs_of_their_own() {
    let server = crate::support::Embedded::start().await;
    for name in ["a", "b"] {
        let broker = server.create_database(name).await;
        broker.batch("CREATE QUEUE q; CREATE SERVICE s ON QUEUE q ([DEFAULT])").await.unwrap();
        broker.share_dialogs("s");
        broker.sender("s", "s").key(1).send("DEFAULT", name).await.unwrap();
        crate::support::until_number(&broker, "SELECT COUNT(*) FROM q", |count| count == 1).await;
    }
}

#[tokio::test(start_paused = true)]
async fn dialogs_of_a_released_version_are_repaired_and_ended() {
    let stage = Stage::start().await;
    stage.target_takes_messages(false).await;
    stage.send_as_released_version(1, "failed").await;
    stage.fail_all(8489).await;
    stage.target_takes_messages(true).await;
    stage.send_as_released_version(2, "left open").await;

    let sender = stage.sender(&stage.objects.broker);
    sender.send(&*stage.objects.request, "new").await.unwrap();
    assert_eq!(stage.objects.waiting().await, ["left open", "failed", "new"]);
    sender.close().await.unwrap();
    assert_eq!(stage.number(OPEN_DIALOGS).await, 0);
}
