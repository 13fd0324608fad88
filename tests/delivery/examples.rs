//! The example of "A first Rust program", and each of its three parts as a program, run together as one application.
//!
//! `documented` holds its statements unchanged, and a test compares them with the page. Three names mean something
//! else there: `Broker::connect` returns the application's connection to the emulator, `ctrl_c` is a signal of the
//! test, and `println!` stores the order in the handler's transaction or counts the reply.

use std::sync::Arc;
use std::sync::atomic::{AtomicI32, Ordering};
use std::time::Duration;

use ssbroker::client::{Broker, Table};
use tokio_util::sync::CancellationToken;

use super::world::poll;
use crate::support::{Backend, Embedded, TABLES_WITHOUT_PUMP};

const OBJECTS: &str = "
    CREATE MESSAGE TYPE [//shop/new-order];
    CREATE MESSAGE TYPE [//shop/confirmed];
    CREATE CONTRACT [//shop/order] ([//shop/new-order] SENT BY INITIATOR, [//shop/confirmed] SENT BY TARGET);
    CREATE QUEUE dbo.WebQueue;
    CREATE QUEUE dbo.OrderQueue;
    CREATE SERVICE [//shop/web] ON QUEUE dbo.WebQueue;
    CREATE SERVICE [//shop/orders] ON QUEUE dbo.OrderQueue ([//shop/order]);
    CREATE TABLE dbo.stored (id int IDENTITY PRIMARY KEY, item nvarchar(100) NOT NULL);";

/// Orders that are sent and flushed before a worker runs.
const EARLY_ORDERS: i32 = 50;
/// Orders that are sent and flushed while the worker runs.
const LATE_ORDERS: i32 = 50;
/// Orders of a sender that stays open while requests are made from the same service.
const BULK_ORDERS: i32 = 400;
const REQUESTS: i32 = 20;
/// The tour in "A first Rust program" sends one order and one request.
const TOUR_ORDERS: i32 = 2;

/// What the examples get in place of a server, a terminal and Ctrl-C.
#[derive(Clone)]
struct Surroundings {
    broker: Broker,
    confirmations: Arc<AtomicI32>,
    ctrl_c: CancellationToken,
}

tokio::task_local! {
    static SURROUNDINGS: Surroundings;
}

#[rustfmt::skip]
mod documented {
    use std::sync::atomic::Ordering;
    use std::time::Duration;

    use ssbroker::{Delivery, Result};

    use super::SURROUNDINGS;

    struct Broker;

    impl Broker {
        async fn connect(_connection: &str) -> Result<ssbroker::Broker> {
            Ok(SURROUNDINGS.get().broker)
        }
    }

    mod tokio {
        pub(super) use ::tokio::try_join;

        pub(super) mod signal {
            pub(crate) async fn ctrl_c() {
                super::super::SURROUNDINGS.get().ctrl_c.cancelled().await;
            }
        }
    }

    macro_rules! println {
        ("order: {}", $delivery:ident $($rest:tt)*) => {
            $delivery.execute("INSERT INTO dbo.stored (item) VALUES (@P1)", &[($delivery $($rest)*).into()]).await?
        };
        ("confirmed: {}", $text:expr) => {{
            assert_eq!($text, "yours");
            SURROUNDINGS.get().confirmations.fetch_add(1, Ordering::Relaxed)
        }};
    }

    pub(super) async fn send() -> Result<()> {
        let broker = Broker::connect("Server=db1;Database=Shop;User ID=shop;Password=secret").await?;
        let orders = broker.sender("//shop/web", "//shop/orders").contract("//shop/order");
        orders.key("customer 7").send("//shop/new-order", b"one teapot").await?;
        orders.flush().await
    }

    pub(super) async fn work() -> Result<()> {
        let broker = Broker::connect("Server=db1;Database=Shop;User ID=shop;Password=secret").await?;        // Keys are fastest if the reader keeps dialogs open. The worker records that too, but may start after the first send.
        broker.share_dialogs("//shop/orders");

        let worker = broker.worker("dbo.OrderQueue", |delivery: Delivery| async move {
            println!("order: {}", delivery.message().body.to_text()?);
            delivery.reply("//shop/confirmed", b"yours").await
        });
        worker.run_until(tokio::signal::ctrl_c()).await?;
        Ok(())
    }

    pub(super) async fn ask() -> Result<()> {
        let broker = Broker::connect("Server=db1;Database=Shop;User ID=shop;Password=secret").await?;
        let request = broker.request("//shop/web", "//shop/orders", "//shop/new-order", b"one teapot");
        let reply = request.contract("//shop/order").await?;
        println!("confirmed: {}", reply.body.to_text()?);
        Ok(())
    }

    pub(super) async fn tour() -> Result<()> {
        let broker = Broker::connect("Server=127.0.0.1,14330;Database=Shop;User ID=sa;Password=Try-it-2024;TrustServerCertificate=true").await?;
        // Keys are fastest if the reader keeps dialogs open. The worker records that too, but may start after the first send.
        broker.share_dialogs("//shop/orders");

        let worker = broker.worker("dbo.OrderQueue", |delivery: Delivery| async move {
            println!("order: {}", delivery.message().body.to_text()?);
            delivery.reply("//shop/confirmed", b"yours").await
        });

        let web = async {
            let orders = broker.sender("//shop/web", "//shop/orders").contract("//shop/order");
            orders.key("customer 7").send("//shop/new-order", b"one teapot").await?;

            let request = broker.request("//shop/web", "//shop/orders", "//shop/new-order", b"one teapot");
            let reply = request.contract("//shop/order").timeout(Duration::from_secs(10)).await?;
            println!("confirmed: {}", reply.body.to_text()?);
            orders.flush().await
        };

        tokio::try_join!(worker.run_until(tokio::signal::ctrl_c()), web)?;
        Ok(())
    }
}

/// The statements of each example that needs a server, without imports, hidden lines and the frame of `main`.
fn examples_of(page: &str) -> Vec<String> {
    let blocks = page.split("```").skip(1).step_by(2).filter_map(|block| block.split_once('\n'));
    let is_frame = |line: &&str| ["use ", "#", "async fn main"].iter().any(|start| line.starts_with(start));
    let statements = |code: &str| {
        let lines = code.lines().map(str::trim);
        lines.filter(|line| !is_frame(line)).collect::<String>()
    };
    blocks.filter(|(language, _)| language.contains("no_run")).map(|(_, code)| statements(code)).collect()
}

#[test]
fn the_tour_here_is_that_of_the_first_program() {
    let copies: String = include_str!("examples.rs").lines().map(str::trim).collect();
    let examples = examples_of(include_str!("../../docs/library/first-program.md"));
    assert_eq!(
        examples.len(),
        1,
        "`documented` has one example of the page; add or remove the one that changed"
    );
    for example in examples {
        let whole = |ending: &str| copies.contains(&format!("-> Result<()> {{{example}{ending}"));
        assert!(
            whole("Ok(())}") || (example.ends_with('}') && whole("")),
            "copy this into `documented`: {example}"
        );
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "slow"]
async fn the_examples_together_store_every_order_without_tables() {
    run_application(&[]).await;
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn the_examples_together_store_every_order_with_all_tables() {
    let (_emulator, broker) = run_application(&TABLES_WITHOUT_PUMP).await;
    assert_eq!(count(&broker, "ssbroker.dead_letters").await, 0);
    assert_eq!(count(&broker, "ssbroker.unsent").await, 0, "`flush` leaves the dialogs open for replies");
}

async fn run_application(tables: &[Table]) -> (Embedded, Broker) {
    let emulator = Embedded::start().await;
    let broker = crate::support::sharing(
        Broker::connect(&emulator.connection_string()).await.unwrap(),
        &["//shop/orders"],
    );
    broker.batch(OBJECTS).await.unwrap();
    if !tables.is_empty() {
        broker.ensure_tables(tables).await.unwrap().into_result().unwrap();
    }
    let ctrl_c = CancellationToken::new();
    let surroundings = Surroundings { broker: broker.clone(), confirmations: Arc::default(), ctrl_c };
    let application = async {
        repeat(EARLY_ORDERS, documented::send).await;
        tokio::join!(async { documented::work().await.unwrap() }, async {
            clients(&surroundings).await;
            poll(Duration::from_secs(60), async || count(&broker, "dbo.OrderQueue").await == 0).await;
            surroundings.ctrl_c.cancel();
        });
    };
    SURROUNDINGS.scope(surroundings.clone(), Box::pin(application)).await;
    let sent = EARLY_ORDERS + LATE_ORDERS + BULK_ORDERS + REQUESTS + TOUR_ORDERS;
    assert_eq!(count(&broker, "dbo.stored").await, sent, "stored orders");
    assert_eq!(surroundings.confirmations.load(Ordering::Relaxed), REQUESTS + 1, "confirmed requests");
    (emulator, broker)
}

async fn clients(surroundings: &Surroundings) {
    let orders = surroundings.broker.sender("//shop/web", "//shop/orders").contract("//shop/order");
    let bulk = async {
        for number in 0..BULK_ORDERS {
            orders.key(number % 10).send("//shop/new-order", b"one teapot").await.unwrap();
        }
    };
    // The tour has a worker of its own, which gets its Ctrl-C when the other clients are done.
    let of_tour = Surroundings { ctrl_c: CancellationToken::new(), ..surroundings.clone() };
    let others = async {
        tokio::join!(bulk, repeat(LATE_ORDERS, documented::send), repeat(REQUESTS, documented::ask));
        poll(Duration::from_secs(60), async || count(&surroundings.broker, "dbo.OrderQueue").await == 0)
            .await;
        of_tour.ctrl_c.cancel();
    };
    let (toured, ()) = tokio::join!(SURROUNDINGS.scope(of_tour.clone(), documented::tour()), others);
    toured.unwrap();
    orders.flush().await.unwrap();
}

async fn repeat(times: i32, example: impl AsyncFn() -> ssbroker::Result<()>) {
    for _ in 0..times {
        example().await.unwrap();
    }
}

async fn count(broker: &Broker, table: &str) -> i32 {
    let sql = format!("SELECT COUNT(*) FROM {table} WITH (NOLOCK)");
    broker.execute(&sql, &[]).await.unwrap().first_row().unwrap().get(0).unwrap()
}
