//! `ssbroker bench`: everything that is asked for is sent and measured.

use serde_json::Value;

use super::at_server::AtServer;
use crate::support::{Ended, without_server};

#[tokio::test]
async fn without_a_server_it_brings_its_own() {
    let arguments =
        ["bench", "push", "--messages=103", "--dialogs=4", "--transactions=3", "--recycle=10", "--readers=2"];
    let ended = Ended::from(without_server(&[&arguments[..], &["--json"]].concat()).output().await.unwrap());
    assert_eq!(ended.code, Some(0), "{ended:?}");
    let report: Value = serde_json::from_str(&ended.out).unwrap();
    // Each of the four dialogs gets 25 or 26 messages and is recycled after 10, so 4 * 3 dialogs are begun.
    assert_eq!(report["dialogs_begun"], 12, "{report}");
    assert!(report["latency"]["p50_ms"].as_f64().unwrap() > 0.0);
}

#[tokio::test]
async fn two_runs_are_compared_and_nothing_is_left() {
    let server = AtServer::start("SELECT 1;").await;
    let folder = tempfile::tempdir().unwrap();
    let run = async |arguments: &[&str]| {
        let mut command = server.command(&[&["bench", "push", "--messages=50"], arguments].concat());
        Ended::from(command.current_dir(folder.path()).output().await.unwrap())
    };
    assert_eq!(run(&["--save=one.json"]).await.code, Some(0));
    let compared = run(&["--dialogs=50", "--against=one.json"]).await;
    let begun = compared.out.lines().find(|line| line.starts_with("dialogs begun")).unwrap();
    assert_eq!(begun.split_whitespace().skip(2).collect::<Vec<_>>(), ["50", "1", "50"], "{compared:?}");
    let left = server.batch("SELECT name FROM sys.services WHERE name LIKE N'ssbroker%'").await;
    assert!(left.first_row().is_none());
    std::fs::write(folder.path().join("odd.json"), "{}").unwrap();
    assert_eq!(run(&["--against=odd.json"]).await.code, Some(2));
}
