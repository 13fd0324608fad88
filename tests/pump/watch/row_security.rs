//! Rows that a security policy hides from a watch fail its check, unless they are accepted.

use std::time::Duration;

use super::deployments::command;
use super::{MODES, ORDERS, database};
use crate::pump::stage::Stage;

pub(super) const POLICY: &str =
    "CREATE SECURITY POLICY dbo.tenants ADD FILTER PREDICATE dbo.may_see(id) ON dbo.Orders;";
/// Hides the rows after the first from the watch.
pub(super) const PREDICATE: &str =
    "CREATE FUNCTION dbo.may_see (@id int) RETURNS TABLE WITH SCHEMABINDING AS RETURN
    SELECT 1 AS yes WHERE @id = 1 OR IS_MEMBER('db_owner') = 1 OR IS_MEMBER('auditors') = 1";
const ADMIT: &str = "ALTER ROLE auditors ADD MEMBER ssbroker_watch_Orders;";
const STALE: &str = "stale (watch-stale)";

async fn shop() -> Stage {
    let stage =
        database(&format!("{ORDERS} INSERT INTO dbo.Orders VALUES (1, 0), (2, 0); CREATE ROLE auditors;"))
            .await;
    stage.sql(PREDICATE).await;
    stage
}

async fn let_the_pump_count() {
    tokio::time::sleep(Duration::from_secs(15)).await;
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn a_backfill_that_misses_rows_is_announced_and_fails_the_check_until_they_are_sent() {
    for mode in MODES {
        let stage = shop().await;
        stage.sql(POLICY).await;
        let add = format!("watch add dbo.Orders --capture {mode} --backfill");
        let (_, said) = command(&stage, &add).await;
        assert!(said.contains("can see 1 of 2 rows") && said.contains("would send 1 row "), "{said}");
        assert_eq!(stage.count("sys.database_principals WHERE name LIKE N'ssbroker%'").await, 0);

        let (_, said) = command(&stage, &format!("{add} --yes")).await;
        assert!(said.contains("hides rows") && !said.contains("complete"), "{said}");
        assert_eq!(stage.changes(1).await, ["r 1=0"]);
        stage.fail(&["watch", "list", "--check"]).await;

        stage.sql(ADMIT).await;
        assert_eq!(stage.state().await, STALE);
        assert!(command(&stage, "watch refresh Orders").await.1.contains("can see 2 of 2 rows"));
        assert!(!command(&stage, "watch refresh Orders --yes").await.1.contains("warning"));
        assert_eq!(stage.changes(2).await, ["r 1=0", "r 2=0"]);
        assert_eq!(stage.state().await, "healthy");
    }
}

#[tokio::test(start_paused = true)]
async fn change_tracking_fails_the_check_while_rows_are_hidden_and_after_it_has_missed_a_change() {
    let stage = shop().await;
    stage.watch("dbo.Orders", "tracking", &[]).await;
    for (changed, afterwards) in [("id = 1", "healthy"), ("id > 0", STALE)] {
        stage.sql(POLICY).await;
        assert_eq!(stage.state().await, STALE);
        stage.sql(&format!("UPDATE dbo.Orders SET n = 1 WHERE {changed};")).await;
        assert_eq!(stage.changes(1).await, ["u 1=1"]);
        stage.sql("DROP SECURITY POLICY dbo.tenants;").await;
        assert_eq!(stage.state().await, afterwards);
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn hidden_rows_are_accepted_until_a_reload_or_until_they_become_visible() {
    for mode in MODES {
        let stage = shop().await;
        stage.watch("dbo.Orders", mode, &[]).await;
        stage.sql(POLICY).await;
        for is_reloaded in [false, true] {
            if is_reloaded {
                command(&stage, "watch reload Orders --yes").await;
                assert_eq!(stage.changes(2).await, ["r 1=1", "t"]);
                assert_eq!(stage.state().await, STALE, "{mode}");
            }
            command(&stage, "watch refresh Orders --no-reload --yes").await;
            stage.sql("UPDATE dbo.Orders SET n = 1;").await;
            let_the_pump_count().await;
            stage.changes(if mode == "trigger" { 2 } else { 1 }).await;
            assert!(command(&stage, "watch refresh --all --yes").await.1.contains("is up to date"), "{mode}");
            command(&stage, "watch list --check").await;
        }
        stage.sql(ADMIT).await;
        let_the_pump_count().await;
        assert_eq!(stage.state().await, STALE, "{mode}");
    }
}

#[tokio::test(start_paused = true)]
async fn an_open_delete_is_not_mistaken_for_a_hidden_row() {
    for mode in MODES {
        let stage = shop().await;
        stage.watch("dbo.Orders", mode, &[]).await;
        stage.sql(&format!("{ADMIT} {POLICY}")).await;
        let open = stage.hold("DELETE FROM dbo.Orders WHERE id = 2").await;
        assert_eq!(stage.state().await, "healthy", "{mode}");
        stage.sql("EXEC ssbroker_internal.start_backfill N'Orders', 0; EXEC ssbroker.wake_pump;").await;
        let_the_pump_count().await;
        open.finish(&stage, false).await;
        assert_eq!(stage.changes(2).await, ["r 1=0", "r 2=0"]);
        assert_eq!(stage.state().await, "healthy", "{mode}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_backfill_from_before_the_rows_were_counted_is_not_trusted() {
    let stage = shop().await;
    stage.watch("dbo.Orders", "trigger", &["--backfill"]).await;
    stage.changes(2).await;
    stage.sql(POLICY).await;
    let_the_pump_count().await;
    assert_eq!(stage.state().await, "watch-row-security");

    // As after an upgrade from version 5.
    stage.sql("UPDATE ssbroker_internal.watches SET has_hidden_rows = NULL, count_at = NULL;").await;
    let_the_pump_count().await;
    assert_eq!(stage.state().await, STALE);
}
