//! Each kind of handler runs with exactly the permissions that we ship or print, and `check --live` names each one
//! that is missing.

use super::daemon::{Daemon, parse, program, within};
use crate::support::{Embedded, require, run_script};
use ssbroker::activator::config::Config;
use ssbroker::activator::{LiveFinding, Severity, check_live};
use ssbroker::client::Broker;
use std::path::Path;
use tempfile::TempDir;

const OBJECTS: &str = include_str!("../../samples/activated/objects.sql");
const LOGIN: &str = "CREATE LOGIN ea WITH PASSWORD = N'Only-what-1t-needs';";
/// Makes the sender another user than dbo, so that its messages arrive only with SEND on the service.
const SENDER: &str = "CREATE USER shop WITHOUT LOGIN; ALTER AUTHORIZATION ON SERVICE::[//orders/Shop] TO shop; \
                      GRANT SEND ON SERVICE::[//orders/Orders] TO shop;";

/// Does what the body says.
const FEED: &str = r#"
import json, sys
for line in sys.stdin:
    m = json.loads(line)
    if "id" not in m: continue
    say = lambda **answer: print(json.dumps(dict(answer, id=m["id"])), flush=True)
    text = m["body"]["text"]
    if text == "crash" and m["attempt"] == 1: sys.exit(1)
    if text == "retry" and m["attempt"] == 1: say(retry="1ms")
    elif text == "dead": say(dead="no stock")
    elif text == "error": say(end_error={"code": 7, "text": "no"}); say(done=True)
    elif text == "sender ends": say(done=True)
    else:
        say(reply={"type": "//orders/Receipt", "body": {"text": text}})
        say(done=True)
        say(end=True)
"#;

struct Shop {
    embedded: Embedded,
    owner: Broker,
    folder: TempDir,
}

impl Shop {
    async fn new(scripts: &[&str]) -> Self {
        let embedded = Embedded::start().await;
        let connect = async |database| Broker::connect(&embedded.emulator.connection_string(database)).await;
        connect("master").await.unwrap().batch("CREATE DATABASE Orders;").await.unwrap();
        let (owner, folder) = (connect("Orders").await.unwrap(), TempDir::new().unwrap());
        std::fs::write(folder.path().join("script.sql"), scripts.join("\nGO\n")).unwrap();
        let script = folder.path().join("script.sql").display().to_string();
        ssbroker(&["setup", "run", &script, "--connection", &embedded.emulator.connection_string("Orders")])
            .await;
        Self { embedded, owner, folder }
    }

    /// With the scripts from which `packaging/build` makes first-message.sql, among them rights.sql.
    async fn as_packaged() -> Self {
        let build = include_str!("../../packaging/build");
        let files = build.split("cat - samples").nth(1).unwrap().split('>').next().unwrap();
        let read =
            |file: &str| std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(file)).unwrap();
        let files = format!("samples{files}");
        let scripts: Vec<String> = files.split_whitespace().filter(|word| *word != "\\").map(read).collect();
        Self::new(&scripts.iter().map(String::as_str).collect::<Vec<_>>()).await
    }

    /// With the scripts of `setup print`.
    async fn as_printed(options: &str) -> Self {
        let line = format!(
            "setup print grants --from //orders/Shop --from-queue ReceiptQueue --to //orders/Orders --to-queue \
             OrderQueue --activator-login ea {options}"
        );
        let grants = ssbroker(&line.split_whitespace().collect::<Vec<_>>()).await;
        let tables = ssbroker(&["setup", "print", "tables"]).await;
        let desk = "CREATE LOGIN desk WITH PASSWORD = N'Only-what-1t-needs';";
        Self::new(&[OBJECTS, LOGIN, desk, SENDER, &tables, &grants]).await
    }

    fn connection(&self, login: &str) -> String {
        let address = self.embedded.emulator.address().to_string().replace(':', ",");
        format!(
            "server=tcp:{address};database=Orders;user id={login};password=Only-what-1t-needs;encrypt=false"
        )
    }

    fn config(&self, app: &str) -> Config {
        parse(&format!(
            "[state]\ndir = {:?}\n[[notification]]\nname = \"//orders/Notifications\"\nconnection = '{}'\n[[app]]\n\
             name = \"orders\"\non = {{ database = \"Orders\", schema = \"dbo\", queue = \"OrderQueue\" }}\n\
             backoff = {{ first = \"10ms\" }}\n{app}\n",
            self.folder.path().display().to_string(),
            self.connection("ea")
        ))
    }

    async fn send(&self, text: &str, then: &str) {
        let send = include_str!("../../samples/activated/send.sql").replace("ten chairs", text);
        run_script(&self.owner, &send.replace("GO\n", then)).await;
    }

    /// Waits until a table or view has this many rows.
    async fn has(&self, count: usize, rows: &str) {
        crate::support::eventually(|| async {
            let found = self.owner.batch(&format!("SELECT * FROM {rows};")).await.unwrap().into_rows();
            (found.len() == count)
                .then_some(())
                .ok_or_else(|| format!("{rows} has not {count} rows: {found:#?}"))
        })
        .await;
    }

    /// `earlier` messages wait already, and get a reply too.
    async fn run_feed(&self, earlier: usize, more: &str) {
        let config = self.config(&(feed() + more));
        assert_eq!(faults(&config).await, []);
        for text in ["reply", "crash", "retry", "dead", "error"] {
            self.send(text, "").await;
        }
        self.send("sender ends", "END CONVERSATION @dialog;").await;
        let daemon = Daemon::start(config);
        let of_type = |name| format!("ReceiptQueue WITH (NOLOCK) WHERE message_type_name LIKE '%/{name}'");
        self.has(earlier + 3, &of_type("Receipt")).await;
        self.has(earlier + 3, &of_type("EndDialog")).await;
        self.has(1, &of_type("Error")).await;
        self.has(0, "OrderQueue WITH (NOLOCK)").await;
        self.has(1, "ssbroker.dead_letters WITH (NOLOCK) WHERE reason = 'no stock'").await;
        // Only the conversation of the dead letter is still open.
        let open = "far_service = '//orders/Shop' AND state NOT IN ('DO', 'CD')";
        self.has(1, &format!("sys.conversation_endpoints WITH (NOLOCK) WHERE {open}")).await;
        daemon.stop().await;
        self.has(2, "ssbroker.dead_letters").await;
    }

    /// A handler of kind `launch` or `resident` that receives and replies with its own connection.
    async fn run_receiver(&self, kind: &str, login: &str) {
        let script = self.folder.path().join("handler.sql");
        let handle = "DECLARE @h uniqueidentifier; WAITFOR (RECEIVE TOP (1) @h = conversation_handle FROM OrderQueue), \
                      TIMEOUT 100; IF @h IS NOT NULL BEGIN SEND ON CONVERSATION @h MESSAGE TYPE [//orders/Receipt] \
                      ('ok'); END CONVERSATION @h; END;";
        std::fs::write(&script, handle).unwrap();
        let arguments = ["setup", "run", script.to_str().unwrap(), "--connection", &self.connection(login)];
        let (arguments, passed) =
            if login == "ea" { (&arguments[..3], true) } else { (&arguments[..], false) };
        let config = self.config(&format!(
            "kind = {kind:?}\ncommand = {:?}\nargs = {arguments:?}\npass_connection = {passed}",
            program().display().to_string()
        ));
        assert_eq!(faults(&config).await, []);
        self.send("order", "").await;
        let daemon = Daemon::start(config);
        self.has(0, "OrderQueue WITH (NOLOCK)").await;
        self.has(
            0,
            "sys.conversation_endpoints WITH (NOLOCK) WHERE far_service = '//orders/Shop' AND state = 'CO'",
        )
        .await;
        daemon.stop().await;
    }
}

fn feed() -> String {
    format!(
        "kind = \"feed\"\ncommand = \"python3\"\nargs = [\"-S\", \"-c\", {FEED:?}]\nfeed = {{ retry = \"1ms\" }}\n"
    )
}

async fn ssbroker(arguments: &[&str]) -> String {
    let output = within(tokio::process::Command::new(program()).args(arguments).output()).await.unwrap();
    assert!(output.status.success(), "{arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

async fn faults(config: &Config) -> Vec<LiveFinding> {
    check_live(config).await.into_iter().filter(|finding| finding.severity > Severity::Warning).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn the_shipped_permissions_suffice_for_every_kind_of_handler() {
    require!("python3");
    let shop = Shop::as_packaged().await;
    shop.run_feed(1, "").await;
    for kind in ["launch", "resident"] {
        Shop::as_packaged().await.run_receiver(kind, "ea").await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_printed_permissions_suffice_for_a_feed_with_a_history_and_keep_those_of_senders() {
    require!("python3");
    let shop = Shop::as_printed("").await;
    shop.run_feed(0, "[history]\ntable = \"//orders/Notifications\"").await;
    shop.has(1, "ssbroker.runs WHERE exit_code = 1").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_printed_permissions_suffice_for_a_feed_whose_login_is_named_as_the_receiver() {
    require!("python3");
    Shop::as_printed("--to-user OrderDesk --to-login ea").await.run_feed(0, "").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_printed_permissions_suffice_for_handlers_with_a_login_of_their_own() {
    let shop = Shop::as_printed("--to-user desk --to-login desk").await;
    for kind in ["launch", "resident"] {
        shop.run_receiver(kind, "desk").await;
    }
    let with_tables = "command = \"sh\"\n[history]\ntable = \"//orders/Notifications\"\n[pair]\nlease = \"//orders/Notifications\"";
    assert_eq!(faults(&shop.config(with_tables)).await, []);
    shop.owner.batch("REVOKE UPDATE ON ssbroker.leases FROM ea;").await.unwrap();
    let [fault] = &faults(&shop.config(with_tables)).await[..] else { panic!("not one fault") };
    assert_eq!(fault.cure, "USE [Orders]; GRANT UPDATE ON ssbroker.leases TO [ea];");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_fixes_of_check_live_make_a_feed_work_and_keep_the_permissions_of_senders() {
    require!("python3");
    let tables = ssbroker(&["setup", "print", "tables"]).await;
    let listener =
        "CREATE USER ea FOR LOGIN ea; GRANT RECEIVE ON NotificationQueue TO ea; GRANT VIEW DEFINITION TO ea;";
    let shop = Shop::new(&[OBJECTS, LOGIN, SENDER, &tables, listener]).await;
    let ids = |faults: &[LiveFinding]| faults.iter().map(|fault| fault.id).collect::<Vec<_>>();
    let passed = faults(&shop.config("command = \"sh\"\npass_connection = true")).await;
    assert_eq!(ids(&passed), ["right-receive", "right-end-conversation"]);
    let found = faults(&shop.config(&feed())).await;
    assert_eq!(ids(&found), ["right-receive", "right-end-conversation", "right-tables"]);
    // Unlike SQL Server, the emulator runs a method of xml without this option, which sqlcmd turns off.
    let before_xml_method = found[1].cure.split_once(".value(").unwrap().0;
    assert!(before_xml_method.contains("SET QUOTED_IDENTIFIER ON;"), "{before_xml_method}");
    for fault in found {
        shop.owner.batch(&fault.cure).await.unwrap();
    }
    shop.run_feed(0, "").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn check_live_warns_of_conversations_that_began_before_the_login_owned_the_service() {
    let (send, rights) = (
        include_str!("../../samples/activated/send.sql"),
        include_str!("../../samples/activated/rights.sql"),
    );
    let shop = Shop::new(&[OBJECTS, include_str!("../../sql/05-dead-letters.sql"), send, rights]).await;
    let found = check_live(&shop.config(&feed())).await;
    let warning =
        |id| found.iter().find(|one| one.id == id).unwrap_or_else(|| panic!("no {id} in {found:#?}"));
    assert!(warning("right-end-existing").text.contains("on 1 of the open conversations"), "{found:#?}");
    assert_eq!(warning("feed-procedures").severity, Severity::Warning);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_login_of_a_launched_handler_reads_only_its_own_dead_letters() {
    let folder = TempDir::new().unwrap();
    let dir = folder.path().to_str().unwrap();
    ssbroker(&["activator", "init", "app", "--kind", "launch", "--login", "ea", "--dir", dir, "--", "sh"])
        .await;
    let script = std::fs::read_to_string(folder.path().join("setup.sql")).unwrap();
    let letters = "INSERT INTO ssbroker.dead_letters (parked, queue_name, service_name, service_contract_name, message_type_name,
            conversation_handle, conversation_group_id, message_sequence_number, attempts, cause, reason)
        SELECT SYSUTCDATETIME(), name, N's', N'DEFAULT', N'DEFAULT', NEWID(), NEWID(), 0, 1, N'permanent', N''
        FROM (VALUES (N'[dbo].[app_queue]'), (N'[dbo].[OrderQueue]')) AS queues (name);";
    let shop = Shop::new(&[OBJECTS, LOGIN, &script, letters]).await;
    let activator = Broker::connect(&shop.connection("ea")).await.unwrap();
    let rows = activator.batch("SELECT queue_name FROM ssbroker.dead_letters;").await.unwrap().into_rows();
    let queues: Vec<String> = rows.iter().map(|row| row.get(0).unwrap()).collect();
    assert_eq!(queues, ["[dbo].[app_queue]"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn check_live_warns_if_the_activator_cannot_see_the_requeued_messages_of_a_launched_handler() {
    let shop = Shop::as_printed("--to-user desk --to-login desk").await;
    let config = shop.config("command = \"sh\"");
    let warnings = async || {
        let mut found = check_live(&config).await;
        found.retain(|it| it.text.contains("requeued dead letters"));
        found
    };
    assert_eq!(warnings().await, []);

    let only_counting = "REVOKE RECEIVE ON OrderQueue FROM ea; ALTER ROLE ssbroker_consumer DROP MEMBER ea;";
    shop.owner.batch(only_counting).await.unwrap();
    let found = warnings().await;
    assert_eq!(Vec::from_iter(found.iter().map(|it| it.id)), ["right-receive", "table-unseen"]);

    for warning in found {
        shop.owner.batch(&warning.cure).await.unwrap();
    }
    assert_eq!(warnings().await, []);
}

#[tokio::test(flavor = "multi_thread")]
async fn check_live_asks_for_each_grant_once() {
    let as_for_microsofts = "CREATE QUEUE Bills; CREATE USER ea FOR LOGIN ea; GRANT RECEIVE ON NotificationQueue TO ea;
        GRANT VIEW DEFINITION ON SERVICE::[//orders/Notifications] TO ea; GRANT REFERENCES ON SCHEMA::dbo TO ea;
        GRANT RECEIVE ON OrderQueue TO ea; GRANT RECEIVE ON Bills TO ea;";
    let shop = Shop::new(&[OBJECTS, LOGIN, as_for_microsofts]).await;
    let two =
        "command = 'sh'\n[[app]]\nname = 'bills'\ncommand = 'sh'\non = { schema = 'dbo', queue = 'Bills' }";

    let found = check_live(&shop.config(two)).await;

    let asking_for = |grant: &str| Vec::from_iter(found.iter().filter(|it| it.cure.contains(grant)));
    let [once] = asking_for("GRANT VIEW DEFINITION TO")[..] else { panic!("{found:#?}") };
    assert!(once.text.contains("the same grant is missing for bills"), "{once}");
    assert!(asking_for("VIEW SERVER STATE").is_empty(), "{found:#?}");
}
