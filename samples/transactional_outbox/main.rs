//! Business data and a message in one transaction, on the program's own connection: both commit or neither does.
//!
//! A shop takes an item from its stock and notifies dispatch. With a separate message queue, that needs an outbox table
//! and a relay process. Here the SEND is part of the shop's transaction. The sample makes three sales: one is rolled
//! back, one is committed, and one has an unknown commit outcome. The last is repeated with the same id, which reveals
//! whether it was committed.
//!
//! `cargo run --example transactional_outbox [-- CONNECTION_STRING]`

#![expect(clippy::print_stdout, reason = "a sample says what it does")]

#[path = "../common/mod.rs"]
mod common;

use std::error::Error;
use std::time::Duration;

use ssbroker::client::outbox::Joined;
use ssbroker::client::{
    Body, Broker, Destination, DialogPool, MessageTypeName, OutgoingMessage, PoolOptions, SendOnce,
};
use ssbroker::{Delivery, HandlerResult};
use tiberius::{Client, Config};
use tokio::net::TcpStream;
use tokio_util::compat::{Compat, TokioAsyncWriteCompatExt};
use uuid::Uuid;

use common::Server;

type Result<T> = std::result::Result<T, Box<dyn Error>>;

/// The shop's own connection. The library neither opens it nor controls its transactions.
type Database = Client<Compat<TcpStream>>;

/// A sale. Its id is chosen before the first attempt and reused for every retry.
struct Sale {
    id: Uuid,
    item: &'static str,
}

/// How the shop reaches dispatch.
struct Shop {
    pool: DialogPool,
    dispatch: Destination,
    sold: MessageTypeName,
}

#[tokio::main]
async fn main() -> Result<()> {
    let server = Server::from_arguments().await?;
    let broker = server.prepare(include_str!("objects.sql")).await?;
    broker.install().await?.into_result()?;
    // The outbox needs a reader that keeps its dialogs open.
    broker.share_dialogs("//outbox/dispatch");
    let shop = Shop {
        pool: broker.dialog_pool(PoolOptions::default())?,
        dispatch: Destination::new("//outbox/shop", "//outbox/dispatch")?.contract("//outbox/contract")?,
        sold: MessageTypeName::new("//outbox/sold")?,
    };
    let mut database = connect(&server).await?;
    let sale = || Sale { id: Uuid::new_v4(), item: "teapot" };
    report("at first", &broker).await?;

    // The card is declined: the item stays in stock, and dispatch gets no message.
    let joined = shop.sell(&mut database, &sale()).await?.ok_or("a new sale")?;
    run(&mut database, "ROLLBACK TRANSACTION").await?;
    joined.rolled_back();
    report("after the roll back", &broker).await?;

    // The card is accepted.
    let joined = shop.sell(&mut database, &sale()).await?.ok_or("a new sale")?;
    run(&mut database, "COMMIT TRANSACTION").await?;
    joined.committed();
    report("after the commit", &broker).await?;

    // Simulate a connection that breaks during the commit, by discarding the commit's outcome.
    let doubtful = sale();
    let joined = shop.sell(&mut database, &doubtful).await?.ok_or("a new sale")?;
    run(&mut database, "COMMIT TRANSACTION").await?;
    drop((joined, database));

    // The outcome is unknown, so the shop repeats the sale with the id of the first attempt.
    let mut database = connect(&server).await?;
    match shop.sell(&mut database, &doubtful).await? {
        None => println!("the commit had happened"),
        Some(joined) => {
            run(&mut database, "COMMIT TRANSACTION").await?;
            joined.committed();
        }
    }
    report("after the repeated sale", &broker).await?;
    shop.pool.close().await?;
    pack(&broker).await
}

impl Shop {
    /// Takes an item from stock and sends the message in one transaction, and leaves the commit to the caller. Returns
    /// `None` if an earlier attempt was committed. This attempt is then rolled back, or the item would be taken twice.
    async fn sell(&self, database: &mut Database, sale: &Sale) -> Result<Option<Joined>> {
        run(database, "BEGIN TRANSACTION").await?;
        database
            .execute("UPDATE [dbo].[Stock] SET pieces = pieces - 1 WHERE item = @P1", &[&sale.item])
            .await?;
        let message = OutgoingMessage::new(self.sold.clone(), Body::utf8(sale.item));
        let outbox = self.pool.outbox(&self.dispatch).await?;
        let (joined, mut outcomes) = outbox.send_once(database, &[(sale.id, message)]).await?;
        match outcomes.remove(0) {
            SendOnce::Sent => Ok(Some(joined)),
            other => {
                run(database, "ROLLBACK TRANSACTION").await?;
                joined.rolled_back();
                if let SendOnce::Failed(error) = other { Err(error.into()) } else { Ok(None) }
            }
        }
    }
}

/// Prints what other sessions see: the stock, and the number of messages that have reached dispatch.
async fn report(when: &str, broker: &Broker) -> Result<()> {
    let query = "SELECT (SELECT pieces FROM [dbo].[Stock] WHERE item = N'teapot') AS pieces, \
                 (SELECT COUNT(*) FROM [dbo].[DispatchQueue]) AS told";
    let results = broker.execute(query, &[]).await?;
    let row = results.first_row().ok_or("no answer")?;
    let (pieces, told): (i32, i32) = (row.get("pieces")?, row.get("told")?);
    println!("{when}: {pieces} in stock, dispatch has been told of {told}");
    Ok(())
}

/// The other side, after the shop has closed. The worker ends each conversation once all its messages are handled.
async fn pack(broker: &Broker) -> Result<()> {
    let worker = broker.worker("dbo.DispatchQueue", pack_one);
    worker.drain_then_exit(Duration::from_millis(300)).run_forever().await?;
    Ok(())
}

async fn pack_one(delivery: Delivery) -> HandlerResult {
    println!("dispatch packs a {}", delivery.message().body.to_text()?);
    Ok(())
}

async fn connect(server: &Server) -> Result<Database> {
    let mut config = Config::from_ado_string(&server.connection_string)?;
    if server.is_embedded() {
        // The emulator generates its certificate at startup, so it cannot be verified.
        config.trust_cert();
    }
    let socket = TcpStream::connect(config.get_addr()).await?;
    socket.set_nodelay(true)?;
    Ok(Client::connect(config, socket.compat_write()).await?)
}

async fn run(database: &mut Database, sql: &str) -> Result<()> {
    database.simple_query(sql).await?.into_results().await?;
    Ok(())
}
