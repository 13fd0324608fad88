//! The handlers that `activator init` writes, the manual's handler and the samples work with the files of `init`.

use std::fs;
use std::time::{SystemTime, UNIX_EPOCH};

use ssbroker::activator::launch::Outcome;
use ssbroker::client::Body;
use tokio::process::Child;

use super::init::Newcomer;
use super::stage::stop;
use crate::activator::endpoint::ReservedPort;
use crate::activator::site::{until, warning};
use crate::support::{Backend, is_installed, until_number};

/// Follows the printed steps, and waits until the first message is handled. Returns the running programs.
async fn first_message(user: &Newcomer, options: &str) -> Vec<Child> {
    let (programs, _) = user.follow_all(&format!("--dir 'my app' {options}")).await;
    until(&user.folder.path().join("my app/state"), "orders", |app| app.last_success.clone()).await;
    programs
}

pub(super) async fn expect_reply(user: &Newcomer, expected: &str) {
    let printed = user.run("request //orders/client //orders/service Köln").await;
    assert!(printed.contains(&format!("\"text\":\"{expected}\"")), "{printed}");
}

async fn feed_handler(language: &str, reply: &str) {
    let user = Newcomer::new().await;
    let mut programs = first_message(&user, &format!("--language {language} --reply --login ea")).await;
    expect_reply(&user, reply).await;
    stop(programs.pop().unwrap()).await;
}

/// Edits the generated handler as its user would, and puts a print, an exception and 5 MB through it. `work` is added
/// after the line `head`. It prints, fails for the text "bad", and else replies with the length of the text.
async fn edited_handler(language: &str, (file, head): (&str, &str), work: &str) {
    let user = Newcomer::new().await;
    user.run(&format!("activator init orders --language {language} --reply")).await;
    user.run("setup run setup.sql").await;
    let replace = |file: &str, old: &str, new: &str| {
        let text = fs::read_to_string(user.folder.path().join(file)).unwrap();
        assert!(text.contains(old), "{text}");
        fs::write(user.folder.path().join(file), text.replacen(old, new, 1)).unwrap();
    };
    replace(file, head, &format!("{head}\n{work}\n"));
    replace("activator.toml", "notify_sender = true", "retry = \"10ms\"");
    let activator = user.start_activator();
    let (dialog, large) =
        (user.owner.dialog("//orders/client", "//orders/service"), "Köln\"\n".repeat(450_000));
    let dialog = dialog.begin().await.unwrap();
    for body in [Body::utf16("bad"), Body::utf16("Köln"), Body::utf16(&large)] {
        dialog.send("DEFAULT", body).await.unwrap();
    }
    until_number(&user.owner, "SELECT COUNT(*) AS n FROM dbo.orders_replies", |count| count == 2).await;
    let replies = "SELECT CAST(message_body AS nvarchar(max)) FROM dbo.orders_replies ORDER BY queuing_order";
    let replies = user.owner.batch(replies).await.unwrap().into_rows();
    // The lengths are in bytes of UTF-8, followed by the attempt.
    assert_eq!(Vec::from_iter(replies.iter().map(|row| row.get::<String>(0).unwrap())), ["5 1", "3150000 1"]);
    let letters = user.run("dlq list").await;
    assert!(letters.contains("no such customer"), "{letters}");
    let state = user.folder.path().join("state");
    let crashed = until(&state, "orders", |app| {
        Some(app.last_exit.clone().filter(|it| it.outcome != Outcome::Code(0)))
    });
    assert_eq!(crashed.await, None);
    stop(activator).await;
}

#[tokio::test]
#[ignore = "slow, portable"]
async fn the_python_handler_takes_a_print_an_exception_and_a_large_body() {
    let work = r#"    import os; print("working"); os.system("echo a child; cat")
    if text == "bad": raise KeyError("no such customer")
    return f"{len(text.encode())} {message['attempt']}""#;
    if is_installed("python3") {
        edited_handler("python", ("orders-handler.py", "message: dict[str, Any]) -> str | None:"), work)
            .await;
    }
}

#[tokio::test]
#[ignore = "slow, portable"]
async fn the_node_handler_takes_a_print_an_exception_and_a_large_body() {
    let work = "console.log('working'); process.stdout.write('more'); setInterval(() => {}, 1000);
        if (text === 'bad') throw new Error('no such customer');
        return `${Buffer.byteLength(text)} ${message.attempt}`;";
    if is_installed("node") {
        edited_handler("node", ("orders-handler.mjs", "function handle(text, message) {"), work).await;
    }
}

#[tokio::test]
#[ignore = "slow, portable"]
async fn the_shell_handler_takes_a_print_an_exception_and_a_large_body() {
    let work = r#"echo working; cat
        [ "$1" != bad ] || sh -c 'echo "no such customer" >&2; exit 3'
        reply "$(($(printf %s "$1" | wc -c))) $attempt"; return"#;
    edited_handler("shell", ("orders-handler.sh", "handle() {"), work).await;
}

pub(super) async fn rejects_forged_requests(port: &ReservedPort) {
    let address = port.address();
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs();
    let forged =
        format!("webhook-id: a\r\nwebhook-timestamp: {now}\r\nwebhook-signature: v1,{}=\r\n", "A".repeat(43));
    for headers in ["", &forged] {
        let request = format!(
            "POST /in HTTP/1.1\r\nhost: {address}\r\nconnection: close\r\ncontent-length: 1\r\n{headers}\r\nx"
        );
        let response = port.exchange(&request).await;
        assert!(response.starts_with("HTTP/1.1 401"), "{response}");
    }
}

async fn receiver(language: &str) {
    let (user, port) = (Newcomer::new().await, ReservedPort::new());
    let address = port.address();
    let mut programs =
        first_message(&user, &format!("--language {language} --reply --url http://{address}/in")).await;
    expect_reply(&user, "KÖLN").await;
    rejects_forged_requests(&port).await;
    stop(programs.pop().unwrap()).await;
}

#[tokio::test]
#[ignore = "slow, portable"]
async fn python_handles_the_first_message() {
    if is_installed("python3") {
        feed_handler("python", "KÖLN").await;
        receiver("python").await;
    }
}

#[tokio::test]
#[ignore = "slow, portable"]
async fn node_handles_the_first_message() {
    if is_installed("node") {
        feed_handler("node", "KÖLN").await;
        receiver("node").await;
    }
}

#[tokio::test]
async fn shell_handles_the_first_message() {
    feed_handler("shell", "Köln").await;
}

#[tokio::test]
#[ignore = "slow"]
async fn the_samples_and_the_handler_of_the_manual_need_no_change() {
    let read = |path: &str| fs::read_to_string(format!("{}/{path}", env!("CARGO_MANIFEST_DIR"))).unwrap();
    let page = read("docs/activator/feed-protocol.md");
    let manual = page.split("```python\n").nth(1).unwrap().split("```").next().unwrap().to_owned();
    for (program, file, text) in [
        ("python3", "handler.py", manual),
        ("python3", "handler.py", read("samples/python/handler.py")),
        ("node", "handler.mjs", read("samples/node/handler.mjs")),
        ("bash", "handler.sh", read("samples/shell/handler.sh")),
    ] {
        if is_installed(program) {
            let user = Newcomer::new().await;
            fs::write(user.folder.path().join(file), text).unwrap();
            stop(first_message(&user, &format!("-- {program} {file}")).await.pop().unwrap()).await;
        }
    }
}

#[tokio::test]
async fn a_handler_that_was_edited_is_kept() {
    let (user, init) = (Newcomer::new().await, "activator init orders --language python");
    user.run(init).await;
    let handler = user.folder.path().join("orders-handler.py");
    fs::write(&handler, "mine").unwrap();
    assert!(user.run(&format!("{init} --force")).await.contains("kept "));
    assert_eq!(fs::read_to_string(handler).unwrap(), "mine");
}

#[tokio::test]
async fn the_login_of_init_raises_no_warning() {
    for options in ["--jobs --language shell", "--kind launch -- sleep 3"] {
        let user = Newcomer::new().await;
        let (mut programs, _) = user.follow_all(&format!("--login ea {options}")).await;
        let state = user.folder.path().join("state");
        let warnings = until(&state, "orders", |app| app.depth.map(|_| app.warnings.clone())).await;
        assert!(warnings.iter().all(|warning| !warning.id.starts_with("right-")), "{options}: {warnings:?}");
        stop(programs.pop().unwrap()).await;
    }
}

#[tokio::test]
async fn init_keeps_a_day_of_jobs_at_first_and_check_says_where_their_rate_is_set() {
    let user = Newcomer::new().await;
    let kept = async || {
        user.run("setup run setup.sql").await;
        let settings = user.owner.execute("SELECT keep_seconds FROM ssbroker.job_queues", &[]).await;
        settings.unwrap().deserialize::<Option<i32>>().unwrap()
    };
    user.run("activator init orders --jobs --language shell").await;
    assert_eq!(kept().await, [Some(86_400)]);
    user.run("jobs set dbo.orders_queue --keep none").await;
    assert_eq!(kept().await, [None]);

    let path = user.folder.path().join("activator.toml");
    fs::write(&path, fs::read_to_string(&path).unwrap() + "rate = \"2/s\"\n").unwrap();
    let mut check = super::stage::ssbroker(user.folder.path(), &user.server.connection_string());
    let checked = check.args(["activator", "check", "activator.toml"]).output().await.unwrap();
    let printed = [checked.stdout, checked.stderr].concat();
    assert!(String::from_utf8_lossy(&printed).contains("ssbroker jobs set QUEUE --rate"));
}

#[tokio::test]
async fn jobs_on_the_queue_of_a_watch_raise_a_warning_while_the_activator_runs() {
    let user = Newcomer::new().await;
    user.owner.batch("CREATE TABLE dbo.Prices (id int PRIMARY KEY, cents int)").await.unwrap();
    user.run("watch add dbo.Prices --capture trigger --yes").await;
    user.run("activator init orders --watch Prices --language shell").await;
    user.run("setup run setup.sql").await;
    let path = user.folder.path().join("activator.toml");
    fs::write(&path, fs::read_to_string(&path).unwrap() + "jobs = true\n").unwrap();
    let activator = user.start_activator();
    warning(&user.folder.path().join("state"), "orders", "jobs-on-watch").await;
    stop(activator).await;
}

fn expects_204(user: &Newcomer, dir: &str) -> bool {
    fs::read_to_string(user.folder.path().join(dir).join("activator.toml"))
        .unwrap()
        .contains("\nsuccess = [204]")
}

#[tokio::test]
async fn a_receiver_answers_with_the_only_status_that_its_configuration_accepts() {
    for (language, program, mode) in [("python", "python3", "--jobs"), ("node", "node", "")] {
        if is_installed(program) {
            let user = Newcomer::new().await;
            let port = ReservedPort::new();
            let options = format!("{mode} --language {language} --url http://{}/in", port.address());
            let _programs = first_message(&user, &options).await;
            assert!(expects_204(&user, "my app"));
        }
    }
}

#[tokio::test]
async fn init_demands_204_only_from_a_receiver_that_is_known_to_send_it() {
    let user = Newcomer::new().await;
    for (dir, options, expected) in [
        ("own", "--jobs", false),
        ("replies", "--jobs --reply --language node", false),
        ("ordered", "--language node", true),
        ("watch", "--watch Prices --language csharp", true),
        ("kept", "--reply --language python", false),
        ("kept", "--language python --force", false),
        ("package", "--jobs --language csharp", true),
        ("package", "--jobs --language csharp --force", true),
    ] {
        user.run(&format!("activator init orders --url http://127.0.0.1:8080/ --dir {dir} {options}")).await;
        assert_eq!(expects_204(&user, dir), expected, "{options}");
    }
}
