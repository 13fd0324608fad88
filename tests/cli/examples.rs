//! Runs the examples of `--help` unchanged in a shell, each as a login with the permissions that its command needs.

use std::path::Path;
use std::process::Stdio;

use ssbroker::client::{Broker, ConversationHandle, OutgoingMessage};
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::{Child, Command};

use super::at_server::AtServer;
use super::jobs::add_jobs;
use super::messages::SHOP;
use super::stored::start_with_tables;
use crate::support::{Ended, ResultTypes, path_with_program, with_small_stack, without_server};

const SENDS: &str = "GRANT RECEIVE ON dbo.WebQueue TO u; GRANT SEND ON SERVICE::[//shop/orders] TO u; \
                     GRANT REFERENCES ON CONTRACT::[//shop/order] TO u;";

const SCHEDULES: &str = "GRANT RECEIVE ON dbo.WebQueue TO u; ALTER ROLE ssbroker_sender ADD MEMBER u;";

const ADDS_JOBS: &str = "GRANT RECEIVE ON dbo.mail_replies TO u; ALTER ROLE ssbroker_sender ADD MEMBER u;";

const STEERS: &str = "GRANT RECEIVE ON dbo.OrderQueue TO u; GRANT RECEIVE ON dbo.mail_queue TO u; \
                      ALTER ROLE ssbroker_consumer ADD MEMBER u;";

/// What a login needs, besides CONNECT, to run the examples of a command.
const COMMANDS: &[(&str, &[&str])] = &[
    ("send", &[SENDS, "GRANT EXECUTE ON ssbroker.send TO u;"]),
    ("request", &[SENDS, "GRANT VIEW DEFINITION ON SERVICE::[//shop/web] TO u;"]),
    ("receive", &["GRANT RECEIVE ON dbo.OrderQueue TO u;"]),
    ("peek", &["GRANT SELECT ON dbo.OrderQueue TO u;"]),
    ("tail", &["GRANT SELECT ON dbo.OrderQueue TO u;"]),
    ("find", &["GRANT SELECT ON dbo.OrderQueue TO u;"]),
    // The user that began a conversation owns it. The role lets it count the pending messages.
    ("end", &[SENDS, "ALTER ROLE ssbroker_sender ADD MEMBER u;"]),
    ("timer", &[SENDS, "GRANT SEND ON SERVICE::[//shop/web] TO u;"]),
    ("dlq list", &["GRANT SELECT ON SCHEMA::ssbroker TO u;"]),
    ("dlq show", &["GRANT SELECT, UPDATE ON SCHEMA::ssbroker TO u;"]),
    (
        "dlq add",
        &[
            "GRANT RECEIVE, SELECT ON dbo.OrderQueue TO u; GRANT SELECT, INSERT, DELETE ON SCHEMA::ssbroker TO u;",
        ],
    ),
    ("dlq edit", &["GRANT SELECT, UPDATE ON SCHEMA::ssbroker TO u;"]),
    ("dlq requeue", &["GRANT SELECT, INSERT, UPDATE, DELETE ON SCHEMA::ssbroker TO u;"]),
    ("dlq purge", &["GRANT SELECT, DELETE ON SCHEMA::ssbroker TO u;"]),
    ("unsent list", &["GRANT SELECT ON SCHEMA::ssbroker TO u;"]),
    ("unsent resend", &[SENDS, "GRANT SELECT, INSERT, UPDATE, DELETE ON SCHEMA::ssbroker TO u;"]),
    ("unsent purge", &["ALTER ROLE db_owner ADD MEMBER u;"]),
    ("jobs add", &[ADDS_JOBS]),
    ("jobs list", &[STEERS]),
    ("jobs show", &[STEERS]),
    ("jobs run", &[STEERS]),
    ("jobs cancel", &[STEERS]),
    ("jobs purge", &[STEERS]),
    ("jobs pause", &[STEERS]),
    ("jobs resume", &[STEERS]),
    ("jobs set", &[STEERS]),
    ("requests", &["GRANT SELECT ON SCHEMA::ssbroker TO u;"]),
    ("schedule add", &[SCHEDULES, ADDS_JOBS]),
    ("schedule list", &[SCHEDULES]),
    ("schedule run", &[SCHEDULES]),
    ("schedule pause", &[SCHEDULES]),
    ("schedule resume", &[SCHEDULES]),
    ("schedule remove", &[SCHEDULES]),
    ("drain", &["ALTER ROLE db_owner ADD MEMBER u;"]),
    (
        "watch add",
        &["ALTER ROLE db_owner ADD MEMBER u; CREATE TABLE dbo.Orders (id int PRIMARY KEY, total money);"],
    ),
    ("watch list", &["ALTER ROLE ssbroker_monitor ADD MEMBER u;"]),
    ("watch refresh", &["ALTER ROLE db_owner ADD MEMBER u;"]),
    ("watch show", &["ALTER ROLE db_owner ADD MEMBER u;"]),
    ("watch reload", &["ALTER ROLE db_owner ADD MEMBER u;"]),
    ("watch subscribe", &["ALTER ROLE db_owner ADD MEMBER u;"]),
    ("watch unsubscribe", &["ALTER ROLE db_owner ADD MEMBER u;"]),
    ("setup upgrade", &["ALTER ROLE db_owner ADD MEMBER u;"]),
    ("watch remove", &["ALTER ROLE db_owner ADD MEMBER u;"]),
    ("bench push", &["ALTER ROLE db_owner ADD MEMBER u;"]),
    ("bench plot", &["ALTER ROLE db_owner ADD MEMBER u;"]),
];

/// Commands whose examples an administrator runs.
const ADMINISTRATION: &[&str] = &[
    "demo",
    "doctor",
    "verify",
    "queues",
    "dialogs",
    "outbox",
    "waits",
    "top",
    "routes explain",
    "reroute",
    "setup print",
    "setup run",
    "completions",
    "init",
    "activator check",
    "activator convert",
    "activator status",
    "activator kick",
    "activator pause",
    "activator resume",
    "activator restart",
    "activator reload",
];

/// Commands that run until they are stopped.
const SERVERS: &[&str] = &["emulator", "console", "scaler", "activator run"];

/// Commands for Windows and macOS, which point to systemd on Linux.
const SERVICE: &[&str] = &[
    "activator service install",
    "activator service start",
    "activator service stop",
    "activator service status",
    "activator service remove",
];

const NOTIFICATIONS: &str = "CREATE QUEUE dbo.Notifications; CREATE SERVICE [//shop/notifications] ON QUEUE \
    dbo.Notifications ([http://schemas.microsoft.com/SQL/Notifications/PostEventNotification]);";

/// One message of each kind that the examples name.
const KEPT: &str = "INSERT INTO ssbroker.dead_letters (parked, queue_name, service_name, service_contract_name, \
    message_type_name, conversation_handle, conversation_group_id, message_sequence_number, attempts, cause, reason) \
    VALUES (SYSUTCDATETIME(), N'[dbo].[OrderQueue]', N'//shop/orders', N'//shop/order', N'//shop/new', NEWID(), \
    NEWID(), 0, 3, N'attempts', N'no'); \
    INSERT INTO ssbroker.unsent (noted, from_service_name, to_service_name, contract_name, message_type_name, reason) \
    VALUES (SYSUTCDATETIME(), N'//shop/web', N'//shop/orders', N'//shop/order', N'//shop/new', N'no');";

#[tokio::test]
#[ignore = "slow"]
async fn every_example_runs_with_the_rights_of_its_role() {
    let server = start_with_tables().await;
    server.owner.ensure_tables(&[ssbroker::client::Table::WorkItems]).await.unwrap().into_result().unwrap();
    server.owner.job_queue("mail").create().await.unwrap();
    server.batch(KEPT).await;
    add_jobs(&server, "VALUES (N'mail', N'timeout')").await;
    server
        .owner
        .ensure_tables(&[ssbroker::client::Table::SendProcedure])
        .await
        .unwrap()
        .into_result()
        .unwrap();
    crate::support::run_script(&server.owner, include_str!("../../sql/18-roles.sql")).await;
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("orders.jsonl"), r#"{"body": {"item": "teapot"}}"#).unwrap();
    let types = ResultTypes::of(server.emulator().address()).await;
    for (command, rights) in COMMANDS.iter().copied() {
        let login = format!("{command}er");
        let rights = rights.concat().replace(" u;", &format!(" [{login}];"));
        server
            .owner
            .batch(&format!(
                "CREATE LOGIN [{login}] WITH PASSWORD = N'Just-enough-1'; CREATE USER [{login}]; {rights}"
            ))
            .await
            .unwrap();
        let examples = examples(command).await;
        assert!(!examples.is_empty(), "{command}");
        for example in examples {
            let connection = server.connection_of(&login, "Just-enough-1");
            let owner = Broker::connect(&connection).await.unwrap();
            let begins = rights.contains("SEND");
            let mut conversation = begin(if begins { &owner } else { &server.owner }).await.to_string();
            if command == "dlq add" {
                let newest = "SELECT TOP (1) CONVERT(char(36), conversation_handle) FROM dbo.OrderQueue ORDER BY queuing_order DESC";
                conversation =
                    server.owner.execute(newest, &[]).await.unwrap().first_row().unwrap().get(0).unwrap();
            }
            if command == "dlq requeue" {
                server.batch("EXEC ssbroker_internal.record_reader N'dbo.OrderQueue';").await;
            }
            let mut shell = shell(&example, folder.path(), &types.route(&connection));
            shell.env("CONVERSATION", conversation);
            let answering = async {
                if command == "request" {
                    answer(&server).await;
                }
            };
            let (ended, ()) = tokio::join!(shell.output(), answering);
            let ended = Ended::from(ended.unwrap());
            // `timeout` ends a command that has no end of its own.
            let expected = if example.starts_with("timeout") { 124 } else { 0 };
            assert_eq!(ended.code, Some(expected), "{example}\n{ended:?}");
        }
    }
    types.assert_only_unicode();
}

#[tokio::test]
#[ignore = "slow, portable"]
async fn the_examples_for_administrators_run() {
    let server = AtServer::start(SHOP).await;
    server.batch(NOTIFICATIONS).await;
    let (folder, types) = (tempfile::tempdir().unwrap(), ResultTypes::of(server.emulator().address()).await);
    let connection = types.route(&server.connection_of("sa", server.password()));
    let configuration = format!(
        "[state]\ndir = 'state'\n[[notification]]\nname = '//shop/notifications'\nconnection = '{connection}'\n\
         [[app]]\nname = 'orders'\non = {{ database = 'Sales', schema = 'dbo', queue = 'OrderQueue' }}\n\
         kind = 'feed'\ncommand = 'true'\n"
    );
    std::fs::write(folder.path().join("activator.toml"), configuration).unwrap();
    std::fs::write(folder.path().join("shop.sql"), SHOP).unwrap();
    let mut running = Vec::new();
    for command in SERVERS {
        for example in examples(command).await {
            running.push(start_listening(&example, folder.path(), &connection).await);
        }
    }
    let service = if cfg!(target_os = "linux") { SERVICE } else { &[] };
    for command in ADMINISTRATION.iter().chain(service) {
        for example in examples(command).await {
            let ended = Ended::from(shell(&example, folder.path(), &connection).output().await.unwrap());
            match service.contains(command) {
                true => assert!(ended.err.contains("on Linux, use systemd"), "{example}\n{ended:?}"),
                false => assert_eq!(ended.code, Some(0), "{example}\n{ended:?}"),
            }
        }
    }
    types.assert_only_unicode();
}

#[tokio::test]
async fn every_command_has_an_example_that_a_test_runs() {
    assert_eq!(examples("activator init").await, examples("init").await);
    let tested = [ADMINISTRATION, SERVERS, SERVICE, &["activator init"]].concat();
    let mut commands = vec![String::new()];
    while let Some(command) = commands.pop() {
        let help = help(&command).await;
        let is_list = |section: &&str| section.lines().next().is_some_and(|line| line.ends_with("ommands:"));
        let listed: Vec<&str> =
            help.split("\n\n").filter(is_list).flat_map(|list| list.lines().skip(1)).collect();
        let names = listed
            .iter()
            .filter(|line| !line.starts_with("   "))
            .filter_map(|line| line.split_whitespace().next());
        commands.extend(
            names.filter(|name| *name != "help").map(|name| format!("{command} {name}").trim().to_owned()),
        );
        if listed.is_empty() {
            assert!(help.contains("\nExample"), "`{command} --help` has no example");
            let is_tested = tested.contains(&&*command) || COMMANDS.iter().any(|(name, _)| *name == command);
            assert!(is_tested, "no test runs the examples of `{command}`");
        }
    }
}

fn shell(example: &str, folder: &Path, connection: &str) -> Command {
    let mut shell = Command::new("sh");
    shell
        .args(["-c", &with_small_stack(example)])
        .env_remove("CLICOLOR_FORCE")
        .env("PATH", path_with_program())
        .env("SSBROKER_CONNECTION", connection)
        .current_dir(folder);
    shell.stdin(Stdio::null()).kill_on_drop(true);
    shell
}

/// Starts the example of a server on a free port, and waits until it says that it listens.
async fn start_listening(example: &str, folder: &Path, connection: &str) -> Child {
    let on_free_port = example.replace(":14330", ":0").replace(":9466", ":0");
    let mut server = shell(&format!("exec {on_free_port} 2>&1"), folder, connection);
    let mut child = server.stdout(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(child.stdout.take().unwrap()).lines();
    loop {
        let line = lines.next_line().await.unwrap().unwrap_or_else(|| panic!("{example} has exited"));
        assert!(!line.contains("not listening"), "{example}: {line}");
        if line.contains("listening on") {
            tokio::spawn(async move { while let Ok(Some(_)) = lines.next_line().await {} });
            return child;
        }
    }
}

async fn help(command: &str) -> String {
    let words: Vec<&str> = command.split_whitespace().chain(["--help"]).collect();
    Ended::from(without_server(&words).output().await.unwrap()).out
}

async fn examples(command: &str) -> Vec<String> {
    let help = help(command).await.replace("\\\n", "");
    let examples = help.lines().skip_while(|line| !line.starts_with("Example"));
    examples.filter(|line| line.starts_with("  ")).map(|line| line.trim().to_owned()).collect()
}

/// Begins a dialog and sends a message on it.
async fn begin(broker: &Broker) -> ConversationHandle {
    let dialog = broker.dialog("//shop/web", "//shop/orders").contract("//shop/order");
    let message = OutgoingMessage::new("//shop/new".parse().unwrap(), "1".as_bytes());
    dialog.begin_with(&[message]).await.unwrap().0.handle()
}

/// Replies to every application message in the order queue with its own body.
async fn answer(server: &AtServer) {
    let mut receiver = server.owner.receive("dbo.OrderQueue").open().await.unwrap();
    while let Some(mut batch) = receiver.next_within(std::time::Duration::from_secs(1)).await.unwrap() {
        for message in batch.take_messages().into_iter().filter(|message| message.is_user_message()) {
            batch.send(message.conversation, &"//shop/done".parse().unwrap(), message.body).await.unwrap();
        }
        batch.commit().await.unwrap();
    }
}
