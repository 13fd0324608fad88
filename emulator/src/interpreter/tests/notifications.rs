//! Query notifications: what is watched, who receives which notification, and when a subscription ends.

use std::time::Duration;

use super::support::{Client, Server};
use crate::request::{NotificationRequest, RequestHandler};

const OBJECTS: &str = "CREATE DATABASE shop;
    USE shop;
    CREATE TABLE dbo.stock (id int PRIMARY KEY, amount int NOT NULL, name varchar(20) NULL);
    INSERT dbo.stock VALUES (1, 10, 'nail');
    CREATE QUEUE dbo.changes;
    CREATE SERVICE changes ON QUEUE dbo.changes ([http://schemas.microsoft.com/SQL/Notifications/PostQueryNotification])";
const ACTIVE: &str = "SELECT COUNT(*) FROM sys.dm_qn_subscriptions";
/// What the oldest notification says; its dialog is ended.
const NOTE: &str = "DECLARE @note xml, @h uniqueidentifier;
    RECEIVE TOP (1) @h = conversation_handle, @note = CAST(message_body AS xml) FROM dbo.changes;
    IF @h IS NOT NULL END CONVERSATION @h;
    SELECT @note.value('(/*/@type)[1]', 'varchar(20)') + ' ' + @note.value('(/*/@source)[1]', 'varchar(20)')
        + ' ' + @note.value('(/*/@info)[1]', 'varchar(20)') + ' ' + @note.value('(/*/*)[1]', 'varchar(20)')";

async fn shop() -> (Server, Client) {
    let server = Server::start();
    let mut client = server.client();
    assert_eq!(client.run(OBJECTS).await, ["DATABASE shop", "INFO 5701 Changed database context to 'shop'."]);
    (server, client)
}

impl Client {
    /// Runs a batch that asks for notification.
    async fn watch_for(&mut self, timeout: u32, batch: &str) -> Vec<String> {
        let (text, deployment) = ("x<y".to_owned(), "service=changes;local database=shop".to_owned());
        self.session.watch(Some(NotificationRequest { text, deployment, timeout }));
        let answer = self.run(batch).await;
        self.session.watch(None);
        answer
    }

    async fn watch(&mut self, batch: &str) -> Vec<String> {
        self.watch_for(0, batch).await
    }
}

#[tokio::test]
async fn m152_the_first_change_is_told_once() {
    let (_server, mut client) = shop().await;
    let query = "SELECT id, amount FROM dbo.stock";
    let changes = [
        ("INSERT dbo.stock VALUES (2, 5, NULL)", "change data insert x<y"),
        ("UPDATE dbo.stock SET amount += 1", "change data update x<y"),
        ("DELETE dbo.stock WHERE id = 2", "change data delete x<y"),
        ("TRUNCATE TABLE dbo.stock", "change data truncate x<y"),
        ("ALTER TABLE dbo.stock ADD more int NULL", "change object alter x<y"),
        ("DROP TABLE dbo.stock", "change object drop x<y"),
    ];
    for (change, told) in changes {
        client.watch(query).await;
        assert_eq!(client.run(ACTIVE).await, ["1"], "{change}");
        assert_eq!(client.run("BEGIN TRAN; DELETE dbo.stock; ROLLBACK").await.len(), 2);
        assert_eq!(client.run(NOTE).await, ["NULL"], "{change}");
        assert!(client.run(change).await.is_empty(), "{change}");
        assert_eq!(client.run(NOTE).await, [told]);
        assert_eq!(client.run(NOTE).await, ["NULL"], "{change}");
        assert_eq!(client.run(ACTIVE).await, ["0"], "{change}");
    }
    let left = "SELECT COUNT(*) FROM sys.conversation_endpoints WHERE state <> 'CD'";
    assert_eq!(client.run(left).await, ["0"]);
}

#[tokio::test]
async fn m153_the_body_has_the_layout_of_real_traces() {
    let (_server, mut client) = shop().await;
    client.watch("SELECT id FROM dbo.stock").await;
    client.run("DELETE dbo.stock").await;
    let text = "SELECT CAST(message_body AS nvarchar(max)), service_contract_name FROM dbo.changes";
    let expected = "\u{FEFF}<qn:QueryNotification \
        xmlns:qn=\"http://schemas.microsoft.com/SQL/Notifications/QueryNotification\" id=\"1\" type=\"change\" \
        source=\"data\" info=\"delete\" database_id=\"5\" sid=\"0x01\"><qn:Message>x&lt;y</qn:Message>\
        </qn:QueryNotification>|http://schemas.microsoft.com/SQL/Notifications/PostQueryNotification";
    assert_eq!(client.run(text).await, [expected]);
}

#[tokio::test]
async fn m151_what_cannot_be_watched_is_told_at_once() {
    let (_server, mut client) = shop().await;
    client.run("CREATE TABLE #t (id int)").await;
    let queries = [
        "SELECT * FROM dbo.stock",
        "SELECT id FROM stock",
        "SELECT id FROM shop.dbo.stock",
        "SELECT TOP (1) id FROM dbo.stock",
        "SELECT DISTINCT id FROM dbo.stock",
        "SELECT id FROM dbo.stock WHERE id IN (SELECT id FROM dbo.stock)",
        "SELECT a.id FROM dbo.stock AS a LEFT JOIN dbo.changes AS b ON a.id = b.status",
        "SELECT a.id FROM dbo.stock AS a JOIN dbo.stock AS b ON a.id = b.id",
        "SELECT id FROM dbo.stock UNION ALL SELECT id FROM dbo.stock",
        "SELECT MAX(id) AS most FROM dbo.stock",
        "SELECT name, COUNT(*) AS n FROM dbo.stock GROUP BY name",
        "SELECT id, GETDATE() AS now FROM dbo.stock",
        "SELECT id, id FROM dbo.stock",
        "SELECT id + 1 FROM dbo.stock",
        "SELECT id FROM #t",
        "SELECT name FROM sys.tables",
        "SELECT status FROM dbo.changes",
        "SELECT 1 AS one",
        "SELECT id, ROW_NUMBER() OVER (ORDER BY id) AS n FROM dbo.stock",
        "WITH c AS (SELECT id FROM dbo.stock) SELECT id FROM c",
        "UPDATE dbo.stock SET amount = 10",
    ];
    for query in queries {
        client.watch(query).await;
        assert_eq!(client.run(NOTE).await, ["subscribe statement invalid x<y"], "{query}");
        assert_eq!(client.run(ACTIVE).await, ["0"], "{query}");
    }
    client.watch("SET TRANSACTION ISOLATION LEVEL READ UNCOMMITTED; SELECT id FROM dbo.stock").await;
    assert_eq!(client.run(NOTE).await, ["subscribe statement isolation x<y"]);
}

#[tokio::test]
async fn queries_by_the_rules_are_watched_for_the_rows_they_look_for() {
    let (_server, mut client) = shop().await;
    let queries = [
        "DECLARE @least int = 10; SELECT id FROM dbo.stock AS s WHERE s.amount >= @least AND name LIKE 'n%'",
        "EXEC sp_executesql N'SELECT id FROM dbo.stock WHERE UPPER(name) = @name', N'@name varchar(9)', 'NAIL'",
    ];
    for query in queries {
        assert_eq!(client.watch(query).await, ["1"], "{query}");
        client.run("INSERT dbo.stock VALUES (2, 20, 'screw'); DELETE dbo.stock WHERE id = 2").await;
        assert_eq!(client.run(ACTIVE).await, ["1"], "{query}");
        client.run("UPDATE dbo.stock SET amount = 11").await;
        assert_eq!(client.run(NOTE).await, ["change data update x<y"], "{query}");
    }
    let grouped = "SELECT name, COUNT_BIG(*) AS n, SUM(amount) AS total FROM dbo.stock GROUP BY name";
    assert_eq!(client.watch(grouped).await, ["nail|1|11"]);
    assert_eq!(client.run(ACTIVE).await, ["1"]);
}

#[tokio::test]
async fn a_subscription_is_renewed_and_ends_with_its_time_or_when_it_is_killed() {
    let (server, mut client) = shop().await;
    let query = "SELECT id FROM dbo.stock";
    client.watch_for(60, query).await;
    client.watch_for(90, query).await;
    let row = "SELECT id, DB_NAME(database_id), sid, timeout, status FROM sys.dm_qn_subscriptions";
    assert_eq!(client.run(row).await, ["1|shop|0x01|90|0"]);
    server.clock.wait_for_sleepers(1).await;
    server.clock.advance(Duration::from_secs(90));
    while client.run(ACTIVE).await != ["0"] {
        tokio::task::yield_now().await;
    }
    assert_eq!(client.run(NOTE).await, ["change timeout none x<y"]);
    client.watch(query).await;
    assert_eq!(client.run("KILL QUERY NOTIFICATION SUBSCRIPTION 1").await, ["ERR 9206"]);
    assert!(client.run("KILL QUERY NOTIFICATION SUBSCRIPTION 2").await.is_empty());
    client.watch(query).await;
    assert!(client.run("KILL QUERY NOTIFICATION SUBSCRIPTION ALL").await.is_empty());
    client.run("DELETE dbo.stock").await;
    assert_eq!(client.run(NOTE).await, ["NULL"]);
}

#[tokio::test]
async fn subscribing_needs_a_right_and_changing_the_right_settings() {
    let (_server, mut client) = shop().await;
    client.run("CREATE USER reader WITHOUT LOGIN; GRANT SELECT ON dbo.stock TO reader").await;
    let query = "EXECUTE AS USER = 'reader'; SELECT id FROM dbo.stock";
    assert_eq!(client.watch(query).await, ["ERR 9205"]);
    client.run("REVERT; GRANT SUBSCRIBE QUERY NOTIFICATIONS TO reader").await;
    assert_eq!(client.watch(query).await, ["1"]);
    client.run("REVERT").await;
    let change = "DELETE dbo.stock; SELECT COUNT(*) FROM dbo.stock";
    assert_eq!(client.run("SET QUOTED_IDENTIFIER OFF").await.len(), 0);
    assert_eq!(client.run(change).await, ["ERR 1934", "1"]);
    client.run("SET QUOTED_IDENTIFIER ON").await;
    assert_eq!(client.run(change).await, ["0"]);
}
