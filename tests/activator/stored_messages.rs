//! Rows in `ssbroker.dead_letters` and `ssbroker.retries`: the warning, the gauge, and launches for due rows.

use super::daemon::{pids, shell};
use super::operation::get;
use super::process::Process;
use super::site::{Site, cured, login, order, status, until, warning};
use crate::activator::endpoint::ReservedPort;
use crate::conformance::session::Session;
use crate::conformance::sql::Sql;
use crate::pump::stage::Stage;
use crate::support::{Embedded, InDatabase, eventually, run_script};
use ssbroker::activator::Record;
use ssbroker::activator::control::Request;
use ssbroker::client::Broker;
use ssbroker::diagnosis::{Focus, judge};
use std::path::Path;
use tempfile::TempDir;

pub(super) const DEAD_LETTERS: &str = include_str!("../../sql/05-dead-letters.sql");
pub(super) const RETRIES: &str = include_str!("../../sql/10-retries.sql");

pub(super) async fn add_dead_letter(site: &Site, queue: &str, cause: &str) {
    site.run(&format!(
        "INSERT INTO ssbroker.dead_letters (parked, queue_name, service_name, service_contract_name, \
         message_type_name, conversation_handle, conversation_group_id, message_sequence_number, attempts, \
         cause, reason) VALUES (SYSUTCDATETIME(), N'[dbo].[{queue}]', N'//{queue}', N'DEFAULT', N'DEFAULT', \
         NEWID(), NEWID(), 0, 3, N'{cause}', N'a bug');"
    ))
    .await;
}

pub(super) async fn add_retry(site: &Site, queue: &str, due_in_hours: i32) {
    site.run(&format!(
        "INSERT INTO ssbroker.retries (queue_name, due, attempts, retries, conversation_group_id, \
         conversation_handle, message_sequence_number, service_name, service_contract_name, message_type_name, \
         validation, priority) VALUES (N'[dbo].[{queue}]', DATEADD(hour, {due_in_hours}, SYSUTCDATETIME()), 0, \
         0, NEWID(), NEWID(), 0, N'//{queue}', N'DEFAULT', N'DEFAULT', N'N', 5);"
    ))
    .await;
}

/// The ids of all warnings, after a poll that began after this call.
async fn warnings(state: &Path) -> Vec<String> {
    until(state, "Orders", |app| app.depth.map(drop)).await;
    let status = status(state).await.unwrap();
    let of_apps = status.apps.into_iter().flat_map(|app| app.warnings);
    of_apps.chain(status.listeners.into_iter().flat_map(|one| one.warnings)).map(|one| one.id).collect()
}

fn feed(queue: &str) -> String {
    shell(queue, "cat >/dev/null", "kind = \"feed\"")
}

#[tokio::test(flavor = "multi_thread")]
async fn the_dead_letter_warning_follows_the_rows_of_the_queue_for_any_kind_of_handler() {
    let (state, site) = (TempDir::new().unwrap(), Site::new(&["Orders", "Returns"]).await);
    let reserved = ReservedPort::new();
    let port = reserved.address().port();
    let apps = shell("Orders", "exit 0", "") + &shell("Returns", "exit 0", "");
    let _daemon = site.daemon(state.path(), &format!("{apps}[metrics]\nlisten = \"127.0.0.1:{port}\"\n"));
    assert_eq!(warnings(state.path()).await, [""; 0], "a missing table is no problem");
    assert!(!get(port, "/metrics").await.contains("activator_dead_letters{"));

    run_script(&site.owner, DEAD_LETTERS).await;
    for cause in ["attempts", "refused", "requeued"] {
        add_dead_letter(&site, "Orders", cause).await;
    }
    // Unlike the status, the metrics do not ask for a poll.
    let sample = "ssbroker_activator_dead_letters{app=\"Orders\"} 2\n";
    super::daemon::within(async {
        while !get(port, "/metrics").await.contains(sample) {
            tokio::time::sleep(std::time::Duration::from_millis(100)).await;
        }
    })
    .await;
    assert!(get(port, "/metrics").await.contains("ssbroker_activator_dead_letters{app=\"Returns\"} 0\n"));
    assert!(get(port, "/").await.contains("has 2 dead letters"));
    assert_eq!(warnings(state.path()).await, ["dead-letters"]);
    let advice = warning(state.path(), "Orders", "dead-letters").await.cure;
    assert!(advice.contains("--from SERVICE") && !advice.contains("jobs cancel"), "{advice}");
    site.run("UPDATE ssbroker.dead_letters SET cause = N'requeued';").await;
    cured(state.path(), "Orders", "dead-letters").await;
}

/// The notification service is in another database than the queue and its tables.
#[tokio::test(flavor = "multi_thread")]
async fn dead_letters_are_read_in_the_database_of_the_queue_once_the_login_may() {
    let (state, site) = (TempDir::new().unwrap(), Site::new(&["Orders"]).await);
    run_script(&site.owner, DEAD_LETTERS).await;
    add_dead_letter(&site, "Orders", "attempts").await;
    let connection = login(&site).await.replace("database=Sales", "database=master");
    site.run("GRANT SELECT ON dbo.Orders TO ea; GRANT VIEW DEFINITION TO ea;").await;
    let _daemon = site.daemon_as(state.path(), &connection, &shell("Orders", "exit 0", ""));
    let found = warnings(state.path()).await;
    assert!(!found.iter().any(|id| id == "dead-letters" || id == "scan-failing"), "{found:?}");
    site.run("GRANT SELECT ON SCHEMA::ssbroker TO ea;").await;
    assert!(warning(state.path(), "Orders", "dead-letters").await.text.contains("has 1 dead letter in"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_requeued_dead_letter_launches_a_feed_without_the_retry_table() {
    let (state, site) = (TempDir::new().unwrap(), Site::new(&["Orders"]).await);
    run_script(&site.owner, DEAD_LETTERS).await;
    add_dead_letter(&site, "Orders", "attempts").await;
    let daemon = site.daemon(state.path(), &feed("Orders"));
    assert_eq!(warnings(state.path()).await, ["dead-letters"]);
    assert!(pids(&daemon.records()).is_empty());
    site.run("UPDATE ssbroker.dead_letters SET cause = N'requeued';").await;
    daemon.launched(1).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_feed_is_recorded_as_the_reader_of_its_queue_before_its_first_launch() {
    let (state, site) = (TempDir::new().unwrap(), Site::new(&["Orders", "Launched"]).await);
    site.owner.install().await.unwrap().into_result().unwrap();
    let daemon = site.daemon(state.path(), &(shell("Launched", "exit 0", "") + &feed("Orders")));
    let has_consumer = async |queue: &str| {
        let ask = format!(
            "DECLARE @has bit; EXEC ssbroker_internal.has_consumer N'{queue}', @has OUTPUT; SELECT @has;"
        );
        site.run(&ask).await.first_row().unwrap().get::<bool>(0).unwrap()
    };

    eventually(|| async { has_consumer("dbo.Orders").await.then_some(()).ok_or("no record") }).await;
    assert!(!has_consumer("dbo.Launched").await);
    assert!(pids(&daemon.records()).is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_retry_launches_only_a_handler_of_its_own_queue_and_only_when_it_is_due() {
    let (state, site) = (TempDir::new().unwrap(), Site::new(&["Orders", "Later", "Launched"]).await);
    run_script(&site.owner, RETRIES).await;
    add_retry(&site, "Later", 1).await;
    add_retry(&site, "Launched", 1).await;
    add_retry(&site, "Orders", -1).await;
    // The last application is polled last, so its launch shows that the others were ignored.
    let apps = feed("Later") + &shell("Launched", "exit 0", "") + &feed("Orders");
    let daemon = site.daemon(state.path(), &apps);
    daemon.launched(1).await;
    until(state.path(), "Orders", |app| (app.launches > 0).then_some(())).await;
    let status = status(state.path()).await.unwrap();
    assert_eq!((status.apps[0].launches, status.apps[1].launches), (0, 0));
    let lacks_reader = |record: &Record| matches!(record, Record::Reconciled { .. });
    assert!(!daemon.records().iter().any(lacks_reader), "a due retry is no sign of a lost notification");
}

#[tokio::test(flavor = "multi_thread")]
async fn requeued_letters_launch_a_program_once_and_stall_if_it_leaves_them() {
    let (state, site) = (TempDir::new().unwrap(), Site::new(&["Orders"]).await);
    run_script(&site.owner, DEAD_LETTERS).await;
    let apps = shell("Orders", "exit 0", "") + "[alerts]\nstalled_after = \"1s\"\n";
    let daemon = site.daemon(state.path(), &apps);

    for launches in 1..=2 {
        add_dead_letter(&site, "Orders", "requeued").await;
        until(state.path(), "Orders", |app| (app.launches >= launches && app.running == 0).then_some(()))
            .await;

        let cure = warning(state.path(), "Orders", "delivery-stalled").await.cure;
        assert!(cure.contains("activator kick") && cure.contains("--from"), "{cure}");
        assert_eq!(warnings(state.path()).await, ["delivery-stalled"]);
        assert_eq!(pids(&daemon.records()).len() as u64, launches);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn requeued_letters_on_two_servers_launch_a_program_for_each() {
    let state = TempDir::new().unwrap();
    let sites = [Site::new(&["Orders"]).await, Site::new(&["Orders"]).await];
    let apps = shell("Orders", "exit 0", "") + &sites[1].notification_table();
    let daemon = sites[0].daemon(state.path(), &apps);
    until(state.path(), "Orders", |app| app.depth).await;

    // The pause lets the activator see all rows before the first launch.
    order(state.path(), Request::Pause { app: None }).await;
    for (site, rows) in sites.iter().zip([1, 2]) {
        run_script(&site.owner, DEAD_LETTERS).await;
        for _ in 0..rows {
            add_dead_letter(site, "Orders", "requeued").await;
        }
        // The status has the highest count of any server.
        until(state.path(), "Orders", |app| (app.retries_waiting == Some(rows)).then_some(())).await;
    }
    order(state.path(), Request::Resume { app: None }).await;

    until(state.path(), "Orders", |app| (app.launches >= 2 && app.running == 0).then_some(())).await;
    assert!(warnings(state.path()).await.is_empty());
    assert_eq!(pids(&daemon.records()).len(), 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_locked_table_hides_only_its_own_numbers_and_resolves_no_warning() {
    let site = Site::new(&["Orders"]).await;
    run_script(&site.owner, DEAD_LETTERS).await;
    run_script(&site.owner, RETRIES).await;
    add_dead_letter(&site, "Orders", "attempts").await;
    add_dead_letter(&site, "Other", "requeued").await;
    let connection = site.embedded.emulator.connection_string("Sales");
    let activator = Process::started(&connection, &feed("Orders"));
    activator.page("/metrics", |page| page.contains("retries_waiting{app=\"Orders\"} 0")).await;

    let other = Session::open(&connection, None, "").await;
    other.run("BEGIN TRANSACTION; SELECT id FROM ssbroker.dead_letters WITH (TABLOCKX, HOLDLOCK)", &[]).await;
    let page = activator.page("/metrics", |page| page.contains("id=\"table-unseen\"")).await;
    assert!(!page.contains("retries_waiting{") && !page.contains("activator_dead_letters{"), "{page}");
    assert!(page.contains("id=\"dead-letters\""), "{page}");
    add_retry(&site, "Orders", -1).await;
    until(activator.state(), "Orders", |app| (app.launches > 0).then_some(())).await;

    other.run("ROLLBACK", &[]).await;
    cured(activator.state(), "Orders", "table-unseen").await;
    activator.page("/metrics", |page| page.contains("activator_dead_letters{app=\"Orders\"}")).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, portable"]
async fn doctor_and_the_activator_count_the_same_dead_letters_behind_those_of_another_queue() {
    let stage = Stage::on(InDatabase::create(Embedded::start().await, "Sales").await).await;
    for (queue, count) in [("Mails", 1_200), ("Payments", 3)] {
        let letters = format!(
            "CREATE QUEUE dbo.[{queue}];
             INSERT INTO ssbroker.dead_letters (parked, queue_name, service_name, service_contract_name, message_type_name,
                 conversation_handle, conversation_group_id, message_sequence_number, attempts, cause, reason)
             SELECT SYSUTCDATETIME(), N'[dbo].[{queue}]', N's', N'DEFAULT', N'DEFAULT', NEWID(), NEWID(), 0, 1, N'refused', N'no'
             FROM GENERATE_SERIES(1, {count});"
        );
        stage.sql(&letters).await;
    }
    // A monitor may not read the table.
    let monitor = stage.login("eve").await;
    stage.sql("ALTER ROLE ssbroker_monitor ADD MEMBER eve; GRANT VIEW DEFINITION TO eve;").await;

    for connection in [stage.backend.connection_string(), monitor] {
        let snapshot = Broker::connect(&connection).await.unwrap().snapshot(None).await.unwrap();
        let findings = judge(&snapshot, &Focus::default()).findings;
        for count in ["holds 1200 failed", "holds 3 failed"] {
            assert!(findings.iter().any(|it| it.seen.contains(count)), "{findings:#?}");
        }
        let activator = Process::started(&connection, &shell("Payments", "exit 0", ""));
        assert!(
            warning(activator.state(), "Payments", "dead-letters").await.text.contains("has 3 dead letters")
        );
    }
}

/// One activator feeds a handler, and launches another one that receives with a login of its own.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, portable"]
async fn the_consumer_role_does_not_hide_the_dead_letters_of_a_launched_handler() {
    let stage = Stage::on(InDatabase::create(Embedded::start().await, "Sales").await).await;
    let connection = stage.login("ea").await;
    stage
        .sql(
            "CREATE QUEUE dbo.Payments;
             INSERT INTO ssbroker.dead_letters (parked, queue_name, service_name, service_contract_name, message_type_name,
                 conversation_handle, conversation_group_id, message_sequence_number, attempts, cause, reason)
             VALUES (SYSUTCDATETIME(), N'[dbo].[Payments]', N's', N'DEFAULT', N'DEFAULT', NEWID(), NEWID(), 0, 1, N'refused', N'no');
             ALTER ROLE ssbroker_consumer ADD MEMBER ea; GRANT VIEW DEFINITION TO ea;
             GRANT EXECUTE ON ssbroker_internal.dead_letter_state TO ea;",
        )
        .await;

    let activator = Process::started(&connection, &shell("Payments", "exit 0", ""));
    assert!(
        warning(activator.state(), "Payments", "dead-letters").await.text.contains("has 1 dead letter in")
    );
}
