//! What becomes of a watch when `setup upgrade` replaces a dropped object.

use super::deployments::command;
use super::{ORDERS, QUEUE, database};
use crate::support::run_script;

#[tokio::test(start_paused = true)]
async fn seq_keeps_rising_after_the_sequence_was_dropped() {
    let stage = database(ORDERS).await;
    stage.watch("dbo.Orders", "trigger", &[]).await;
    let seq_of_insert = async |id: u8| {
        stage.sql(&format!("INSERT INTO dbo.Orders VALUES ({id}, 0);")).await;
        stage.events(QUEUE, 1).await[0]["source"]["seq"].as_i64().unwrap()
    };
    let before = seq_of_insert(1).await;
    stage
        .sql(
            "ALTER TABLE ssbroker_internal.outgoing DROP CONSTRAINT df_outgoing_number;
             ALTER TABLE ssbroker_internal.scheduled DROP CONSTRAINT df_scheduled_number;
             DROP SEQUENCE ssbroker_internal.numbers;",
        )
        .await;
    command(&stage, "setup upgrade --yes").await;

    let after = seq_of_insert(2).await;
    assert!(before < 100 && before < after && after < (1 << 53), "{before}, {after}");
    assert_eq!(
        stage.count("sys.objects WHERE name IN (N'df_outgoing_number', N'df_scheduled_number')").await,
        2
    );
    command(&stage, "watch list --check").await;
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn a_lost_shared_table_leaves_the_watch_stale_until_it_is_reloaded() {
    let stage = database(ORDERS).await;
    stage.watch("dbo.Orders", "trigger", &[]).await;
    for table in ["outgoing", "watch_notes", "removed_watches"] {
        stage.sql(&format!("DROP TABLE ssbroker_internal.{table};")).await;
        command(&stage, "setup upgrade --yes").await;
        let finding = stage.finding("watch-stale").await.expect(table).to_string();
        assert!(finding.contains(&format!("{table} was lost")), "{finding}");

        command(&stage, "watch refresh --all --yes").await;
        assert_eq!(stage.changes(1).await, ["t"]);
        assert_eq!(stage.finding("watch-stale").await, None);
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn the_scripts_keep_every_denial() {
    let stage = database(ORDERS).await;
    stage.watch("dbo.Orders", "trigger", &[]).await;
    let denials = stage
        .sql(
            "SELECT CONCAT(N'DENY ', permission_name, N' ON ', OBJECT_SCHEMA_NAME(major_id), N'.', OBJECT_NAME(major_id),
                 N' TO ', QUOTENAME(USER_NAME(grantee_principal_id)))
             FROM sys.database_permissions WHERE class = 1 AND major_id > 0 AND OBJECT_NAME(major_id) <> N'resume_watches'
             UNION ALL SELECT N'DENY UNMASK TO ssbroker_capture';",
        )
        .await;
    for denial in &denials {
        stage.sql(&denial.get::<String>(0).unwrap()).await;
    }
    let denied = "sys.database_permissions WHERE state = 'D'";
    let before = stage.count(denied).await;
    assert!(before > 50, "{before}");

    run_script(&stage.broker, &stage.succeed(&["setup", "print", "tables"]).await).await;
    stage.sql("DROP PROCEDURE ssbroker_internal.[read:Orders];").await;
    command(&stage, "setup upgrade --yes").await;
    assert_eq!(stage.count(denied).await, before);
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn a_lost_table_of_one_watch_fails_the_check_and_comes_back() {
    for (mode, table) in [("trigger", "position"), ("tracking", "position"), ("tracking", "changes")] {
        let stage = database(ORDERS).await;
        stage.watch("dbo.Orders", mode, &[]).await;
        let passes_check = async || stage.run_with(&["watch", "list", "--check"], "").await.status.success();
        stage.sql(&format!("DROP TABLE ssbroker_internal.[{table}:Orders];")).await;
        assert!(!passes_check().await, "{mode} {table}");

        let (printed, said) = command(&stage, "setup upgrade --yes --json").await;
        assert!(printed.contains(&format!(r#""lost":["ssbroker_internal.{table}:Orders"]"#)), "{printed}");
        assert!(said.contains(&format!("{table}:Orders was lost")), "{said}");
        assert_eq!(passes_check().await, table == "position", "{mode} {table}");
        assert_eq!(stage.succeed(&["setup", "upgrade"]).await, "");

        stage.sql("INSERT INTO dbo.Orders VALUES (1, 0);").await;
        assert_eq!(stage.changes(1).await, ["c 1=0"]);
    }
}
