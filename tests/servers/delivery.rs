//! What the emulator does between servers, on virtual time.

use std::time::Duration;

use ssbroker::Broker;
use ssbroker_emulator::{Emulator, Faults, StartError};
use tokio::time::{Instant, sleep};

use super::{bodies, column, pending};
use crate::support::{Embedded, builder, linked_servers};

const SOURCE: &str = "CREATE MASTER KEY ENCRYPTION BY PASSWORD = 'Key-pass-123';
    CREATE QUEUE Inbox; CREATE SERVICE web ON QUEUE Inbox;
    CREATE ROUTE far WITH SERVICE_NAME = 'orders', ADDRESS = 'tcp://DB2:4022';";
const TARGET: &str = "CREATE QUEUE Inbox; CREATE SERVICE orders ON QUEUE Inbox ([DEFAULT]);
    GRANT SEND ON SERVICE::orders TO public;
    CREATE ROUTE far WITH SERVICE_NAME = 'web', ADDRESS = 'TCP://db1:4022';";
const BEGIN: &str = "DECLARE @h uniqueidentifier; BEGIN DIALOG @h FROM SERVICE web TO SERVICE 'orders' WITH ENCRYPTION = OFF;";
const OWN_DIALOG: &str =
    "DECLARE @h uniqueidentifier = (SELECT conversation_handle FROM sys.conversation_endpoints);";
const NONE: [&str; 0] = [];
/// Longer than the longest backoff.
const RETRY: Duration = Duration::from_secs(65);

struct Site {
    server: Embedded,
    shop: Broker,
}

impl Site {
    /// Runs a batch, and lets the network carry what it can without a retry.
    async fn run(&self, sql: &str) {
        self.shop.batch(sql).await.unwrap();
        sleep(Duration::from_millis(10)).await;
    }

    async fn begin(&self, body: &str) {
        self.run(&format!("{BEGIN} SEND ON CONVERSATION @h (N'{body}');")).await;
    }

    async fn send(&self, body: &str) {
        self.run(&format!("{OWN_DIALOG} SEND ON CONVERSATION @h (N'{body}');")).await;
    }

    async fn end(&self, how: &str) {
        self.run(&format!("{OWN_DIALOG} END CONVERSATION @h {how};")).await;
    }

    async fn inbox(&self) -> Vec<String> {
        bodies(&self.shop, "Inbox").await
    }

    async fn states(&self) -> Vec<String> {
        column(&self.shop, "SELECT state FROM sys.conversation_endpoints").await
    }

    async fn assert_error(&self, code: i32) {
        let errors =
            "SELECT CAST(message_body AS nvarchar(max)) FROM Inbox WHERE message_sequence_number = -1";
        let errors = column(&self.shop, errors).await;
        assert!(
            matches!(&errors[..], [one] if one.contains(&format!("<Code>{code}<"))),
            "{code}: {errors:?}"
        );
    }

    fn faults(&self) -> Faults {
        self.server.emulator.faults()
    }
}

async fn site(server: Embedded, objects: &str) -> Site {
    let shop = server.create_database("Shop").await;
    shop.batch(objects).await.unwrap();
    Site { server, shop }
}

async fn two_sites() -> (Site, Site) {
    let [west, east] = linked_servers(builder(), ["db1", "db2"]).await;
    (site(west, SOURCE).await, site(east, TARGET).await)
}

#[tokio::test(start_paused = true)]
async fn a_message_is_pending_until_its_acknowledgement_arrives() {
    let (west, east) = two_sites().await;
    west.faults().delay_server_links(Duration::from_secs(1));
    west.begin("one").await;
    assert_eq!((east.inbox().await.len(), pending(&west.shop).await), (0, vec![String::new()]));
    sleep(Duration::from_secs(1)).await;
    assert_eq!((east.inbox().await.len(), pending(&west.shop).await.len()), (1, 1));
    sleep(Duration::from_secs(1)).await;
    assert_eq!(pending(&west.shop).await, NONE);
    let far = column(&west.shop, "SELECT far_broker_instance FROM sys.conversation_endpoints").await;
    let own = "SELECT CAST(service_broker_guid AS nvarchar(36)) FROM sys.databases WHERE name = 'Shop'";
    assert_eq!(far, column(&east.shop, own).await);

    east.send("reply").await;
    east.end("").await;
    assert_eq!(east.states().await, ["DO"]);
    sleep(Duration::from_secs(2)).await;
    assert_eq!(west.inbox().await, ["reply", "EndDialog"]);
    assert_eq!([west.states().await, east.states().await], [["DI"], ["CD"]]);
    west.end("").await;
    sleep(Duration::from_secs(31 * 60)).await;
    assert_eq!([west.states().await, east.states().await], [NONE, NONE]);
}

#[tokio::test(start_paused = true)]
async fn a_message_that_is_rolled_back_does_not_leave() {
    let (west, east) = two_sites().await;
    west.run(&format!(
        "BEGIN TRANSACTION; {BEGIN} SEND ON CONVERSATION @h (N'one'); SELECT * FROM sys.transmission_queue;
         WAITFOR DELAY '00:00:01'; ROLLBACK;"
    ))
    .await;
    assert_eq!([east.inbox().await, pending(&west.shop).await], [NONE, NONE]);
}

#[tokio::test(start_paused = true)]
async fn retries_back_off_from_4_to_64_seconds() {
    for (outage, arrival) in [(1, 4), (5, 12), (13, 28), (29, 60), (61, 124), (125, 188)] {
        let (west, east) = two_sites().await;
        east.faults().cut_server_links();
        let start = Instant::now();
        west.begin("one").await;
        sleep(Duration::from_secs(outage)).await;
        east.faults().clear();
        while east.inbox().await.is_empty() {
            sleep(Duration::from_millis(500)).await;
        }
        assert_eq!(start.elapsed().as_secs(), arrival);
    }
}

#[tokio::test(start_paused = true)]
async fn messages_arrive_once_and_in_order_whatever_the_link_does() {
    for seed in 0..10 {
        let (west, east) = two_sites().await;
        let mut random = fastrand::Rng::with_seed(seed);
        let (mut orders, mut replies) = (vec!["first".to_owned()], Vec::new());
        west.begin("first").await;
        for number in 0..40 {
            let (site, sent) = if random.bool() { (&west, &mut orders) } else { (&east, &mut replies) };
            match random.u8(..8) {
                0 => site.faults().cut_server_links(),
                1 => site.faults().withhold_acknowledgements(),
                2 => site.faults().delay_server_links(Duration::from_millis(random.u64(..6000))),
                _ => site.faults().clear(),
            }
            site.send(&number.to_string()).await;
            sent.push(number.to_string());
            sleep(Duration::from_millis(random.u64(..5000))).await;
        }
        west.faults().clear();
        east.faults().clear();
        sleep(2 * RETRY).await;
        assert_eq!((east.inbox().await, west.inbox().await), (orders, replies), "seed {seed}");
        assert_eq!([pending(&west.shop).await, pending(&east.shop).await], [NONE, NONE], "seed {seed}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_closed_target_outlasts_an_initiator_that_gets_no_acknowledgement() {
    let (west, east) = two_sites().await;
    west.faults().withhold_acknowledgements();
    west.begin("one").await;
    west.end("").await;
    assert_eq!(east.inbox().await, ["one", "EndDialog"]);
    east.end("").await;
    sleep(Duration::from_secs(3600)).await;
    assert_eq!(pending(&west.shop).await.len(), 2);
    assert_eq!(east.inbox().await, NONE, "the first message has begun the dialog again");
    west.faults().clear();
    sleep(Duration::from_secs(1)).await;
    assert_eq!([pending(&west.shop).await, west.states().await], [NONE, NONE]);
}

#[tokio::test(start_paused = true)]
async fn a_message_that_crosses_the_end_of_its_dialog_stays_with_its_sender() {
    let (west, east) = two_sites().await;
    west.begin("one").await;
    west.faults().delay_server_links(Duration::from_secs(1));
    east.end("").await;
    west.send("two").await;
    sleep(RETRY).await;
    assert_eq!(west.inbox().await, ["EndDialog"]);
    let held = pending(&west.shop).await;
    assert!(matches!(&held[..], [one] if one.contains("received an END CONVERSATION")), "{held:?}");
}

#[tokio::test(start_paused = true)]
async fn a_message_survives_an_end_that_is_rolled_back() {
    let (west, east) = two_sites().await;
    west.begin("one").await;
    west.faults().delay_server_links(Duration::from_secs(1));
    west.send("two").await;
    east.run(&format!(
        "{OWN_DIALOG} BEGIN TRANSACTION; END CONVERSATION @h; WAITFOR DELAY '00:00:02'; ROLLBACK;"
    ))
    .await;
    assert_eq!(pending(&west.shop).await.len(), 1);
    sleep(RETRY).await;
    assert_eq!(east.inbox().await, ["one", "two"]);
}

#[tokio::test(start_paused = true)]
async fn both_sides_may_end_at_the_same_time() {
    let (west, east) = two_sites().await;
    west.begin("one").await;
    west.faults().delay_server_links(Duration::from_secs(1));
    for site in [&west, &east] {
        site.send("last").await;
        site.end("").await;
    }
    sleep(RETRY).await;
    assert_eq!([pending(&west.shop).await, pending(&east.shop).await, west.states().await], [NONE; 3]);
    assert_eq!(east.states().await, ["CD"]);
}

#[tokio::test(start_paused = true)]
async fn errors_of_the_target_reach_the_sender() {
    for (change, code) in [
        ("REVOKE SEND ON SERVICE::orders FROM public", -8494),
        ("ALTER SERVICE orders (DROP CONTRACT [DEFAULT])", -8408),
    ] {
        let (west, east) = two_sites().await;
        east.run(change).await;
        west.begin("one").await;
        west.assert_error(code).await;
        assert!(pending(&west.shop).await[0].contains("received an error message"));
    }
    for (change, code) in [
        (format!("{OWN_DIALOG} END CONVERSATION @h WITH ERROR = 7 DESCRIPTION = 'no'"), 7),
        ("DROP SERVICE orders".to_owned(), -8470),
    ] {
        let (west, east) = two_sites().await;
        west.begin("one").await;
        east.run(&change).await;
        west.assert_error(code).await;
    }
    let (west, east) = two_sites().await;
    west.begin("one").await;
    east.end("WITH CLEANUP").await;
    west.send("two").await;
    west.assert_error(-8462).await;
}

/// Where the change is made, the change, what undoes it, and a part of the status that the sender then shows.
const OBSTACLES: &[(&str, &str, &str, &str)] = &[
    (
        "db1",
        "ALTER ROUTE far WITH ADDRESS = 'TCP://localhost:4022'",
        "ALTER ROUTE far WITH ADDRESS = 'TCP://db2:4022'",
        "DNS lookup",
    ),
    (
        "db1",
        "ALTER ROUTE far WITH ADDRESS = 'TCP://db2:4023'",
        "ALTER ROUTE far WITH ADDRESS = 'TCP://db2:4022'",
        "'10061",
    ),
    (
        "db1",
        "ALTER ENDPOINT Link STATE = STOPPED",
        "ALTER ENDPOINT Link STATE = STARTED",
        "transport is disabled",
    ),
    ("db2", "ALTER ENDPOINT Link STATE = STOPPED", "ALTER ENDPOINT Link STATE = STARTED", "'10061"),
    (
        "db2",
        "ALTER ENDPOINT Link FOR SERVICE_BROKER (ENCRYPTION = DISABLED)",
        "ALTER ENDPOINT Link FOR SERVICE_BROKER (ENCRYPTION = SUPPORTED)",
        "no compatible encryption",
    ),
    (
        "db1",
        "USE master; REVOKE CONNECT ON ENDPOINT::Link FROM [CORP\\db2$]",
        "USE master; GRANT CONNECT ON ENDPOINT::Link TO public",
        "'CORP\\db2$' does not have CONNECT",
    ),
    ("db2", "ALTER LOGIN [CORP\\db1$] DISABLE", "ALTER LOGIN [CORP\\db1$] ENABLE", "Authentication failed"),
    ("db2", "ALTER QUEUE Inbox WITH STATUS = OFF", "ALTER QUEUE Inbox WITH STATUS = ON", ""),
    ("db2", "USE msdb; DROP ROUTE AutoCreatedLocal", "USE msdb; CREATE ROUTE r WITH ADDRESS = 'LOCAL'", ""),
];

#[tokio::test(start_paused = true)]
async fn the_status_names_the_obstacle_and_the_messages_arrive_once_it_is_gone() {
    for (server, change, undo, part) in OBSTACLES {
        let (west, east) = two_sites().await;
        let changed = if *server == "db1" { &west } else { &east };
        changed.run(&format!("{change}; USE Shop;")).await;
        west.begin("one").await;
        west.send("two").await;
        sleep(RETRY).await;
        let statuses = pending(&west.shop).await;
        let fits = |status: &String| status.contains(part) && status.is_empty() == part.is_empty();
        assert!(statuses.len() == 2 && statuses.iter().all(fits), "{change}: {statuses:?}");
        assert_eq!(east.inbox().await, NONE, "{change}");
        changed.run(&format!("{undo}; USE Shop;")).await;
        sleep(RETRY).await;
        assert_eq!(east.inbox().await, ["one", "two"], "{change}");
        assert_eq!(pending(&west.shop).await, NONE, "{change}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_gateway_forwards_only_if_that_is_enabled_and_a_loop_of_routes_ends() {
    let [west, east, gateway] = linked_servers(builder(), ["db1", "db2", "gateway"]).await;
    let west = site(west, &SOURCE.replace("DB2", "gateway")).await;
    let east = site(east, &TARGET.replace("db1", "gateway")).await;
    let routes = "USE msdb; CREATE ROUTE there WITH SERVICE_NAME = 'orders', ADDRESS = 'TCP://db2:4022';
        CREATE ROUTE circle WITH SERVICE_NAME = 'orders', ADDRESS = 'TCP://gateway:4022';
        CREATE ROUTE back WITH SERVICE_NAME = 'web', ADDRESS = 'TCP://db1:4022'; USE Shop;";
    let gateway = site(gateway, routes).await;
    west.begin("one").await;
    assert_eq!(east.inbox().await, NONE);
    gateway.run("ALTER ENDPOINT Link FOR SERVICE_BROKER (MESSAGE_FORWARDING = ENABLED)").await;
    sleep(RETRY).await;
    assert_eq!(east.inbox().await, ["one"]);
    assert_eq!(pending(&west.shop).await, NONE);
}

#[tokio::test(start_paused = true)]
async fn a_mirror_address_is_used_and_a_server_that_has_shut_down_refuses() {
    let [west, east, gone] = linked_servers(builder(), ["db1", "db2", "db3"]).await;
    let (west, east) = (site(west, SOURCE).await, site(east, TARGET).await);
    gone.emulator.shutdown().await;
    west.run("ALTER ROUTE far WITH ADDRESS = 'TCP://db3:4022'").await;
    west.begin("one").await;
    assert!(pending(&west.shop).await[0].contains("'10061"));
    let own = "SELECT CAST(service_broker_guid AS nvarchar(36)) FROM sys.databases WHERE name = 'Shop'";
    let broker = &column(&east.shop, own).await[0];
    west.run(&format!(
        "ALTER ROUTE far WITH BROKER_INSTANCE = '{broker}', MIRROR_ADDRESS = 'TCP://db2:4022'"
    ))
    .await;
    sleep(RETRY).await;
    assert_eq!(east.inbox().await, ["one"]);
}

#[tokio::test]
async fn server_names_are_unique_host_names() {
    for names in [["db1", "DB1"], ["db1", ""], ["db1", "a:b"]] {
        let error = Emulator::builder().start_servers(&names).await.unwrap_err();
        assert!(matches!(&error, StartError::ServerName(name) if name == names[1]), "{error}");
    }
}
