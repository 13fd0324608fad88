//! Routing of new dialogs: route tables with results derived from the manual and the team's blog, and random tables
//! whose results come from the emulator.

use fastrand::Rng;
use serde_json::{Value, json};
use ssbroker::client::Broker;
use ssbroker::client::inspect::Snapshot;
use ssbroker::diagnosis::{RouteEnd, RouteExplanation, explain_route};

use crate::support::{Backend, Embedded};

/// Each case has the dialog's target (service, broker), the routes (name service broker address, `-` for none), and the
/// expected result: the matching rule, the outcome of each choice, and the routes that are ignored.
///
/// The dialogs begin in database A with broker a, which has the services `a` and `ab`. B has `b` and `ab`. C has `c`,
/// and its broker is disabled.
const BY_HAND: &[(&str, &[&str], &str)] = &[
    // A new database: everything is on this server.
    ("a -", &["auto - - LOCAL"], "CatchAll; auto: in A"),
    ("b -", &["auto - - LOCAL"], "CatchAll; auto: in B"),
    ("ab -", &["auto - - LOCAL"], "CatchAll; auto: in A"),
    ("x -", &["auto - - LOCAL"], "CatchAll; auto: 9793"),
    ("c -", &["auto - - LOCAL"], "CatchAll; auto: 9793"),
    ("A -", &["auto - - LOCAL"], "CatchAll; auto: 9793"),
    // Dialogs that name a broker.
    ("ab B", &["auto - - LOCAL"], "CatchAll; auto: in B"),
    ("a B", &["auto - - LOCAL"], "CatchAll; auto: refused"),
    ("c C", &["auto - - LOCAL"], "CatchAll; auto: 28012"),
    ("a X", &["auto - - LOCAL"], "CatchAll; auto: 9795"),
    ("b B", &[], "NoneNeeded; B: in B"),
    ("b -", &[], "None; : 9750"),
    // Load balancing: every route names a broker, and the number of routes gives no weight.
    (
        "t -",
        &["auto - - LOCAL", "one t P TCP://p:1", "two t Q TCP://q:1", "three t Q TCP://q:1"],
        "OneBrokerOfSeveral; P one: to TCP://p:1; Q two three: to TCP://q:1",
    ),
    // One route without a broker makes the others useless.
    ("t -", &["one t P TCP://p:1", "two t - TCP://q:1"], "Service; two: to TCP://q:1; not one"),
    // A broker that is named is found before routes without one.
    ("t P", &["one t P TCP://p:1", "two t - TCP://q:1"], "ServiceAndBroker; P one: to TCP://p:1; not two"),
    ("t Q", &["one t P TCP://p:1", "two t - TCP://q:1"], "Service; two: to TCP://q:1; not one"),
    // High availability: two ways to one broker.
    (
        "t -",
        &["one t P TCP://g1:1", "two t P TCP://g2:1"],
        "OneBrokerOfSeveral; P one two: to TCP://g1:1 TCP://g2:1",
    ),
    // Two servers and no broker: the dialog may be split.
    ("t -", &["one t - TCP://p:1", "two t - TCP://q:1"], "Service; one two: to TCP://p:1 TCP://q:1; split"),
    // A LOCAL route counts while the service is here, then the network.
    ("a -", &["one a - TCP://p:1", "two a - LOCAL"], "Service; one two: in A"),
    ("x -", &["one x - TCP://p:1", "two x - LOCAL"], "Service; one two: to TCP://p:1"),
    // An address taken from the name of the service.
    ("TCP://p:1/t -", &["auto - - TRANSPORT"], "CatchAll; auto: to TRANSPORT"),
];

fn by_hand(routes: &[&str]) -> Snapshot {
    let database = |id: i32, name: &str, is_on: bool| json!({ "id": id, "name": name, "broker": name, "is_broker_enabled": is_on });
    let services = ["a", "ab"].map(|name| json!({ "id": 65_536, "name": name }));
    let elsewhere =
        [(2, "b"), (2, "ab"), (3, "c")].map(|(id, name)| json!({ "database": id, "service": name }));
    let routes = routes.iter().map(|route| {
        let words: Vec<&str> = route.split(' ').collect();
        let word = |at: usize| Some(words[at]).filter(|word| *word != "-");
        json!({ "name": words[0], "service": word(1), "broker": word(2), "address": words[3] })
    });
    let snapshot = json!({
        "ssbroker_snapshot": 1, "server": { "database": "A" }, "services": services, "elsewhere": elsewhere,
        "databases": [database(1, "A", true), database(2, "B", true), database(3, "C", false)],
        "routes": routes.collect::<Vec<_>>(),
    });
    Snapshot::from_json(&snapshot.to_string()).unwrap()
}

fn told(way: &RouteExplanation<'_>) -> String {
    let mut text = format!("{:?}", way.rule);
    for choice in &way.choices {
        let words =
            choice.broker.into_iter().chain(choice.routes.iter().copied()).collect::<Vec<_>>().join(" ");
        let end = match choice.end {
            RouteEnd::Arrives(database) => format!("in {database}"),
            RouteEnd::Refused => "refused".to_owned(),
            RouteEnd::Leaves => format!("to {}", choice.addresses.join(" ")),
            RouteEnd::Waits(number) => number.to_string(),
            other => panic!("{other:?}"),
        };
        text.push_str(&format!("; {words}: {end}"));
    }
    if !way.ignored.is_empty() {
        text.push_str(&format!("; not {}", way.ignored.join(" ")));
    }
    if way.split().is_some() {
        text.push_str("; split");
    }
    text
}

#[test]
fn routes_are_explained_as_the_manual_says() {
    assert!(BY_HAND.len() >= 20);
    for (wanted, routes, expected) in BY_HAND {
        let (service, broker) = wanted.split_once(' ').unwrap();
        let snapshot = by_hand(routes);
        let way = explain_route(&snapshot, service, Some(broker).filter(|broker| *broker != "-"));
        assert_eq!(told(&way), *expected, "{wanted} by {routes:?}");
    }
}

const SERVICES: [&str; 5] = ["s_home", "s_b", "s_all", "s_off", "s_none"];

/// Several databases with their services, for tests with random route tables.
struct Network {
    home: Broker,
    /// The snapshot without any routes.
    snapshot: Value,
    brokers: Vec<String>,
}

impl Network {
    async fn make(embedded: &Embedded) -> Self {
        let connect =
            async |name: &str| Broker::connect(&embedded.emulator.connection_string(name)).await.unwrap();
        let master = connect("master").await;
        for (name, services) in
            [("Home", ["s_home", "s_all"].as_slice()), ("B", &["s_b", "s_all"]), ("Closed", &["s_off"])]
        {
            master.batch(&format!("CREATE DATABASE {name};")).await.unwrap();
            let broker = connect(name).await;
            broker.batch("CREATE QUEUE dbo.Q; ALTER DATABASE CURRENT SET TRUSTWORTHY ON;").await.unwrap();
            for service in services {
                broker.batch(&format!("CREATE SERVICE {service} ON QUEUE dbo.Q ([DEFAULT]);")).await.unwrap();
            }
        }
        master.batch("ALTER DATABASE Closed SET DISABLE_BROKER WITH ROLLBACK IMMEDIATE;").await.unwrap();
        let home = connect("Home").await;
        // Without a master key, messages would be held for that reason instead of a routing reason.
        home.batch("DROP ROUTE AutoCreatedLocal; CREATE MASTER KEY ENCRYPTION BY PASSWORD = 'Password#1';")
            .await
            .unwrap();
        let snapshot: Value =
            serde_json::from_str(&home.snapshot(None).await.unwrap().to_json().unwrap()).unwrap();
        // Drop the parts that routing does not use, or they would be parsed a thousand times.
        let wanted = ["ssbroker_snapshot", "server", "databases", "services", "elsewhere"];
        let snapshot: Value =
            wanted.iter().map(|part| ((*part).to_owned(), snapshot[*part].clone())).collect();
        let known = snapshot["databases"].as_array().unwrap().iter();
        let known = known.filter(|it| ["Home", "B", "Closed"].contains(&it["name"].as_str().unwrap()));
        let mut brokers: Vec<String> = known.map(|it| it["broker"].as_str().unwrap().to_owned()).collect();
        brokers.push("0F8FAD5B-D9CB-469F-A165-70867728950E".to_owned());
        Self { home, snapshot, brokers }
    }

    /// Creates random routes and begins a dialog. Returns the snapshot, the target service and broker, and the
    /// emulator's decision.
    async fn throw(&self, dice: &mut Rng) -> (Snapshot, String, Option<String>, String) {
        let brokers: Vec<&str> = self.brokers.iter().map(String::as_str).collect();
        let (mut routes, mut script, mut undo) = (Vec::new(), String::new(), String::new());
        for number in 0..dice.usize(..5) {
            let service = (dice.usize(..4) > 0).then(|| dice.choice(SERVICES).unwrap());
            let broker = service.filter(|_| dice.usize(..2) == 0).map(|_| *dice.choice(&brokers).unwrap());
            let address = match service {
                Some(_) => dice.choice(["LOCAL", "TCP://p:4022", "TCP://q:4022"]).unwrap(),
                None => dice.choice(["LOCAL", "LOCAL", "TCP://p:4022", "TRANSPORT"]).unwrap(),
            };
            let named = service.map(|name| format!("SERVICE_NAME = '{name}', ")).unwrap_or_default();
            let bound = broker.map(|broker| format!("BROKER_INSTANCE = '{broker}', ")).unwrap_or_default();
            script.push_str(&format!("CREATE ROUTE r{number} WITH {named}{bound}ADDRESS = '{address}'; "));
            undo.push_str(&format!("DROP ROUTE r{number}; "));
            routes.push(json!({ "name": format!("r{number}"), "service": service, "broker": broker, "address": address }));
        }
        let service = dice.choice(SERVICES).unwrap().to_owned();
        let broker = (dice.usize(..3) == 0).then(|| dice.choice(&brokers).unwrap().to_string());
        let named = broker.as_ref().map(|broker| format!(", '{broker}'")).unwrap_or_default();
        script.push_str(&format!(
            "DECLARE @h uniqueidentifier; BEGIN DIALOG @h FROM SERVICE s_home TO SERVICE '{service}'{named} WITH \
             ENCRYPTION = OFF; SEND ON CONVERSATION @h ('x');"
        ));
        self.home.batch(&script).await.unwrap_or_else(|error| panic!("{script}: {error:?}"));
        let look = format!(
            "SELECT RTRIM(state) AS state, far_broker_instance AS broker, GET_TRANSMISSION_STATUS(conversation_handle) AS \
             status FROM sys.conversation_endpoints WHERE is_initiator = 1; DECLARE @h uniqueidentifier; WHILE 1 = 1 BEGIN \
             SET @h = NULL; SELECT TOP (1) @h = conversation_handle FROM sys.conversation_endpoints; IF @h IS NULL BREAK; \
             END CONVERSATION @h WITH CLEANUP; END; {undo}"
        );
        let results = self.home.batch(&look).await.unwrap();
        let row = results.first_row().unwrap();
        let text = |column: &str| row.get::<Option<String>>(column).unwrap().unwrap_or_default();
        let decided = if text("state") == "ER" {
            "refused".to_owned()
        } else if text("status").is_empty() {
            format!("in {}", text("broker"))
        } else {
            text("status")
        };
        let mut snapshot = self.snapshot.clone();
        snapshot["routes"] = Value::Array(routes);
        (Snapshot::from_json(&snapshot.to_string()).unwrap(), service, broker, decided)
    }

    /// The text that the emulator's decision contains for this outcome.
    fn expected(&self, end: RouteEnd<'_>) -> String {
        let broker = |name: &str| {
            let databases = self.snapshot["databases"].as_array().unwrap();
            databases.iter().find(|it| it["name"] == name).unwrap()["broker"].as_str().unwrap().to_owned()
        };
        match end {
            RouteEnd::Arrives(database) => format!("in {}", broker(database)),
            RouteEnd::Refused => "refused".to_owned(),
            RouteEnd::Leaves => "transport is disabled or not configured".to_owned(),
            RouteEnd::Waits(9750) => "No route matches".to_owned(),
            RouteEnd::Waits(9793) => "target service name could not be found".to_owned(),
            RouteEnd::Waits(9795) => "Could not find the target broker".to_owned(),
            RouteEnd::Waits(28012) => "target database is unavailable".to_owned(),
            other => panic!("{other:?}"),
        }
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "slow"]
async fn a_thousand_random_tables_are_explained_as_the_embedded_broker_decides() {
    let embedded = Embedded::with_manual_clock().await;
    assert!(embedded.manual_clock().is_some());
    let network = Network::make(&embedded).await;
    let mut dice = Rng::with_seed(4711);
    let mut kinds = std::collections::BTreeSet::new();
    for round in 0..1_000 {
        let (snapshot, service, broker, decided) = network.throw(&mut dice).await;
        let way = explain_route(&snapshot, &service, broker.as_deref());
        let fits = |end: RouteEnd<'_>| decided.contains(&network.expected(end));
        assert!(
            way.choices.iter().any(|choice| fits(choice.end)),
            "round {round}: {service} {broker:?} was decided as {decided}, explained as {way:?}"
        );
        kinds.insert(format!("{:?}", way.rule));
        kinds.insert(decided.split('.').next().unwrap_or_default().to_owned());
    }
    assert!(kinds.len() >= 12, "the tables are too much alike: {kinds:?}");
}
