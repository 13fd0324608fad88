//! The logins and the round trips in a row of the README's two programs, and of hand-written ones with tiberius.
//!
//! There is no TLS, which would add the same round trips to every login.

use ssbroker::client::Topology;
use ssbroker::client::test_hooks::with_launch_defaults;
use ssbroker::testing::TestBroker;
use ssbroker::tiberius::{Client, Config};
use ssbroker::{Broker, Delivery};
use tokio::io::DuplexStream;
use tokio::sync::mpsc;
use tokio_util::compat::{Compat, TokioAsyncWriteCompatExt as _};

use crate::distant::{Cost, Network};
use crate::{Outcome, report};

const OBJECTS: &str = "CREATE TABLE dbo.Orders (item nvarchar(100));
    CREATE QUEUE dbo.Web; CREATE SERVICE web ON QUEUE dbo.Web;
    CREATE QUEUE dbo.Shipping WITH POISON_MESSAGE_HANDLING (STATUS = OFF);
    CREATE SERVICE shipping ON QUEUE dbo.Shipping ([DEFAULT]);";

const SEND_AND_COMMIT: &str = "DECLARE @handle uniqueidentifier;
    BEGIN DIALOG @handle FROM SERVICE web TO SERVICE 'shipping' WITH ENCRYPTION = OFF;
    SEND ON CONVERSATION @handle ('teapot');
    COMMIT;";

/// Prints the costs. Returns whether the library meets its goals.
pub(super) async fn measure() -> Outcome<bool> {
    let server = TestBroker::start(&Topology::default(), OBJECTS).await?;
    let connection = server.connection_string().replace("Encrypt=false", "Encrypt=DANGER_PLAINTEXT");

    let first_sender = send(&server, &connection).await?;
    let later_sender = send(&server, &connection).await?;
    let own_sender = send_by_hand(&server, &connection).await?;
    let own_worker = receive_by_hand(&server, &connection).await?;
    let worker = receive(&server, &connection).await?;

    Ok(compare("the first sender, from connect to close", first_sender, own_sender, (2, 15))
        & compare("a later sender, which finds its dialog", later_sender, own_sender, (2, 15))
        & compare("a launched worker, up to its handler", worker, own_worker, (2, 8)))
}

fn compare(what: &str, cost: Cost, by_hand: Cost, (logins, round_trips): (u32, u32)) -> bool {
    println!("{what}:");
    let of_logins = format!("   logins, against {} by hand", by_hand.logins);
    let of_round_trips = format!("   round trips in a row, against {} by hand", by_hand.round_trips);
    report(&of_logins, cost.logins.into(), logins.into())
        & report(&of_round_trips, cost.round_trips, round_trips.into())
}

async fn send(server: &TestBroker, connection: &str) -> Outcome<Cost> {
    let network = Network::to(server.emulator());
    let _connector = network.for_library(server.emulator());

    let broker = Broker::connect(connection).await?;
    let mut transaction = broker.begin().await?;
    transaction.execute("INSERT INTO dbo.Orders (item) VALUES (@P1)", &["teapot".into()]).await?;
    transaction.send(&broker.sender("web", "shipping"), "DEFAULT", "teapot").await?;
    transaction.commit().await?;
    broker.close().await?;
    Ok(network.cost())
}

async fn receive(server: &TestBroker, connection: &str) -> Outcome<Cost> {
    let network = Network::to(server.emulator());
    let _connector = network.for_library(server.emulator());
    let (report_cost, mut costs) = mpsc::unbounded_channel();
    let handler = move |_: Delivery| {
        let _ = report_cost.send(network.cost());
        async { Ok(()) }
    };

    let broker = Broker::connect(connection).await?;
    let mut first = None;
    let until_handled = async { first = costs.recv().await };
    with_launch_defaults(broker.worker("dbo.Shipping", handler)).run_until(until_handled).await?;
    Ok(first.ok_or("the handler was not called")?)
}

async fn send_by_hand(server: &TestBroker, connection: &str) -> Outcome<Cost> {
    let network = Network::to(server.emulator());
    let mut client = connect_by_hand(&network, connection).await?;
    for request in ["BEGIN TRANSACTION; INSERT INTO dbo.Orders (item) VALUES (N'teapot');", SEND_AND_COMMIT] {
        client.simple_query(request).await?.into_results().await?;
    }
    Ok(network.cost())
}

async fn receive_by_hand(server: &TestBroker, connection: &str) -> Outcome<Cost> {
    let network = Network::to(server.emulator());
    let mut client = connect_by_hand(&network, connection).await?;
    let received =
        client.simple_query("BEGIN TRANSACTION; RECEIVE TOP (1) message_body FROM dbo.Shipping;").await?;
    received.into_row().await?.ok_or("the queue is empty")?;
    let cost = network.cost();

    client.simple_query("COMMIT;").await?.into_results().await?;
    Ok(cost)
}

async fn connect_by_hand(network: &Network, connection: &str) -> Outcome<Client<Compat<DuplexStream>>> {
    Ok(Client::connect(Config::from_ado_string(connection)?, network.connect().compat_write()).await?)
}
