//! `activator init`: the commands that it prints lead from an empty database to a delivered message.

use std::fs;
use std::process::Stdio;

use ssbroker::client::{Body, Broker};
use tempfile::TempDir;
use tokio::process::{Child, Command};

use super::stage::{ssbroker, stop, succeed};
use crate::activator::endpoint::{Answer, Endpoint};
use crate::support::{self, Backend, Embedded, InDatabase};

/// An empty database, the login `ea`, and an empty directory.
pub(super) struct Newcomer {
    pub(super) server: std::sync::Arc<InDatabase>,
    pub(super) owner: Broker,
    pub(super) folder: TempDir,
}

impl Newcomer {
    pub(super) async fn new() -> Self {
        let server = InDatabase::create(Embedded::start().await, "Shop").await;
        let owner = Broker::connect(&server.connection_string()).await.unwrap();
        owner.batch("CREATE LOGIN ea WITH PASSWORD = 'Secret-456'").await.unwrap();
        Self { server, owner, folder: TempDir::new().unwrap() }
    }

    fn command(&self, line: &str) -> Command {
        let mut command = ssbroker(self.folder.path(), &self.server.connection_string());
        command.args(shlex::split(line).unwrap());
        command
    }

    pub(super) async fn run(&self, line: &str) -> String {
        succeed(&mut self.command(line)).await
    }

    /// The same as the login `ea`.
    pub(super) fn limited(&self, line: &str) -> Command {
        let address = self.server.embedded.emulator.address().to_string().replace(':', ",");
        let mut command = self.command(line);
        let connection =
            format!("Server={address};Database=Shop;User ID=ea;Password=Secret-456;Encrypt=false");
        command.env("SSBROKER_CONNECTION", connection);
        command
    }

    /// Runs `init`, and then the commands that it prints. Returns the activator and the number of all commands.
    async fn follow(&self, arguments: &str) -> (Child, usize) {
        let (mut programs, commands) = self.follow_all(arguments).await;
        (programs.pop().unwrap(), commands)
    }

    /// The same, with all programs that keep running. The last one is the activator.
    pub(super) async fn follow_all(&self, arguments: &str) -> (Vec<Child>, usize) {
        let printed = self.run(&format!("activator init orders {arguments}")).await;
        let lines: Vec<_> = printed.lines().filter_map(|line| line.strip_prefix("  ")).collect();
        let mut programs = Vec::new();
        for line in &lines {
            match line.strip_prefix("ssbroker ") {
                Some(line) if line.starts_with("activator run") => {
                    let mut command =
                        if arguments.contains("--login") { self.limited(line) } else { self.command(line) };
                    programs.push(command.stderr(Stdio::null()).spawn().unwrap());
                }
                Some(line) => drop(self.run(line).await),
                None => programs
                    .push(self.other(line).stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap()),
            }
        }
        (programs, 1 + lines.len())
    }

    pub(super) fn other(&self, line: &str) -> Command {
        let mut command = Command::new("sh");
        command.args(["-c", &format!("exec {line}")]).current_dir(self.folder.path()).kill_on_drop(true);
        command
    }

    pub(super) fn start_activator(&self) -> Child {
        self.command("activator run --config activator.toml").stderr(Stdio::null()).spawn().unwrap()
    }

    async fn error(&self, line: &str) -> String {
        let output = self.command(line).output().await.unwrap();
        assert!(!output.status.success(), "{line}");
        String::from_utf8(output.stderr).unwrap()
    }
}

#[tokio::test]
async fn four_commands_lead_from_an_empty_database_to_a_signed_request() {
    let (user, endpoint) = (Newcomer::new().await, Endpoint::start(|_| Answer::status(200)));
    let (activator, commands) = user.follow(&format!("--url {}", endpoint.url())).await;
    let request = endpoint.requests(1).await.remove(0);
    assert_eq!((commands, request.text()), (4, "hello"));
    assert!(request.header("webhook-signature").starts_with("v1,"));
    assert!(user.run("activator check --live activator.toml").await.contains("no problems"));
    stop(activator).await;
}

#[tokio::test]
async fn four_commands_lead_from_a_table_to_its_changes_at_an_endpoint() {
    let (user, endpoint) = (Newcomer::new().await, Endpoint::start(|_| Answer::status(200)));
    user.owner.batch("CREATE TABLE dbo.Orders (id int PRIMARY KEY, city nvarchar(20))").await.unwrap();
    user.run("watch add dbo.Orders --capture trigger --yes").await;
    let (activator, commands) =
        user.follow(&format!("--watch Orders --login ea --url {}", endpoint.url())).await;
    assert_eq!(1 + commands, 4);
    user.owner
        .batch("INSERT dbo.Orders VALUES (1, N'Bonn'); UPDATE dbo.Orders SET city = N'Köln'")
        .await
        .unwrap();
    let seen = endpoint.requests(2).await;
    for (request, expected) in seen.iter().zip([["c", "Bonn"], ["u", "Köln"]]) {
        let change: serde_json::Value = serde_json::from_str(request.text()).unwrap();
        assert_eq!([&change["op"], &change["after"]["city"]], expected);
        assert_eq!(request.header("content-type"), "application/json");
    }
    let checked = succeed(&mut user.limited("activator check --live activator.toml")).await;
    assert!(checked.contains("no problems"), "{checked}");
    let keeps_owner = "IF NOT EXISTS (SELECT 1 FROM sys.services WHERE name = N'//ssbroker/watch/Orders' \
                       AND principal_id = USER_ID(N'ssbroker_watch_Orders')) THROW 50000, N'another owner', 1;";
    user.owner.batch(keeps_owner).await.unwrap();

    // The login cannot end the watch's conversations, and an ended one must not stop it.
    let end = "DECLARE @h uniqueidentifier = (SELECT TOP (1) conversation_handle FROM sys.conversation_endpoints \
               WHERE far_service = N'//ssbroker/watch/Orders'); END CONVERSATION @h;";
    user.owner.batch(end).await.unwrap();
    user.owner.batch("UPDATE dbo.Orders SET city = N'Ulm'").await.unwrap();
    assert!(endpoint.requests(3).await[2].text().contains("Ulm"));
    stop(activator).await;
}

#[tokio::test]
async fn the_granted_permissions_suffice_to_reply_and_to_dead_letter() {
    let user = Newcomer::new().await;
    let endpoint =
        Endpoint::start(|seen| Answer::status(if seen.text() == "hello" { 400 } else { 200 }).body("fine"));
    let (activator, _) =
        user.follow(&format!("--url {} --reply --login ea --dir 'my app'", endpoint.url())).await;
    endpoint.requests(1).await;
    assert!(user.run("request //orders/client //orders/service next").await.contains("fine"));
    let checked = succeed(&mut user.limited("activator check --live 'my app/activator.toml'")).await;
    assert!(checked.contains("no problems"), "{checked}");
    stop(activator).await;
    assert!(user.run("dlq list").await.contains("400 Bad Request"));
    user.run("setup run 'my app/setup.sql'").await;
}

#[tokio::test]
#[ignore = "slow, portable"]
async fn four_commands_lead_to_a_message_at_a_feed_or_launch_handler() {
    let feed = r#"-- sh -c 'read -r hello; read -r line; echo "$line" > got'"#.to_owned();
    let program = support::quoted_program();
    let launch = format!(r#"--kind launch -- sh -c '"$0" receive $SSBROKER_QUEUE --max 1 > got' {program}"#);
    for handler in [feed, launch] {
        let user = Newcomer::new().await;
        let (activator, commands) = user.follow(&format!("--login ea --dir app {handler}")).await;
        let got = || fs::read_to_string(user.folder.path().join("got")).unwrap_or_default();
        support::until(&handler, || got().contains("\"hello\"")).await;
        assert_eq!(commands, 4);
        succeed(&mut user.limited("activator check --live app/activator.toml")).await;
        stop(activator).await;
    }
}

#[tokio::test]
async fn three_commands_deliver_the_backlog_of_an_existing_queue() {
    for mode in ["", "--jobs"] {
        let (user, endpoint) = (Newcomer::new().await, Endpoint::start(|_| Answer::status(200)));
        user.owner.batch("CREATE QUEUE Old; CREATE SERVICE old ON QUEUE Old ([DEFAULT])").await.unwrap();
        user.run("send old old waiting").await;

        let (activator, commands) =
            user.follow(&format!("--queue Old {mode} --url {}", endpoint.url())).await;

        let request = endpoint.requests(1).await.remove(0);
        assert_eq!((commands, request.text()), (3, "waiting"));
        user.run("activator check --live").await;
        stop(activator).await;
    }
}

#[tokio::test]
async fn the_id_that_an_endpoint_gets_finds_its_job() {
    let (user, endpoint) = (Newcomer::new().await, Endpoint::start(|_| Answer::status(200)));
    let (activator, _) = user.follow(&format!("--jobs --url {}", endpoint.url())).await;
    let request = endpoint.requests(1).await.remove(0);
    stop(activator).await;

    for command in ["jobs show", "find"] {
        let shown = user.run(&format!("{command} {}", request.header("webhook-id"))).await;
        assert!(shown.contains("finished") && shown.contains("hello"), "{shown}");
    }
}

#[tokio::test]
async fn invalid_arguments_write_nothing_and_existing_files_are_kept() {
    let user = Newcomer::new().await;
    let init = "activator init orders --url http://127.0.0.1:8080/";
    for (line, expected) in [
        ("activator init orders", "--url"),
        ("activator init 'a]b' --url http://127.0.0.1/", "letters, digits"),
        ("activator init orders --url 127.0.0.1:8080", "http:// or https://"),
        ("activator init orders --kind http -- handler", "needs --url"),
        (&format!("{init} --language shell"), "python, node or csharp"),
        ("activator init orders --language node --url https://example.test/", "http://127.0.0.1"),
        ("activator init orders --language node --kind launch", "instead of --language"),
        ("activator init orders --language node -- handler", "cannot be used with"),
        (&format!("{init} --add"), "without --add"),
        (&format!("{init} --watch a --watch A"), "would be invalid"),
        (&format!("{init} --watch a --minimal"), "cannot be used with"),
        (&format!("{init} --kind feed"), "needs a command"),
        (&format!("{init} --database Other"), "Database=Other"),
        (&format!("{init} --login 'a\nGO'"), "not a valid name"),
    ] {
        let error = user.error(line).await;
        assert!(error.contains(expected), "{line}: {error}");
    }
    assert_eq!(fs::read_dir(user.folder.path()).unwrap().count(), 0);

    user.run(init).await;
    let secret = || fs::read_to_string(user.folder.path().join("webhook.secret")).unwrap();
    let first = secret();
    assert!(user.error(init).await.contains("--force"));
    let printed = user.run(&format!("{init} --force --watch \"no ]' $(such)\"")).await;
    assert!(secret() == first && !printed.contains(first.trim()));
    assert!(user.error("setup run setup.sql").await.contains("The watch does not exist"));
}

#[tokio::test]
#[ignore = "slow, portable"]
async fn a_running_activator_gets_further_applications_for_several_watches() {
    let (user, endpoint) = (Newcomer::new().await, Endpoint::start(|_| Answer::status(200)));
    let (activator, _) = user.follow("--language shell --login ea").await;
    for table in ["Bills", "Parcels"] {
        user.owner.batch(&format!("CREATE TABLE dbo.{table} (id int PRIMARY KEY)")).await.unwrap();
        user.run(&format!("watch add dbo.{table} --capture trigger --yes")).await;
    }
    let add = format!(
        "activator init changes --add --login ea --watch Bills --watch Parcels --url {}",
        endpoint.url()
    );
    for line in user.run(&add).await.lines().filter_map(|line| line.strip_prefix("  ssbroker ")) {
        if !line.starts_with("activator run") {
            user.run(line).await;
        }
    }
    user.owner.batch("INSERT dbo.Bills VALUES (1); INSERT dbo.Parcels VALUES (1)").await.unwrap();
    endpoint.requests(2).await;
    let texts = endpoint.texts().concat();
    assert!(texts.contains("\"Bills\"") && texts.contains("\"Parcels\""), "{texts}");

    let status: serde_json::Value = serde_json::from_str(&user.run("activator status --json").await).unwrap();
    let names = Vec::from_iter(status["apps"].as_array().unwrap().iter().map(|app| &app["name"]));
    assert_eq!(names, ["orders", "changes-Bills", "changes-Parcels"]);
    assert_eq!(status["listeners"].as_array().unwrap().len(), 1);
    let checked = succeed(&mut user.limited("activator check --live activator.toml")).await;
    assert!(!checked.contains("changes-"), "{checked}");
    stop(activator).await;
}

#[tokio::test]
async fn adding_keeps_the_bytes_of_the_configuration_and_rejects_a_duplicate() {
    let user = Newcomer::new().await;
    user.run("activator init orders -- true").await;
    let path = user.folder.path().join("activator.toml");
    let written = format!("# größe\n{}# no line end", fs::read_to_string(&path).unwrap());
    let windows = format!("\u{feff}{}", written.replace('\n', "\r\n"));
    let files = [
        Body::utf8(written.replace('\n', "\r")),
        Body::bytes(windows.as_bytes()),
        Body::text(&windows, ssbroker::client::TextEncoding::Utf16),
        Body::utf8(written),
    ];
    let big_endian = Vec::from_iter(windows.encode_utf16().flat_map(u16::to_be_bytes));
    for (number, before) in files.map(Body::into_bytes).iter().chain([&big_endian]).enumerate() {
        fs::write(&path, before).unwrap();
        assert!(user.error("activator init orders --add -- true").await.contains("would be invalid"));
        assert_eq!(&fs::read(&path).unwrap(), before);
        user.run(&format!("activator init größe{number} --add -- true")).await;
        assert!(fs::read(&path).unwrap().starts_with(before));
        assert!(user.run("activator check activator.toml").await.contains("2 applications"));
    }
    assert!(user.error("setup run größe0-setup.sql").await.contains("notification service"));
}

#[tokio::test]
async fn microsofts_parser_accepts_the_scripts() {
    let Some(parser) = std::env::var_os("TSQL_CHECK") else {
        return crate::support::skip("TSQL_CHECK is not set");
    };
    let user = Newcomer::new().await;
    user.run("activator init a --dir a --login ea --url http://127.0.0.1:8080/").await;
    user.run("activator init b --dir b --login ea --watch Orders --kind launch -- handler").await;
    user.run("activator init c --dir b --add --login ea --watch A --watch B -- handler").await;
    user.run("init d --dir d --login ea --queue dbo.Orders -- handler").await;
    succeed(
        Command::new(parser)
            .args(["--sql-2016", "a/setup.sql", "b/setup.sql", "b/c-setup.sql", "d/setup.sql"])
            .current_dir(user.folder.path()),
    )
    .await;
}
