//! Sending inside an existing transaction: that of the caller's `tiberius` client, or of a receiving batch (C012,
//! C035).

use std::time::Duration;

use ssbroker::client::{
    DialogPool, ErrorKind, OutgoingMessage, PoolOptions, QueueName, SendOnce, server_codes,
};
use tiberius::{AuthMethod, Client, Config, EncryptionLevel};
use tokio::io::DuplexStream;
use tokio_util::compat::{Compat, TokioAsyncWriteCompatExt};
use uuid::Uuid;

use crate::client::fixtures::stage::Stage;
use crate::support::Backend;

type Caller = Client<Compat<DuplexStream>>;

/// A connection that the caller opened without the library.
async fn caller(stage: &Stage) -> Caller {
    caller_as(stage, "sa", stage.backend.embedded.emulator.password()).await
}

async fn caller_as(stage: &Stage, login: &str, password: &str) -> Caller {
    let emulator = &stage.backend.embedded.emulator;
    let mut config = Config::new();
    config.authentication(AuthMethod::sql_server(login, password));
    config.database("ssb1");
    config.encryption(EncryptionLevel::NotSupported);
    Client::connect(config, emulator.connect().compat_write()).await.unwrap()
}

async fn run(client: &mut Caller, sql: &str) {
    client.simple_query(sql).await.unwrap().into_results().await.unwrap();
}

async fn stage_with_orders() -> Stage {
    let stage = Stage::start().await;
    stage.run("CREATE TABLE orders (id int NOT NULL PRIMARY KEY)").await;
    stage
}

const ORDERS: &str = "SELECT COUNT(*) FROM orders";

#[tokio::test(start_paused = true)]
async fn message_and_row_are_committed_together() {
    let stage = stage_with_orders().await;
    let pool = stage.pool(PoolOptions::default().width(1));
    let mut client = caller(&stage).await;
    run(&mut client, "BEGIN TRANSACTION; INSERT INTO orders VALUES (1)").await;
    let outbox = pool.outbox(&stage.objects.destination()).await.unwrap();
    let joined = outbox.send_checked(&mut client, &stage.objects.messages(150)).await.unwrap();
    // A plain read would wait for the commit (M061).
    let arrived = format!("SELECT COUNT(*) FROM [{}] WITH (READPAST)", stage.objects.target_queue);
    assert_eq!(stage.number(&arrived).await, 0, "nothing leaves before the commit");
    run(&mut client, "COMMIT TRANSACTION").await;
    joined.committed();
    assert_eq!((stage.number(ORDERS).await, stage.objects.waiting().await.len()), (1, 150));
    let before = stage.objects.broker.requests_sent();
    stage.objects.send_through(&pool, &stage.objects.messages(1)).await.unwrap();
    assert_eq!(stage.objects.broker.requests_sent() - before, 1, "the dialog is trusted and used again");
    assert_eq!(pool.stats().begun, 1);
}

/// A pool and a connection of a login that cannot see its dialogs.
async fn with_hidden_dialogs(stage: &Stage) -> (DialogPool, Caller) {
    const PASSWORD: &str = "Secret-1234";
    let objects = &stage.objects;
    stage.run(&stage.backend.create_user("app", PASSWORD)).await;
    stage
        .run(&format!(
            "GRANT RECEIVE ON [{}] TO app; GRANT REFERENCES ON CONTRACT::[{}] TO app;
             GRANT SEND ON SERVICE::[{}] TO public; DENY VIEW DEFINITION TO app;",
            objects.initiator_queue, objects.contract, objects.target
        ))
        .await;
    let broker = ssbroker::Broker::connect(&stage.backend.connection_of("app", PASSWORD)).await.unwrap();
    let pool = stage.objects.declare(broker).dialog_pool(PoolOptions::default().width(1)).unwrap();
    (pool, caller_as(stage, &stage.backend.login_of("app"), PASSWORD).await)
}

#[tokio::test(start_paused = true)]
async fn a_hidden_dialog_is_used_after_a_dropped_guard_until_it_rejects_a_message() {
    let stage = Stage::start().await;
    let objects = &stage.objects;
    let (pool, mut client) = with_hidden_dialogs(&stage).await;
    for _ in 0..2 {
        run(&mut client, "BEGIN TRANSACTION").await;
        let outbox = pool.outbox(&objects.destination()).await.unwrap();
        drop(outbox.send_checked(&mut client, &objects.messages(1)).await.unwrap());
        run(&mut client, "COMMIT TRANSACTION").await;
    }
    assert_eq!((objects.waiting().await.len(), pool.stats().begun), (2, 1));

    run(&mut client, "BEGIN TRANSACTION").await;
    let outbox = pool.outbox(&objects.destination()).await.unwrap();
    let mut joined = outbox.send_checked(&mut client, &[]).await.unwrap();
    stage.fail_all(8489).await;
    joined.send(&mut client, &objects.messages(1)).await.unwrap();
    assert!(!joined.outcomes()[0].is_sent());
    run(&mut client, "ROLLBACK TRANSACTION").await;
    joined.rolled_back();

    // The repair has to find the queue and the pending messages.
    stage.run("GRANT VIEW DEFINITION TO app; GRANT EXECUTE ON ssbroker.count_pending TO app;").await;
    drop(pool.outbox(&objects.destination()).await.unwrap());
    assert_eq!((pool.stats().begun, pool.stats().replaced), (2, 1));
}

#[tokio::test(start_paused = true)]
async fn a_dialog_that_the_login_cannot_see_is_not_taken_for_an_ended_one() {
    let stage = Stage::start().await;
    let objects = &stage.objects;
    let (pool, mut client) = with_hidden_dialogs(&stage).await;
    run(&mut client, "BEGIN TRANSACTION").await;
    let outbox = pool.outbox(&objects.destination()).await.unwrap();
    let joined = outbox.send_checked(&mut client, &objects.messages(2)).await.unwrap();
    run(&mut client, "COMMIT TRANSACTION").await;
    joined.committed();
    assert_eq!((objects.waiting().await.len(), pool.stats().begun), (2, 1));
}

#[tokio::test(start_paused = true)]
async fn message_and_row_are_rolled_back_together_and_the_dialog_stays() {
    let stage = stage_with_orders().await;
    let pool = stage.pool(PoolOptions::default().width(1));
    let mut client = caller(&stage).await;
    run(&mut client, "BEGIN TRANSACTION; INSERT INTO orders VALUES (1)").await;
    let outbox = pool.outbox(&stage.objects.destination()).await.unwrap();
    let mut joined = outbox.send_checked(&mut client, &stage.objects.messages(2)).await.unwrap();
    joined.send(&mut client, &stage.objects.messages(1)).await.unwrap();
    assert_eq!(joined.outcomes().len(), 1);
    run(&mut client, "ROLLBACK TRANSACTION").await;
    joined.rolled_back();
    assert_eq!((stage.number(ORDERS).await, stage.objects.waiting().await.len()), (0, 0));
    stage.objects.send_through(&pool, &stage.objects.messages(1)).await.unwrap();
    assert_eq!((pool.stats().begun, stage.objects.waiting().await.len()), (1, 1));
}

#[tokio::test(start_paused = true)]
async fn without_a_transaction_nothing_is_sent() {
    let stage = stage_with_orders().await;
    let pool = stage.pool(PoolOptions::default().width(1));
    let mut client = caller(&stage).await;
    let outbox = pool.outbox(&stage.objects.destination()).await.unwrap();
    let error = outbox.send_checked(&mut client, &stage.objects.messages(1)).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Statement);
    assert!(error.to_string().contains("no transaction open"), "{error}");
    assert_eq!(stage.objects.waiting().await.len(), 0);
}

/// C012: the dead dialog is noticed before SEND, so that neither row nor message is lost, also under XACT_ABORT.
#[tokio::test(start_paused = true)]
async fn c012_a_dialog_that_is_over_is_replaced_without_dooming_the_callers_transaction() {
    let stage = stage_with_orders().await;
    let pool = stage.pool(PoolOptions::default().width(1));
    stage.objects.send_through(&pool, &stage.objects.messages(1)).await.unwrap();
    let mut client = caller(&stage).await;
    run(&mut client, "SET XACT_ABORT ON; BEGIN TRANSACTION; INSERT INTO orders VALUES (1)").await;
    let outbox = pool.outbox(&stage.objects.destination()).await.unwrap();
    stage.fail_all(8489).await;
    let joined = outbox.send_checked(&mut client, &[stage.objects.message("new")]).await.unwrap();
    run(&mut client, "COMMIT TRANSACTION").await;
    joined.committed();
    assert_eq!(
        (stage.number(ORDERS).await, stage.objects.waiting().await),
        (1, vec!["0".into(), "new".into()])
    );
    assert_eq!(pool.stats().replaced, 1);
}

/// C012, the emulator's half: a conversation handle that is hard-coded in a trigger.
#[tokio::test(start_paused = true)]
async fn c012_a_raw_send_on_an_ended_dialog_fails_with_8426() {
    let stage = stage_with_orders().await;
    let builder = stage.objects.broker.dialog(&*stage.objects.initiator, &*stage.objects.target);
    let dialog = builder.contract(&*stage.objects.contract).begin().await.unwrap();
    let handle = dialog.handle();
    dialog.end().await.unwrap();
    let sql = format!("SEND ON CONVERSATION '{handle}' MESSAGE TYPE [{}] (0x01)", stage.objects.request);
    let error = stage.objects.broker.batch(&sql).await.unwrap_err();
    assert_eq!(error.server_number(), Some(server_codes::CONVERSATION_NOT_FOUND), "{error}");
}

#[tokio::test(start_paused = true)]
async fn a_refused_message_under_xact_abort_says_that_the_transaction_is_doomed() {
    let stage = stage_with_orders().await;
    let pool = stage.pool(PoolOptions::default().width(1));
    let mut client = caller(&stage).await;
    run(&mut client, "SET XACT_ABORT ON; BEGIN TRANSACTION; INSERT INTO orders VALUES (1)").await;
    let mut messages = stage.objects.messages(2);
    messages[1].message_type = ssbroker::client::MessageTypeName::new(&*stage.objects.reply).unwrap();
    let outbox = pool.outbox(&stage.objects.destination()).await.unwrap();
    let error = outbox.send_checked(&mut client, &messages).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::TransactionDoomed, "{error}");
    run(&mut client, "IF @@TRANCOUNT > 0 ROLLBACK TRANSACTION").await;
    assert_eq!((stage.number(ORDERS).await, stage.objects.waiting().await.len()), (0, 0));
}

/// C035 (b), (c): after a guard is dropped, the pool does not know whether the transaction was committed.
#[tokio::test(start_paused = true)]
async fn a_dropped_guard_has_the_dialog_verified_before_it_is_used_again() {
    let stage = stage_with_orders().await;
    let pool = stage.pool(PoolOptions::default().width(1));
    let mut client = caller(&stage).await;
    run(&mut client, "BEGIN TRANSACTION").await;
    let outbox = pool.outbox(&stage.objects.destination()).await.unwrap();
    drop(outbox.send_checked(&mut client, &stage.objects.messages(1)).await.unwrap());
    drop(client);
    let before = stage.objects.broker.requests_sent();
    stage.objects.send_through(&pool, &stage.objects.messages(1)).await.unwrap();
    assert_eq!(stage.objects.broker.requests_sent() - before, 2, "one look and one send");
    assert_eq!((pool.stats().begun, pool.stats().replaced), (1, 0));
    let mut client = caller(&stage).await;
    run(&mut client, "BEGIN TRANSACTION").await;
    let outbox = pool.outbox(&stage.objects.destination()).await.unwrap();
    drop(outbox.send_checked(&mut client, &stage.objects.messages(1)).await.unwrap());
    run(&mut client, "ROLLBACK TRANSACTION").await;
    stage.fail_all(8462).await;
    let outcomes = stage.objects.send_through(&pool, &stage.objects.messages(1)).await.unwrap();
    assert!(outcomes[0].is_sent());
    assert_eq!((pool.stats().begun, pool.stats().replaced), (2, 1));
}

/// A transaction with an unknown commit outcome is repeated with the same id.
#[tokio::test(start_paused = true)]
async fn a_repeated_transaction_sends_once_and_is_told_so_without_being_doomed() {
    let stage = stage_with_orders().await;
    let pool = stage.pool(PoolOptions::default().width(1));
    let mut client = caller(&stage).await;
    let messages: Vec<(Uuid, OutgoingMessage)> =
        (1..=2).map(|id| (Uuid::from_u128(id), stage.objects.message(&id.to_string()))).collect();
    run(&mut client, "SET XACT_ABORT ON").await;
    for (commit, repeated) in [(false, false), (true, false), (true, true)] {
        run(&mut client, "BEGIN TRANSACTION").await;
        let outbox = pool.outbox(&stage.objects.destination()).await.unwrap();
        let (joined, outcomes) = outbox.send_once(&mut client, &messages).await.unwrap();
        let as_expected = |outcome: &SendOnce| match outcome {
            SendOnce::Sent => !repeated,
            SendOnce::AlreadySent => repeated,
            _ => false,
        };
        assert!(outcomes.len() == 2 && outcomes.iter().all(as_expected), "{outcomes:?}");
        run(&mut client, "INSERT INTO orders SELECT COUNT(*) FROM orders").await;
        if commit {
            run(&mut client, "COMMIT TRANSACTION").await;
            joined.committed();
        } else {
            run(&mut client, "ROLLBACK TRANSACTION").await;
            joined.rolled_back();
        }
    }
    assert_eq!(stage.number(ORDERS).await, 2, "the transaction of a repeated message can be committed");
    assert_eq!(stage.objects.waiting().await, ["1", "2"]);
    assert_eq!((pool.stats().begun, pool.stats().replaced), (1, 0));
    run(&mut client, "IF @@OPTIONS & 16384 = 0 RAISERROR('XACT_ABORT was changed', 16, 1)").await;
}

#[tokio::test(start_paused = true)]
async fn a_send_under_an_identifier_looks_first_too_and_a_refusal_leaves_the_identifier_free() {
    let stage = stage_with_orders().await;
    let pool = stage.pool(PoolOptions::default().width(1));
    let mut client = caller(&stage).await;
    stage.objects.send_through(&pool, &stage.objects.messages(1)).await.unwrap();
    let message = |text: &str| [(Uuid::from_u128(1), stage.objects.message(text))];
    let outbox = pool.outbox(&stage.objects.destination()).await.unwrap();
    let error = outbox.send_once(&mut client, &message("a")).await.unwrap_err();
    assert!(error.to_string().contains("no transaction open"), "{error}");
    run(&mut client, "SET XACT_ABORT ON; BEGIN TRANSACTION").await;
    let outbox = pool.outbox(&stage.objects.destination()).await.unwrap();
    stage.fail_all(8489).await;
    let mut refused = message("a");
    refused[0].1.message_type = ssbroker::client::MessageTypeName::new(&*stage.objects.reply).unwrap();
    let (mut joined, outcomes) = outbox.send_once(&mut client, &refused).await.unwrap();
    let SendOnce::Failed(error) = &outcomes[0] else { panic!("{outcomes:?}") };
    assert_eq!(error.kind(), ErrorKind::MessageRefused, "{error}");
    let outcomes = joined.send_once(&mut client, &message("b")).await.unwrap();
    assert!(matches!(outcomes[0], SendOnce::Sent), "{outcomes:?}");
    run(&mut client, "COMMIT TRANSACTION").await;
    joined.committed();
    assert_eq!(stage.objects.waiting().await, ["0", "b"]);
    assert_eq!(pool.stats().replaced, 1);
}

#[tokio::test(start_paused = true)]
async fn an_outbox_that_sends_nothing_gives_its_place_back() {
    let stage = stage_with_orders().await;
    let pool = stage.pool(PoolOptions::default().width(1));
    drop(pool.outbox(&stage.objects.destination()).await.unwrap());
    let messages = stage.objects.messages(1);
    let sent = stage.objects.send_through(&pool, &messages);
    assert!(tokio::time::timeout(Duration::from_secs(5), sent).await.unwrap().unwrap()[0].is_sent());
}

/// The first send holds the pool's slot until the batch commits or rolls back, so waiting for that slot in the same
/// batch would never end.
#[tokio::test(start_paused = true)]
async fn a_batch_that_waits_for_a_place_it_keeps_gets_an_error() {
    let stage = stage_with_orders().await;
    let pool = stage.pool(PoolOptions::default().width(1).place_timeout(Duration::from_millis(200)));
    stage.objects.send_through(&pool, &[stage.objects.message("in")]).await.unwrap();
    let queue = QueueName::in_schema("dbo", &*stage.objects.target_queue).unwrap();
    let mut reader = stage.objects.broker.receive(queue).open().await.unwrap();
    let mut batch = reader.next().await.unwrap();
    let outbox = pool.outbox(&stage.objects.destination()).await.unwrap();
    outbox.send_in(&mut batch, &[stage.objects.message("a")]).await.unwrap();
    let error = pool.outbox(&stage.objects.destination()).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::PoolExhausted, "{error}");
    let sent = stage.objects.send_through(&pool, &[stage.objects.message("b")]).await;
    assert_eq!(sent.unwrap_err().kind(), ErrorKind::PoolExhausted);
    batch.commit().await.unwrap();
    stage.objects.send_through(&pool, &[stage.objects.message("c")]).await.unwrap();
    assert_eq!(stage.objects.waiting().await, ["a", "c"]);
}

/// A reader of the target's queue that forwards what it gets through the pool, in the receiving transaction.
#[tokio::test(start_paused = true)]
async fn a_pooled_send_in_a_batch_leaves_with_its_commit_or_not_at_all() {
    let stage = stage_with_orders().await;
    let pool = stage.pool(PoolOptions::default().width(1));
    stage.objects.send_through(&pool, &[stage.objects.message("in")]).await.unwrap();
    let queue = QueueName::in_schema("dbo", &*stage.objects.target_queue).unwrap();
    let mut reader = stage.objects.broker.receive(queue).open().await.unwrap();
    for commit in [false, true] {
        let mut batch = reader.next().await.unwrap();
        assert_eq!(batch.messages()[0].body.to_utf8().unwrap(), "in");
        let outbox = pool.outbox(&stage.objects.destination()).await.unwrap();
        let outcomes = outbox.send_in(&mut batch, &[stage.objects.message("out")]).await.unwrap();
        assert!(outcomes[0].is_sent());
        batch.execute("INSERT INTO orders VALUES (1)", &[]).await.unwrap();
        if commit {
            batch.commit().await.unwrap()
        } else {
            batch.give_back().await.unwrap()
        }
        assert_eq!(stage.number(ORDERS).await, i32::from(commit));
    }
    assert_eq!(stage.objects.waiting().await, ["out"]);
    stage.objects.send_through(&pool, &[stage.objects.message("later")]).await.unwrap();
    assert_eq!(pool.stats().begun, 1);
}

#[tokio::test(start_paused = true)]
async fn a_dialog_begun_in_a_batch_exists_once_it_is_committed() {
    let stage = stage_with_orders().await;
    let pool = stage.pool(PoolOptions::default().width(1));
    stage.objects.send_through(&pool, &[stage.objects.message("in")]).await.unwrap();
    let objects = &stage.objects;
    let queue = QueueName::in_schema("dbo", &*objects.target_queue).unwrap();
    let mut reader = objects.broker.receive(queue).open().await.unwrap();
    let request = ssbroker::client::MessageTypeName::new(&*objects.request).unwrap();
    for commit in [false, true] {
        let mut batch = reader.next().await.unwrap();
        let builder =
            objects.broker.dialog(&*objects.initiator, &*objects.target).contract(&*objects.contract);
        let dialog = builder.begin_in(&mut batch).await.unwrap();
        batch.send(dialog, &request, b"begun".as_slice()).await.unwrap();
        if commit {
            batch.commit().await.unwrap()
        } else {
            batch.give_back().await.unwrap()
        }
        let known = objects.broker.delivery_status(dialog).await.unwrap();
        assert_eq!(known.state.is_some(), commit);
    }
    assert_eq!(objects.waiting().await, ["begun"]);
}
