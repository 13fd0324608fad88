//! Job queues that are paused, limited, slowed, deserted, renamed or dropped.

use ssbroker::client::{Broker, Table};
use ssbroker::diagnosis::Finding;

use super::shop::{Street, found, ids, problems};
use crate::support::run_script;

const RESUME: &str = "EXEC ssbroker.set_jobs N'dbo.Orders', @paused = 0";
/// What a living consumer of jobs does.
const REPORT: &str =
    "EXEC ssbroker.set_jobs N'dbo.Orders'; UPDATE ssbroker.job_queues SET consumer_seen = SYSUTCDATETIME()";
const MESSAGE: &str = "queue_name, service_name, service_contract_name, message_type_name, conversation_handle, \
                       conversation_group_id, message_sequence_number, attempts";
const VALUES: &str = "N'[dbo].[Orders]', N'//orders', N'//order', N'//new', NEWID(), NEWID(), 0, 1";

async fn shop_with_tables(street: &Street, script: &str) -> Broker {
    let shop = street.shop(script).await;
    let tables = [Table::DeadLetters, Table::Retries, Table::WorkItems];
    shop.ensure_tables(&tables).await.unwrap().into_result().unwrap();
    shop
}

/// Adds jobs that are due. `error` is T-SQL, in which `@n` counts them.
async fn add_jobs(shop: &Broker, count: u32, error: &str) {
    let insert = format!(
        "DECLARE @n int = 0; WHILE @n < {count} BEGIN SET @n += 1; INSERT ssbroker.work_items ({MESSAGE}, stored, due, \
         validation, priority, lost_leases, last_reason) VALUES ({VALUES}, SYSUTCDATETIME(), SYSUTCDATETIME(), N'N', 5, 0, \
         {error}); END"
    );
    shop.batch(&insert).await.unwrap();
}

async fn add_dead_letter(shop: &Broker) {
    let insert = format!(
        "INSERT ssbroker.dead_letters ({MESSAGE}, parked, cause, reason) VALUES ({VALUES}, SYSUTCDATETIME(), N'attempts', N'')"
    );
    shop.batch(&insert).await.unwrap();
}

/// The only error or warning, which must have this id and mention these texts.
async fn only(shop: &Broker, id: &str, texts: &[&str]) -> Finding {
    let mut found = problems(shop).await;
    assert_eq!(ids(&found), [id], "{found:#?}");
    super::assert_deletions_are_stated(&found);
    let finding = found.remove(0);
    for text in texts {
        assert!(finding.seen.contains(text) || finding.cure.contains(text), "{text}: {finding:#?}");
    }
    finding
}

async fn count(shop: &Broker, rows: &str) -> i32 {
    shop.batch(&format!("SELECT COUNT(*) FROM {rows}")).await.unwrap().first_row().unwrap().get(0).unwrap()
}

async fn log_in(street: &Street, shop: &Broker, grants: &str) -> Broker {
    shop.batch(&format!(
        "CREATE LOGIN guest2 WITH PASSWORD = N'Just-enough-1'; CREATE USER guest2; {grants}"
    ))
    .await
    .unwrap();
    let owner = street.emulator().connection_string("Shop");
    let login = owner.replace("=sa;", "=guest2;").replace(street.emulator().password(), "Just-enough-1");
    Broker::connect(&login).await.unwrap()
}

#[tokio::test(start_paused = true)]
async fn a_backlog_gets_one_reason_that_depends_on_the_settings_and_the_consumer() {
    let street = Street::open().await;
    let shop = shop_with_tables(&street, "EXEC ask '//orders', 1, 3").await;
    shop.batch(REPORT).await.unwrap();
    assert_eq!(problems(&shop).await, []);
    street.pass_seconds(900);
    only(&shop, "jobs-overdue", &["holds 3 messages", "no consumer of jobs has been seen for 15 min"]).await;

    shop.batch("EXEC ssbroker.set_jobs N'dbo.Orders', @paused = 1, @reason = N'mail is down'").await.unwrap();
    add_jobs(&shop, 2, "NULL").await;
    street.pass_seconds(300);
    only(&shop, "jobs-paused", &["paused for 5 min (mail is down)", "ssbroker jobs resume dbo.Orders"]).await;

    shop.batch(&format!("{RESUME}, @rate = N'1/h'; {REPORT}")).await.unwrap();
    let findings = found(&shop.snapshot(None).await.unwrap()).findings;
    assert_eq!(ids(&findings), ["jobs-limited"]);
    street.pass_seconds(60);
    only(&shop, "jobs-overdue", &["2 jobs have been due"]).await;

    shop.batch(&format!("{RESUME}, @rate = N''; {REPORT}")).await.unwrap();
    only(&shop, "jobs-slowed", &["although a consumer is connected"]).await;

    shop.batch("DELETE ssbroker.work_items; UPDATE ssbroker.job_queues SET consumer_seen = NULL")
        .await
        .unwrap();
    only(&shop, "queue-unread", &[]).await;
}

#[tokio::test(start_paused = true)]
async fn a_job_is_reported_once_it_has_run_for_ten_minutes() {
    let street = Street::open().await;
    let shop = shop_with_tables(&street, "").await;
    add_jobs(&shop, 1, "NULL").await;
    let lease = "UPDATE ssbroker.work_items SET lease = NEWID(), started = SYSUTCDATETIME(), leased_until = DATEADD(hour, 1, due)";
    shop.batch(lease).await.unwrap();
    street.pass_seconds(590);
    assert_eq!(problems(&shop).await, []);
    street.pass_seconds(20);
    only(&shop, "jobs-running-long", &["running for 10 min", "--state running", "jobs cancel"]).await;
}

#[tokio::test(start_paused = true)]
async fn the_most_common_error_is_quoted_but_not_to_a_monitor() {
    let street = Street::open().await;
    let shop = shop_with_tables(&street, "").await;
    // The common error is neither the first, the last, the least nor the greatest, and no two of its texts are equal.
    add_jobs(&shop, 5, "N'Aborted'").await;
    add_jobs(&shop, 12, "CONCAT(N'SMTP rejected order ', @n, N' as ', NEWID())").await;
    add_jobs(&shop, 5, "N'Timeout'").await;
    street.pass_seconds(90);
    shop.batch(REPORT).await.unwrap();
    only(&shop, "jobs-slowed", &["22 jobs", "the most common error: SMTP rejected order"]).await;

    run_script(&shop, include_str!("../../sql/18-roles.sql")).await;
    let monitor = log_in(&street, &shop, "ALTER ROLE ssbroker_monitor ADD MEMBER guest2").await;
    only(&monitor, "jobs-slowed", &["22 jobs"]).await;
    assert!(!monitor.snapshot(None).await.unwrap().to_json().unwrap().contains("SMTP"));
}

#[tokio::test(start_paused = true)]
async fn the_fix_moves_the_rows_and_settings_of_a_renamed_or_replaced_queue() {
    const NEW: &str = "WHERE queue_name = N'[dbo].[it''s new]'";
    let replace =
        "CREATE QUEUE [it's new]; ALTER SERVICE [//orders] ON QUEUE [it's new]; DROP QUEUE dbo.Orders";
    for change in ["EXEC sp_rename 'dbo.Orders', 'it''s new'", replace] {
        let street = Street::open().await;
        let shop = shop_with_tables(&street, "").await;
        add_jobs(&shop, 5, "NULL").await;
        add_dead_letter(&shop).await;
        let others = format!(
            "INSERT ssbroker.retries ({MESSAGE}, due, retries, validation, priority) VALUES ({VALUES}, SYSUTCDATETIME(), \
             0, N'N', 5); INSERT ssbroker.finished_jobs (id, queue_name, finished, stored, attempts, service_name, \
             message_type_name, conversation_handle, message_sequence_number, body_length) VALUES (1, N'[dbo].[Orders]', \
             SYSUTCDATETIME(), SYSUTCDATETIME(), 1, N'//orders', N'//new', NEWID(), 0, 0); EXEC ssbroker.set_jobs \
             N'dbo.Orders', @paused = 1, @reason = N'it''s late', @max_running = 2, @rate = N'9/m', @keep_seconds = 3600; \
             {change}; EXEC ssbroker.set_jobs N'[it''s new]', @max_running = 7"
        );
        shop.batch(&others).await.unwrap();
        street.pass_seconds(120);
        let found = problems(&shop).await;
        assert_eq!(ids(&found), ["dead-letters", "messages-stranded"], "{found:#?}");
        assert!(
            found[1].seen.contains("5 jobs, 1 retried message, 1 dead letter, 1 finished job"),
            "{found:#?}"
        );

        street.paste(&found[1]).await;
        assert_eq!(ids(&problems(&shop).await), ["dead-letters", "jobs-paused"]);
        for (table, rows) in [("work_items", 5), ("retries", 1), ("dead_letters", 1), ("finished_jobs", 1)] {
            assert_eq!(count(&shop, &format!("ssbroker.{table} {NEW}")).await, rows, "{table}");
        }
        let settings = "max_running = 7 AND rate_count = 9 AND rate_seconds = 60 AND keep_seconds = 3600";
        assert_eq!(count(&shop, &format!("ssbroker.job_queues {NEW} AND {settings}")).await, 1);
        assert_eq!(count(&shop, "ssbroker.job_queues").await, 1);
    }
}

#[tokio::test(start_paused = true)]
async fn the_rows_of_two_services_follow_each_to_its_own_queue() {
    let street = Street::open().await;
    let shop = shop_with_tables(&street, "").await;
    add_jobs(&shop, 3, "NULL").await;
    let split = "UPDATE ssbroker.work_items SET service_name = N'//web' WHERE id = 1; EXEC sp_rename 'dbo.Orders', 'Mails'";
    shop.batch(split).await.unwrap();
    street.paste(&only(&shop, "messages-stranded", &["3 jobs"]).await).await;
    assert_eq!(count(&shop, "ssbroker.work_items WHERE queue_name = N'[dbo].[Web]' AND id = 1").await, 1);
    assert_eq!(count(&shop, "ssbroker.work_items WHERE queue_name = N'[dbo].[Mails]'").await, 2);
}

#[tokio::test(start_paused = true)]
async fn without_their_service_jobs_are_kept_and_other_rows_can_be_deleted() {
    let street = Street::open().await;
    let shop = shop_with_tables(&street, "").await;
    shop.batch(&format!("{REPORT}; DROP SERVICE [//orders]; DROP QUEUE dbo.Orders")).await.unwrap();
    assert_eq!(problems(&shop).await, [], "the mark of a consumer is no setting");
    add_jobs(&shop, 2, "NULL").await;
    street.paste(&only(&shop, "messages-stranded", &["2 jobs"]).await).await;
    assert_eq!((problems(&shop).await, count(&shop, "ssbroker.work_items").await), (Vec::new(), 2));

    let drop = "DELETE ssbroker.work_items; EXEC ssbroker.set_jobs N'dbo.Orders', @paused = 1; DROP QUEUE dbo.Orders";
    shop.batch(drop).await.unwrap();
    only(&shop, "rows-stranded", &["its settings (paused)"]).await;
    add_dead_letter(&shop).await;
    let found = problems(&shop).await;
    assert_eq!(ids(&found), ["dead-letters", "rows-stranded"]);
    assert!(!found[0].cure.contains("dlq requeue"), "{found:#?}");
    street.paste(&found[1]).await;
    assert_eq!(problems(&shop).await, []);
}

#[tokio::test(start_paused = true)]
async fn a_queue_that_is_only_hidden_is_not_called_missing() {
    for grants in ["", "GRANT VIEW DEFINITION TO guest2; DENY CONTROL ON dbo.Orders TO guest2;"] {
        let street = Street::open().await;
        let shop = shop_with_tables(&street, "").await;
        add_jobs(&shop, 2, "NULL").await;
        street.pass_seconds(90);
        let reader =
            log_in(&street, &shop, &format!("GRANT SELECT ON SCHEMA::ssbroker TO guest2; {grants}")).await;
        let found = problems(&reader).await;
        let of_jobs = Vec::from_iter(
            ids(&found).into_iter().filter(|id| id.contains("jobs") || id.contains("stranded")),
        );
        assert_eq!(of_jobs, ["jobs-overdue"], "{grants}: {found:#?}");
    }
}

#[tokio::test(start_paused = true)]
async fn the_host_that_has_the_most_common_error_most_often_is_named() {
    let street = Street::open().await;
    let shop = shop_with_tables(&street, "").await;
    // The jobs on host `e` are running again, so their error is from another host.
    for (count, error, host) in
        [(2, "SMTP", "a"), (3, "SMTP", "b"), (1, "SMTP", "c"), (5, "Timeout", "d"), (4, "SMTP", "e")]
    {
        add_jobs(&shop, count, &format!("N'{error}'")).await;
        shop.batch(&format!("UPDATE ssbroker.work_items SET host = N'{host}' WHERE host IS NULL"))
            .await
            .unwrap();
    }
    let lease = "UPDATE ssbroker.work_items SET lease = NEWID(), leased_until = DATEADD(hour, 1, due) WHERE host = N'e'";
    shop.batch(lease).await.unwrap();

    let findings =
        ssbroker::diagnosis::judge(&shop.snapshot(None).await.unwrap(), &Default::default()).findings;
    let stored = findings.iter().find(|it| it.id == "jobs-stored").unwrap();
    assert!(stored.seen.ends_with("the most common error: SMTP (most often on host b)"), "{stored:?}");
}
