//! `ssbroker init` with a login for the activator, the worker and the sender.

use super::init::Project;
use super::teams::PASSWORD;
use crate::support::Backend;

const THREE: &str = "--login ea --worker-login w --sender-login shop";

impl Project {
    /// Runs `init orders` and its script, and saves the worker's connection string.
    async fn with_worker_login(options: &str) -> Self {
        let project = Self::new().await;
        project
            .server
            .batch(&format!("CREATE LOGIN w WITH PASSWORD = N'{PASSWORD}'; CREATE QUEUE Old;"))
            .await;
        project.server.batch("CREATE SERVICE old ON QUEUE Old ([DEFAULT]);").await;

        let printed = project.run(&format!("init orders {options} -- sh"), 0).await;
        assert!(printed.contains("with the login w, in orders.connection"), "{printed}");
        project.run("setup run setup.sql", 0).await;
        project.write("orders.connection", &project.server.backend.connection_of("w", PASSWORD));
        project
    }

    pub(super) async fn owner_of(&self, service: &str) -> String {
        let query = format!("SELECT USER_NAME(principal_id) FROM sys.services WHERE name = N'{service}'");
        self.server.batch(&query).await.first_row().unwrap().get(0).unwrap()
    }

    async fn number_of_grants(&self) -> i32 {
        self.count("sys.database_permissions").await + self.count("sys.database_role_members").await
    }
}

#[tokio::test]
async fn each_program_owns_its_service_and_a_second_run_changes_nothing() {
    for kind in ["worker", "worker --minimal", "launch", "launch --minimal"] {
        let project = Project::with_worker_login(&format!("--kind {kind} {THREE}")).await;
        let grants = project.number_of_grants().await;

        let printed = project.run("setup run setup.sql", 0).await;

        assert!(
            printed.starts_with("Nothing was changed") && printed.lines().count() == 1,
            "{kind}: {printed}"
        );
        assert_eq!(project.number_of_grants().await, grants, "{kind}");
        assert_eq!(project.owner_of("//orders/service").await, "w");
        assert_eq!(project.owner_of("//orders/client").await, "shop");
        assert_eq!(project.run_as("ea", "activator check --live --json", 0).await.out.trim(), "[]", "{kind}");

        project.run_as("shop", "send //orders/client //orders/service teapot", 0).await;
        assert_ne!(project.count("dbo.orders_queue").await, 0);
        let received = project.run_as("w", "receive dbo.orders_queue --max 1 --wait 1m", 0).await;
        assert!(received.out.contains("teapot"), "{kind}: {received:?}");
    }
}

#[tokio::test]
async fn one_login_can_serve_two_programs() {
    for others in ["--login w --sender-login shop", "--login ea --sender-login w"] {
        let project = Project::with_worker_login(&format!("--kind worker --worker-login w {others}")).await;
        project.run("setup run setup.sql", 0).await;

        project.run("send //orders/client //orders/service teapot", 0).await;
        assert_eq!(project.count("dbo.orders_queue").await, 1);
    }
}

#[tokio::test]
async fn no_later_init_takes_the_service_from_the_worker() {
    let project = Project::with_worker_login(&format!("--kind worker {THREE}")).await;

    let rejected = project.run("init orders --add --force --kind worker --login ea -- sh", 2).await;
    assert!(rejected.contains("--worker-login"), "{rejected}");
    project.run(&format!("init orders --add --force --kind worker {THREE} -- sh"), 0).await;

    project.run("init orders --force --kind worker --login ea -- sh", 0).await;
    let printed = project.run("setup run setup.sql", 0).await;
    assert!(printed.contains("stays with its worker, w."), "{printed}");
    assert_eq!(project.owner_of("//orders/service").await, "w");
    assert_eq!(project.owner_of("//orders/client").await, "shop");
}

#[tokio::test]
async fn an_application_with_one_login_can_get_another_and_then_three() {
    let project = Project::new().await;
    project.server.batch(&format!("CREATE LOGIN w WITH PASSWORD = N'{PASSWORD}';")).await;
    for login in ["shop", "ea"] {
        project.run(&format!("init orders --force --kind worker --login {login} -- sh"), 0).await;
        if login == "ea" {
            project.consent(&project.run("setup run setup.sql", 1).await).await;
        }
        project.run("setup run setup.sql", 0).await;
        assert_eq!(project.owner_of("//orders/service").await, login);
    }

    let again = format!("init orders --add --force --kind worker {THREE} -- sh");
    let rejected = project.run(&again, 2).await;
    let line = rejected.split('`').nth(1).unwrap();
    project.write("activator.toml", &project.read("activator.toml").replace("pass_connection = true", line));
    project.run(&again, 0).await;
    project.run("setup run setup.sql", 0).await;

    assert_eq!(project.owner_of("//orders/service").await, "w");
    assert_eq!(project.owner_of("//orders/client").await, "shop");
}

#[tokio::test]
async fn an_existing_service_keeps_its_owner_and_the_script_recommends_the_worker() {
    for kind in ["worker", "launch"] {
        let options = format!("--kind {kind} --queue Old --login ea --worker-login w");
        let project = Project::with_worker_login(&options).await;

        let printed = project.run("setup run setup.sql", 0).await;

        assert!(printed.contains("ALTER AUTHORIZATION ON SERVICE::[old] TO [w];"), "{printed}");
        assert_eq!(project.owner_of("old").await, "dbo");
        project.run_as("w", "dlq list", 0).await;
        assert_eq!(project.run_as("ea", "activator check --live --json", 0).await.out.trim(), "[]", "{kind}");
    }
}

#[tokio::test]
async fn the_sender_to_an_existing_queue_can_send_from_its_own_service() {
    let project = Project::with_worker_login(&format!("--kind worker --queue Old {THREE}")).await;
    assert!(project.run("setup run setup.sql", 0).await.contains("the user shop owns no service"));
    let objects = "CREATE MESSAGE TYPE bill; CREATE CONTRACT billing (bill SENT BY INITIATOR);
        CREATE SERVICE bills ON QUEUE Old (billing);
        CREATE QUEUE Web; CREATE SERVICE web AUTHORIZATION shop ON QUEUE Web;";
    project.server.batch(objects).await;

    let printed = project.run("setup run setup.sql", 0).await;

    assert!(
        printed.contains("Changed the permissions of shop.") && !printed.contains("owns no"),
        "{printed}"
    );
    project.run_as("shop", "send web old teapot", 0).await;
    project.run_as("shop", "send web bills cup --contract billing --type bill", 0).await;
    assert_eq!(project.count("dbo.Old").await, 2);
    assert_eq!(project.owner_of("old").await, "dbo");
    project.run_as("shop", "peek dbo.Old", 4).await;
}

#[tokio::test]
async fn a_login_for_a_program_that_the_application_lacks_is_rejected() {
    let project = Project::new().await;
    for (options, expected) in [
        ("--worker-login w -- sh", "--kind worker"),
        ("--worker-login w --url http://127.0.0.1:9/", "--kind worker"),
        ("--sender-login s --watch Orders --kind worker -- sh", "--watch"),
        ("--worker-login 'w\nGO' --kind worker -- sh", "not a valid name"),
    ] {
        let printed = project.run(&format!("init orders {options}"), 2).await;
        assert!(printed.contains(expected), "{options}: {printed}");
    }
    assert_eq!(std::fs::read_dir(&project.folder).unwrap().count(), 0);
}

#[tokio::test]
async fn the_sender_of_a_feed_gets_its_login() {
    let project = Project::new().await;
    project.init("--jobs --login ea --sender-login shop").await;

    project.run_as("shop", "jobs add mail ann", 0).await;

    assert!(project.run_as("ea", "receive dbo.mail_queue --max 1 --wait 1m", 0).await.out.contains("ann"));
    assert_eq!(project.owner_of("//mail/service").await, "ea");
}

#[tokio::test]
async fn the_check_says_what_belongs_in_the_workers_file() {
    let project = Project::new().await;
    project.run("init orders --kind worker --worker-login w -- sh", 0).await;

    for content in [None, Some("\r\n")] {
        if let Some(content) = content {
            project.write("orders.connection", content);
        }
        let printed = project.run("activator check", 1).await;
        assert!(printed.contains("orders.connection"), "{printed}");
        assert!(printed.contains("the connection string of the handler's own login"), "{printed}");
    }

    project.write("orders.connection", "Only-a-passw0rd");
    assert!(!project.run("activator check", 1).await.contains("passw0rd"));

    project.write("orders.connection", "\u{feff}Server=db;User ID=w;Password=x\r\n");
    project.run("activator check", 0).await;
    project.write("activator.toml", &(project.read("activator.toml") + "pass_connection = true\n"));
    assert!(project.run("activator check", 1).await.contains("remove one of them"));
}

#[tokio::test]
async fn the_first_lines_of_the_script_lead_a_reviewer_to_its_parts() {
    let project = Project::new().await;
    let script_of = async |options: &str| {
        project.run(&format!("init {options} --force -- sh"), 0).await;
        project.read("setup.sql")
    };
    let number_after = |script: &str, words: &str| -> usize {
        script.split_once(words).unwrap().1.split([' ', '.']).next().unwrap().parse().unwrap()
    };
    let shared_part = |script: &str| {
        let first = number_after(script, "-- Lines ");
        let last = number_after(script, &format!("-- Lines {first} to "));
        Vec::from_iter(script.lines().take(last).skip(first - 1)).join("\n")
    };

    let mut shared_parts = Vec::new();
    for options in [
        format!("orders --kind worker {THREE}"),
        "mail --jobs".to_owned(),
        "orders --kind worker --minimal --jobs".to_owned(),
        "orders --kind worker --queue Old".to_owned(),
        "orders --kind launch --queue Old".to_owned(),
        "orders --watch A --watch B --login 'a$(b)'".to_owned(),
    ] {
        let script = script_of(&options).await;

        let own = script.lines().nth(number_after(&script, "statements begin at line ") - 1).unwrap();
        assert_eq!(own, "-- The application's own statements begin here.", "{options}");
        assert_eq!(
            script.contains("the user ssbroker_pump, who has no login and is a member of db_owner"),
            script.contains("ALTER ROLE [db_owner] ADD MEMBER"),
            "{options}"
        );
        assert!(shared_part(&script).starts_with("-- One installation runs at a time."), "{options}");
        shared_parts.push(shared_part(&script));
    }
    assert!(shared_parts[0] == shared_parts[1] && shared_parts[0].contains("CREATE TABLE"));
}

#[tokio::test]
async fn adding_beside_an_old_configuration_names_convert_and_only_jobs_are_added_as_jobs() {
    let project = Project::new().await;
    project.write("EAService.config", "");
    let printed = project.run("init orders --add --kind worker -- sh", 2).await;
    assert!(printed.contains("ssbroker activator convert"), "{printed}");

    for kind in ["worker", "launch", "feed"] {
        let printed = project.run(&format!("init orders --force --kind {kind} -- sh"), 0).await;
        assert!(printed.contains("  ssbroker send ") && !printed.contains("jobs add"), "{printed}");
    }
    assert!(project.run("init mail --add --jobs --kind worker -- sh", 0).await.contains("jobs add mail"));
}
