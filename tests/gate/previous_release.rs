//! The check of the previous release's programs cannot pass without that release.

use std::fs;
use std::process::Command;

#[test]
fn it_fails_without_the_commit_and_says_how_to_get_it() {
    let project = tempfile::tempdir().unwrap();
    fs::create_dir(project.path().join(".ci")).unwrap();
    let script = project.path().join(".ci/previous-release");
    fs::write(&script, include_str!("../../.ci/previous-release")).unwrap();

    crate::support::set_deadline();
    let output = Command::new("bash").arg(script).env("GIT_DIR", project.path()).output().unwrap();

    let error = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.code() == Some(1) && error.contains("git fetch --unshallow"), "{output:?}");
}
