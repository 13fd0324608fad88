//! What the events say about rows, keys, types and names.

use serde::Deserialize;
use serde_json::{Value, json};
use ssbroker::Body;
use ssbroker::client::changes::{Change, Operation};

use super::{MODES, ORDERS, QUEUE, brief, database};
use crate::pump::stage::Stage;

#[tokio::test(start_paused = true)]
async fn a_trigger_reports_each_committed_change_with_old_and_new_values() {
    let stage = Stage::on_any_server().await;
    stage.sql(ORDERS).await;
    assert_eq!(stage.watch("dbo.Orders", "trigger", &[]).await, QUEUE);
    stage
        .sql(
            "INSERT INTO dbo.Orders VALUES (1, NULL); UPDATE dbo.Orders SET n = 5; UPDATE dbo.Orders SET n = 6 WHERE id = 9;
             BEGIN TRANSACTION; UPDATE dbo.Orders SET n = 7; ROLLBACK; DELETE FROM dbo.Orders;",
        )
        .await;
    let events = stage.events(QUEUE, 3).await;
    let shown: Vec<Value> =
        events.iter().map(|event| json!([event["op"], event["before"], event["after"]])).collect();
    let (old, new) = (json!({"id": 1, "n": null}), json!({"id": 1, "n": 5}));
    assert_eq!(shown, [json!(["c", null, old]), json!(["u", old, new]), json!(["d", new, null])]);
    let source = &events[0]["source"];
    assert_eq!((&source["schema"], &source["table"]), (&json!("dbo"), &json!("Orders")));
    assert_eq!(source["db"], stage.sql("SELECT DB_NAME();").await[0].get::<String>(0).unwrap());
    assert!(events[0]["ts_ms"].as_i64().unwrap() > 1_700_000_000_000);
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn a_merge_and_a_changed_key_are_reported_row_by_row() {
    for mode in MODES {
        let stage = Stage::on_any_server().await;
        stage.sql(&format!("{ORDERS} INSERT INTO dbo.Orders VALUES (1, 0), (2, 0);")).await;
        stage.watch("dbo.Orders", mode, &[]).await;
        let merge = "MERGE dbo.Orders AS t USING (VALUES (2, 20), (3, 30)) AS s (id, n) ON s.id = t.id
            WHEN MATCHED THEN UPDATE SET n = s.n WHEN NOT MATCHED THEN INSERT VALUES (s.id, s.n)
            WHEN NOT MATCHED BY SOURCE THEN DELETE;";
        stage.sql(merge).await;
        assert_eq!(stage.changes(3).await, ["c 3=30", "d 1", "u 2=20"], "{mode}");
        stage.sql("UPDATE dbo.Orders SET id = 4 WHERE id = 3;").await;
        assert_eq!(stage.changes(2).await, ["c 4=30", "d 3"], "{mode}");
    }
}

/// Each MERGE matches rows by `n`, so it can give the key of one row to another.
#[tokio::test(start_paused = true)]
async fn a_key_that_a_merge_frees_and_takes_again_is_deleted_first() {
    let stage = Stage::on_any_server().await;
    stage.sql(&format!("{ORDERS} INSERT INTO dbo.Orders VALUES (1, 10), (2, 20), (3, 30);")).await;
    stage.watch("dbo.Orders", "trigger", &[]).await;
    let merge = |rows: &str| {
        format!(
            "MERGE dbo.Orders AS t USING (VALUES {rows}) AS s (id, n) ON s.n = t.n
             WHEN MATCHED AND s.id <> t.id THEN UPDATE SET id = s.id WHEN NOT MATCHED THEN INSERT VALUES (s.id, s.n)
             WHEN NOT MATCHED BY SOURCE THEN DELETE;"
        )
    };
    let statements = [
        // An insert takes the key of a delete, then of an update. An update takes the key of a delete.
        merge("(1, 11), (2, 20), (3, 30)"),
        merge("(1, 11), (4, 20), (2, 21), (3, 30)"),
        merge("(1, 11), (4, 20), (3, 21)"),
        // All three actions at once.
        merge("(1, 20), (4, 22), (3, 21)"),
    ];
    stage.sql(&format!("BEGIN TRANSACTION; {} COMMIT;", statements.concat())).await;
    let mut events = stage.events(QUEUE, 12).await;
    events.sort_by_key(|event| event["before"]["id"].as_i64().or(event["after"]["id"].as_i64()));
    let expected = "d 1, c 1=11, d 1, c 1=20, d 2, c 2=21, d 2, d 3, c 3=21, c 4=20, d 4, c 4=22";
    assert_eq!(events.iter().map(brief).collect::<Vec<_>>().join(", "), expected);

    stage.sql("EXEC sp_rename 'dbo.Orders.id', 'number', 'COLUMN';").await;
    stage
        .sql(&merge("(1, 12), (4, 22), (3, 21)").replace("t.id", "t.number").replace("SET id", "SET number"))
        .await;
    stage
        .sql("EXEC sp_rename 'dbo.Orders.number', 'id', 'COLUMN'; EXEC sp_rename 'dbo.Orders', 'Renamed';")
        .await;
    stage.sql(&merge("(1, 13), (4, 22), (3, 21)").replace("dbo.Orders", "dbo.Renamed")).await;
    // Neither fails a write. Without its key column the trigger sends nothing.
    assert_eq!(stage.changes(2).await, ["c 1=13", "d 1"]);
    assert_eq!(stage.state().await, "stale (watch-stale)");
}

#[tokio::test(start_paused = true)]
async fn every_common_type_arrives_without_loss() {
    let large = "é漢😀\"\\".repeat(20_000);
    let columns = [
        ("bigint PRIMARY KEY", "9007199254740993", json!("9007199254740993")),
        ("bit", "1", json!(true)),
        ("tinyint", "255", json!(255)),
        (
            "decimal(38, 10)",
            "-1234567890123456789012345678.0123456789",
            json!("-1234567890123456789012345678.0123456789"),
        ),
        ("money", "12.3456", json!("12.3456")),
        ("float", "0.25", json!(0.25)),
        ("date", "'20260131'", json!("2026-01-31")),
        ("time(3)", "'12:30:01.5'", json!("12:30:01.500")),
        ("datetime2(3)", "'2026-01-31T12:30:01.123'", json!("2026-01-31T12:30:01.123")),
        ("datetimeoffset(0)", "'2026-01-31T12:30:01+02:00'", json!("2026-01-31T12:30:01+02:00")),
        (
            "uniqueidentifier",
            "'0F8FAD5B-D9CB-469F-A165-70867728950E'",
            json!("0F8FAD5B-D9CB-469F-A165-70867728950E"),
        ),
        ("varchar(10)", "'a' + CHAR(10) + 'b'", json!("a\nb")),
        ("nvarchar(max)", "REPLICATE(CAST(N'é漢😀\"\\' AS nvarchar(max)), 20000)", json!(large)),
        ("varbinary(max)", "0x00FF", json!("AP8=")),
        ("xml", "N'<a b=\"1\"/>'", json!("<a b=\"1\"/>")),
        ("decimal(5, 2)", "NULL", Value::Null),
    ];
    let declared: Vec<String> =
        columns.iter().enumerate().map(|(at, column)| format!("c{at} {}", column.0)).collect();
    let values: Vec<&str> = columns.iter().map(|column| column.1).collect();
    let stage = Stage::on_any_server().await;
    stage
        .sql(&format!("CREATE TABLE dbo.T ({}, twice AS c2 * 2, version rowversion);", declared.join(", ")))
        .await;
    for mode in MODES {
        stage.watch("dbo.T", mode, &["--as", mode]).await;
    }
    let names: Vec<String> = (0..columns.len()).map(|at| format!("c{at}")).collect();
    stage.sql(&format!("INSERT INTO dbo.T ({}) VALUES ({});", names.join(", "), values.join(", "))).await;
    for mode in MODES {
        let line = stage
            .succeed(&["receive", &format!("ssbroker_watch.{mode}"), "--max", "1", "--wait", "60s"])
            .await;
        let line: Value = serde_json::from_str(&line).unwrap();
        let event: Value = serde_json::from_str(line["body"]["text"].as_str().unwrap()).unwrap();
        for (name, (declared, _, expected)) in names.iter().zip(&columns) {
            assert!(
                event["after"].get(name) == Some(expected),
                "{mode}, {declared}: {:.80}",
                event["after"][name].to_string()
            );
        }
        assert!(event["after"]["twice"] == 510 && event["after"]["version"].is_string(), "{mode}");
    }
}

#[tokio::test(start_paused = true)]
async fn odd_names_and_composite_keys_work_with_a_backfill() {
    let table = "[a'b.c].[x]]y $(z) {{ \"é]";
    for mode in MODES {
        let stage = database("CREATE SCHEMA [a'b.c];").await;
        stage
            .sql(&format!(
                "CREATE TABLE {table} ([k1] varchar(9) NOT NULL, [a.b] int NOT NULL, [it's]] \"$(x)\"] int, lane int, row_json int,
                     PRIMARY KEY ([k1] DESC, [a.b]));
                 INSERT INTO {table} VALUES ('a', 1, 2, 3, 4);"
            ))
            .await;
        let queue = stage.watch(table, mode, &["--backfill"]).await;
        let row = |key| json!({"k1": key, "a.b": 1, "it's] \"$(x)\"": 2, "lane": 3, "row_json": 4});
        let event = stage.events(&queue, 1).await.remove(0);
        assert_eq!((&event["op"], &event["after"]), (&json!("r"), &row("a")), "{mode}");
        assert_eq!(
            (&event["source"]["schema"], &event["source"]["table"]),
            (&json!("a'b.c"), &json!("x]y $(z) {{ \"é"))
        );
        stage.sql(&format!("DELETE FROM {table};")).await;
        assert_eq!(stage.events(&queue, 1).await[0]["before"]["a.b"], 1, "{mode}");
        stage.succeed(&["watch", "remove", "x]y $(z) {{ \"é", "--yes"]).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_backfill_of_several_steps_reads_each_row_once() {
    let stage = database(
        "CREATE TABLE dbo.Lines (a int NOT NULL, b nvarchar(9) NOT NULL, PRIMARY KEY (a, b DESC));
         INSERT INTO dbo.Lines SELECT value % 7, CONCAT(N'k', value) FROM GENERATE_SERIES(1, 60);",
    )
    .await;
    let queue = stage.watch("dbo.Lines", "trigger", &[]).await;
    // The step doubles, as it does after a locked row has made it shrink.
    let start = "UPDATE ssbroker_internal.watches SET backfill_step = 1, backfilled_rows = 0; EXEC ssbroker.wake_pump;";
    stage.sql(start).await;
    stage.has(1, "ssbroker_internal.watches WHERE backfill_step IS NULL AND backfilled_rows = 60").await;
    let events = stage.events(&queue, 60).await;
    let keys: std::collections::BTreeSet<&str> =
        events.iter().map(|event| event["after"]["b"].as_str().unwrap()).collect();
    assert_eq!((events.len(), keys.len()), (60, 60));
    assert_eq!(stage.count(&queue).await + stage.count("ssbroker_internal.outgoing").await, 0);
}

#[tokio::test(start_paused = true)]
async fn columns_statements_and_the_key_can_be_chosen() {
    let stage =
        database("CREATE TABLE dbo.Orders (id int PRIMARY KEY, n int, owner varchar(9), secret int);").await;
    stage.watch("Orders", "trigger", &["--columns", "N", "--on", "insert,delete", "--key", "owner"]).await;
    let rows = "SELECT value, 0, IIF(value % 2 = 0, 'ada', 'ADA '), 1 FROM GENERATE_SERIES(1, 9)";
    stage
        .sql(&format!(
            "INSERT INTO dbo.Orders {rows}; UPDATE dbo.Orders SET n = 1; DELETE FROM dbo.Orders WHERE id = 2;"
        ))
        .await;
    stage.has(10, QUEUE).await;
    assert_eq!(stage.count(&format!("(SELECT DISTINCT conversation_handle FROM {QUEUE}) AS used")).await, 1);
    let events = stage.events(QUEUE, 10).await;
    assert_eq!(events[9]["before"], json!({"id": 2, "n": 1, "owner": "ada"}));
    assert!(events[..9].iter().all(|event| event["op"] == "c"));
}

#[tokio::test(start_paused = true)]
async fn a_change_by_another_trigger_comes_after_its_cause() {
    let stage = Stage::on_any_server().await;
    stage.sql(ORDERS).await;
    stage.sql("CREATE TRIGGER dbo.stamp ON dbo.Orders AFTER INSERT AS UPDATE dbo.Orders SET n = 1;").await;
    stage.watch("dbo.Orders", "trigger", &[]).await;
    stage.sql("INSERT INTO dbo.Orders VALUES (1, 0);").await;
    assert_eq!(stage.events(QUEUE, 2).await.iter().map(brief).collect::<Vec<_>>(), ["c 1=0", "u 1=1"]);
    let second =
        stage.run_with(&["watch", "add", "dbo.Orders", "--capture", "trigger", "--as", "second"], "").await;
    assert!(String::from_utf8_lossy(&second.stderr).contains("the trigger stamp can run before"));
}

#[tokio::test(start_paused = true)]
async fn the_library_reads_events_as_typed_changes() {
    #[derive(Debug, PartialEq, Deserialize)]
    struct Row {
        id: i64,
        exact: String,
        rounded: Option<f64>,
    }
    #[derive(Debug, PartialEq, Deserialize)]
    struct Key {
        id: i64,
    }
    let stage =
        database("CREATE TABLE dbo.Orders (id bigint PRIMARY KEY, exact money, rounded decimal(5, 2));")
            .await;
    stage.watch("dbo.Orders", "tracking", &[]).await;
    stage.sql("INSERT INTO dbo.Orders VALUES (9007199254740993, 1.5, 2.25);").await;
    let inserted: Change<Row> = Body::utf16(&stage.receive(QUEUE, 1).await[0]).to_json().unwrap();
    let row = Row { id: 9_007_199_254_740_993, exact: "1.5000".to_owned(), rounded: Some(2.25) };
    assert_eq!((inserted.op, inserted.before, inserted.after), (Operation::Insert, None, Some(row)));
    stage.sql("DELETE FROM dbo.Orders;").await;
    let body = Body::utf16(&stage.receive(QUEUE, 1).await[0]);
    let deleted: Change<Row, Key> = body.to_json().unwrap();
    assert_eq!((deleted.op, deleted.before), (Operation::Delete, Some(Key { id: 9_007_199_254_740_993 })));
    assert!(deleted.source.seq > inserted.source.seq);
    assert!(body.to_json::<Change<Row>>().unwrap_err().to_string().contains("missing field `exact`"));
}
