//! The errors that the pump of commit 8a9e6933 has caught survive an upgrade.

use super::releases::v0_10_0::RELEASE;

/// Stores an error as a CATCH block of the pump does.
const CATCH: &str = "
    BEGIN TRY
        THROW 50000, N'the table is gone', 1;
    END TRY
    BEGIN CATCH
        EXEC ssbroker_internal.store_error N'read_watches', N'Prices';
    END CATCH;";

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn an_upgrade_keeps_the_caught_errors_and_the_scripts_of_that_commit_do_not_undo_it() {
    let stage = RELEASE.restore_with(&[CATCH]).await;
    RELEASE.upgrade_and_repeat_script(&stage).await;

    let rows =
        "ssbroker_internal.caught_errors WHERE subject = N'Prices' AND reason LIKE N'the table is gone%'";
    assert_eq!(stage.count(rows).await, 1);
    assert_eq!(stage.finding("objects-outdated").await, None);
}
