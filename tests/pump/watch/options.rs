//! `--where`, `--changed`, `watch show`, and changing the options of a watch.

use serde_json::{Value, json};

use super::{ORDERS, QUEUE, brief, database};

#[tokio::test(start_paused = true)]
async fn a_row_that_enters_the_filter_is_an_insert_and_one_that_leaves_it_a_delete() {
    let stage = database(
        "CREATE TABLE dbo.Orders (id int PRIMARY KEY, n int, status varchar(9));
         INSERT INTO dbo.Orders VALUES (1, 100, 'open'), (2, 99, 'open'), (3, NULL, 'open');",
    )
    .await;
    stage
        .watch(
            "dbo.Orders",
            "trigger",
            &["--where", "Status = 'OPEN' AND n >= 100", "--columns", "n", "--backfill"],
        )
        .await;
    assert_eq!(stage.events(QUEUE, 1).await[0]["after"], json!({"id": 1, "n": 100}));
    stage
        .sql(
            "UPDATE dbo.Orders SET n += 1; INSERT INTO dbo.Orders VALUES (4, 500, 'paid'), (5, 500, 'open');",
        )
        .await;
    assert_eq!(stage.changes(3).await, ["c 2=100", "c 5=500", "u 1=101"]);
    stage.sql("UPDATE dbo.Orders SET status = 'paid' WHERE id = 1; DELETE FROM dbo.Orders WHERE id IN (2, 3, 4);").await;
    assert_eq!(stage.changes(2).await, ["d 1", "d 2"]);
    assert_eq!(stage.state().await, "healthy");

    // Another condition selects other rows, so the copy is reloaded.
    stage.watch("dbo.Orders", "trigger", &["--where", "status = 'paid'"]).await;
    assert_eq!(stage.in_order(QUEUE, 2).await, ["t", "r 1=101"]);
}

#[tokio::test(start_paused = true)]
#[ignore = "slow"]
async fn each_type_compares_as_in_sql_and_no_migration_of_it_fails_a_write() {
    let guid = "'0f8fad5b-d9cb-469f-a165-70867728950e'";
    let other_guid = "'1f8fad5b-d9cb-469f-a165-70867728950e'";
    let stage = database("CREATE TABLE dbo.Orders (id int PRIMARY KEY, n int, v int);").await;
    for (kind, condition, inside, outside) in [
        ("bit", "v = 1", "1", "0"),
        ("bigint", "v IN (9007199254740993, 5)", "9007199254740993", "9007199254740992"),
        ("money", "1.2345 <= v", "1.2345", "1.2344"),
        ("decimal(9, 2)", "v > n", "0.01", "0"),
        ("int", "v > 0.6", "1", "0"),
        ("tinyint", "v IN (0.4, 1.0)", "1", "0"),
        ("smallint", "v >= 1.5e2", "150", "149"),
        ("float", "v > 0.3", "0.1e0 + 0.2e0", "0.3"),
        ("nvarchar(max)", "NOT v <> N'it''s $(x)'", "N'IT''S $(x)'", "N'its'"),
        ("date", "v >= '2026-01-31'", "'20260131'", "'20260130'"),
        ("datetime", "v < '2026-01-31 12:30'", "'2026-01-31T12:29:59.997'", "'2026-01-31T12:30:00'"),
        (
            "datetimeoffset",
            "v = '2026-01-31T12:00Z'",
            "'2026-01-31T14:00:00+02:00'",
            "'2026-01-31T12:00:00+02:00'",
        ),
        ("time", "v > '12:00'", "'12:00:00.1'", "'12:00'"),
        ("uniqueidentifier", &format!("v = {guid}"), guid, other_guid),
        ("varbinary(9)", "v IS NOT NULL", "0x", "NULL"),
    ] {
        stage.sql(&format!("DELETE FROM dbo.Orders; ALTER TABLE dbo.Orders DROP COLUMN v; ALTER TABLE dbo.Orders ADD v {kind};")).await;
        stage.watch("dbo.Orders", "trigger", &["--where", condition, "--on", "insert"]).await;
        stage
            .sql(&format!("INSERT INTO dbo.Orders VALUES (1, 0, {outside}), (2, 0, {inside}), (3, 0, NULL);"))
            .await;
        assert_eq!(stage.changes(1).await, ["c 2=0"], "{kind}");
        for (new_kind, value) in [("varchar(9)", "'abc'"), ("date", "'20260101'"), ("int", "7")] {
            let migration =
                format!("ALTER TABLE dbo.Orders DROP COLUMN v; ALTER TABLE dbo.Orders ADD v {new_kind};");
            stage.sql(&format!("DELETE FROM dbo.Orders; {migration}")).await;
            stage.sql(&format!("INSERT INTO dbo.Orders VALUES (1, 0, {value});")).await;
        }
        stage.succeed(&["watch", "remove", "Orders", "--yes"]).await;
    }
}

#[tokio::test(start_paused = true)]
async fn an_update_lists_its_changed_columns_and_can_be_limited_to_some() {
    let stage = database(
        "CREATE TABLE dbo.Orders (id int PRIMARY KEY, n int, name varchar(9), note xml, hidden int);
         INSERT INTO dbo.Orders VALUES (1, NULL, 'a', '<a/>', 0);",
    )
    .await;
    stage.watch("dbo.Orders", "trigger", &["--columns", "n,name,note"]).await;
    let some = stage
        .watch("dbo.Orders", "trigger", &["--as", "Few", "--columns", "n", "--changed", "name,hidden"])
        .await;
    let updates = [
        ("n = n", json!([])),
        ("n = 0, note = '<b/>'", json!(["n", "note"])),
        ("name = 'A'", json!(["name"])),
        ("name = 'A ', n = NULL", json!(["n", "name"])),
        ("hidden = 1, n = 5", json!(["n"])),
    ];
    for (assignments, changed) in updates {
        stage.sql(&format!("UPDATE dbo.Orders SET {assignments};")).await;
        assert_eq!(stage.events(QUEUE, 1).await[0]["changed"], changed, "{assignments}");
    }
    stage.sql("DELETE FROM dbo.Orders;").await;
    assert_eq!(stage.events(QUEUE, 1).await[0].get("changed"), None);
    assert_eq!(
        stage.events(&some, 4).await.iter().map(brief).collect::<Vec<_>>(),
        ["u 1=0", "u 1=null", "u 1=5", "d 1"]
    );
}

#[tokio::test(start_paused = true)]
async fn an_option_that_cannot_work_is_rejected() {
    let stage =
        database("CREATE TABLE dbo.Orders (id int PRIMARY KEY, n int, day date, note xml, big decimal(38));")
            .await;
    for (options, reason) in [
        (&["tracking", "--where", "n = 1"][..], "--where needs the old values"),
        (&["tracking", "--changed", "n"], "--changed needs the old values"),
        (&["trigger", "--changed", "n", "--on", "insert"], "applies to updates"),
        (&["trigger", "--changed", "m"], "no column \"m\""),
        (&["trigger", "--where", "m = 1"], "no column \"m\""),
        (&["trigger", "--where", "n = 'one'"], "it needs a number"),
        (&["trigger", "--where", "day > '01/02/2026'"], "it needs a date"),
        (&["trigger", "--where", "big > 0.5"], "more than 38 digits"),
        (&["trigger", "--where", "n = day"], "it needs a number"),
        (&["trigger", "--where", "note = 'x'"], "only test the xml column note with IS NULL"),
        (&["trigger", "--where", "n = 1; DROP TABLE dbo.Orders"], "is not valid"),
    ] {
        let error =
            stage.fail(&[&["watch", "add", "dbo.Orders", "--yes", "--capture"], options].concat()).await;
        assert!(error.contains(reason), "{options:?}: {error}");
    }
    assert_eq!(stage.count("sys.schemas WHERE name LIKE N'ssbroker%'").await, 0);
}

#[tokio::test(start_paused = true)]
async fn adding_a_watch_again_keeps_its_options_and_they_follow_renamed_columns() {
    let stage = database("CREATE TABLE dbo.Orders (id int PRIMARY KEY, n int, card int, buyer int);").await;
    let options =
        ["--columns", "n", "--on", "insert,update", "--where", "n > 0", "--changed", "n", "--key", "buyer"];
    stage.watch("dbo.Orders", "trigger", &options).await;
    let shown = async || {
        let watch: Value =
            serde_json::from_str(&stage.succeed(&["watch", "show", "orders", "--json"]).await).unwrap();
        json!([watch["columns"], watch["on"], watch["where"], watch["changed"], watch["key"]])
    };
    let again = stage.run_with(&["watch", "add", "Orders", "--capture", "trigger", "--yes"], "").await;
    assert!(String::from_utf8_lossy(&again.stderr).contains("keeps the options"), "{again:?}");
    assert_eq!(shown().await, json!([["id", "n", "buyer"], ["insert", "update"], "[n] > 0", ["n"], "buyer"]));

    stage.sql("EXEC sp_rename 'dbo.Orders.n', 'total', 'COLUMN'; EXEC sp_rename 'dbo.Orders.buyer', 'payer', 'COLUMN';").await;
    stage.succeed(&["watch", "refresh", "Orders", "--yes"]).await;
    assert_eq!(
        shown().await,
        json!([["id", "total", "payer"], ["insert", "update"], "[total] > 0", ["total"], "payer"])
    );
    assert!(
        stage.succeed(&["watch", "show", "Orders"]).await.contains("--where '[total] > 0' --changed total")
    );

    stage.sql("ALTER TABLE dbo.Orders DROP COLUMN total;").await;
    assert!(stage.fail(&["watch", "refresh", "Orders", "--yes"]).await.contains("no column \"total\""));
    let widest =
        ["--all-columns", "--on", "insert,update,delete", "--where", "", "--changed", "", "--key", "payer"];
    stage.watch("dbo.Orders", "trigger", &widest).await;
    assert_eq!(
        shown().await,
        json!([["id", "card", "payer"], ["insert", "update", "delete"], null, [], "payer"])
    );
}

#[tokio::test(start_paused = true)]
#[ignore = "slow"]
async fn change_tracking_sends_many_changes_in_steps_and_in_the_order_of_their_commits() {
    let stage = database(ORDERS).await;
    stage.watch("dbo.Orders", "tracking", &[]).await;
    stage.sql("CREATE TABLE dbo.Steps (rows int);").await;
    stage.sql("CREATE TRIGGER ssbroker_internal.steps ON ssbroker_internal.[changes:Orders] AFTER DELETE AS INSERT INTO dbo.Steps SELECT COUNT(*) FROM deleted;").await;
    let singles = [9, 2, 7].map(|id| format!("INSERT INTO dbo.Orders VALUES (-{id}, 0);")).concat();
    stage
        .sql(&format!("{singles} INSERT INTO dbo.Orders SELECT value, 0 FROM GENERATE_SERIES(1, 5001);"))
        .await;
    assert_eq!(stage.in_order(QUEUE, 5004).await[..3], ["c -9=0", "c -2=0", "c -7=0"]);
    assert_eq!(stage.sql("SELECT MAX(rows) FROM dbo.Steps;").await[0].get::<i32>(0).unwrap(), 5000);
}

#[tokio::test(start_paused = true)]
async fn floats_filters_and_names_with_dots_work_at_compatibility_level_100() {
    let stage = database(
        "ALTER DATABASE CURRENT SET COMPATIBILITY_LEVEL = 100;
         CREATE TABLE dbo.Orders (id int PRIMARY KEY, [No.] int, [Qty. per Unit] money, f float, d datetime, g uniqueidentifier);",
    )
    .await;
    let guid = "0F8FAD5B-D9CB-469F-A165-70867728950E";
    let filter =
        format!("f > 0.3 AND [Qty. per Unit] > 1.0001 AND d > '2026-01-31T12:30:00' AND g = '{guid}'");
    stage.watch("dbo.Orders", "trigger", &["--where", &filter]).await;
    let tracked = stage.watch("dbo.Orders", "tracking", &["--as", "Tracked"]).await;
    // Only the exact values of the first row meet the condition.
    stage
        .sql(&format!(
            "INSERT INTO dbo.Orders SELECT id, 7, 1.0002, f, '2026-01-31T12:30:01', '{guid}'
             FROM (VALUES (1, 0.1e0 + 0.2e0), (2, 0.3e0)) AS v (id, f);"
        ))
        .await;
    let events = stage.events(QUEUE, 1).await;
    let row = &events[0]["after"];
    assert_eq!((events.len(), &row["No."], &row["Qty. per Unit"]), (1, &7.into(), &"1.0002".into()));
    assert!(row["f"].as_f64().unwrap() > 0.3, "{row}");
    assert_eq!(stage.events(&tracked, 2).await.len(), 2);
}
