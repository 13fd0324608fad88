//! `ssbroker activator run` as a process beside the emulator. Notification services are added and removed with the
//! configuration file, SIGHUP reloads the file, and passwords from every source work and are never printed.

use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Stdio;

use ssbroker::client::Broker;
use ssbroker_emulator::{Fault, Trigger};
use tokio::io::{AsyncBufReadExt, BufReader, Lines};
use tokio::process::{Child, ChildStderr};

use crate::support::signals::{self, Signal, heed};
use crate::support::{Backend, DEADLINE, Embedded, Ended, without_server};

struct Daemon {
    process: Child,
    log: Lines<BufReader<ChildStderr>>,
    said: Vec<String>,
}

impl Daemon {
    fn start(config: &Path, variables: &[(&str, &str)]) -> Self {
        Self::start_with(config, &[], variables)
    }

    fn start_with(config: &Path, options: &[&str], variables: &[(&str, &str)]) -> Self {
        let mut command = without_server(&["activator", "run", "--config"]);
        command.arg(config).args(options).envs(variables.iter().copied());
        heed(command.as_std_mut(), Signal::SIGHUP);
        let mut process = command.stderr(Stdio::piped()).kill_on_drop(true).spawn().unwrap();
        let log = BufReader::new(process.stderr.take().unwrap()).lines();
        Self { process, log, said: Vec::new() }
    }

    /// Reads the output until a line contains `what`.
    async fn says(&mut self, what: &str) {
        let read = async {
            while let Some(line) = self.log.next_line().await.unwrap() {
                let found = line.contains(what);
                self.said.push(line);
                if found {
                    return true;
                }
            }
            false
        };
        let found = tokio::time::timeout(DEADLINE, read).await.unwrap_or(false);
        assert!(found, "it does not say {what:?}:\n{}", self.said.join("\n"));
    }

    /// Sends SIGTERM, and returns all output of the process.
    async fn stop(mut self) -> String {
        self.signal(Signal::SIGTERM);
        let rest = async {
            while let Some(line) = self.log.next_line().await.unwrap() {
                self.said.push(line);
            }
            self.process.wait().await.unwrap()
        };
        let status = tokio::time::timeout(DEADLINE, rest).await.unwrap();
        assert_eq!(status.code(), Some(0), "{}", self.said.join("\n"));
        self.said.join("\n")
    }

    fn signal(&self, signal: Signal) {
        signals::send(self.process.id().unwrap(), signal);
    }
}

async fn create(broker: &Broker, name: &str) {
    let contract = "http://schemas.microsoft.com/SQL/Notifications/PostEventNotification";
    broker.batch(&format!("CREATE QUEUE [q{name}]")).await.unwrap();
    broker.batch(&format!("CREATE SERVICE [//{name}] ON QUEUE [q{name}] ([{contract}])")).await.unwrap();
}

fn text(folder: &Path, connection: &str, services: &[&str]) -> String {
    let mut text = format!("[state]\ndir = '{}'\n", folder.join("state").display());
    for service in services {
        text.push_str(&format!(
            "[[notification]]\nname = \"//{service}\"\nconnection = '''{connection}'''\n"
        ));
    }
    text.push_str("[[app]]\nname = \"a\"\ncommand = \"true\"\n");
    text.push_str("on = { database = \"msdb\", schema = \"dbo\", queue = \"q\" }\n");
    text
}

#[tokio::test]
async fn notification_services_come_and_go_with_the_file_and_sighup_has_it_read_again() {
    let embedded = Embedded::start().await;
    let connection = embedded.connection_string();
    let broker = Broker::connect(&connection).await.unwrap();
    for name in ["a", "b"] {
        create(&broker, name).await;
    }
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("activator.toml");
    let save = |services: &[&str]| std::fs::write(&file, text(folder.path(), &connection, services)).unwrap();
    save(&["a"]);
    let mut daemon = Daemon::start(&file, &[]);
    daemon.says("listening on //a, queue").await;
    save(&["a", "b"]);
    daemon.says("configuration: notification service //b is added").await;
    daemon.says("listening on //b, queue").await;
    save(&["b"]);
    daemon.says("configuration: notification service //a is removed").await;
    daemon.signal(Signal::SIGHUP);
    daemon.says("the configuration was reloaded and is unchanged").await;
    daemon.stop().await;
}

/// Returns the answer to `activator reload`.
async fn reload(state: &Path) -> String {
    let output = without_server(&["activator", "reload", "--state"]).arg(state).output().await.unwrap();
    let ended = Ended::from(output);
    assert_eq!(ended.code, Some(0), "{ended:?}");
    ended.out
}

#[tokio::test]
async fn a_chosen_state_folder_of_any_length_overrides_the_file_and_reload_names_what_waits_for_a_restart() {
    let embedded = Embedded::start().await;
    let connection = embedded.connection_string();
    create(&Broker::connect(&connection).await.unwrap(), "a").await;
    let folder = tempfile::tempdir().unwrap();
    let (file, state) = (folder.path().join("activator.toml"), folder.path().join("o".repeat(120)));
    let save = |in_file: &str, more: &str| {
        let draft = folder.path().join("draft");
        std::fs::write(&draft, text(&folder.path().join(in_file), &connection, &["a"]) + more).unwrap();
        std::fs::rename(draft, &file).unwrap();
    };

    save("first", "");
    let mut daemon = Daemon::start_with(&file, &["--state", state.to_str().unwrap()], &[]);
    daemon.says("listening on //a, queue").await;
    crate::support::until("the socket exists", || state.join("activator.sock").exists()).await;
    save("second", "max = 2\n");
    daemon.says("max 2 instead of").await;
    assert_eq!(reload(&state).await, "the configuration is already in effect\n");

    // The activator notices the file before it is asked.
    save("second", "max = 2\n[log]\nlevel = 'debug'\n[metrics]\nlisten = '127.0.0.1:9464'\n");
    daemon.says("[metrics] has changed").await;
    let answer = reload(&state).await;
    assert!(answer.starts_with("the changes to [log], [metrics] wait for a restart"), "{answer}");
    daemon.signal(Signal::SIGHUP);
    daemon.says(answer.trim_end()).await;

    save("second", "max = 3\n");
    assert!(!reload(&state).await.contains("restart"));
    let log = daemon.stop().await;
    assert!(!log.contains("[state]") && !folder.path().join("first").exists(), "{log}");
}

#[tokio::test]
async fn the_control_commands_take_the_options_that_run_was_given() {
    let embedded = Embedded::start().await;
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("activator.toml");
    let state = folder.path().join("chosen");
    std::fs::write(&file, text(folder.path(), &embedded.connection_string(), &["a"])).unwrap();

    let daemon = Daemon::start_with(&file, &["--state", state.to_str().unwrap()], &[]);
    crate::activator::site::until(&state, "a", |_| Some(())).await;
    for words in [&["status"][..], &["kick", "a"], &["pause"], &["resume"], &["restart", "a"], &["reload"]] {
        let mut command = without_server(&["activator"]);
        command.args(words).arg("--config").arg(&file).arg("--state").arg(&state);
        let ended = Ended::from(command.output().await.unwrap());
        assert_eq!(ended.code, Some(0), "{words:?}: {ended:?}");
    }
    daemon.stop().await;
}

#[tokio::test]
async fn new_folders_get_their_mode_under_a_strict_umask_even_if_the_log_is_in_them() {
    let embedded = Embedded::start().await;
    let folder = tempfile::tempdir().unwrap();
    let mode_of = |name: &str| folder.path().join(name).metadata().unwrap().permissions().mode() & 0o777;
    let existing_mode = mode_of(".");

    let file = folder.path().join("activator.toml");
    let new = folder.path().join("new");
    let app = crate::activator::daemon::shell("orders", "exec sleep 300", "kind = 'resident'");
    let log = format!("[log]\nfile = '{}'\n", new.join("activator.log").display());
    std::fs::write(&file, text(&new, &embedded.connection_string(), &["a"]) + &app + &log).unwrap();

    let mut command = tokio::process::Command::new("sh");
    command.args(["-c", r#"umask 077 && exec "$0" activator run --config "$1""#]);
    command.arg(crate::activator::daemon::program()).arg(&file);
    let mut process = command.stderr(Stdio::piped()).kill_on_drop(true).spawn().unwrap();
    let log = BufReader::new(process.stderr.take().unwrap()).lines();
    let daemon = Daemon { process, log, said: Vec::new() };
    crate::activator::site::until(&new.join("state"), "orders", |app| {
        (!app.children.is_empty()).then_some(())
    })
    .await;

    assert_eq!(["new", "new/state", "new/state/reports"].map(mode_of), [0o711; 3]);
    assert_eq!(mode_of("."), existing_mode);
    daemon.stop().await;
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn an_inherited_ignored_sigchld_hides_no_exit_code() {
    let embedded = Embedded::start().await;
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("activator.toml");
    let app = crate::activator::daemon::shell("orders", "exit 3", "kind = 'resident'");
    std::fs::write(&file, text(folder.path(), &embedded.connection_string(), &["a"]) + &app).unwrap();

    let mut command = without_server(&["activator", "run", "--config"]);
    signals::ignore(command.arg(&file).as_std_mut(), Signal::SIGCHLD);
    let mut process = command.stderr(Stdio::piped()).kill_on_drop(true).spawn().unwrap();
    let log = BufReader::new(process.stderr.take().unwrap()).lines();
    let mut daemon = Daemon { process, log, said: Vec::new() };
    daemon.says("ended with exit code 3").await;
    daemon.stop().await;
}

#[tokio::test]
async fn the_services_of_the_system_take_no_state_folder() {
    let output = without_server(&["activator", "service", "install", "--help"]).output().await.unwrap();
    let help = Ended::from(output).out;
    assert!(help.contains("--config") && !help.contains("--state"), "{help}");
}

#[tokio::test]
async fn a_missing_notification_service_leads_to_the_script_of_init() {
    let embedded = Embedded::start().await;
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("activator.toml");
    std::fs::write(&file, text(folder.path(), &embedded.connection_string(), &["a"])).unwrap();

    let mut daemon = Daemon::start(&file, &[]);
    daemon.says("there is no service //a in database").await;
    let line = daemon.said.last().unwrap();
    assert!(line.contains("`ssbroker setup run setup.sql`") && !line.contains("VIEW DEFINITION"), "{line}");
    daemon.stop().await;
}

#[tokio::test]
async fn a_compile_error_is_logged_once_however_often_it_recurs() {
    let embedded = Embedded::start().await;
    let connection = embedded.connection_string();
    create(&Broker::connect(&connection).await.unwrap(), "a").await;
    let refused =
        embedded.emulator.faults().plan(Trigger::request().containing("[qa]").always(), Fault::error(8622));
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("activator.toml");
    std::fs::write(&file, text(folder.path(), &connection, &["a"])).unwrap();

    let daemon = Daemon::start(&file, &[]);
    crate::support::until("the activator has tried three times", || refused.struck() >= 3).await;
    let log = daemon.stop().await;
    let lines: Vec<&str> = log.lines().filter(|line| line.contains("cannot compile")).collect();
    assert!(lines.len() == 1 && lines[0].contains("server error 8622"), "{log}");
}

/// Creates a queue with one message, and an event notification about it to the service `//a`.
async fn one_message(broker: &Broker) {
    create(broker, "a").await;
    for sql in [
        "CREATE QUEUE [work]; CREATE QUEUE [asks]; CREATE SERVICE [work] ON QUEUE [work] ([DEFAULT]); \
         CREATE SERVICE [asks] ON QUEUE [asks];",
        "CREATE EVENT NOTIFICATION [n] ON QUEUE [work] FOR QUEUE_ACTIVATION TO SERVICE N'//a', N'current database';",
        "DECLARE @h uniqueidentifier; BEGIN DIALOG CONVERSATION @h FROM SERVICE [asks] TO SERVICE N'work' WITH \
         ENCRYPTION = OFF; SEND ON CONVERSATION @h ('m');",
    ] {
        broker.batch(sql).await.unwrap();
    }
}

#[tokio::test]
async fn what_a_handler_complains_of_is_in_the_log_once_with_its_application() {
    let embedded = Embedded::start().await;
    let connection = embedded.connection_string();
    one_message(&Broker::connect(&connection).await.unwrap()).await;
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("activator.toml");
    let app = "[[app]]\nname = \"worker\"\ncommand = \"sh\"\nargs = [\"-c\", \"echo no such   order >&2; exit 3\"]\n\
               on = { database = \"msdb\", schema = \"dbo\", queue = \"work\" }\n\
               backoff = { first = \"1h\", max = \"1h\" }\n";
    std::fs::write(&file, text(folder.path(), &connection, &["a"]) + app).unwrap();
    let mut daemon = Daemon::start(&file, &[]);
    daemon.says("no such order").await;
    daemon.says("exit code 3").await;
    let said = daemon.stop().await;
    let complaints: Vec<&str> = said.lines().filter(|line| line.contains("no such order")).collect();
    assert!(complaints.len() == 1 && complaints[0].contains("worker"), "{said}");
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn c065_a_password_from_environment_file_or_text_logs_in_and_shows_up_nowhere() {
    let embedded = Embedded::start().await;
    let inline = embedded.connection_string();
    let password = inline.split("Password=").nth(1).unwrap().split(';').next().unwrap().to_owned();
    let folder = tempfile::tempdir().unwrap();
    let secret = folder.path().join("password");
    std::fs::write(&secret, format!("{password}\n")).unwrap();
    let file = folder.path().join("activator.toml");
    let references =
        ["${env:EA_PASSWORD}".to_owned(), format!("${{file:{}}}", secret.display()), password.clone()];
    for (index, reference) in references.iter().enumerate() {
        let database = format!("secrets{index}");
        let broker = Broker::connect(&inline).await.unwrap();
        broker.batch(&format!("CREATE DATABASE {database}")).await.unwrap();
        one_message(&Broker::connect(&embedded.emulator.connection_string(&database)).await.unwrap()).await;
        let connection = embedded.emulator.connection_string(&database).replace(&password, reference);
        let seen = folder.path().join(&database);
        let handler = format!("env > '{}'; tr '\\0' ' ' < /proc/$PPID/cmdline >> '{0}'", seen.display());
        let app = format!(
            "[[app]]\nname = \"a\"\ncommand = \"sh\"\nargs = [\"-c\", \"\"\"{}\"\"\"]\n\
             on = {{ database = \"{database}\", schema = \"dbo\", queue = \"work\" }}\n",
            handler.replace('\\', "\\\\")
        );
        let head = text(folder.path(), &connection, &["a"]);
        std::fs::write(&file, format!("{}{app}", head.split("[[app]]").next().unwrap())).unwrap();
        let variables = [("EA_PASSWORD", password.as_str())];
        let is_referred_to = reference.starts_with("${env:");
        let mut daemon = Daemon::start(&file, if is_referred_to { &variables } else { &[] });
        daemon.says("ended with exit code 0").await;
        let log = daemon.stop().await;
        let environment = std::fs::read_to_string(&seen).unwrap();
        assert!(environment.contains("SSBROKER_QUEUE=work"), "{environment}");
        assert!(!environment.contains(&password) && !log.contains(&password), "{environment}\n{log}");
    }
}
