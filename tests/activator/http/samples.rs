//! The samples in `samples/http`. The receivers need the packages of `.ci/install webhooks`.

use std::path::{Path, PathBuf};
use std::process::Stdio;

use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::Command;

use super::init::Newcomer;
use super::stage::{APP, SECRET, Stage, stop};
use crate::activator::daemon::within;
use crate::activator::endpoint::{Answer, Endpoint};
use crate::activator::site::warning;

fn sample(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("samples/http").join(name)
}

/// A part of what `.ci/install webhooks` installs.
fn installed(part: &str) -> Option<PathBuf> {
    let path = Some(Path::new(env!("CARGO_MANIFEST_DIR")).join("target/webhooks").join(part))
        .filter(|it| it.exists());
    path.or_else(|| {
        crate::support::skip("run `.ci/install webhooks` for the HTTP samples");
        None
    })
}

/// Checks that a receiver rejects a wrong signature and accepts a rotated secret. Returns the line that it prints for
/// the message, and its reply.
async fn deliver_to(stage: &Stage, mut receiver: Command, keys: &str) -> (String, String) {
    receiver
        .arg("0")
        .env("WEBHOOK_SECRET", SECRET)
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .kill_on_drop(true);
    let mut receiver = receiver.spawn().unwrap();
    let mut lines = BufReader::new(receiver.stdout.take().unwrap()).lines();
    let first = within(lines.next_line()).await.unwrap().unwrap();
    let url = first.strip_prefix("listening on ").unwrap();
    stage.send(&[r#"{"city":"Köln"}"#]).await;

    let other = format!("whsec_{}", "A".repeat(32));
    let daemon = stage.daemon(url, &format!("{keys}\nhttp.secret = {other:?}"));
    assert!(warning(&stage.state(), APP, "consumer-paused").await.text.contains("401"));
    daemon.stop().await;

    let daemon = stage
        .daemon(url, &format!("{keys}\nhttp.secret = [{other:?}, {SECRET:?}]\nhttp.reply = \"DEFAULT\""));
    stage.until_rows("dbo.Replies", 1).await;
    daemon.stop().await;
    let reply = stage.site.run("SELECT CAST(message_body AS nvarchar(max)) FROM dbo.Replies").await;
    (within(lines.next_line()).await.unwrap().unwrap(), reply.first_row().unwrap().get(0).unwrap())
}

fn python(name: &str) -> Option<Command> {
    let mut command = Command::new(installed("python/bin/python")?);
    command.arg("-B").arg(sample(name)).env("PYTHONUTF8", "1");
    Some(command)
}

#[tokio::test]
async fn the_python_receiver_verifies_signatures_with_the_official_package() {
    let Some(receiver) = python("receiver.py") else { return };
    let (line, reply) = deliver_to(&Stage::new().await, receiver, "").await;
    assert!(line.starts_with("msg_") && line.ends_with(r#" {"city":"Köln"}"#), "{line}");
    assert_eq!(reply, r#"{"CITY":"KÖLN"}"#);
}

#[tokio::test]
async fn the_node_receiver_verifies_signatures_with_the_official_package() {
    let Some(modules) = installed("node_modules") else { return };
    let (stage, mut receiver) = (Stage::new().await, Command::new("node"));
    std::os::unix::fs::symlink(modules, stage.path("node_modules")).unwrap();
    std::fs::copy(sample("receiver.mjs"), stage.path("receiver.mjs")).unwrap();
    receiver.arg(stage.path("receiver.mjs"));
    let (line, reply) = deliver_to(&stage, receiver, "").await;
    assert!(line.starts_with("msg_") && line.ends_with(r#" {"city":"Köln"}"#), "{line}");
    assert_eq!(reply, r#"{"CITY":"KÖLN"}"#);
}

#[tokio::test]
async fn the_official_sdk_parses_a_cloud_event() {
    let Some(receiver) = python("cloud_events.py") else { return };
    let (line, _) = deliver_to(&Stage::new().await, receiver, "http.format = \"cloudevents\"").await;
    let event: serde_json::Value = serde_json::from_str(&line).unwrap();
    assert_eq!([&event["source"], &event["type"], &event["data"]["city"]], ["//hooks", "DEFAULT", "Köln"]);
    assert!(event["id"].as_str().unwrap().starts_with("msg_"), "{event}");
    assert!(event["time"].as_str().unwrap().ends_with("+00:00"), "{event}");
}

#[tokio::test]
async fn a_procedure_calls_an_http_service_and_gets_its_answer() {
    let user = Newcomer::new().await;
    let endpoint = Endpoint::start(|seen| Answer::status(200).body(seen.text().to_uppercase()));
    user.run(&format!("activator init orders --url {} --reply", endpoint.url())).await;
    user.run("setup run setup.sql").await;
    let activator = user.start_activator();
    let printed = user.run(&format!("setup run '{}'", sample("call-service.sql").display())).await;
    assert_eq!(printed, "response\n{\"CITY\":\"KÖLN\"}\n");
    let in_transaction = "BEGIN TRANSACTION; BEGIN TRY EXEC dbo.call_service N'x', NULL; END TRY \
                          BEGIN CATCH SELECT ERROR_MESSAGE(); END CATCH; ROLLBACK;";
    let error: String = user.owner.batch(in_transaction).await.unwrap().first_row().unwrap().get(0).unwrap();
    assert!(error.contains("outside a transaction"), "{error}");
    stop(activator).await;
}
