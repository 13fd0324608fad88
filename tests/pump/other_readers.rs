//! The pump ends no conversation that a hand-written reader still uses.

use std::time::Duration;

use tokio::time::sleep;

use super::dialogs::end_all;
use super::stage::{DAY, Stage, send};

const KINDS: [&str; 2] = ["shared", "separate"];
const TARGET: &str = "far_service = N'web'";
const INITIATOR: &str = "far_service = N'orders'";
const ENDPOINTS: &str = "sys.conversation_endpoints WITH (NOLOCK) WHERE far_service IN (N'web', N'orders')";

/// With one unread message on a dialog of this kind, which the pump has seen.
pub(super) async fn with_message(kind: &str) -> Stage {
    let stage = Stage::start().await;
    stage.sql(&format!("EXEC ssbroker.set_target N'orders', N'{kind}'; {}", send("call", ""))).await;
    stage.pass_minutes(0).await;
    stage
}

/// Runs a statement with the handle of one side in `@h`.
async fn on_side(stage: &Stage, side: &str, statement: &str) {
    let declare =
        format!("DECLARE @h uniqueidentifier = (SELECT conversation_handle FROM {ENDPOINTS} AND {side});");
    stage.sql(&format!("{declare} {statement};")).await;
}

async fn assert_open_after(stage: &Stage, steps: &[u32]) {
    for &minutes in steps {
        stage.pass_minutes(minutes).await;
    }
    assert_eq!(stage.count(&format!("{ENDPOINTS} AND state = 'CO'")).await, 2, "after {steps:?}");
}

async fn assert_closes(stage: &Stage) {
    for minutes in [11, DAY, 11] {
        stage.pass_minutes(minutes).await;
    }
    stage.has(0, &format!("{ENDPOINTS} AND state <> 'CD'")).await;
    for table in ["dialogs", "separate_dialogs"] {
        stage.has(0, &format!("ssbroker_internal.{table} WHERE to_service_name = N'orders'")).await;
    }
    assert_eq!(stage.logged_problems().await, [""; 0]);
}

#[tokio::test(start_paused = true)]
#[ignore = "slow"]
async fn a_reader_has_ten_minutes_after_an_outage_and_after_each_message() {
    for kind in KINDS {
        let stage = with_message(kind).await;
        assert_open_after(&stage, &[11, 60]).await;
        stage.receive("dbo.Inbox", 1).await;
        assert_open_after(&stage, &[10, 9]).await;

        for (side, queue) in [(TARGET, "dbo.Replies"), (INITIATOR, "dbo.Inbox")] {
            on_side(&stage, side, "SEND ON CONVERSATION @h (N'more')").await;
            assert_eq!(stage.receive(queue, 1).await, ["more"]);
            assert_open_after(&stage, &[2, 7]).await;
        }
        assert_closes(&stage).await;
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "slow"]
async fn a_timer_of_either_side_keeps_the_conversation_until_it_is_read() {
    for kind in KINDS {
        for (side, queue) in [(TARGET, "dbo.Inbox"), (INITIATOR, "dbo.Replies")] {
            let stage = with_message(kind).await;
            stage.receive("dbo.Inbox", 1).await;
            on_side(&stage, side, "BEGIN CONVERSATION TIMER (@h) TIMEOUT = 45").await;
            assert_open_after(&stage, &[11, 11, 11]).await;
            stage.has(1, queue).await;
            assert_open_after(&stage, &[11, 11, 11, 9]).await;

            assert_eq!(stage.sql(&format!("RECEIVE * FROM {queue};")).await.len(), 1);
            assert_open_after(&stage, &[2, 7]).await;
            assert_closes(&stage).await;
        }
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "slow"]
async fn a_timer_during_the_ten_minutes_starts_them_again() {
    for kind in KINDS {
        let stage = with_message(kind).await;
        stage.receive("dbo.Inbox", 1).await;
        assert_open_after(&stage, &[11, 7]).await;
        on_side(&stage, TARGET, "BEGIN CONVERSATION TIMER (@h) TIMEOUT = 80").await;
        sleep(Duration::from_secs(81)).await;
        assert_eq!(stage.sql("RECEIVE * FROM dbo.Inbox;").await.len(), 1);
        assert_open_after(&stage, &[2, 7]).await;
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "slow"]
async fn the_unread_message_of_a_dropped_or_withdrawing_sender_becomes_unsent() {
    for (change, code) in [
        ("DROP SERVICE web;", -8470),
        ("DROP SERVICE web; CREATE SERVICE web ON QUEUE dbo.Replies;", -8470),
        (&end_all(INITIATOR, "WITH ERROR = 9 DESCRIPTION = N'withdrawn'"), 9),
    ] {
        let stage = with_message("separate").await;
        stage.receive("dbo.Inbox", 1).await;
        stage.sql(&send("unread", "")).await;
        stage.sql(change).await;
        let kept = "message_sequence_number = 0 AND CAST(message_body AS nvarchar(9)) = N'unread'";
        stage.has(1, &format!("ssbroker.unsent WHERE error_code = {code} AND {kept}")).await;
        // The reader of the first message can still end its conversation.
        assert_eq!(stage.count(&format!("{ENDPOINTS} AND {TARGET} AND state = 'ER'")).await, 1);

        assert_closes(&stage).await;
        assert_eq!((stage.count("ssbroker.unsent").await, stage.count("dbo.Inbox").await), (1, 0));
        assert_eq!(stage.count("ssbroker.rejections").await, if code > 0 { 2 } else { 0 });
    }
}
