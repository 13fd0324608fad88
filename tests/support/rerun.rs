//! Runs some tests of this program again, in a child process with other settings.

use std::process::Command;

use super::{Backend, Embedded};

/// Checks that the tests with these full names pass in databases with this collation.
pub(crate) fn with_collation(tests: &[&str], collation: &str) {
    super::set_deadline();
    let output = Command::new(std::env::current_exe().unwrap())
        .args(["--exact", "--include-ignored", "--test-threads=1"])
        .args(tests)
        .env("SSBROKER_TEST_COLLATION", collation)
        .env_remove("SSBROKER_TEST_SERVER")
        .output()
        .unwrap();
    let report = String::from_utf8_lossy(&output.stdout);
    assert!(report.contains(&format!("ok. {} passed", tests.len())), "{report}");
}

/// Checks that the matching tests pass under `.ci/real-server`, with an emulator as the server. Returns the output.
pub(crate) async fn as_on_a_real_server(filters: &[&str]) -> String {
    let server = Embedded::start().await;
    let folder = tempfile::tempdir().unwrap();
    let root = std::path::Path::new(env!("CARGO_MANIFEST_DIR"));
    let mut script = Command::new(root.join(".ci/real-server"));
    script.arg(folder.path());
    script.args(filters);
    script.env("SSBROKER_TEST_SERVER", server.connection_string());
    script.env("SSBROKER_TEST_PROGRAM", std::env::current_exe().unwrap());
    let output = tokio::task::spawn_blocking(move || script.output().unwrap()).await.unwrap();
    let said = String::from_utf8_lossy(&output.stdout).into_owned();
    assert!(output.status.success(), "{said}\n{}", String::from_utf8_lossy(&output.stderr));
    said
}
