//! T-SQL can cut a text in the middle of an emoji. The events of such a row stay readable.

use std::process::Stdio;

use serde_json::{Value, json};
use ssbroker::client::Body;

use super::{MODES, QUEUE, database};
use crate::support::{eventually, require, without_server};

const TABLE: &str = "CREATE TABLE dbo.Orders (id int PRIMARY KEY, name nvarchar(max));";
const INSERT: &str = "INSERT INTO dbo.Orders VALUES (1, LEFT(N'Anna😀', 5));";

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn the_library_reads_the_half_as_a_replacement_character() {
    for mode in MODES {
        let stage = database(TABLE).await;
        stage.watch("dbo.Orders", mode, &[]).await;
        stage.sql(INSERT).await;

        let rows = stage.sql(&format!("WAITFOR (RECEIVE message_body FROM {QUEUE}), TIMEOUT 60000;")).await;
        let body = Body::bytes(rows[0].get::<Vec<u8>>(0).unwrap());
        assert!(body.as_bytes().windows(2).any(|unit| unit == [0x3d, 0xd8]), "the event has the half");
        assert_eq!(body.to_json::<Value>().unwrap()["after"], json!({"id": 1, "name": "Anna\u{fffd}"}));
        assert!(body.to_text().unwrap().contains("Anna\u{fffd}"), "{mode}");
    }
}

/// An event above 1 MiB reaches the handler as a file, which it decodes itself.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_feed_gets_the_same_text_in_a_line_and_in_a_file() {
    require!("python3");
    let stage = database(TABLE).await;
    stage.watch("dbo.Orders", "trigger", &[]).await;
    stage.sql(INSERT).await;
    let long = "REPLICATE(CAST(N'x' AS nvarchar(max)), 600000)";
    stage.sql(&format!("INSERT INTO dbo.Orders SELECT 2, {long} + name FROM dbo.Orders;")).await;

    let folder = tempfile::TempDir::new().unwrap();
    let path = |name: &str| folder.path().join(name).display().to_string();
    let file = path("orders.db");
    let handler = concat!(env!("CARGO_MANIFEST_DIR"), "/samples/copy/keep_copy.py");
    let init =
        ["init", "copy", "--watch", "Orders", "--dir", &path(""), "--", "python3", handler, &file, "id"];
    stage.succeed(&init).await;
    stage.succeed(&["setup", "run", &path("setup.sql")]).await;
    let mut activator = without_server(&["activator", "run", "--config", &path("activator.toml")]);
    activator.env("SSBROKER_CONNECTION", stage.backend.connection_string());
    let _activator =
        activator.stdout(Stdio::null()).stderr(Stdio::null()).kill_on_drop(true).spawn().unwrap();

    let read = "import sqlite3, sys
print(*(row[-12:] for row, in sqlite3.connect(sys.argv[1]).execute('SELECT row FROM rows')))";
    eventually(|| async {
        let output = tokio::process::Command::new("python3").args(["-c", read, &file]).output().await;
        let ends = String::from_utf8(output.unwrap().stdout).unwrap();
        if ends.trim() == r#"Anna\ufffd"} Anna\ufffd"}"# { Ok(()) } else { Err(ends) }
    })
    .await;
}
