//! The files of `ssbroker init`, and its script in databases that are not empty.

use std::fs;

use tempfile::TempDir;

use super::at_server::{AtServer, Ended};
use super::teams::PASSWORD;
use crate::support::Backend;

/// A database and a user's folder.
pub(super) struct Project {
    pub(super) server: AtServer,
    folder: TempDir,
}

impl Project {
    /// The server has the logins `ea` and `shop`.
    pub(super) async fn new() -> Self {
        let logins =
            ["ea", "shop"].map(|login| format!("CREATE LOGIN {login} WITH PASSWORD = N'{PASSWORD}';"));
        Self { server: AtServer::start(&logins.concat()).await, folder: TempDir::new().unwrap() }
    }

    /// Runs a command, checks its exit code, and returns all of its output.
    async fn run(&self, line: &str, code: i32) -> String {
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

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.folder.path().join(name)).unwrap()
    }

    fn write(&self, name: &str, text: &str) {
        fs::write(self.folder.path().join(name), text).unwrap();
    }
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
    assert_eq!(project.init(options).await, "");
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
async fn a_launched_program_without_the_pump_gets_a_warning_of_lost_messages() {
    let project = Project::new().await;
    for (options, is_warned) in [
        ("--queue Orders --kind launch", true),
        ("--minimal --kind launch", true),
        ("--queue Orders --minimal --kind launch", true),
        ("--queue Orders", false),
    ] {
        let printed = project.run(&format!("init orders --force {options} -- reader"), 0).await;
        for words in ["END CONVERSATION", "ssbroker.set_target"] {
            assert_eq!(printed.contains(words), is_warned, "{options}: {printed}");
        }
    }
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
    shell.args([
        "-c",
        "umask 027; \"$0\" init mail --language node --kind http",
        env!("CARGO_BIN_EXE_ssbroker"),
    ]);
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
