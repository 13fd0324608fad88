//! Recurring schedules: missed and overlapping runs, pauses, errors, and what `doctor` says.

use std::sync::Arc;
use std::time::Duration;

use ssbroker::client::PoisonAction::Park;
use ssbroker::client::{Backoff, PoisonPolicy, RetrySchedule};
use ssbroker::{Delivery, HandlerResult, with_state};
use tokio::sync::{Mutex, mpsc};
use tokio_util::task::AbortOnDropHandle;

use super::{DESCRIBE, LEAP_DAY, MINUTELY, QUEUED, schedule, seconds};
use crate::pump::dialogs::end_all;
use crate::pump::stage::Stage;

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn runs_do_not_pile_up_and_doctor_reports_those_that_are_skipped() {
    let stage = Stage::at_full_minute().await;
    stage.sql(&schedule("sync", "go", MINUTELY)).await;
    seconds(180).await;
    assert_eq!(stage.count("ssbroker.schedules WHERE skipped = 2 AND last_sent IS NOT NULL").await, 1);
    assert_eq!(stage.finding("schedule-skipped").await, None);
    // Neither a new registration nor the pump's closing of idle dialogs forgets the run.
    stage.unschedule("sync").await;
    stage.sql(&schedule("sync", "again", MINUTELY)).await;
    seconds(900).await;
    assert!(stage.finding("schedule-skipped").await.unwrap()["seen"].as_str().unwrap().contains("15 runs"));
    assert_eq!(stage.receive("dbo.Inbox", 1).await, ["go"]);
    stage.sql(&end_all("is_initiator = 0 AND far_service = N'web'", "")).await;
    stage.next_minute().await;
    assert_eq!(stage.queued().await, ["again"]);
    assert_eq!((stage.finding("schedule-skipped").await, stage.error_log().await), (None, Vec::new()));
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn missed_runs_give_one_run_and_a_pause_gives_none() {
    let stage = Stage::at_full_minute().await;
    stage
        .sql(&[schedule("missed", "missed", MINUTELY), schedule("paused", "paused", MINUTELY)].concat())
        .await;
    stage.change("paused", "pause").await;
    seconds(3).await;
    stage.sql("ALTER QUEUE ssbroker_internal.pump_queue WITH ACTIVATION (STATUS = OFF);").await;
    seconds(300).await;
    let overdue = stage.finding("schedule-overdue").await.unwrap();
    assert_eq!(overdue["subject"], "schedule missed of web");
    stage.says("list", 0, "overdue").await;
    // `doctor` takes real time, and no run may become due in the next 30 seconds.
    stage.next_minute().await;
    // A program registers its schedules at every start.
    stage
        .sql(
            &[schedule("missed", "missed", "@cron = N' *  * * * *'"), schedule("paused", "new", MINUTELY)]
                .concat(),
        )
        .await;
    stage.sql("ALTER QUEUE ssbroker_internal.pump_queue WITH ACTIVATION (STATUS = ON);").await;
    seconds(15).await;
    assert_eq!(stage.count("ssbroker.schedules WHERE is_paused = 1").await, 1);
    stage.change("paused", "resume").await;
    seconds(15).await;
    assert_eq!(stage.receive("dbo.Inbox", 1).await, ["missed"]);
    assert_eq!(stage.count("ssbroker.schedules WHERE skipped = 0 AND due > SYSUTCDATETIME()").await, 2);
    stage.next_minute().await;
    assert_eq!(stage.count(QUEUED).await, 2);
}

#[tokio::test(start_paused = true)]
async fn an_error_stays_in_its_row_and_the_run_follows_its_fix() {
    let stage = Stage::at_full_minute().await;
    stage
        .sql(
            "CREATE QUEUE dbo.Off1; CREATE SERVICE [off] ON QUEUE dbo.Off1 ([DEFAULT]); CREATE SERVICE gone ON QUEUE dbo.Replies;
             EXEC ssbroker.schedule N'web', N'off', N'disabled', N'late', @cron = N'* * * * *';
             EXEC ssbroker.schedule N'gone', N'orders', N'dropped', N'never', @cron = N'* * * * *';
             ALTER QUEUE dbo.Off1 WITH STATUS = OFF; DROP SERVICE gone;",
        )
        .await;
    stage.sql(&schedule("good", "good", MINUTELY)).await;
    stage.next_minute().await;
    assert_eq!(stage.queued().await, ["good"]);
    assert_eq!(stage.count("ssbroker.schedules WHERE last_error IS NOT NULL").await, 2);
    stage.sql("EXEC ssbroker.unschedule N'gone', N'dropped';").await;
    assert!(stage.finding("schedule-failing").await.unwrap()["seen"].as_str().unwrap().contains("disabled"));
    stage.sql("ALTER QUEUE dbo.Off1 WITH STATUS = ON;").await;
    seconds(5).await;
    assert_eq!(stage.count("dbo.Off1").await, 1);
    assert_eq!((stage.finding("schedule-failing").await, stage.error_log().await), (None, Vec::new()));
}

#[tokio::test(start_paused = true)]
async fn a_pending_run_counts_and_a_changed_target_gets_only_its_own_runs() {
    let stage = Stage::start().await;
    stage.sql("EXEC ssbroker.set_target N'later', N'shared';").await;
    stage.sql(&format!("EXEC ssbroker.schedule N'web', N'later', N'n', N'first', {LEAP_DAY};")).await;
    assert_eq!(stage.change("n", "run").await, "sent");
    assert_eq!(stage.change("n", "run").await, "skipped");
    stage.sql(&schedule("n", "second", LEAP_DAY)).await;
    assert_eq!(stage.count("ssbroker.schedules WHERE skipped = 0").await, 1);
    assert_eq!(stage.change("n", "run").await, "sent");
    stage.sql("CREATE QUEUE dbo.Later; CREATE SERVICE later ON QUEUE dbo.Later ([DEFAULT]);").await;
    seconds(70).await;
    stage.sql(&format!("EXEC ssbroker.schedule N'web', N'later', N'n', N'third', {LEAP_DAY};")).await;
    assert_eq!(stage.change("n", "run").await, "skipped");
    assert_eq!(stage.receive("dbo.Later", 1).await, ["first"]);
    assert_eq!(stage.queued().await, ["second"]);
}

#[tokio::test(start_paused = true)]
async fn runs_that_return_to_the_log_keep_their_own_targets() {
    let stage = Stage::on_any_server().await;
    stage.sql("CREATE QUEUE dbo.Other; CREATE SERVICE other ON QUEUE dbo.Other ([DEFAULT]);").await;
    let targets = [("other", "dbo.Other"), ("orders", "dbo.Inbox")];
    for (target, queue) in targets {
        stage.sql(&format!("EXEC ssbroker.schedule N'web', N'{target}', N'n', N'go', {LEAP_DAY};")).await;
        stage.change("n", "run").await;
        stage.receive(queue, 1).await;
    }
    // As the pump does with the pending run of a dialog that has ended.
    let put_back = "INSERT INTO ssbroker_internal.outgoing (number, route, lane, from_service_name, to_service_name,
            contract_name, message_type_name, message_body)
        SELECT -LEN(to_service_name), route, 0, from_service_name, to_service_name, contract_name, N'DEFAULT',
            CAST(to_service_name AS varbinary(max)) FROM ssbroker_internal.dialogs WHERE from_service_name = N'web';";
    stage.sql(put_back).await;
    assert_eq!(stage.change("n", "run").await, "skipped");
    for (target, queue) in targets {
        assert_eq!(stage.receive(queue, 1).await, [target]);
    }
}

#[tokio::test(start_paused = true)]
async fn a_locked_table_delays_a_run() {
    let stage = Stage::at_full_minute().await;
    stage.sql(&schedule("n", "go", MINUTELY)).await;
    stage.next_minute().await;
    for lock in [
        "ALTER TABLE ssbroker.retries ADD note int NULL",
        "ALTER TABLE ssbroker.work_items ADD note int NULL",
        "SELECT COUNT(*) FROM ssbroker.work_items WITH (TABLOCKX)",
    ] {
        stage.receive("dbo.Inbox", 1).await;
        seconds(40).await;
        let maintenance = stage.hold(lock).await;
        stage.next_minute().await;
        assert_eq!(stage.change("n", "run").await, "failed", "{lock}");
        stage.sql(DESCRIBE).await;
        maintenance.finish(&stage, false).await;
        seconds(4).await;
        assert_eq!(stage.queued().await, ["go"], "{lock}");
        assert_eq!(stage.count("ssbroker.schedules WHERE skipped = 0 AND last_error IS NULL").await, 1);
    }
}

#[tokio::test(start_paused = true)]
async fn only_resume_ends_the_pause_of_a_recurring_schedule() {
    let stage = Stage::at_full_minute().await;
    stage.sql(&schedule("n", "go", LEAP_DAY)).await;
    stage.change("n", "pause").await;
    for when in [MINUTELY, "@cron = N'* * * * *', @time_zone = N'Tokyo Standard Time'", "@after_seconds = 1"]
    {
        stage.sql(&schedule("n", "go", when)).await;
        stage.next_minute().await;
        assert_eq!(stage.count(QUEUED).await, 0, "{when}");
    }
    stage.change("n", "resume").await;
    assert_eq!(stage.receive("dbo.Inbox", 1).await, ["go"]);
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn a_consumer_that_has_ended_the_conversation_still_runs_until_it_commits() {
    for row_versions in ["OFF", "ON"] {
        let mut stage = Stage::on_any_server().await;
        stage.set(&format!("READ_COMMITTED_SNAPSHOT {row_versions}")).await;
        stage.sql(&schedule("n", "go", LEAP_DAY)).await;
        stage.change("n", "run").await;
        let consume = "DECLARE @h uniqueidentifier; RECEIVE TOP (1) @h = conversation_handle FROM dbo.Inbox; END CONVERSATION @h";
        let consumer = stage.hold(consume).await;
        assert_eq!(stage.change("n", "run").await, "skipped");
        consumer.finish(&stage, true).await;
        assert_eq!(stage.change("n", "run").await, "sent");
        assert_eq!(stage.queued().await, ["go"]);
    }
}

/// Each attempt waits for the test to say whether it succeeds.
async fn as_the_test_says(_: Delivery, verdicts: Arc<Mutex<mpsc::UnboundedReceiver<bool>>>) -> HandlerResult {
    let succeeds = verdicts.lock().await.recv().await == Some(true);
    if succeeds { Ok(()) } else { Err("the test says so".into()) }
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn a_run_that_is_handled_or_waits_for_a_retry_counts_and_a_dead_letter_does_not() {
    for runs_jobs in [true, false] {
        let stage = Stage::start().await;
        let (verdict, verdicts) = mpsc::unbounded_channel();
        let worker =
            stage.broker.worker("dbo.Inbox", with_state(Arc::new(Mutex::new(verdicts)), as_the_test_says));
        let delay = Duration::from_secs(15);
        let (worker, policy) = match runs_jobs {
            true => (worker.jobs(4), PoisonPolicy::new(2, Park).with_retry_delay(delay)),
            false => (
                worker,
                PoisonPolicy::new(1, Park).with_retries(RetrySchedule::new(Backoff::new(delay, delay), 1)),
            ),
        };
        let _worker = AbortOnDropHandle::new(tokio::spawn(worker.poison(policy).run_forever()));
        stage.sql(&schedule("n", "go", LEAP_DAY)).await;
        let mut outcomes = Vec::new();
        let mut places: Vec<Option<String>> = Vec::new();
        // The first attempt runs, fails and waits. The second runs, and makes a dead letter. The next run succeeds.
        for (says, wait) in
            [(None, 0), (None, 3), (Some(false), 3), (None, 20), (Some(false), 3), (Some(true), 3)]
        {
            says.into_iter().for_each(|it| verdict.send(it).unwrap());
            seconds(wait).await;
            places.push(stage.sql(DESCRIBE).await[0].get("place").unwrap());
            outcomes.push(stage.change("n", "run").await);
        }
        assert_eq!(outcomes, ["sent", "skipped", "skipped", "skipped", "sent", "sent"], "jobs: {runs_jobs}");
        let expected = match runs_jobs {
            true => ["", "running", "job", "running", "dead-letter", ""],
            false => ["", "queue", "retry", "delivered", "dead-letter", ""],
        };
        assert_eq!(places.into_iter().map(Option::unwrap_or_default).collect::<Vec<_>>(), expected);
        assert_eq!(stage.count("ssbroker.dead_letters").await, 1);
    }
}

#[tokio::test(start_paused = true)]
async fn after_new_broker_doctor_says_how_to_start_the_schedules() {
    let mut stage = Stage::at_full_minute().await;
    stage.sql(&schedule("n", "go", MINUTELY)).await;
    stage.next_minute().await;
    stage.set("NEW_BROKER").await;
    seconds(120).await;
    assert_eq!(stage.count(QUEUED).await, 0);
    let stopped = stage.finding("pump-stopped").await.unwrap();
    assert!(stopped["cure"].as_str().unwrap().contains("EXEC ssbroker.wake_pump;"), "{stopped}");
    stage.sql("EXEC ssbroker.wake_pump;").await;
    seconds(3).await;
    assert_eq!(stage.queued().await, ["go"]);
}

#[tokio::test(start_paused = true)]
#[ignore = "slow"]
async fn a_thousand_schedules_are_all_sent_and_their_dialogs_are_no_leak() {
    let stage = Stage::at_full_minute().await;
    let call = format!("EXEC ssbroker.schedule N'web', N'orders', @n, N'go', {MINUTELY};");
    stage.sql(&format!("DECLARE @n int = 0; WHILE @n < 1000 BEGIN SET @n += 1; {call} END;")).await;
    stage.next_minute().await;
    assert_eq!(stage.receive("dbo.Inbox", 1_000).await.len(), 1_000);
    assert_eq!(stage.finding("conversations-never-ended").await, None);
}
