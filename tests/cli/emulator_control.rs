//! `ssbroker emulator --fault`, and a reset to the state after `--script`, as a test in another language uses them.

use std::time::{Duration, Instant};

use ssbroker::client::{Broker, QueueLocation, QueueName, test_hooks};

use super::emulator::{Running, start};
use crate::support::blocking_command;

const PASSWORD: &str = "Ch0sen-by-me";

async fn started(script: &str, faults: &[&str]) -> (Running, Broker) {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, script).unwrap();
    let mut arguments = vec!["--database", "Shop", "--script", file.path().to_str().unwrap()];
    arguments.extend(faults.iter().flat_map(|fault| ["--fault", fault]));
    let (running, address, _) = start(&arguments, Some(PASSWORD));
    let server = address.replace(':', ",");
    let connection =
        format!("Server=tcp:{server};Database=Shop;User ID=sa;Password={PASSWORD};Encrypt=false");
    (running, Broker::connect(&connection).await.unwrap())
}

async fn count(broker: &Broker, table: &str) -> i32 {
    let results = broker.batch(&format!("SELECT COUNT(*) AS n FROM {table}")).await.unwrap();
    results.first_row().unwrap().get("n").unwrap()
}

#[tokio::test]
async fn faults_spare_the_scripts_and_begin_anew_with_the_data_after_a_reset() {
    let faults =
        ["failover,on=commit", "disconnect-after,containing=VALUES (3)", "latency=200ms,containing=slow"];
    let (_running, broker) =
        started("CREATE TABLE t (n int); BEGIN TRAN; INSERT t VALUES (3); COMMIT", &faults).await;
    for _ in 0..2 {
        let lost = broker.batch("BEGIN TRAN; INSERT t VALUES (2); COMMIT").await.unwrap_err();
        assert!(lost.is_connection_lost(), "{lost}");
        assert_eq!(count(&broker, "t").await, 1, "the failover rolled back");
        assert!(broker.batch("INSERT t VALUES (3)").await.unwrap_err().is_connection_lost());
        let begun = Instant::now();
        assert_eq!(count(&broker, "t AS slow").await, 2, "the insert ran before the connection was lost");
        assert!(begun.elapsed() >= Duration::from_millis(200));
        broker.batch("EXEC sp_emulator_reset").await.unwrap();
    }
}

#[tokio::test]
async fn a_sender_goes_on_after_a_reset_has_removed_its_dialog() {
    let (_running, broker) = started("CREATE QUEUE q; CREATE SERVICE s ON QUEUE q ([DEFAULT])", &[]).await;
    broker.share_dialogs("s");
    let sender = broker.sender("s", "s");
    for _ in 0..2 {
        sender.send("DEFAULT", ssbroker::Body::utf8("x")).await.unwrap();
        assert_eq!(count(&broker, "q").await, 1);
        broker.batch("EXEC sp_emulator_reset").await.unwrap();
        assert_eq!(count(&broker, "sys.conversation_endpoints").await, 0);
    }
}

#[tokio::test]
async fn more_queues_are_polled_than_one_query_can_name() {
    let script: String = (0..550).map(|n| format!("CREATE QUEUE q{n};")).collect();
    let (_running, broker) = started(&(script + "CREATE SERVICE s ON QUEUE q543 ([DEFAULT])"), &[]).await;
    broker.share_dialogs("s");
    let sender = broker.sender("s", "s");
    sender.send("DEFAULT", ssbroker::Body::utf8("x")).await.unwrap();
    let queue = |n| QueueLocation::from(QueueName::in_schema("dbo", format!("q{n}")).unwrap());
    let ready = test_hooks::ready_queues(&broker, &(0..550).map(queue).collect::<Vec<_>>()).await.unwrap();
    assert_eq!((0..550).filter(|n| ready[*n]).collect::<Vec<_>>(), [543]);
}

#[test]
fn an_invalid_fault_is_a_usage_error() {
    let output = blocking_command(&["emulator", "--fault", "failover,at=3"]).output().unwrap();
    assert_eq!(output.status.code(), Some(2));
    assert!(String::from_utf8_lossy(&output.stderr).contains("'at' is not an option"));
}
