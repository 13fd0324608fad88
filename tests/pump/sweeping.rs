//! The pump's checks of its dialogs neither delay messages nor fall behind.

use std::time::Duration;

use tokio::time::{Instant, sleep};

use super::stage::{DAY, Stage, send};
use crate::support::{Embedded, InDatabase};

const SEPARATE: &str = "ssbroker_internal.separate_dialogs WITH (NOLOCK)";
/// Makes each change of a separate dialog take 50 ms, as if the server scanned many endpoints for its check.
const SLOW_CHECKS: &str =
    "CREATE TRIGGER ssbroker_internal.slow ON ssbroker_internal.separate_dialogs AFTER UPDATE
    AS WAITFOR DELAY '00:00:00.050';";

/// With this many unread messages to a separate target, and the shared target `mail`.
async fn with_backlog(stage: &Stage, count: usize) {
    stage
        .sql(&format!(
            "CREATE QUEUE dbo.Mail; CREATE SERVICE mail ON QUEUE dbo.Mail ([DEFAULT]);
             EXEC ssbroker.set_target N'mail', N'shared'; EXEC ssbroker.set_target N'orders', N'separate';
             DECLARE @n int = 0; BEGIN TRANSACTION; WHILE @n < {count} BEGIN SET @n += 1; {} END; COMMIT;",
            send("order", "")
        ))
        .await;
}

async fn time_a_mail(stage: &Stage) -> Duration {
    let start = Instant::now();
    stage.sql("EXEC ssbroker.send N'web', N'mail', N'mail', @key = N'k';").await;
    stage.receive("dbo.Mail", 1).await;
    start.elapsed()
}

#[tokio::test(start_paused = true)]
async fn slow_checks_of_a_backlog_delay_no_other_message_and_go_on_under_load() {
    let stage = Stage::start().await;
    with_backlog(&stage, 40).await;
    stage.sql(SLOW_CHECKS).await;

    for pause in [3_000; 4].into_iter().chain([100; 40]) {
        sleep(Duration::from_millis(pause)).await;
        let time = time_a_mail(&stage).await;
        assert!(time < Duration::from_millis(200), "{time:?}");
    }
    let checked = stage.count(&format!("{SEPARATE} WHERE check_at > DATEADD(second, 1, begun)")).await;
    assert!(checked >= 6, "{checked}");
}

#[tokio::test(start_paused = true)]
async fn a_slow_search_for_the_targets_leaves_the_checks_their_time() {
    const DIALOGS: usize = 30;
    let stage = Stage::start().await;
    stage
        .sql(
            "ALTER PROCEDURE ssbroker_internal.store_targets
                 @dialogs ssbroker_internal.dialog_handles READONLY, @skips_ended bit
             AS WAITFOR DELAY '00:00:00.120';",
        )
        .await;
    with_backlog(&stage, DIALOGS).await;

    sleep(Duration::from_secs(20)).await;
    assert_eq!(stage.count(&format!("{SEPARATE} WHERE check_at > DATEADD(second, 1, begun)")).await, DIALOGS);
}

#[tokio::test(start_paused = true)]
async fn quiet_dialogs_are_closed_without_the_pause_of_a_backlog() {
    const DIALOGS: usize = 30;
    let stage = Stage::start().await;
    with_backlog(&stage, DIALOGS).await;
    stage.receive("dbo.Inbox", DIALOGS).await;
    stage.sql(SLOW_CHECKS).await;

    // A check takes 100 ms. With the pause, each would take two seconds.
    stage.pass_minutes(2).await;
    stage.pass_minutes(0).await;
    assert_eq!(stage.count(&format!("{SEPARATE} WHERE quiet_since IS NOT NULL")).await, DIALOGS);
    stage.pass_minutes(DAY).await;
    stage.pass_minutes(0).await;
    assert_eq!(stage.count(SEPARATE).await, 0);
}

/// The dialog of the second key is new, so only the sweep can notice that the first one has ended.
#[tokio::test(start_paused = true)]
async fn the_pump_learns_that_a_target_ends_conversations_before_it_sends_another_key() {
    const READ_AND_END: &str = "DECLARE @h uniqueidentifier, @body varbinary(max);
        WAITFOR (RECEIVE TOP (1) @h = conversation_handle, @body = message_body FROM dbo.Inbox), TIMEOUT 20000;
        IF @h IS NOT NULL END CONVERSATION @h; SELECT CAST(@body AS nvarchar(10));";
    let stage = Stage::start().await;
    let read = async || stage.sql(READ_AND_END).await[0].get::<Option<String>>(0).unwrap();
    stage.sql(&send("first", ", @key = N'a'")).await;
    sleep(Duration::from_secs(3)).await;
    read().await;

    let calls: String = (0..10).map(|number| send(&number.to_string(), ", @key = N'b'")).collect();
    stage.sql(&format!("BEGIN TRANSACTION; {calls} COMMIT;")).await;
    for number in 0..10 {
        assert_eq!(read().await, Some(number.to_string()));
    }
}

#[tokio::test(start_paused = true)]
async fn a_schedule_searches_the_endpoints_only_for_a_new_dialog() {
    let server = InDatabase::create(Embedded::start().await, "Shop").await;
    let stage = Stage::on(server.clone()).await;
    let searches = || server.embedded.emulator.work_counters("internal activation").endpoint_searches;
    for name in ["a", "b", "c"] {
        let call =
            format!("EXEC ssbroker.schedule N'web', N'orders', @name = N'{name}', @cron = N'* * * * *';");
        stage.sql(&call).await;
    }

    stage.receive("dbo.Inbox", 3).await;
    sleep(Duration::from_secs(5)).await;
    let after_first_runs = searches();
    assert!(after_first_runs > 0);
    assert_eq!(stage.count("ssbroker_internal.schedules WHERE last_target IS NOT NULL").await, 3);
    stage.receive("dbo.Inbox", 6).await;
    assert_eq!(searches(), after_first_runs);

    // Without its stored handle, the pump still finds an unread run.
    stage.has(3, "dbo.Inbox").await;
    stage.sql("UPDATE ssbroker_internal.dialogs SET target_handle = IIF(lane = -4, NEWID(), NULL);").await;
    sleep(Duration::from_secs(61)).await;
    assert_eq!(stage.count("ssbroker_internal.schedules WHERE skipped = 1").await, 3);
}
