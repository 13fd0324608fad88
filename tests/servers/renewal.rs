//! The manual's renewal of all certificates, before and after they expire.

use std::time::Duration;

use super::bodies;
use super::manual_steps::{EAST, Servers, WEST, steps_under};
use crate::support::eventually;

const DAY: Duration = Duration::from_secs(24 * 3600);

/// The findings about certificates on both servers.
async fn certificate_findings(servers: &Servers) -> Vec<&'static str> {
    let all = [servers.problems(WEST).await, servers.problems(EAST).await].concat();
    let mut ids: Vec<_> = all.iter().map(|it| it.id).filter(|id| id.contains("certificate")).collect();
    ids.sort_unstable();
    ids.dedup();
    ids
}

/// Sends on the dialog of the order `first`, which the old certificates have secured.
async fn continue_first_dialog(servers: &Servers, body: &str) {
    let sql = format!(
        "DECLARE @h uniqueidentifier = (SELECT TOP (1) conversation_handle FROM sys.conversation_endpoints ORDER BY lifetime);
         SEND ON CONVERSATION @h MESSAGE TYPE [//shop/order] (N'{body}');"
    );
    servers.databases[WEST].batch(&sql).await.unwrap();
}

#[tokio::test]
async fn no_message_waits_while_the_certificates_are_renewed_in_time() {
    let mut servers = Servers::connected().await;
    let mut sent = vec!["first".to_owned()];
    servers.order("first").await;
    servers.await_acknowledgements().await;
    servers.pass(350 * DAY);
    assert_eq!(
        certificate_findings(&servers).await,
        ["certificate-expiring", "transport-certificate-expiring"]
    );
    let mut send_two = async |servers: &Servers, name: &str| {
        servers.order(&format!("new {name}")).await;
        servers.await_acknowledgements().await;
        continue_first_dialog(servers, &format!("old {name}")).await;
        servers.await_acknowledgements().await;
        sent.extend([format!("new {name}"), format!("old {name}")]);
    };
    for (index, step) in steps_under("Renewing certificates").iter().enumerate() {
        servers.run(step).await;
        send_two(&servers, &index.to_string()).await;
    }
    servers.pass(30 * DAY);
    send_two(&servers, "a year on").await;
    assert_eq!(bodies(&servers.databases[EAST], "OrderQueue").await, sent);
    assert_eq!(certificate_findings(&servers).await, [""; 0]);
}

#[tokio::test]
#[ignore = "slow, portable"]
async fn messages_that_wait_for_expired_certificates_arrive_after_the_renewal() {
    let mut servers = Servers::connected().await;
    servers.order("first").await;
    servers.await_acknowledgements().await;
    servers.pass(370 * DAY);
    continue_first_dialog(&servers, "old").await;
    servers.order("new").await;
    let expected = [
        "certificate-expired",
        "held-certificate-dates",
        "held-endpoint-certificate",
        "transport-certificate-expired",
    ];
    eventually(|| async {
        let found = certificate_findings(&servers).await;
        (found == expected).then_some(()).ok_or_else(|| format!("{found:?}"))
    })
    .await;
    for step in steps_under("Two servers").iter().filter(|step| step.topic() != "routes") {
        let error = String::from_utf8(servers.try_run(step).await.stderr).unwrap();
        assert!(error.contains("has expired") && error.contains("--expires"), "{step:?}: {error}");
    }
    for step in steps_under("Renewing certificates") {
        servers.run(&step).await;
    }
    servers.await_retries().await;
    let mut arrived = bodies(&servers.databases[EAST], "OrderQueue").await;
    arrived.sort();
    assert_eq!(arrived, ["first", "new", "old"]);
    assert_eq!(certificate_findings(&servers).await, [""; 0]);
}
