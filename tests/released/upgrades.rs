//! An upgrade from any release ends with the objects of a new installation, and waits only briefly for a table.

use std::time::Duration;

use ssbroker::client::{ErrorKind, Table};
use ssbroker_emulator::{Fault, Trigger};
use tiberius::{Client, Config, EncryptionLevel};
use tokio::io::DuplexStream;
use tokio::time::{Instant, timeout};
use tokio_util::compat::{Compat, TokioAsyncWriteCompatExt};

use super::common::Release;
use super::common::database::{UPGRADE, assert_same, catalog, restore, restore_on_server};
use super::releases::{v0_1_0_b631b5d9, v0_1_1, v0_2_0, v0_5_0};
use super::v0_1_0_ab172c2::SCRIPTS as FIRST;
use crate::support::{InDatabase, run_script};

const LOCK_WAIT: Duration = Duration::from_secs(5);

/// Takes an exclusive lock on every table, until a rollback.
const LOCK_TABLES: &str = "DECLARE @sql nvarchar(max) = N'DECLARE @rows int;';
    SELECT @sql += CONCAT(N'SELECT @rows = COUNT(*) FROM ', QUOTENAME(SCHEMA_NAME(schema_id)), N'.', QUOTENAME(name),
        N' WITH (TABLOCKX);') FROM sys.tables;
    BEGIN TRANSACTION; EXEC (@sql);";

/// One session, which keeps its settings from batch to batch as that of sqlcmd does.
struct Session(Client<Compat<DuplexStream>>);

impl Session {
    async fn open(server: &InDatabase) -> Self {
        let emulator = &server.embedded.emulator;
        let mut config = Config::from_ado_string(&emulator.connection_string(server.name)).unwrap();
        config.encryption(EncryptionLevel::NotSupported);
        Self(Client::connect(config, emulator.connect().compat_write()).await.unwrap())
    }

    /// The error is the server's number.
    async fn run(&mut self, batch: &str) -> Result<(), Option<u32>> {
        let results = async { self.0.simple_query(batch).await?.into_results().await };
        results.await.map(drop).map_err(|error| error.code())
    }
}

/// Runs each batch while all tables are locked, and again without the locks if it has timed out. Returns those batches.
async fn run_beside_locks<'a>(server: &InDatabase, script: &'a str) -> Vec<&'a str> {
    let (mut session, mut blocker) = (Session::open(server).await, Session::open(server).await);
    let mut stopped = Vec::new();
    for batch in script.split("\nGO\n") {
        blocker.run(LOCK_TABLES).await.unwrap();
        // A batch can change two tables.
        let outcome = timeout(2 * LOCK_WAIT + Duration::from_secs(1), session.run(batch)).await;
        let outcome = outcome.unwrap_or_else(|_| panic!("this batch keeps waiting: {batch}"));
        blocker.run("ROLLBACK;").await.unwrap();
        if let Err(number) = outcome {
            assert_eq!(number, Some(1222), "{batch}");
            session.run(batch).await.unwrap();
            stopped.push(batch);
        }
    }
    session
        .run("IF @@LOCK_TIMEOUT <> -1 THROW 50000, N'The script has left a lock timeout.', 1;")
        .await
        .unwrap();
    stopped
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn no_step_of_an_upgrade_keeps_waiting_for_a_table() {
    let later = [v0_1_0_b631b5d9::RELEASE, v0_1_1::RELEASE, v0_2_0::RELEASE].map(Release::scripts);
    for scripts in [FIRST.map(str::to_owned).to_vec()].into_iter().chain(later) {
        let (stage, server) = restore_on_server(scripts).await;
        let script = stage.succeed(&["setup", "upgrade"]).await;
        let stopped = run_beside_locks(&server, &script).await;
        for change in ["ADD postponements", "DROP_EXISTING"] {
            assert!(stopped.iter().any(|batch| batch.contains(change)), "{change}");
        }
        assert_eq!(stage.succeed(&["setup", "upgrade"]).await, "");
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn no_step_of_an_upgrade_from_version_6_keeps_waiting_for_a_table() {
    let (stage, server) = restore_on_server(v0_5_0::RELEASE.scripts()).await;
    let script = stage.succeed(&["setup", "upgrade"]).await;
    let stopped = run_beside_locks(&server, &script).await;
    assert!(stopped.iter().any(|batch| batch.contains("ALTER TABLE")), "{stopped:?}");
    assert_eq!(stage.succeed(&["setup", "upgrade"]).await, "");
}

/// After an upgrade of the shared objects, `has_hidden_rows` is NULL until the pump has checked the watch.
#[tokio::test(start_paused = true)]
async fn the_script_of_an_unchecked_watch_does_not_keep_waiting_for_its_row() {
    let (stage, server) = restore_on_server(["CREATE TABLE dbo.Orders (id int NOT NULL PRIMARY KEY);"]).await;
    let script = stage.succeed(&["watch", "add", "dbo.Orders", "--capture", "trigger"]).await;
    run_script(&stage.broker, &script).await;
    let batch = script.split("\nGO\n").find(|batch| batch.contains("N'Orders', @is_forced = 1")).unwrap();

    let (mut session, mut blocker) = (Session::open(&server).await, Session::open(&server).await);
    blocker
        .run("BEGIN TRANSACTION; UPDATE ssbroker_internal.watches SET has_hidden_rows = NULL;")
        .await
        .unwrap();
    let outcome = timeout(LOCK_WAIT + Duration::from_secs(1), session.run(batch)).await;
    assert_eq!(outcome, Ok(Err(Some(1222))));

    blocker.run("ROLLBACK;").await.unwrap();
    session.run(batch).await.unwrap();
    session
        .run("IF @@LOCK_TIMEOUT <> -1 THROW 50000, N'The script has left a lock timeout.', 1;")
        .await
        .unwrap();
}

#[tokio::test(start_paused = true)]
async fn no_script_keeps_waiting_to_create_an_index() {
    let (stage, server) = restore_on_server(FIRST).await;
    let indexes = "sys.indexes WHERE name LIKE N'ix[_]%' AND type = 2 AND name <> N'ix_work_items_group'";
    let count = stage.count(indexes).await;
    stage
        .sql(&format!(
            "DECLARE @sql nvarchar(max) = N'';
             SELECT @sql += CONCAT(N'DROP INDEX ', name, N' ON ssbroker.', OBJECT_NAME(object_id), N';') FROM {indexes};
             EXEC (@sql);"
        ))
        .await;
    let script = stage.succeed(&["setup", "print", "tables"]).await;
    let stopped = run_beside_locks(&server, &script).await.concat();
    assert!(count > 5 && stopped.matches("CREATE INDEX").count() >= count, "{stopped}");
}

#[tokio::test(start_paused = true)]
async fn ensure_tables_changes_nothing_beside_an_open_transaction_and_says_why() {
    for scripts in [FIRST.map(str::to_owned).to_vec(), v0_1_0_b631b5d9::RELEASE.scripts()] {
        let (stage, server) = restore_on_server(scripts).await;
        let (before, mut blocker) = (catalog(&stage).await, Session::open(&server).await);
        blocker.run("BEGIN TRANSACTION; SELECT * FROM ssbroker.work_items WITH (TABLOCKX);").await.unwrap();
        let start = Instant::now();
        let error = stage.broker.ensure_tables(&[Table::WorkItems]).await.unwrap_err();
        assert_eq!((error.kind(), start.elapsed().as_secs()), (ErrorKind::Transient, LOCK_WAIT.as_secs()));
        let text = error.to_string();
        assert!(text.contains("sql/11-work-items.sql") && text.contains("an open transaction"), "{text}");
        let setting = stage.broker.execute("SELECT @@LOCK_TIMEOUT", &[]).await.unwrap();
        assert_eq!(setting.first_row().unwrap().get::<i32>(0).unwrap(), -1);
        blocker.run("ROLLBACK;").await.unwrap();
        assert_same(&catalog(&stage).await, &before);

        stage.broker.ensure_tables(&[Table::WorkItems]).await.unwrap().into_result().unwrap();
        assert!(!stage.succeed(&["setup", "upgrade"]).await.contains("[work_items] ("));
        assert_eq!(stage.count("sys.columns WHERE name = N'postponements'").await, 1);
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn an_upgrade_that_has_timed_out_says_why_and_continues_at_that_step() {
    let (stage, server) = restore_on_server(v0_2_0::RELEASE.scripts()).await;
    for step in ["TRIGGER [ssbroker].[delayed_messages_wake_pump]", "ADD postponements", "DROP_EXISTING"] {
        let faults = server.embedded.emulator.faults();
        faults.plan(Trigger::request().containing(step), Fault::error(1222));
        let error = stage.fail(&UPGRADE).await;
        assert!(error.contains("an open transaction") && error.contains("try again"), "{error}");
        assert!(stage.succeed(&["setup", "upgrade"]).await.contains(step), "{step}");
    }
    stage.succeed(&UPGRADE).await;
    assert_eq!(stage.succeed(&["setup", "upgrade"]).await, "");
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn the_watches_of_each_release_change_their_capture_mode_in_place() {
    for release in [v0_1_0_b631b5d9::RELEASE, v0_1_1::RELEASE, v0_2_0::RELEASE] {
        let stage = restore(release.scripts()).await;
        stage.succeed(&["watch", "remove", "Orders"]).await;
        stage.succeed(&UPGRADE).await;
        assert_eq!(stage.finding("watch-stale").await, None);
        let queues = "sys.service_queues WHERE schema_id = SCHEMA_ID(N'ssbroker_watch')";
        let before = stage.count(queues).await;
        for (table, mode) in [("dbo.Prices", "trigger"), ("dbo.Orders", "tracking")] {
            stage
                .succeed(&["watch", "add", table, "--capture", mode, "--where=", "--changed=", "--yes"])
                .await;
        }
        assert!(stage.receive("ssbroker_watch.Prices", 1).await[0].starts_with(r#"{"op":"t""#));
        assert_eq!((stage.count(queues).await, stage.finding("watch-stale").await), (before, None));
    }
}
