//! The files of `ssbroker init`, and its script in databases that are not empty.

use std::fs;

use tempfile::TempDir;

use super::at_server::AtServer;
use super::teams::PASSWORD;
use crate::support::{Backend, Ended};

/// A database and a user's folder.
pub(super) struct Project {
    pub(super) server: AtServer,
    pub(super) folder: TempDir,
}

impl Project {
    /// The server has the logins `ea` and `shop`.
    pub(super) async fn new() -> Self {
        let logins =
            ["ea", "shop"].map(|login| format!("CREATE LOGIN {login} WITH PASSWORD = N'{PASSWORD}';"));
        Self { server: AtServer::start(&logins.concat()).await, folder: TempDir::new().unwrap() }
    }

    /// Runs a command, checks its exit code, and returns all of its output.
    pub(super) async fn run(&self, line: &str, code: i32) -> String {
        let ended = self.run_as("sa", line, code).await;
        ended.out + &ended.err
    }

    pub(super) async fn run_as(&self, login: &str, line: &str, code: i32) -> Ended {
        let mut command = self.server.command(&[]);
        command.args(shlex::split(line).unwrap()).current_dir(self.folder.path());
        if login != "sa" {
            command.env("SSBROKER_CONNECTION", self.server.backend.connection_of(login, PASSWORD));
        }
        let ended = Ended::from(command.output().await.unwrap());
        assert_eq!(ended.code, Some(code), "{login}: {line}: {ended:?}");
        ended
    }

    /// Runs `init mail` and its script, and returns what the script has printed.
    pub(super) async fn init(&self, options: &str) -> String {
        self.run(&format!("init mail --force --language python {options}"), 0).await;
        self.run("setup run setup.sql", 0).await
    }

    pub(super) async fn count(&self, rows: &str) -> i32 {
        self.server.batch(&format!("SELECT COUNT(*) FROM {rows}")).await.first_row().unwrap().get(0).unwrap()
    }

    async fn run_printed(&self, topic: &str) -> String {
        self.write("printed.sql", &self.run(&format!("setup print {topic}"), 0).await);
        self.run("setup run printed.sql", 0).await
    }

    /// Runs the T-SQL at the end of each printed line, and returns the number of those lines.
    async fn follow_advice(&self, printed: &str) -> usize {
        let statements: Vec<_> =
            printed.lines().filter_map(|line| line.strip_suffix(';')?.rsplit(": ").next()).collect();
        for statement in &statements {
            self.server.batch(statement).await;
        }
        statements.len()
    }

    pub(super) fn read(&self, name: &str) -> String {
        fs::read_to_string(self.folder.path().join(name)).unwrap()
    }

    pub(super) fn write(&self, name: &str, text: &str) {
        fs::write(self.folder.path().join(name), text).unwrap();
    }
}

/// What a script has printed beside the list of its changes.
fn warnings(printed: &str) -> String {
    let is_change = |line: &&str| {
        ["Installed ", "Added ", "Created ", "Changed ", "Nothing was changed"]
            .iter()
            .any(|it| line.starts_with(it))
    };
    printed.lines().filter(|line| !is_change(line)).collect()
}

#[tokio::test]
async fn an_existing_queue_keeps_its_settings_and_the_advice_makes_it_work() {
    let project = Project::new().await;
    let options = "--queue \"[it's]\" --login ea";
    project.run(&format!("init mail --language python {options}"), 0).await;
    assert!(project.run("setup run setup.sql", 1).await.contains("does not exist"));
    project.server.batch("CREATE PROCEDURE reader AS RETURN").await;
    let objects = "CREATE QUEUE [it's] WITH STATUS = OFF, \
        ACTIVATION (STATUS = ON, PROCEDURE_NAME = dbo.reader, MAX_QUEUE_READERS = 1, EXECUTE AS OWNER); \
        CREATE SERVICE a ON QUEUE [it's] ([DEFAULT]); CREATE SERVICE b ON QUEUE [it's] ([DEFAULT]);";
    project.server.batch(objects).await;

    let printed = project.init(options).await;

    let unchanged = "sys.service_queues WHERE is_receive_enabled = 0 AND is_activation_enabled = 1 \
        AND is_poison_message_handling_enabled = 1";
    assert_eq!(project.count(unchanged).await, 1);
    assert_eq!(project.count("sys.service_queues WHERE is_ms_shipped = 0").await, 2);
    assert_eq!(project.count("sys.services WHERE service_id > 65535 AND principal_id = 1").await, 3);
    assert_eq!(project.follow_advice(&printed).await, 4, "{printed}");
    assert_eq!(warnings(&project.init(options).await), "");
    project.run_as("ea", "activator check --live", 0).await;
}

#[tokio::test]
async fn another_activator_of_an_existing_queue_is_named_and_kept() {
    let project = Project::new().await;
    project.server.batch("CREATE QUEUE Orders").await;
    project.run_printed("activation --to-queue Orders").await;

    assert!(project.init("--queue Orders").await.contains("DROP EVENT NOTIFICATION [OrdersActivation]"));
    assert_eq!(project.count("sys.event_notifications WHERE name = N'OrdersActivation'").await, 1);
    assert!(project.run("init next --add --jobs --language python", 0).await.contains("jobs add next"));
}

#[tokio::test]
async fn a_worker_is_recorded_as_the_reader_and_no_rollback_disables_its_queues() {
    for (kind, is_worker) in [("worker", true), ("launch", false)] {
        let project = Project::new().await;
        project.run(&format!("init orders --kind {kind} -- sh"), 0).await;
        project.run("setup run setup.sql", 0).await;

        let unprotected = "sys.service_queues WHERE name IN (N'orders_queue', N'orders_replies') \
            AND is_poison_message_handling_enabled = 0";
        assert_eq!(project.count(unprotected).await, if is_worker { 2 } else { 0 });
        let recorded =
            "ssbroker_internal.targets WHERE service_name = N'//orders/service' AND setting = 'recorded'";
        assert_eq!(project.count(recorded).await, i32::from(is_worker));

        let configuration = project.read("activator.toml");
        assert!(configuration.contains("kind = \"launch\"\npass_connection = true"), "{configuration}");
        assert_eq!(configuration.contains("reenable"), !is_worker, "{configuration}");
        project.run(&format!("init orders --add --force --kind {kind} -- sh"), 0).await;
    }
}

#[tokio::test]
async fn every_script_with_dead_letters_has_the_table_of_unsent_messages() {
    const TABLES: &str = "sys.tables WHERE name IN (N'dead_letters', N'unsent')";
    for (options, has_owner) in [
        ("--minimal", false),
        ("--minimal --jobs", false),
        ("--minimal --kind worker", false),
        ("--queue Orders --minimal --kind worker", false),
        ("--queue Orders --kind launch", false),
        ("--queue Orders --kind worker", true),
    ] {
        let project = Project::new().await;
        project.server.batch("CREATE QUEUE Orders").await;
        project.run(&format!("init mail {options} -- sh"), 0).await;
        project.run("setup run setup.sql", 0).await;

        assert_eq!(project.count(TABLES).await, 2, "{options}");
        let owners = project.count("sys.database_principals WHERE name = N'ssbroker_pump'").await;
        assert_eq!(owners, i32::from(has_owner), "{options}");
        assert!(project.run("setup upgrade", 0).await.contains("nothing is older"), "{options}");
    }
}

#[tokio::test]
async fn an_upgrade_adds_the_table_of_unsent_messages_to_the_dead_letters_and_nothing_else() {
    let project = Project::new().await;
    project.write("released.sql", include_str!("../../sql/05-dead-letters.sql"));
    project.run("setup run released.sql", 0).await;

    let said = project.run("setup upgrade --yes", 0).await;

    assert!(said.contains("the table of unsent messages") && !said.contains("lost"), "{said}");
    assert_eq!(project.count("sys.tables WHERE SCHEMA_NAME(schema_id) = N'ssbroker'").await, 3);
    assert_eq!(project.count("sys.procedures WHERE SCHEMA_NAME(schema_id) = N'ssbroker'").await, 0);
}

#[tokio::test]
async fn a_launched_program_gets_the_dead_letter_table_unless_it_is_minimal_or_lacks_db_owner() {
    const TABLE: &str = "sys.tables WHERE name = N'dead_letters'";
    let project = Project::new().await;
    let deployer =
        "CREATE USER shop FOR LOGIN shop; ALTER ROLE db_ddladmin ADD MEMBER shop; GRANT CONTROL TO shop;";
    project.server.batch(&format!("CREATE QUEUE Orders; {deployer}")).await;
    let init = |options: &str| format!("init orders --force --queue Orders --kind launch {options} -- sh");

    project.run(&init(""), 0).await;
    let ended = project.run_as("shop", "setup run setup.sql", 0).await;
    assert!((ended.out + &ended.err).contains("Warning: the dead-letter table and the roles are skipped"));
    assert_eq!((project.count("sys.event_notifications").await, project.count(TABLE).await), (2, 0));

    project.run(&init("--minimal"), 0).await;
    project.run("setup run setup.sql", 0).await;
    assert_eq!(project.count(TABLE).await, 0);

    project.run(&init("--login ea"), 0).await;
    project.run("setup run setup.sql", 0).await;
    project.run_as("ea", "dlq list", 0).await;
    assert_eq!(project.count("sys.service_queues WHERE name = N'pump_queue'").await, 0);
}

#[tokio::test]
async fn create_and_init_work_in_either_order() {
    for is_created_first in [true, false] {
        let project = Project::new().await;
        let mail = project.server.owner.job_queue("mail");
        if is_created_first {
            mail.create().await.unwrap();
        }

        let printed = project.init("--jobs --login ea").await;
        mail.create().await.unwrap();

        assert_eq!(printed.contains("dbo owns the service //mail/client"), is_created_first, "{printed}");
        project.follow_advice(&printed).await;
        assert_eq!(project.count("sys.services WHERE principal_id = USER_ID(N'mail_client_owner')").await, 1);
        project.run("jobs add mail ann", 0).await;
        assert!(project.run("receive dbo.mail_queue --max 1 --wait 1m", 0).await.contains("ann"));
    }
}

#[tokio::test]
async fn the_script_does_not_take_over_the_queue_of_another_service() {
    for objects in [
        "CREATE QUEUE dbo.Mail_queue; CREATE SERVICE [//Mail/service] ON QUEUE dbo.Mail_queue;",
        "CREATE QUEUE dbo.mail_replies; CREATE SERVICE letters ON QUEUE dbo.mail_replies;",
    ] {
        let project = Project::new().await;
        project.server.batch(objects).await;

        project.run("init mail --language python", 0).await;
        let printed = project.run("setup run setup.sql", 1).await;
        assert!(printed.contains("already belongs to another service"), "{printed}");
        assert_eq!(project.count("sys.services WHERE name = N'//mail/client'").await, 0);
    }
}

#[tokio::test]
async fn the_script_warns_if_its_service_is_on_another_queue() {
    const WARNING: &str = "the handlers get none of its messages";
    let project = Project::new().await;
    assert!(!project.init("--minimal").await.contains(WARNING));

    project.server.batch("CREATE QUEUE dbo.Other; ALTER SERVICE [//mail/service] ON QUEUE dbo.Other;").await;
    assert!(project.init("--minimal").await.contains(WARNING));
}

#[tokio::test]
async fn a_new_service_is_recorded_and_a_setting_stays() {
    let project = Project::new().await;
    for rule in ["shared by record", "shared by setting"] {
        project.init("--jobs").await;
        let found = project.server.batch("SELECT ssbroker_internal.target_rule(N'//mail/service')").await;
        assert_eq!(found.first_row().unwrap().get::<String>(0).unwrap(), rule);
        project.server.batch("EXEC ssbroker.set_target N'//mail/service', N'shared'").await;
    }
}

#[tokio::test]
async fn the_scripts_and_the_check_name_a_lost_owner() {
    const FIX: &str = "ALTER AUTHORIZATION ON DATABASE::[Sales] TO [sa];";
    let project = Project::new().await;
    project.server.emulator().faults().orphan_database("Sales").unwrap();

    for printed in [
        project.init("--jobs --login ea").await,
        project.run_printed("enable").await,
        project.run_printed("restored").await,
        project.run("activator check --live", 1).await,
    ] {
        assert!(printed.contains(FIX), "{printed}");
    }

    project.server.batch(FIX).await;
    assert_eq!(project.run_printed("enable").await, "");
    project.run_as("ea", "activator check --live", 0).await;
}

#[tokio::test]
async fn the_printed_grants_fit_the_objects_of_init() {
    let project = Project::new().await;
    project.init("--jobs").await;
    let grants =
        "grants --from //mail/client --from-queue mail_replies --to //mail/service --to-queue mail_queue";
    for (login, option) in [("ea", "--notifications //mail/notifications"), ("shop", "")] {
        project.run_printed(&format!("{grants} --activator-login {login} {option}")).await;
        project.run_as(login, "activator check --live", 0).await;
    }
}

#[cfg(unix)]
#[tokio::test]
async fn only_the_secret_and_the_configuration_are_private() {
    use std::os::unix::fs::PermissionsExt;

    let folder = TempDir::new().unwrap();
    let mut shell = tokio::process::Command::new("sh");
    shell.args(["-c", "umask 027; \"$0\" init mail --language node --kind http", crate::support::PROGRAM]);
    assert!(
        shell.env_remove("SSBROKER_CONNECTION").current_dir(&folder).output().await.unwrap().status.success()
    );

    for file in fs::read_dir(&folder).unwrap().map(Result::unwrap) {
        let is_private = file.file_name() == "activator.toml" || file.file_name() == "webhook.secret";
        let mode = file.metadata().unwrap().permissions().mode() & 0o777;
        assert_eq!(mode, if is_private { 0o600 } else { 0o640 }, "{file:?}");
    }
}

#[tokio::test]
async fn an_old_runtime_is_reported_and_replaced_alone() {
    for (options, module) in [("python", "ssbroker_runtime.py"), ("node --kind http", "ssbroker_runtime.mjs")]
    {
        let project = Project::new().await;
        project.run("init --update-runtime", 2).await;
        project.run(&format!("init mail --language {options}"), 0).await;
        project.write("setup.sql", "edited");
        let current = project.read(module);

        for old in ["no version".to_owned(), current.replace(env!("CARGO_PKG_VERSION"), "0.4.10")] {
            project.write(module, &old);
            assert_eq!(project.run("activator check", 0).await.matches("--update-runtime").count(), 1);
            project.run("init --update-runtime", 0).await;
            project.run("init mail --update-runtime", 0).await;
            assert_eq!(
                [project.read(module), project.read(&format!("{module}.bak"))],
                [current.clone(), old]
            );
            assert!(!project.run("activator check", 0).await.contains("--update-runtime"));
        }

        project.write(module, &current.replace(env!("CARGO_PKG_VERSION"), "100.0.0"));
        assert!(project.run("init --update-runtime", 2).await.contains("newer"));
        assert_eq!(project.read("setup.sql"), "edited");
    }
}

#[tokio::test]
async fn both_scripts_let_the_login_enable_only_the_queue_of_a_launched_program() {
    let project = Project::new().await;
    let altered = "sys.database_permissions WHERE type = 'AL'";
    let grants = |name: &str| {
        format!(
            "grants --from //{name}/client --from-queue {name}_replies --to //{name}/service --to-queue {name}_queue \
             --activator-login shop"
        )
    };
    project.init("--login ea").await;
    project.run_printed(&grants("mail")).await;
    assert_eq!(project.count(altered).await, 0);

    project.run("init old --kind launch --login ea --dir old -- sh", 0).await;
    project.run("setup run old/setup.sql", 0).await;
    assert!(project.read("old/activator.toml").contains("\nreenable = "));
    project.run_as("ea", "activator check --live old/activator.toml", 0).await;
    assert!(project.run_printed(&grants("old")).await.contains("REVOKE ALTER"));
    project.run_as("shop", "activator check --live old/activator.toml", 0).await;

    assert_eq!(project.count(altered).await, 2);
    assert_eq!(project.count(&format!("{altered} AND major_id = OBJECT_ID(N'old_queue')")).await, 2);
}

#[tokio::test]
#[ignore = "slow, portable"]
async fn a_second_application_of_a_watch_is_led_to_a_subscription() {
    let project = Project::new().await;
    project.server.batch("CREATE TABLE dbo.Parcels (id int PRIMARY KEY)").await;
    project.run("watch add dbo.Parcels --capture trigger --yes", 0).await;
    let set_up = async |name: &str, options: &str, code: i32| {
        project
            .run(&format!("init {name} --dir {name} --force {options} --url http://127.0.0.1:8080/"), 0)
            .await;
        project.run(&format!("setup run {name}/setup.sql"), code).await
    };
    assert_eq!(warnings(&set_up("labels", "--watch Parcels", 0).await), "");
    let again = set_up("labels", "--watch Parcels", 0).await;
    assert!(again.contains("only for a replica") && again.contains("-- Parcels SUBSCRIBER`"), "{again}");

    for source in ["--watch Parcels", "--queue ssbroker_watch.Parcels"] {
        let printed = set_up("bills", source, 1).await;
        assert!(printed.contains("`ssbroker watch subscribe Parcels bills --yes`"), "{printed}");
        assert!(printed.contains("--watch Parcels_bills"), "{printed}");
    }
    // Management Studio continues after an error.
    project.write("ssms.sql", ":on error ignore\n:r bills/setup.sql\n");
    project
        .server
        .command(&["setup", "run", "ssms.sql"])
        .current_dir(&project.folder)
        .output()
        .await
        .unwrap();
    assert_eq!(project.count("sys.event_notifications").await, 1);

    project.run("watch subscribe Parcels bills --yes", 0).await;
    assert_eq!(warnings(&set_up("bills", "--watch Parcels_bills", 0).await), "");
    let printed = set_up("third", "--watch Parcels_bills", 1).await;
    assert!(printed.contains("a subscriber of the watch Parcels."), "{printed}");

    project.server.batch("DROP EVENT NOTIFICATION labels_disabled ON QUEUE ssbroker_watch.Parcels").await;
    let monitor = "CREATE EVENT NOTIFICATION Pager ON QUEUE ssbroker_watch.Parcels FOR BROKER_QUEUE_DISABLED \
        TO SERVICE '//labels/notifications', 'current database'";
    project.server.batch(monitor).await;
    assert!(set_up("third", "--watch Parcels", 0).await.contains("watch subscribe"));
}

#[tokio::test]
async fn an_http_application_on_an_existing_queue_counts_as_another_activator() {
    let project = Project::new().await;
    project.server.batch("CREATE QUEUE Orders").await;
    project.run("init hook --queue Orders --minimal --url http://127.0.0.1:8080/ --dir hook", 0).await;
    project.run("setup run hook/setup.sql", 0).await;

    let printed = project.init("--queue Orders --minimal").await;

    assert!(printed.contains("DROP EVENT NOTIFICATION [hook_disabled]"), "{printed}");
}

#[tokio::test]
async fn the_script_warns_of_each_contract_that_forbids_the_reply() {
    let project = Project::new().await;
    let objects = "CREATE MESSAGE TYPE ask; CREATE MESSAGE TYPE quote; CREATE MESSAGE TYPE note;
        CREATE CONTRACT quoting (ask SENT BY INITIATOR, quote SENT BY TARGET, note SENT BY ANY);
        CREATE CONTRACT one_way ([DEFAULT] SENT BY INITIATOR);
        CREATE QUEUE Rates; CREATE SERVICE plain ON QUEUE Rates ([DEFAULT]);
        CREATE QUEUE Other; CREATE SERVICE rates ON QUEUE Other (quoting, one_way);";
    project.server.batch(objects).await;
    assert!(!project.init("--minimal --queue Rates --reply").await.contains("contract"));

    project.server.batch("ALTER SERVICE rates ON QUEUE Rates").await;
    assert!(!project.init("--minimal --queue Rates").await.contains("contract"));
    for (kind, line) in
        [("feed", r#"args = ["mail-handler.py", "DEFAULT"]"#), ("http", r#"reply = "DEFAULT""#)]
    {
        let printed = project.init(&format!("--minimal --queue Rates --reply --kind {kind}")).await;
        let allowed = "activator.toml. The contract one_way allows no reply. The contract quoting allows the type note. \
            The contract quoting allows the type quote.";
        assert!(printed.contains(allowed) && printed.contains(line), "{printed}");
        assert!(project.read("activator.toml").contains(line));
    }
}

#[cfg(unix)]
#[tokio::test]
async fn the_paths_keep_the_name_of_a_linked_folder() {
    let root = TempDir::new().unwrap();
    let root = root.path().canonicalize().unwrap();
    let (release, link) = (root.join("v1"), root.join("current"));
    fs::create_dir(&release).unwrap();
    std::os::unix::fs::symlink(&release, &link).unwrap();

    for (variable, expected) in [(&link, &link), (&root, &release)] {
        let mut init = crate::support::without_server(&["init", "orders", "--force", "--", "./reader"]);
        assert!(init.current_dir(&link).env("PWD", variable).output().await.unwrap().status.success());
        let written = fs::read_to_string(link.join("activator.toml")).unwrap();
        let expected = expected.display();
        assert!(written.contains(&format!("command = \"{expected}/reader\"")), "{written}");
        assert!(written.contains(&format!("work_dir = \"{expected}\"")), "{written}");
    }
}

#[tokio::test]
async fn the_script_names_another_queue_with_the_same_short_name() {
    let project = Project::new().await;
    project.server.batch("CREATE TABLE dbo.Mail (id int)").await;
    assert_eq!(warnings(&project.init("--minimal --jobs").await), "");

    project.server.batch("DROP TABLE dbo.Mail; CREATE QUEUE dbo.Mail").await;
    let printed = project.init("--minimal --jobs").await;
    assert!(printed.contains("the queue [dbo].[Mail] has the same short name"), "{printed}");
}

#[tokio::test]
async fn a_command_without_a_kind_is_told_about_stdin_and_a_launched_one_follows_its_backlog() {
    let project = Project::new().await;
    for (kind, is_told, has_scale) in
        [("", true, false), ("--kind feed", false, false), ("--kind launch", false, true)]
    {
        let said = project.run(&format!("init orders --force {kind} -- sh"), 0).await;
        assert_eq!(said.contains("stdin") && said.contains("--kind launch"), is_told, "{said}");
        assert_eq!(project.read("activator.toml").contains("scale = \"backlog\""), has_scale);
    }
}

#[tokio::test]
async fn min_and_max_reach_the_file_unless_it_would_be_invalid() {
    let project = Project::new().await;
    for options in
        ["--min 3 --max 2 -- sh", "--max 0 -- sh", "--max 70000 -- sh", "--min 2 --url http://127.0.0.1/"]
    {
        project.run(&format!("init orders {options}"), 2).await;
        assert_eq!(fs::read_dir(&project.folder).unwrap().count(), 0, "{options}");
    }

    for (options, expected) in [
        ("--jobs --max 2", "\njobs = true\nmax = 2 "),
        ("--kind launch --min 9", "\nmin = 9\nmax = 9 "),
        ("--kind launch --min 2 --max 8", "\nmin = 2\nmax = 8 "),
    ] {
        project.run(&format!("init orders --force {options} -- sh"), 0).await;
        assert!(project.read("activator.toml").contains(expected), "{options}");
        project.run("activator check", 0).await;
    }

    let again = |max: u32| format!("init orders --add --force --kind launch --max {max} -- sh");
    project.run(&again(8), 0).await;
    assert!(project.run(&again(7), 2).await.contains("has max = 8"));
}

#[tokio::test]
async fn jobs_for_a_launched_worker_change_only_the_script() {
    for options in ["--queue Orders", "--minimal", "--queue Orders --minimal"] {
        let project = Project::new().await;
        project.server.batch("CREATE QUEUE Orders").await;
        let init = |more: &str| format!("init orders --kind launch --login ea {options} {more} -- sh");
        project.run(&init(""), 0).await;
        let without_jobs = project.read("activator.toml");

        project.run(&init("--jobs --force"), 0).await;
        assert_eq!(project.read("activator.toml"), without_jobs);
        project.run(&init("--jobs --add --force"), 0).await;

        project.run("setup run setup.sql", 0).await;
        project.run_as("ea", "jobs list", 0).await;
        assert_eq!(project.count("sys.service_queues WHERE name = N'pump_queue'").await, 0);
    }
}

#[tokio::test]
async fn the_next_commands_are_printed_and_a_skipped_script_is_named() {
    let project = Project::new().await;
    let printed = project.run("init orders --queue Orders --kind launch -- sh", 0).await;
    assert!(printed.contains("ssbroker activator run") && !printed.contains("pump"), "{printed}");

    let said = project.run("activator check --live", 1).await;
    for id in ["[service-missing]", "[queue-missing]"] {
        let fix = said.split_once(id).unwrap().1.lines().nth(1).unwrap();
        assert!(fix.contains("`ssbroker setup run setup.sql`"), "{said}");
    }
    assert!(!said.contains("GRANT"), "{said}");
}

#[tokio::test]
async fn the_advice_for_a_renamed_queue_names_it_and_not_the_script() {
    let project = Project::new().await;
    project.run("init orders --minimal --kind launch --login ea -- sh", 0).await;
    project.run("setup run setup.sql", 0).await;
    project
        .server
        .batch("EXEC sp_rename N'dbo.orders_queue', N'Inbox'; CREATE QUEUE dbo.orders_queue2;")
        .await;

    let said = project.run_as("ea", "activator check --live", 1).await.out;

    let fix = said.split_once("[queue-missing]").unwrap().1.lines().nth(1).unwrap();
    assert!(fix.contains("the queue dbo.Inbox has") && !fix.contains("setup.sql"), "{said}");
}

#[tokio::test]
async fn the_script_says_what_it_has_changed() {
    let project = Project::new().await;
    let printed = project.init("--minimal").await;
    let created = "Created the queue [dbo].[mail_queue], the service //mail/service, the queue [dbo].[mail_replies], \
        the service //mail/client, the queue [dbo].[mail_notifications], the service //mail/notifications, \
        the event notification mail_activation, the event notification mail_disabled.";
    assert_eq!(Vec::from_iter(printed.lines()), ["Installed the objects of ssbroker.", created]);

    let unchanged = "Nothing was changed, because the application mail is already set up.";
    assert_eq!(project.init("--minimal").await.trim(), unchanged);

    let printed = project.init("--minimal --jobs --login ea --sender-login shop").await;
    let owners = "Changed the owner of the service //mail/service from dbo to ea, \
        and of the service //mail/client from dbo to shop.";
    let expected =
        ["Added or updated some objects of ssbroker.", "Created the user ea, the user shop.", owners];
    assert_eq!(Vec::from_iter(printed.lines()), expected);

    project.server.batch("REVOKE RECEIVE ON dbo.mail_replies FROM shop;").await;
    assert_eq!(project.run("setup run setup.sql", 0).await.trim(), "Changed the permissions of shop.");
}

#[tokio::test]
#[ignore = "slow"]
async fn the_script_says_that_it_has_upgraded_ssbroker() {
    let project = Project::new().await;
    crate::support::run_script(
        &project.server.owner,
        &crate::support::written_by("v0_10_0", "sql/tables.sql"),
    )
    .await;

    let printed = project.init("").await;

    assert!(printed.starts_with("Upgraded the objects of ssbroker from version "), "{printed}");
}

#[tokio::test]
async fn the_printed_grants_let_the_sender_keep_the_dead_letters_of_its_own_queue_only() {
    let project = Project::new().await;
    project.init("").await;
    let services = "--from //mail/client --from-queue mail_replies --to //mail/service --to-queue mail_queue";
    project.run_printed(&format!("grants {services} --from-user shop --from-login shop")).await;

    let insert = |queue: &str| {
        format!(
            "INSERT INTO ssbroker.dead_letters (parked, queue_name, service_name, service_contract_name, \
                 message_type_name, conversation_handle, conversation_group_id, message_sequence_number, attempts, \
                 cause, reason) \
             VALUES (SYSUTCDATETIME(), N'[dbo].[{queue}]', N's', N'DEFAULT', N'DEFAULT', NEWID(), NEWID(), 0, 1, \
                 N'refused', N'failed in {queue}')"
        )
    };
    project.server.batch(&insert("mail_queue")).await;
    project.write("own.sql", &insert("mail_replies"));
    project.run_as("shop", "setup run own.sql", 0).await;

    let listed = project.run_as("shop", "dlq list --json", 0).await.out;
    assert!(
        listed.contains("failed in mail_replies") && !listed.contains("failed in mail_queue"),
        "{listed}"
    );
}
