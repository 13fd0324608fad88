//! The gate's summary: it lists the checks that did not run, and fails for them under CI.

mod features;
mod minimum_rust;
mod previous_release;

use std::fs;
use std::process::Command;

const NO_SERVER: &str = "skipped: no server, since SSBROKER_TEST_SERVER is not set\n";
const NO_DATA: &str = "skipped: ../shared/tools/captured is missing\n";
const NO_TOOL: &str = "skipped: xmllint is not installed\n";

/// Runs a copy of the script in an empty project, checks that it lists every line, and returns whether it passed.
fn passes(skipped: &str, ci: &str, has_shared_folder: bool) -> bool {
    let folder = tempfile::tempdir().unwrap();
    let scripts = folder.path().join("project/.ci");
    fs::create_dir_all(&scripts).unwrap();
    if has_shared_folder {
        fs::create_dir(folder.path().join("shared")).unwrap();
    }
    fs::write(scripts.join("summary"), include_str!("../../.ci/summary")).unwrap();
    fs::write(scripts.join("skipped"), skipped).unwrap();
    crate::support::set_deadline();
    let mut command = Command::new("bash");
    let output = command.args(["summary", "skipped"]).current_dir(scripts).env("CI", ci).output().unwrap();
    let summary = String::from_utf8(output.stdout).unwrap();
    assert!(skipped.lines().all(|line| summary.contains(line)), "{summary}");
    output.status.success()
}

#[test]
fn a_missing_tool_is_an_error_only_under_ci() {
    let skipped = [NO_SERVER, NO_TOOL].concat();
    assert!(passes(&skipped, "", false));
    assert!(!passes(&skipped, "true", false));
    assert!(passes("", "true", false));
}

#[test]
fn ci_passes_without_a_server_and_without_the_shared_folder() {
    assert!(passes(&[NO_SERVER, NO_DATA].concat(), "true", false));
}

#[test]
fn an_incomplete_shared_folder_is_an_error_under_ci() {
    assert!(!passes(NO_DATA, "true", true));
    assert!(passes(NO_SERVER, "true", true));
}

#[test]
fn no_test_reports_a_skipped_check_where_the_runner_hides_it() {
    crate::support::set_deadline();
    let mut search = Command::new("grep");
    search.args([
        "-rnE",
        "--include=*.rs",
        r#"println!\("skipped: "#,
        "src",
        "tests",
        "emulator",
        "kerberos",
    ]);
    let found = search.current_dir(env!("CARGO_MANIFEST_DIR")).output().unwrap();
    let lines = String::from_utf8_lossy(&found.stdout);
    assert_eq!(found.status.code(), Some(1), "call `support::skip`, or write to `io::stderr()`:\n{lines}");
}
