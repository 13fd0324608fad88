//! The unread Error messages in a database of commit 17e6fa89 keep waiting after `setup upgrade`.

use std::time::Duration;

use tokio::time::sleep;

use super::common::OBJECTS;
use super::common::database::restore;
use super::releases::v0_7_0::RELEASE;
use crate::pump::stage::Stage;

const UNREAD: &str = "ssbroker_internal.unread_errors";

async fn released() -> Stage {
    let stage = RELEASE.restore_with(&[include_str!("written/errors.sql")]).await;
    stage.has(2, UNREAD).await;
    stage
}

/// A reader takes one of the two errors. Only its rejection is removed.
async fn assert_both_wait_for_their_reader(stage: &Stage) {
    sleep(Duration::from_secs(60)).await;
    assert_eq!(stage.count("dbo.Web").await, 2);
    assert_eq!(stage.count("ssbroker.rejections").await, 2);

    stage
        .sql(
            "DECLARE @handle uniqueidentifier = (SELECT conversation_handle FROM dbo.Web
                WHERE CAST(message_body AS nvarchar(max)) LIKE N'%<Code>402<%');
             RECEIVE message_type_name FROM dbo.Web WHERE conversation_handle = @handle;",
        )
        .await;
    sleep(Duration::from_secs(120)).await;

    stage.has(1, UNREAD).await;
    assert_eq!(stage.count("ssbroker.rejections WHERE error_code = 402").await, 0);
    assert_eq!(stage.count("ssbroker.rejections WHERE reason = N'the order was withdrawn'").await, 1);
    assert!(stage.finding("messages-rejected").await.is_some());
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn an_upgrade_keeps_them_and_the_scripts_of_that_commit_do_not_undo_it() {
    let stage = released().await;
    RELEASE.upgrade_and_repeat_script(&stage).await;
    assert_both_wait_for_their_reader(&stage).await;
    assert_eq!(stage.finding("objects-outdated").await, None);
}

#[tokio::test(start_paused = true)]
async fn a_script_can_still_insert_the_pending_messages_into_three_columns() {
    let stage = restore([OBJECTS]).await;
    stage.install().await;
    let rows = stage
        .sql(
            "DECLARE @handle uniqueidentifier;
             DECLARE @pending TABLE (number bigint, type sysname, body varbinary(max));
             BEGIN DIALOG @handle FROM SERVICE [//Web] TO SERVICE '//Elsewhere' WITH ENCRYPTION = OFF;
             SEND ON CONVERSATION @handle;
             INSERT INTO @pending EXEC ssbroker.pending_messages @handle, -1;
             SELECT type FROM @pending;",
        )
        .await;
    assert_eq!(rows[0].get::<String>(0).unwrap(), "DEFAULT");
}
