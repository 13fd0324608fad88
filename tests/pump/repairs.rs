//! The pump comes back after errors and damage, and each team hears only of its own messages.

use std::time::Duration;

use ssbroker::client::Broker;
use ssbroker::diagnosis::{Diagnosis, Focus, judge};
use tokio::time::sleep;

use super::stage::{Stage, send};

const OUR_INDEXES: &str =
    "sys.indexes AS i JOIN sys.tables AS t ON t.object_id = i.object_id AND i.name IS NOT NULL
    AND SCHEMA_NAME(t.schema_id) LIKE N'ssbroker%'";

async fn texts(stage: &Stage, query: &str) -> Vec<String> {
    stage.sql(query).await.iter().map(|row| row.get(0).unwrap()).collect()
}

async fn diagnose(broker: &Broker) -> Diagnosis {
    judge(&broker.snapshot(None).await.unwrap(), &Focus::default())
}

async fn user(stage: &Stage, name: &str, grants: &str) -> Broker {
    let connection = stage.login(name).await;
    stage.sql(grants).await;
    Broker::connect(&connection).await.unwrap()
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn every_dropped_index_is_found_and_comes_back_as_the_scripts_define_it() {
    let stage = Stage::start().await;
    let definitions = format!(
        "SELECT CONCAT(t.name, N' ', i.name, N' ', i.type, i.is_unique, i.is_primary_key, i.has_filter, N' ', c.key_ordinal,
            c.is_descending_key, N' ', c.column_id)
         FROM {OUR_INDEXES} JOIN sys.index_columns AS c ON c.object_id = i.object_id AND c.index_id = i.index_id ORDER BY 1;"
    );
    let before = texts(&stage, &definitions).await;
    assert_eq!(stage.finding("index-unusable").await, None);
    let drops = format!(
        "SELECT IIF(1 IN (i.is_primary_key, i.is_unique_constraint),
            CONCAT(N'ALTER TABLE ', SCHEMA_NAME(t.schema_id), N'.', t.name, N' DROP CONSTRAINT ', i.name),
            CONCAT(N'DROP INDEX ', i.name, N' ON ', SCHEMA_NAME(t.schema_id), N'.', t.name)) FROM {OUR_INDEXES};"
    );
    let drops = texts(&stage, &drops).await;
    stage.sql(&drops.join(";")).await;
    let found = diagnose(&stage.broker).await.findings;
    assert_eq!(found.iter().filter(|it| it.id == "index-unusable").count(), drops.len(), "{drops:#?}");
    stage.succeed(&["setup", "upgrade", "--yes"]).await;
    assert_eq!(texts(&stage, &definitions).await, before);
    assert_eq!(stage.succeed(&["setup", "upgrade"]).await, "");
}

#[tokio::test(start_paused = true)]
async fn a_disabled_index_is_rebuilt_by_its_fix_and_by_an_upgrade() {
    let stage = Stage::start().await;
    let disable = "ALTER INDEX ix_outgoing_hold ON ssbroker_internal.outgoing DISABLE;";
    stage.sql(disable).await;
    stage.sql(stage.finding("index-unusable").await.unwrap()["cure"].as_str().unwrap()).await;
    assert_eq!(stage.finding("index-unusable").await, None);
    stage.sql(disable).await;
    stage.sql(&send("waiting", ", @key = N'k'")).await;
    stage.succeed(&["setup", "upgrade", "--yes"]).await;
    assert_eq!(stage.count("sys.indexes WHERE is_disabled = 1").await, 0);
    assert_eq!(stage.receive("dbo.Inbox", 1).await, ["waiting"]);
}

#[tokio::test(start_paused = true)]
async fn a_pump_without_its_role_is_named_and_repaired() {
    let stage = Stage::start().await;
    stage.sql(&send("waiting", ", @after_seconds = 30")).await;
    sleep(Duration::from_secs(5)).await;
    stage.sql("ALTER ROLE db_owner DROP MEMBER ssbroker_pump;").await;
    let error = stage.broker.batch(&send("rejected", "")).await.unwrap_err();
    assert!(error.server().unwrap().message.contains("no longer in the role db_owner"), "{error:?}");
    assert!(
        stage.finding("pump-stopped").await.unwrap()["cure"]
            .as_str()
            .unwrap()
            .starts_with("ssbroker setup upgrade")
    );
    assert_eq!(stage.finding("activation-not-allowed").await, None);
    sleep(Duration::from_secs(60)).await;
    stage.succeed(&["setup", "upgrade", "--yes"]).await;
    assert_eq!(stage.receive("dbo.Inbox", 1).await, ["waiting"]);
    assert_eq!(stage.finding("pump-stopped").await, None);
}

#[tokio::test(start_paused = true)]
async fn the_pump_receives_and_stays_while_it_cannot_set_its_timer() {
    let stage = Stage::start().await;
    stage.sql(&send("waiting", ", @after_seconds = 30")).await;
    sleep(Duration::from_secs(5)).await;
    let lock = stage.hold("SELECT COUNT(*) FROM ssbroker_internal.dialogs WITH (TABLOCKX)").await;
    sleep(Duration::from_secs(25)).await;
    assert_eq!(stage.count("ssbroker_internal.pump_queue WITH (NOLOCK)").await, 0);
    lock.finish(&stage, true).await;
    assert_eq!(stage.receive("dbo.Inbox", 1).await, ["waiting"]);
    assert_eq!(stage.error_log().await, [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn the_pump_logs_any_other_error_and_tries_again() {
    let stage = Stage::start().await;
    stage.sql("EXEC sp_rename N'ssbroker.delayed_messages', N'renamed';").await;
    stage.sql(&send("waiting", ", @after_seconds = 1")).await;
    sleep(Duration::from_secs(60)).await;
    let log = stage.error_log().await;
    assert!((1..=15).contains(&log.len()) && log[0].contains("Error 208"), "{log:?}");
    stage.sql("EXEC sp_rename N'ssbroker.renamed', N'delayed_messages';").await;
    assert_eq!(stage.receive("dbo.Inbox", 1).await, ["waiting"]);
}

#[tokio::test(start_paused = true)]
async fn resuming_wakes_the_pump_once_and_only_if_it_has_work() {
    let mut stage = Stage::start().await;
    let resume = "EXEC ssbroker.resume_watches;".repeat(5);
    stage.sql(&resume).await;
    assert_eq!(stage.count("sys.conversation_endpoints").await, 0);
    stage.sql("ALTER QUEUE ssbroker_internal.pump_queue WITH ACTIVATION (STATUS = OFF);").await;
    stage.sql(&send("waiting", ", @after_seconds = 30")).await;
    stage.set("NEW_BROKER").await;
    stage.sql(&resume).await;
    assert_eq!(stage.count("ssbroker_internal.pump_queue").await, 1);
    stage.sql("ALTER QUEUE ssbroker_internal.pump_queue WITH ACTIVATION (STATUS = ON);").await;
    assert_eq!(stage.receive("dbo.Inbox", 1).await, ["waiting"]);
}

#[tokio::test(start_paused = true)]
async fn a_lane_that_an_older_version_has_held_gets_its_code_and_is_released() {
    let stage = Stage::start().await;
    stage.sql("ALTER QUEUE dbo.Inbox WITH STATUS = OFF;").await;
    stage.sql(&send("waiting", ", @key = N'k'")).await;
    stage.has(1, "ssbroker_internal.held_lanes WHERE cause = N'disabled'").await;
    stage.sql("UPDATE ssbroker_internal.held_lanes SET cause = NULL;").await;
    stage.has(1, "ssbroker_internal.held_lanes WHERE cause = N'disabled'").await;
    stage.sql("ALTER QUEUE dbo.Inbox WITH STATUS = ON;").await;
    assert_eq!(stage.receive("dbo.Inbox", 1).await, ["waiting"]);
}

#[tokio::test(start_paused = true)]
async fn a_login_hears_only_of_the_queues_from_which_it_may_receive() {
    let stage = Stage::start().await;
    stage.sql("CREATE QUEUE dbo.Other; CREATE SERVICE other ON QUEUE dbo.Other ([DEFAULT]);").await;
    let own = user(&stage, "own", "GRANT RECEIVE ON dbo.Inbox TO own;").await;
    let other =
        user(&stage, "other", "GRANT RECEIVE ON dbo.Other TO other; GRANT VIEW DEFINITION TO other;").await;
    stage.sql("ALTER QUEUE ssbroker_internal.pump_queue WITH ACTIVATION (STATUS = OFF);").await;
    stage.sql(&(send("a", ", @key = N'k'") + &send("b", ", @after_seconds = 1"))).await;
    stage
        .sql(
            "EXEC ssbroker.schedule @from = N'web', @to = N'orders', @name = N'basket', @text = N'c', @after_seconds = 1;
             INSERT INTO ssbroker.unsent (noted, from_service_name, to_service_name, contract_name, message_type_name, reason)
             VALUES (SYSUTCDATETIME(), N'web', N'orders', N'DEFAULT', N'DEFAULT', N'rejected');",
        )
        .await;
    sleep(Duration::from_secs(90)).await;

    let ids = |diagnosis: Diagnosis| diagnosis.findings.iter().map(|it| it.id).collect::<Vec<_>>();
    assert_eq!(
        ids(diagnose(&own).await),
        ["pump-stopped", "messages-unsent", "pump-late", "delayed-overdue", "schedule-overdue"]
    );
    let diagnosis = diagnose(&other).await;
    assert!(diagnosis.not_visible.iter().all(|it| !it.right.contains("was denied")), "{diagnosis:#?}");
    assert_eq!(ids(diagnosis), ["pump-stopped"]);
    let by_id = "DECLARE @queue int = OBJECT_ID(N'dbo.Inbox'); EXEC ssbroker_internal.delivery_state @queue;";
    assert!(other.batch(by_id).await.unwrap().into_rows().is_empty());
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn neither_cancelled_jobs_nor_another_teams_dead_letters_are_reported() {
    let stage = Stage::start().await;
    let monitor = user(&stage, "monitor", "ALTER ROLE ssbroker_monitor ADD MEMBER monitor;").await;
    let own = user(
        &stage,
        "own",
        "ALTER ROLE ssbroker_consumer ADD MEMBER own; GRANT RECEIVE ON dbo.Inbox TO own;",
    )
    .await;
    let other = user(
        &stage,
        "other",
        "ALTER ROLE ssbroker_consumer ADD MEMBER other; GRANT RECEIVE ON dbo.Replies TO other;",
    )
    .await;
    let launcher = user(
        &stage,
        "launcher",
        "GRANT SELECT ON ssbroker.dead_letters TO launcher; GRANT RECEIVE ON dbo.Replies TO launcher;",
    )
    .await;
    let reported =
        async |login: &Broker| diagnose(login).await.findings.into_iter().find(|it| it.id == "dead-letters");
    let add = |cause: &str| {
        format!(
            "INSERT INTO ssbroker.dead_letters (parked, queue_name, service_name, service_contract_name, message_type_name, conversation_handle,
                conversation_group_id, message_sequence_number, attempts, cause, reason)
             VALUES (SYSUTCDATETIME(), N'[dbo].[Inbox]', N'orders', N'DEFAULT', N'DEFAULT', NEWID(), NEWID(), 0, 1, N'{cause}', N'');"
        )
    };
    stage.sql(&add("cancelled").repeat(3)).await;
    for login in [&stage.broker, &monitor, &own, &other] {
        assert_eq!(reported(login).await, None);
    }
    stage.sql(&add("permanent")).await;
    for login in [&stage.broker, &monitor, &own] {
        assert!(reported(login).await.unwrap().seen.contains("holds 1 failed message"));
    }
    for login in [&other, &launcher] {
        assert_eq!(reported(login).await, None);
        assert!(
            diagnose(login).await.not_visible.iter().any(|it| it.what.starts_with("dead letters of queues"))
        );
    }
}

#[tokio::test(start_paused = true)]
async fn hidden_dead_letters_and_retries_are_listed_as_unchecked() {
    let stage = Stage::start().await;
    for (name, is_hidden) in [("sender", true), ("consumer", false)] {
        let login = user(&stage, name, &format!("ALTER ROLE ssbroker_{name} ADD MEMBER {name};")).await;
        let hidden = diagnose(&login).await.not_visible;
        for what in ["dead letters", "due retries"] {
            assert_eq!(hidden.iter().any(|it| it.what == what), is_hidden, "{name}: {hidden:#?}");
        }
    }
}
