//! A database of commit b631b5d9 keeps all its messages and watches in an upgrade.

use serde_json::Value;
use ssbroker_emulator::{Fault, Trigger};

use super::common::database::UPGRADE;
use crate::pump::stage::{Stage, send};
use crate::support::{Embedded, InDatabase, run_script};

const TABLES: &str = include_str!("../../../src/cli/verify/checks/schema_1/tables.sql");
const WATCHES: [&str; 2] = [
    include_str!("../../../src/cli/verify/checks/schema_1/watch-orders.sql"),
    include_str!("written/sql/watch-prices.sql"),
];
const OBJECTS: &str = "CREATE TABLE dbo.Orders (id int NOT NULL PRIMARY KEY, n int NULL);
    CREATE TABLE dbo.Prices (id int NOT NULL PRIMARY KEY, n int NULL);
    CREATE QUEUE dbo.Replies; CREATE SERVICE web ON QUEUE dbo.Replies;
    CREATE QUEUE dbo.Inbox; CREATE SERVICE orders ON QUEUE dbo.Inbox ([DEFAULT]);";
const ROWS: usize = 20;

async fn released() -> (Stage, ssbroker_emulator::Faults) {
    let server = InDatabase::create(Embedded::start().await, "Shop").await;
    let faults = server.embedded.emulator.faults();
    let stage = Stage::empty(server).await;
    for script in [OBJECTS, TABLES, WATCHES[0], WATCHES[1]] {
        run_script(&stage.broker, script).await;
    }
    (stage, faults)
}

/// Sets `n` in all rows of both tables, and sends it with a key. It waits until the pump has read the tracked changes.
async fn write(stage: &Stage, n: usize) {
    for table in ["Orders", "Prices"] {
        let rows = format!("INSERT INTO dbo.{table} SELECT value, 0 FROM GENERATE_SERIES(1, {ROWS});");
        stage.sql(&if n == 0 { rows } else { format!("UPDATE dbo.{table} SET n = {n};") }).await;
    }
    stage.sql(&send(&n.to_string(), ", @key = N'k'")).await;
    stage.has(0, "ssbroker_internal.watches WITH (NOLOCK) WHERE tracked_version <> CHANGE_TRACKING_CURRENT_VERSION()").await;
}

/// Each row must have had the values from 0 to `last`, once and in this order.
async fn assert_all_arrive(stage: &Stage, last: usize) {
    for queue in ["ssbroker_watch.Orders", "ssbroker_watch.Prices"] {
        let mut values = vec![Vec::new(); ROWS];
        for text in stage.receive(queue, ROWS * (last + 1)).await {
            let row = serde_json::from_str::<Value>(&text).unwrap()["after"].take();
            values[row["id"].as_u64().unwrap() as usize - 1].push(row["n"].as_u64().unwrap() as usize);
        }
        assert_eq!(values, vec![Vec::from_iter(0..=last); ROWS], "{queue}");
    }
    let expected: Vec<String> = (0..=last).map(|n| n.to_string()).collect();
    assert_eq!(stage.receive("dbo.Inbox", last + 1).await, expected);
}

async fn set_queues(stage: &Stage, status: &str) {
    let queues = ["ssbroker_watch.Orders", "ssbroker_watch.Prices", "dbo.Inbox"];
    stage.sql(&queues.map(|queue| format!("ALTER QUEUE {queue} WITH STATUS = {status};")).concat()).await;
}

async fn rows_of_a_stale_update(stage: &Stage) -> u64 {
    stage
        .broker
        .execute("UPDATE dbo.Orders SET n = 0 WHERE id = 1 AND n = -1", &[])
        .await
        .unwrap()
        .row_counts()
        .iter()
        .sum()
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn unread_held_and_scheduled_messages_arrive_once_and_in_order_after_an_interrupted_upgrade() {
    let (stage, faults) = released().await;
    stage.sql("CREATE USER old WITHOUT LOGIN; GRANT RECEIVE ON ssbroker_watch.Orders TO old; GRANT EXECUTE ON SCHEMA::ssbroker TO old;").await;
    write(&stage, 0).await;
    stage.has(0, "ssbroker_internal.outgoing").await;
    set_queues(&stage, "OFF").await;
    write(&stage, 1).await;
    stage.sql(&send("scheduled", ", @key = N'k', @after_seconds = 100000")).await;
    assert_eq!(rows_of_a_stale_update(&stage).await, 1);
    assert!(
        stage.finding("objects-outdated").await.unwrap()["cure"].as_str().unwrap().contains("setup upgrade")
    );
    assert_eq!(stage.count("ssbroker_internal.outgoing").await, 2 * ROWS + 1);
    #[cfg_attr(not(unix), expect(unused_variables, reason = "the parser runs only on Unix"))]
    let script = stage.succeed(&["setup", "upgrade"]).await;
    #[cfg(unix)]
    crate::cli::scripts::assert_sql_2016(&script);

    let stops = [
        "ADD id int IDENTITY",
        "PROCEDURE [ssbroker_internal].[send_message]",
        "[finish_change]\n",
        "CREATE SECURITY POLICY",
        "EXEC [ssbroker_internal].[finish_change]",
    ];
    for (n, stop) in (2..).zip(stops) {
        let cut = faults.plan(Trigger::statement().containing(stop), Fault::CutBefore);
        stage.fail(&UPGRADE).await;
        assert_eq!(cut.struck(), 1, "{stop}");
        write(&stage, n).await;
    }
    let upgraded = stage.succeed(&UPGRADE).await;
    assert!(upgraded.contains(r#""upgraded":["watch Orders"]"#), "{upgraded}");
    assert!(stage.succeed(&UPGRADE).await.contains(r#""upgraded":[]"#));
    set_queues(&stage, "ON").await;
    write(&stage, 7).await;
    assert_all_arrive(&stage, 7).await;
    assert_eq!(rows_of_a_stale_update(&stage).await, 0);
    assert_eq!(stage.succeed(&["watch", "list", "--json"]).await.matches(r#""state":"healthy""#).count(), 2);
    assert_eq!(stage.count("sys.indexes WHERE allow_page_locks = 0").await, 0);

    stage
        .sql("UPDATE ssbroker_internal.scheduled SET due = SYSUTCDATETIME(); EXEC ssbroker.wake_pump;")
        .await;
    assert_eq!(stage.receive("dbo.Inbox", 1).await, ["scheduled"]);
    stage
        .sql(&format!(
            "EXECUTE AS USER = 'old'; {} RECEIVE * FROM ssbroker_watch.Orders; REVERT;",
            send("as before", "")
        ))
        .await;
    assert_eq!(stage.receive("dbo.Inbox", 1).await, ["as before"]);
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn writers_keep_running_during_an_upgrade() {
    let (stage, _) = released().await;
    write(&stage, 0).await;
    let (is_done, mut last) = (std::cell::Cell::new(false), 0);
    let writer = async {
        while !is_done.get() {
            last += 1;
            write(&stage, last).await;
        }
    };
    tokio::join!(writer, async { is_done.set(stage.succeed(&UPGRADE).await.contains("watch Prices")) });
    assert_all_arrive(&stage, last).await;
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn the_scripts_of_that_commit_work_on_todays_objects_and_are_upgraded_again() {
    let stage = Stage::empty(InDatabase::create(Embedded::start().await, "Shop").await).await;
    stage.sql(OBJECTS).await;
    stage.install().await;
    for (n, script) in [WATCHES.concat().as_str(), TABLES].into_iter().enumerate() {
        run_script(&stage.broker, script).await;
        write(&stage, 2 * n).await;
        assert!(stage.finding("objects-outdated").await.is_some());
        stage.succeed(&UPGRADE).await;
        write(&stage, 2 * n + 1).await;
    }
    assert_all_arrive(&stage, 3).await;
    assert_eq!(stage.finding("objects-outdated").await, None);
}

#[tokio::test(start_paused = true)]
async fn its_watches_can_be_removed_and_refreshed() {
    let (stage, _) = released().await;
    stage.succeed(&["watch", "remove", "Prices", "--yes"]).await;
    assert_eq!(
        stage.count("sys.change_tracking_databases").await
            + stage.count("sys.database_principals WHERE name = N'ssbroker_capture'").await,
        0
    );
    stage.succeed(&["watch", "refresh", "Orders", "--yes"]).await;
    assert_eq!(rows_of_a_stale_update(&stage).await, 0);
    assert_eq!(stage.finding("objects-outdated").await, None);
}

#[tokio::test(start_paused = true)]
async fn an_upgrade_neither_widens_nor_restarts_a_watch() {
    let (stage, _) = released().await;
    stage
        .sql("ALTER TABLE dbo.Orders ADD card int; DISABLE TRIGGER ALL ON dbo.Orders; DROP TABLE dbo.Prices;")
        .await;
    let output = stage.run_with(&UPGRADE, "").await;
    assert!(
        output.status.code() == Some(1)
            && String::from_utf8_lossy(&output.stdout).contains(r#""failed":["watch Prices"]"#),
        "{output:?}"
    );
    assert_eq!(
        stage.count("sys.triggers WHERE name = N'ssbroker_watch_Orders' AND is_disabled = 1").await,
        1
    );
    stage.sql("ENABLE TRIGGER ALL ON dbo.Orders; INSERT INTO dbo.Orders VALUES (1, 2, 4111);").await;
    assert!(stage.receive("ssbroker_watch.Orders", 1).await[0].contains(r#""after":{"id":1,"n":2}"#));
    assert!(
        stage.finding("watch-stale").await.is_some()
            && stage.finding("watch-columns-changed").await.is_some()
    );
}

#[tokio::test(start_paused = true)]
async fn an_upgrade_installs_nothing_new_and_downgrades_nothing() {
    let stage = Stage::empty(InDatabase::create(Embedded::start().await, "Shop").await).await;
    assert!(stage.succeed(&UPGRADE).await.contains(r#""upgraded":[]"#));
    for script in [
        include_str!("../v0_1_0_ab172c2/written/sql/07-sending.sql"),
        include_str!("../v0_1_0_2d4904c/written/sql/07-sending.sql"),
    ] {
        stage.sql("DROP PROCEDURE IF EXISTS ssbroker.count_pending, ssbroker.pending_messages;").await;
        stage.sql("DROP PROCEDURE IF EXISTS ssbroker.is_shared_dialog, ssbroker.any_pending;").await;
        run_script(&stage.broker, script).await;
        let objects = stage.count("sys.objects").await;
        assert!(stage.finding("objects-outdated").await.is_some());
        assert!(stage.succeed(&UPGRADE).await.contains("pending messages"));
        // That script has gained two procedures.
        assert_eq!(
            (
                stage.count("sys.objects WHERE name NOT IN (N'is_shared_dialog', N'any_pending')").await,
                stage.finding("objects-outdated").await
            ),
            (objects, None)
        );
    }
    stage.sql("ALTER PROCEDURE ssbroker.count_pending AS RETURN; -- ssbroker schema version 999").await;
    assert!(stage.fail(&UPGRADE).await.contains("use a newer ssbroker"));
}
