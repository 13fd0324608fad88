//! Triggers of tables: what they see, in which order they run, and what becomes of errors and transactions in
//! them.

use super::support::{Client, Server};

/// A server with a table `job`, a table `log_t` and the given modules.
async fn with(modules: &[&str]) -> Client {
    let mut client = Server::start().client();
    let tables = "CREATE TABLE job (id int, n int); CREATE TABLE log_t (msg varchar(50))";
    client.run(&format!("CREATE DATABASE d; USE d; {tables}")).await;
    for module in modules {
        assert_eq!(client.run(module).await, [""; 0], "{module}");
    }
    client
}

#[tokio::test]
async fn a_trigger_sees_the_rows_and_columns_of_the_change_and_its_count() {
    let trigger = "CREATE TRIGGER t ON job AFTER INSERT, UPDATE, DELETE AS
        SELECT @@ROWCOUNT, (SELECT COUNT(*) FROM inserted), (SELECT COUNT(*) FROM deleted), COLUMNS_UPDATED(),
               CASE WHEN UPDATE(n) THEN 'n' ELSE '-' END, TRIGGER_NESTLEVEL(), OBJECT_NAME(@@PROCID)";
    let mut client = with(&[trigger]).await;
    assert_eq!(client.run("INSERT job VALUES (1, 1), (2, 2)").await, ["2|2|0|0x03|n|1|t"]);
    assert_eq!(client.run("UPDATE job SET id = id + 1 WHERE id = 2").await, ["1|1|1|0x01|-|1|t"]);
    assert_eq!(client.run("UPDATE job SET n = 0 WHERE id = 42").await, ["0|0|0|0x02|n|1|t"]);
    assert_eq!(client.run("DELETE job; SELECT @@ROWCOUNT").await, ["2|0|2|0x|-|1|t", "2"]);
}

#[tokio::test]
async fn an_error_in_a_trigger_takes_batch_and_transaction_with_it() {
    let mut client = with(&["CREATE TRIGGER t ON job AFTER INSERT AS SELECT 1 / 0"]).await;
    assert_eq!(client.run("INSERT job VALUES (1, 1) SELECT 'on'").await, ["ERR 8134"]);
    let answers =
        client.run("BEGIN TRAN INSERT log_t VALUES ('x') INSERT job VALUES (1, 1) SELECT 'on'").await;
    assert_eq!(answers, ["BEGUN", "ERR 8134", "ROLLED BACK"]);
    let left = "SELECT @@TRANCOUNT, (SELECT COUNT(*) FROM job), (SELECT COUNT(*) FROM log_t)";
    assert_eq!(client.run(left).await, ["0|0|0"]);
    let caught = "BEGIN TRY INSERT job VALUES (1, 1) END TRY
        BEGIN CATCH SELECT ERROR_NUMBER(), ERROR_PROCEDURE(), @@TRANCOUNT, XACT_STATE() END CATCH";
    assert_eq!(client.run(caught).await, ["8134|t|0|0"]);
    let doomed = format!("BEGIN TRAN; {caught}; ROLLBACK");
    assert_eq!(client.run(&doomed).await, ["BEGUN", "8134|t|1|-1", "ROLLED BACK"]);
}

#[tokio::test]
async fn a_caught_error_does_not_save_the_transaction_3616() {
    let trigger =
        "CREATE TRIGGER t ON job AFTER INSERT AS BEGIN TRY SELECT 1 / 0 END TRY BEGIN CATCH END CATCH";
    let mut client = with(&[trigger]).await;
    assert_eq!(client.run("INSERT job VALUES (1, 1) SELECT 'on'").await, ["ERR 3616"]);
    assert_eq!(client.run("SELECT COUNT(*), @@TRANCOUNT FROM job").await, ["0|0"]);
}

#[tokio::test]
async fn a_trigger_that_ends_the_transaction_ends_the_batch_3609() {
    let trigger = "CREATE TRIGGER t ON job AFTER INSERT AS
        ROLLBACK; INSERT log_t SELECT CONCAT('rows ', COUNT(*)) FROM inserted";
    let mut client = with(&[trigger]).await;
    assert_eq!(client.run("INSERT job VALUES (1, 1) SELECT 'on'").await, ["ERR 3609"]);
    assert_eq!(client.run("SELECT msg, (SELECT COUNT(*) FROM job) FROM log_t").await, ["rows 0|0"]);
    client.run("ALTER TRIGGER t ON job AFTER INSERT AS COMMIT").await;
    assert_eq!(client.run("INSERT job VALUES (1, 1) SELECT 'on'").await, ["ERR 3609"]);
    assert_eq!(client.run("SELECT COUNT(*) FROM job").await, ["1"]);
}

#[tokio::test]
async fn raiserror_is_told_and_the_change_stays() {
    let mut client = with(&["CREATE TRIGGER t ON job AFTER INSERT AS RAISERROR('careful', 16, 1)"]).await;
    assert_eq!(client.run("INSERT job VALUES (1, 1) SELECT COUNT(*) FROM job").await, ["ERR 50000", "1"]);
}

#[tokio::test]
async fn a_trigger_instead_of_an_insert_does_it_or_leaves_it() {
    let trigger = "CREATE TRIGGER t ON item INSTEAD OF INSERT AS INSERT item (name) SELECT UPPER(name) FROM inserted WHERE id = 0";
    let mut client =
        with(&["CREATE TABLE item (id int IDENTITY (10, 1), name varchar(9), n int DEFAULT 7)"]).await;
    assert_eq!(client.run(trigger).await, [""; 0]);
    client.run("INSERT item (name) VALUES ('a'), ('b')").await;
    assert_eq!(client.run("SELECT id, name, n FROM item ORDER BY id").await, ["10|A|7", "11|B|7"]);
    client.run("CREATE TRIGGER kept ON item INSTEAD OF DELETE AS SET NOCOUNT ON").await;
    assert_eq!(client.run("DELETE item SELECT @@ROWCOUNT, COUNT(*) FROM item").await, ["2|2"]);
}

#[tokio::test]
async fn a_trigger_does_not_fire_itself_unless_the_database_says_so() {
    let trigger =
        "CREATE TRIGGER t ON job AFTER UPDATE AS IF TRIGGER_NESTLEVEL() < 4 UPDATE job SET n = n + 10";
    let mut client = Server::start().client();
    client.run("CREATE DATABASE d; USE d; CREATE TABLE job (id int, n int); INSERT job VALUES (1, 0)").await;
    client.run(trigger).await;
    assert_eq!(client.run("UPDATE job SET n = 1 SELECT n FROM job").await, ["11"]);
    client.run("ALTER DATABASE d SET RECURSIVE_TRIGGERS ON").await;
    assert_eq!(client.run("UPDATE job SET n = 1 SELECT n FROM job").await, ["31"]);
}

#[tokio::test]
async fn triggers_that_fire_each_other_end_at_level_32() {
    let mut client = with(&[
        "CREATE TRIGGER a ON job AFTER INSERT AS INSERT log_t SELECT 'x' FROM inserted",
        "CREATE TRIGGER b ON log_t AFTER INSERT AS INSERT job SELECT 1, 1 FROM inserted",
    ])
    .await;
    assert_eq!(client.run("INSERT job VALUES (1, 1) SELECT 'on'").await, ["ERR 217"]);
    assert_eq!(client.run("SELECT COUNT(*), @@TRANCOUNT FROM job").await, ["0|0"]);
}

#[tokio::test]
async fn a_trigger_sends_in_the_transaction_of_its_statement() {
    let trigger = "CREATE TRIGGER tell ON job AFTER INSERT AS
        DECLARE @h uniqueidentifier, @body nvarchar(10) = (SELECT MAX(id) FROM inserted);
        BEGIN DIALOG @h FROM SERVICE box TO SERVICE 'box' WITH ENCRYPTION = OFF;
        SEND ON CONVERSATION @h (@body)";
    let mut client = with(&["CREATE QUEUE q CREATE SERVICE box ON QUEUE q ([DEFAULT])", trigger]).await;
    client.run("BEGIN TRAN INSERT job VALUES (6, 1) ROLLBACK").await;
    assert_eq!(client.run("INSERT job VALUES (7, 1)").await, [""; 0]);
    assert_eq!(client.run("RECEIVE CAST(message_body AS nvarchar(10)) FROM q").await, ["7"]);
    assert_eq!(client.run("SELECT COUNT(*) FROM q").await, ["0"]);
}

#[tokio::test]
async fn a_statement_that_is_not_supported_is_told_when_the_trigger_is_made() {
    let mut client = Server::start().client();
    client.run("CREATE TABLE job (id int)").await;
    let told = client.run("CREATE TRIGGER t ON job AFTER INSERT AS BACKUP DATABASE d TO DISK = 'x'").await;
    assert!(told[0].starts_with("INFO 40510 line 1"), "{told:?}");
    assert_eq!(client.run("INSERT job VALUES (1); SELECT 'on'").await, ["ERR 40510"]);
    assert_eq!(client.run("SELECT COUNT(*) FROM job").await, ["0"]);
}

#[tokio::test]
async fn a_list_of_drop_leaves_out_what_is_missing() {
    let mut client = with(&[
        "CREATE TRIGGER a ON job AFTER INSERT AS RETURN",
        "CREATE TRIGGER b ON job AFTER INSERT AS RETURN",
    ])
    .await;
    assert_eq!(client.run("DROP TRIGGER a, nothing, b").await, ["ERR 3701"]);
    assert_eq!(client.run("SELECT COUNT(*) FROM sys.triggers").await, ["0"]);
}

#[tokio::test]
async fn the_tables_of_a_trigger_are_only_read_and_only_there() {
    let mut client = Server::start().client();
    client.run("CREATE TABLE job (id int)").await;
    assert_eq!(client.run("SELECT * FROM inserted").await, ["ERR 208"]);
    client.run("CREATE PROC p AS SELECT * FROM inserted").await;
    client.run("CREATE TRIGGER t ON job AFTER INSERT AS EXEC p").await;
    assert_eq!(client.run("INSERT job VALUES (1)").await, ["ERR 208"]);
    client.run("ALTER TRIGGER t ON job AFTER INSERT AS DELETE inserted").await;
    assert_eq!(client.run("INSERT job VALUES (1)").await, ["ERR 286"]);
}

/// Measured by others on SQL Server 2025 (the public project RyanLamansky/sql-server-simulator).
#[tokio::test]
async fn a_cascade_fires_no_trigger_if_the_output_of_its_statement_goes_to_the_client() {
    let tables = "CREATE TABLE parent (id int PRIMARY KEY); INSERT parent VALUES (1), (2), (3), (4);
        CREATE TABLE child (id int REFERENCES parent ON DELETE CASCADE ON UPDATE CASCADE);
        INSERT child SELECT id FROM parent";
    let trigger = "CREATE TRIGGER t ON child AFTER UPDATE, DELETE AS INSERT log_t SELECT id FROM deleted";
    let mut client = with(&[tables, trigger]).await;

    assert_eq!(client.run("DELETE parent OUTPUT deleted.id WHERE id = 1").await, ["1"]);
    assert_eq!(client.run("UPDATE parent SET id = 20 OUTPUT deleted.id WHERE id = 2").await, ["2"]);
    let merge =
        "MERGE parent USING (VALUES (3)) AS s (n) ON id = n WHEN MATCHED THEN DELETE OUTPUT deleted.id;";
    assert_eq!(client.run(merge).await, ["3"]);
    client.run("DECLARE @ids TABLE (id int); DELETE parent OUTPUT deleted.id INTO @ids WHERE id = 4").await;

    assert_eq!(client.run("SELECT id FROM child; SELECT msg FROM log_t").await, ["20", "4"]);
}
