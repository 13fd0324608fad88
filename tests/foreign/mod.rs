//! Tests the emulator with third-party clients: the smoke scripts for pymssql, python-tds and mssql-python, in plain
//! text and with full TLS, and a conversation between one of them and a Rust worker.
//!
//! The scripts are in `clients/`, and `.ci/install clients` installs their drivers. Without the drivers these tests
//! print `skipped:` and pass; `REQUIRE_FOREIGN_CLIENTS=1` makes them fail instead.

mod dependency;
mod dotnet;
mod tables;

use std::path::{Path, PathBuf};
use std::process::Stdio;

use ssbroker::Delivery;
use ssbroker::client::{Broker, MessageTypeName, QueueName};
use tokio::process::Command;

use crate::support::{Backend, Embedded, run_script};

const OBJECTS: &str = include_str!("../../sql/02-objects.sql");
const DEAD_LETTERS: &str = include_str!("../../sql/05-dead-letters.sql");

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn pymssql_passes_in_plain_text_and_with_tls() {
    smoke("pymssql", &[&[], &["--tls", "off"], &["--tls", "on"]]).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn python_tds_passes_in_plain_text_and_with_tls() {
    // With TLS, python-tds needs the certificate. Its host name check does not work with the OpenSSL binding that it
    // installs, hence `--trust`.
    smoke("pytds", &[&[], &["--tls", "off"], &["--tls", "on", "--ca", "CERTIFICATE", "--trust"]]).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn mssql_python_passes_in_plain_text_and_with_tls() {
    smoke("mssql-python", &[&["--trust"], &["--tls", "off"], &["--tls", "on", "--trust"]]).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_rust_worker_answers_a_python_client() {
    let Some(python) = installed().map(|cache| cache.join("python/bin/python")) else { return };
    let (embedded, broker) = broker_with_objects().await;
    run_script(&broker, DEAD_LETTERS).await;
    let reply = MessageTypeName::new("//ssbroker/digest/Reply").unwrap();
    let handler = move |delivery: Delivery| {
        let reply = reply.clone();
        async move {
            let mut body = delivery.message().body.as_bytes().to_vec();
            body.reverse();
            delivery.reply(&reply, body).await?;
            Ok(())
        }
    };
    let worker = broker.worker(QueueName::in_schema("dbo", "DigestQueue").unwrap(), handler);
    let worker = tokio::spawn(worker.run_forever());
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/foreign/exchange.py");
    let output = Command::new(python)
        .arg(script)
        .arg(embedded.emulator.address().port().to_string())
        .env("SMOKE_PASSWORD", embedded.emulator.password())
        .output()
        .await
        .unwrap();
    let said = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success(), "{said}{}", String::from_utf8_lossy(&output.stderr));
    assert_eq!(said.trim(), "20 replies");
    worker.abort();
}

/// The script's `cancel` step sets a one-second timeout on every connection of the process. The final wait on the reply
/// queue also takes one second, so the steps that use that queue run without `cancel`.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn pymssql_ends_its_conversations_at_both_sides() {
    let replies = ["--reply-queue", "[dbo].[DigestReplyQueue]", "--only", "connect,broker,broker_rollback"];
    let with = |tls: &[&'static str]| [&replies[..], tls].concat();
    let variants = [with(&[]), with(&["--tls", "off"]), with(&["--tls", "on"])];
    smoke("pymssql", &variants.each_ref().map(Vec::as_slice)).await;
}

/// Runs a client's smoke script once for each set of arguments; all steps must pass or be skipped by the script itself.
async fn smoke(client: &str, variants: &[&[&str]]) {
    if installed().is_none() {
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    let certificate = folder.path().join("server.pem");
    for variant in variants {
        let (embedded, _broker) = broker_with_objects().await;
        std::fs::write(&certificate, embedded.emulator.certificate_pem()).unwrap();
        let arguments: Vec<String> = variant
            .iter()
            .map(|argument| argument.replace("CERTIFICATE", certificate.to_str().unwrap()))
            .collect();
        let output = Command::new(clients().join("run"))
            .arg(client)
            .args(["--port", &embedded.emulator.address().port().to_string(), "--user", "sa"])
            .args(["--database", "msdb", "--contract", "//ssbroker/digest/Contract"])
            .args(["--from-service", "//ssbroker/digest/Client", "--to-service", "//ssbroker/digest/Service"])
            .args(["--message-type", "//ssbroker/digest/Request"])
            .args(["--queue", "[dbo].[DigestQueue]"])
            .args(&arguments)
            .env("SMOKE_PASSWORD", embedded.emulator.password())
            .stdin(Stdio::null())
            .output()
            .await
            .unwrap();
        let said = String::from_utf8_lossy(&output.stdout);
        println!("{client} {variant:?}: {}", said.lines().last().unwrap_or_default());
        assert!(
            output.status.success(),
            "{client} {variant:?}:\n{said}{}",
            String::from_utf8_lossy(&output.stderr)
        );
        assert!(said.contains(" passed, 0 failed"), "{said}");
    }
}

async fn broker_with_objects() -> (Embedded, Broker) {
    let embedded = Embedded::start().await;
    let broker = Broker::connect(&embedded.connection_string()).await.unwrap();
    run_script(&broker, OBJECTS).await;
    (embedded, broker)
}

/// The folder of the smoke scripts.
fn clients() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/foreign/clients")
}

/// The folder in which the clients are installed. Reports it if they are missing.
pub(crate) fn installed() -> Option<PathBuf> {
    let chosen = std::env::var_os("SMOKE_CLIENTS_CACHE").map(PathBuf::from);
    let home = || PathBuf::from(std::env::var_os("HOME").unwrap_or_default());
    let cache = chosen.unwrap_or_else(|| home().join(".cache/tds-smoke-clients"));
    if cache.join("python/bin/python").exists() {
        return Some(cache);
    }
    assert!(
        std::env::var_os("REQUIRE_FOREIGN_CLIENTS").is_none(),
        "the clients are required, but not installed"
    );
    crate::support::skip("the foreign clients are not installed; run `.ci/install clients`");
    None
}
