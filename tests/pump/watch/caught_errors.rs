//! The pump stores an error that a step survives once, keeps it out of the error log, and recovers when it ends.

use std::time::Duration;

use ssbroker_emulator::{Fault, Trigger};

use super::ORDERS;
use super::row_security::{POLICY, PREDICATE};
use crate::pump::stage::Stage;
use crate::support::{Embedded, InDatabase};

const ERRORS: &str = "ssbroker_internal.caught_errors";
const RELOAD: &str = "EXEC ssbroker_internal.start_backfill N'Orders', 1; EXEC ssbroker.wake_pump;";

/// Runs `work` on a watched table with one row, while the statement with this text fails for some seconds.
async fn with_fault(statement: &str, number: i32, work: &[&str]) -> Stage {
    let server = InDatabase::create(Embedded::start().await, "Shop").await;
    let stage = Stage::empty(server.clone()).await;
    stage.sql(&format!("{ORDERS} INSERT INTO dbo.Orders VALUES (1, 0);")).await;
    stage.watch("dbo.Orders", "trigger", &[]).await;

    let faults = server.embedded.emulator.faults();
    let planned = faults.plan(Trigger::statement().containing(statement).always(), Fault::error(number));
    for batch in work {
        stage.sql(batch).await;
    }
    tokio::time::sleep(Duration::from_secs(15)).await;
    assert!(planned.struck() > 0, "{statement} has not run");
    faults.clear();

    assert_eq!(stage.error_log().await, [""; 0]);
    stage
}

async fn assert_stored_once(stage: &Stage, step: &str) {
    let stored = format!("{ERRORS} WHERE step = N'{step}' AND reason LIKE N'%(error 8134 in %, line %)'");
    assert_eq!((stage.count(&stored).await, stage.count(ERRORS).await), (1, 1));
}

#[tokio::test(start_paused = true)]
async fn a_fence_that_cannot_read_its_queue_stores_the_error() {
    let stage = with_fault("status <> 3 AND message_type_name = N'DEFAULT'", 8134, &[RELOAD]).await;
    assert_stored_once(&stage, "pass_fences").await;
    assert_eq!(stage.changes(1).await, ["t"]);
    assert_eq!(stage.changes(1).await, ["r 1=0"]);
}

#[tokio::test(start_paused = true)]
async fn a_failed_count_of_hidden_rows_stores_the_error() {
    let stage = with_fault("COUNT_BIG(*) FROM [dbo].[Orders]", 8134, &[PREDICATE, POLICY]).await;
    assert_stored_once(&stage, "find_hidden_rows").await;
}

#[tokio::test(start_paused = true)]
async fn a_failed_check_of_the_row_count_stores_any_error_but_a_lock_timeout() {
    let truncate =
        async |number| with_fault("@only_locks = 1", number, &["TRUNCATE TABLE dbo.Orders;"]).await;
    assert_stored_once(&truncate(8134).await, "check_row_counts").await;
    assert_eq!(truncate(1222).await.count(ERRORS).await, 0);
}

#[tokio::test(start_paused = true)]
async fn an_error_that_only_lanes_sent_together_have_is_stored() {
    let insert = "INSERT INTO dbo.Orders (id) VALUES (2), (3), (4), (5), (6), (7), (8), (9);";
    let stage = with_fault("SET @plan = IIF(@rule", 8134, &[insert]).await;
    assert_stored_once(&stage, "send_lanes").await;
    assert_eq!(stage.changes(8).await.len(), 8);
}
