//! The rules of the delivery engine (`docs/library/failure-handling.md`), one by one and with default settings. The simulation
//! in `tests/delivery` combines them at random.

mod batches;
mod endings;
mod fatal_statements;
mod forwarding;
mod health;
mod idle_exit;
mod isolation;
mod last_attempt;
mod launched;
mod ledger;
mod locks;
mod outages;
mod poison;
mod postponing;
mod replicas;
mod requests;
mod requeued;
mod rollbacks;
mod savepoints;
mod shared_batches;
mod shared_sends;
mod stopping;
mod system_messages;
mod waiting;

use std::sync::Arc;

use ssbroker::client::{Dialog, Table};
use ssbroker::{Delivery, HandlerResult};

use crate::client::fixtures::objects::Objects;
use crate::support::{Backend, Embedded, Log};

const NO_TABLES: &[Table] = &[];
const DEAD_LETTERS: &[Table] = &[Table::DeadLetters];
const ALL_TABLES: &[Table] = &[Table::DeadLetters, Table::Retries, Table::Sending, Table::WorkItems];

/// A statement that rolls back the whole transaction.
const ROLLBACK: &str = "SELECT CAST('x' AS int)";

/// The usual objects with these tables of the library, and a table in which handlers store their messages.
async fn shop(tables: &[Table]) -> Objects {
    shop_on(crate::support::start().await, tables).await
}

/// The same on the emulator, for tests that measure time or let much of it pass.
async fn virtual_shop(tables: &[Table]) -> Objects {
    emulated_shop(tables).await.0
}

/// The same with the emulator's controls, for tests that inject faults.
async fn emulated_shop(tables: &[Table]) -> (Objects, Arc<Embedded>) {
    let embedded = Arc::new(Embedded::start().await);
    (shop_on(embedded.clone(), tables).await, embedded)
}

/// A shop on the emulator with dead letters, whose queue no rollback can disable.
async fn shop_without_poison_handling() -> Objects {
    without_poison_handling(virtual_shop(DEAD_LETTERS).await).await
}

async fn without_poison_handling(shop: Objects) -> Objects {
    let alter = format!("ALTER QUEUE {} WITH POISON_MESSAGE_HANDLING (STATUS = OFF)", shop.queue());
    shop.broker.batch(&alter).await.unwrap();
    shop
}

async fn shop_on(backend: Arc<dyn Backend>, tables: &[Table]) -> Objects {
    with_tables(Objects::create(backend).await, tables).await
}

async fn with_tables(objects: Objects, tables: &[Table]) -> Objects {
    objects.broker.ensure_tables(tables).await.unwrap().into_result().unwrap();
    objects
        .broker
        .batch("CREATE TABLE dbo.Stored (id int IDENTITY PRIMARY KEY, text nvarchar(100))")
        .await
        .unwrap();
    objects
}

/// How many requests the emulator has answered.
fn requests_to(embedded: &Embedded) -> u64 {
    embedded.emulator.server_counters().requests.load(std::sync::atomic::Ordering::Relaxed)
}

fn text_of(delivery: &Delivery) -> String {
    delivery.message().body.to_utf8().unwrap().to_owned()
}

async fn store(delivery: &Delivery) -> HandlerResult {
    let insert = "INSERT INTO dbo.Stored (text) VALUES (@P1)";
    delivery.execute(insert, &[text_of(delivery).into()]).await.map(drop)
}

/// The texts 0, 1, 2 and so on.
fn numbers(range: std::ops::Range<usize>) -> Vec<String> {
    range.map(|number| number.to_string()).collect()
}

impl Objects {
    /// One dialog with the texts 0, 1, 2 and so on.
    async fn backlog(&self, count: usize) -> Dialog {
        self.begin_with(&numbers(0..count).iter().map(String::as_str).collect::<Vec<_>>()).await
    }

    /// The default sender from the initiator to the target.
    fn default_sender(&self) -> ssbroker::Sender {
        self.broker.sender(&*self.initiator, &*self.target).contract(&*self.contract)
    }

    /// What handlers have stored and committed, in order.
    async fn stored(&self) -> Vec<String> {
        let rows =
            self.broker.execute("SELECT text FROM dbo.Stored ORDER BY id", &[]).await.unwrap().into_rows();
        rows.iter().map(|row| row.get(0).unwrap()).collect()
    }

    /// How many endpoints of the target are open.
    async fn open_at_target(&self) -> i32 {
        self.count("SELECT COUNT(*) AS n FROM sys.conversation_endpoints WHERE is_initiator = 0 AND state NOT IN ('CD', 'DO')")
            .await
    }

    /// Waits until a query returns this number.
    async fn until_number(&self, sql: &str, expected: i32) {
        crate::support::until_number(&self.broker, sql, |number| number == expected).await;
    }
}
