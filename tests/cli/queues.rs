//! `ssbroker queues`, and how a command reaches its server.

use super::at_server::AtServer;
use crate::support::{Ended, without_server};

const SET_UP: &str = "CREATE QUEUE dbo.Orders;
GO
CREATE SCHEMA [odd.one];
GO
CREATE QUEUE [odd.one].Paused WITH STATUS = OFF;";

#[tokio::test]
async fn queues_are_listed_for_people_and_for_scripts() {
    let server = AtServer::start(SET_UP).await;
    let table = server.run(&["queues"]).await;
    assert_eq!(table.code, Some(0), "{table:?}");
    let lines: Vec<_> = table.out.lines().map(|line| line.split_whitespace().collect::<Vec<_>>()).collect();
    assert_eq!(lines[1], ["[dbo].[Orders]", "on", "0", "-", "0", "-"]);
    assert_eq!(lines[2], ["[odd.one].[Paused]", "OFF", "0", "-", "0", "-"]);
    let json = server.run(&["queues", "--json"]).await;
    let first: serde_json::Value = serde_json::from_str(json.out.lines().next().unwrap()).unwrap();
    let expected = serde_json::json!({
        "queue": "[dbo].[Orders]", "receive": true, "messages": 0, "oldest_seconds": null, "activation": null,
        "notifies": [], "monitor": null, "waiting": 0, "running": 0, "jobs_running": 0, "jobs_waiting": 0
    });
    assert_eq!(first, expected);
}

#[tokio::test]
async fn a_command_connects_as_sqlcmd_does() {
    let server = AtServer::start(SET_UP).await;
    let ended: Ended =
        server.sqlcmd_style(&["queues"], "sa", server.password()).output().await.unwrap().into();
    assert!(ended.out.contains("[dbo].[Orders]"), "{ended:?}");
    let ended: Ended = server.sqlcmd_style(&["queues"], "sa", "wrong").output().await.unwrap().into();
    assert_eq!(ended.code, Some(3), "{ended:?}");
    assert!(!ended.err.contains("wrong"), "{ended:?}");
    let ended: Ended = without_server(&["queues"]).output().await.unwrap().into();
    assert_eq!(ended.code, Some(2));
    assert!(ended.err.contains("-S HOST,PORT"), "{ended:?}");
}
