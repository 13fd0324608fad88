//! The set-up scripts at a deployment: beside a running handler, and in a database whose users do not match the logins.

use ssbroker::client::setup::Topology;
use ssbroker::testing::TestBroker;
use ssbroker::{Broker, Delivery, HandlerResult};
use ssbroker_emulator::PlannedFault;

use super::init::Project;
use super::teams::PASSWORD;
use crate::support::{AnyServer, count_statements};

const INIT: &str = "init orders --force --kind worker --login ea --worker-login w --sender-login shop -- sh";
const TOPOLOGY: &str = "--from //orders/client --from-queue orders_replies --from-user shop --from-login shop \
    --to //orders/service --to-queue orders_queue --to-user w --to-login w --activator-login ea";

const SEND: &str = "DECLARE @h uniqueidentifier;
    BEGIN DIALOG @h FROM SERVICE [//orders/client] TO SERVICE N'//orders/service' WITH ENCRYPTION = OFF;
    SEND ON CONVERSATION @h (N'teapot');";
const RECEIVE_AND_REPLY: &str = "DECLARE @received uniqueidentifier;
    RECEIVE TOP (1) @received = conversation_handle FROM dbo.orders_queue;
    SEND ON CONVERSATION @received (N'shipped');";
const RECEIVE_REPLY: &str =
    "DECLARE @reply varbinary(max); RECEIVE TOP (1) @reply = message_body FROM dbo.orders_replies;";

/// Parts of statements that lock metadata on SQL Server, although they take no lock on the emulator.
const GRANTS: [&str; 6] = [
    "GRANT RECEIVE ON [dbo]",
    "GRANT SEND ON SERVICE::[//orders/service] TO [shop]",
    "GRANT VIEW DATABASE STATE TO",
    "ON ssbroker.dead_letters TO",
    "ON ssbroker_internal.outgoing TO",
    "ADD MEMBER [",
];

impl Project {
    /// The server has a login for each program, and `setup.sql` has not run yet.
    async fn before_deployment() -> Self {
        let project = Self::new().await;
        for login in ["w", "other"] {
            project.server.batch(&format!("CREATE LOGIN {login} WITH PASSWORD = N'{PASSWORD}';")).await;
        }
        project.run(INIT, 0).await;
        project
    }

    /// Saves what a command prints, and returns the name of the file.
    async fn save(&self, name: &str, command: &str) -> String {
        let file = format!("{name}.sql");
        self.write(&file, &self.run_as("sa", command, 0).await.out);
        file
    }

    /// Everything that the scripts change for a login.
    async fn access(&self) -> [i32; 3] {
        [
            self.count("sys.database_permissions").await,
            self.count("sys.database_role_members").await,
            self.count("sys.services WHERE principal_id <> 1").await,
        ]
    }

    /// Runs a script as SSMS does, which goes on after an error.
    async fn run_past_errors(&self, file: &str) -> String {
        self.write("lenient.sql", &format!(":on error ignore\n{}", self.read(file)));
        self.run("setup run lenient.sql", 1).await
    }
}

/// Statements that lock each table as a handler does that writes to it.
async fn writes_to_every_table(project: &Project) -> String {
    let query = "SELECT CONCAT(N'DELETE FROM ', QUOTENAME(SCHEMA_NAME(schema_id)), N'.', QUOTENAME(name), N' WHERE 1 = 0;')
        FROM sys.tables";
    project.server.batch(query).await.into_rows().iter().map(|row| row.get::<String>(0).unwrap()).collect()
}

/// Sends and receives until it is dropped. Any wait for a lock is an error.
async fn send_and_receive_without_waiting(server: &AnyServer) {
    let broker: Broker = server.connect().await;
    let round = format!("SET LOCK_TIMEOUT 0; {SEND} {RECEIVE_AND_REPLY} {RECEIVE_REPLY}");
    loop {
        broker.batch(&round).await.unwrap();
        tokio::time::sleep(std::time::Duration::from_millis(20)).await;
    }
}

#[tokio::test]
async fn a_second_run_of_each_script_waits_for_no_handler_and_stops_nobody() {
    let project = Project::before_deployment().await;
    project
        .server
        .batch("CREATE TABLE dbo.Items (id int PRIMARY KEY); CREATE TABLE dbo.Prices (id int PRIMARY KEY);")
        .await;

    let faults = project.server.emulator().faults();
    let grants = GRANTS.map(|words| count_statements(&faults, words));

    let mut scripts =
        vec![project.save("first-watch", "watch add Items --capture trigger").await, "setup.sql".to_owned()];
    for topic in ["enable", "objects", "activation", "grants"] {
        scripts.push(project.save(topic, &format!("setup print {topic} {TOPOLOGY}")).await);
    }
    scripts.push(project.save("tables", "setup print tables").await);
    for script in &scripts {
        project.run(&format!("setup run {script}"), 0).await;
    }
    for (name, command) in [
        ("second-watch", "watch add Prices --capture tracking"),
        ("subscriber", "watch subscribe Items search"),
        ("no-subscriber", "watch unsubscribe Items gone"),
        ("no-watch", "watch remove gone"),
    ] {
        scripts.push(project.save(name, command).await);
        project.run(&format!("setup run {name}.sql"), 0).await;
    }

    project.server.batch(SEND).await;
    let writes = writes_to_every_table(&project).await;
    let mut handler = project.server.owner.begin().await.unwrap();
    project.server.batch(SEND).await;
    project.server.batch(RECEIVE_AND_REPLY).await;
    handler.execute(&format!("{RECEIVE_REPLY} {RECEIVE_AND_REPLY} {writes}"), &[]).await.unwrap();

    let after_first_run = grants.each_ref().map(PlannedFault::struck);
    let deployment = async {
        for script in &scripts {
            project.run(&format!("setup run {script}"), 0).await;
        }
    };
    tokio::select! {
        () = send_and_receive_without_waiting(&project.server.backend) => {}
        () = deployment => {}
    }

    handler.commit().await.unwrap();
    assert!(!after_first_run.contains(&0), "{after_first_run:?}");
    assert_eq!(grants.each_ref().map(PlannedFault::struck), after_first_run);
}

#[tokio::test]
#[ignore = "slow, portable"]
async fn a_script_that_must_change_a_busy_queue_gives_up_and_names_the_reason() {
    let project = Project::before_deployment().await;
    project.run("setup run setup.sql", 0).await;
    project.server.batch("ALTER QUEUE dbo.orders_queue WITH POISON_MESSAGE_HANDLING (STATUS = ON);").await;
    let teardown = project.save("teardown", &format!("setup print teardown {TOPOLOGY}")).await;
    project.write(
        &teardown,
        &project.read(&teardown).replace("@delete_messages bit = 0", "@delete_messages bit = 1"),
    );

    project.server.batch(SEND).await;
    let mut handler = project.server.owner.begin().await.unwrap();
    handler.execute(RECEIVE_AND_REPLY, &[]).await.unwrap();
    for (script, subject) in
        [("setup.sql", "the queue [dbo].[orders_queue]"), (&teardown, "the queues and services")]
    {
        let printed = project.run(&format!("setup run {script}"), 1).await;
        assert!(
            printed.contains(&format!("could not change {subject}, because another transaction")),
            "{printed}"
        );
    }

    handler.commit().await.unwrap();
    project.run("setup run setup.sql", 0).await;
    assert_eq!(
        project
            .count(
                "sys.service_queues WHERE name = N'orders_queue' AND is_poison_message_handling_enabled = 0"
            )
            .await,
        1
    );
}

#[tokio::test]
async fn a_user_that_does_not_match_its_login_stops_the_script_and_the_fix_works() {
    let recreated = format!(
        "CREATE USER shop FOR LOGIN shop; DROP LOGIN shop; CREATE LOGIN shop WITH PASSWORD = N'{PASSWORD}';"
    );
    for (mistake, fix) in [
        (recreated.as_str(), "ALTER USER [shop] WITH LOGIN = [shop];"),
        ("CREATE USER shop FOR LOGIN other;", "ALTER USER [shop] WITH LOGIN = [shop];"),
        ("CREATE USER [100%] FOR LOGIN shop;", "ALTER USER [100%] WITH NAME = [shop];"),
        (
            "ALTER AUTHORIZATION ON DATABASE::Sales TO shop;",
            "ALTER AUTHORIZATION ON DATABASE::[Sales] TO [sa];",
        ),
    ] {
        let project = Project::before_deployment().await;
        project.server.batch(mistake).await;
        let before = project.access().await;

        let printed = project.run("setup run setup.sql", 1).await;

        assert!(printed.contains(fix), "{mistake}: {printed}");
        assert_eq!(project.access().await, before, "{mistake}");
        project.server.batch(fix).await;
        project.run("setup run setup.sql", 0).await;
        project.run_as("shop", "send //orders/client //orders/service teapot", 0).await;
    }
}

#[tokio::test]
async fn no_script_grants_anything_after_the_check_even_if_its_tool_goes_on() {
    let project = Project::before_deployment().await;
    let unowned = TOPOLOGY.replace("--from-user shop", "").replace("--to-user w", "");
    let objects = project.save("unowned", &format!("setup print objects {unowned}")).await;
    project.run(&format!("setup run {objects}"), 0).await;
    project.server.batch("CREATE USER w WITHOUT LOGIN;").await;
    let before = project.access().await;

    let pinned = format!("{TOPOLOGY} --from-database Sales --to-database Sales");
    for script in [
        "setup.sql".to_owned(),
        project.save("objects", &format!("setup print objects {TOPOLOGY}")).await,
        project.save("grants", &format!("setup print grants {TOPOLOGY}")).await,
        project.save("pinned", &format!("setup print grants {pinned}")).await,
    ] {
        let printed = project.run_past_errors(&script).await;

        assert!(
            printed.contains("The user w of the database Sales does not belong to the login w."),
            "{printed}"
        );
        assert!(
            printed.contains("Rename or drop it first.") && printed.contains("1 batches failed"),
            "{printed}"
        );
        assert_eq!(project.access().await, before, "{script}");
    }
}

#[tokio::test]
async fn a_user_stands_in_for_a_login_that_does_not_exist() {
    let project = Project::before_deployment().await;
    project.server.batch("DROP LOGIN shop;").await;
    let printed = project.run("setup run setup.sql", 1).await;
    assert!(printed.contains("CREATE USER [shop] FOR LOGIN [OTHER];"), "{printed}");

    project.server.batch("CREATE USER [shop] FOR LOGIN [OTHER];").await;
    project.run("setup run setup.sql", 0).await;
    let grants = project.save("grants", &format!("setup print grants {TOPOLOGY}")).await;
    project.run(&format!("setup run {grants}"), 0).await;

    project.run_as("other", "send //orders/client //orders/service teapot", 0).await;
}

/// The emulator has no groups, so the script is changed to take a Windows account for one.
#[tokio::test]
async fn a_group_gets_permissions_but_no_service() {
    let project = Project::before_deployment().await;
    project.server.batch(r"CREATE LOGIN [CORP\Web] FROM WINDOWS;").await;

    for (options, code) in [
        (r"--sender-login 'CORP\Web'", 1),
        (r"--login 'CORP\Web'", 1),
        (r"--login 'CORP\Web' --worker-login w", 0),
    ] {
        project.run(&format!("init orders --force --kind worker {options} -- sh"), 0).await;
        project.write("setup.sql", &project.read("setup.sql").replace("('G', 'X')", "('U')"));

        let printed = project.run("setup run setup.sql", code).await;

        assert_eq!(
            printed.contains(r"CORP\Web is a group, which cannot own the service"),
            code == 1,
            "{printed}"
        );
    }
}

#[tokio::test]
async fn a_second_sender_is_added_as_the_manual_says() {
    let page = include_str!("../../docs/operations/deploying.md");
    let commands = page
        .lines()
        .filter_map(|line| line.strip_prefix("ssbroker ")?.split_once(".sql")?.0.split_once(" > "));
    let project = Project::before_deployment().await;
    project.server.batch(&format!("CREATE LOGIN billing WITH PASSWORD = N'{PASSWORD}';")).await;

    for (command, name) in commands {
        project.save(name, command).await;
    }
    for script in ["setup.sql", "objects.sql", "grants.sql", "setup.sql"] {
        project.run(&format!("setup run {script}"), 0).await;
    }
    project.run_as("billing", "send //billing/client //orders/service invoice", 0).await;

    assert!(
        project.run_as("w", "receive dbo.orders_queue --max 1 --wait 1m", 0).await.out.contains("invoice")
    );
}

#[tokio::test]
async fn a_test_broker_runs_the_script_of_init() {
    async fn confirm(delivery: Delivery) -> HandlerResult {
        delivery.reply("DEFAULT", "confirmed").await
    }
    let project = Project::before_deployment().await;
    let users = ["ea", "w", "shop"].map(|user| format!("CREATE USER {user} WITHOUT LOGIN;")).concat();
    let script = format!("{users}\nGO\n{}", project.read("setup.sql"));

    let broker = TestBroker::start(&Topology::new(), &script).await.unwrap();

    let handled = broker.handle(confirm, "//orders/service", "DEFAULT", "teapot").await.unwrap();
    assert_eq!(handled.replies[0].body.to_text().unwrap(), "confirmed");
}
