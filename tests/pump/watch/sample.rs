//! The samples that consume a watch: `samples/warehouse` and `samples/copy`.

use std::process::Stdio;

use tokio::process::Command;

use super::{ORDERS, database};
use crate::support::{eventually, require, without_server};

#[tokio::test(start_paused = true)]
async fn the_warehouse_follows_the_shop() {
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/samples/warehouse");
    let page = std::fs::read_to_string(format!("{folder}/README.md")).unwrap();
    let block =
        |language: &str| page.split(&format!("```{language}\n")).nth(1).unwrap().split("```").next().unwrap();
    let stage = database("SELECT 1;").await;
    for line in block("sh").lines() {
        let in_folder =
            |word: &str| if word.ends_with(".sql") { format!("{folder}/{word}") } else { word.to_owned() };
        let words: Vec<String> = line.split(' ').skip(1).map(in_folder).collect();
        stage.succeed(&words.iter().map(String::as_str).collect::<Vec<_>>()).await;
    }
    stage.sql(block("sql")).await;
    let shown = "customer = N'Ada' AND amount = 45 OR customer = N'Cy' AND amount = 40";
    stage.has(2, &format!("warehouse.sales WITH (NOLOCK) WHERE {shown}")).await;
    stage.has(2, "warehouse.customers_of_orders WITH (NOLOCK)").await;
    stage.has(3, "warehouse.amounts WITH (NOLOCK)").await;

    stage.sql("INSERT INTO warehouse.amounts VALUES (99, 1, 1); INSERT INTO warehouse.customers_of_orders VALUES (99, N'x');").await;
    for watch in ["orders", "order_lines"] {
        stage.succeed(&["watch", "reload", watch, "--yes"]).await;
    }
    stage.has(0, "warehouse.amounts WITH (NOLOCK) WHERE order_id = 99").await;
    stage.has(0, "warehouse.customers_of_orders WITH (NOLOCK) WHERE order_id = 99").await;
    stage.has(2, &format!("warehouse.sales WITH (NOLOCK) WHERE {shown}")).await;
}

/// This also shows the activator's part: it reports the stale watch, and delivers its reload.
#[cfg(unix)]
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_python_copy_survives_a_dropped_trigger_and_a_renamed_column() {
    require!("python3");
    let stage = database(&format!("{ORDERS} INSERT INTO dbo.Orders VALUES (1, 10), (2, 20), (3, 30);")).await;
    stage.watch("dbo.Orders", "trigger", &["--backfill"]).await;
    let folder = tempfile::TempDir::new().unwrap();
    let path = |name: &str| folder.path().join(name).display().to_string();
    let (file, config) = (path("orders.db"), path("activator.toml"));
    let handler = concat!(env!("CARGO_MANIFEST_DIR"), "/samples/copy/keep_copy.py");
    let init = [
        "activator",
        "init",
        "copy",
        "--watch",
        "Orders",
        "--dir",
        &path(""),
        "--",
        "python3",
        handler,
        &file,
        "id",
    ];
    stage.succeed(&init).await;
    stage.succeed(&["setup", "run", &path("setup.sql")]).await;
    let mut activator = without_server(&["activator", "run", "--config", &config]);
    activator.env("SSBROKER_CONNECTION", stage.backend.connection_string());
    let _activator =
        activator.stdout(Stdio::null()).stderr(Stdio::null()).kill_on_drop(true).spawn().unwrap();
    let has_rows = async |expected: &str| {
        let read = "import sqlite3, sys; print(*(r for r, in sqlite3.connect(sys.argv[1]).execute('SELECT row FROM rows ORDER BY key')))";
        eventually(|| async {
            let rows = String::from_utf8(
                Command::new("python3").args(["-c", read, &file]).output().await.unwrap().stdout,
            )
            .unwrap();
            if rows.trim() == expected { Ok(()) } else { Err(rows) }
        })
        .await;
    };
    stage.sql("DELETE FROM dbo.Orders WHERE id = 3;").await;
    has_rows(r#"{"id": 1, "n": 10} {"id": 2, "n": 20}"#).await;

    let status = ["activator", "status", "--json", "--config", &config];
    let check = ["activator", "check", "--live", &config];
    let warns = async |is_expected: bool| {
        eventually(|| async {
            let status = stage.succeed(&status).await;
            if status.contains("watch-stale") == is_expected { Ok(()) } else { Err(status) }
        })
        .await;
        assert_eq!(
            String::from_utf8_lossy(&stage.run_with(&check, "").await.stdout).contains("[watch-stale]"),
            is_expected
        );
    };
    warns(false).await;
    stage.sql("DROP TRIGGER dbo.ssbroker_watch_Orders; DELETE FROM dbo.Orders WHERE id = 1;").await;
    stage.sql("EXEC sp_rename 'dbo.Orders.n', 'total', 'COLUMN';").await;
    warns(true).await;
    stage.succeed(&["watch", "refresh", "Orders", "--yes"]).await;
    has_rows(r#"{"id": 2, "total": 20}"#).await;
    warns(false).await;
}

#[cfg(unix)]
#[test]
fn the_python_copy_is_right_in_every_order_of_its_events() {
    require!("python3");
    let check = r#"
import itertools, json, pathlib, sqlite3, sys, tempfile
sys.path.insert(0, sys.argv[1])
import keep_copy
history = [("c", 1), ("t", None), ("r", 2), ("r", 3), ("u", 2), ("d", 3)]
for order in itertools.permutations(enumerate(history, 1)):
    copy = sqlite3.connect(":memory:")
    copy.executescript(keep_copy.TABLES + "INSERT INTO rows VALUES ('[9]', 'from before the table versions');")
    for seq, (op, key) in order + order[:2]:
        row = key and {"id": key, "n": seq}
        event = {"op": op, "before": row, "after": None if op == "d" else row, "source": {"seq": seq}}
        keep_copy.apply(copy, event, ["id"])
    assert copy.execute("SELECT row FROM rows").fetchall() == [('{"id": 2, "n": 5}',)], order
def kept(column, *keys):
    copy = sqlite3.connect(":memory:")
    copy.executescript(keep_copy.TABLES)
    for seq, key in enumerate(keys, 1):
        keep_copy.apply(copy, {"op": "u", "before": None, "after": {"id": key}, "source": {"seq": seq}}, [column])
    return [json.loads(row)["id"] for row, in copy.execute("SELECT row FROM rows JOIN versions USING (key) ORDER BY seq")]
names = ["Zoë", "zoë ", "zoe", "zoe "]
assert kept("id", *names) == names
assert kept("id:Latin1_General_BIN2", *names) == ["Zoë", "zoë ", "zoe "]
assert kept("id:SQL_Latin1_General_CP1_CI_AS", *names) == ["zoë ", "zoe "]
assert kept("id:Latin1_General_100_CI_AI_SC_UTF8", *names) == ["zoe "]
assert kept("id:varbinary", "AQ==", "AQA=", "AAE=") == ["AQA=", "AAE="]
times = ["2026-01-01T10:00:00.5000000+02:00", "2026-01-01T08:00:00.5Z", "2026-01-01T08:00:00+00:00"]
assert kept("id:datetimeoffset", *times) == times[1:]
with tempfile.NamedTemporaryFile() as large:
    pathlib.Path(large.name).write_bytes("größer".encode("utf-16-le"))
    assert keep_copy.text_of({"file": large.name}) == "größer"
"#;
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/samples/copy");
    let output = std::process::Command::new("python3").args(["-B", "-c", check, folder]).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}
