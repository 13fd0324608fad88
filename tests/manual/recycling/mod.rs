//! The example of a pool that recycles its dialogs.

#[allow(unreachable_pub, reason = "the manual has the same text")]
mod example;

use ssbroker::Delivery;

use super::page::read;
use crate::support::{Embedded, until_number};

const OBJECTS: &str = "
    CREATE QUEUE dbo.WebQueue; CREATE SERVICE [//shop/web] ON QUEUE dbo.WebQueue;
    CREATE QUEUE dbo.OrderQueue; CREATE SERVICE [//shop/orders] ON QUEUE dbo.OrderQueue;
    CREATE TABLE dbo.Orders (item int PRIMARY KEY);";
const LEFT_BEHIND: &str = "
    SELECT (SELECT COUNT(*) FROM sys.conversation_endpoints WITH (NOLOCK) WHERE state <> 'CD')
        + (SELECT COUNT(*) FROM ssbroker.dead_letters)";

#[tokio::test(start_paused = true)]
async fn the_example_of_recycling_leaves_no_dead_letter_and_no_open_dialog() {
    let page = read("docs/library/dialog-pools.md");
    let (_, code) = include_str!("example.rs").split_once("use ").unwrap();
    assert!(page.contains(code), "the manual has another example");
    let (contract, _) = page.rsplit_once("```sql").unwrap().1.split_once("```").unwrap();

    let server = Embedded::start().await;
    let broker = server.create_database("Shop").await;
    broker.install().await.unwrap().into_result().unwrap();
    broker.batch(&format!("{OBJECTS}{contract}")).await.unwrap();

    let store = async |delivery: Delivery| {
        let item: i32 = delivery.message().body.to_text()?.parse()?;
        delivery.execute("INSERT INTO dbo.Orders VALUES (@P1)", &[item.into()]).await.map(drop)
    };
    let two_runs = async {
        // The first run exceeds the 25 messages of each of its 16 dialogs.
        for items in [0..410, 410..420] {
            example::send_orders(&broker, items.map(|item| item.to_string()).collect()).await.unwrap();
        }
        until_number(&broker, "SELECT COUNT(*) FROM dbo.Orders", |stored| stored == 420).await;
        until_number(&broker, LEFT_BEHIND, |left| left == 0).await;
    };
    tokio::select! {
        stopped = example::run_target(&broker, store) => panic!("{stopped:?}"),
        stopped = example::end_senders_side(&broker) => panic!("{stopped:?}"),
        () = two_runs => {}
    }
}
