//! The recorded and unknown targets in a database of commit d29c1d16 survive `setup upgrade` with their messages.

use std::time::Duration;

use tokio::time::sleep;

use super::releases::v0_5_0::RELEASE;
use crate::pump::stage::{DAY, Stage};

const SEPARATE_DIALOGS: &str = "ssbroker_internal.separate_dialogs";

async fn released() -> Stage {
    let stage = RELEASE.restore_with(&[include_str!("written/targets.sql")]).await;
    stage.has(2, SEPARATE_DIALOGS).await;
    stage.has(1, "ssbroker_internal.outgoing WHERE hold_id > 0").await;
    stage
}

async fn assert_all_is_kept(stage: &Stage) {
    for (service, text) in [("//Hooks", "hook"), ("//Invoices", "invoice")] {
        stage.sql(&format!("EXEC ssbroker.send N'//Web', N'{service}', N'{text}';")).await;
    }
    assert_eq!(stage.receive("dbo.Hooks", 2).await, ["hook", "hook"]);
    assert_eq!(stage.receive("dbo.Invoices", 2).await, ["invoice", "invoice"]);
    assert_eq!(stage.receive("dbo.Mails", 2).await, ["first", "second"]);
    // The recorded target still shares its dialogs.
    assert_eq!(stage.count(SEPARATE_DIALOGS).await, 4);

    sleep(Duration::from_secs(600)).await;
    assert_eq!(stage.receive("dbo.Invoices", 1).await, ["delayed"]);

    sleep(Duration::from_secs(1_800)).await;
    stage.pass_minutes(DAY).await;
    stage.has(0, SEPARATE_DIALOGS).await;
    stage.has(0, "sys.conversation_endpoints WHERE far_service = N'//Web' AND state <> 'CD'").await;
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn an_upgrade_keeps_them_and_the_scripts_of_that_commit_do_not_undo_it() {
    let stage = released().await;
    RELEASE.upgrade_and_repeat_script(&stage).await;
    assert_all_is_kept(&stage).await;
    assert_eq!(stage.finding("objects-outdated").await, None);
}
