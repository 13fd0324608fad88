//! A watch beside other people's triggers, computed columns, index maintenance and readers of change tracking.

use std::time::Duration;

use super::deployments::command;
use super::row_security::{POLICY, PREDICATE};
use super::{ORDERS, database};
use crate::support::{run_script, written_by};

const ROWS: &str = "INSERT INTO dbo.Orders (id, n) VALUES (1, 0), (2, 0);";
const STAMP: &str = "CREATE TRIGGER dbo.stamp ON dbo.Orders AFTER UPDATE AS
    DECLARE @id int = (SELECT MIN(id) FROM inserted); UPDATE dbo.Orders SET n += 1 WHERE id = @id;";

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn reversed_events_make_the_watch_stale_unless_it_leaves_the_column_out() {
    for (effect, options, is_stale) in [
        ("UPDATE dbo.Orders SET n = NULL", &[][..], true),
        ("DELETE FROM dbo.Orders", &[], true),
        ("UPDATE dbo.Orders SET n = 1", &["--columns", "id", "--where", "n = 0"], true),
        ("UPDATE dbo.Orders SET n = 1", &["--columns", "id"], false),
    ] {
        let stage = database(&format!(
            "{ORDERS} {ROWS} CREATE TABLE dbo.Lines (id int REFERENCES dbo.Orders (id) ON UPDATE CASCADE ON DELETE CASCADE);
             INSERT INTO dbo.Lines VALUES (1);"
        ))
        .await;
        stage.sql(&format!("CREATE TRIGGER dbo.touch ON dbo.Lines AFTER UPDATE AS {effect};")).await;
        stage.watch("dbo.Orders", "trigger", options).await;
        stage.sql("UPDATE dbo.Orders SET id = 3 WHERE id = 1;").await;
        let finding = stage.finding("watch-stale").await;
        let advises = finding.map(|it| it["seen"].as_str().unwrap().contains("use --capture tracking"));
        assert_eq!(advises, is_stale.then_some(true), "{effect} {options:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn the_comparison_waits_for_no_writer_and_ignores_hidden_rows_and_volatile_columns() {
    let stage = database(&format!("{ORDERS} ALTER TABLE dbo.Orders ADD token AS NEWID(); {ROWS}")).await;
    for statement in [STAMP, PREDICATE, POLICY] {
        stage.sql(statement).await;
    }
    stage.watch("dbo.Orders", "trigger", &[]).await;
    // The second update follows a nested write, so the trigger compares its row with the table.
    let twice = |id: u8| format!("UPDATE dbo.Orders SET n += 10 WHERE id = {id} ").repeat(2);
    let open = stage.hold(&twice(1)).await;
    stage.sql(&format!("SET LOCK_TIMEOUT 0; BEGIN TRANSACTION; {}; COMMIT;", twice(2))).await;
    open.finish(&stage, true).await;
    assert_eq!(stage.changes(8).await.len(), 8);
    command(&stage, "watch list --check").await;
    stage.has(0, "ssbroker_internal.watch_notes WITH (NOLOCK)").await;
}

#[tokio::test(start_paused = true)]
#[ignore = "reads the git history"]
async fn an_upgraded_watch_notices_the_reversed_events_of_a_merge() {
    let stage = database(&format!("{ORDERS} {ROWS}")).await;
    run_script(&stage.broker, &written_by("v0_4_0", "sql/tables.sql")).await;
    run_script(&stage.broker, &written_by("v0_4_0", "sql/watch-orders.sql")).await;
    stage.sql("CREATE TRIGGER dbo.touch ON dbo.Orders AFTER INSERT AS UPDATE dbo.Orders SET n += 1;").await;
    command(&stage, "setup upgrade --yes").await;
    assert_eq!(stage.finding("watch-stale").await, None);

    stage
        .sql(
            "MERGE dbo.Orders AS t USING (VALUES (1), (3)) AS s (id) ON s.id = t.id
             WHEN MATCHED THEN UPDATE SET n = 5 WHEN NOT MATCHED THEN INSERT VALUES (s.id, 5);",
        )
        .await;
    assert!(stage.finding("watch-stale").await.unwrap()["seen"].as_str().unwrap().contains("out of order"));
}

/// The emulator rebuilds no index online, so the functions read a view that can list a second copy.
#[tokio::test(start_paused = true)]
async fn an_online_rebuild_does_not_make_the_watch_stale_and_a_later_truncate_does() {
    let stage = database(&format!("{ORDERS} {ROWS} CREATE TABLE dbo.rebuilt (copied bigint);")).await;
    stage.watch("dbo.Orders", "trigger", &[]).await;
    stage
        .sql(
            "CREATE VIEW dbo.partitions AS SELECT object_id, index_id, partition_number, rows FROM sys.partitions
             UNION ALL SELECT OBJECT_ID(N'dbo.Orders'), 1, 1, copied FROM dbo.rebuilt;",
        )
        .await;
    for function in ["rows_of", "estimated_rows"] {
        let rows = stage
            .sql(&format!("SELECT OBJECT_DEFINITION(OBJECT_ID(N'ssbroker_internal.{function}'));"))
            .await;
        let text = rows[0].get::<String>(0).unwrap().replace("sys.partitions", "dbo.partitions");
        stage.sql(&format!("ALTER FUNCTION{}", text.split_once("FUNCTION").unwrap().1)).await;
    }

    stage.sql("INSERT INTO dbo.rebuilt VALUES (1);").await;
    tokio::time::sleep(Duration::from_secs(25)).await;
    assert_eq!(stage.state().await, "healthy");
    assert!(command(&stage, "watch refresh Orders --yes").await.1.contains("is up to date"));
    // This records the number of rows again.
    stage.watch("dbo.Orders", "trigger", &["--changed", "n"]).await;

    stage.sql("DELETE FROM dbo.rebuilt;").await;
    assert_eq!(stage.state().await, "healthy");
    stage.sql("TRUNCATE TABLE dbo.Orders;").await;
    assert_eq!(stage.state().await, "stale (watch-stale)");
}

#[tokio::test(start_paused = true)]
async fn a_watch_that_leaves_change_tracking_prints_the_statements_that_disable_it() {
    let stage = database(ORDERS).await;
    stage.watch("dbo.Orders", "tracking", &[]).await;
    stage.sql("EXEC sp_rename 'dbo.Orders', 'Old'; CREATE TABLE dbo.Orders (id int CONSTRAINT pk_new PRIMARY KEY);").await;
    for (line, tracked) in [("watch refresh Orders", 2), ("watch add dbo.Orders --capture trigger", 1)] {
        let statements = async |line: &str| {
            let (_, said) = command(&stage, line).await;
            said.lines().find_map(|line| line.split_once("after the change: ")).expect(&said).1.to_owned()
        };
        let announced = statements(line).await;
        assert_eq!(statements(&format!("{line} --yes")).await, announced);
        assert_eq!(stage.count("sys.change_tracking_tables").await, tracked);
        stage.sql(&announced).await;
        assert_eq!(stage.count("sys.change_tracking_tables").await, tracked - 1);
        command(&stage, "watch list --check").await;
    }
    assert_eq!(stage.count("sys.change_tracking_databases").await, 0);
}

#[tokio::test(start_paused = true)]
async fn a_computed_column_that_can_change_without_a_write_is_named() {
    let stage = database(ORDERS).await;
    for function in [
        "loose (@id int) RETURNS int AS BEGIN RETURN (SELECT MAX(n) FROM dbo.Orders) END",
        "reading (@id int) RETURNS int WITH SCHEMABINDING AS BEGIN RETURN (SELECT MAX(n) FROM dbo.Orders) END",
        "calling (@id int) RETURNS int WITH SCHEMABINDING AS BEGIN RETURN dbo.reading(@id) END",
        "pure (@id int) RETURNS int WITH SCHEMABINDING AS BEGIN RETURN @id + 1 END",
    ] {
        stage.sql(&format!("CREATE FUNCTION dbo.{function}")).await;
    }
    stage
        .sql(
            "CREATE TABLE dbo.T (id int PRIMARY KEY, a AS dbo.loose(id), b AS dbo.reading(id), c AS dbo.calling(id),
                 d AS YEAR(GETDATE()) - id, e AS dbo.pure(id), f AS 2 * id);",
        )
        .await;
    for (options, expected) in
        [("tracking", "abcd"), ("trigger --columns e,f", ""), ("trigger --columns e --where d>18", "d")]
    {
        let (_, said) = command(&stage, &format!("watch add dbo.T --capture {options}")).await;
        let named: String = said.split("the computed column ").skip(1).map(|rest| &rest[..1]).collect();
        assert_eq!(named, expected, "{said}");
    }
}

/// The emulator rejects CONCAT_NULL_YIELDS_NULL OFF, so this reads the trigger.
#[tokio::test(start_paused = true)]
async fn the_trigger_sets_how_null_concatenates_and_the_note_names_both_errors_of_output() {
    let stage = database(ORDERS).await;
    let (_, said) = command(&stage, "watch add dbo.Orders --capture trigger --yes").await;
    assert!(said.contains("error 334") && said.contains("error 331"), "{said}");
    let rows = stage.sql("SELECT OBJECT_DEFINITION(OBJECT_ID(N'dbo.ssbroker_watch_Orders'));").await;
    let trigger = rows[0].get::<String>(0).unwrap();
    assert!(trigger.split_once(" + ").unwrap().0.contains("SET CONCAT_NULL_YIELDS_NULL ON;"));
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn a_key_that_is_taken_again_before_its_delete_is_logged_makes_a_partial_watch_stale() {
    for (table, statements, events, is_stale) in [
        ("Lines", "insert,delete", &["c 1=5", "d 1"][..], true),
        ("Lines", "insert,update,delete", &["d 1", "c 1=5"], false),
        ("Lines", "update,delete", &["d 1"], false),
        ("Orders", "insert,delete", &["d 1", "c 1=5"], false),
    ] {
        let stage = database(&format!(
            "{ORDERS} {ROWS} CREATE TABLE dbo.Lines (id int REFERENCES dbo.Orders (id) ON DELETE CASCADE);
             INSERT INTO dbo.Lines VALUES (1);"
        ))
        .await;
        stage.sql(&format!("CREATE TRIGGER dbo.revive ON dbo.{table} AFTER DELETE AS INSERT INTO dbo.Orders VALUES (1, 5);")).await;
        let queue = stage.watch("dbo.Orders", "trigger", &["--on", statements]).await;
        stage.sql("DELETE FROM dbo.Orders WHERE id = 1;").await;

        assert_eq!(stage.in_order(&queue, events.len()).await, events, "{table} {statements}");
        let finding = stage.finding("watch-stale").await;
        let explains = finding.map(|it| it.to_string().contains("a deleted key was taken again"));
        assert_eq!(explains, is_stale.then_some(true), "{table} {statements}");
    }
}
