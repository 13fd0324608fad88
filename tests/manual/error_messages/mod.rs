//! The example that opens the section on Error messages.

#[allow(unreachable_pub, reason = "the manual has the same text")]
mod example;

use std::time::Duration;

use ssbroker::client::setup::{QueueSettings, Topology};
use ssbroker::testing::TestBroker;
use tokio::time::{sleep, timeout};

use super::page::read;

const PROBLEMS: &str = "CREATE TABLE dbo.Problems (code int, reason nvarchar(3000))";
const REJECT: &str = "
    DECLARE @handle uniqueidentifier;
    WAITFOR (RECEIVE TOP (1) @handle = conversation_handle FROM dbo.OrderQueue);
    END CONVERSATION @handle WITH ERROR = 402 DESCRIPTION = N'declined';";

async fn wait_for_problems(broker: &TestBroker) -> Vec<(i32, String)> {
    loop {
        let results = broker.execute("SELECT code, reason FROM dbo.Problems", &[]).await.unwrap();
        if results.first_row().is_some() {
            return results.deserialize().unwrap();
        }
        sleep(Duration::from_millis(100)).await;
    }
}

#[tokio::test(start_paused = true)]
async fn the_example_of_on_error_records_the_error_of_a_target() {
    let (_, code) = include_str!("example.rs").split_once("use ").unwrap();
    assert!(read("docs/library/failure-handling.md").contains(code), "the manual has another example");

    let topology = Topology::new()
        .queue("dbo.WebQueue", QueueSettings::default())
        .queue("dbo.OrderQueue", QueueSettings::default())
        .service("web", "dbo.WebQueue", ["DEFAULT"])
        .service("orders", "dbo.OrderQueue", ["DEFAULT"]);
    let broker = TestBroker::start(&topology, PROBLEMS).await.unwrap();
    let orders = broker.sender("web", "orders");
    orders.send("DEFAULT", "one teapot").await.unwrap();
    broker.execute(REJECT, &[]).await.unwrap();

    let problems = tokio::select! {
        stopped = example::record_errors(&broker, &orders) => panic!("{stopped:?}"),
        problems = timeout(Duration::from_secs(60), wait_for_problems(&broker)) => problems.unwrap(),
    };
    assert_eq!(problems, [(402, "declined".to_owned())]);
}
