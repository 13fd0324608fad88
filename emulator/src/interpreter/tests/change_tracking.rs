//! Change tracking: what CHANGETABLE reports for each change, and how tracking is enabled and disabled.

use std::time::Duration;

use super::support::{Client, Server};

const CHANGES: &str = "SELECT id, SYS_CHANGE_OPERATION, SYS_CHANGE_VERSION, SYS_CHANGE_CREATION_VERSION
    FROM CHANGETABLE(CHANGES job, 0) AS c";

/// A server whose database `d` has a tracked table `job`.
async fn tracked() -> (Server, Client) {
    let server = Server::start();
    let mut client = server.client();
    client.run("CREATE DATABASE d; USE d").await;
    let set_up = "ALTER DATABASE d SET CHANGE_TRACKING = ON;
        CREATE TABLE job (id int PRIMARY KEY, a int, b int);
        ALTER TABLE job ENABLE CHANGE_TRACKING WITH (TRACK_COLUMNS_UPDATED = ON)";
    assert_eq!(client.run(set_up).await, [""; 0]);
    (server, client)
}

#[tokio::test]
async fn a_transaction_has_one_version_and_what_it_rolls_back_none() {
    let (_server, mut client) = tracked().await;
    let batch =
        "BEGIN TRAN; INSERT job VALUES (1, 0, 0), (2, 0, 0); SAVE TRAN s; INSERT job VALUES (3, 0, 0);
        ROLLBACK TRAN s; UPDATE job SET a = 1 WHERE id = 2; COMMIT;
        BEGIN TRAN; DELETE job; ROLLBACK; UPDATE job SET a = 1 WHERE id = 42;
        DELETE job WHERE id = 1; SELECT CHANGE_TRACKING_CURRENT_VERSION()";
    let answers = client.run(batch).await;
    assert_eq!(answers.last().map(String::as_str), Some("2"), "{answers:?}");
    assert_eq!(client.run(CHANGES).await, ["1|D|2|1", "2|I|1|1"]);
}

#[tokio::test]
async fn merge_triggers_and_moved_keys_are_noted() {
    let (_server, mut client) = tracked().await;
    client.run("INSERT job VALUES (1, 0, 0), (2, 0, 0), (3, 0, 0)").await;
    let merge =
        "MERGE job AS t USING (VALUES (1), (9)) AS s (id) ON t.id = s.id WHEN MATCHED THEN UPDATE SET a = 5
        WHEN NOT MATCHED THEN INSERT (id) VALUES (s.id) WHEN NOT MATCHED BY SOURCE AND t.id = 3 THEN DELETE;";
    assert_eq!(client.run(merge).await, [""; 0]);
    let since = "SELECT id, SYS_CHANGE_OPERATION, SYS_CHANGE_VERSION FROM CHANGETABLE(CHANGES job, ";
    assert_eq!(client.run(&format!("{since}1) AS c")).await, ["1|U|2", "3|D|2", "9|I|2"]);
    client.run("UPDATE job SET id = id + 1 WHERE id < 3").await;
    assert_eq!(client.run(&format!("{since}2) c")).await, ["1|D|3", "2|U|3", "3|I|3"]);
    client.run("CREATE TRIGGER t ON job AFTER DELETE AS UPDATE job SET b = 7 WHERE id = 9").await;
    client.run("DELETE job WHERE id = 2").await;
    assert_eq!(client.run(&format!("{since}3) c")).await, ["2|D|4", "9|U|4"]);
}

#[tokio::test]
async fn columns_and_context_of_changes_are_told() {
    let (_server, mut client) = tracked().await;
    client.run("INSERT job VALUES (1, 0, 0), (2, 0, 0)").await;
    let changes = "WITH CHANGE_TRACKING_CONTEXT (0xAB) UPDATE job SET b = b WHERE id = 1;
        DECLARE @c varbinary(128) = 0x01;
        WITH CHANGE_TRACKING_CONTEXT (@c), one AS (SELECT * FROM job WHERE id = 2)
        UPDATE one SET a = 1, b = 1";
    assert_eq!(client.run(changes).await, [""; 0]);
    let told = "SELECT id, SYS_CHANGE_COLUMNS, SYS_CHANGE_CONTEXT,
            CHANGE_TRACKING_IS_COLUMN_IN_MASK(2, SYS_CHANGE_COLUMNS),
            CHANGE_TRACKING_IS_COLUMN_IN_MASK(COLUMNPROPERTY(OBJECT_ID('job'), 'b', 'ColumnId'),
                SYS_CHANGE_COLUMNS)
        FROM CHANGETABLE(CHANGES job, 1) AS c";
    assert_eq!(client.run(told).await, ["1|0x0000000003000000|0xAB|0|1", "2|NULL|0x01|1|1"]);
    let row = "SELECT v.* FROM job CROSS APPLY CHANGETABLE(VERSION job, (id), (job.id)) AS v";
    assert_eq!(client.run(row).await, ["2|0xAB|1", "3|0x01|2"]);
    assert_eq!(client.run("SELECT CHANGE_TRACKING_IS_COLUMN_IN_MASK(1, 0x00)").await, ["ERR 22101"]);
    let long = "DECLARE @c varbinary(129); WITH CHANGE_TRACKING_CONTEXT (@c) DELETE job";
    assert_eq!(client.run(long).await, ["ERR 22109"]);
}

#[tokio::test]
async fn truncation_and_retention_move_the_oldest_valid_version() {
    let (server, mut client) = tracked().await;
    let valid = "SELECT CHANGE_TRACKING_MIN_VALID_VERSION(OBJECT_ID('job')), (SELECT COUNT(*) FROM
        CHANGETABLE(CHANGES job, NULL) AS c)";
    client.run("INSERT job VALUES (1, 0, 0); INSERT job VALUES (2, 0, 0)").await;
    assert_eq!(client.run(valid).await, ["0|2"]);
    client.run("BEGIN TRAN; TRUNCATE TABLE job; ROLLBACK").await;
    assert_eq!(client.run(valid).await, ["0|2"]);
    client.run("TRUNCATE TABLE job").await;
    assert_eq!(client.run(valid).await, ["2|0"]);
    client.run("INSERT job VALUES (3, 0, 0)").await;
    server.clock.advance(Duration::from_secs(3 * 24 * 3600));
    client
        .run("ALTER DATABASE d SET CHANGE_TRACKING (AUTO_CLEANUP = OFF); INSERT job VALUES (4, 0, 0)")
        .await;
    assert_eq!(client.run(valid).await, ["2|2"]);
    client.run("ALTER DATABASE d SET CHANGE_TRACKING (AUTO_CLEANUP = ON); INSERT job VALUES (5, 0, 0)").await;
    assert_eq!(client.run(valid).await, ["3|2"]);
}

#[tokio::test]
async fn what_cannot_be_switched_or_asked_is_refused_with_its_number() {
    let (_server, mut client) = tracked().await;
    client.run("CREATE TABLE loose (id int PRIMARY KEY)").await;
    for (batch, errors) in [
        ("ALTER DATABASE d SET CHANGE_TRACKING = ON", vec!["ERR 5088", "ERR 5069"]),
        ("ALTER DATABASE d SET CHANGE_TRACKING = OFF", vec!["ERR 22115", "ERR 5069"]),
        ("ALTER DATABASE master SET CHANGE_TRACKING = ON", vec!["ERR 5090", "ERR 5069"]),
        ("ALTER DATABASE d SET CHANGE_TRACKING (CHANGE_RETENTION = 2 WEEKS)", vec!["ERR 155"]),
        ("ALTER DATABASE d SET CHANGE_TRACKING (CHANGE_RETENTION = 0 DAYS)", vec!["ERR 5092"]),
        ("ALTER DATABASE d SET TRUSTWORTHY ON, CHANGE_TRACKING = OFF", vec!["ERR 22114"]),
        ("SELECT 1; SELECT * FROM CHANGETABLE(CHANGES loose, 0) AS c", vec!["ERR 22105"]),
        ("SELECT * FROM CHANGETABLE(CHANGES job, 0)", vec!["ERR 22104"]),
        ("SELECT * FROM CHANGETABLE(CHANGES sys.tables, 0) AS c", vec!["ERR 22107"]),
        ("SELECT * FROM CHANGETABLE(CHANGES job, 1 + 1) AS c", vec!["ERR 102"]),
        ("SELECT * FROM CHANGETABLE(CHANGES nothing, 0) AS c", vec!["ERR 208"]),
        ("SELECT * FROM CHANGETABLE(VERSION job, (a), (1)) AS c", vec!["ERR 22111"]),
        ("SELECT * FROM CHANGETABLE(VERSION job, (id), (1, 2)) AS c", vec!["ERR 22103"]),
    ] {
        assert_eq!(client.run(batch).await, errors, "{batch}");
    }
    let key = "DECLARE @s nvarchar(300) = (SELECT 'ALTER TABLE job DROP CONSTRAINT ' + name FROM sys.indexes
        WHERE object_id = OBJECT_ID('job')); EXEC (@s)";
    assert_eq!(client.run(key).await, ["ERR 3735", "ERR 3727"]);
    assert_eq!(client.run("BEGIN TRAN; ALTER TABLE job DISABLE CHANGE_TRACKING; ROLLBACK").await.len(), 2);
    let views = "SELECT d.retention_period, d.retention_period_units_desc, t.is_track_columns_updated_on
        FROM sys.change_tracking_databases AS d CROSS JOIN sys.change_tracking_tables AS t";
    assert_eq!(client.run(views).await, ["2|DAYS|1"]);
    let off = "ALTER TABLE job DISABLE CHANGE_TRACKING; ALTER DATABASE d SET CHANGE_TRACKING = OFF;
        SELECT CHANGE_TRACKING_CURRENT_VERSION(), CHANGE_TRACKING_MIN_VALID_VERSION(OBJECT_ID('job'))";
    assert_eq!(client.run(off).await, ["NULL|NULL"]);
}

#[tokio::test]
async fn changes_are_for_those_who_may_see_them() {
    let (_server, mut client) = tracked().await;
    client.run("CREATE USER reader WITHOUT LOGIN; GRANT SELECT ON job TO reader").await;
    let read = "EXECUTE AS USER = 'reader'; SELECT COUNT(*) FROM CHANGETABLE(CHANGES job, 0) AS c; ";
    assert_eq!(client.run(read).await, ["ERR 229"]);
    client.run("REVERT").await;
    client.run("GRANT VIEW CHANGE TRACKING ON job TO reader").await;
    assert_eq!(client.run(read).await, ["0"]);
}

/// A trigger signals through Service Broker that there are changes, and a procedure reads them.
#[tokio::test]
async fn a_procedure_reads_the_changes_that_a_trigger_has_told_of() {
    let server = Server::start();
    let mut client = server.client();
    let script = include_str!("change_tracking.sql");
    let mut answers = Vec::new();
    for batch in script.split("\nGO\n") {
        answers.extend(client.run(batch).await);
    }
    let order = |id: i32, lines: &str| {
        format!(
            "<sales xmlns:xsi=\"http://www.w3.org/2001/XMLSchema-instance\"><order><operation>I</operation>\
             <order_id>{id}</order_id>{lines}</order></sales>"
        )
    };
    let line = "<line xmlns:xsi=\"http://www.w3.org/2001/XMLSchema-instance\"><operation>I</operation>\
                <line_id>10</line_id><note xsi:nil=\"true\"/></line>";
    answers
        .retain(|answer| !["BEGUN", "COMMITTED", "DATABASE", "INFO"].iter().any(|it| answer.starts_with(it)));
    let wanted = [order(1, line), order(2, ""), "2|0".to_owned()];
    assert_eq!(answers, wanted);
}

#[tokio::test]
async fn the_key_of_a_change_has_the_collation_of_its_column() {
    let (_server, mut client) = tracked().await;
    let set_up = "CREATE TABLE link (code varchar(8) COLLATE Latin1_General_CS_AS PRIMARY KEY);
        ALTER TABLE link ENABLE CHANGE_TRACKING; INSERT link VALUES ('aB'), ('Ab')";
    assert_eq!(client.run(set_up).await, [""; 0]);
    let joined = "SELECT COUNT(*) FROM CHANGETABLE(CHANGES link, 0) AS c JOIN link AS l ON l.code = c.code";
    assert_eq!(client.run(joined).await, ["2"]);
}
