//! Test fixture: databases on one emulator, each with a small shop that a test can break or leave healthy.

use std::time::Duration;

use ssbroker::client::Broker;
use ssbroker::client::inspect::Snapshot;
use ssbroker::diagnosis::{Diagnosis, Finding, Focus, Severity, judge};
use ssbroker_emulator::Emulator;

use crate::conformance::session::Session;
use crate::conformance::sql::Sql;
use crate::support::{Backend, Embedded, run_script};

/// A web service that sends orders, an orders service that replies, and a procedure that sends on new dialogs.
const OBJECTS: &str = "
CREATE MESSAGE TYPE [//new]; CREATE MESSAGE TYPE [//done];
CREATE CONTRACT [//order] ([//new] SENT BY INITIATOR, [//done] SENT BY TARGET);
CREATE QUEUE dbo.Web; CREATE QUEUE dbo.Orders;
CREATE SERVICE [//web] ON QUEUE dbo.Web; CREATE SERVICE [//orders] ON QUEUE dbo.Orders ([//order]);
GO
CREATE PROCEDURE dbo.ask @to nvarchar(256), @dialogs int = 1, @messages int = 1 AS
BEGIN
    DECLARE @h uniqueidentifier;
    WHILE @dialogs > 0
    BEGIN
        DECLARE @left int = @messages;
        BEGIN DIALOG @h FROM SERVICE [//web] TO SERVICE @to ON CONTRACT [//order] WITH ENCRYPTION = OFF;
        WHILE @left > 0 BEGIN SEND ON CONVERSATION @h MESSAGE TYPE [//new] ('x'); SET @left -= 1; END
        SET @dialogs -= 1;
    END
END
GO
CREATE PROCEDURE dbo.idle AS RETURN
GO
CREATE PROCEDURE dbo.work AS
BEGIN
    DECLARE @h uniqueidentifier;
    WHILE 1 = 1
    BEGIN
        SET @h = NULL;
        RECEIVE TOP (1) @h = conversation_handle FROM dbo.Orders;
        IF @h IS NULL RETURN;
        END CONVERSATION @h;
    END
END";

/// Another database of the same server, which takes orders too.
const FAR: &str = "
CREATE MESSAGE TYPE [//new]; CREATE MESSAGE TYPE [//done];
CREATE CONTRACT [//order] ([//new] SENT BY INITIATOR, [//done] SENT BY TARGET);
CREATE QUEUE dbo.Orders; CREATE SERVICE [//far] ON QUEUE dbo.Orders ([//order]);";

/// One emulator for many shops.
pub(super) struct Street {
    embedded: Embedded,
    master: Broker,
}

impl Street {
    pub(super) async fn open() -> Self {
        let embedded = Embedded::with_manual_clock().await;
        let master = Broker::connect(&embedded.emulator.connection_string("master")).await.unwrap();
        master.batch("CREATE DATABASE Far;").await.unwrap();
        let far = Broker::connect(&embedded.emulator.connection_string("Far")).await.unwrap();
        run_script(&far, FAR).await;
        Self { embedded, master }
    }

    /// Creates the database `Shop`, and runs a script in it.
    pub(super) async fn shop(&self, script: &str) -> Broker {
        self.master.batch("CREATE DATABASE Shop;").await.unwrap();
        let shop = self.connect("Shop").await;
        run_script(&shop, OBJECTS).await;
        run_script(&shop, script).await;
        shop
    }

    pub(super) async fn connect(&self, database: &str) -> Broker {
        Broker::connect(&self.embedded.emulator.connection_string(database)).await.unwrap()
    }

    /// A connection to `Shop` that keeps its transaction between batches, with its session id.
    pub(super) async fn session(&self) -> (Session, i32) {
        let session = Session::open(&self.embedded.emulator.connection_string("Shop"), None, "").await;
        let id = session.value("SELECT CAST(@@SPID AS int)", &[]).await;
        (session, id)
    }

    pub(super) fn emulator(&self) -> &Emulator {
        &self.embedded.emulator
    }

    pub(super) fn pass_seconds(&self, seconds: u64) {
        self.embedded.manual_clock().unwrap().advance(Duration::from_secs(seconds));
    }

    /// Runs a fix as an operator would: unchanged but for the password, in a new connection to master.
    pub(super) async fn paste(&self, finding: &Finding) {
        let batch = finding.cure.replace("<password>", "Password#1");
        self.connect("master").await.batch(&batch).await.unwrap_or_else(|error| panic!("{batch}: {error:?}"));
    }

    /// Fails if a fix that begins like T-SQL is not valid T-SQL as a whole.
    pub(super) async fn assert_fixes_parse(&self, findings: &[Finding]) {
        let is_sql = |it: &&Finding| {
            ["USE ", "ALTER ", "IF ", "KILL ", "/*"].iter().any(|start| it.cure.starts_with(start))
        };
        for finding in findings.iter().filter(is_sql) {
            let batch = format!("RETURN; {}", finding.cure);
            self.master.batch(&batch).await.unwrap_or_else(|error| panic!("{batch}: {error:?}"));
        }
    }

    /// The snapshot of a shop after this script has run and `minutes` have passed.
    pub(super) async fn snapshot(&self, script: &str, minutes: u64) -> Snapshot {
        let shop = self.shop(script).await;
        if minutes > 0 {
            self.pass_seconds(60 * minutes);
        }
        let snapshot = shop.snapshot(None).await.unwrap();
        drop(shop);
        self.master
            .batch("ALTER DATABASE Shop SET SINGLE_USER WITH ROLLBACK IMMEDIATE; DROP DATABASE Shop;")
            .await
            .unwrap();
        snapshot
    }
}

/// All findings for a snapshot.
pub(super) fn found(snapshot: &Snapshot) -> Diagnosis {
    judge(snapshot, &Focus::default())
}

/// The errors and warnings of a database.
pub(super) async fn problems(broker: &Broker) -> Vec<Finding> {
    let findings = found(&broker.snapshot(None).await.unwrap()).findings;
    findings.into_iter().filter(|finding| finding.severity != Severity::Info).collect()
}

pub(super) fn ids(findings: &[Finding]) -> Vec<&str> {
    findings.iter().map(|finding| finding.id).collect()
}

/// Waits until a query for `COUNT(*)` of these rows returns `count`.
pub(super) async fn until_count(broker: &Broker, rows: &str, count: i32) {
    crate::support::until_number(broker, &format!("SELECT COUNT(*) FROM {rows}"), |found| found == count)
        .await;
}
