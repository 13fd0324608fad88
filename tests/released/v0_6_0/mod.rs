//! The rejections, quiet dialogs and schedules in a database of commit ad0acdc6 survive `setup upgrade`.

use std::time::Duration;

use tokio::time::sleep;

use super::releases::v0_6_0::RELEASE;
use crate::pump::stage::{DAY, Stage};

const REJECTION: &str = "ssbroker.rejections WHERE error_code = 402 AND reason = N'the card was declined'";

async fn released() -> Stage {
    let stage = RELEASE.restore_with(&[include_str!("written/rejections.sql")]).await;
    sleep(Duration::from_secs(90)).await;
    stage.has(1, REJECTION).await;
    stage.has(1, "ssbroker_internal.separate_dialogs WHERE quiet_since IS NOT NULL").await;
    stage.receive("dbo.Hooks", 1).await;
    stage
}

async fn assert_all_is_kept(stage: &Stage) {
    sleep(Duration::from_secs(720)).await;
    assert_eq!(stage.receive("dbo.Mails", 1).await, ["delayed"]);
    assert_eq!(stage.receive("dbo.Hooks", 1).await, ["tick"]);
    stage.pass_minutes(DAY).await;
    stage.has(0, "ssbroker_internal.separate_dialogs WHERE to_service_name = N'//Invoices'").await;

    assert_eq!(stage.count(REJECTION).await, 1);
    assert!(stage.finding("messages-rejected").await.is_some());
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn an_upgrade_keeps_them_and_the_scripts_of_that_commit_do_not_undo_it() {
    let stage = released().await;
    RELEASE.upgrade_and_repeat_script(&stage).await;
    assert_all_is_kept(&stage).await;
    assert_eq!(stage.finding("objects-outdated").await, None);
}
