//! Every consumer that can end a conversation first, against every initiator of `tests/peers.sql`.

use std::fs::{self, File};
use std::process::Stdio;

use ssbroker::client::Table;
use tempfile::TempDir;
use tokio::process::{Child, Command};

use super::daemon::{program, signal, within};
use super::endpoint::{Answer, Endpoint};
use super::site::{Site, config_text, cured, login, warning};
use crate::support::{require, run_script, until, until_number};

/// Writes each message to a file, like `receive`. It rejects "bad", and postpones the first attempt at "later".
const HANDLER: &str = r#"
import json, sys
for line in sys.stdin.buffer:
    message = json.loads(line)
    if "id" in message:
        with open("handled", "ab") as file:
            file.write(line)
        text, answer = (message["body"] or {}).get("text"), {"done": True}
        if text == "bad":
            answer = {"dead": "on purpose"}
        if text == "later" and message["attempt"] == 1:
            answer = {"retry": "1h"}
        print(json.dumps(dict(answer, id=message["id"])), flush=True)
"#;

const OPEN: &str =
    "sys.conversation_endpoints WITH (NOLOCK) WHERE far_service IN (N'web', N'orders') AND state <> 'CD'";
const ENDS_HEARD: &str = "dbo.Heard WHERE kind LIKE N'%/EndDialog'";
const UNKNOWN_INITIATOR: &str = "cannot inspect the initiator";

#[derive(Clone, Copy, Debug, PartialEq)]
enum Consumer {
    Feed,
    FeedJobs,
    Http,
    HttpJobs,
    Receive,
}

#[derive(Clone, Copy)]
enum End {
    Never,
    Each,
    On(&'static str),
}

struct Peers {
    consumer: Consumer,
    site: Site,
    folder: TempDir,
    endpoint: Endpoint,
    connection: String,
}

impl Peers {
    async fn new(consumer: Consumer) -> Self {
        let site = Site::new(&["Orders"]).await;
        site.run(
            "CREATE SERVICE orders ON QUEUE dbo.Orders ([DEFAULT]);
             CREATE QUEUE dbo.Replies; CREATE SERVICE web ON QUEUE dbo.Replies;",
        )
        .await;
        run_script(&site.owner, include_str!("../peers.sql")).await;
        site.run("EXEC dbo.attach N'Replies', N'cleanup_follows_target'").await;
        site.owner
            .ensure_tables(&[Table::DeadLetters, Table::WorkItems])
            .await
            .unwrap()
            .into_result()
            .unwrap();
        let endpoint = Endpoint::start(|seen| match (seen.text(), seen.header("ssbroker-attempt")) {
            ("bad", _) => Answer::status(422).header("ssbroker-decision", "dead"),
            ("later", "1") => Answer::status(503).header("ssbroker-decision", "retry=1h"),
            _ => Answer::status(204),
        });
        let connection = site.embedded.emulator.connection_string("Sales");
        Self { consumer, site, folder: TempDir::new().unwrap(), endpoint, connection }
    }

    fn command(&self) -> Command {
        let mut command = Command::new(program());
        command.current_dir(&self.folder).env("SSBROKER_CONNECTION", &self.connection);
        command.stdin(Stdio::null()).kill_on_drop(true);
        command
    }

    fn start(&self, end: End) -> Child {
        let create = |name| File::create(self.folder.path().join(name)).unwrap();
        let mut command = self.command();
        command.stderr(create("log"));
        if self.consumer == Consumer::Receive {
            command.args(["receive", "dbo.Orders", "--wait", "10m"]).stdout(create("handled"));
            command.args(match end {
                End::Never => vec![],
                End::Each => vec!["--end", "each"],
                End::On(name) => vec!["--end-on", name],
            });
        } else {
            self.configure(end);
            command.args(["activator", "run", "--config", "activator.toml"]);
        }
        command.spawn().unwrap()
    }

    fn configure(&self, end: End) {
        let jobs = matches!(self.consumer, Consumer::FeedJobs | Consumer::HttpJobs);
        let handler = match self.consumer {
            Consumer::Http | Consumer::HttpJobs => {
                format!("kind = 'http'\n[app.http]\nurl = '{}'", self.endpoint.url())
            }
            _ => "kind = 'feed'\ncommand = 'python3'\nargs = ['handler.py']\n[app.feed]".to_owned(),
        };
        let end = match end {
            End::Never => String::new(),
            End::Each => "end = 'each'".to_owned(),
            End::On(name) => format!("end = {{ on = '{name}' }}"),
        };
        let app = format!(
            "[[app]]\nname = 'orders'\non = {{ database = 'Sales', schema = 'dbo', queue = 'Orders' }}\n\
             max = 2\njobs = {jobs}\n{handler}\n{end}\n"
        );
        let folder = self.folder.path();
        fs::write(folder.join("handler.py"), HANDLER).unwrap();
        fs::write(folder.join("activator.toml"), config_text(&folder.join("state"), &self.connection, &app))
            .unwrap();
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.folder.path().join(name)).unwrap_or_default()
    }

    /// The texts that the consumer has been given, sorted. Only `receive` may show messages that are no work.
    fn handled(&self) -> Vec<String> {
        let mut texts = self.endpoint.texts();
        for line in self.read("handled").split_inclusive('\n').filter(|line| line.ends_with('\n')) {
            let message: serde_json::Value = serde_json::from_str(line).unwrap();
            if self.consumer != Consumer::Receive
                || matches!(message["type"].as_str(), Some("Work" | "DEFAULT"))
            {
                texts.push(message["body"]["text"].as_str().unwrap_or_default().to_owned());
            }
        }
        texts.sort();
        texts
    }

    async fn until_rows(&self, rows: &str, expected: i32) {
        until_number(&self.site.owner, &format!("SELECT COUNT(*) FROM {rows}"), |count| count == expected)
            .await;
    }

    async fn until_consumed(&self) {
        self.until_rows("dbo.Orders", 0).await;
        self.until_rows("ssbroker.work_items", 0).await;
    }

    /// Sends on a new dialog. Each item is a message type, with or without a body.
    async fn send(&self, messages: &[&str]) {
        let mut sql = "DECLARE @h uniqueidentifier;
            BEGIN DIALOG @h FROM SERVICE web TO SERVICE 'orders' ON CONTRACT Classic WITH ENCRYPTION = OFF;"
            .to_owned();
        for message in messages {
            sql += &format!("SEND ON CONVERSATION @h MESSAGE TYPE {message};");
        }
        self.site.run(&sql).await;
    }

    async fn install_everything(&self) {
        let script = self.command().args(["setup", "print", "tables"]).output().await.unwrap().stdout;
        fs::write(self.folder.path().join("tables.sql"), script).unwrap();
        let output = self.command().args(["setup", "run", "tables.sql"]).output().await.unwrap();
        assert!(output.status.success(), "{output:?}");
    }

    /// Lets the consumer use a login that owns the target service and may read its queue.
    async fn restrict_login(&mut self) {
        self.connection = login(&self.site).await;
        self.site
            .run("ALTER AUTHORIZATION ON SERVICE::orders TO ea; GRANT RECEIVE, SELECT ON dbo.Orders TO ea;")
            .await;
    }
}

async fn stop(mut consumer: Child) {
    signal(&consumer.id().unwrap().to_string(), "TERM");
    within(consumer.wait()).await.unwrap();
}

/// The text that `dbo.initiate` sends. Its `varchar` has no accent.
fn sent_text(number: u32) -> String {
    let word = if number % 3 == 2 { "cafe" } else { "café" };
    format!("<m>{number} {word}</m>")
}

async fn serves_every_initiator(consumer: Consumer) {
    let single = ["leaves", "forgets", "cleans up", "self", "expires"];
    let all = [&single[..], &["streams"]].concat();
    for (end, styles) in [(End::Each, &single[..]), (End::On("NoMore"), &["streams"]), (End::Never, &all)] {
        let peers = Peers::new(consumer).await;
        let running = peers.start(end);
        let mut expected = Vec::new();
        for style in styles {
            peers.site.run(&format!("EXEC dbo.initiate '{style}', 20")).await;
            expected.extend((0..20).map(sent_text));
            expected.sort();
            if let End::Never = end {
                let work = || peers.handled().into_iter().filter(|text| !text.is_empty());
                until(style, || work().eq(expected.iter().cloned())).await;
                peers.until_rows(ENDS_HEARD, 0).await;
                continue;
            }
            peers.until_rows(OPEN, 0).await;
            assert_eq!(peers.handled(), expected, "{style}");
            match *style {
                "leaves" => peers.until_rows(ENDS_HEARD, 20).await,
                "streams" => peers.until_rows(ENDS_HEARD, 2).await,
                _ => {}
            }
        }
        stop(running).await;
        assert!(!peers.read("log").contains(UNKNOWN_INITIATOR));
    }
}

#[tokio::test]
#[ignore = "slow, portable"]
async fn a_feed_serves_every_initiator() {
    require!("python3");
    serves_every_initiator(Consumer::Feed).await;
}

#[tokio::test]
#[ignore = "slow, portable"]
async fn a_feed_of_jobs_serves_every_initiator() {
    require!("python3");
    serves_every_initiator(Consumer::FeedJobs).await;
}

#[tokio::test]
#[ignore = "slow, portable"]
async fn an_endpoint_serves_every_initiator() {
    serves_every_initiator(Consumer::Http).await;
}

#[tokio::test]
#[ignore = "slow, portable"]
async fn an_endpoint_for_jobs_serves_every_initiator() {
    serves_every_initiator(Consumer::HttpJobs).await;
}

#[tokio::test]
async fn receive_serves_every_initiator() {
    serves_every_initiator(Consumer::Receive).await;
}

#[tokio::test]
#[ignore = "slow, portable"]
async fn a_member_of_the_consumer_role_spares_shared_dialogs_and_ends_the_others() {
    for consumer in [Consumer::Http, Consumer::HttpJobs, Consumer::Receive] {
        let mut peers = Peers::new(consumer).await;
        peers.install_everything().await;
        peers.restrict_login().await;
        peers.site.run("ALTER ROLE ssbroker_consumer ADD MEMBER ea").await;
        peers.site.run("EXEC ssbroker.set_target N'orders', N'shared'").await;
        peers.site.run("EXEC ssbroker.send @from = N'web', @to = N'orders', @text = N'pump'").await;
        peers.site.owner.sender("web", "orders").send("DEFAULT", "pool").await.unwrap();
        peers.send(&["Work (N'own')"]).await;
        let running = peers.start(End::Each);
        until("three messages", || peers.handled() == ["own", "pool", "pump"]).await;
        peers.until_consumed().await;
        stop(running).await;
        peers.until_rows(&format!("{OPEN} AND state = 'CO'"), 4).await;
        let log = peers.read("log");
        assert!(log.contains("share its dialog") && !log.contains(UNKNOWN_INITIATOR), "{log}");
    }
}

#[tokio::test]
#[ignore = "slow, portable"]
async fn a_login_that_cannot_see_the_initiators_ends_and_warns_once() {
    for consumer in [Consumer::Http, Consumer::HttpJobs, Consumer::Receive] {
        let mut peers = Peers::new(consumer).await;
        peers.restrict_login().await;
        peers.site.run("GRANT SELECT, INSERT, UPDATE, DELETE ON SCHEMA::ssbroker TO ea").await;
        // REFERENCES on the schema would reveal the initiators' queue.
        peers.site.run("DENY VIEW DEFINITION ON dbo.Replies TO ea").await;
        peers.site.run("EXEC dbo.initiate 'leaves', 20").await;
        let running = peers.start(End::Each);
        peers.until_rows(ENDS_HEARD, 20).await;
        stop(running).await;
        assert_eq!(peers.read("log").matches(UNKNOWN_INITIATOR).count(), 1, "{consumer:?}");
    }
}

#[tokio::test]
#[ignore = "slow, portable"]
async fn a_last_message_with_a_body_is_handled_and_a_dead_letter_ends_nothing() {
    require!("python3");
    for consumer in [Consumer::Feed, Consumer::FeedJobs, Consumer::Http, Consumer::HttpJobs] {
        let peers = Peers::new(consumer).await;
        peers.send(&["Work (N'bad')"]).await;
        peers.send(&["Work (N'one')", "Work (N'two')"]).await;
        let running = peers.start(End::On("Work"));
        peers.until_rows("ssbroker.dead_letters", 1).await;
        peers.until_rows(ENDS_HEARD, 1).await;
        stop(running).await;
        assert_eq!(peers.handled(), ["bad", "one", "two"], "{consumer:?}");
        peers.until_rows(&format!("{OPEN} AND state = 'CO'"), 2).await;
    }
}

#[tokio::test]
async fn a_stream_of_jobs_ends_after_its_last_job_even_across_a_restart() {
    require!("python3");
    for consumer in [Consumer::FeedJobs, Consumer::HttpJobs] {
        let peers = Peers::new(consumer).await;
        peers.send(&["Work (N'later')", "NoMore"]).await;
        let running = peers.start(End::On("NoMore"));
        peers.until_rows("ssbroker.work_items WHERE postponements = 1", 1).await;
        peers.until_rows("ssbroker.work_items WHERE lease IS NULL", 2).await;
        stop(running).await;
        peers.until_rows(&format!("{OPEN} AND state = 'CO'"), 2).await;

        peers.site.run("UPDATE ssbroker.work_items SET due = stored").await;
        let running = peers.start(End::On("NoMore"));
        peers.until_rows(ENDS_HEARD, 1).await;
        stop(running).await;
        assert_eq!(peers.handled(), ["later", "later"]);
    }
}

#[tokio::test]
async fn two_kinds_of_end_marker_do_not_wait_for_each_other() {
    let peers = Peers::new(Consumer::HttpJobs).await;
    peers
        .site
        .run(
            "CREATE MESSAGE TYPE [//ssbroker/EndOfStream];
             CREATE CONTRACT Both ([//ssbroker/EndOfStream] SENT BY INITIATOR, NoMore SENT BY INITIATOR);
             ALTER SERVICE orders (ADD CONTRACT Both);
             DECLARE @h uniqueidentifier;
             BEGIN DIALOG @h FROM SERVICE web TO SERVICE 'orders' ON CONTRACT Both WITH ENCRYPTION = OFF;
             SEND ON CONVERSATION @h MESSAGE TYPE [//ssbroker/EndOfStream];
             SEND ON CONVERSATION @h MESSAGE TYPE NoMore;",
        )
        .await;
    let running = peers.start(End::On("NoMore"));
    peers.until_rows(OPEN, 0).await;
    stop(running).await;
}

#[tokio::test]
async fn receive_deletes_no_message_beyond_its_maximum() {
    let peers = Peers::new(Consumer::Receive).await;
    peers.send(&["Work (N'one')", "Work (N'two')"]).await;
    for (text, open) in [("\"one\"", 2), ("\"two\"", 0)] {
        let words = ["receive", "dbo.Orders", "--max", "1", "--wait", "1m", "--end", "each"];
        let output = peers.command().args(words).output().await.unwrap();
        assert!(
            output.status.success() && String::from_utf8_lossy(&output.stdout).contains(text),
            "{output:?}"
        );
        peers.until_rows(OPEN, open).await;
    }
}

#[tokio::test]
async fn an_initiator_in_another_database_causes_a_warning_only_if_the_login_cannot_read_there() {
    let mut peers = Peers::new(Consumer::Receive).await;
    let far = peers.site.embedded.create_database("Web").await;
    far.batch("ALTER DATABASE Web SET TRUSTWORTHY ON").await.unwrap();
    far.batch("CREATE QUEUE dbo.Far; CREATE SERVICE far ON QUEUE dbo.Far;").await.unwrap();
    for (ends, is_restricted) in [(1, false), (2, true)] {
        if is_restricted {
            peers.restrict_login().await;
        }
        far.dialog("far", "orders").begin().await.unwrap().send("DEFAULT", "order").await.unwrap();
        let running = peers.start(End::Each);
        until_number(&far, "SELECT COUNT(*) FROM dbo.Far", |count| count == ends).await;
        stop(running).await;
        assert_eq!(peers.read("log").contains(UNKNOWN_INITIATOR), is_restricted);
    }
}

#[tokio::test]
async fn a_login_that_may_not_end_handles_the_message_and_says_so() {
    for consumer in [Consumer::Http, Consumer::HttpJobs, Consumer::Receive] {
        let mut peers = Peers::new(consumer).await;
        peers.connection = login(&peers.site).await;
        peers.site.run("GRANT RECEIVE, SELECT ON dbo.Orders TO ea; GRANT SELECT, INSERT, UPDATE, DELETE ON SCHEMA::ssbroker TO ea").await;
        peers.send(&["Work (N'one')"]).await;
        let running = peers.start(End::Each);
        until("the warning", || peers.read("log").contains("may not end it")).await;
        peers.until_consumed().await;
        stop(running).await;
        assert_eq!(peers.handled(), ["one"]);
    }
}

#[tokio::test]
async fn an_activator_that_may_not_end_says_so_once_and_warns_until_an_end_succeeds() {
    require!("python3");
    for consumer in [Consumer::Feed, Consumer::HttpJobs] {
        let mut peers = Peers::new(consumer).await;
        peers.connection = login(&peers.site).await;
        peers.site.run("GRANT RECEIVE, SELECT ON dbo.Orders TO ea; GRANT SELECT, INSERT, UPDATE, DELETE ON SCHEMA::ssbroker TO ea").await;
        for _ in 0..3 {
            peers.send(&["Work (N'denied')"]).await;
        }
        let (running, state) = (peers.start(End::Each), peers.folder.path().join("state"));
        let raised = warning(&state, "orders", "right-end-conversation").await;
        assert!(raised.cure.contains("owner"), "{raised:?}");
        peers.until_consumed().await;

        peers
            .site
            .run("ALTER AUTHORIZATION ON SERVICE::orders TO ea; GRANT SEND ON SERVICE::orders TO public;")
            .await;
        peers.send(&["Work (N'ended')"]).await;
        cured(&state, "orders", "right-end-conversation").await;
        stop(running).await;
        assert_eq!(peers.read("log").matches("it has to own the service").count(), 1, "{consumer:?}");
    }
}

#[tokio::test]
#[ignore = "slow, portable"]
async fn the_separate_dialogs_of_the_pump_and_of_a_sender_are_ended() {
    for consumer in [Consumer::Http, Consumer::HttpJobs, Consumer::Receive] {
        let peers = Peers::new(consumer).await;
        peers.install_everything().await;
        peers.site.run("EXEC ssbroker.set_target N'orders', N'separate'").await;
        peers.site.run("EXEC ssbroker.send @from = N'web', @to = N'orders', @text = N'pump'").await;
        peers.site.owner.sender("web", "orders").send("DEFAULT", "pool").await.unwrap();
        let running = peers.start(End::Each);
        until("both messages", || peers.handled() == ["pool", "pump"]).await;
        peers.until_rows(OPEN, 0).await;
        stop(running).await;
    }
}
