//! The dialog pool and the pump in the database treat the pending messages of a failed dialog alike.

use ssbroker::client::setup::Table;
use ssbroker::{Body, Broker};

use crate::support::{Embedded, until_number};

/// What happens to a dialog with the messages 1, 2 and 3 pending.
#[derive(Clone, Copy, Debug)]
enum End {
    BrokerError(u32),
    /// The target runs END CONVERSATION with this suffix.
    ByPeer(&'static str),
}

/// Each end, and how many of the pending messages, from the first, go to `ssbroker.unsent`. The others are sent again.
const CASES: [(End, usize); 11] = [
    (End::BrokerError(8489), 0),
    (End::BrokerError(8462), 0),
    (End::BrokerError(9719), 0),
    (End::BrokerError(9720), 0),
    (End::BrokerError(28052), 0),
    (End::ByPeer(""), 0),
    (End::ByPeer("WITH ERROR = 7 DESCRIPTION = N'no'"), 0),
    (End::BrokerError(9615), 1),
    (End::BrokerError(8430), 1),
    (End::BrokerError(8408), 3),
    (End::BrokerError(8470), 3),
];

/// The target is in another database, so messages stay pending while the sender's database is not trustworthy.
const TARGET: &str =
    "ALTER DATABASE b SET TRUSTWORTHY ON; CREATE QUEUE q; CREATE SERVICE orders ON QUEUE q ([DEFAULT]);
    GRANT SEND ON SERVICE::orders TO public";
const MESSAGES: &str = "q WITH (NOLOCK) WHERE message_type_name = N'DEFAULT'";
const PENDING: &str = "sys.transmission_queue WITH (NOLOCK) WHERE to_service_name = N'orders'";

async fn first_handle(broker: &Broker, sql: &str) -> uuid::Uuid {
    broker.execute(sql, &[]).await.unwrap().first_row().unwrap().get(0).unwrap()
}

async fn texts(broker: &Broker, rows: &str) -> Vec<String> {
    let sql = format!("SELECT CAST(message_body AS nvarchar(9)) FROM {rows}");
    broker.execute(&sql, &[]).await.unwrap().deserialize().unwrap()
}

async fn run_cases(by_pump: bool) {
    let server = Embedded::start().await;
    let (broker, target) = (server.create_database("a").await, server.create_database("b").await);
    let run = async |sql: &str| drop(broker.execute(sql, &[]).await.unwrap());
    run("ALTER DATABASE a SET TRUSTWORTHY ON; CREATE QUEUE w; CREATE SERVICE web ON QUEUE w").await;
    broker.ensure_tables(&[Table::Sending, Table::SendProcedure]).await.unwrap().into_result().unwrap();
    run("EXEC ssbroker.set_target N'orders', N'shared'").await;
    target.batch(TARGET).await.unwrap();
    let send = async |text: &str| match by_pump {
        true => run(&format!("EXEC ssbroker.send N'web', N'orders', N'{text}', @key = N'k'")).await,
        false => broker.sender("web", "orders").key("k").send("DEFAULT", Body::utf16(text)).await.unwrap(),
    };
    let count = format!("SELECT COUNT(*) FROM {MESSAGES}");
    for (end, unsent) in CASES {
        send("0").await;
        until_number(&target, &count, |count| count == 1).await;
        let theirs = first_handle(&target, "RECEIVE conversation_handle FROM q").await;
        run("ALTER DATABASE a SET TRUSTWORTHY OFF").await;
        for text in ["1", "2", "3"] {
            send(text).await;
        }
        until_number(&broker, &format!("SELECT COUNT(*) FROM {PENDING}"), |count| count == 3).await;
        let ours = first_handle(&broker, &format!("SELECT conversation_handle FROM {PENDING}")).await;
        match end {
            End::BrokerError(number) => assert!(server.emulator.fail_conversation(ours, number, "test")),
            End::ByPeer(suffix) => {
                drop(target.batch(&format!("END CONVERSATION '{theirs}' {suffix}")).await.unwrap())
            }
        }
        run("ALTER DATABASE a SET TRUSTWORTHY ON").await;
        send("4").await;
        until_number(&target, &format!("{count} AND message_body = 0x3400"), |count| count == 1).await;
        let expected = ["1", "2", "3", "4"].split_at(unsent);
        let kept = texts(&broker, "ssbroker.unsent ORDER BY id").await;
        let arrived = texts(&target, &format!("{MESSAGES} ORDER BY queuing_order")).await;
        assert!(
            kept == expected.0 && arrived == expected.1,
            "{end:?}: {kept:?} are unsent, {arrived:?} arrived"
        );
        run("DELETE FROM ssbroker.unsent").await;
        target.batch("WHILE EXISTS (SELECT 1 FROM q) BEGIN RECEIVE * FROM q; END").await.unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn the_pool_follows_the_rule() {
    run_cases(false).await;
}

#[tokio::test(start_paused = true)]
async fn the_pump_follows_the_rule() {
    run_cases(true).await;
}
