//! Runs `.ci/real-server` with an emulator in place of a real server.

use std::process::Command;

use crate::support::{Backend, Embedded};

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_script_for_real_servers_plays_vectors_and_runs_the_clients_tests() {
    let (server, folder) = (Embedded::start().await, tempfile::tempdir().unwrap());
    let root = std::path::Path::new(env!("CARGO_MANIFEST_DIR"));
    let mut script = Command::new(root.join(".ci/real-server"));
    script.arg(folder.path());
    script.args(["conformance::v0", "client::receiving", "activator::feed::samples"]);
    script.env("SSBROKER_TEST_SERVER", server.connection_string());
    script.env("SSBROKER_TEST_PROGRAM", std::env::current_exe().unwrap());
    let output = tokio::task::spawn_blocking(move || script.output().unwrap()).await.unwrap();
    let said = String::from_utf8_lossy(&output.stdout).into_owned();
    assert!(output.status.success(), "{said}\n{}", String::from_utf8_lossy(&output.stderr));
    assert!(
        said.contains("which confirms nothing") && !said.contains("SSBROKER_TEST_SERVER is not set"),
        "{said}"
    );
}
