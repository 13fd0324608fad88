//! An upgrade keeps the errors and delivered dialogs that commit b841e8c2 has stored.

use super::releases::v0_8_0::RELEASE;
use crate::pump::stage::Stage;

const ERRORS: &str = include_str!("written/errors.sql");

/// The calls with which a sender of that commit finds out what has become of a failed dialog.
const COUNT: &str = "
    DECLARE @handle uniqueidentifier = (SELECT conversation_handle FROM ssbroker_internal.rejections);
    DECLARE @unsent bigint, @last bigint, @is_delivered bit;
    EXEC ssbroker_internal.count_unsent @handle, @unsent OUTPUT, @last OUTPUT, @is_delivered OUTPUT;
    SELECT @is_delivered AS is_delivered;
    EXEC ssbroker_internal.count_undelivered N'//Web', N'//Invoices', N'DEFAULT', 7;";

async fn assert_kept_and_delivered(stage: &Stage) {
    assert_eq!(stage.count("ssbroker.rejections WHERE error_code = 402").await, 1);
    assert!(stage.finding("messages-rejected").await.is_some());

    let results = stage.broker.batch(COUNT).await.unwrap();
    let [dialog, destination] = [0, 1].map(|set| &results.sets()[set].rows()[0]);
    assert!(dialog.get::<bool>("is_delivered").unwrap());
    let counts = ["pending", "unsent", "last_unsent"].map(|name| destination.get::<i64>(name).unwrap());
    assert_eq!(counts, [0, 0, 7]);
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn an_upgrade_keeps_the_rows_and_the_scripts_of_that_commit_do_not_undo_it() {
    let stage = RELEASE.restore_with(&[ERRORS]).await;
    assert_kept_and_delivered(&stage).await;

    RELEASE.upgrade_and_repeat_script(&stage).await;
    assert_kept_and_delivered(&stage).await;
    assert_eq!(stage.finding("objects-outdated").await, None);
}
