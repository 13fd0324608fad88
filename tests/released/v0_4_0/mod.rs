//! The separate dialogs, held keys and settings of targets in a database of commit 5ee63795 survive `setup upgrade`.

use super::releases::v0_4_0::RELEASE;
use crate::pump::stage::{DAY, Stage};

const SEPARATE_DIALOGS: &str = "ssbroker_internal.separate_dialogs";

async fn released() -> Stage {
    let stage = RELEASE.restore_with(&[include_str!("written/targets.sql")]).await;
    stage.has(3, SEPARATE_DIALOGS).await;
    stage.has(2, "ssbroker_internal.outgoing WHERE hold_id > 0").await;
    stage
}

async fn assert_all_is_kept(stage: &Stage) {
    // A new message waits behind the held ones.
    stage.sql("EXEC ssbroker.send N'//Web', N'//Mails', N'fourth', @key = N'7';").await;
    for text in ["first", "second", "third", "fourth"] {
        stage.has(1, "dbo.Mails").await;
        assert_eq!(stage.receive("dbo.Mails", 1).await, [text]);
    }
    assert_eq!(stage.receive("dbo.Invoices", 2).await, ["invoice", "invoice"]);
    assert_eq!(stage.count(SEPARATE_DIALOGS).await, 6);

    stage.sql(&"EXEC ssbroker.send N'//Web', N'//Hooks', N'hook', @key = N'7';".repeat(2)).await;
    stage.has(2, "dbo.Hooks").await;
    assert_eq!(stage.count("sys.conversation_endpoints WHERE far_service = N'//Hooks'").await, 1);

    // The pump closes a dialog at its first check after an idle day.
    tokio::time::sleep(std::time::Duration::from_secs(700)).await;
    stage.pass_minutes(DAY).await;
    stage.has(0, SEPARATE_DIALOGS).await;
    let open =
        "sys.conversation_endpoints WHERE far_service IN (N'//Mails', N'//Invoices') AND state <> 'CD'";
    assert_eq!(stage.count(open).await, 0);
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn an_upgrade_keeps_them_and_the_scripts_of_that_commit_do_not_undo_it() {
    let stage = released().await;
    RELEASE.upgrade_and_repeat_script(&stage).await;
    assert_all_is_kept(&stage).await;
    assert_eq!(stage.finding("objects-outdated").await, None);
}
