//! The recipe for avoiding duplicates.

#[allow(unreachable_pub, reason = "the manual has the same text")]
pub(super) mod example;

use std::time::Duration;

use ssbroker::Broker;
use ssbroker_emulator::{Fault, Trigger};
use uuid::Uuid;

use super::page::read;
use crate::support::{Embedded, within};

const OBJECTS: &str = "
    CREATE QUEUE dbo.orders_replies; CREATE SERVICE [//orders/client] ON QUEUE dbo.orders_replies;
    CREATE QUEUE dbo.orders_queue; CREATE SERVICE [//orders/service] ON QUEUE dbo.orders_queue ([DEFAULT]);";

#[test]
fn the_page_has_the_code_of_this_test() {
    let (_, code) = include_str!("example.rs").split_once("use ").unwrap();
    assert!(read("docs/library/dialog-pools.md").contains(code), "the manual has another example");
}

#[tokio::test(start_paused = true)]
async fn the_recipe_sends_once_through_a_lost_commit_and_a_long_failover() {
    let server = Embedded::start().await;
    let admin = server.create_database("Shop").await;
    admin.install().await.unwrap().into_result().unwrap();
    admin.batch(OBJECTS).await.unwrap();

    let connection = server.emulator.connection_string("Shop") + ";Application Name=web";
    let broker = Broker::connect(&connection).await.unwrap();
    let orders = broker.sender("//orders/client", "//orders/service");
    example::place_order(&orders, Uuid::from_u128(1), "teapot").await.unwrap();

    let faults = server.emulator.faults();
    let send = |nth| Trigger::request().of_application("web").containing("sent_messages").nth(nth);
    let disturb = async {
        // An earlier commit may only begin a dialog.
        faults.plan(send(1), Fault::Delay(Duration::from_millis(10))).strike().await;
        faults.plan(Trigger::commit().of_application("web"), Fault::CutAfter).strike().await;

        let failover = Fault::Failover { down: Duration::from_secs(35) };
        [faults.plan(send(1), Fault::CutBefore), faults.plan(send(2), failover)]
    };
    let place = example::place_order(&orders, Uuid::from_u128(2), "cup");
    let (planned, placed) = within(async { tokio::join!(biased; disturb, place) }).await;

    placed.unwrap();
    assert_eq!(planned.map(|fault| fault.struck()), [1; 2]);
    let queued = "SELECT CAST(message_body AS varchar(10)) FROM dbo.orders_queue ORDER BY queuing_order";
    let queued: Vec<String> = broker.execute(queued, &[]).await.unwrap().deserialize().unwrap();
    assert_eq!(queued, ["teapot", "cup"]);
}
