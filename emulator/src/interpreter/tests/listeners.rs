//! Libraries that notify programs of changed rows through a trigger and a queue. The test scripts use the same
//! constructs as those libraries, from installation to removal.

use std::time::Duration;

use super::support::{Client, Server};

const TABLE: &str = "CREATE DATABASE shop; USE shop;
    CREATE TABLE dbo.person (id int NOT NULL PRIMARY KEY, name nvarchar(20) NULL DEFAULT 'nobody')";
const COLUMNS: &str = include_str!("listeners/columns.sql");
const ROWS: &str = include_str!("listeners/rows.sql");
const SCHEMA: &str = include_str!("listeners/schema.sql");

async fn shop() -> (Server, Client) {
    let server = Server::start();
    let mut client = server.client();
    client.run(TABLE).await;
    (server, client)
}

/// Runs a script batch by batch and returns its rows. No batch may fail.
async fn install(client: &mut Client, script: &str) -> Vec<String> {
    let (mut rows, mut handle) = (Vec::new(), String::new());
    for batch in script.split("\nGO\n") {
        let answer = client.run(&batch.replace("HANDLE", &handle)).await;
        let failed = answer.iter().find(|line| line.starts_with("ERR") || line.starts_with("INFO"));
        assert_eq!(failed, None, "{batch}");
        rows.extend(answer.into_iter().filter(|line| !["BEGUN", "COMMITTED"].contains(&line.as_str())));
        handle = rows.last().cloned().unwrap_or_default();
    }
    rows
}

#[tokio::test]
async fn each_column_of_a_changed_row_is_a_message() {
    let (server, mut client) = shop().await;
    install(&mut client, COLUMNS).await;
    let changes =
        "INSERT dbo.person VALUES (1, N'Ann'), (2, NULL); UPDATE dbo.person SET name = N'Eve' WHERE id = 1;
        UPDATE dbo.person SET name = name; DELETE dbo.person WHERE id = 1";
    assert!(client.run(changes).await.is_empty());
    let receive = "RECEIVE REPLACE(message_type_name, 'watch/', ''), CAST(message_body AS nvarchar(max)) FROM dbo.watch_in";
    // An empty body is NULL.
    let expected = [
        "begin/Insert|Insert",
        "id|2",
        "name|NULL",
        "end|NULL",
        "begin/Insert|Insert",
        "id|1",
        "name|Ann",
        "end|NULL",
        "begin/Update|Update",
        "id|1",
        "name|Eve",
        "name/old|Ann",
        "end|NULL",
        "begin/Delete|Delete",
        "id|1",
        "name|Eve",
        "end|NULL",
    ];
    assert_eq!(client.run(receive).await, expected);

    // The listener is gone, and its timer removes the objects it created.
    let timer = "DECLARE @h uniqueidentifier = (SELECT conversation_handle FROM sys.conversation_endpoints WHERE is_initiator = 1);
        BEGIN CONVERSATION TIMER (@h) TIMEOUT = 120";
    assert!(client.run(timer).await.is_empty());
    let gone = "WHILE OBJECT_ID('dbo.watch_cleanup') IS NOT NULL WAITFOR DELAY '00:00:01';
        SELECT COUNT(*) FROM sys.services WHERE name LIKE 'watch%'; INSERT dbo.person VALUES (3, NULL)";
    let waiting = tokio::spawn(async move { client.run(gone).await });
    while !waiting.is_finished() {
        server.clock.advance(Duration::from_secs(10));
        tokio::task::yield_now().await;
    }
    assert_eq!(waiting.await.unwrap(), ["0"]);
}

#[tokio::test]
async fn changed_rows_are_sent_as_xml() {
    let (_server, mut client) = shop().await;
    install(&mut client, ROWS).await;
    client
        .run("INSERT dbo.person VALUES (1, N'Ann'); UPDATE dbo.person SET name = N'Eve'; DELETE dbo.person")
        .await;
    let receive = "DECLARE @h uniqueidentifier, @message varbinary(max);
        WAITFOR (RECEIVE TOP (1) @h = Conversation_Handle, @message = message_body FROM dbo.[ListenerQueue]), TIMEOUT 1000;
        BEGIN TRY END CONVERSATION @h WITH CLEANUP; END TRY BEGIN CATCH END CATCH
        SELECT CAST(@message AS VARCHAR(MAX))";
    let (ann, eve) = ("<row><id>1</id><name>Ann</name></row>", "<row><id>1</id><name>Eve</name></row>");
    let expected = [
        format!("<root><inserted>{ann}</inserted></root>"),
        format!("<root><inserted>{eve}</inserted><deleted>{ann}</deleted></root>"),
        format!("<root><deleted>{eve}</deleted></root>"),
    ];
    for told in expected {
        assert_eq!(client.run(receive).await, [told]);
    }
    assert!(client.run("EXEC uninstall_listener").await.is_empty());
    let left = "SELECT OBJECT_ID('ListenerQueue'), OBJECT_ID('ListenerTrigger'), (SELECT COUNT(*) FROM sys.services WHERE name = 'ListenerService')";
    assert_eq!(client.run(left).await, ["NULL|NULL|0"]);
}

#[tokio::test]
async fn columns_and_rights_are_told_before_anything_is_made() {
    let (_server, mut client) = shop().await;
    let rows = install(&mut client, SCHEMA).await;
    assert_eq!(
        rows[..2],
        [
            "shop|dbo|person|id|1|NULL|NO|int|NULL|NULL|10|0|NULL|NULL",
            "shop|dbo|person|name|2|('nobody')|YES|nvarchar|20|40|NULL|NULL|UNICODE|NULL",
        ]
    );
    assert!(rows.iter().any(|row| row.starts_with("dbo|dbo|NULL|CONNECT|GRANT")), "{rows:?}");
}
