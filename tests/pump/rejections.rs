//! The pump stores the errors of applications that nobody has read.

use ssbroker::{Broker, Delivery};
use ssbroker_emulator::{Fault, Faults, Trigger};

use super::dialogs::end_all;
use super::other_readers::with_message;
use super::stage::{Stage, send};
use super::teams::team;
use crate::support::{Embedded, InDatabase};

const STORED: &str = "ssbroker_internal.rejections";

/// Receives one message, and ends its conversation with the error 402.
pub(super) async fn reject(stage: &Stage, queue: &str, text: &str) {
    let sql = format!(
        "DECLARE @h uniqueidentifier; WAITFOR (RECEIVE TOP (1) @h = conversation_handle FROM {queue}), TIMEOUT 20000;
         END CONVERSATION @h WITH ERROR = 402 DESCRIPTION = N'{text}';"
    );
    stage.sql(&sql).await;
}

/// The number of errors and the latest text for each pair of services.
async fn state(login: &Broker, queue: &str) -> Vec<(i64, Option<String>)> {
    let call =
        format!("DECLARE @queue int = OBJECT_ID(N'{queue}'); EXEC ssbroker_internal.rejection_state @queue;");
    let rows = login.batch(&call).await.unwrap().into_rows();
    rows.iter().map(|row| (row.get("count").unwrap(), row.get("reason").unwrap())).collect()
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn an_unread_error_is_kept_whole_for_seven_days() {
    for (kind, text) in
        [("shared", "<Code>1</Code> &lt; \"5%\"\r\nö😀".to_owned()), ("separate", "<".repeat(3000))]
    {
        let stage = with_message(kind).await;
        reject(&stage, "dbo.Inbox", &text).await;
        stage.has(1, STORED).await;
        let query = "SELECT reason FROM ssbroker.rejections
            WHERE from_service_name = N'web' AND to_service_name = N'orders' AND error_code = 402;";
        assert_eq!(stage.sql(query).await[0].get::<String>(0).unwrap(), text);
        assert_eq!(stage.count("ssbroker.unsent").await, 0);

        for (hours, left) in [(167, 1), (2, 0)] {
            stage.sql(&format!("UPDATE {STORED} SET noted = DATEADD(hour, -{hours}, noted);")).await;
            stage.pass_minutes(0).await;
            assert_eq!(stage.count(STORED).await, left);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn an_error_behind_a_reply_is_left_to_the_reader_and_one_of_the_broker_is_stored() {
    let mut stage = with_message("separate").await;
    stage.sql("DECLARE @h uniqueidentifier; RECEIVE @h = conversation_handle FROM dbo.Inbox; SEND ON CONVERSATION @h (N'reply');").await;
    stage.sql(&end_all("far_service = N'web'", "WITH ERROR = 7 DESCRIPTION = N'no'")).await;
    stage.pass_minutes(1).await;
    assert_eq!(stage.sql("RECEIVE * FROM dbo.Replies;").await.len(), 2);
    stage.has(0, "ssbroker_internal.separate_dialogs").await;
    assert_eq!(stage.count(STORED).await, 0);

    stage.sql(&send("call", "")).await;
    stage.receive("dbo.Inbox", 1).await;
    stage.set("ERROR_BROKER_CONVERSATIONS").await;
    stage.has(0, "ssbroker_internal.separate_dialogs").await;
    assert_eq!(
        (stage.count(STORED).await, stage.count(&format!("{STORED} WHERE error_code < 0")).await),
        (1, 1)
    );
}

#[tokio::test(start_paused = true)]
async fn only_an_error_without_a_dead_letter_is_stored() {
    let stage = with_message("separate").await;
    stage.sql(&send("second", "")).await;
    reject(&stage, "dbo.Inbox", "by hand").await;
    let handler = |delivery: Delivery| async move { delivery.end_with_error(422, "by a worker").await };
    stage.broker.worker("dbo.Inbox", handler).run_until(stage.has(1, "ssbroker.dead_letters")).await.unwrap();
    stage.has(0, "ssbroker_internal.separate_dialogs").await;
    assert_eq!(state(&stage.broker, "").await, [(1, Some("by hand".to_owned()))]);
}

/// A watch with one event, which its consumer has yet to reject.
async fn with_event() -> (Stage, Faults) {
    let server = InDatabase::create(Embedded::start().await, "Shop").await;
    let faults = server.embedded.emulator.faults();
    let stage = Stage::on(server).await;
    stage.sql("CREATE TABLE dbo.Orders (id int PRIMARY KEY);").await;
    stage.succeed(&["watch", "add", "dbo.Orders", "--capture", "trigger", "--yes"]).await;
    stage.sql("INSERT INTO dbo.Orders VALUES (1);").await;
    (stage, faults)
}

fn storing() -> Trigger {
    Trigger::statement().containing("INSERT INTO [ssbroker_internal].[rejections]")
}

#[tokio::test(start_paused = true)]
async fn the_error_of_a_watchs_consumer_is_stored() {
    let (stage, _) = with_event().await;
    reject(&stage, "ssbroker_watch.Orders", "no index").await;
    stage.pass_minutes(0).await;
    assert_eq!(state(&stage.broker, "ssbroker_watch.Orders").await, [(1, Some("no index".to_owned()))]);
}

#[tokio::test(start_paused = true)]
async fn the_error_of_a_watchs_consumer_is_stored_once_if_the_pump_is_interrupted() {
    let (stage, faults) = with_event().await;
    let interruptions = [Fault::Deadlock, Fault::error(1222), Fault::CutBefore, Fault::CutAfter];
    for (earlier, interruption) in (0..).zip(interruptions) {
        let text = format!("{interruption:?}").replace('\'', "");
        let fault = faults.plan(storing(), interruption);
        reject(&stage, "ssbroker_watch.Orders", &text).await;
        stage.pass_minutes(0).await;

        assert_eq!(fault.struck(), 1);
        assert_eq!(state(&stage.broker, "ssbroker_watch.Orders").await, [(earlier + 1, Some(text))]);
        stage.sql(&format!("INSERT INTO dbo.Orders VALUES ({earlier} + 2);")).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_locked_table_of_errors_delays_the_error_but_no_message() {
    let (stage, _) = with_event().await;
    let lock = stage.hold(&format!("DELETE FROM {STORED} WITH (TABLOCKX)")).await;
    reject(&stage, "ssbroker_watch.Orders", "no index").await;
    stage.sql(&send("later", ", @key = N'k'")).await;
    assert_eq!(stage.receive("dbo.Inbox", 1).await, ["later"]);

    stage.pass_minutes(0).await;
    lock.finish(&stage, true).await;
    stage.pass_minutes(0).await;
    assert_eq!(state(&stage.broker, "ssbroker_watch.Orders").await, [(1, Some("no index".to_owned()))]);
}

#[tokio::test(start_paused = true)]
async fn an_error_that_can_never_be_stored_is_logged_and_does_not_block_the_pump() {
    const FILEGROUP_FULL: i32 = 1105;
    let (stage, faults) = with_event().await;
    let fault = faults.plan(storing().always(), Fault::error(FILEGROUP_FULL));
    reject(&stage, "ssbroker_watch.Orders", "no index").await;
    stage.pass_minutes(0).await;

    assert_eq!(fault.struck(), 1);
    assert!(stage.error_log().await.iter().any(|line| line.contains("Cannot store the error")));
    stage.has(0, "ssbroker_internal.pump_queue WITH (NOLOCK)").await;
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn only_the_two_sides_see_the_text_of_an_error() {
    let stage = Stage::empty_on_any_server().await;
    let (pay, news) = (team(&stage, "pay").await, team(&stage, "news").await);
    let sender = Broker::connect(&stage.login("shop").await).await.unwrap();
    let monitor = Broker::connect(&stage.login("watcher").await).await.unwrap();
    stage.sql("ALTER ROLE ssbroker_sender ADD MEMBER shop; GRANT RECEIVE ON dbo.pay_replies TO shop;").await;
    stage.sql("ALTER ROLE ssbroker_monitor ADD MEMBER watcher;").await;
    for (count, text) in [(1, "first"), (2, "account 4711")] {
        sender.batch("EXEC ssbroker.send @queue = N'pay';").await.unwrap();
        reject(&stage, "dbo.pay_queue", text).await;
        stage.has(count, STORED).await;
    }

    let latest = [(2, Some("account 4711".to_owned()))];
    assert_eq!(state(&sender, "").await, latest);
    assert_eq!(state(&pay, "dbo.pay_queue").await, latest);
    assert_eq!(state(&monitor, "").await, [(2, None)]);
    for (login, queue) in [(&news, ""), (&news, "dbo.pay_queue"), (&stage.broker, "dbo.news_queue")] {
        assert_eq!(state(login, queue).await.len(), 0);
    }
    for (login, rows) in [(&sender, 2), (&pay, 2), (&news, 0)] {
        assert_eq!(login.batch("SELECT * FROM ssbroker.rejections;").await.unwrap().into_rows().len(), rows);
        login.batch(&format!("SELECT * FROM {STORED};")).await.unwrap_err();
    }
}
