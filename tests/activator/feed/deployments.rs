//! Stopping and replacing handlers costs no attempt and repeats no finished message.

use super::faults::{fed, handler};
use super::stage::{Stage, lines};
use crate::activator::daemon::{Daemon, NO_RELAUNCH, eventually};
use crate::activator::site::{order, until, warning};
use crate::support::require;
use ssbroker::activator::control::{self, Answer, Request};
use std::fs;

/// Logs its release with each message, and answers once the file `log.go` exists.
const HANDLER: &str = r#"
import json, os, sys, time
log, release = sys.argv[1], RELEASE
for line in sys.stdin:
    message = json.loads(line)
    if "id" in message:
        with open(log, "a") as file:
            print(message["body"]["text"], message["attempt"], release, file=file)
        while not os.path.exists(log + ".go"):
            time.sleep(0.01)
        print(json.dumps({"id": message["id"], "done": True}), flush=True)
"#;

/// Writes the handler with this expression as its release, and a configuration with these further keys.
fn deploy(stage: &Stage, release: &str, keys: &str) {
    fs::write(stage.file("handler.py"), HANDLER.replace("RELEASE", release)).unwrap();
    let [handler, log] = ["handler.py", "log"].map(|name| stage.file(name).display().to_string());
    let keys = format!("{NO_RELAUNCH}\nstop_grace = \"1ms\"\nfeed = {{ attempts = 1 }}\n{keys}");
    fs::write(stage.file("new.toml"), stage.configuration("python3", &[&handler, &log], &keys)).unwrap();
    fs::rename(stage.file("new.toml"), stage.file("activator.toml")).unwrap();
}

/// Starts an activator whose handler is busy with the first of two messages.
async fn busy(stage: &Stage) -> Daemon {
    let dialog = stage.send("a").await;
    stage.send_on(&dialog, "b").await;
    let (daemon, _) = Daemon::of_file(&stage.file("activator.toml"));
    eventually("the first message", || lines(&stage.file("log")).pop()).await;
    daemon
}

async fn finish(stage: &Stage) -> Vec<String> {
    fs::write(stage.file("log.go"), "").unwrap();
    stage.until(&stage.waiting_sql(), 0).await;
    assert!(stage.dead_letters().await.is_empty());
    lines(&stage.file("log"))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restart_lets_the_old_code_finish_its_message_and_gives_the_next_one_to_the_new_code() {
    require!("python3");
    let stage = Stage::new().await;
    deploy(&stage, "'old'", "");
    let (daemon, state) = (busy(&stage).await, stage.file("state"));
    deploy(&stage, "'new'", "");
    assert!(order(&state, Request::Restart { app: None }).await.contains("fed: replacing 1 handler"));
    // The status shows the message in flight, which outlasts `stop_grace`.
    until(&state, "fed", |app| app.children[0].busy_seconds.filter(|seconds| *seconds >= 1)).await;
    assert_eq!(finish(&stage).await, ["a 1 old", "b 1 new"]);
    until(&state, "fed", |app| app.children.iter().all(|child| child.busy_seconds.is_none()).then_some(()))
        .await;
    let unknown = control::ask(&state, Request::Restart { app: Some("fad".to_owned()) }).await.unwrap();
    assert_eq!(unknown, Answer::Error("there is no application fad; did you mean fed?".to_owned()));
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_reload_with_another_environment_replaces_the_handler_after_its_message() {
    require!("python3");
    let (stage, release) = (Stage::new().await, "os.environ['RELEASE']");
    deploy(&stage, release, "env = { RELEASE = \"old\" }");
    let daemon = busy(&stage).await;
    deploy(&stage, release, "env = { RELEASE = \"new\" }");
    order(&stage.file("state"), Request::Reload).await;
    assert_eq!(finish(&stage).await, ["a 1 old", "b 1 new"]);
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_handler_that_is_killed_at_shutdown_costs_its_message_no_attempt() {
    require!("python3");
    let stage = Stage::new().await;
    deploy(&stage, "'old'", "");
    busy(&stage).await.stop().await;
    assert_eq!(stage.number("SELECT COUNT(*) AS n FROM [ssbroker].[attempts]").await, 0);
    let (daemon, _) = Daemon::of_file(&stage.file("activator.toml"));
    // The higher number tells the handler that some of the work may be done.
    assert_eq!(finish(&stage).await, ["a 1 old", "a 2 old", "b 1 old"]);
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_handler_that_is_stopped_because_it_hangs_costs_its_message_an_attempt() {
    require!("python3");
    let stage = Stage::new().await;
    stage.send("bad").await;
    let keys = "stop_grace = \"1ms\"\nhang = { after = \"1s\", end = true }\nfeed = { attempts = 1 }";
    let daemon = stage.python(&handler("time.sleep(600)"), keys);
    stage.until("SELECT COUNT(*) AS n FROM [ssbroker].[dead_letters]", 1).await;
    assert!(stage.dead_letters().await[0].2.contains("hangs"));
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn restart_after_replaces_a_handler_after_so_many_messages() {
    require!("python3");
    let stage = Stage::new().await;
    let dialog = stage.dialog().await;
    for _ in 0..5 {
        stage.send_on(&dialog, "bad").await;
    }
    let counts = "n += 1; say(id=i, reply={'type': reply, 'body': {'text': str(n)}}, done=True)";
    let keys = format!("{NO_RELAUNCH}\nfeed = {{ restart_after = 2 }}");
    let daemon = stage.python(&format!("n = 0{}", handler(counts)), &keys);
    let counted: Vec<String> = stage.replies(5).await.into_iter().map(|(_, text)| text).collect();
    assert_eq!(counted, ["1", "2", "1", "2", "1"]);
    assert_eq!(fed(&stage), ["bad 1"; 5]);
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_end_that_follows_the_last_decision_of_a_handler_is_carried_out() {
    require!("python3");
    let stage = Stage::new().await;
    stage.send("bad").await;
    let ends_last = handler("say(id=i, done=True); sys.stdin.read(); say(id=i, end=True)");
    let daemon = stage.python(&ends_last, "feed = { restart_after = 1 }");
    stage.until("SELECT COUNT(*) AS n FROM sys.conversation_endpoints WHERE state = 'DI'", 1).await;
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_reload_kills_a_hanging_handler_only_if_it_replaces_it() {
    require!("python3");
    let stage = Stage::new().await;
    let state = stage.file("state");
    let release = "os.environ['RELEASE']";
    deploy(&stage, release, "hang.after = '1s'\nenv.RELEASE = 'old'");
    let daemon = busy(&stage).await;
    warning(&state, "fed", "handler-hangs").await;

    deploy(&stage, release, "hang.after = '1s'\nenv.RELEASE = 'old'\nrate = '100/s'");
    order(&state, Request::Reload).await;
    let busy_for = until(&state, "fed", |app| app.children.first()?.busy_seconds).await;
    until(&state, "fed", |app| app.children.first()?.busy_seconds.filter(|seconds| *seconds > busy_for))
        .await;

    deploy(&stage, release, "hang.after = '1s'\nenv.RELEASE = 'new'");
    order(&state, Request::Reload).await;
    eventually("the second delivery", || lines(&stage.file("log")).get(1).cloned()).await;
    assert_eq!(finish(&stage).await, ["a 1 old", "a 2 new", "b 1 new"]);
    daemon.stop().await;
}
