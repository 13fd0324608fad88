//! What a login with few permissions sees, and how the diagnosis reports what it cannot see.

use ssbroker::client::Broker;
use ssbroker::diagnosis::{Focus, judge};

use crate::support::Embedded;

/// A plain reader gets the findings it may see, no error, and the permissions needed to see the rest.
#[tokio::test(start_paused = true)]
async fn a_reader_is_told_what_it_does_not_see() {
    let embedded = Embedded::start().await;
    let owner = Broker::connect(&embedded.emulator.connection_string("master")).await.unwrap();
    owner
        .batch("CREATE DATABASE Shop; CREATE DATABASE Other; CREATE LOGIN reader WITH PASSWORD = 'Reader#12345';")
        .await
        .unwrap();
    let shop = embedded.emulator.connection_string("Shop");
    let owner = Broker::connect(&shop).await.unwrap();
    for batch in [
        "CREATE USER reader FOR LOGIN reader; ALTER ROLE db_datareader ADD MEMBER reader; CREATE QUEUE dbo.Orders; \
         CREATE SERVICE [//orders] ON QUEUE dbo.Orders ([DEFAULT]);",
        "ALTER QUEUE dbo.Orders WITH STATUS = OFF;",
    ] {
        owner.batch(batch).await.unwrap();
    }
    let password = embedded.emulator.password();
    let login = shop.replace("=sa;", "=reader;").replace(password, "Reader#12345");
    let snapshot = Broker::connect(&login).await.unwrap().snapshot(None).await.unwrap();
    let diagnosis = judge(&snapshot, &Focus::default());
    let rights: Vec<&str> = diagnosis.not_visible.iter().map(|hidden| hidden.right.as_str()).collect();
    for right in
        ["VIEW DEFINITION on database [Shop]", "membership in db_owner of [Shop]", "VIEW SERVER STATE"]
    {
        assert!(rights.contains(&right), "{right}: {rights:?}");
    }
    let found: Vec<&str> = diagnosis.findings.iter().map(|finding| finding.id).collect();
    assert_eq!(
        found,
        ["queue-off"],
        "a reader sees the queue, and nothing is taken for absent that is hidden"
    );
}

#[tokio::test(start_paused = true)]
async fn a_hidden_route_is_not_reported_as_missing() {
    let embedded = Embedded::start().await;
    let owner = Broker::connect(&embedded.emulator.connection_string("master")).await.unwrap();
    owner.batch("CREATE DATABASE Shop; CREATE LOGIN app WITH PASSWORD = 'Sender#12345';").await.unwrap();
    let shop = embedded.emulator.connection_string("Shop");
    let owner = Broker::connect(&shop).await.unwrap();
    owner
        .batch(
            "CREATE USER app FOR LOGIN app; CREATE QUEUE dbo.Web; CREATE SERVICE web AUTHORIZATION app ON QUEUE dbo.Web;
             CREATE ROUTE far WITH SERVICE_NAME = 'orders', ADDRESS = 'TCP://far:4022';
             DECLARE @h uniqueidentifier; BEGIN DIALOG @h FROM SERVICE web TO SERVICE 'orders' WITH ENCRYPTION = OFF;",
        )
        .await
        .unwrap();

    let login = shop.replace("=sa;", "=app;").replace(embedded.emulator.password(), "Sender#12345");
    let snapshot = Broker::connect(&login).await.unwrap().snapshot(None).await.unwrap();
    let diagnosis = judge(&snapshot, &Focus::default());
    let found: Vec<&str> = diagnosis.findings.iter().map(|finding| finding.id).collect();
    assert!(!found.contains(&"route-missing"), "{found:?}");
}

/// Snapshots are shared with other people, so they must contain nothing confidential.
#[tokio::test(start_paused = true)]
async fn a_snapshot_holds_no_password_and_no_message() {
    let embedded = Embedded::start().await;
    let broker = Broker::connect(&embedded.emulator.connection_string("msdb")).await.unwrap();
    broker
        .batch(
            "CREATE QUEUE dbo.Q; CREATE SERVICE a ON QUEUE dbo.Q ([DEFAULT]); DECLARE @h uniqueidentifier; BEGIN \
             DIALOG @h FROM SERVICE a TO SERVICE 'a' WITH ENCRYPTION = OFF; SEND ON CONVERSATION @h ('card 4711'); \
             BEGIN DIALOG @h FROM SERVICE a TO SERVICE 'b' WITH ENCRYPTION = OFF; SEND ON CONVERSATION @h ('card 4711');",
        )
        .await
        .unwrap();
    let text = broker.snapshot(None).await.unwrap().to_json().unwrap();
    assert!(text.contains("\"to_service\": \"b\"") && text.contains("\"ready\": 1"), "{text}");
    assert!(!text.contains(embedded.emulator.password()) && !text.contains("4711"), "{text}");
    assert!(!text.contains("63617264"), "not as hexadecimal digits either");
}
