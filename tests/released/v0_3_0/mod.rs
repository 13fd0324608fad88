//! The schedules, settings and history in a database of commit 21f36eab survive `setup upgrade`.

use std::time::Duration;

use tokio::time::sleep;

use super::releases::v0_3_0::RELEASE;
use crate::pump::stage::Stage;

async fn released() -> Stage {
    let rows = [include_str!("written/settings.sql"), include_str!("written/history.sql")];
    RELEASE.restore_with(&rows).await
}

async fn assert_all_is_kept(stage: &Stage) {
    assert!(stage.succeed(&["schedule", "list"]).await.contains("basket 7"));
    assert!(stage.succeed(&["jobs", "set", "dbo.Mails"]).await.contains("100"));
    assert!(stage.succeed(&["jobs", "list", "--state", "finished", "--json"]).await.contains(r#""id":1000"#));
    assert!(stage.finding("jobs-paused").await.is_some());
    sleep(Duration::from_secs(130)).await;
    assert_eq!(stage.receive("dbo.Mails", 1).await, ["reminder"]);
    assert_eq!(stage.receive("dbo.Hooks", 1).await, ["report"]);
    stage.broker.sender("//Web", "//Mails").send("DEFAULT", "new").await.unwrap();
    assert_eq!(stage.count("dbo.Mails").await, 1);
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn an_upgrade_keeps_them_and_the_scripts_of_that_commit_do_not_undo_it() {
    let stage = released().await;
    RELEASE.upgrade_and_repeat_script(&stage).await;
    assert_all_is_kept(&stage).await;
    assert_eq!(stage.finding("objects-outdated").await, None);
}
