//! What `demo --keep` runs afterwards: a small shop with steady traffic, for the console to show.
//!
//! A worker stores each order and sends it on to shipping, which the activator handles. A watch follows the table of
//! orders. The shop starts with an invalid order among its dead letters, for the user to edit and requeue. Its mail
//! and its reports are in `jobs`, and the application that scales is in `invoices`.

use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use serde::Deserialize;
use serde_json::json;

use super::stage::{Stage, own_program};
use super::{invoices, jobs};
use crate::activator::control::ask_last_known_status;
use crate::cli::console::{Server, Settings};
use crate::cli::exit::CliError;
use crate::cli::server::CONNECTION;
use crate::cli::{script, terminal};
use crate::client::setup::Table;
use crate::client::{Body, Broker, Error, HandlerError, HandlerResult, Sender};
use crate::{Delivery, with_state};

const TABLES: [Table; 4] = [Table::DeadLetters, Table::Retries, Table::WorkItems, Table::SendProcedure];

const OBJECTS: &str = "CREATE TABLE dbo.Orders (id int IDENTITY PRIMARY KEY, item nvarchar(100) NOT NULL, quantity int NOT NULL);
    CREATE QUEUE dbo.WebQueue; CREATE SERVICE [//shop/web] ON QUEUE dbo.WebQueue;
    CREATE QUEUE dbo.OrderQueue WITH POISON_MESSAGE_HANDLING (STATUS = OFF);
    CREATE SERVICE [//shop/orders] ON QUEUE dbo.OrderQueue ([DEFAULT]);
    CREATE QUEUE dbo.ShippingQueue; CREATE SERVICE [//shop/shipping] ON QUEUE dbo.ShippingQueue ([DEFAULT]);
    CREATE EVENT NOTIFICATION ShippingActivation ON QUEUE dbo.ShippingQueue FOR QUEUE_ACTIVATION
        TO SERVICE '//ssbroker/Notifications', 'current database';
    CREATE EVENT NOTIFICATION ShippingDisabled ON QUEUE dbo.ShippingQueue FOR BROKER_QUEUE_DISABLED
        TO SERVICE '//ssbroker/Notifications', 'current database';
    EXEC ssbroker.set_target N'//shop/orders', N'shared';
    EXEC ssbroker.set_target N'//shop/shipping', N'shared';";

/// Sending this order instead would log its failure after the console's address.
const DEAD_LETTER: &str = r#"INSERT INTO ssbroker.dead_letters (parked, queue_name, service_name, service_contract_name,
        message_type_name, conversation_handle, conversation_group_id, message_sequence_number, attempts, cause, reason,
        message_body)
    VALUES (SYSUTCDATETIME(), N'[dbo].[OrderQueue]', N'//shop/orders', N'DEFAULT', N'DEFAULT', NEWID(), NEWID(), 0, 1,
        N'refused', N'the quantity must be at least 1, but is 0', CAST('{"item":"teapot","quantity":0}' AS varbinary(max)));"#;

/// The table keeps the last 1,000 orders.
const STORE_ORDER: &str = "INSERT INTO dbo.Orders (item, quantity) VALUES (@P1, @P2);
    DELETE FROM dbo.Orders WHERE id <= (SELECT MAX(id) FROM dbo.Orders) - 1000;";

const ITEMS: [&str; 5] = ["teapot", "saucer", "kettle", "strainer", "cup"];
/// The orders of successive bursts, and the time between two.
const BURSTS: [usize; 8] = [6, 14, 20, 9, 0, 12, 2, 0];
const BURST_INTERVAL: Duration = Duration::from_secs(3);
/// The workers are slow enough for a burst to show in the charts of their queues. Each is busy for less than half of the
/// time, so that no backlog grows on a slow machine.
const WORK: Duration = Duration::from_millis(160);
/// Once the table is full, each order causes two changes.
const WORK_ON_CHANGE: Duration = Duration::from_millis(80);
const ACTIVATOR_TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Deserialize)]
struct Order {
    item: String,
    quantity: i32,
}

/// Runs the shop and its console until it is dropped.
pub(super) async fn run(stage: &Stage) -> Result<(), CliError> {
    let broker = stage.broker();
    broker.ensure_tables(&TABLES).await?.into_result()?;
    script::run(broker, "the demo's shop", OBJECTS).await?;
    script::run(broker, "the demo's jobs", jobs::OBJECTS).await?;
    script::run(broker, "the demo's invoices", invoices::OBJECTS).await?;
    jobs::seed(broker).await?;
    broker.batch(DEAD_LETTER).await?;

    let program = own_program()?;
    add_watch(&program, &stage.connection_string()).await?;
    stage.start_activator(&[invoices::application(&program), application(&program)])?;
    wait_for_activator(stage.state_dir()).await;

    let console = Server::bind(broker.clone(), Settings::demo(stage.state_dir().to_owned())).await?;
    terminal::remark(
        "the console's warnings are staged: some jobs and an order fail on purpose, so that you can try the fixes",
    );
    terminal::remark(format_args!("{}\n  console   {}", stage.how_to_connect(), console.url()));
    let shipping = broker.sender("//shop/orders", "//shop/shipping");
    let orders = broker.worker("dbo.OrderQueue", with_state(shipping, take_order));
    let changes = broker.worker("ssbroker_watch.Orders", |_: Delivery| async {
        tokio::time::sleep(WORK_ON_CHANGE).await;
        HandlerResult::Ok(())
    });
    let shop = async {
        tokio::try_join!(
            orders.max_messages(1).run_forever(),
            changes.max_messages(1).run_forever(),
            place_orders(broker),
            jobs::run(broker),
            invoices::send_bursts(broker)
        )
    };
    tokio::select! {
        outcome = console.serve() => outcome,
        outcome = shop => Ok(outcome.map(drop)?),
    }
}

/// Lets the console's first poll find the activator, so that its chart begins before the first burst. If the activator
/// does not start, the console reports that.
async fn wait_for_activator(state_dir: &Path) {
    let answered = async {
        while ask_last_known_status(state_dir).await.is_err() {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    let _ = tokio::time::timeout(ACTIVATOR_TIMEOUT, answered).await;
}

async fn add_watch(program: &Path, connection: &str) -> Result<(), CliError> {
    let mut command = tokio::process::Command::new(program);
    command.args(["watch", "add", "dbo.Orders", "--capture", "trigger", "--yes"]).env(CONNECTION, connection);
    let failed = || CliError::failed("cannot add the demo's watch");
    let output = command
        .stdin(Stdio::null())
        .kill_on_drop(true)
        .output()
        .await
        .map_err(|error| failed().because(error))?;
    if !output.status.success() {
        return Err(failed().because(String::from_utf8_lossy(&output.stderr).trim()));
    }
    Ok(())
}

/// The activator's application for shipping, whose handler is `ssbroker receive`.
fn application(program: &Path) -> String {
    format!(
        "name = \"shipping\"\non = {{ database = \"{database}\", schema = \"dbo\", queue = \"ShippingQueue\" }}\n\
         command = {program}\nargs = [\"receive\", \"%queue%\", \"--wait\", \"1s\"]\n",
        database = super::stage::DATABASE,
        program = toml::Value::from(program.display().to_string()),
    )
}

async fn take_order(delivery: Delivery, shipping: Sender) -> HandlerResult {
    let Order { item, quantity } = delivery.json()?;
    if quantity < 1 {
        return Err(HandlerError::refuse(format!("the quantity must be at least 1, but is {quantity}")));
    }
    tokio::time::sleep(WORK).await;
    delivery.execute(STORE_ORDER, &[item.into(), quantity.into()]).await?;
    delivery.send_to(&shipping, "DEFAULT", delivery.message().body.clone()).await
}

async fn place_orders(broker: &Broker) -> Result<(), Error> {
    let sender = broker.sender("//shop/web", "//shop/orders");
    let order =
        |item: &str, quantity: usize| Body::utf8(json!({ "item": item, "quantity": quantity }).to_string());
    for count in BURSTS.into_iter().cycle() {
        for (index, item) in ITEMS.iter().cycle().take(count).enumerate() {
            sender.send("DEFAULT", order(item, 1 + index % 3)).await?;
        }
        tokio::time::sleep(BURST_INTERVAL).await;
    }
    Ok(())
}
