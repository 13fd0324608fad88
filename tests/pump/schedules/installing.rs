//! Schedules with the roles, an upgrade and the teardown.

use ssbroker::client::{Broker, ErrorKind, Table};

use super::{LEAP_DAY, MINUTELY, QUEUED, schedule};
use crate::pump::stage::Stage;
use crate::support::{Embedded, InDatabase, run_script, written_by};

async fn count(user: &Broker, sql: &str) -> i64 {
    user.execute(sql, &[]).await.unwrap().first_row().unwrap().get(0).unwrap()
}

#[tokio::test(start_paused = true)]
async fn a_sender_sees_and_changes_only_the_schedules_of_its_own_services() {
    const ROWS: &str =
        "SELECT COUNT_BIG(*) FROM ssbroker.schedules WHERE ssbroker.next_run(cron, time_zone, due) > due";
    let stage = Stage::empty_on_any_server().await;
    // With two owners, no ownership chain leads from this schema to that of the pump.
    stage.sql("CREATE USER deployer WITHOUT LOGIN; ALTER ROLE db_owner ADD MEMBER deployer;").await;
    stage.sql("CREATE SCHEMA ssbroker AUTHORIZATION deployer;").await;
    let stage = Stage::on(stage.backend).await;
    let sender = Broker::connect(&stage.login("shop").await).await.unwrap();
    let monitor = Broker::connect(&stage.login("watcher").await).await.unwrap();
    stage
        .sql(&format!(
            "ALTER ROLE ssbroker_sender ADD MEMBER shop; GRANT RECEIVE ON dbo.Replies TO shop;
             ALTER ROLE ssbroker_monitor ADD MEMBER watcher; EXEC ssbroker.schedule N'orders', N'orders', N'n', {LEAP_DAY};
             EXEC ssbroker.send N'orders', N'orders', @after_seconds = 600; EXEC ssbroker.send N'web', N'orders', @after_seconds = 600;"
        ))
        .await;
    sender.execute(&schedule("n", "go", LEAP_DAY), &[]).await.unwrap();
    sender.execute("EXEC ssbroker_internal.change_schedule N'web', N'n', 'run'", &[]).await.unwrap();
    assert_eq!(stage.queued().await, ["go"]);
    assert_eq!((count(&sender, ROWS).await, count(&monitor, ROWS).await), (1, 2));
    assert_eq!(count(&sender, "EXEC ssbroker_internal.list_unnamed NULL, 0, 10").await, 1);

    let number = count(
        &stage.broker,
        "SELECT number FROM ssbroker_internal.scheduled WHERE from_service_name = N'orders'",
    )
    .await;
    for call in [
        "EXEC ssbroker.schedule N'orders', N'orders', N'n', @after_seconds = 1",
        "EXEC ssbroker.unschedule N'orders', N'n'",
        "EXEC ssbroker_internal.change_schedule N'orders', N'n', 'pause'",
        &format!("EXEC ssbroker_internal.change_unnamed 'sql', {number}, 'remove'"),
    ] {
        let error = sender.execute(call, &[]).await.unwrap_err();
        assert!(
            error.server().unwrap().message.contains("needs RECEIVE on the queue [dbo].[Inbox]"),
            "{error:?}"
        );
        assert_eq!(monitor.execute(call, &[]).await.unwrap_err().kind(), ErrorKind::PermissionDenied);
    }
    let denied = sender.sender("orders", "orders").schedule("n").cancel(&mut &sender).await;
    assert_eq!(denied.unwrap_err().kind(), ErrorKind::PermissionDenied);
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn an_upgrade_and_ensure_tables_add_schedules_to_an_older_pump() {
    for by_command in [true, false] {
        let stage = Stage::empty(InDatabase::create(Embedded::start().await, "Shop").await).await;
        run_script(&stage.broker, include_str!("../../released/objects.sql")).await;
        run_script(&stage.broker, &written_by("v0_1_1", "sql/tables.sql")).await;
        let script = include_str!("../../../sql/17-schedules.sql");
        let alone = stage.run_with(&["setup", "run", "-"], script).await;
        assert!(String::from_utf8_lossy(&alone.stderr).contains("Run sql/15-pump.sql"), "{alone:?}");
        assert!(stage.fail(&["schedule", "list"]).await.contains("setup upgrade"));
        if by_command {
            stage.succeed(&["setup", "upgrade", "--yes"]).await;
        } else {
            stage.broker.ensure_tables(&[Table::SendProcedure]).await.unwrap().into_result().unwrap();
        }
        assert_eq!(
            stage.count("sys.database_permissions WHERE major_id = OBJECT_ID(N'ssbroker.schedule')").await,
            1
        );
        stage.sql("EXEC ssbroker.schedule N'//Web', N'//Invoices', N'n', @cron = N'* * * * *';").await;
        stage.next_minute().await;
        stage.has(1, "ssbroker.schedules WHERE last_sent IS NOT NULL").await;
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn installing_again_keeps_a_schedule_and_the_teardown_does_not_delete_it() {
    const TEARDOWN: &str = include_str!("../../../sql/99-teardown.sql");
    let stage = Stage::on_any_server().await;
    stage.sql(&schedule("n", "go", LEAP_DAY)).await;
    stage.install().await;
    let refusal = stage.run_with(&["setup", "run", "-"], TEARDOWN).await;
    assert!(String::from_utf8_lossy(&refusal.stderr).contains("would delete 1 messages"), "{refusal:?}");
    assert!(stage.unschedule("n").await);
    run_script(&stage.broker, TEARDOWN).await;
    assert_eq!(stage.count("sys.schemas WHERE name LIKE N'ssbroker%'").await, 0);
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn the_schedules_of_version_4_keep_running_after_the_upgrade() {
    let stage = Stage::empty(InDatabase::create(Embedded::start().await, "Shop").await).await;
    run_script(&stage.broker, &written_by("v0_3_0", "sql/tables.sql")).await;
    stage
        .sql(&format!(
            "CREATE QUEUE dbo.Replies; CREATE SERVICE web ON QUEUE dbo.Replies;
             CREATE QUEUE dbo.Inbox; CREATE SERVICE orders ON QUEUE dbo.Inbox ([DEFAULT]);
             EXEC ssbroker.schedule N'web', N'Orders', N'corrected', {MINUTELY};"
        ))
        .await;
    stage.sql(&schedule("unfinished", "unfinished", MINUTELY)).await;
    stage.next_minute().await;
    stage.sql(&schedule("corrected", "corrected", MINUTELY)).await;
    stage.sql(&schedule("once", "once", "@after_seconds = 100")).await;
    stage.sql(&schedule("paused", "paused", MINUTELY)).await;
    stage.change("paused", "pause").await;
    stage.says("list", 0, "setup upgrade").await;
    stage.says("run corrected", 0, "has not finished").await;

    stage.succeed(&["setup", "upgrade", "--yes"]).await;
    stage.says("run unfinished", 0, "That run is in the queue").await;
    stage.next_minute().await;
    stage.next_minute().await;
    assert_eq!(stage.count(QUEUED).await, 3);
    let mut texts = stage.receive("dbo.Inbox", 3).await;
    stage.next_minute().await;
    texts.extend(stage.queued().await);
    texts.sort();
    assert_eq!(texts, ["corrected", "corrected", "once", "unfinished", "unfinished"]);
    assert_eq!(stage.error_log().await, [""; 0]);
}
