//! `Batch::execute_and_commit`: one request for each batch, which loses no message and leaves nothing locked for long.

use std::time::Duration;

use ssbroker::{Batch, ErrorKind, Receiver};
use ssbroker_emulator::{Fault, Trigger};
use tokio::time::{sleep, timeout};

use crate::client::shared_dialogs::{STORE, Shop};
use crate::support::{Log, within};

const STORE_ALL: &str = "INSERT INTO dbo.Done (body) SELECT value FROM OPENJSON(@P1)";
const END: &str = "END CONVERSATION @h;";
const FAIL: &str = "END CONVERSATION @h WITH ERROR = 5 DESCRIPTION = 'no';";
const OPEN_AT_TARGET: &str =
    "sys.conversation_endpoints WHERE is_initiator = 0 AND state NOT IN ('CD', 'DO')";
const HOLD: Duration = Duration::from_secs(1);

/// Sends these numbers on a new dialog, and then runs `then`.
async fn send(shop: &Shop, numbers: std::ops::Range<u32>, then: &str) {
    let sends: String = numbers.map(|number| format!("SEND ON CONVERSATION @h ('{number}');")).collect();
    shop.run(&format!(
        "DECLARE @h uniqueidentifier;
         BEGIN DIALOG @h FROM SERVICE web TO SERVICE 'orders' WITH ENCRYPTION = OFF; {sends} {then}"
    ))
    .await;
}

async fn open(shop: &Shop, max_messages: u32) -> Receiver {
    shop.admin.receive("dbo.Orders").max_messages(max_messages).open().await.unwrap()
}

async fn store(batch: Batch) -> ssbroker::Result<()> {
    let messages = batch.messages().iter().filter(|message| message.is_user_message());
    let texts: Vec<String> = messages.map(|message| message.body.to_text().unwrap()).collect();
    batch.execute_and_commit(STORE_ALL, &[serde_json::to_string(&texts).unwrap().into()]).await
}

async fn drain(receiver: &mut Receiver) {
    while let Some(batch) = receiver.next_within(HOLD).await.unwrap() {
        store(batch).await.unwrap();
    }
}

async fn stored(shop: &Shop) -> Vec<u32> {
    let texts = shop.texts("SELECT body FROM dbo.Done ORDER BY id").await;
    texts.iter().map(|text| text.parse().unwrap()).collect()
}

/// How many messages another reader can take at once. They stay in the queue.
async fn unlocked(shop: &Shop) -> usize {
    let peek = "BEGIN TRANSACTION; SAVE TRANSACTION peek; RECEIVE conversation_handle FROM dbo.Orders;
        ROLLBACK TRANSACTION peek; COMMIT;";
    shop.admin.batch(peek).await.unwrap().into_rows().len()
}

#[tokio::test(start_paused = true)]
async fn a_batch_takes_one_request_also_with_several_conversations() {
    let shop = Shop::start(&[]).await;
    for dialog in 0..6 {
        send(&shop, 2 * dialog..2 * dialog + 2, "").await;
    }
    let mut receiver = open(&shop, 2).await;
    store(receiver.next().await.unwrap()).await.unwrap();

    let before = shop.admin.requests_sent();
    for _ in 0..3 {
        store(receiver.next().await.unwrap()).await.unwrap();
    }
    assert_eq!(shop.admin.requests_sent() - before, 3);

    let mut batch = receiver.next().await.unwrap();
    assert_eq!(batch.receive_more().await.unwrap().len(), 2);
    let before = shop.admin.requests_sent();
    store(batch).await.unwrap();
    assert_eq!(shop.admin.requests_sent() - before, 1);

    assert_eq!(stored(&shop).await, Vec::from_iter(0..10));
    assert_eq!(shop.count("dbo.Orders").await, 0);
}

#[tokio::test(start_paused = true)]
async fn a_finished_conversation_ends_after_its_last_message() {
    for (then, max_messages) in [(END, 2), (END, 5), (END, 100), (FAIL, 2), (FAIL, 100)] {
        let shop = Shop::on_any_server(&[]).await;
        send(&shop, 0..5, then).await;

        let mut receiver = open(&shop, max_messages).await;
        drain(&mut receiver).await;

        assert_eq!(stored(&shop).await, Vec::from_iter(0..5), "{then} {max_messages}");
        assert_eq!(shop.count(OPEN_AT_TARGET).await, 0, "{then} {max_messages}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_failed_conversation_ends_although_another_receiver_has_taken_its_error() {
    let shop = Shop::on_any_server(&[]).await;
    send(&shop, 0..5, FAIL).await;

    for max_messages in [2, 2, 100] {
        assert_eq!(shop.count(OPEN_AT_TARGET).await, 1);
        let mut receiver = open(&shop, max_messages).await;
        store(receiver.next().await.unwrap()).await.unwrap();
        receiver.close().await;
    }

    assert_eq!(stored(&shop).await, Vec::from_iter(0..5));
    assert_eq!(shop.count(OPEN_AT_TARGET).await, 0);
}

#[tokio::test(start_paused = true)]
async fn it_ends_the_conversations_of_receive_more_and_not_those_that_were_returned() {
    for (keeps_first, open_endpoints) in [(false, 1), (true, 2)] {
        let shop = Shop::start(&[]).await;
        send(&shop, 0..1, "").await;
        send(&shop, 1..2, END).await;

        let mut receiver = open(&shop, 10).await;
        let mut batch = receiver.next().await.unwrap();
        assert_eq!(batch.receive_more().await.unwrap().len(), 2);
        if keeps_first {
            batch.keep_first(batch.messages()[0].group, 1).await.unwrap();
        }
        store(batch).await.unwrap();
        receiver.close().await;

        assert_eq!(shop.count(OPEN_AT_TARGET).await, open_endpoints);
        assert_eq!(shop.queued("dbo.Orders").await.len(), usize::from(keeps_first));
    }
}

#[tokio::test(start_paused = true)]
async fn the_next_batch_returns_after_the_hold_or_at_close_and_disables_no_queue() {
    let shop = Shop::start(&[]).await;
    send(&shop, 0..15, "").await;

    for left in (1..15).rev() {
        let mut receiver = open(&shop, 1).await;
        store(receiver.next().await.unwrap()).await.unwrap();
        assert_eq!(unlocked(&shop).await, 0);

        if left > 7 {
            sleep(2 * HOLD).await;
        } else {
            receiver.close().await;
        }
        assert_eq!(unlocked(&shop).await, left);
    }
    assert_eq!(stored(&shop).await, Vec::from_iter(0..14));
}

#[tokio::test(start_paused = true)]
async fn a_receiver_that_finds_no_next_batch_keeps_no_transaction_and_can_wait() {
    let shop = Shop::start(&[]).await;
    let mut receiver = open(&shop, 10).await;
    let transactions = async || shop.count("sys.dm_exec_sessions WHERE open_transaction_count > 0").await;
    let idle = transactions().await;

    for number in 0..2 {
        send(&shop, number..number + 1, "").await;
        store(within(receiver.next()).await.unwrap()).await.unwrap();
    }
    sleep(2 * HOLD).await;

    assert_eq!(transactions().await, idle);
    assert_eq!(stored(&shop).await, [0, 1]);
}

#[tokio::test(start_paused = true)]
async fn a_statement_that_fails_commits_nothing() {
    let failing = [
        "INSERT INTO dbo.Done (body) VALUES (NULL)",
        "SELECT CAST('x' AS int)",
        "SELECT * FROM dbo.Missing",
        "SELECT FROM",
        "RAISERROR (N'no', 16, 1)",
        "ROLLBACK; BEGIN TRANSACTION",
        "BEGIN TRANSACTION",
    ];
    for (sql, then) in failing.into_iter().flat_map(|sql| [(sql, ""), (sql, END)]) {
        let shop = Shop::start(&[]).await;
        send(&shop, 0..2, then).await;

        let mut receiver = open(&shop, 10).await;
        let mut batch = receiver.next().await.unwrap();
        batch.execute(STORE, &["7".into()]).await.unwrap();
        let error = batch.execute_and_commit(sql, &[]).await.unwrap_err();
        assert!(!error.is_connection_lost(), "{sql}: {error}");

        drain(&mut receiver).await;
        assert_eq!(stored(&shop).await, [0, 1], "{sql} {then}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_statement_that_times_out_commits_nothing() {
    let shop = Shop::start(&[]).await;
    send(&shop, 0..2, "").await;
    let mut receiver = shop.admin.receive("dbo.Orders").statement_timeout(HOLD).open().await.unwrap();

    let slow = format!("{STORE}; WAITFOR DELAY '00:00:05'");
    let error = receiver.next().await.unwrap().execute_and_commit(slow, &["7".into()]).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Timeout, "{error}");

    store(within(receiver.next()).await.unwrap()).await.unwrap();
    assert_eq!(stored(&shop).await, [0, 1]);
}

#[tokio::test(start_paused = true)]
async fn rows_that_look_like_messages_are_not_the_next_batch() {
    let shop = Shop::start(&[]).await;
    send(&shop, 0..3, "").await;
    let mut receiver = open(&shop, 1).await;

    let peek = "SELECT conversation_group_id, conversation_handle, message_sequence_number, service_name,
        service_contract_name, message_type_name, validation, message_enqueue_time, priority, message_body FROM dbo.Orders";
    receiver.next().await.unwrap().execute_and_commit(peek, &[]).await.unwrap();

    drain(&mut receiver).await;
    assert_eq!(stored(&shop).await, [1, 2]);
}

#[tokio::test(start_paused = true)]
async fn a_lost_connection_gives_an_unknown_commit_and_each_row_once() {
    for fault in [Fault::CutBefore, Fault::CutAfter] {
        let shop = Shop::start(&[]).await;
        send(&shop, 0..4, "").await;
        let mut receiver = open(&shop, 2).await;

        shop.server.emulator.faults().plan(Trigger::request().containing("OPENJSON"), fault);
        let error = store(receiver.next().await.unwrap()).await.unwrap_err();
        assert_eq!(error.kind(), ErrorKind::CommitUnknown, "{error}");

        drain(&mut receiver).await;
        assert_eq!(stored(&shop).await, Vec::from_iter(0..4));
    }
}

#[tokio::test(start_paused = true)]
async fn a_cancelled_call_commits_everything_or_nothing() {
    let shop = Shop::start(&[]).await;
    for dialog in 0..10 {
        send(&shop, 3 * dialog..3 * dialog + 3, END).await;
    }
    let (broker, link) = shop.replica_behind_link().await;
    link.delay(1..=3, 7);
    let mut receiver = broker.receive("dbo.Orders").max_messages(2).open().await.unwrap();

    let mut random = fastrand::Rng::with_seed(1);
    let mut cancelled = 0;
    while let Some(batch) = receiver.next_within(HOLD).await.unwrap() {
        match timeout(Duration::from_millis(random.u64(..20)), store(batch)).await {
            Ok(stored) => stored.unwrap(),
            Err(_elapsed) => cancelled += 1,
        }
    }

    assert!(cancelled >= 5, "{cancelled}");
    assert_eq!(stored(&shop).await, Vec::from_iter(0..30));
    assert_eq!(shop.count(OPEN_AT_TARGET).await, 0);
}

#[tokio::test(start_paused = true)]
async fn a_login_that_cannot_see_its_service_is_warned_of_an_unknown_target_during_a_backlog() {
    let log = Log::capture();
    let shop = Shop::start(&[]).await;
    shop.admin.install().await.unwrap().into_result().unwrap();
    send(&shop, 0..3, "").await;
    let grants = "ALTER ROLE ssbroker_consumer ADD MEMBER app; GRANT RECEIVE ON dbo.Orders TO app;
        GRANT INSERT ON dbo.Done TO app;";
    let app = shop.log_in(grants).await;

    let mut receiver = app.receive("dbo.Orders").max_messages(1).open().await.unwrap();
    assert!(log.lines_with("separate by default").is_empty());
    for _ in 0..2 {
        store(receiver.next().await.unwrap()).await.unwrap();
    }

    assert_eq!(log.lines_with("separate by default").len(), 1);
    assert_eq!(stored(&shop).await, [0, 1]);
}
