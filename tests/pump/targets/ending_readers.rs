//! Recurring schedules and watches, with their defaults, against readers that end each conversation.
//!
//! They do not fit the matrix of `peers.rs`. A schedule waits until its previous run is received, and a watch has a queue
//! of its own.

use uuid::Uuid;

use super::*;
use crate::pump::stage::Random;

const ENDINGS: [&str; 2] = ["", "WITH CLEANUP"];

/// Receives the next message, and returns its conversation and its text.
async fn take(stage: &Stage, queue: &str) -> (Uuid, String) {
    let receive = format!(
        "WAITFOR (RECEIVE TOP (1) conversation_handle, CAST(message_body AS nvarchar(max)) FROM {queue}), TIMEOUT 60000;"
    );
    let rows = stage.sql(&receive).await;
    assert_eq!(rows.len(), 1, "a message to {queue} is lost");
    (rows[0].get(0).unwrap(), rows[0].get(1).unwrap())
}

async fn end(stage: &Stage, conversation: Uuid, ending: &str) {
    stage.sql(&format!("END CONVERSATION '{conversation}' {ending};")).await;
}

async fn assert_pump_closes(stage: &Stage, endpoints: &str) {
    // After WITH CLEANUP, the pump first has to find the dialog idle, and then waits again.
    for minutes in [1, 10, 10] {
        stage.pass_minutes(minutes).await;
    }
    stage.has(0, endpoints).await;
    stage.has(0, SEPARATE).await;
    assert_eq!(stage.logged_problems().await, [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn the_end_of_a_run_does_not_delete_the_next_one() {
    let stage = with_pump().await;
    let mut previous = None;
    for number in 0..5 {
        let save_and_run = format!(
            "EXEC ssbroker.schedule N'web', N'orders', N'n', N'{}', @contract = N'Classic', @type = N'Work',
                 @cron = N'0 0 29 2 *';
             EXEC ssbroker_internal.change_schedule N'web', N'n', 'run';",
            text(number)
        );
        assert_eq!(stage.sql(&save_and_run).await[0].get::<String>("outcome").unwrap(), "sent");

        // The reader ends the previous run only now, while this one is unread.
        if let Some(conversation) = previous {
            end(&stage, conversation, ENDINGS[number % 2]).await;
        }
        let (conversation, body) = take(&stage, "dbo.Orders").await;
        assert_eq!(body, text(number));
        previous = Some(conversation);
    }

    end(&stage, previous.unwrap(), "").await;
    assert_pump_closes(&stage, OPEN).await;
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn a_watch_loses_no_event_and_leaves_nothing_open() {
    // More than the 16 lanes, so that shared dialogs would carry several events.
    const ROWS: i64 = 24;
    let mut random = Random::new(1);
    for mode in ["trigger", "tracking"] {
        let stage = with_pump().await;
        stage.sql("CREATE TABLE dbo.Items (id int NOT NULL PRIMARY KEY);").await;
        stage.succeed(&["watch", "add", "dbo.Items", "--capture", mode, "--yes"]).await;
        stage.sql(&format!("INSERT INTO dbo.Items SELECT value FROM GENERATE_SERIES(1, {ROWS});")).await;

        let mut ids = Vec::new();
        for _ in 0..ROWS {
            let (conversation, body) = take(&stage, "ssbroker_watch.Items").await;
            // The pump may send the next event of this lane before the end.
            tokio::time::sleep(Duration::from_millis(random.below(100) as u64)).await;
            end(&stage, conversation, ENDINGS[random.below(2)]).await;

            let event: serde_json::Value = serde_json::from_str(&body).unwrap();
            ids.push(event["after"]["id"].as_i64().unwrap());
        }
        ids.sort_unstable();
        assert_eq!(ids, Vec::from_iter(1..=ROWS), "{mode}");

        let open = "sys.conversation_endpoints WITH (NOLOCK) WHERE state <> 'CD' AND (far_service = N'//ssbroker/watch/Items'
            OR service_id IN (SELECT service_id FROM sys.services WHERE name = N'//ssbroker/watch/Items'))";
        assert_pump_closes(&stage, open).await;
    }
}
