//! Remote procedure calls by name: outputs, return status and errors. The expected results were captured from a server.

use super::support::{Client, Server, line};
use crate::output::Event;
use crate::request::{CallParameter, ProcedureName};
use crate::value::{SqlType, Value};

const TOTAL: &str =
    "CREATE PROCEDURE total @a int, @b int = 5, @c int OUTPUT AS BEGIN SET @c = @a + @b; RETURN 3 END";

/// Returns a call's output, including its return status.
async fn call(client: &mut Client, name: &str, parameters: Vec<CallParameter>) -> Vec<String> {
    let events = client.call(ProcedureName::Name(name.to_owned()), parameters).await;
    let told = |event: &Event| match event {
        Event::ReturnStatus(status) => Some(format!("STATUS {status}")),
        event => line(event),
    };
    events.iter().filter_map(told).collect()
}

fn int(name: &str, value: i32) -> CallParameter {
    typed(name, SqlType::Int, Value::Int(value), false)
}

fn output(name: &str, ty: SqlType) -> CallParameter {
    typed(name, ty, Value::Null, true)
}

fn typed(name: &str, ty: SqlType, value: Value, output: bool) -> CallParameter {
    CallParameter { name: name.to_owned(), output, default: false, ty, value }
}

#[tokio::test]
async fn outputs_come_in_the_type_the_caller_declares() {
    let mut client = Server::start().client();
    client.run(TOTAL).await;
    let events = client
        .call(ProcedureName::Name("total".to_owned()), vec![int("a", 1), output("c", SqlType::nvarchar(10))])
        .await;
    let text = Event::OutputParameter {
        ordinal: 1,
        name: "c".to_owned(),
        ty: SqlType::nvarchar(10),
        value: Value::nvarchar("6"),
    };
    assert!(events.contains(&text), "{events:?}");
    client.run("CREATE PROCEDURE large @o int OUTPUT AS SET @o = 300").await;
    assert_eq!(call(&mut client, "large", vec![output("o", SqlType::TinyInt)]).await, ["ERR 8114"]);
}

#[tokio::test]
async fn arguments_may_come_by_position_after_named_ones() {
    let mut client = Server::start().client();
    client.run(TOTAL).await;
    let parameters = vec![int("a", 1), int("", 2), output("c", SqlType::Int)];
    assert_eq!(call(&mut client, "dbo.total", parameters).await, ["STATUS 3", "OUTPUT c=3"]);
}

#[tokio::test]
async fn without_return_the_worst_error_makes_the_status() {
    let mut client = Server::start().client();
    client.run("CREATE TABLE t (id int PRIMARY KEY)").await;
    client.run("CREATE PROCEDURE warns AS RAISERROR('x', 16, 1)").await;
    client.run("CREATE PROCEDURE doubles AS INSERT t VALUES (1), (1)").await;
    assert_eq!(call(&mut client, "warns", vec![]).await, ["ERR 50000", "STATUS -6"]);
    assert_eq!(call(&mut client, "doubles", vec![]).await, ["ERR 2627", "STATUS -4"]);
    let text = "DECLARE @r int; EXEC @r = warns; SELECT @r";
    assert_eq!(client.run(text).await, ["ERR 50000", "STATUS -6", "-6"]);
}

#[tokio::test]
async fn a_procedure_that_an_error_ends_gives_nothing_back() {
    let mut client = Server::start().client();
    client.run("CREATE PROCEDURE p @o int OUTPUT AS SET @o = 1; SELECT * FROM nowhere; SET @o = 2").await;
    assert_eq!(call(&mut client, "p", vec![output("o", SqlType::Int)]).await, ["ERR 208"]);
}

#[tokio::test]
async fn a_refused_sp_executesql_answers_the_number_and_leaves_its_outputs() {
    let mut client = Server::start().client();
    let text = |text: &str| typed("", SqlType::nvarchar(100), Value::nvarchar(text), false);
    let own = || typed("x", SqlType::Int, Value::Int(3), true);
    let declared = || text("@x int OUTPUT, @y int");
    let unbound = vec![text("SET @x = @y"), declared(), own()];
    assert_eq!(call(&mut client, "sp_executesql", unbound).await, ["ERR 8178", "STATUS 1", "OUTPUT x=3"]);
    let narrow = typed("", SqlType::varchar(100), Value::varchar("SET @x = 1"), false);
    let narrow = vec![narrow, declared(), own()];
    assert_eq!(call(&mut client, "sp_executesql", narrow).await, ["ERR 214", "STATUS 214", "OUTPUT x=3"]);
    let missing = vec![text("SET @x = 1; SELECT * FROM nowhere"), text("@x int OUTPUT"), own()];
    assert_eq!(call(&mut client, "sp_executesql", missing).await, ["ERR 208", "STATUS 208", "OUTPUT x=3"]);
}

#[tokio::test]
async fn the_call_escape_of_odbc_runs_a_procedure_and_is_kept_by_its_handle() {
    let mut client = Server::start().client();
    client.run("CREATE PROCEDURE twice @n int AS SELECT @n * 2").await;
    let escape = typed("", SqlType::nvarchar(100), Value::nvarchar("{CALL dbo.twice(?)}"), false);
    let parameters = vec![output("", SqlType::Int), escape, int("", 21)];
    let events = client.call(ProcedureName::Number(14), parameters).await;
    assert_eq!(events.iter().filter_map(line).collect::<Vec<_>>(), ["42", "OUTPUT =1"]);
    assert_eq!(call(&mut client, "sp_execute", vec![int("", 1), int("", 4)]).await, ["8", "STATUS 0"]);
}

#[tokio::test]
async fn the_session_context_is_kept_until_the_session_is_reset() {
    let mut client = Server::start().client();
    let set = "EXEC sp_set_session_context N'k', N'v'; EXEC sp_set_session_context @key = N'n', @value = 5, @read_only = 1";
    client.run(set).await;
    assert_eq!(client.run("SELECT SESSION_CONTEXT(N'k'), SESSION_CONTEXT(N'n')").await, ["v|5"]);
    assert_eq!(client.run("EXEC sp_set_session_context N'n', 6").await, ["ERR 15664"]);
    client.run("EXEC sp_reset_connection").await;
    assert_eq!(client.run("SELECT SESSION_CONTEXT(N'n')").await, ["NULL"]);
}

#[tokio::test]
async fn an_application_lock_of_no_transaction_is_no_error() {
    let text = "DECLARE @r int; EXEC @r = sp_getapplock 'job', 'Exclusive'; SELECT @r";
    assert_eq!(
        super::support::run(text).await,
        [
            "INFO 15626 a lock owned by the transaction was asked for, and no transaction is active",
            "STATUS -999",
            "-999"
        ]
    );
    assert_eq!(
        super::support::run("SELECT APPLOCK_MODE('public', 'job', 'Transaction')").await,
        ["ERR 3918"]
    );
}
