//! Messages that are sent once: reminders and debounces.

use ssbroker_emulator::{Fault, Trigger};

use super::{schedule, seconds};
use crate::pump::quiet::count_statements;
use crate::pump::stage::Stage;
use crate::support::{Embedded, InDatabase};

#[tokio::test(start_paused = true)]
async fn saving_a_paused_reminder_again_keeps_the_pause() {
    let stage = Stage::start().await;
    stage.sql(&schedule("n", "first", "@after_seconds = 3600")).await;
    stage.change("n", "pause").await;

    stage.sql(&schedule("n", "second", "@after_seconds = 1")).await;
    seconds(60).await;
    assert_eq!(stage.queued().await, [""; 0]);

    stage.change("n", "resume").await;
    assert_eq!(stage.receive("dbo.Inbox", 1).await, ["second"]);
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn a_reminder_is_moved_and_cancelled_in_the_callers_transaction() {
    let stage = Stage::start().await;
    for name in ["moved", "cancelled", "kept", "KEPT"] {
        stage.sql(&schedule(name, name, "@after_seconds = 5, @key = N'k'")).await;
    }
    stage.sql(&schedule("moved", "moved again", "@after_seconds = 3600")).await;
    assert_eq!([stage.unschedule("cancelled").await, stage.unschedule("cancelled").await], [true, false]);
    let undone = schedule("undone", "undone", "@at = '2020-01-01T00:00:00+01:00'");
    stage
        .sql(&format!("BEGIN TRANSACTION; EXEC ssbroker.unschedule N'web', N'kept'; {undone} ROLLBACK;"))
        .await;
    seconds(4).await;
    assert_eq!(stage.queued().await, [""; 0]);
    seconds(2).await;
    assert_eq!(stage.queued().await, ["kept", "KEPT"]);
    assert!(!stage.unschedule("kept").await);
    stage.succeed(&["drain"]).await;
    seconds(3600).await;
    assert_eq!(stage.queued().await, ["kept", "KEPT", "moved again"]);
    assert_eq!((stage.count("ssbroker.schedules").await, stage.error_log().await), (0, Vec::new()));
}

#[tokio::test(start_paused = true)]
async fn steady_calls_give_one_message_or_one_for_each_period() {
    let stage = Stage::start().await;
    // The pump never finds the row of `period` unlocked.
    let mut open = stage.broker.begin().await.unwrap();
    for n in 0..10 {
        stage.sql(&schedule("debounce", &format!("debounce {n}"), "@after_seconds = 3")).await;
        open.execute(
            schedule("period", &format!("period {n}"), "@after_seconds = 3, @keep_due = 1, @key = N'k'"),
            &[],
        )
        .await
        .unwrap();
        tokio::time::sleep(std::time::Duration::from_millis(1_100)).await;
    }
    open.commit().await.unwrap();
    seconds(5).await;
    let (debounced, periodic): (Vec<_>, Vec<_>) =
        stage.queued().await.into_iter().partition(|text| text.starts_with('d'));
    assert_eq!(debounced, ["debounce 9"]);
    assert_eq!(periodic, ["period 2", "period 5", "period 8", "period 9"]);
}

#[tokio::test(start_paused = true)]
async fn an_open_call_holds_up_only_its_own_name_and_the_pump_does_not_spin() {
    let server = InDatabase::create(Embedded::start().await, "Shop").await;
    let faults = server.embedded.emulator.faults();
    let stage = Stage::on(server).await;
    stage.sql(&schedule("held", "old", "@after_seconds = 2")).await;
    let call = schedule("held", "new", "@after_seconds = 2, @keep_due = 1");
    let open = stage.hold(&format!("SET TRANSACTION ISOLATION LEVEL SERIALIZABLE; {call}")).await;
    stage.sql(&schedule("other", "other", "@after_seconds = 3")).await;
    let passes = count_statements(&faults, "EXEC [ssbroker_internal].[relay]");
    seconds(10).await;
    assert!((1..100).contains(&passes.struck()), "{}", passes.struck());
    assert_eq!(stage.queued().await, ["other"]);
    let impatient =
        stage.broker.execute("SET LOCK_TIMEOUT 100; EXEC ssbroker.unschedule N'web', N'held';", &[]).await;
    assert!(impatient.unwrap_err().server().unwrap().message.contains("Another transaction"));

    faults
        .plan(Trigger::statement().containing("EXEC [ssbroker_internal].[append]").times(1), Fault::Deadlock);
    open.finish(&stage, true).await;
    seconds(5).await;
    assert_eq!(stage.queued().await, ["other", "new"]);
}

#[tokio::test(start_paused = true)]
async fn a_bad_call_names_its_cause_stores_nothing_and_keeps_the_transaction() {
    let stage = Stage::on_any_server().await;
    let mut open = stage.broker.begin().await.unwrap();
    open.execute(schedule("good", "x", "@after_seconds = 60"), &[]).await.unwrap();
    let bad = |when: &str| schedule("bad", "x", when);
    for (call, cause) in [
        (bad("@cron = N'30 0 2 * * *'"), "seconds"),
        (bad("@cron = N'0 2 * *'"), "five fields"),
        (bad("@cron = N'0 0 30 2 *'"), "never matches"),
        (bad("@cron = N'61 * * * *'"), "minute \"61\""),
        (bad("@cron = N'0 0 LW * *'"), "day \"LW\""),
        (bad("@cron = N'0 0 * * MON#6'"), "weekday \"MON#6\""),
        (bad("@cron = N'0 0 1 * MON'"), "both the day and the weekday"),
        (bad("@cron = N'0 9 1-7 * MON'"), "MON#1"),
        (bad("@cron = N'%s * * * *'"), "\"%s * * * *\""),
        (bad("@cron = N'@reboot'"), "@hourly"),
        (bad(&format!("@cron = N'{}0 * * * *'", "0,".repeat(100))), "200 characters"),
        (bad("@cron = N'@daily', @time_zone = N'Europe/Berlin'"), "sys.time_zone_info"),
        (bad("@cron = N'@daily', @after_seconds = 5"), "exactly one"),
        (bad("@cron = N'@daily', @key = N'k'"), "@key"),
        (bad("@key = N'k'"), "exactly one"),
        (bad("@after_seconds = -1"), "negative"),
        (bad("@after_seconds = 1, @time_zone = N'Tokyo Standard Time'"), "only to @cron"),
        (bad("@after_seconds = 1, @type = N'other'"), "message type"),
        (bad("@after_seconds = 1, @body = 0x01"), "not both"),
        (schedule("", "x", "@after_seconds = 1"), "@name"),
        (schedule(&"n".repeat(201), "x", "@after_seconds = 1"), "@name"),
        (
            "EXEC ssbroker.schedule N'web', N'//ssbroker/pump', N'n', @after_seconds = 1".to_owned(),
            "internal",
        ),
        ("EXEC ssbroker.unschedule N'Web', N'good'".to_owned(), "does not exist"),
    ] {
        let error = open.execute(&call, &[]).await.expect_err(&call);
        let error = error.server().unwrap();
        assert!(error.number == 50_000 && error.message.contains(cause), "{call}: {error:?}");
    }
    open.commit().await.unwrap();
    assert_eq!(stage.count("ssbroker.schedules").await, 1);
}

#[tokio::test(start_paused = true)]
async fn a_login_that_may_execute_everything_gets_no_body_of_a_delayed_message() {
    let stage = Stage::start().await;
    stage.sql("EXEC ssbroker.send N'web', N'orders', N'private', @after_seconds = 600;").await;
    stage.sql("CREATE USER runner WITHOUT LOGIN; GRANT EXECUTE TO runner;").await;
    let list = "EXECUTE AS USER = N'runner'; EXEC ssbroker_internal.list_unnamed NULL, 0, 10; REVERT;";

    for (grant, has_body) in [("", false), ("GRANT RECEIVE ON dbo.Replies TO runner;", true)] {
        let results = stage.broker.batch(&format!("{grant} {list}")).await.unwrap();
        let body: Option<Vec<u8>> = results.into_rows().last().unwrap().get("body_start").unwrap();
        assert_eq!(body.is_some(), has_body);
    }
}

#[tokio::test(start_paused = true)]
async fn a_time_or_a_weekday_with_two_meanings_is_an_error() {
    let stage = Stage::start().await;
    let variables = "DECLARE @naive datetime2 = '2090-01-31T09:00:00', @old datetime = '2090-01-31T09:00:00';
        DECLARE @berlin datetimeoffset = @naive AT TIME ZONE 'W. Europe Standard Time';";

    for (when, cause) in [
        ("@at = @naive", "AT TIME ZONE 'UTC'"),
        ("@at = @old", "AT TIME ZONE 'UTC'"),
        ("@at = '2090-01-31'", "has no offset"),
        ("@at = 'tomorrow +01:00'", "is no time"),
        ("@cron = '0 0 9 ? * 2-6'", "Quartz"),
        ("@cron = '0 9 ? * MON,3'", "Quartz"),
        ("@cron = '0 0 9 ? * 6L'", "Quartz"),
    ] {
        let error =
            stage.broker.batch(&format!("{variables} {}", schedule("n", "x", when))).await.unwrap_err();
        assert_eq!(error.server_number(), Some(50_000), "{when}");
        assert!(error.to_string().contains(cause), "{when}: {error}");
    }
    assert_eq!(stage.count("ssbroker.schedules").await, 0);

    for when in ["@at = @berlin", "@at = '2090-01-31T03:00:00-05:00'", "@at = '2090-01-31T08:00:00Z'"] {
        stage.sql(&format!("{variables} {}", schedule("n", "x", when))).await;
        assert_eq!(
            stage.count("ssbroker_internal.schedules WHERE due = '2090-01-31T08:00:00'").await,
            1,
            "{when}"
        );
    }
    for cron in ["0 0 9 ? * FRI#2", "0 0 9 15 * ?", "0 0 9 * * 2-6"] {
        stage.sql(&schedule("n", "x", &format!("@cron = '{cron}'"))).await;
    }
}
