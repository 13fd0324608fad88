//! `setup upgrade` and the library bring an old or a damaged database to the state of a new installation.

use ssbroker::client::{Broker, Table};

use super::common::database::{UPGRADE, assert_same, catalog, restore};
use super::releases::{self, v0_3_0};
use super::v0_1_0_ab172c2::SCRIPTS as FIRST;
use crate::pump::stage::{Stage, send};
use crate::support::{Embedded, InDatabase, Log, TABLES_WITHOUT_PUMP, run_script};

#[derive(Clone, Copy, Debug)]
enum Installer {
    Command,
    Library,
}

impl Installer {
    const BOTH: [Self; 2] = [Self::Command, Self::Library];

    /// Returns its warnings and remarks.
    async fn run(self, stage: &Stage) -> String {
        match self {
            Self::Command => {
                let output = stage.run_with(&UPGRADE, "").await;
                assert!(output.status.success(), "{output:?}");
                String::from_utf8(output.stderr).unwrap()
            }
            Self::Library => {
                let verification = stage.broker.install().await.unwrap();
                assert!(verification.is_complete(), "{verification}");
                verification.to_string()
            }
        }
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "slow"]
async fn every_release_ends_like_a_new_installation_and_has_lost_no_table() {
    let fresh = catalog(&Stage::start().await).await;
    for release in releases::ALL.iter().filter(|release| release.schema > 0) {
        for installer in Installer::BOTH {
            let stage = restore([release.tables()]).await;
            assert_eq!(stage.finding("objects-incomplete").await, None);
            let said = installer.run(&stage).await;
            assert!(!said.contains("lost"), "{installer:?}: {said}");
            assert_same(&catalog(&stage).await, &fresh);
        }
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn the_library_installs_what_the_printed_script_does() {
    let fresh = catalog(&Stage::start().await).await;
    for scripts in [&[][..], &FIRST] {
        let stage = restore(scripts).await;
        Installer::Library.run(&stage).await;
        assert_same(&catalog(&stage).await, &fresh);
        assert_eq!(stage.succeed(&["setup", "upgrade"]).await, "");
        assert_eq!(Installer::Library.run(&stage).await, "everything is as declared");
    }
}

#[tokio::test(start_paused = true)]
async fn an_upgrade_of_the_first_release_adds_no_feature() {
    let stage = restore(FIRST).await;
    let fresh = Stage::empty(InDatabase::create(Embedded::start().await, "Shop").await).await;
    Installer::Command.run(&stage).await;
    fresh.broker.ensure_tables(&TABLES_WITHOUT_PUMP).await.unwrap().into_result().unwrap();
    assert_same(&catalog(&stage).await, &catalog(&fresh).await);
}

#[tokio::test(start_paused = true)]
async fn only_an_old_database_has_pool_dialogs_and_keeps_its_rows_until_the_teardown() {
    let tables = "SELECT name FROM sys.tables WHERE name = N'pool_dialogs';";
    assert!(Stage::start().await.sql(tables).await.is_empty());

    let row = "INSERT INTO ssbroker.pool_dialogs (pool_name, route, place, from_service_name, to_service_name, contract_name)
        VALUES (N'web', 1, 0, N'from', N'to', N'contract');";
    let stage = restore(FIRST).await;
    stage.sql(row).await;
    for installer in Installer::BOTH {
        installer.run(&stage).await;
        assert_eq!(stage.sql("SELECT place FROM ssbroker.pool_dialogs;").await.len(), 1, "{installer:?}");
    }

    run_script(&stage.broker, include_str!("../../sql/99-teardown.sql")).await;
    assert!(stage.sql(tables).await.is_empty());
}

/// Drops each of ssbroker's objects that meets the condition, one at a time, and has each installer repair that.
async fn assert_each_comes_back(condition: &str, at_least: usize) {
    let stage = Stage::start().await;
    let fresh = catalog(&stage).await;
    let objects = format!(
        "SELECT CASE type WHEN 'U' THEN N'table' WHEN 'P' THEN N'procedure' WHEN 'V' THEN N'view' WHEN 'TR' THEN N'trigger'
            ELSE N'function' END, SCHEMA_NAME(schema_id), name
         FROM sys.objects WHERE SCHEMA_NAME(schema_id) LIKE N'ssbroker%' AND type IN ('U', 'P', 'V', 'TR', 'FN', 'IF', 'TF') AND {condition};"
    );
    let objects = stage.sql(&objects).await;
    assert!(objects.len() >= at_least, "{}", objects.len());

    for row in objects {
        let [kind, schema, name] = [0, 1, 2].map(|at| row.get::<String>(at).unwrap());
        let object = format!("{kind} {schema}.{name}");
        let policies = format!(
            "SELECT DISTINCT OBJECT_NAME(object_id) FROM sys.security_predicates
             WHERE target_object_id = OBJECT_ID(N'{schema}.{name}') OR CHARINDEX(N'[{name}](', predicate_definition) > 0;"
        );
        for installer in Installer::BOTH {
            for policy in stage.sql(&policies).await {
                stage
                    .sql(&format!("DROP SECURITY POLICY ssbroker.{};", policy.get::<String>(0).unwrap()))
                    .await;
            }
            stage.sql(&format!("DROP {kind} {schema}.[{name}];")).await;
            let finding = stage.finding("objects-incomplete").await.expect(&object).to_string();
            assert!(finding.contains(&object), "{finding}");

            let said = installer.run(&stage).await;
            assert!(said.contains(&object), "{installer:?}, {object}: {said}");
            assert_eq!(
                said.contains(&format!("{object} was lost")),
                kind == "table",
                "{installer:?}: {said}"
            );
            assert_same(&catalog(&stage).await, &fresh);
        }
    }
    stage.sql(&send("repaired", ", @key = N'k'")).await;
    assert_eq!(stage.receive("dbo.Inbox", 1).await, ["repaired"]);
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn a_dropped_object_of_each_kind_is_named_and_comes_back_with_its_permissions() {
    let names =
        "name IN (N'wake_pump', N'job_counts', N'is_own_queue', N'change_lease', N'retries', N'outgoing')";
    assert_each_comes_back(names, 6).await;
}

#[tokio::test(start_paused = true)]
#[ignore = "slow"]
async fn every_dropped_object_is_named_and_comes_back_with_its_permissions() {
    assert_each_comes_back("1 = 1", 150).await;
}

#[tokio::test(start_paused = true)]
#[ignore = "reads the git history"]
async fn an_older_version_that_has_lost_a_table_says_so() {
    let stage = v0_3_0::RELEASE.restore_with(&[]).await;
    stage.sql("DROP TABLE ssbroker_internal.scheduled;").await;
    assert!(stage.succeed(&UPGRADE).await.contains(r#""lost":["ssbroker_internal.scheduled"]"#));
    assert!(stage.succeed(&UPGRADE).await.contains(r#""lost":[]"#));
}

#[tokio::test(start_paused = true)]
#[ignore = "reads the git history"]
async fn a_login_that_cannot_upgrade_starts_with_a_warning_and_an_owner_upgrades_the_pump() {
    let stage = restore(v0_3_0::RELEASE.scripts()).await;
    let program = Broker::connect(&stage.login("shop").await).await.unwrap();
    stage.sql("ALTER ROLE ssbroker_sender ADD MEMBER shop; GRANT VIEW DEFINITION TO shop;").await;
    let (before, log) = (catalog(&stage).await, Log::capture());
    program.ensure_tables(&[Table::SendProcedure]).await.unwrap().into_result().unwrap();
    program.install().await.unwrap().into_result().unwrap();
    assert_eq!(log.lines_with("sql/15-pump.sql").len(), 2);
    assert_same(&catalog(&stage).await, &before);

    let upgraded = stage.broker.ensure_tables(&[Table::SendProcedure]).await.unwrap();
    assert!(matches!(upgraded.warnings(), [only] if only.ends_with("Orders, Prices")), "{upgraded}");
    assert_eq!(stage.count("sys.procedures WHERE name = N'set_target'").await, 1);
    stage.sql("INSERT INTO dbo.Orders VALUES (1, 0); INSERT INTO dbo.Prices VALUES (1, 0);").await;
    for queue in ["ssbroker_watch.Orders_search", "ssbroker_watch.Prices"] {
        assert_eq!(stage.receive(queue, 1).await.len(), 1);
    }
}
