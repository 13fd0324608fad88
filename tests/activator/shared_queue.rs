//! A notification queue that also holds messages of an application: none of them is consumed.

use super::daemon::{parse, shell};
use super::site::{CONTRACT, Site, config_text, login, reader, status};
use crate::support::eventually;
use ssbroker::activator::{Record, check_live};
use std::path::Path;
use tempfile::TempDir;

/// Counts our endpoints of event notifications that are not ended.
pub(super) const OPEN_NOTIFICATIONS: &str = "SELECT COUNT(*) AS n FROM sys.conversation_endpoints AS e WITH \
     (NOLOCK) JOIN sys.services AS s ON s.service_id = e.service_id WHERE s.name = '//notify' AND e.far_service \
     <> '//Orders' AND e.state <> 'CD';";

/// The messages that [`share`] puts on the notification queue.
const FOREIGN: i32 = 6;

/// Sends two messages and an end to another service on the notification queue, and two messages and an error to
/// the notification service itself, on another contract.
pub(super) async fn share(site: &Site) {
    site.run("CREATE SERVICE [//other] ON QUEUE dbo.Notifications ([DEFAULT]);").await;
    site.run("ALTER SERVICE [//notify] (ADD CONTRACT [DEFAULT]);").await;
    for (service, how) in [("//other", ""), ("//notify", " WITH ERROR = 1 DESCRIPTION = 'no'")] {
        site.run(&format!(
            "DECLARE @h uniqueidentifier; BEGIN DIALOG @h FROM SERVICE [//Orders] TO SERVICE '{service}' WITH \
             ENCRYPTION = OFF; SEND ON CONVERSATION @h (0x01); SEND ON CONVERSATION @h (0x02); END CONVERSATION \
             @h{how};"
        ))
        .await;
    }
    assert_eq!(site.waiting("Notifications").await, FOREIGN);
}

/// Waits until every notification is taken and every message of [`share`] is there.
pub(super) async fn only_the_application_is_left(site: &Site) {
    let count = "SELECT COUNT(*) AS n FROM dbo.Notifications WITH (NOLOCK) WHERE service_contract_name";
    until(site, &format!("{count} = '{CONTRACT}';"), 0).await;
    until(site, &format!("{count} = 'DEFAULT';"), FOREIGN).await;
}

pub(super) async fn until(site: &Site, sql: &str, expected: i32) {
    eventually(|| async {
        let found: i32 = site.run(sql).await.first_row().unwrap().get("n").unwrap();
        (found == expected).then_some(()).ok_or_else(|| format!("{sql} returns {found}"))
    })
    .await;
}

async fn until_warned(state: &Path, expected: bool) {
    eventually(|| async {
        let warnings = status(state).await.ok_or("there is no status")?.listeners[0].warnings.clone();
        let is_warned = warnings.iter().any(|one| one.id == "notification-queue-shared");
        (is_warned == expected).then_some(()).ok_or_else(|| format!("{warnings:?}"))
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn application_messages_stay_and_the_notifications_behind_them_launch() {
    let (state, site) = (TempDir::new().unwrap(), Site::new(&["Orders"]).await);
    share(&site).await;
    // This login cannot see the queue of the application, so only a notification can launch its handler.
    let connection = login(&site).await;
    let daemon = site.daemon_as(state.path(), &connection, &shell("Orders", "exec sleep 300", ""));
    until_warned(state.path(), true).await;
    site.send("Orders", 1).await;
    daemon.launched(1).await;
    only_the_application_is_left(&site).await;
    // The login cannot end conversations either. The EndDialog message must still not stay in the queue.
    site.run("DROP EVENT NOTIFICATION OrdersActivation ON QUEUE dbo.Orders;").await;
    only_the_application_is_left(&site).await;
    assert!(!daemon.records().iter().any(|record| matches!(record, Record::Unreadable { .. })));

    site.run("RECEIVE * FROM dbo.Notifications; RECEIVE * FROM dbo.Notifications;").await;
    until_warned(state.path(), false).await;
    // The listener waits on the server again, and notices the next application message.
    site.send("other", 1).await;
    until_warned(state.path(), true).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_application_message_behind_a_notification_is_not_committed_with_it() {
    let (state, site) = (TempDir::new().unwrap(), Site::new(&["Orders"]).await);
    site.send("Orders", 1).await;
    until(&site, "SELECT COUNT(*) AS n FROM dbo.Notifications;", 1).await;
    site.run("CREATE SERVICE [//other] ON QUEUE dbo.Notifications ([DEFAULT]);").await;
    site.send("other", FOREIGN as usize).await;
    let connection = site.embedded.emulator.connection_string("Sales");
    let config = parse(&config_text(state.path(), &connection, &reader("Orders", "")));
    let found = check_live(&config).await;
    assert!(found.iter().any(|one| one.id == "notification-queue-shared"), "{found:?}");
    let _daemon = site.daemon(state.path(), &reader("Orders", ""));
    until_warned(state.path(), true).await;
    only_the_application_is_left(&site).await;
}

/// The Error is received first, and more notifications wait behind it than one transaction usually takes.
#[tokio::test(flavor = "multi_thread")]
async fn notifications_that_an_error_has_overtaken_are_read_before_their_conversation_is_ended() {
    const SENT: usize = 400;
    let (state, site) = (TempDir::new().unwrap(), Site::new(&["Orders"]).await);
    site.run("CREATE QUEUE dbo.Source; CREATE SERVICE [//source] ON QUEUE dbo.Source;").await;
    site.run(&format!(
        "DECLARE @h uniqueidentifier, @n int = 0; BEGIN DIALOG @h FROM SERVICE [//source] TO SERVICE '//notify' \
         ON CONTRACT [{CONTRACT}] WITH ENCRYPTION = OFF; WHILE @n < {SENT} BEGIN SEND ON CONVERSATION @h MESSAGE \
         TYPE [http://schemas.microsoft.com/SQL/Notifications/EventNotification] (N'<a/>'); SET @n += 1; END; \
         END CONVERSATION @h WITH ERROR = 1 DESCRIPTION = 'no';"
    ))
    .await;
    let daemon = site.daemon(state.path(), &reader("Orders", ""));
    let read =
        |records: &[Record]| records.iter().filter(|one| matches!(one, Record::Unreadable { .. })).count();
    daemon.until(|records| (read(records) == SENT).then_some(())).await;
    until(&site, OPEN_NOTIFICATIONS, 0).await;
}
