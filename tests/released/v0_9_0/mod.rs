//! The programs of commit cd22491d can still call the procedures that it added or extended.

use super::common::OBJECTS;
use super::common::database::restore;
use super::releases::v0_9_0::RELEASE;
use crate::pump::stage::Stage;
use crate::support::run_script;

/// Three stored jobs, of which one is leased.
const JOBS: &str = include_str!("../v0_2_0/written/rows.sql");

const CALLS: &str = "
    DECLARE @id bigint, @lease uniqueidentifier, @with_stored bigint, @without_stored bigint;
    SELECT @id = id, @lease = lease FROM ssbroker.work_items WHERE lease IS NOT NULL;
    EXEC ssbroker.finish_job @id, @lease, 1;

    EXEC ssbroker.any_pending 1, @with_stored OUTPUT;
    EXEC ssbroker.any_pending 0, @without_stored OUTPUT;
    SELECT @with_stored, @without_stored;

    EXEC ssbroker_internal.count_undelivered N'//Web', N'//Invoices', N'DEFAULT', 7, '2027-01-02';";

async fn assert_calls_work(stage: &Stage) {
    let results = stage.broker.batch(CALLS).await.unwrap();
    let [pending, destination] = [0, 1].map(|set| &results.sets()[set].rows()[0]);

    assert_eq!(stage.count("ssbroker.work_items").await, 2);
    assert_eq!([0, 1].map(|column| pending.get::<Option<i64>>(column).unwrap()), [None, Some(0)]);
    let counts = ["pending", "unsent", "last_unsent"].map(|name| destination.get::<i64>(name).unwrap());
    assert_eq!(counts, [0, 0, 7]);
}

#[tokio::test(start_paused = true)]
async fn the_calls_of_that_commit_work_on_a_new_installation() {
    let stage = restore([OBJECTS]).await;
    stage.install().await;
    run_script(&stage.broker, JOBS).await;
    assert_calls_work(&stage).await;
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn an_upgrade_keeps_the_rows_and_the_scripts_of_that_commit_do_not_undo_it() {
    let stage = RELEASE.restore_with(&[JOBS]).await;
    RELEASE.upgrade_and_repeat_script(&stage).await;

    assert_calls_work(&stage).await;
    assert_eq!(stage.finding("objects-outdated").await, None);
}
