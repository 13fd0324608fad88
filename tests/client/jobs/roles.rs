//! The leases of a member of `ssbroker_consumer`, whose rows are behind a security predicate.

use ssbroker::{Delivery, HandlerError, HandlerResult, with_state};
use tokio::time::sleep;

use super::{Calls, DONE, HOUR, JOBS, QUEUE, Shop, seconds, shop, shop_on_any_server, spawn, store, text};
use crate::support::run_script;

const ROLES: &str = include_str!("../../../sql/18-roles.sql");
pub(super) const MEMBER: &str =
    "ALTER ROLE ssbroker_consumer ADD MEMBER app; GRANT RECEIVE ON dbo.Orders TO app;
    GRANT INSERT ON dbo.Done TO app;";
const RELEASED_PREDICATE: &str = "CREATE FUNCTION ssbroker.is_own_queue (@queue nvarchar(300))
    RETURNS TABLE WITH SCHEMABINDING AS RETURN SELECT 1 AS is_allowed
    WHERE ISNULL(IS_MEMBER(N'ssbroker_consumer'), 0) = 0 OR HAS_PERMS_BY_NAME(@queue, N'OBJECT', N'RECEIVE') = 1;";
const NEW_PREDICATE: &str =
    "sys.sql_modules WHERE object_id = OBJECT_ID(N'ssbroker.is_own_queue') AND definition LIKE N'%CASE%'";

/// Works for longer than a lease, and then ends as its body says.
async fn work(delivery: Delivery, calls: Calls) -> HandlerResult {
    calls.note(&delivery);
    sleep(seconds(50)).await;
    match text(&delivery).as_str() {
        "stores 0" => store(delivery).await,
        "fails 0" if delivery.attempt() == 1 => Err("no luck".into()),
        "postpones 0" => Err(HandlerError::retry_after(HOUR, "later")),
        _ => Ok(()),
    }
}

/// The emulator takes no schema lock on a queue. So the predicate waits for the table `Gate` instead.
async fn shop_with_gate() -> Shop {
    let shop = shop().await;
    shop.run("CREATE TABLE dbo.Gate (n int); INSERT INTO dbo.Gate VALUES (0)").await;
    shop.run(
        "CREATE FUNCTION dbo.after_gate (@name nvarchar(300)) RETURNS nvarchar(300) WITH SCHEMABINDING AS
        BEGIN RETURN CASE WHEN EXISTS (SELECT 1 FROM dbo.Gate WHERE n < 0) THEN NULL ELSE @name END; END",
    )
    .await;
    let script = ROLES.replace("HAS_PERMS_BY_NAME(@queue", "HAS_PERMS_BY_NAME(dbo.after_gate(@queue)");
    assert_ne!(script, ROLES);
    run_script(&shop.admin, &script).await;
    shop
}

/// Runs one job for each way to end, while another transaction has run `migration`.
async fn assert_jobs_end_once(shop: &Shop, migration: &str) {
    let calls = Calls::default();
    shop.run("EXEC ssbroker.set_jobs N'Orders', @keep_seconds = 3600").await;
    for name in ["succeeds", "stores", "fails", "postpones"] {
        shop.send_jobs(name, 1).await;
    }
    let app = shop.log_in(MEMBER).await;
    let _worker = spawn(app.worker(QUEUE, with_state(calls.clone(), work)).jobs(8));
    calls.until(4).await;
    let mut other = shop.admin.begin().await.unwrap();
    other.execute(migration, &[]).await.unwrap();
    sleep(seconds(70)).await;
    assert_eq!(shop.count("ssbroker.finished_jobs WITH (NOLOCK) WHERE attempts = 1").await, 2);
    for row in [
        "attempts = 1 AND first_reason = N'no luck' AND last_reason = N'no luck' AND first_failed IS NOT NULL",
        "attempts = 0 AND postponements = 1 AND started IS NULL AND lease IS NULL AND first_failed IS NULL",
    ] {
        assert_eq!(shop.count(&format!("{JOBS} WHERE lost_leases = 0 AND {row}")).await, 1, "{row}");
    }
    other.commit().await.unwrap();
    shop.expect(JOBS, 1, seconds(120)).await;
    assert_eq!(calls.attempts(), [1, 1, 1, 1, 2]);
    assert_eq!(shop.count(DONE).await, 1);
}

#[tokio::test(start_paused = true)]
async fn jobs_run_and_end_while_their_queue_is_locked() {
    assert_jobs_end_once(&shop_with_gate().await, "UPDATE dbo.Gate SET n = 1").await;
}

#[tokio::test(start_paused = true)]
async fn a_member_that_cannot_use_the_procedure_changes_its_rows_directly() {
    for change in ["DROP PROCEDURE ssbroker.change_lease", "DENY EXECUTE ON ssbroker.change_lease TO public"]
    {
        let shop = shop().await;
        shop.create_roles().await;
        shop.run(change).await;
        assert_jobs_end_once(&shop, "SELECT 1").await;
    }
}

#[tokio::test(start_paused = true)]
async fn the_procedure_changes_no_row_without_its_lease() {
    let shop = shop_on_any_server().await;
    let calls = Calls::default();
    shop.create_roles().await;
    shop.send_jobs("job", 2).await;
    let _worker = spawn(shop.admin.worker(QUEUE, with_state(calls.clone(), work)).jobs(2));
    calls.until(2).await;
    shop.run("UPDATE ssbroker.work_items SET lease = NULL, leased_until = NULL WHERE id = 2").await;
    let other_team = shop.log_in("ALTER ROLE ssbroker_consumer ADD MEMBER app").await;
    let delete = "DECLARE @wrong uniqueidentifier = NEWID(), @changed int;
        EXEC ssbroker.change_lease 1, @wrong, 0, 0, @changed OUTPUT;
        EXEC ssbroker.change_lease 2, NULL, 0, 0, @changed OUTPUT;";
    other_team.batch(delete).await.unwrap();
    for arguments in ["1, @wrong, 1", "2, NULL, 0"] {
        let finish =
            format!("DECLARE @wrong uniqueidentifier = NEWID(); EXEC ssbroker.finish_job {arguments};");
        assert_eq!(other_team.batch(&finish).await.unwrap_err().server().unwrap().number, 50901);
    }
    assert_eq!(shop.count(JOBS).await, 2);
}

async fn shop_with_released_predicate() -> Shop {
    let shop = shop_on_any_server().await;
    shop.run(RELEASED_PREDICATE).await;
    shop.run(
        "CREATE SECURITY POLICY ssbroker.work_items_by_queue
        ADD FILTER PREDICATE ssbroker.is_own_queue(queue_name) ON ssbroker.work_items",
    )
    .await;
    shop
}

#[tokio::test(start_paused = true)]
async fn an_upgrade_that_fails_keeps_the_old_predicate_and_its_policy() {
    let shop = shop_with_released_predicate().await;
    // This takes the name of a policy, so the script fails after it has dropped the old objects.
    shop.run("CREATE TABLE ssbroker.job_queues_by_queue (n int)").await;
    let policies = ROLES.split("\nGO").find(|batch| batch.contains("CREATE SECURITY POLICY")).unwrap();
    shop.admin.batch(policies).await.unwrap_err();
    assert_eq!(shop.count(NEW_PREDICATE).await, 0);
    assert_eq!(shop.count("sys.security_policies").await, 1);

    shop.run("DROP TABLE ssbroker.job_queues_by_queue").await;
    shop.create_roles().await;
    assert_eq!(shop.count(NEW_PREDICATE).await, 1);
    assert_eq!(shop.count("sys.security_policies").await, 6);
}

#[tokio::test(start_paused = true)]
async fn an_upgrade_keeps_a_predicate_that_another_policy_uses() {
    let shop = shop_with_released_predicate().await;
    shop.run("CREATE SECURITY POLICY dbo.mine ADD FILTER PREDICATE ssbroker.is_own_queue(body) ON dbo.Done")
        .await;
    shop.create_roles().await;
    assert_eq!(shop.count(NEW_PREDICATE).await, 0);
    assert_eq!(shop.count("sys.security_policies").await, 7);
}
