//! What an installation or a repair leaves alone, and what it does for a login with few permissions.

use std::fs;
use std::path::Path;
use std::time::Duration;

use ssbroker::client::{Broker, Table};
use ssbroker::diagnosis::{Focus, judge};
use tempfile::TempDir;

use super::stage::{Stage, send};
use crate::support::run_script;

const UPGRADE: [&str; 3] = ["setup", "upgrade", "--yes"];

impl Stage {
    /// Runs `activator init` in a folder, and returns its script.
    pub(super) async fn script_of_init(&self, folder: &Path, name: &str, options: &[&str]) -> String {
        let start =
            ["activator", "init", name, "--url", "http://127.0.0.1:8080/", "--dir", folder.to_str().unwrap()];
        self.succeed(&[&start[..], options].concat()).await;
        let prefix = if options.contains(&"--add") { format!("{name}-") } else { String::new() };
        fs::read_to_string(folder.join(prefix + "setup.sql")).unwrap()
    }
}

#[tokio::test(start_paused = true)]
async fn a_repair_keeps_rows_permissions_and_changed_policies() {
    let stage = Stage::start().await;
    stage
        .sql(
            "CREATE USER shop WITHOUT LOGIN; GRANT EXECUTE ON ssbroker.wake_pump TO shop;
             DENY EXECUTE ON ssbroker.schedule TO ssbroker_sender;
             DROP SECURITY POLICY ssbroker.retries_by_queue;
             EXEC (N'CREATE SECURITY POLICY ssbroker.retries_by_queue
                ADD FILTER PREDICATE ssbroker.is_own_queue(queue_name) ON ssbroker.retries WITH (STATE = OFF)');
             DROP SECURITY POLICY ssbroker.work_items_by_queue; DROP PROCEDURE ssbroker.change_lease, ssbroker.finish_job;",
        )
        .await;
    stage.sql("CREATE SECURITY POLICY dbo.mine ADD FILTER PREDICATE ssbroker.is_own_queue(queue_name) ON ssbroker.work_items;").await;
    assert_eq!(stage.succeed(&["setup", "upgrade"]).await, "");

    stage
        .sql(&format!("DROP PROCEDURE ssbroker_internal.send_rows; {}", send("kept", ", @key = N'k'")))
        .await;
    tokio::time::sleep(Duration::from_secs(20)).await;
    assert!(!stage.broker.verify_tables(&[Table::SendProcedure]).await.unwrap().is_complete());
    let repaired = stage.broker.ensure_tables(&[Table::SendProcedure]).await.unwrap();
    assert_eq!(repaired.created(), ["procedure ssbroker_internal.send_rows"]);
    assert_eq!(stage.receive("dbo.Inbox", 1).await, ["kept"]);
    for kept in [
        "sys.database_permissions WHERE class = 1 AND grantee_principal_id = USER_ID(N'shop')",
        "sys.database_permissions WHERE state = 'D'",
        "sys.security_policies WHERE is_enabled = 0",
        "sys.security_predicates WHERE target_object_id = OBJECT_ID(N'ssbroker.work_items')",
    ] {
        assert_eq!(stage.count(kept).await, 1, "{kept}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_repair_that_has_stopped_before_the_permissions_goes_on() {
    let stage = Stage::start().await;
    stage.sql("DROP PROCEDURE ssbroker.wake_pump, ssbroker.pump_state;").await;
    run_script(&stage.broker, include_str!("../../sql/15-pump.sql")).await;
    stage.succeed(&UPGRADE).await;
    let granted =
        "sys.database_permissions WHERE class = 1 AND OBJECT_NAME(major_id) IN (N'wake_pump', N'pump_state')";
    assert_eq!(stage.count(granted).await, 2);
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn an_upgrade_restores_the_procedure_of_a_watch() {
    for mode in ["trigger", "tracking"] {
        let stage = Stage::start().await;
        stage.sql("CREATE TABLE dbo.Orders (id int PRIMARY KEY);").await;
        stage.succeed(&["watch", "add", "dbo.Orders", "--capture", mode, "--yes"]).await;
        stage.sql("DROP PROCEDURE ssbroker_internal.[read:Orders]; INSERT INTO dbo.Orders VALUES (1);").await;
        assert!(stage.succeed(&UPGRADE).await.contains("watch Orders"), "{mode}");
        assert!(stage.receive("ssbroker_watch.Orders", 1).await[0].contains(r#""op":"c""#), "{mode}");
        assert_eq!(stage.succeed(&["setup", "upgrade"]).await, "");
    }
}

#[tokio::test(start_paused = true)]
async fn a_later_version_stays_as_it_is() {
    let stage = Stage::empty_on_any_server().await;
    let script = stage.succeed(&["setup", "print", "tables"]).await;
    run_script(&stage.broker, &script.replace("schema version 0", "schema version 9")).await;
    stage.sql("DROP PROCEDURE ssbroker_internal.send_rows;").await;
    assert_eq!(stage.broker.install().await.unwrap().to_string(), "everything is as declared");
    assert_eq!(stage.finding("objects-incomplete").await, None);
    run_script(&stage.broker, include_str!("../../sql/18-roles.sql")).await;
    let ours = "sys.sql_modules WHERE definition LIKE N'%schema version 0%' OR OBJECT_NAME(object_id) = N'send_rows'";
    assert_eq!(stage.count(ours).await, 0);
}

#[tokio::test(start_paused = true)]
async fn a_hidden_object_is_unknown_unless_the_program_has_named_its_table() {
    let stage = Stage::start().await;
    let program = Broker::connect(&stage.login("shop").await).await.unwrap();
    stage.sql("ALTER ROLE ssbroker_sender ADD MEMBER shop;").await;
    let named = program.ensure_tables(&[Table::SendProcedure]).await.unwrap();
    assert_eq!(named.to_string(), "everything is as declared");
    assert!(program.ensure_tables(&[Table::Runs]).await.is_err());

    for more in [
        "PRINT 1;",
        "GRANT VIEW DEFINITION TO shop; DENY VIEW DEFINITION ON ssbroker.runs TO ssbroker_sender;",
    ] {
        stage.sql(more).await;
        let all = program.install().await.unwrap();
        assert!(
            all.is_complete() && matches!(all.warnings(), [only] if only.contains("cannot see")),
            "{all}"
        );
        let findings = judge(&program.snapshot(None).await.unwrap(), &Focus::default()).findings;
        assert!(findings.iter().all(|it| !it.id.starts_with("objects-")), "{findings:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_script_that_needs_db_owner_creates_nothing_for_another_user() {
    let stage = Stage::empty_on_any_server().await;
    let connection = stage.login("deploy").await;
    stage.sql("ALTER ROLE db_ddladmin ADD MEMBER deploy; GRANT ALTER ANY USER, CREATE ROLE TO deploy;").await;
    let everything = "(SELECT 1 FROM sys.objects UNION ALL SELECT 1 FROM sys.schemas
        UNION ALL SELECT 1 FROM sys.database_principals) AS everything (one)";
    let before = stage.count(everything).await;

    let folder = TempDir::new().unwrap();
    let grants = "setup print grants --from a --from-queue a --from-user a --to b --to-queue b --to-user b";
    let mut scripts = vec![
        stage.succeed(&["setup", "print", "tables"]).await,
        stage.succeed(&Vec::from_iter(grants.split(' '))).await,
        stage.script_of_init(folder.path(), "mail", &[]).await,
        stage.script_of_init(folder.path(), "mail", &["--force", "--minimal"]).await,
    ];
    for file in [
        "07-sending",
        "12-job-control",
        "15-pump",
        "16-send",
        "17-schedules",
        "17-watches",
        "18-roles",
        "99-teardown",
    ] {
        scripts.push(fs::read_to_string(format!("{}/sql/{file}.sql", env!("CARGO_MANIFEST_DIR"))).unwrap());
    }
    for script in scripts {
        let as_in_ssms = format!(":on error ignore\n{script}");
        let output = stage.run_with(&["setup", "run", "--connection", &connection, "-"], &as_in_ssms).await;
        assert!(String::from_utf8_lossy(&output.stderr).contains("as a member of db_owner"), "{script:.100}");
        assert_eq!(stage.count(everything).await, before, "{script:.100}");
    }

    let program = Broker::connect(&connection).await.unwrap();
    assert!(program.install().await.unwrap_err().to_string().contains("db_owner"));
    assert!(program.ensure_tables(&[Table::DeadLetters, Table::Sending]).await.is_err());
    assert_eq!(stage.count(everything).await, before);
}

#[tokio::test(start_paused = true)]
async fn an_added_application_is_as_minimal_as_the_first() {
    let stage = Stage::empty_on_any_server().await;
    let has_pump = async |folder: &Path, name: &str| {
        stage.script_of_init(folder, name, &["--add", "--jobs"]).await.contains("CREATE USER [ssbroker_pump]")
    };
    let [full, moved, older] = [(); 3].map(|()| TempDir::new().unwrap());
    stage.script_of_init(full.path(), "mail", &[]).await;
    assert!(has_pump(full.path(), "bills").await);

    stage.script_of_init(moved.path(), "mail", &["--minimal"]).await;
    fs::remove_file(moved.path().join("setup.sql")).unwrap();
    assert!(!has_pump(moved.path(), "bills").await);

    // Earlier versions did not write the first line.
    stage.script_of_init(older.path(), "mail", &["--minimal"]).await;
    let path = older.path().join("activator.toml");
    fs::write(&path, fs::read_to_string(&path).unwrap().split_once('\n').unwrap().1).unwrap();
    assert!(!has_pump(older.path(), "bills").await);
}

#[tokio::test(start_paused = true)]
async fn held_messages_survive_large_ids_and_the_loss_of_their_lanes() {
    let stage = Stage::start().await;
    stage.sql("DBCC CHECKIDENT ('ssbroker_internal.held_lanes', RESEED, 3000000000);").await;
    for is_lost in [false, true] {
        stage
            .sql(&format!("ALTER QUEUE dbo.Inbox WITH STATUS = OFF; {}", send("held", ", @key = N'k'")))
            .await;
        stage.has(1, "ssbroker_internal.outgoing WITH (NOLOCK) WHERE hold_id > 2147483647").await;
        if is_lost {
            stage.sql("DROP TABLE ssbroker_internal.held_lanes;").await;
            stage.succeed(&UPGRADE).await;
        }
        stage.sql("ALTER QUEUE dbo.Inbox WITH STATUS = ON;").await;
        assert_eq!(stage.receive("dbo.Inbox", 1).await, ["held"]);
    }
}
