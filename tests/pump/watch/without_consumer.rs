//! A watch is a separate target until it has a consumer.

use std::time::Duration;

use super::*;

const EVENTS: &str = "ssbroker_watch.Orders WITH (NOLOCK)";
const FILL: &str = "INSERT INTO dbo.Orders SELECT value, 0 FROM GENERATE_SERIES(1, 100);";

#[tokio::test(start_paused = true)]
async fn the_events_wait_until_receive_releases_them() {
    let stage = database(ORDERS).await;
    stage.watch_without_consumer("dbo.Orders", "trigger", &[]).await;
    stage.sql(FILL).await;
    tokio::time::sleep(Duration::from_secs(70)).await;
    assert!(stage.count(EVENTS).await <= 16);
    assert!(stage.finding("pump-late").await.unwrap().to_string().contains("wait for a consumer"));

    stage.succeed(&["receive", QUEUE, "--max", "1", "--end", "each"]).await;
    assert_eq!(stage.count("ssbroker_internal.targets").await, 0);
    stage.succeed(&["receive", QUEUE, "--max", "1"]).await;
    assert_eq!(stage.count("ssbroker_internal.targets WHERE setting = 'recorded'").await, 1);
    assert_eq!(stage.receive(QUEUE, 98).await.len(), 98);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, portable"]
async fn a_backfill_and_a_refresh_return() {
    let stage =
        database(&format!("{ORDERS} INSERT INTO dbo.Orders SELECT value, 0 FROM GENERATE_SERIES(1, 5000);"))
            .await;
    stage.watch_without_consumer("dbo.Orders", "trigger", &["--backfill"]).await;
    stage.sql("ALTER TABLE dbo.Orders ADD more int NULL;").await;
    stage.succeed(&["watch", "refresh", "Orders", "--yes"]).await;
}

#[tokio::test(start_paused = true)]
async fn a_reader_that_ends_each_conversation_gets_every_event_in_order() {
    let stage = database(ORDERS).await;
    stage.watch_without_consumer("dbo.Orders", "trigger", &[]).await;
    stage
        .sql(&format!("INSERT INTO dbo.Orders VALUES (1, 0); {}", "UPDATE dbo.Orders SET n += 1;".repeat(9)))
        .await;

    let read_and_end = "DECLARE @h uniqueidentifier, @body varbinary(max);
        WAITFOR (RECEIVE TOP (1) @h = conversation_handle, @body = message_body FROM ssbroker_watch.Orders), TIMEOUT 60000;
        END CONVERSATION @h; SELECT CAST(@body AS nvarchar(max));";
    for expected in 0..10 {
        let text: String = stage.sql(read_and_end).await[0].get(0).unwrap();
        assert_eq!(serde_json::from_str::<Value>(&text).unwrap()["after"]["n"], expected);
    }
    stage.has(0, "sys.conversation_endpoints WHERE far_service = N'//ssbroker/watch/Orders'").await;
}
