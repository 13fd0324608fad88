//! Subscribers and reloads: further queues with the same events, and events that wait for earlier ones.

use std::time::Duration;

use serde_json::Value;

use super::{MODES, ORDERS, QUEUE, database};
use crate::pump::stage::Stage;

const ROWS: &str = "INSERT INTO dbo.Orders SELECT value, 0 FROM GENERATE_SERIES(1, 40);";

async fn subscribe(stage: &Stage, name: &str) -> String {
    let printed = stage.succeed(&["watch", "subscribe", "Orders", name, "--yes", "--json"]).await;
    serde_json::from_str::<Value>(&printed).unwrap()["queue"].as_str().unwrap().to_owned()
}

#[tokio::test(start_paused = true)]
#[ignore = "slow"]
async fn each_subscriber_gets_the_same_events_and_a_stuck_one_delays_no_other() {
    for mode in MODES {
        let stage = database(ORDERS).await;
        stage.watch("dbo.Orders", mode, &[]).await;
        let (search, audit) = (subscribe(&stage, "search").await, subscribe(&stage, "audit").await);
        assert_eq!(subscribe(&stage, "Search").await, search);
        assert_eq!(
            stage.count("sys.triggers WHERE parent_id = OBJECT_ID(N'dbo.Orders')").await,
            usize::from(mode == "trigger")
        );
        stage
            .sql(&format!(
                "ALTER QUEUE {QUEUE} WITH STATUS = OFF; ALTER QUEUE {audit} WITH STATUS = OFF; {ROWS}"
            ))
            .await;
        let mut expected = stage.events(&search, 40).await;
        stage.succeed(&["watch", "reload", "Orders", "--yes"]).await;
        expected.extend(stage.events(&search, 41).await);
        let listed: Value = serde_json::from_str(&stage.succeed(&["watch", "list", "--json"]).await).unwrap();
        let states = [&listed, &listed["subscribers"][0], &listed["subscribers"][1]]
            .map(|it| (&it["state"], &it["waiting"]));
        assert_eq!(
            serde_json::json!(states),
            serde_json::json!([["queue-off", 81], ["queue-off", 81], ["healthy", 0]])
        );

        for queue in [QUEUE, &audit] {
            stage.sql(&format!("ALTER QUEUE {queue} WITH STATUS = ON;")).await;
            assert_eq!(stage.events(queue, 81).await, expected, "{mode}: {queue}");
        }
        stage.sql("DELETE FROM dbo.Orders WHERE id = 1;").await;
        stage.has(1, &audit).await;
        assert!(
            stage
                .succeed(&["watch", "unsubscribe", "Orders", "audit", "--yes"])
                .await
                .contains("deleted 1 unread event")
        );
        assert!(
            stage
                .succeed(&["watch", "unsubscribe", "Orders", "audit", "--yes"])
                .await
                .contains("there is no subscriber audit")
        );
        stage.has(1, &search).await;
        assert!(
            stage.succeed(&["watch", "remove", "Orders", "--yes"]).await.contains("deleted 2 unread events")
        );
        assert_eq!(stage.count("sys.database_principals WHERE name LIKE N'ssbroker[_]watch%'").await, 0);
        assert_eq!(stage.count("sys.service_queues WHERE schema_id = SCHEMA_ID(N'ssbroker_watch')").await, 0);
    }
}

#[tokio::test(start_paused = true)]
async fn a_subscriber_and_a_watch_cannot_share_a_queue() {
    let stage = database(ORDERS).await;
    stage.watch("dbo.Orders", "trigger", &[]).await;
    stage.watch("dbo.Orders", "trigger", &["--as", "Orders_a"]).await;
    subscribe(&stage, "b").await;
    assert!(
        stage.fail(&["watch", "subscribe", "Orders", "a", "--yes"]).await.contains("Choose another name")
    );
    let add = ["watch", "add", "dbo.Orders", "--capture", "trigger", "--as", "Orders_b", "--yes"];
    assert!(stage.fail(&add).await.contains("Choose another name"));
    assert!(stage.fail(&["watch", "remove", "Orders_b", "--yes"]).await.contains("there is no watch"));
}

#[tokio::test(start_paused = true)]
async fn a_reload_waits_for_the_events_that_another_consumer_is_handling() {
    let stage = database(ORDERS).await;
    stage.watch("dbo.Orders", "trigger", &[]).await;
    stage.sql(ROWS).await;
    stage.has(40, QUEUE).await;
    let unread = format!("{QUEUE} WITH (READPAST)");
    let slow = stage.hold(&format!("RECEIVE * FROM {QUEUE}")).await;
    stage.receive(QUEUE, stage.count(&unread).await).await;
    stage.sql("DISABLE TRIGGER ALL ON dbo.Orders; DELETE FROM dbo.Orders WHERE id > 30;").await;
    stage.succeed(&["watch", "reload", "Orders", "--yes"]).await;
    stage.sql("DELETE FROM dbo.Orders WHERE id = 30;").await;
    tokio::time::sleep(Duration::from_secs(3)).await;
    assert_eq!(stage.count(&unread).await, 0);
    slow.finish(&stage, true).await;

    stage.has(1, &unread).await;
    let slow = stage.hold(&format!("RECEIVE * FROM {QUEUE}")).await;
    tokio::time::sleep(Duration::from_secs(3)).await;
    assert_eq!(stage.count(&unread).await, 0, "the rows wait until the `t` is committed");
    slow.finish(&stage, false).await;
    let events = stage.in_order(QUEUE, 31).await;
    assert!(events[0] == "t" && events[1..].iter().all(|event| !event.starts_with('c')), "{events:?}");
}

#[tokio::test(start_paused = true)]
#[ignore = "slow"]
async fn the_last_row_of_a_backfill_is_marked_and_arrives_last() {
    for (mode, rows) in [("trigger", 1), ("trigger", 1000), ("trigger", 1002), ("tracking", 3)] {
        let stage = database(&format!("{ORDERS} {}", ROWS.replace("40", &rows.to_string()))).await;
        stage.watch("dbo.Orders", mode, &["--backfill"]).await;
        let texts = stage.receive(QUEUE, rows).await;
        let marked: Vec<usize> =
            (0..texts.len()).filter(|at| texts[*at].contains(r#""snapshot":"last""#)).collect();
        assert_eq!((texts.len(), marked), (rows, vec![rows - 1]), "{mode}");
        let change: ssbroker::client::changes::Change<Value> =
            ssbroker::Body::utf16(&texts[rows - 1]).to_json().unwrap();
        assert!(change.source.is_last_of_backfill());
    }
}
