//! The upgrade from a schema that shared dialogs by default.

use super::*;
use crate::support::written_by;

/// `orders` has an open shared dialog, only a delay names `far`, and `web` is not in use.
async fn before_the_upgrade() -> Stage {
    let stage = without_pump().await;
    run_script(&stage.broker, &written_by("v0_10_0", "sql/tables.sql")).await;
    stage.sql(&burst(2, KEY)).await;
    stage.sql("EXEC ssbroker.send N'web', N'far', N'x', @after_seconds = 3600, @key = N'k';").await;
    stage.has(2, QUEUED).await;
    stage
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn an_upgrade_keeps_and_lists_what_is_in_use() {
    for way in ["setup upgrade --yes", "watch add dbo.Handled --capture trigger --yes", "library"] {
        let stage = before_the_upgrade().await;
        let log = crate::support::Log::capture();
        let remarks = if way == "library" {
            stage.broker.ensure_tables(&[Table::SendProcedure]).await.unwrap().into_result().unwrap();
            log.lines_with("stays shared").concat()
        } else {
            String::from_utf8(stage.run_with(&Vec::from_iter(way.split(' ')), "").await.stderr).unwrap()
        };

        for part in
            ["orders stays shared for the keys", "far stays shared;", "set_target N'far', N'separate'"]
        {
            assert!(remarks.contains(part) && !remarks.contains("web stays"), "{way}: {remarks}");
        }
        orders(&stage.broker).key("k").send_all(messages(2)).await.unwrap();
        orders(&stage.broker).send_all(messages(2)).await.unwrap();
        stage.sql("EXEC ssbroker.send N'web', N'far', N'x', @key = N'k';").await;
        assert_eq!(stage.count(SEPARATE).await, 2, "{way}");
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn a_record_replaces_what_the_upgrade_has_kept_and_a_second_installation_keeps_nothing() {
    let stage = before_the_upgrade().await;
    stage.install().await;
    assert_eq!(stage.rule().await, "separate for now");
    stage.record("dbo.Orders").await;
    assert_eq!(stage.rule().await, "shared by record");

    stage.set_target(None).await;
    stage.install().await;
    assert_eq!(stage.rule().await, "unknown");
}
