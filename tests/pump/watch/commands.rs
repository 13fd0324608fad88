//! `watch add`, `refresh` and `remove`: their scripts, their checks, and what they leave behind.

use super::{MODES, ORDERS, QUEUE, database};
use crate::pump::stage::Stage;

async fn objects(stage: &Stage) -> Vec<String> {
    let sql = "SELECT name FROM sys.objects UNION ALL SELECT name COLLATE DATABASE_DEFAULT FROM sys.services
        UNION ALL SELECT N'tracked database' FROM sys.change_tracking_databases
        UNION ALL SELECT N'tracked table' FROM sys.change_tracking_tables
        UNION ALL SELECT N'event' FROM ssbroker_internal.outgoing
        UNION ALL SELECT watch_name FROM ssbroker_internal.watched_columns
        UNION ALL SELECT N'conversation' FROM sys.conversation_endpoints AS e WITH (NOLOCK)
            WHERE far_service LIKE N'//ssbroker/watch/%' OR service_id NOT IN (SELECT service_id FROM sys.services)
        ORDER BY 1;";
    stage.sql(sql).await.iter().map(|row| row.get(0).unwrap()).collect()
}

#[tokio::test(start_paused = true)]
#[ignore = "slow"]
async fn the_printed_scripts_change_nothing_run_twice_and_pass_microsofts_parser() {
    let mut scripts = String::new();
    for mode in MODES {
        let stage = database(&format!("{ORDERS} INSERT INTO dbo.Orders VALUES (1, 0);")).await;
        let add = stage.succeed(&["watch", "add", "dbo.Orders", "--capture", mode, "--backfill"]).await;
        assert_eq!(stage.count("sys.schemas WHERE name LIKE N'ssbroker%'").await, 0);
        let run = async |script: &str| {
            let output = stage.run_with(&["setup", "run", "-"], script).await;
            assert!(output.status.success(), "{mode}: {}", String::from_utf8_lossy(&output.stderr));
        };
        run(&add).await;
        assert_eq!(stage.changes(1).await, ["r 1=0"]);
        run(&add).await;
        stage.sql("UPDATE dbo.Orders SET n = 1;").await;
        assert_eq!(stage.changes(1).await, ["u 1=1"]);
        let remove = stage.succeed(&["watch", "remove", "Orders"]).await;
        assert_eq!(stage.count("ssbroker_internal.watches").await, 1);
        run(&remove.repeat(2)).await;
        assert_eq!(stage.count("ssbroker_internal.watches").await, 0);
        scripts += &(add + &remove);
    }
    #[cfg(unix)]
    crate::cli::scripts::assert_sql_2016(&scripts);
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn remove_counts_the_unread_events_and_leaves_nothing() {
    for mode in MODES {
        let stage = Stage::start().await;
        stage.sql(ORDERS).await;
        let before = objects(&stage).await;
        stage.watch("dbo.Orders", mode, &[]).await;
        stage.watch("dbo.Orders", mode, &["--as", "other"]).await;
        stage.sql("INSERT INTO dbo.Orders VALUES (1, 0), (2, 0);").await;
        stage.has(2, QUEUE).await;
        stage
            .sql(&format!("ALTER QUEUE {QUEUE} WITH STATUS = OFF; UPDATE dbo.Orders SET n = 1 WHERE id = 1;"))
            .await;
        stage.has(1, "ssbroker_internal.held_lanes").await;
        let teardown =
            stage.run_with(&["setup", "run", "-"], include_str!("../../../sql/99-teardown.sql")).await;
        assert!(String::from_utf8_lossy(&teardown.stderr).contains("has watches"));

        let dry = stage.run_with(&["watch", "remove", "Orders"], "").await;
        assert!(String::from_utf8_lossy(&dry.stderr).contains("would delete 3 unread events"), "{dry:?}");
        assert!(
            stage.succeed(&["watch", "remove", "Orders", "--yes"]).await.contains("deleted 3 unread events")
        );
        stage.sql("DELETE FROM dbo.Orders WHERE id = 2;").await;
        assert_eq!(stage.events("ssbroker_watch.other", 4).await[3]["op"], "d");
        stage.succeed(&["watch", "remove", "other", "--yes"]).await;
        assert_eq!(objects(&stage).await, before, "{mode}");
        assert!(
            stage.succeed(&["watch", "remove", "other", "--yes"]).await.contains("there is no watch other")
        );
    }
}

#[tokio::test(start_paused = true)]
async fn remove_keeps_change_tracking_that_was_there_before() {
    let tracked =
        "ALTER DATABASE CURRENT SET CHANGE_TRACKING = ON; ALTER TABLE dbo.Orders ENABLE CHANGE_TRACKING;";
    let stage = database(&format!("{ORDERS} {tracked}")).await;
    stage.watch("dbo.Orders", "tracking", &[]).await;
    stage.succeed(&["watch", "remove", "Orders", "--yes"]).await;
    assert_eq!(stage.count("sys.change_tracking_tables").await, 1);
}

#[tokio::test(start_paused = true)]
async fn what_cannot_be_watched_is_rejected_with_the_reason() {
    let stage = database(&format!(
        "{ORDERS} CREATE TABLE dbo.Heap (n int UNIQUE); CREATE TABLE dbo.Old (id int NOT NULL UNIQUE, note ntext);
         EXEC (N'CREATE VIEW dbo.V AS SELECT id FROM dbo.Orders');"
    ))
    .await;
    stage.watch("dbo.Orders", "trigger", &[]).await;
    let long = format!("dbo.Orders --capture trigger --as {}", "x".repeat(101));
    for (arguments, reason) in [
        ("dbo.Orders", "OUTPUT without INTO"),
        ("dbo.Heap --capture trigger", "no primary key and no unique index on NOT NULL columns"),
        ("dbo.Old --capture tracking", "no primary key, which change tracking needs"),
        ("dbo.Old --capture trigger", "cannot read the ntext column note"),
        ("dbo.Old --capture trigger --key note", "too large a type for --key"),
        ("dbo.V --capture trigger", "a view or a synonym cannot be watched"),
        ("master.dbo.Orders --capture trigger", "write TABLE or SCHEMA.TABLE"),
        ("dbo.Orders --capture trigger --columns nn", "its columns are id, n"),
        ("dbo.Old --capture trigger --as Orders", "already exists, on dbo.Orders"),
        ("ssbroker_internal.outgoing --capture trigger", "ssbroker's own tables"),
        (&long, "1 to 100 characters"),
    ] {
        let words: Vec<&str> = ["watch", "add", "--yes"].into_iter().chain(arguments.split(' ')).collect();
        let error = stage.fail(&words).await;
        assert!(error.contains(reason), "{arguments}: {error}");
    }
    assert_eq!(stage.count("ssbroker_internal.watches").await, 1);
    let queue = stage.watch("dbo.Old", "trigger", &["--columns", "id"]).await;
    stage.sql("INSERT INTO dbo.Old VALUES (1, N'x');").await;
    assert_eq!(stage.events(&queue, 1).await[0]["after"], serde_json::json!({"id": 1}));
}

#[tokio::test(start_paused = true)]
async fn db_owner_suffices_and_is_needed() {
    let login = "CREATE LOGIN dba WITH PASSWORD = N'Just-enough-1'; CREATE USER dba;";
    let stage = database(&format!("{ORDERS} {login}")).await;
    let connection = format!("{};User ID=dba;Password=Just-enough-1", stage.backend.connection_string());
    let add = |mode| {
        ["watch", "add", "dbo.Orders", "--capture", mode, "--as", mode, "--yes", "--connection", &connection]
    };
    assert_eq!(stage.run_with(&add("trigger"), "").await.status.code(), Some(4));
    stage.sql("ALTER ROLE db_owner ADD MEMBER dba;").await;
    for mode in MODES {
        stage.succeed(&add(mode)).await;
    }
    stage.sql("INSERT INTO dbo.Orders VALUES (1, 0);").await;
    for mode in MODES {
        assert_eq!(stage.events(&format!("ssbroker_watch.[{mode}]"), 1).await.len(), 1);
    }
}
