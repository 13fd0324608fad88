//! `activator pause` and `resume` with a feed that is running.

use super::stage::{Stage, lines};
use crate::activator::daemon::eventually;
use crate::activator::site::{order, until};
use crate::support::require;
use ssbroker::activator::control::Request;
use std::time::Duration;

/// Logs each message, and answers once the file `log.go` exists. It ignores the end of its input.
const HANDLER: &str = r#"
import json, os, sys, time
for line in sys.stdin:
    message = json.loads(line)
    if "id" in message:
        with open(sys.argv[2], "a") as log:
            print(message["body"]["text"], message["attempt"], file=log)
        while not os.path.exists(sys.argv[2] + ".go"):
            time.sleep(0.01)
        print(json.dumps({"id": message["id"], "done": True}), flush=True)
time.sleep(300)
"#;

#[tokio::test(flavor = "multi_thread")]
async fn a_pause_commits_the_message_in_flight_and_a_resume_feeds_the_rest() {
    require!("python3");
    let stage = Stage::new().await;
    let dialog = stage.send("a").await;
    stage.send_on(&dialog, "b").await;
    stage.send("c").await;
    let _daemon = stage.python(HANDLER, "stop_grace = \"200ms\"\nbackoff = { first = \"10ms\" }");
    let (state, log) = (stage.file("state"), stage.file("log"));
    eventually("the first message", || lines(&log).pop()).await;

    order(&state, Request::Pause { app: None }).await;
    // The message takes longer than `stop_grace`.
    tokio::time::sleep(Duration::from_millis(600)).await;
    std::fs::write(stage.file("log.go"), "").unwrap();
    until(&state, "fed", |app| (app.running == 0).then_some(())).await;
    assert_eq!(lines(&log), ["a 1"]);
    assert_eq!(stage.number(&stage.waiting_sql()).await, 2);

    order(&state, Request::Resume { app: None }).await;
    stage.until(&stage.waiting_sql(), 0).await;
    let mut handled = lines(&log);
    handled.sort();
    assert_eq!(handled, ["a 1", "b 1", "c 1"]);
}
