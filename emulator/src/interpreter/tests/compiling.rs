//! Batches that are rejected before they run, for unsupported constructs or compile errors. The expected results were
//! measured on SQL Server 2025.

use super::support::{Client, Server, line, parameter, run};
use crate::output::Event;
use crate::request::ProcedureName;
use crate::value::Value;

const TABLE: &str = "CREATE TABLE job (id int)";

/// A session on a server that has the table `job`.
async fn client() -> Client {
    let mut client = Server::start().client();
    assert!(client.run(TABLE).await.is_empty());
    client
}

/// Returns a batch's output and the number of rows in `job` afterwards.
async fn leaves(batch: &str) -> (Vec<String>, String) {
    let mut client = client().await;
    let answers = client.run(batch).await;
    let rows = client.run("SELECT COUNT(*) FROM job").await.concat();
    (answers, rows)
}

async fn assert_refused(batch: &str, errors: &[&str]) {
    let (answers, rows) = leaves(batch).await;
    let errors: Vec<String> = errors.iter().map(|error| format!("ERR {error}")).collect();
    assert_eq!((answers, rows.as_str()), (errors, "0"), "{batch}");
}

#[tokio::test]
async fn an_unsupported_construct_refuses_the_whole_batch() {
    let constructs = [
        "CREATE ASYMMETRIC KEY k WITH ALGORITHM = RSA_2048",
        "IF 1 = 0 BACKUP DATABASE master TO DISK = 'NUL'",
        "WHILE 1 = 0 SELECT id, STATS_DATE(id, 1) FROM job",
        "SELECT COUNT(*) OVER w FROM job WINDOW w AS (PARTITION BY id)",
        "SELECT STATS_DATE(1, 1)",
        "SELECT STATS_DATE(x, 1) FROM not_there",
        "UPDATE not_there SET a = 1 WHERE STATS_DATE(a, 1) IS NULL",
        "CREATE TABLE other (id int); SELECT STATS_DATE(id, 1) FROM other",
        "DECLARE c CURSOR KEYSET FOR SELECT id FROM job",
        "SET FMTONLY ON",
        "SET LANGUAGE German",
        "BEGIN DISTRIBUTED TRANSACTION",
        "CREATE TABLE other (id int, twice AS STATS_DATE(id, 1))",
        "EXEC ('SELECT 1') AS USER = 'dbo'",
    ];
    for construct in constructs {
        assert_refused(&format!("INSERT job VALUES (1);\n{construct}"), &["40510"]).await;
    }
}

#[tokio::test]
async fn the_refusal_names_construct_and_line_and_keeps_the_open_transaction() {
    let mut client = client().await;
    client.run("BEGIN TRAN; INSERT job VALUES (1)").await;
    let events = client.events("PRINT 'a'\n\nIF 1 = 0\n  DBCC CHECKDB").await;
    let Some(Event::Error(error)) = events.first() else { panic!("{events:?}") };
    assert_eq!((error.number, error.line), (40510, 4));
    assert!(error.message.contains("DBCC"), "{}", error.message);
    assert_eq!(client.run("SELECT @@TRANCOUNT, COUNT(*) FROM job").await, ["1|1"]);
}

#[tokio::test]
async fn an_unsupported_construct_in_dynamic_text_ends_the_request_and_no_try_catches_it() {
    let texts = ["EXEC ('SELECT 1; DBCC CHECKDB')", "EXEC sp_executesql N'SELECT 1; DBCC CHECKDB'"];
    for text in texts {
        let batch = format!(
            "BEGIN TRAN; INSERT job VALUES (1);
            WHILE 1 = 1 BEGIN BEGIN TRY {text} END TRY BEGIN CATCH PRINT 'caught' END CATCH END"
        );
        let (answers, rows) = leaves(&batch).await;
        assert_eq!(
            (answers, rows.as_str()),
            (vec!["BEGUN".into(), "ERR 40510".into(), "ROLLED BACK".into()], "0")
        );
    }
}

#[tokio::test]
async fn a_client_that_calls_sp_executesql_or_sp_prepare_is_refused_before_anything_runs() {
    let mut client = client().await;
    client.run("BEGIN TRAN").await;
    let text = "INSERT job VALUES (1); DBCC CHECKDB";
    let parameters = vec![parameter("", Value::nvarchar(text), false)];
    let events = client.call(ProcedureName::Name("sp_executesql".to_owned()), parameters).await;
    assert_eq!(events.iter().filter_map(line).collect::<Vec<_>>(), ["ERR 40510", "STATUS 40510"]);
    let parameters = vec![
        parameter("", Value::Null, true),
        parameter("", Value::Null, false),
        parameter("", Value::nvarchar(text), false),
    ];
    let events = client.call(ProcedureName::Name("sp_prepare".to_owned()), parameters).await;
    let answers: Vec<_> = events.iter().filter_map(line).collect();
    assert_eq!(answers, ["ERR 40510", "STATUS 40510", "OUTPUT =NULL"]);
    assert_eq!(client.run("SELECT @@TRANCOUNT, COUNT(*) FROM job").await, ["1|0"]);
}

#[tokio::test]
async fn a_procedure_with_an_unsupported_construct_is_made_with_a_warning() {
    let mut client = client().await;
    let text =
        "CREATE PROCEDURE p @deep int AS\nINSERT job VALUES (1)\nIF @deep = 1\n  DBCC CHECKDB\nSELECT 'end'";
    let events = client.events(text).await;
    let notices: Vec<_> = events
        .iter()
        .filter_map(|event| match event {
            Event::Info(notice) => Some((notice.number, notice.line, notice.message.clone())),
            Event::Error(error) => panic!("{error}"),
            _ => None,
        })
        .collect();
    let [(40510, 4, message)] = notices.as_slice() else { panic!("{notices:?}") };
    assert!(message.contains("DBCC") && message.contains("line 4"), "{message}");
    assert_eq!(client.run("EXEC p 0").await, ["end"]);
    let guarded = "BEGIN TRAN; WHILE 1 = 1 BEGIN TRY EXEC p 1 END TRY BEGIN CATCH PRINT 'caught' END CATCH";
    assert_eq!(client.run(guarded).await, ["BEGUN", "ERR 40510", "ROLLED BACK"]);
    assert_eq!(client.run("SELECT COUNT(*), @@TRANCOUNT FROM job").await, ["1|0"]);
}

#[tokio::test]
async fn mistakes_with_names_and_numbers_of_columns_refuse_the_whole_batch() {
    let mistakes = [
        ("SELECT prio FROM job", "207"),
        ("IF 1 = 0 UPDATE job SET id = 2 WHERE prio = 1", "207"),
        ("DELETE job OUTPUT inserted.id", "4104"),
        ("SELECT id FROM job ORDER BY 2", "108"),
        ("SELECT id FROM job a, job b", "209"),
        ("SELECT id, COUNT(*) FROM job", "8120"),
        ("INSERT job VALUES (2, 3)", "213"),
        ("INSERT job (id) VALUES (2, 3)", "110"),
        ("INSERT job (id) SELECT 1, 2", "121"),
        ("SELECT @handle", "137"),
        ("IF 1 = 0 BREAK", "135"),
        ("IF 1 = 0 RETURN 3", "178"),
        ("IF 1 = 0 BEGIN; THROW; END", "10704"),
        ("CREATE TABLE #m (id int); DROP TABLE #m; CREATE TABLE #m (id int)", "2714"),
        ("DECLARE @x xml = '<a/>', @n int; SET @n = @x", "206"),
    ];
    for (mistake, number) in mistakes {
        assert_refused(&format!("INSERT job VALUES (1);\n{mistake}"), &[number]).await;
    }
}

#[tokio::test]
async fn every_statement_has_an_error_of_its_own() {
    assert_refused(
        "SELECT prio FROM job; INSERT job VALUES (1); SELECT owner_name FROM job",
        &["207", "207"],
    )
    .await;
}

#[tokio::test]
async fn tables_that_are_not_there_yet_are_looked_at_when_their_statements_run() {
    assert_eq!(run("IF 1 = 0 SELECT x FROM not_there; SELECT 'ok'").await, ["ok"]);
    let text = "PRINT 'before'; CREATE TABLE t (id int); SELECT prio FROM t; PRINT 'after'";
    assert_eq!(run(text).await, ["INFO 0 before", "ERR 207"]);
    assert_eq!(run("CREATE TABLE t (id int); INSERT t VALUES (nothing)").await, ["ERR 207"]);
}

#[tokio::test]
async fn a_changed_table_is_compiled_against_anew_and_as_it_was_before_the_batch() {
    let mut client = client().await;
    assert!(client.run("SELECT prio FROM job").await == ["ERR 207"]);
    assert_eq!(client.run("ALTER TABLE job ADD prio int; SELECT prio FROM job").await, ["ERR 207"]);
    assert!(client.run("ALTER TABLE job ADD prio int").await.is_empty());
    assert!(client.run("SELECT prio FROM job").await.is_empty());
    assert!(client.run("ALTER TABLE job DROP COLUMN prio").await.is_empty());
    assert_eq!(client.run("SELECT prio FROM job").await, ["ERR 207"]);
}

#[tokio::test]
async fn a_text_that_does_not_compile_costs_the_statement_that_runs_it() {
    let mut client = client().await;
    let text = "EXEC ('PRINT ''inner''; SELECT prio FROM job'); PRINT 'two'";
    assert_eq!(client.run(text).await, ["ERR 207", "INFO 0 two"]);
    let caught =
        "BEGIN TRY EXEC ('SELECT prio FROM job') END TRY BEGIN CATCH SELECT ERROR_NUMBER() END CATCH";
    assert_eq!(client.run(caught).await, ["207"]);
}

#[tokio::test]
async fn procedures_are_compiled_when_they_are_made_and_when_they_are_called() {
    let mut client = client().await;
    let wrong =
        "CREATE PROCEDURE p AS SELECT * FROM not_there; SELECT prio FROM job; SELECT owner_name FROM job";
    assert_eq!(client.run(wrong).await, ["ERR 207", "ERR 207"]);
    assert_eq!(client.run("SELECT OBJECT_ID('p')").await, ["NULL"]);
    assert!(
        client
            .run("CREATE PROCEDURE p @n int OUTPUT AS SET @n = 5; SELECT x FROM later; RETURN 7")
            .await
            .is_empty()
    );
    client.run("CREATE TABLE later (id int)").await;
    let call = "DECLARE @rc int = 1, @n int = 2; EXEC @rc = p @n OUTPUT; SELECT @rc, @n";
    assert_eq!(client.run(call).await, ["ERR 207", "1|2"]);
}
