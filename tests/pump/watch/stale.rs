//! What makes a watch stale, how it says so, and what `watch refresh` then sends. The seeded simulation of migrations is
//! in `src/cli/watch/tests`.

use super::{MODES, ORDERS, QUEUE, database};
use crate::pump::stage::Stage;

const REFRESH: [&str; 4] = ["watch", "refresh", "Orders", "--yes"];

async fn watched(mode: &str) -> Stage {
    let stage = database(&format!("{ORDERS} INSERT INTO dbo.Orders VALUES (1, 0);")).await;
    stage.watch("dbo.Orders", mode, &[]).await;
    stage
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn missed_changes_are_reported_with_their_cause_and_reload_the_table() {
    let stage = watched("trigger").await;
    let other = "CREATE TABLE dbo.Other (id int NOT NULL PRIMARY KEY, n int NULL); INSERT INTO dbo.Other VALUES (1, 0);";
    for (migration, cause) in [
        ("DISABLE TRIGGER ALL ON dbo.Orders; ENABLE TRIGGER ALL ON dbo.Orders;", "disabled for a time"),
        (
            &format!(
                "{other} EXEC sp_rename 'dbo.Orders', 'Old'; EXEC sp_rename 'dbo.Other', 'Orders'; DELETE FROM dbo.Old;"
            ),
            "taken the name",
        ),
        (
            &format!(
                "{other} EXEC (N'CREATE SCHEMA old'); ALTER SCHEMA old TRANSFER dbo.Orders; EXEC sp_rename 'dbo.Other', 'Orders';"
            ),
            "taken the name",
        ),
        (
            "EXEC sp_rename 'dbo.Orders.id', 'x', 'COLUMN'; EXEC (N'UPDATE dbo.Orders SET n = 0'); EXEC sp_rename 'dbo.Orders.x', 'id', 'COLUMN';",
            "skipped a write",
        ),
        (
            "DECLARE @drop nvarchar(200) = (SELECT N'ALTER TABLE dbo.Orders DROP CONSTRAINT ' + name FROM sys.key_constraints
                 WHERE parent_object_id = OBJECT_ID(N'dbo.Orders')); EXEC (@drop); ALTER TABLE dbo.Orders ADD PRIMARY KEY (id);",
            "key of its table was dropped",
        ),
    ] {
        stage.sql(migration).await;
        let seen = stage.finding("watch-stale").await.expect(migration)["seen"].take();
        assert!(seen.as_str().unwrap().contains(cause), "{migration}: {seen}");
        assert_eq!(stage.state().await, "stale (watch-stale)");
        stage.succeed(&REFRESH).await;
        assert_eq!(stage.in_order(QUEUE, 2).await, ["t", "r 1=0"], "{migration}");
        assert_eq!(stage.state().await, "healthy");
        assert_eq!(stage.count("sys.triggers WHERE name = N'ssbroker_watch_Orders'").await, 1);
    }
}

#[tokio::test(start_paused = true)]
async fn a_truncate_is_noticed_but_an_open_transaction_is_not_mistaken_for_one() {
    let stage = watched("trigger").await;
    let open = stage.hold("INSERT INTO dbo.Orders VALUES (2, 0); DELETE FROM dbo.Orders WHERE id = 1").await;
    assert_eq!(stage.state().await, "healthy");
    open.finish(&stage, false).await;
    stage.sql("TRUNCATE TABLE dbo.Orders; INSERT INTO dbo.Orders VALUES (1, 5);").await;
    assert_eq!(stage.changes(1).await, ["c 1=5"]);
    assert!(stage.finding("watch-stale").await.unwrap()["seen"].as_str().unwrap().contains("TRUNCATE"));
    stage.succeed(&[&REFRESH[..], &["--no-reload"]].concat()).await;
    stage.sql("UPDATE dbo.Orders SET n = 6;").await;
    assert_eq!(stage.in_order(QUEUE, 1).await, ["u 1=6"]);
    assert_eq!(stage.state().await, "healthy");
}

#[tokio::test(start_paused = true)]
async fn new_broker_makes_a_watch_stale() {
    for mode in MODES {
        let mut stage = watched(mode).await;
        stage.set("NEW_BROKER").await;
        assert_eq!(stage.state().await, "stale (watch-stale)");
        stage.succeed(&REFRESH).await;
        assert_eq!(stage.in_order(QUEUE, 2).await, ["t", "r 1=0"], "{mode}");
    }
}

#[tokio::test(start_paused = true)]
async fn an_error_in_the_trigger_fails_no_write() {
    let stage = watched("trigger").await;
    let lock = stage.hold("SELECT * FROM ssbroker_internal.outgoing WITH (TABLOCKX)").await;
    stage
        .broker
        .execute("SET LOCK_TIMEOUT 0; SET XACT_ABORT ON; UPDATE dbo.Orders SET n = 1;", &[])
        .await
        .unwrap();
    lock.finish(&stage, true).await;
    assert_eq!(stage.count("dbo.Orders WHERE n = 1").await, 1);
    let finding = stage.finding("watch-stale").await.unwrap();
    let seen = finding["seen"].as_str().unwrap().to_lowercase();
    assert!(seen.contains("skipped a write: ") && seen.contains("lock request time"), "{finding}");
}

#[tokio::test(start_paused = true)]
async fn a_trigger_that_changes_the_table_before_the_watchs_trigger_makes_it_stale() {
    let stage = database(&format!("{ORDERS} INSERT INTO dbo.Orders VALUES (1, 0);")).await;
    stage.sql("CREATE TRIGGER dbo.stamp ON dbo.Orders AFTER UPDATE AS UPDATE dbo.Orders SET n += 1;").await;
    stage.watch("dbo.Orders", "trigger", &["--as", "Old"]).await;
    stage.watch("dbo.Orders", "trigger", &[]).await;
    stage.sql("UPDATE dbo.Orders SET n = 10;").await;
    assert_eq!(stage.finding("watch-stale").await.unwrap()["subject"], "watch Orders");
    stage.succeed(&REFRESH).await;
    assert_eq!(stage.in_order(QUEUE, 4).await, ["u 1=11", "u 1=10", "t", "r 1=11"]);

    // The remaining watch becomes the first trigger.
    stage.succeed(&["watch", "remove", "Old", "--yes"]).await;
    stage.sql("UPDATE dbo.Orders SET n = 20;").await;
    assert_eq!(stage.in_order(QUEUE, 2).await, ["u 1=20", "u 1=21"]);
    assert_eq!(stage.state().await, "healthy");
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn a_watch_whose_definition_was_deleted_is_reported_and_can_be_added_or_removed() {
    for mode in MODES {
        let stage = watched(mode).await;
        let reset = "DELETE FROM ssbroker_internal.watches; DELETE FROM ssbroker_internal.watched_columns;";
        stage.sql(reset).await;
        assert_eq!(stage.finding("watch-incomplete").await.unwrap()["subject"], "watch Orders");
        assert!(stage.succeed(&["watch", "list"]).await.contains("its definition was deleted"));
        stage.watch("dbo.Orders", mode, &[]).await;
        assert_eq!(stage.in_order(QUEUE, 2).await, ["t", "r 1=0"], "{mode}");
        stage.sql(reset).await;
        stage.succeed(&["watch", "remove", "Orders", "--yes"]).await;
        assert_eq!(
            stage.count("sys.objects WHERE name LIKE N'%[_:]Orders' AND type <> 'PK'").await,
            0,
            "{mode}"
        );
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn a_command_that_meets_a_lock_changes_nothing() {
    for mode in MODES {
        let stage = database(&format!("{ORDERS} CREATE TABLE dbo.Other (id int PRIMARY KEY);")).await;
        stage.watch("dbo.Other", "trigger", &[]).await;
        // The scripts would wait for five seconds of real time if the program ran them.
        let add = stage.succeed(&["watch", "add", "dbo.Orders", "--capture", mode]).await;
        let run = async |script: &str| {
            let broker = ssbroker::Broker::connect(&stage.backend.connection_string()).await.unwrap();
            let batch = script.split("\nGO\n").max_by_key(|batch| batch.len()).unwrap();
            broker.execute(batch, &[]).await.map(drop).map_err(|error| error.server_number())
        };
        let objects = stage.count("sys.objects").await + 1;
        for statement in [
            "INSERT INTO dbo.Orders VALUES (1, 0)",
            "SELECT * FROM ssbroker_internal.watch_notes WITH (TABLOCKX)",
        ] {
            let lock = stage.hold(statement).await;
            assert_eq!(run(&add).await, Err(Some(1222)), "{mode}");
            lock.finish(&stage, false).await;
            assert_eq!(
                (stage.count("sys.objects").await, stage.count("sys.change_tracking_databases").await),
                (objects, 0)
            );
        }
        run(&add).await.unwrap();
        stage.sql("INSERT INTO dbo.Orders VALUES (1, 0);").await;
        stage.has(1, QUEUE).await;
        let consumer = stage.hold(&format!("RECEIVE * FROM {QUEUE}")).await;
        assert_eq!(run(&stage.succeed(&["watch", "remove", "Orders"]).await).await, Err(Some(1222)));
        consumer.finish(&stage, true).await;
        stage.sql("INSERT INTO dbo.Orders VALUES (2, 0);").await;
        assert_eq!(stage.changes(1).await, ["c 2=0"], "{mode}");
    }
}

#[tokio::test(start_paused = true)]
async fn row_level_security_and_nested_triggers_are_reported_and_a_guid_in_a_name_is_not() {
    let name = "Co$0b5c1f0e-7d21-4c55-9a3e-2f6d8e41a7b3";
    let stage = database(&format!(
        "{ORDERS} INSERT INTO dbo.Orders VALUES (1, 0); EXEC sp_configure 'nested triggers', 0; RECONFIGURE;"
    ))
    .await;
    stage.sql("CREATE FUNCTION dbo.mine (@n int) RETURNS TABLE WITH SCHEMABINDING AS RETURN SELECT 1 AS yes WHERE @n > 0").await;
    stage.sql("CREATE SECURITY POLICY dbo.tenants ADD FILTER PREDICATE dbo.mine(n) ON dbo.Orders;").await;
    let added = stage
        .run_with(&["watch", "add", "dbo.Orders", "--capture", "trigger", "--as", name, "--yes"], "")
        .await;
    let said = String::from_utf8_lossy(&added.stderr);
    assert!(
        said.contains("warning: row-level security") && said.contains("`nested triggers` is off"),
        "{said}"
    );
    assert!(stage.finding("watch-row-security").await.is_some());
    assert_eq!(stage.finding("queue-left-over").await, None);
    stage.sql(stage.finding("watch-nested-triggers").await.unwrap()["cure"].as_str().unwrap()).await;
    stage.sql("DROP SECURITY POLICY dbo.tenants;").await;
    // This gives an info finding, which is no state.
    stage
        .sql(&format!("ALTER QUEUE ssbroker_watch.[{name}] WITH POISON_MESSAGE_HANDLING (STATUS = OFF);"))
        .await;
    assert_eq!(stage.state().await, "healthy");
}

#[tokio::test(start_paused = true)]
async fn looking_at_a_truncated_table_changes_nothing_and_the_pump_keeps_the_watch_stale() {
    let stage = watched("trigger").await;
    let activation = |status: &str| {
        format!("ALTER QUEUE ssbroker_internal.pump_queue WITH ACTIVATION (STATUS = {status});")
    };
    let recorded = "ssbroker_internal.watches WITH (NOLOCK) WHERE stale_level = 2";
    stage.sql(&activation("OFF")).await;
    tokio::time::sleep(std::time::Duration::from_secs(5)).await;
    stage.sql("TRUNCATE TABLE dbo.Orders;").await;
    // Any write of the watch's row, and any lock on the table, would meet these locks.
    let locks = stage
        .hold("SELECT * FROM dbo.Orders WITH (TABLOCKX); SELECT * FROM ssbroker_internal.watches WITH (TABLOCKX)")
        .await;
    assert!(stage.finding("watch-stale").await.unwrap()["seen"].as_str().unwrap().contains("TRUNCATE"));
    locks.finish(&stage, true).await;
    assert!(stage.finding("watch-stale").await.is_some());
    assert_eq!(stage.count(recorded).await, 0);

    stage.sql(&activation("ON")).await;
    stage.has(1, recorded).await;
    // As after a bulk load of as many rows as the table had.
    stage.sql("UPDATE ssbroker_internal.watches SET expected_rows = 0;").await;
    assert_eq!(stage.state().await, "stale (watch-stale)");
}
