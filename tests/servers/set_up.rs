//! The manual's set-up of two servers: each step is needed, and the scripts skip nothing in silence.

use std::time::Duration;

use super::manual_steps::{EAST, Servers, Step, WEST, steps_under};
use super::{bodies, column, pending};
use crate::support::eventually;

/// For each step of the manual: the server on which `doctor` names it when it is missing, and the finding.
const FINDINGS: [(usize, &str); 10] = [
    (WEST, "held-no-transport"),
    (WEST, "held-port-refused"),
    (WEST, "held-endpoint-trust"),
    (WEST, "held-endpoint-trust"),
    (WEST, "held-no-key"),
    (WEST, "held-no-binding"),
    (EAST, "sender-not-trusted"),
    (WEST, "held-no-binding"),
    (WEST, "held-no-service"),
    (EAST, "return-route-missing"),
];

/// Whether a step cannot run without another, whose certificate or endpoint it needs.
fn needs(step: &Step, other: &Step) -> bool {
    step.source() == Some((other.server, other.topic().to_owned()))
        || (step.topic(), other.topic()) == ("transport-trust", "transport-security")
}

#[tokio::test]
#[ignore = "slow, portable"]
async fn doctor_names_each_step_that_is_left_out_and_the_message_arrives_after_it() {
    let steps = steps_under("Two servers");
    assert_eq!(steps.len(), FINDINGS.len());
    for (missing, (server, id)) in steps.iter().zip(FINDINGS) {
        let mut servers = Servers::start().await;
        let (later, now): (Vec<_>, Vec<_>) =
            steps.iter().partition(|step| *step == missing || needs(step, missing));
        for step in now {
            servers.run(step).await;
        }
        servers.order("one").await;
        eventually(|| async {
            let problems = servers.problems(server).await;
            let is_named = problems.iter().any(|it| it.id == id && it.cure.contains(missing.topic()));
            is_named.then_some(()).ok_or_else(|| format!("without {missing:?}: {problems:#?}"))
        })
        .await;
        servers.pass(Duration::from_secs(180));
        assert_eq!(pending(&servers.databases[WEST]).await.len(), 1, "{missing:?}");
        if server == EAST {
            let problems = servers.problems(WEST).await;
            let points_there =
                problems.iter().any(|it| it.id == "held-unacknowledged" && it.cure.contains(missing.topic()));
            assert!(points_there, "{missing:?}: {problems:#?}");
        }
        for step in later {
            servers.run(step).await;
        }
        servers.await_retries().await;
        assert_eq!(bodies(&servers.databases[EAST], "OrderQueue").await, ["one"], "{missing:?}");
        for server in [WEST, EAST] {
            let problems = servers.problems(server).await;
            assert!(
                problems.iter().all(|it| !it.id.starts_with("held-") && it.id != id),
                "{missing:?}: {problems:#?}"
            );
        }
    }
}

#[tokio::test]
async fn a_certificate_that_cannot_be_the_other_side_s_is_rejected() {
    let mut servers = Servers::connected().await;
    for step in steps_under("Two servers") {
        let Some(source) = step.source() else { continue };
        let own = servers.certificates[&(step.server, source.1.clone())].clone();
        let right = servers.certificates[&source].clone();
        for (wrong, part) in
            [(own, "belongs to another user"), ("certificate".to_owned(), "is not a certificate")]
        {
            servers.certificates.insert(source.clone(), wrong);
            let error = String::from_utf8(servers.try_run(&step).await.stderr).unwrap();
            assert!(error.contains(part), "{step:?}: {error}");
        }
        servers.certificates.insert(source, right);
    }
}

#[tokio::test]
async fn routes_follow_the_topology_and_the_script_reports_what_is_left_behind() {
    let mut servers = Servers::connected().await;
    servers.order("one").await;
    servers.await_acknowledgements().await;
    let shop = servers.databases[WEST].clone();
    let db2 = column(&shop, "SELECT far_broker_instance FROM sys.conversation_endpoints").await.remove(0);
    let db3 = "7C9B3C1F-7B1C-4C1F-8B4D-1E2F3B4C5D6E";
    let at = |host: &str, broker: &str| format!("{{ address = 'TCP://{host}:4022', broker = '{broker}' }}");
    let mut follow = async |brokers: String| {
        let to = format!("to = {{ service = '//shop/orders', brokers = [{brokers}] }}");
        servers
            .write("routes.toml", &format!("from = {{ service = '//shop/web', database = 'Shop' }}\n{to}"));
        let said = servers
            .run(&Step { server: WEST, command: "routes --topology routes.toml --side from".into() })
            .await;
        let routes = "SELECT address + ISNULL(' ' + broker_instance, '') FROM sys.routes WHERE address <> 'LOCAL' ORDER BY name";
        (said, column(&shop, routes).await.join(", "))
    };
    let both = format!("{}, {}", at("db2", &db2), at("db3", db3));
    follow(both.clone()).await;
    assert_eq!(follow(both).await, (String::new(), format!("TCP://db2:4022 {db2}, TCP://db3:4022 {db3}")));

    let (said, routes) = follow(at("db3", db3)).await;
    assert_eq!(routes, format!("TCP://db3:4022 {db3}"));
    assert!(
        said.contains("Removed the route [//shop/orders 1]") && said.contains("does not have: 1."),
        "{said}"
    );

    shop.batch("CREATE ROUTE mine WITH SERVICE_NAME = '//shop/orders', ADDRESS = 'TCP://db4:4022'")
        .await
        .unwrap();
    let (said, routes) = follow("{ address = 'TCP://db3:4022' }".to_owned()).await;
    assert_eq!(routes, "TCP://db3:4022, TCP://db4:4022");
    assert!(said.contains("Kept the route [mine]"), "{said}");
}
