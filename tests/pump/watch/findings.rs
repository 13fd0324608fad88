//! What `watch list` and `doctor` report, and that each suggested fix works.

use serde_json::Value;

use super::{MODES, ORDERS, QUEUE, database};
use crate::pump::stage::Stage;

async fn listed(stage: &Stage) -> Value {
    serde_json::from_str(&stage.succeed(&["watch", "list", "--json"]).await).unwrap()
}

async fn doctor(stage: &Stage) -> Vec<Value> {
    let report: Value =
        serde_json::from_slice(&stage.run_with(&["doctor", "--json"], "").await.stdout).unwrap();
    assert_eq!(report["not_visible"], serde_json::json!([]));
    report["findings"].as_array().unwrap().clone()
}

/// Expects a finding from both commands, applies its fix, and expects it to be gone.
async fn fix(stage: &Stage, id: &str) {
    let findings = doctor(stage).await;
    let finding =
        findings.iter().find(|finding| finding["id"] == id).unwrap_or_else(|| panic!("{id}: {findings:?}"));
    let suggestion = finding["cure"].as_str().unwrap();
    let list = stage.succeed(&["watch", "list"]).await;
    assert!(list.contains(id) && list.contains(suggestion), "{list}");
    match suggestion.strip_prefix("ssbroker ") {
        Some(command) => {
            drop(stage.succeed(&command.split("  #").next().unwrap().split(' ').collect::<Vec<_>>()).await)
        }
        None => drop(stage.sql(suggestion).await),
    }
    assert!(doctor(stage).await.iter().all(|finding| finding["id"] != id), "{id}");
}

#[tokio::test(start_paused = true)]
async fn a_healthy_watch_has_no_findings_and_shows_its_backlog() {
    for mode in MODES {
        let stage = database(ORDERS).await;
        assert_eq!(stage.succeed(&["watch", "list", "--json"]).await, "");
        stage.watch("dbo.Orders", mode, &[]).await;
        stage.sql("INSERT INTO dbo.Orders VALUES (1, 0), (2, 0);").await;
        stage.has(2, QUEUE).await;
        assert_eq!(doctor(&stage).await, [] as [Value; 0], "{mode}");
        stage
            .sql(&format!("ALTER QUEUE {QUEUE} WITH STATUS = OFF; UPDATE dbo.Orders SET n = 1 WHERE id = 1;"))
            .await;
        stage.has(1, "ssbroker_internal.held_lanes").await;
        stage.sql("UPDATE ssbroker_internal.outgoing SET stored = DATEADD(minute, -5, stored);").await;
        let watch = listed(&stage).await;
        assert!(
            watch["unread"] == 2 && watch["waiting"] == 1 && watch["lag_seconds"].as_i64() >= Some(300),
            "{watch}"
        );
        let ids: Vec<&Value> =
            watch["findings"].as_array().unwrap().iter().map(|finding| &finding["id"]).collect();
        assert_eq!(ids, ["queue-off", "pump-late"]);
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn a_disabled_trigger_changed_columns_and_a_dropped_table_are_reported() {
    let stage = database(ORDERS).await;
    stage.watch("dbo.Orders", "trigger", &[]).await;
    stage.sql("DISABLE TRIGGER ALL ON dbo.Orders; INSERT INTO dbo.Orders VALUES (1, 0);").await;
    fix(&stage, "watch-trigger-disabled").await;
    assert_eq!(stage.in_order(QUEUE, 2).await, ["t", "r 1=0"]);
    for change in ["ADD more int", "ALTER COLUMN more bigint", "DROP COLUMN more"] {
        stage.sql(&format!("ALTER TABLE dbo.Orders {change};")).await;
        fix(&stage, "watch-columns-changed").await;
    }
    stage.sql("DROP TABLE dbo.Orders;").await;
    assert_eq!(listed(&stage).await["findings"][0]["id"], "watch-incomplete");
    stage.succeed(&["watch", "remove", "Orders", "--yes"]).await;
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn lost_change_tracking_is_reported_and_reloads_the_table() {
    let mut stage = database(ORDERS).await;
    stage.watch("dbo.Orders", "tracking", &[]).await;
    stage.sql("INSERT INTO dbo.Orders VALUES (1, 0);").await;
    stage.changes(1).await;
    stage.sql("ALTER QUEUE ssbroker_internal.pump_queue WITH ACTIVATION (STATUS = OFF);").await;
    stage.set("NEW_BROKER").await;
    stage.has(0, "sys.dm_broker_activated_tasks").await;
    stage.set("NEW_BROKER").await;
    let enable = doctor(&stage).await.into_iter().find(|finding| finding["id"] == "pump-stopped").unwrap();
    stage.sql(enable["cure"].as_str().unwrap()).await;
    stage
        .sql("UPDATE dbo.Orders SET n = 1; TRUNCATE TABLE dbo.Orders; INSERT INTO dbo.Orders VALUES (2, 0);")
        .await;
    assert!(doctor(&stage).await.iter().any(|finding| finding["id"] == "watch-tracking-expired"));
    fix(&stage, "pump-stopped").await;
    assert_eq!(stage.in_order(QUEUE, 2).await, ["t", "r 2=0"]);

    stage.sql("ALTER TABLE dbo.Orders DISABLE CHANGE_TRACKING; UPDATE dbo.Orders SET n = 3;").await;
    fix(&stage, "watch-tracking-disabled").await;
    assert_eq!(stage.in_order(QUEUE, 2).await, ["t", "r 2=3"]);
}
