//! `ssbroker dialogs`, `outbox`, `waits`, `top` and `routes explain`: for people in 100 columns, for scripts as
//! JSON.

use serde_json::{Value, json};

use super::at_server::AtServer;

const SET_UP: &str = "CREATE QUEUE dbo.Web; CREATE QUEUE dbo.Orders;
GO
CREATE SERVICE [//web] ON QUEUE dbo.Web; CREATE SERVICE [//orders] ON QUEUE dbo.Orders ([DEFAULT]);
GO
DECLARE @h uniqueidentifier, @i int = 0;
WHILE @i < 3 BEGIN BEGIN DIALOG @h FROM SERVICE [//web] TO SERVICE '//orders' WITH ENCRYPTION = OFF; SEND ON CONVERSATION @h ('x'); SET @i += 1; END;
BEGIN DIALOG @h FROM SERVICE [//web] TO SERVICE '//nobody/with/a/name/that/is/so/long/that/no/table/for/people/could/hold/it/in/one/hundred/columns/even/if/it/were/alone' WITH ENCRYPTION = OFF;
SEND ON CONVERSATION @h ('x');
GO
WAITFOR (RECEIVE * FROM dbo.Web), TIMEOUT 1;";

async fn json(server: &AtServer, arguments: &[&str]) -> Vec<Value> {
    let ended = server.run(&[arguments, &["--json"]].concat()).await;
    assert_eq!((ended.code, ended.err.as_str()), (Some(0), ""), "{arguments:?}: {ended:?}");
    ended.out.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

#[tokio::test]
async fn tables_are_complete_in_a_pipe_and_have_a_json_form() {
    let server = AtServer::start(SET_UP).await;
    for look in [vec!["queues"], vec!["dialogs"], vec!["outbox"], vec!["waits"], vec!["top", "--rounds", "1"]]
    {
        let ended = server.run(&look).await;
        assert_eq!((ended.code, ended.err.as_str()), (Some(0), ""), "{look:?}: {ended:?}");
        assert!(ended.out.lines().count() >= 2, "{look:?}: {ended:?}");
        assert!(!ended.out.contains('…'), "{look:?}: {}", ended.out);
        assert!(!ended.out.contains('\u{1b}'), "colours belong on a terminal: {ended:?}");
    }
    assert!(
        server.run(&["outbox"]).await.out.contains("//nobody/with/a/name/that/is/so/long/that/no/table/for")
    );
    let dialogs = json(&server, &["dialogs"]).await;
    let open = dialogs.iter().find(|it| it["to"] == "//orders" && it["side"] == "initiator").unwrap();
    assert_eq!((&open["from"], &open["state"], &open["count"]), (&json!("//web"), &json!("open"), &json!(3)));
    let outbox = json(&server, &["outbox"]).await;
    assert_eq!(outbox.len(), 1);
    assert_eq!(outbox[0]["messages"], 1);
    assert!(outbox[0]["reason"].as_str().unwrap().contains("no service of that name"), "{outbox:?}");
    let waits = json(&server, &["waits"]).await;
    assert!(waits.iter().any(|it| it["wait"] == "BROKER_RECEIVE_WAITFOR" && it["count"] == 1), "{waits:?}");
    let rounds = json(&server, &["top", "--rounds", "2", "--every", "10ms"]).await;
    assert_eq!((rounds.len(), &rounds[0]["queues"][0]["messages"]), (2, &json!(3)));
}

#[tokio::test]
async fn a_login_without_rights_is_told_what_it_does_not_see() {
    let server = AtServer::start(SET_UP).await;
    server
        .batch("CREATE LOGIN reader WITH PASSWORD = 'Reader#12345'; CREATE USER reader FOR LOGIN reader; ALTER ROLE db_datareader ADD MEMBER reader;")
        .await;
    let look = async |look: &str| -> crate::support::Ended {
        server.sqlcmd_style(&[look], "reader", "Reader#12345").output().await.unwrap().into()
    };
    let queues = look("queues").await;
    assert!(queues.code == Some(0) && queues.out.contains("[dbo].[Orders]"), "{queues:?}");
    assert!(queues.err.contains("VIEW SERVER STATE"), "{queues:?}");
    let outbox = look("outbox").await;
    assert!(outbox.code == Some(0) && outbox.err.contains("db_owner"), "{outbox:?}");
    assert!(outbox.err.contains("unknown") && !outbox.err.contains("no message waits"), "{outbox:?}");
    let mut top = server.sqlcmd_style(&["top", "--rounds=1"], "reader", "Reader#12345");
    let top = crate::support::Ended::from(top.output().await.unwrap());
    assert!(top.out.contains("unknown: messages") && !top.out.contains("no message waits"), "{top:?}");
    let waits = look("waits").await;
    assert!(waits.code == Some(4) && waits.err.contains("VIEW SERVER STATE"), "{waits:?}");
}

#[tokio::test]
async fn the_route_that_wins_is_explained() {
    let server = AtServer::start(SET_UP).await;
    let plain = server.run(&["routes", "explain", "//web", "//orders"]).await;
    assert_eq!(plain.code, Some(0), "{plain:?}");
    assert!(plain.out.contains("by route AutoCreatedLocal: arrives in database Sales"), "{plain:?}");
    server
        .batch("CREATE ROUTE a WITH SERVICE_NAME = '//x', ADDRESS = 'TCP://a:4022'; CREATE ROUTE b WITH SERVICE_NAME = '//x', ADDRESS = 'TCP://b:4022';")
        .await;
    let split = server.run(&["routes", "explain", "//web", "//x"]).await;
    assert!(split.out.contains("Danger") && split.out.contains("BROKER_INSTANCE"), "{split:?}");
    let scripts = json(&server, &["routes", "explain", "//web", "//x"]).await;
    assert_eq!(
        (&scripts[0]["rule"], &scripts[0]["choices"][0]["end"]),
        (&json!("service"), &json!("leaves"))
    );
    let nowhere = server.run(&["routes", "explain", "//web", "//nobody"]).await;
    assert!(nowhere.code == Some(1) && nowhere.out.contains("9793"), "{nowhere:?}");
    let unknown = server.run(&["routes", "explain", "//Web", "//x"]).await;
    assert!(unknown.code == Some(2) && unknown.err.contains("case-sensitive"), "{unknown:?}");
}

#[cfg(unix)]
#[tokio::test]
async fn top_goes_on_until_it_is_stopped_and_that_is_no_failure() {
    use tokio::io::{AsyncBufReadExt, BufReader};

    use crate::support::signals::{self, Signal, heed};

    let server = AtServer::start(SET_UP).await;
    let mut command = server.command(&["top", "--every", "1h", "--json"]);
    heed(command.as_std_mut(), Signal::SIGINT);
    let mut top = command.stdout(std::process::Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(top.stdout.take().unwrap()).lines();
    assert!(lines.next_line().await.unwrap().unwrap().contains("[dbo].[Orders]"));
    signals::send(top.id().unwrap(), Signal::SIGINT);
    assert_eq!(top.wait().await.unwrap().code(), Some(0));
}
