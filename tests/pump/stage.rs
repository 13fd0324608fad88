//! A database with everything that `setup print tables` creates, and two services.

use std::process::{Output, Stdio};
use std::sync::Arc;
use std::time::Duration;

use ssbroker::client::{Broker, Row};
use ssbroker::diagnosis::{Focus, judge};
use tokio::io::AsyncWriteExt;
use tokio::time::Instant;

use crate::support::{
    AnyServer, Backend, Embedded, InDatabase, eventually, in_real_time, run_script, without_server,
};

const OBJECTS: &str = "CREATE QUEUE dbo.Replies; CREATE SERVICE [web] ON QUEUE dbo.Replies;
    CREATE QUEUE dbo.Inbox; CREATE SERVICE [orders] ON QUEUE dbo.Inbox ([DEFAULT]);";

/// In minutes. A reader has this long to reply on a separate dialog.
pub(crate) const DAY: u32 = 24 * 60;

pub(crate) struct Stage {
    pub(crate) backend: Arc<dyn Backend>,
    pub(crate) broker: Broker,
}

impl Stage {
    /// On the emulator.
    pub(crate) async fn start() -> Self {
        Self::on(InDatabase::create(Embedded::start().await, "Shop").await).await
    }

    /// On the server that `SSBROKER_TEST_SERVER` names, or else on the emulator.
    pub(crate) async fn on_any_server() -> Self {
        Self::on(Arc::new(AnyServer::start("Shop").await)).await
    }

    pub(crate) async fn empty_on_any_server() -> Self {
        Self::empty(Arc::new(AnyServer::start("Shop").await)).await
    }

    pub(crate) async fn on(backend: Arc<dyn Backend>) -> Self {
        let stage = Self::empty(backend).await;
        stage.sql(OBJECTS).await;
        stage.install().await;
        stage.record("dbo.Inbox").await;
        stage
    }

    /// Makes the services of a queue shared, as the start of a worker does.
    pub(crate) async fn record(&self, queue: &str) {
        self.sql(&format!("EXEC ssbroker_internal.record_reader N'{}';", queue.replace('\'', "''"))).await;
    }

    pub(crate) async fn empty(backend: Arc<dyn Backend>) -> Self {
        Self { broker: Broker::connect(&backend.connection_string()).await.unwrap(), backend }
    }

    pub(crate) async fn install(&self) {
        run_script(&self.broker, &self.succeed(&["setup", "print", "tables"]).await).await;
    }

    /// Runs a batch. A fault may have cut the pooled connections, so those errors are retried.
    pub(crate) async fn sql(&self, sql: &str) -> Vec<Row> {
        for _ in 0..20 {
            match self.broker.batch(sql).await {
                Ok(results) => return results.into_rows(),
                Err(error) if error.is_connection_lost() => {}
                Err(error) => panic!("{sql}: {error:?}"),
            }
        }
        panic!("{sql}: no connection works")
    }

    /// Runs `ALTER DATABASE .. SET` and disconnects all other sessions.
    pub(crate) async fn set(&mut self, option: &str) {
        self.sql(&format!("ALTER DATABASE CURRENT SET {option} WITH ROLLBACK IMMEDIATE;")).await;
        self.broker = Broker::connect(&self.backend.connection_string()).await.unwrap();
    }

    pub(crate) async fn count(&self, rows: &str) -> usize {
        self.sql(&format!("SELECT COUNT(*) FROM {rows};")).await[0].get::<i32>(0).unwrap() as usize
    }

    /// Waits until there are exactly this many rows.
    pub(crate) async fn has(&self, count: usize, rows: &str) {
        eventually(|| async {
            let found = self.count(rows).await;
            (found == count).then_some(()).ok_or_else(|| format!("{rows} has {found} rows, not {count}"))
        })
        .await;
    }

    /// Moves the manual clock, and then keeps moving it by seconds until there are exactly this many rows.
    pub(crate) async fn advance_until(&self, seconds: u64, count: usize, rows: &str) {
        let clock = self.backend.manual_clock().unwrap();
        clock.advance(Duration::from_secs(seconds));
        let deadline = Instant::now() + Duration::from_secs(120);
        while self.count(rows).await != count {
            assert!(Instant::now() < deadline, "{rows} never has {count} rows");
            clock.advance(Duration::from_secs(1));
            tokio::time::sleep(Duration::from_millis(25)).await;
        }
    }

    /// Lets time pass for the pump's dialogs, and waits for its next sweep. That is cheaper than running the pump so long.
    pub(crate) async fn pass_minutes(&self, minutes: u32) {
        for (table, columns) in [
            ("dialogs", "used quiet_since"),
            ("separate_dialogs", "begun check_at quiet_since"),
            ("close_attempts", "retry_at"),
            ("unread_errors", "check_at"),
        ] {
            let moved = Vec::from_iter(
                columns.split(' ').map(|it| format!("{it} = DATEADD(minute, -{minutes}, {it})")),
            );
            self.sql(&format!("UPDATE ssbroker_internal.{table} SET {};", moved.join(", "))).await;
        }
        tokio::time::sleep(Duration::from_secs(12)).await;
    }

    /// Receives the texts of the next messages of the application, waiting for at least `count`. Like the command `receive`,
    /// it records the queue of a watch.
    pub(crate) async fn receive(&self, queue: &str, count: usize) -> Vec<String> {
        if queue.contains("ssbroker_watch") {
            self.record(queue).await;
        }
        let sql = format!(
            "WAITFOR (RECEIVE message_type_name, CAST(message_body AS nvarchar(max)) FROM {queue}), TIMEOUT 60000;"
        );
        let mut texts = Vec::new();
        while texts.len() < count {
            let rows = self.sql(&sql).await;
            assert!(!rows.is_empty(), "{queue} had only {} of {count} messages: {texts:?}", texts.len());
            let ours = rows.iter().filter(|row| !row.get::<String>(0).unwrap().starts_with("http://"));
            texts.extend(ours.map(|row| row.get::<Option<String>>(1).unwrap().unwrap_or_default()));
        }
        texts
    }

    pub(crate) async fn run_with(&self, arguments: &[&str], input: &str) -> Output {
        let mut command = without_server(arguments);
        command.env("SSBROKER_CONNECTION", self.backend.connection_string()).kill_on_drop(true);
        let mut child =
            command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        in_real_time(async {
            child.stdin.take().unwrap().write_all(input.as_bytes()).await.unwrap();
            child.wait_with_output().await.unwrap()
        })
        .await
    }

    /// Runs the program and returns its standard output.
    pub(crate) async fn succeed(&self, arguments: &[&str]) -> String {
        let output = self.run_with(arguments, "").await;
        assert!(output.status.success(), "{arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8(output.stdout).unwrap()
    }

    /// Runs the program and returns its error.
    pub(crate) async fn fail(&self, arguments: &[&str]) -> String {
        let output = self.run_with(arguments, "").await;
        assert!(!output.status.success(), "{arguments:?}: {}", String::from_utf8_lossy(&output.stdout));
        String::from_utf8(output.stderr).unwrap()
    }

    /// The first finding of `doctor` with this id.
    pub(crate) async fn finding(&self, id: &str) -> Option<serde_json::Value> {
        let diagnosis = judge(&self.broker.snapshot(None).await.unwrap(), &Focus::default());
        diagnosis.findings.iter().find(|it| it.id == id).map(|it| serde_json::to_value(it).unwrap())
    }

    /// The ids of all findings of `doctor`.
    pub(crate) async fn finding_ids(&self) -> Vec<String> {
        let diagnosis = judge(&self.broker.snapshot(None).await.unwrap(), &Focus::default());
        diagnosis.findings.iter().map(|it| it.id.to_string()).collect()
    }

    /// What activated procedures have written to the server's error log in this database.
    pub(crate) async fn error_log(&self) -> Vec<String> {
        let read =
            "DECLARE @name nvarchar(200) = DB_NAME() + N'.'; EXEC sp_readerrorlog 0, 1, @name, N'activated';";
        self.sql(read).await.iter().map(|row| row.get("Text").unwrap()).collect()
    }

    /// The lines of [`error_log`](Self::error_log) that report more than the removal of an exempt Error message.
    pub(crate) async fn logged_problems(&self) -> Vec<String> {
        let mut lines = self.error_log().await;
        lines.retain(|line| !line.contains("says: Removed the Error message"));
        lines
    }

    /// Keeps a transaction with these statements open until [`OpenTransaction::finish`].
    pub(crate) async fn hold(&self, statements: &str) -> OpenTransaction {
        self.sql(
            "IF OBJECT_ID(N'dbo.Gate') IS NULL CREATE TABLE dbo.Gate (state int); DELETE FROM dbo.Gate;",
        )
        .await;
        let broker = Broker::connect(&self.backend.connection_string()).await.unwrap();
        let script = format!(
            "BEGIN TRANSACTION; {statements}; INSERT INTO dbo.Gate VALUES (0);
             WHILE NOT EXISTS (SELECT 1 FROM dbo.Gate WITH (NOLOCK) WHERE state > 0) WAITFOR DELAY '00:00:00.02';
             IF EXISTS (SELECT 1 FROM dbo.Gate WITH (NOLOCK) WHERE state = 1) COMMIT; ELSE ROLLBACK;"
        );
        let task = tokio::spawn(async move { broker.batch(&script).await.map(drop).unwrap() });
        self.has(1, "dbo.Gate WITH (NOLOCK)").await;
        OpenTransaction { task }
    }
}

pub(crate) struct OpenTransaction {
    task: tokio::task::JoinHandle<()>,
}

impl OpenTransaction {
    pub(crate) async fn finish(self, stage: &Stage, commit: bool) {
        stage.sql(&format!("INSERT INTO dbo.Gate VALUES ({});", if commit { 1 } else { 2 })).await;
        self.task.await.unwrap();
    }
}

/// A call of `ssbroker.send` from `web` to `orders`.
pub(crate) fn send(text: &str, more: &str) -> String {
    format!("EXEC ssbroker.send @from = N'web', @to = N'orders', @text = N'{text}'{more};")
}

/// A generator of repeatable random numbers.
pub(crate) struct Random(fastrand::Rng);

impl Random {
    pub(crate) fn new(seed: u64) -> Self {
        Self(fastrand::Rng::with_seed(seed))
    }

    pub(crate) fn below(&mut self, limit: usize) -> usize {
        self.0.usize(..limit)
    }
}
