//! The emulator's record of Error messages, on which the audit of errors relies.

use ssbroker::Broker;
use ssbroker_emulator::{ErrorRemoval, RecordedError};

use crate::support::Embedded;

const OBJECTS: &str = "
    CREATE QUEUE dbo.Ours WITH RETENTION = ON; CREATE SERVICE ours ON QUEUE dbo.Ours;
    CREATE QUEUE dbo.Theirs; CREATE SERVICE theirs ON QUEUE dbo.Theirs ([DEFAULT]);
    CREATE CONTRACT refused ([DEFAULT] SENT BY ANY);";
const REJECT: &str = "DECLARE @h uniqueidentifier;
    BEGIN DIALOG @h FROM SERVICE ours TO SERVICE 'theirs' WITH ENCRYPTION = OFF;
    SEND ON CONVERSATION @h ('order');
    RECEIVE TOP (1) @h = conversation_handle FROM dbo.Theirs;
    BEGIN TRANSACTION;
    END CONVERSATION @h WITH ERROR = 402 DESCRIPTION = 'unpaid';
    SELECT COUNT(*) FROM dbo.Ours;
    COMMIT;";

async fn start() -> (Embedded, Broker) {
    let server = Embedded::start().await;
    server.create_database("Shop").await.batch(OBJECTS).await.unwrap();
    let connection = server.emulator.connection_string("Shop") + ";Application Name=reader";
    let broker = Broker::connect(&connection).await.unwrap();
    (server, broker)
}

fn only_error(server: &Embedded) -> RecordedError {
    let [error] = server.emulator.recorded_errors().try_into().unwrap();
    error
}

#[tokio::test(start_paused = true)]
async fn nothing_is_recorded_until_a_test_asks_for_it() {
    let (server, broker) = start().await;
    broker.batch(REJECT).await.unwrap();
    server.emulator.record_errors();
    assert_eq!(server.emulator.recorded_errors(), []);
}

#[tokio::test(start_paused = true)]
async fn only_a_committed_receive_removes_an_error() {
    let (server, broker) = start().await;
    server.emulator.record_errors();
    broker.batch(REJECT).await.unwrap();

    // The SELECT shows the queue as if the transaction had committed.
    broker
        .batch("BEGIN TRANSACTION; RECEIVE * FROM dbo.Ours; SELECT * FROM dbo.Ours; ROLLBACK;")
        .await
        .unwrap();
    let error = only_error(&server);
    assert!(error.xml.contains("<Code>402</Code><Description>unpaid<"), "{error:?}");
    assert_eq!((error.is_initiator, &*error.service, error.removal), (true, "ours", None));

    broker.batch(&format!("RECEIVE * FROM dbo.Ours; END CONVERSATION '{}';", error.handle)).await.unwrap();
    let removal = ErrorRemoval { application: "reader".into(), was_received: true };
    assert_eq!(only_error(&server).removal, Some(removal));
}

#[tokio::test(start_paused = true)]
async fn an_end_deletes_the_error_and_the_pending_messages() {
    let (server, broker) = start().await;
    server.emulator.record_errors();
    let send = "DECLARE @h uniqueidentifier;
        BEGIN DIALOG @h FROM SERVICE ours TO SERVICE 'theirs' ON CONTRACT refused WITH ENCRYPTION = OFF;
        SEND ON CONVERSATION @h ('first'); SEND ON CONVERSATION @h ('second');";
    broker.batch(send).await.unwrap();

    broker.batch(&format!("END CONVERSATION '{}';", only_error(&server).handle)).await.unwrap();
    let error = only_error(&server);
    assert!(error.xml.contains("<Code>-8408</Code>"), "{error:?}");
    let removal = ErrorRemoval { application: "reader".into(), was_received: false };
    assert_eq!((error.dropped_messages, error.removal), (2, Some(removal)));
}
