//! The rows that the first release left in its tables take effect after an upgrade.

use std::time::Duration;

use ssbroker::client::workers::{LongHandler, WorkItem};
use ssbroker::client::{
    Body, Broker, DeadLetterCause, Destination, DiscardReplies, Envelope, OutgoingMessage, PoisonPolicy,
    PoolOptions, QueueName, RetrySchedule, SendOnce, SqlValue, Wait,
};
use ssbroker::{Delivery, DeliveryRef, HandlerError, HandlerResult};
use ssbroker_emulator::Emulator;
use uuid::Uuid;

use crate::support::{TABLES_WITHOUT_PUMP, run_script};

/// That version's scripts of its tables.
pub(in crate::released) const SCRIPTS: [&str; 9] = [
    include_str!("written/sql/05-dead-letters.sql"),
    include_str!("written/sql/06-shared-pool.sql"),
    include_str!("written/sql/07-sending.sql"),
    include_str!("written/sql/08-delayed-messages.sql"),
    include_str!("written/sql/09-waiters.sql"),
    include_str!("written/sql/10-retries.sql"),
    include_str!("written/sql/11-work-items.sql"),
    include_str!("written/sql/12-handled-messages.sql"),
    include_str!("written/sql/13-runs.sql"),
];
/// The objects to which the rows refer, and a table for the handlers of these tests.
const OBJECTS: &str = "
    CREATE MESSAGE TYPE [//shop/order]; CREATE MESSAGE TYPE [//shop/answer];
    CREATE CONTRACT [//shop/contract] ([//shop/order] SENT BY INITIATOR, [//shop/answer] SENT BY TARGET);
    CREATE QUEUE CustomerQueue; CREATE QUEUE QuestionQueue; CREATE QUEUE OrderQueue; CREATE QUEUE SlowQueue;
    CREATE SERVICE [//shop/customer] ON QUEUE CustomerQueue; CREATE SERVICE [//shop/asking] ON QUEUE QuestionQueue;
    CREATE SERVICE [//shop/orders] ON QUEUE OrderQueue ([//shop/contract]);
    CREATE SERVICE [//shop/slow] ON QUEUE SlowQueue ([//shop/contract]);
    CREATE TABLE dbo.Done (what nvarchar(100) NOT NULL);";
/// The rows that its library left in them.
const ROWS: &str = include_str!("written/rows.sql");
const IDLE: Duration = Duration::from_millis(100);
/// Longer than the rows are old.
const AGES: Duration = Duration::from_secs(100 * 365 * 24 * 3600);
/// The id in `sent_messages`.
const SENT: Uuid = Uuid::from_u128(0x05ce);
/// The id in `handled_messages`.
const HANDLED: Uuid = Uuid::from_u128(0xda9d1ed);

/// A server with the shop's objects and the written tables. Its conversations are new: the tables outlive them.
async fn restored() -> (Emulator, Broker) {
    let emulator = Emulator::start().await.unwrap();
    let broker = Broker::connect(&emulator.connection_string("msdb")).await.unwrap();
    for script in [OBJECTS].into_iter().chain(SCRIPTS).chain([ROWS]) {
        run_script(&broker, script).await;
    }
    broker.ensure_tables(&TABLES_WITHOUT_PUMP).await.unwrap().into_result().unwrap();
    broker.share_dialogs("//shop/orders");
    (emulator, broker)
}

async fn answer(delivery: Delivery) -> HandlerResult {
    delivery.reply("//shop/answer", Body::utf8("yours")).await
}

async fn store_attempt(delivery: Delivery) -> HandlerResult {
    let what = format!("{}, attempt {}", delivery.message().body.to_utf8()?, delivery.attempt());
    delivery.execute("INSERT INTO dbo.Done (what) VALUES (@P1)", &[what.into()]).await?;
    Ok(())
}

struct Carving;

impl LongHandler for Carving {
    type Output = String;

    async fn work(&self, item: &WorkItem) -> Result<String, HandlerError> {
        Ok(format!("{}, carved", item.message().body.to_utf8()?))
    }

    async fn complete(&self, output: String, delivery: &mut DeliveryRef<'_>) -> HandlerResult {
        delivery.execute("INSERT INTO dbo.Done (what) VALUES (@P1)", &[output.into()]).await?;
        Ok(())
    }
}

async fn count(broker: &Broker, what: &str) -> i32 {
    let results = broker.execute(&format!("SELECT COUNT(*) AS n FROM {what}"), &[]).await.unwrap();
    results.first_row().unwrap().get("n").unwrap()
}

#[tokio::test]
async fn the_written_tables_are_the_tables_of_today() {
    let (_emulator, broker) = restored().await;
    let found = broker.verify_tables(&TABLES_WITHOUT_PUMP).await.unwrap();
    assert!(found.is_complete(), "{found}");
    assert_eq!(count(&broker, "ssbroker.attempts WHERE last_reason = N'the saucer slipped'").await, 1);
    assert_eq!(count(&broker, "ssbroker.runs WHERE stderr_tail = N'no stock'").await, 1);
    assert_eq!(count(&broker, "ssbroker.pool_dialogs WHERE pool_name = N'shop'").await, 2);
}

#[tokio::test]
async fn a_written_dead_letter_is_seen_and_goes_back_to_work() {
    let (_emulator, broker) = restored().await;
    let orders = QueueName::new("dbo.OrderQueue").unwrap();
    let letters = broker.dead_letters().list(Some(&orders), 0, 10).await.unwrap();
    assert_eq!(letters.len(), 1);
    assert_eq!((letters[0].cause, letters[0].attempts), (DeadLetterCause::Refused, 1));
    assert!(letters[0].reason.contains("there are no unicorns"), "{}", letters[0].reason);
    let whole = broker.dead_letters().get(letters[0].id).await.unwrap().unwrap();
    assert_eq!(whole.body.unwrap().to_utf8().unwrap(), "a unicorn");
    broker.dead_letters().resurrect(letters[0].id, "//shop/customer").await.unwrap();
    assert_eq!(
        (count(&broker, "ssbroker.dead_letters").await, count(&broker, "dbo.OrderQueue").await),
        (0, 1)
    );
}

#[tokio::test]
async fn what_was_written_to_be_sent_is_sent_and_what_was_sent_is_not_sent_twice() {
    let (_emulator, broker) = restored().await;
    let orders =
        Destination::new("//shop/customer", "//shop/orders").unwrap().contract("//shop/contract").unwrap();
    let pool = broker.dialog_pool(PoolOptions::default().width(1)).unwrap();
    let spoon = [(SENT, OutgoingMessage::new("//shop/order".try_into().unwrap(), Body::utf8("a spoon")))];
    let again = pool.send_once(&orders, &spoon).await.unwrap();
    assert!(matches!(again[..], [SendOnce::AlreadySent]), "{again:?}");
    let due = pool.send_due().await.unwrap();
    assert_eq!((due.sent, due.unsent), (1, 0));
    assert_eq!(
        count(&broker, "dbo.OrderQueue WHERE message_body = CAST('a late lamp' AS varbinary(max))").await,
        1
    );

    let unsent = broker.unsent().list(0, 10).await.unwrap();
    assert_eq!((unsent.len(), unsent[0].message_type.as_str()), (1, "//shop/answer"));
    broker.execute("UPDATE ssbroker.unsent SET message_type_name = N'//shop/order'", &[]).await.unwrap();
    assert!(pool.send_unsent(unsent[0].id).await.unwrap());
    assert_eq!(count(&broker, "dbo.OrderQueue").await, 2);
}

#[tokio::test]
async fn a_written_request_gets_its_reply() {
    let (_emulator, broker) = restored().await;
    // The open question's conversation went with its server: a new one takes its place.
    let dialog =
        broker.dialog("//shop/asking", "//shop/orders").contract("//shop/contract").begin().await.unwrap();
    let open =
        "UPDATE ssbroker.waiters SET conversation_handle = @P1, deadline = DATEADD(hour, 1, SYSUTCDATETIME())
        WHERE note = N'a favour'";
    broker.execute(open, &[SqlValue::from(dialog.handle())]).await.unwrap();

    let requester = broker
        .requester("//shop/asking", DiscardReplies)
        .remember_as("the shop's questions")
        .open()
        .await
        .unwrap();
    let unfinished = requester.unfinished().await.unwrap();
    let of = |note: &str| unfinished.iter().find(|request| request.note.as_deref() == Some(note)).unwrap();
    let (price, favour) = (of("a price"), of("a favour"));
    assert_eq!((unfinished.len(), price.is_answered, favour.is_answered), (2, true, false));
    let kept = requester.attach(price.conversation, Wait::default()).unwrap().reply().await.unwrap();
    assert_eq!(kept.body.to_utf8().unwrap(), "yours");
    kept.settle().await.unwrap();

    let pending = requester.attach(favour.conversation, Wait::default()).unwrap();
    dialog.send("//shop/order", Body::utf8("a favour")).await.unwrap();
    broker.worker("dbo.OrderQueue", answer).drain_then_exit(IDLE).run_forever().await.unwrap();
    let reply = pending.reply().await.unwrap();
    assert_eq!(reply.body.to_utf8().unwrap(), "yours");
    reply.settle().await.unwrap();
    assert_eq!(count(&broker, "ssbroker.waiters").await, 0);
}

#[tokio::test]
async fn written_retries_and_long_work_are_taken_up() {
    let (_emulator, broker) = restored().await;
    let policy = PoisonPolicy::default().with_retries(RetrySchedule::default());
    let worker = broker.worker("dbo.SlowQueue", store_attempt).poison(policy).drain_then_exit(IDLE);
    worker.run_forever().await.unwrap();
    assert_eq!(count(&broker, "dbo.Done WHERE what = N'a candle, attempt 2'").await, 1);
    assert_eq!(count(&broker, "ssbroker.retries").await, 0);

    let worker = broker.long_worker("dbo.SlowQueue", Carving).drain_then_exit(IDLE);
    worker.run(std::future::pending()).await.unwrap();
    assert_eq!(count(&broker, "dbo.Done WHERE what = N'a chair, carved'").await, 1);
    assert_eq!(count(&broker, "ssbroker.work_items").await, 0);
}

#[tokio::test]
async fn what_was_handled_then_is_not_handled_again() {
    let (_emulator, broker) = restored().await;
    let orders = broker.sender("//shop/customer", "//shop/orders").contract("//shop/contract");
    let teapot = Envelope::new(Body::utf8("a teapot")).identified(HANDLED);
    orders.send("//shop/order", teapot).await.unwrap();
    let worker = broker.worker("dbo.OrderQueue", answer).skip_repeated(AGES).drain_then_exit(IDLE);
    let handle = worker.handle();
    worker.run_forever().await.unwrap();
    assert_eq!((handle.stats().repeated, count(&broker, "dbo.CustomerQueue").await), (1, 0));
}
