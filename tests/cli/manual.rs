//! The man pages and completion scripts that the program generates for packages.

use std::process::Output;

use crate::support::blocking_command;

fn ssbroker(arguments: &[&str]) -> Output {
    blocking_command(arguments).output().unwrap()
}

#[test]
fn every_command_has_a_man_page_and_what_the_program_starts_for_itself_has_none() {
    let folder = tempfile::tempdir().unwrap();
    assert!(ssbroker(&["manual", folder.path().to_str().unwrap()]).status.success());
    let page = |name: &str| std::fs::read_to_string(folder.path().join(name));
    assert!(page("ssbroker.1").unwrap().contains("external activator for SQL Server"));
    assert!(page("ssbroker-activator-run.1").unwrap().contains("EAService.config"));
    assert!(page("ssbroker-launch-handler.1").is_err() && page("ssbroker-guard-handlers.1").is_err());
}

#[test]
fn a_folder_that_is_not_there_is_wrong_usage() {
    let output = ssbroker(&["manual", "/no/such/folder"]);
    assert_eq!(output.status.code(), Some(2));
    assert!(String::from_utf8_lossy(&output.stderr).contains("cannot write to /no/such/folder"));
}

#[test]
fn shells_are_given_the_commands_for_people_only() {
    for shell in ["bash", "zsh", "fish"] {
        let output = ssbroker(&["completions", shell]);
        let script = String::from_utf8(output.stdout).unwrap();
        assert!(script.contains("activator") && !script.contains("digest-handler"), "{shell}: {script}");
    }
}
