//! The library as a service uses it: transactions, handlers, values, streams, tracing and the test helpers.

mod anyhow_handlers;
mod concurrency;
mod deferred_transactions;
#[cfg(target_os = "linux")]
mod dependencies;
mod handlers;
mod neighbours;
mod one_way;
mod outbox;
mod parameters;
mod savepoints;
mod send_to;
mod starting;
mod streams;
mod test_helpers;
mod traces;
mod transact;
mod transactions;
mod user_sql;
mod values;

use ssbroker::client::{DialogPool, PoolOptions, QueueSettings, SentBy, Topology, Validation};
use ssbroker::testing::TestBroker;
use ssbroker::{Broker, Handler, Result, Sender, Worker};

const INSERT: &str = "INSERT INTO dbo.Orders (item) VALUES (@P1)";

/// The services `web`, `orders` and `shipping`, each on a queue of its own, and the table `dbo.Orders`.
async fn shop() -> TestBroker {
    let mut topology = Topology::new()
        .message_type("order", Validation::None)
        .message_type("reply", Validation::None)
        .message_type("end", Validation::Empty)
        .message_type("xml", Validation::WellFormedXml)
        .contract("plain", [("order", SentBy::Initiator), ("reply", SentBy::Target)])
        .contract("checked", ["order", "end", "xml"].map(|name| (name, SentBy::Initiator)));
    for (service, queue) in [("web", "Web"), ("orders", "Incoming"), ("shipping", "Shipping")] {
        topology =
            topology.queue(queue, QueueSettings::default()).service(service, queue, ["plain", "checked"]);
    }
    let table = "CREATE TABLE dbo.Orders (id int IDENTITY PRIMARY KEY, item nvarchar(50) NOT NULL UNIQUE)";
    TestBroker::start(&topology, table).await.unwrap()
}

fn orders(broker: &Broker) -> Sender {
    broker.sender("web", "orders").contract("plain")
}

fn shipments(broker: &Broker) -> Sender {
    broker.sender("orders", "shipping").contract("plain")
}

/// A pool of each kind: the default one, and one that retires its dialogs.
fn pools(broker: &Broker) -> [DialogPool; 2] {
    let retiring = PoolOptions::default().end_of_stream("end".parse().unwrap()).max_sends(7);
    [PoolOptions::default(), retiring].map(|options| broker.dialog_pool(options).unwrap())
}

/// Stores an item and sends it, in one transaction.
async fn place(broker: &Broker, sender: &Sender, item: &str) -> Result<()> {
    let mut tx = broker.begin().await?;
    tx.execute(INSERT, &[item.into()]).await?;
    tx.send(sender, "order", item).await?;
    tx.commit().await
}

/// The stored items, sorted. It waits for open transactions.
async fn stored(broker: &Broker) -> Vec<String> {
    sorted(broker.execute("SELECT item FROM dbo.Orders", &[]).await.unwrap().deserialize().unwrap())
}

/// The orders in a queue, in the order of their arrival.
async fn queued(broker: &Broker, queue: &str) -> Vec<String> {
    let sql = format!(
        "SELECT CAST(message_body AS varchar(50)) FROM {queue} WHERE message_type_name = N'order' ORDER BY queuing_order"
    );
    broker.execute(&sql, &[]).await.unwrap().deserialize().unwrap()
}

/// Receives this many orders. The successor of a failed dialog waits until its backlog has been received.
async fn received(broker: &Broker, queue: &str, count: usize) -> Vec<String> {
    let sql = format!(
        "WAITFOR (RECEIVE message_type_name, CAST(message_body AS varchar(50)) FROM {queue}), TIMEOUT 60000"
    );
    let mut orders = Vec::new();
    while orders.len() < count {
        let rows = broker.execute(&sql, &[]).await.unwrap().into_rows();
        assert!(!rows.is_empty(), "only {orders:?} have arrived");
        let of_orders = rows.iter().filter(|row| row.get::<String>(0).unwrap() == "order");
        orders.extend(of_orders.map(|row| row.get::<String>(1).unwrap()));
    }
    orders
}

/// Leaves the delayed messages to `send_due`.
async fn stop_pump(broker: &Broker) {
    broker.batch("ALTER QUEUE ssbroker_internal.pump_queue WITH ACTIVATION (STATUS = OFF)").await.unwrap();
    tokio::time::sleep(std::time::Duration::from_secs(5)).await;
}

async fn number(broker: &Broker, sql: &str) -> i64 {
    broker.execute(sql, &[]).await.unwrap().scalar().unwrap()
}

/// Runs a worker until `messages` messages have left its queue.
async fn work(worker: Worker<impl Handler>, messages: u64) {
    let handle = worker.handle();
    let done = crate::support::until("the worker's messages", || handle.stats().messages >= messages);
    worker.run_until(done).await.unwrap();
}

/// Lets every open dialog of a service exceed its lifetime.
async fn fail_dialogs(shop: &TestBroker) {
    let sql =
        "SELECT conversation_handle FROM sys.conversation_endpoints WHERE is_initiator = 1 AND state = 'CO'";
    for row in shop.execute(sql, &[]).await.unwrap().into_rows() {
        shop.emulator().fail_conversation(row.get(0).unwrap(), 8489, "the lifetime is over");
    }
}

fn sorted(mut texts: Vec<String>) -> Vec<String> {
    texts.sort();
    texts
}
