//! `ssbroker console` over HTTP. `tests/browser` covers what needs a browser.

#[cfg(unix)]
mod activator;
mod advice;
mod bulk;
mod headline;
mod health;
mod jobs;
mod schedules;
mod stale_pages;

use std::process::Stdio;

use ssbroker::client::{Body, Envelope, Table};
use ssbroker::{Delivery, HandlerError};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio::process::{Child, Command};

use super::at_server::AtServer;
use super::messages::SHOP;
use super::stored::start_with_tables;
use crate::support::{Backend, Ended, Link, ResultTypes, eventually, within, without_server};

const ORDER_QUEUE: &str = "/queue?name=%5Bdbo%5D.%5BOrderQueue%5D";
const PAGES: [&str; 11] = [
    "/",
    "/find?q=e",
    "/findings",
    "/map",
    ORDER_QUEUE,
    "/retries",
    "/schedules",
    "/dead-letters",
    "/unsent",
    "/watches",
    "/applications",
];
const ACTIONS: [&str; 11] = [
    "/dead-letters/change",
    "/dead-letters/message?id=1",
    "/unsent/change",
    "/retries/change",
    "/retries/settings",
    "/schedules/change",
    "/queue/dead-letter",
    "/queue/enable",
    "/queue/free",
    "/application/pause",
    "/application/resume",
];
const CONFIRMATIONS: [&str; 5] = [
    "/dead-letters/confirm?id=1&action=delete",
    "/retries/confirm?action=run",
    "/schedules/confirm?target=id%3Dlib-1",
    "/queue/free?name=%5Bdbo%5D.%5BOrderQueue%5D",
    "/retries/settings?queue=%5Bdbo%5D.%5BOrderQueue%5D",
];
const RETRIES: &str = "Retries";
const LETTERS: &str = "SELECT COUNT(*) FROM ssbroker.dead_letters";

/// A console, and a client that has signed in.
struct Console {
    _process: Child,
    host: String,
    cookie: String,
}

#[derive(Debug)]
struct Response {
    status: u16,
    head: String,
    bytes: Vec<u8>,
}

impl Response {
    fn header(&self, name: &str) -> &str {
        let value = self.head.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(": "));
        value.unwrap_or_else(|| panic!("no {name} in {}", self.head))
    }

    fn text(&self) -> String {
        String::from_utf8_lossy(&self.bytes).into_owned()
    }
}

impl Console {
    async fn start(server: &AtServer) -> Self {
        Self::run(server.command(&["console"]), "").await
    }

    /// `query` is added to the printed address.
    async fn run(mut command: Command, query: &str) -> Self {
        let mut process = command.stdout(Stdio::piped()).spawn().unwrap();
        let mut lines = BufReader::new(process.stdout.take().unwrap()).lines();
        let line = within(lines.next_line()).await.unwrap().unwrap();
        let (host, path) = line.strip_prefix("listening on http://").unwrap().split_once('/').unwrap();
        let mut console = Self { _process: process, host: host.to_owned(), cookie: String::new() };
        let signed_in = console.request(&format!("GET /{path}{query}"), &[], "").await;
        assert_eq!((signed_in.status, signed_in.header("location")), (303, "./"));
        console.cookie = signed_in.header("set-cookie").split(';').next().unwrap().to_owned();
        console
    }

    /// Sends the headers that a browser would, except for those in `changed`. An empty value leaves one out.
    async fn request(&self, line: &str, changed: &[(&str, &str)], form: &str) -> Response {
        let (origin, length) = (format!("http://{}", self.host), form.len().to_string());
        let usual = [
            ("Host", &*self.host),
            ("Cookie", &self.cookie),
            ("Origin", &origin),
            ("Content-Length", &length),
        ];
        let usual = usual.iter().filter(|(name, _)| changed.iter().all(|(other, _)| other != name));
        let headers = usual.chain(changed).filter(|(_, value)| !value.is_empty());
        let headers: Vec<String> = headers.map(|(name, value)| format!("{name}: {value}\r\n")).collect();
        let mut stream = TcpStream::connect(&self.host).await.unwrap();
        stream
            .write_all(format!("{line} HTTP/1.0\r\n{}\r\n{form}", headers.concat()).as_bytes())
            .await
            .unwrap();
        let mut bytes = Vec::new();
        within(stream.read_to_end(&mut bytes)).await.unwrap();
        let end = bytes.windows(4).position(|window| window == b"\r\n\r\n").unwrap();
        let head = String::from_utf8(bytes[..end].to_vec()).unwrap();
        Response { status: head[9..12].parse().unwrap(), head, bytes: bytes.split_off(end + 4) }
    }

    async fn get(&self, path: &str) -> Response {
        // The console's own addresses are relative, and lead back to its root first.
        self.request(&format!("GET /{}", path.trim_start_matches(['.', '/'])), &[], "").await
    }

    /// Waits until a page has all these texts, and returns it.
    async fn shows(&self, path: &str, texts: &[&str]) -> String {
        eventually(|| async {
            let page = self.get(path).await.text();
            match texts.iter().find(|text| !page.contains(*text)) {
                Some(text) => Err(format!("{path} lacks {text}:\n{page}")),
                None => Ok(page),
            }
        })
        .await
    }

    async fn post(&self, path: &str, fields: &[(&str, &str)]) -> Response {
        let form = form_urlencoded::Serializer::new(String::new()).extend_pairs(fields).finish();
        self.request(&format!("POST {path}"), &[], &form).await
    }

    /// Submits a form, and waits until the next page shows its outcome.
    async fn submit(&self, path: &str, fields: &[(&str, &str)], outcome: &str) {
        let response = self.post(path, fields).await;
        assert_eq!(response.status, 303, "{}", response.text());
        self.shows(response.header("location"), &[outcome]).await;
    }
}

/// The value of a page's hidden field.
fn field<'a>(page: &'a str, name: &str) -> &'a str {
    let (_, rest) = page.split_once(&format!("name=\"{name}\" value=\"")).unwrap_or_else(|| panic!("{page}"));
    rest.split('"').next().unwrap()
}

/// The markup of a tab on the Jobs page.
fn tab(label: &str, count: impl std::fmt::Display) -> String {
    format!("{label} <span class=\"count\">{count}</span>")
}

async fn number(server: &AtServer, sql: &str) -> i32 {
    server.batch(sql).await.first_row().unwrap().get(0).unwrap()
}

/// Adds a dead letter for each reason that the query returns.
async fn add_letters(server: &AtServer, reasons: &str) {
    let insert = format!(
        "INSERT INTO ssbroker.dead_letters (parked, queue_name, service_name, service_contract_name, message_type_name, \
         conversation_handle, conversation_group_id, message_sequence_number, attempts, cause, reason, message_body) \
         SELECT SYSUTCDATETIME(), N'[dbo].[OrderQueue]', N'//shop/orders', N'//shop/order', N'//shop/new', NEWID(), NEWID(), \
         0, 3, N'attempts', reason, 0x0000002A FROM ({reasons}) AS reasons (reason);"
    );
    server.batch(&insert).await;
}

async fn send(server: &AtServer, body: Body) {
    server.owner.share_dialogs("//shop/orders");
    let sender = server.owner.sender("//shop/web", "//shop/orders").contract("//shop/order");
    sender.key(1).send("//shop/new", body).await.unwrap();
}

#[tokio::test]
async fn every_request_needs_the_token_and_a_change_needs_a_post_from_the_console() {
    let server = start_with_tables().await;
    add_letters(&server, "SELECT N'secret reason'").await;
    let console = Console::start(&server).await;
    let reads = PAGES.iter().chain(&["/dead-letters/body?id=1", "/console.js", "/nothing", "/?token=wrong"]);
    let delete = "POST /dead-letters/change".to_owned();
    for line in reads
        .chain(&CONFIRMATIONS)
        .map(|path| format!("GET {path}"))
        .chain(ACTIONS.map(|path| format!("POST {path}")))
    {
        for (header, status) in [
            (("Cookie", ""), 401),
            (("Host", "other.example"), 403),
            (("Origin", "http://other.example"), 403),
        ] {
            let response = console.request(&line, &[header], "id=1&action=delete").await;
            assert_eq!(response.status, status, "{line} {header:?}");
            assert!(!response.text().contains("secret") && !response.head.contains("set-cookie"));
        }
    }
    assert_eq!(console.request(&delete, &[("Origin", "")], "id=1&action=delete").await.status, 403);
    for path in ["/dead-letters/change?id=1&action=delete", "/retries/change", "/queue/enable"] {
        assert_eq!(console.get(path).await.status, 405, "{path}");
    }
    console.submit("/dead-letters/change", &[("action", "delete")], "the form is incomplete").await;
    assert_eq!(number(&server, LETTERS).await, 1);
    assert!(console.get("/").await.header("content-security-policy").starts_with("default-src 'none'; "));
}

#[tokio::test]
async fn another_address_needs_a_token_file_whose_token_is_never_printed() {
    let (server, folder) = (AtServer::start(SHOP).await, tempfile::tempdir().unwrap());
    let ended = server.run(&["console", "--listen", "0.0.0.0:0"]).await;
    assert!(ended.code == Some(2) && ended.err.contains("--token-file"), "{ended:?}");

    let file = folder.path().join("token");
    let arguments = ["console", "--token-file", file.to_str().unwrap(), "--host", "console.example"];
    std::fs::write(&file, "guessable\n").unwrap();
    let ended = Ended::from(without_server(&arguments).output().await.unwrap());
    assert!(
        ended.code == Some(2) && ended.err.contains("at least 16") && !ended.err.contains("guessable"),
        "{ended:?}"
    );
    std::fs::write(&file, "\u{feff}0123456789-abcdef\r\n").unwrap();
    let console = Console::run(server.command(&arguments), "?token=0123456789-abcdef").await;
    assert_eq!(
        console.request("GET /", &[("Host", "console.example"), ("Origin", "")], "").await.status,
        200
    );
}

#[tokio::test]
async fn the_pages_read_text_only_as_unicode() {
    let server = AtServer::start(SHOP).await;
    server.owner.install().await.unwrap().into_result().unwrap();
    let types = ResultTypes::of(server.emulator().address()).await;
    let mut command = without_server(&["console"]);
    command.env("SSBROKER_CONNECTION", types.route(&server.backend.connection_string()));

    let console = Console::run(command, "").await;
    for path in PAGES {
        assert_eq!(console.get(path).await.status, 200, "{path}");
    }
    types.assert_only_unicode();
}

#[tokio::test]
async fn read_only_shows_no_action_and_accepts_none() {
    let server = start_with_tables().await;
    add_letters(&server, "SELECT N'no'").await;
    add_letters(&server, "SELECT N'again'").await;
    server.owner.dead_letters().hand_back(2).await.unwrap();
    server.batch("ALTER QUEUE dbo.OrderQueue WITH STATUS = OFF;").await;
    let console = Console::run(server.command(&["console", "--read-only"]), "").await;
    for path in PAGES.iter().chain(&["/dead-letters/message?id=1"]) {
        let page = console.shows(path, &["Read-only"]).await;
        assert!(!page.contains("method=\"post\"") && !page.contains("/confirm"), "{page}");
    }
    for path in CONFIRMATIONS {
        assert_eq!(console.get(path).await.status, 404, "{path}");
    }
    for path in ACTIONS {
        assert_eq!(console.post(path, &[("id", "1"), ("action", "delete")]).await.status, 403, "{path}");
    }
    assert_eq!(number(&server, LETTERS).await, 1);
}

#[tokio::test]
async fn a_database_without_our_tables_shows_its_messages_and_why_others_wait() {
    let server = AtServer::start(SHOP).await;
    let long = Body::utf8("word ".repeat(1_000));
    for body in [
        Body::utf16("{\"id\":7}"),
        Body::utf8("<a><b/></a>"),
        Body::bytes(42_i32.to_be_bytes()),
        long.clone(),
    ] {
        send(&server, body).await;
    }
    for index in 0..20 {
        send(&server, Body::utf8(format!("order {index}"))).await;
    }
    server
        .batch(
            "DECLARE @h uniqueidentifier; BEGIN DIALOG @h FROM SERVICE [//shop/web] TO SERVICE '//far/away' ON CONTRACT \
             [//shop/order] WITH ENCRYPTION = OFF; SEND ON CONVERSATION @h MESSAGE TYPE [//shop/new] (0x01);",
        )
        .await;
    let console = Console::start(&server).await;
    let bodies =
        ["{\n  &quot;id&quot;: 7\n}", "&lt;a&gt;\n  &lt;b/&gt;\n&lt;/a&gt;", "00 00 00 2a", "only the start"];
    let page = console.shows(ORDER_QUEUE, &bodies).await;
    let link_before = |text: &str| {
        let end = page.find(text).unwrap();
        page[..end].rsplit("href=\"").next().unwrap().split('"').next().unwrap().replace("&amp;", "&")
    };
    assert!(!page.contains("order 16"));
    console.shows(&link_before("rel=\"next\""), &["order 16", "order 19"]).await;
    let address =
        page.split_once("only the start").unwrap().1.split('"').nth(1).unwrap().replace("&amp;", "&");
    let download = console.get(&address).await;
    assert_eq!(
        (download.header("content-type"), &*download.bytes),
        ("application/octet-stream", long.as_bytes())
    );

    console.shows("/", &["Something is stuck", "Waiting to be sent", "//far/away"]).await;
    console.shows("/map", &["class=\"edge stuck\"", "class=\"node remote good\"", "//shop/orders"]).await;
    console.shows("/dead-letters", &["the table ssbroker.dead_letters does not exist"]).await;
    console.shows("/watches", &["No watches"]).await;
    assert_eq!(number(&server, "SELECT COUNT(*) FROM dbo.OrderQueue").await, 24);
}

#[tokio::test]
async fn looking_waits_for_no_reader_and_a_refresh_asks_the_server_nothing() {
    let server = start_with_tables().await;
    send(&server, Body::utf8("in flight")).await;
    let mut receiver = server.owner.receive("dbo.OrderQueue").open().await.unwrap();
    let batch = receiver.next().await.unwrap();
    let console = Console::start(&server).await;
    console.shows(ORDER_QUEUE, &["No message is waiting"]).await;
    batch.commit().await.unwrap();

    send(&server, Body::utf8("read by a visit")).await;
    console.shows(ORDER_QUEUE, &["read by a visit"]).await;
    let refresh =
        console.request(&format!("GET {ORDER_QUEUE}"), &[("X-Console-Refresh", "1")], "").await.text();
    assert!(refresh.contains("//shop/orders") && !refresh.contains("read by a visit"), "{refresh}");
}

#[tokio::test]
async fn an_edit_keeps_the_envelope_and_the_encoding_and_overwrites_no_other_edit() {
    let server = start_with_tables().await;
    add_letters(&server, "SELECT N'no'").await;
    let (letters, address) = (server.owner.dead_letters(), "/dead-letters/message?id=1");
    let console = Console::start(&server).await;
    let first = console.shows(address, &["hexadecimal"]).await;
    let rejected = console.post(address, &[("version", field(&first, "version")), ("body", "no hex")]).await;
    assert!(rejected.status == 422 && rejected.text().contains("no hex</textarea>"), "{}", rejected.text());

    let envelope = Envelope::new(Body::utf16("the old text")).header("key", "7").unwrap();
    letters.replace_body(1, &envelope.clone().into()).await.unwrap();
    let late = console.post(address, &[("version", field(&first, "version")), ("body", "00")]).await.text();
    assert!(late.contains("was changed after this form was opened"), "{late}");
    let fields = [("version", field(&late, "version")), ("body", "größer\r\nals"), ("action", "save")];
    console.submit(address, &fields, "Saved the body.").await;
    let saved = Envelope::read(&letters.get(1).await.unwrap().unwrap().body.unwrap()).unwrap().unwrap();
    assert_eq!(saved.body(), &Body::utf16("größer\nals"));
    assert!(saved.headers().eq(envelope.headers()));
}

#[tokio::test]
async fn a_group_is_counted_first_and_later_messages_are_left_alone() {
    let server = start_with_tables().await;
    let digits = "(VALUES (0), (1), (2), (3), (4), (5), (6), (7), (8), (9), (10))";
    let reasons = format!(
        "SELECT CONCAT(N'order ', a.n, b.n, c.n, N' is late') FROM {digits} a (n), {digits} b (n), {digits} c (n)"
    );
    add_letters(&server, &reasons).await;
    add_letters(&server, "VALUES (N'Out of STOCK'), (N'Out of STOCK')").await;
    let console = Console::start(&server).await;
    console
        .shows(
            "/dead-letters",
            &[
                "Out of STOCK",
                "00 00 00 2a",
                "order # is late",
                "1–50 of 1,000",
                "Continue before number 334",
            ],
        )
        .await;
    console.shows("/dead-letters?before=334", &["1–50 of 333"]).await;
    let found = console.shows("/dead-letters?q=stock", &["Out of STOCK"]).await;
    assert!(!found.contains("is late"));

    let confirmation = "/dead-letters/confirm?reason=order+%23+is+late&action=delete";
    let question = console.shows(confirmation, &["Delete 1,331 dead letters?"]).await;
    add_letters(&server, "SELECT N'order 5 is late'").await;
    let fields = ["id", "action"].map(|name| (name, field(&question, name)));
    console.submit("/dead-letters/change", &fields, "Deleted 1331 dead letters.").await;
    assert_eq!(number(&server, LETTERS).await, 3);
    console
        .submit(
            "/dead-letters/change",
            &[("id", "1332-1333"), ("action", "requeue")],
            "Requeued 2 dead letters.",
        )
        .await;
    console.shows("/retries", &[&tab("Due", 2), "Out of STOCK"]).await;
    assert_eq!(number(&server, LETTERS).await, 1);
}

#[tokio::test]
async fn a_requeued_letter_that_waits_in_the_table_is_not_deleted_with_the_others() {
    let server = start_with_tables().await;
    server.batch("DROP TABLE ssbroker.retries;").await;
    add_letters(&server, "VALUES (N'repaired'), (N'hopeless'), (N'outdated')").await;
    assert_eq!(server.run(&["dlq", "requeue", "1"]).await.code, Some(0));
    let console = Console::start(&server).await;
    assert!(!console.shows("/dead-letters", &["hopeless"]).await.contains("repaired"));
    server.batch(r"UPDATE ssbroker.dead_letters SET message_body = CAST('Z\u00fcrich' AS varbinary(99)) WHERE id = 2").await;
    console.shows("/dead-letters/confirm?action=delete&q=Z%C3%BCrich", &["Delete 1 dead letter?"]).await;
    console.shows("/dead-letters/confirm?action=delete", &["Delete 2 dead letters?"]).await;
    let fields = [("action", "delete"), ("id", "1-2")];
    console.submit("/dead-letters/change", &fields, "Deleted 1 dead letter, and skipped 1").await;

    let preview = server.run(&["dlq", "purge", "--older-than=0s"]).await;
    assert_eq!(preview.err.trim(), "would remove 1; add --yes to confirm");
    assert_eq!(server.run(&["dlq", "purge", "--older-than=0s", "--yes"]).await.code, Some(0));
    assert_eq!(number(&server, LETTERS).await, 1);
    console.shows("/dead-letters/message?id=1", &["repaired", "requeued"]).await;
}

#[tokio::test]
async fn an_unsent_message_is_edited_and_resent() {
    let server = start_with_tables().await;
    server
        .batch(
            "INSERT INTO ssbroker.unsent (noted, from_service_name, to_service_name, contract_name, message_type_name, reason, \
             message_body) VALUES (SYSUTCDATETIME(), N'//shop/web', N'//shop/orders', N'//shop/order', N'//shop/new', \
             N'the dialog failed', CAST(N'a wrong order' AS varbinary(max)));",
        )
        .await;
    let console = Console::start(&server).await;
    console.shows("/unsent", &["the dialog failed", "Resend all"]).await;
    let page = console.shows("/unsent/message?id=1", &["a wrong order"]).await;
    let fields = [("version", field(&page, "version")), ("body", "the right order"), ("action", "requeue")];
    console.submit("/unsent/message?id=1", &fields, "Resent 1 unsent message.").await;
    console.shows(ORDER_QUEUE, &["the right order", "text, utf-16"]).await;
    console
        .submit("/unsent/change", &[("id", "1"), ("action", "requeue")], "no such unsent message is left")
        .await;
}

#[tokio::test]
async fn a_queue_shows_its_delayed_messages_and_what_blocks_a_conversation() {
    let server = start_with_tables().await;
    server.owner.ensure_tables(&[Table::SendProcedure]).await.unwrap().into_result().unwrap();
    server.owner.share_dialogs("//shop/orders");
    let sender = server.owner.sender("//shop/web", "//shop/orders").contract("//shop/order");
    sender.delay(std::time::Duration::from_secs(3_600)).send("//shop/new", "later").await.unwrap();
    send(&server, Body::utf8("first")).await;
    send(&server, Body::utf8("second")).await;
    server
        .batch(
            "INSERT INTO ssbroker.attempts (conversation_handle, message_sequence_number, attempts, last_reason, last_attempt) \
             SELECT TOP (1) conversation_handle, message_sequence_number, 2, N'out of paper', \
             SYSUTCDATETIME() FROM dbo.OrderQueue ORDER BY queuing_order;",
        )
        .await;
    let console = Console::start(&server).await;
    let page =
        console.shows(ORDER_QUEUE, &["Scheduled for later", "Blocked conversations", "out of paper"]).await;
    let fields = ["name", "conversation", "sequence"].map(|name| (name, field(&page, name)));
    console.submit("/queue/dead-letter", &fields, "Moved the message").await;
    console.shows("/dead-letters/message?id=1", &["out of paper", "first"]).await;
}

#[tokio::test]
async fn a_watch_shows_its_definition_and_that_it_is_stale() {
    let server = AtServer::start("CREATE TABLE dbo.Orders (id int PRIMARY KEY, total money);").await;
    let ended = server
        .run(&["watch", "add", "dbo.Orders", "--capture", "trigger", "--changed", "total", "--yes"])
        .await;
    assert_eq!(ended.code, Some(0), "{ended:?}");
    let console = Console::start(&server).await;
    console.shows("/watches", &["dbo.Orders", "healthy"]).await;
    console.shows("/map", &["class=\"node watch good\""]).await;
    server.batch("DISABLE TRIGGER ALL ON dbo.Orders;").await;
    console
        .shows("/watch?name=Orders", &["stale (", "--changed total", "ssbroker watch refresh Orders"])
        .await;
}

#[tokio::test]
async fn a_missing_permission_is_explained_in_place() {
    let server = start_with_tables().await;
    let refuse = |_: Delivery| async { Err::<(), _>(HandlerError::refuse("no")) };
    send(&server, Body::utf8("private")).await;
    let parked = crate::support::until_number(&server.owner, LETTERS, |count| count == 1);
    server.owner.worker("dbo.OrderQueue", refuse).run_until(Box::pin(parked)).await.unwrap();
    server
        .batch(
            "CREATE LOGIN viewer WITH PASSWORD = N'Just-enough-1'; CREATE USER viewer; GRANT VIEW DEFINITION TO viewer; \
             GRANT SELECT ON ssbroker.dead_letters TO viewer;",
        )
        .await;
    let console = Console::run(server.sqlcmd_style(&["console"], "viewer", "Just-enough-1"), "").await;
    console.shows("/findings", &["this login cannot read it"]).await;
    console.shows(ORDER_QUEUE, &["Not available", "permission SELECT denied"]).await;
    console.shows("/watches", &["ssbroker_monitor"]).await;
    let found = console.shows("/find?q=private", &["The search is incomplete", "Dead letter "]).await;
    assert_eq!(found.matches("notice warning").count(), 1, "{found}");
    console.shows("/dead-letters/message?id=1", &["private"]).await;
    console
        .submit("/dead-letters/change", &[("id", "1"), ("action", "delete")], "permission DELETE denied")
        .await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_lost_server_is_reported_until_it_is_back() {
    let server = start_with_tables().await;
    let link = Link::to(server.emulator()).await;
    let connection = link.route(&server.emulator().connection_string("Sales"));
    let console =
        Console::run(without_server(&["console", "--connection", &connection, "-l", "1"]), "").await;
    link.cut();
    console
        .shows("/", &["The server cannot be reached", "The current state is unknown", "dbo.OrderQueue"])
        .await;
    console.shows("/dead-letters", &["Reload this page when it is back"]).await;
    link.restore();
    console.shows("/dead-letters", &["No dead letters"]).await;
    assert!(!console.get("/").await.text().contains("cannot be reached"));
}
