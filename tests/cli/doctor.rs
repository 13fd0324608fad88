//! `ssbroker doctor`: its output, the files it saves, and its exit codes.

use serde_json::Value;

use super::at_server::AtServer;
use crate::support::without_server;

const SET_UP: &str = "CREATE QUEUE dbo.Web; CREATE QUEUE dbo.Orders; CREATE QUEUE dbo.Other;
GO
CREATE SERVICE [//web] ON QUEUE dbo.Web; CREATE SERVICE [//orders] ON QUEUE dbo.Orders ([DEFAULT]); CREATE SERVICE [//other] ON QUEUE dbo.Other;
GO
DECLARE @h uniqueidentifier; BEGIN DIALOG @h FROM SERVICE [//web] TO SERVICE '//orders' WITH ENCRYPTION = OFF; SEND ON CONVERSATION @h ('x');";

#[tokio::test]
async fn a_healthy_database_exits_0_and_a_broken_one_1_with_the_cure() {
    let server = AtServer::start(SET_UP).await;
    let well = server.run(&["doctor"]).await;
    assert_eq!((well.code, well.err.as_str()), (Some(0), ""), "{well:?}");
    assert!(well.out.contains("nothing found"), "{well:?}");
    server.batch("ALTER QUEUE dbo.Orders WITH STATUS = OFF;").await;
    let ill = server.run(&["doctor"]).await;
    assert_eq!(ill.code, Some(1), "{ill:?}");
    assert!(ill.out.starts_with("error: queue dbo.Orders: the queue is disabled"), "{ill:?}");
    assert!(ill.out.contains("ALTER QUEUE [dbo].[Orders] WITH STATUS = ON;"), "{ill:?}");
}

#[tokio::test]
async fn a_saved_snapshot_is_judged_elsewhere() {
    let server = AtServer::start(SET_UP).await;
    server.batch("ALTER QUEUE dbo.Orders WITH STATUS = OFF;").await;
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("sales.json");
    let file = file.to_str().unwrap();
    let here = server.run(&["doctor", "--json", "--save", file]).await;
    let there = without_server(&["doctor", "--json", file]).output().await.unwrap();
    assert_eq!(there.status.code(), Some(1));
    assert_eq!(here.out, String::from_utf8(there.stdout).unwrap());
    let said: Value = serde_json::from_str(&here.out).unwrap();
    assert!(
        said["checks"].as_u64().unwrap() >= 60 && said["not_visible"] == Value::Array(Vec::new()),
        "{said}"
    );
    let finding = &said["findings"][0];
    assert_eq!((finding["id"].as_str(), finding["severity"].as_str()), (Some("queue-off"), Some("error")));
    for field in ["subject", "seen", "evidence", "cure"] {
        assert!(finding[field].as_str().is_some_and(|text| !text.is_empty()), "{field}: {finding}");
    }
}

/// A problem with one queue is not reported for another queue.
#[tokio::test]
async fn a_question_about_one_thing_is_answered_about_that() {
    let server = AtServer::start(SET_UP).await;
    server.batch("ALTER QUEUE dbo.Orders WITH STATUS = OFF;").await;
    for (question, code) in [
        (vec!["--queue", "orders"], 1),
        (vec!["--queue", "[dbo].[Other]"], 0),
        (vec!["--service", "//web", "--to", "//orders"], 1),
        (vec!["--service", "//other"], 0),
        (vec!["--queue", "dbo.Order"], 2),
        (vec!["--service", "//Web"], 2),
    ] {
        let ended = server.run(&[vec!["doctor"], question.clone()].concat()).await;
        assert_eq!(ended.code, Some(code), "{question:?}: {ended:?}");
        let names_nearest = ended.err.contains("there is dbo.Orders") || ended.err.contains("there is //web");
        assert!(code != 2 || names_nearest, "{question:?}: {ended:?}");
    }
}

#[tokio::test]
async fn one_conversation_can_be_asked_about() {
    let server = AtServer::start(SET_UP).await;
    let batch = "DECLARE @h uniqueidentifier; BEGIN DIALOG @h FROM SERVICE [//web] TO SERVICE '//orders'; SEND ON \
                 CONVERSATION @h ('x'); SELECT CAST(@h AS nvarchar(36)) AS handle;";
    let handle: String = server.batch(batch).await.first_row().unwrap().get("handle").unwrap();
    let asked = server.run(&["doctor", "--conversation", &handle]).await;
    assert_eq!(asked.code, Some(1), "{asked:?}");
    assert!(asked.out.contains("ENCRYPTION = OFF"), "{asked:?}");
    let unknown = server.run(&["doctor", "--conversation", "0f8fad5b-d9cb-469f-a165-70867728950e"]).await;
    assert_eq!(unknown.code, Some(1), "{unknown:?}");
    assert!(unknown.err.contains("there is no conversation 0f8fad5b"), "{unknown:?}");
}

#[tokio::test]
async fn the_checks_are_listed_in_plain_words_in_100_columns() {
    let listed = without_server(&["doctor", "--checks"]).output().await.unwrap();
    let listed = String::from_utf8(listed.stdout).unwrap();
    assert!(listed.lines().count() > 60);
    assert!(listed.lines().all(|line| line.chars().count() <= 100), "{listed}");
    let is_case_number = |word: &str| word.len() == 4 && word[1..].bytes().all(|byte| byte.is_ascii_digit());
    assert!(!listed.split([' ', ',', '\n']).any(is_case_number), "{listed}");
    assert!(
        listed.lines().any(|line| line.split_whitespace().eq(["queue-off", "queue-disabled"])),
        "{listed}"
    );
}
