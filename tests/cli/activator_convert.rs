//! `ssbroker activator convert` and `check --lenient` as a user runs them, and the schema of the old format.

use std::path::{Path, PathBuf};
use std::process::{Command, Output};

fn folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("activator-config")
}

fn activator(arguments: &[&str]) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_ssbroker"));
    command.current_dir(folder()).arg("activator").args(arguments).env("EA_PASSWORD", "secret");
    command.output().unwrap()
}

fn said(output: &Output) -> String {
    String::from_utf8_lossy(&output.stderr).into_owned()
}

#[test]
fn a_converted_file_is_valid_and_converts_back() {
    let scratch = tempfile::tempdir().unwrap();
    for (from, there, back) in [("EAService.config", "a.toml", "xml"), ("activator.toml", "a.config", "toml")]
    {
        let converted = activator(&["convert", from]);
        assert_eq!(converted.status.code(), Some(0), "{}", said(&converted));
        assert!(said(&converted).contains("comments are left out"));
        let file = scratch.path().join(there);
        std::fs::write(&file, &converted.stdout).unwrap();
        let file = file.to_str().unwrap();
        let checked = activator(&["check", file]);
        assert_eq!(checked.status.code(), Some(0), "{}", said(&checked));
        let again = activator(&["convert", file, "--to", back]);
        // In `activator.toml`, the description of a service becomes a comment.
        let remarks = said(&again).lines().filter(|line| !line.ends_with("comments are left out")).count();
        assert_eq!((again.status.code(), remarks), (Some(0), 0), "{}", said(&again));
    }
}

#[test]
fn a_file_of_the_ancestor_is_recognised_by_check_and_read_by_convert() {
    let refused = activator(&["check", "invalid/ancestor-format.config"]);
    assert_eq!(refused.status.code(), Some(1));
    assert!(said(&refused).contains("`ssbroker activator convert FILE`"), "{}", said(&refused));
    let converted = activator(&["convert", "invalid/ancestor-format.config"]);
    assert_eq!(converted.status.code(), Some(1), "this one has wildcards");
    assert!(said(&converted).contains("<Schema> is blank, which meant any"), "{}", said(&converted));
}

#[test]
fn a_lenient_check_warns_of_what_a_strict_one_refuses() {
    let file = "invalid/unknown-element.config";
    assert_eq!(activator(&["check", file]).status.code(), Some(1));
    let lenient = activator(&["check", "--lenient", file]);
    assert_eq!(lenient.status.code(), Some(0), "{}", said(&lenient));
    assert!(
        said(&lenient)
            .contains("warning: invalid/unknown-element.config:18: <StoredProcedure> is not allowed")
    );
    assert_eq!(activator(&["check", "--lenient", "invalid/empty-values.config"]).status.code(), Some(1));
}

#[test]
fn a_file_that_is_missing_or_wrong_is_not_converted() {
    assert_eq!(activator(&["convert", "none.config"]).status.code(), Some(2));
    let wrong = activator(&["convert", "invalid/min-above-max.config"]);
    assert_eq!((wrong.status.code(), wrong.stdout.len()), (Some(1), 0));
    assert!(said(&wrong).contains("min = 5 is above max = 4"));
}

#[test]
fn the_schema_accepts_the_reference_and_refuses_what_a_schema_can_see() {
    if Command::new("xmllint").arg("--version").output().is_err() {
        crate::support::skip("xmllint is not installed");
        return;
    }
    let is_valid = |file: &Path| {
        let mut command = Command::new("xmllint");
        command
            .args(["--nonet", "--noout", "--schema", "EAServiceConfig.xsd"])
            .arg(file)
            .current_dir(folder());
        let output = command.output().unwrap();
        // 5 is the code for a schema that is itself wrong.
        assert_ne!(output.status.code(), Some(5), "{}", said(&output));
        output.status.success()
    };
    assert!(is_valid(Path::new("EAService.config")));
    let scratch = tempfile::tempdir().unwrap();
    let converted = scratch.path().join("converted.config");
    std::fs::write(&converted, activator(&["convert", "activator.toml"]).stdout).unwrap();
    assert!(is_valid(&converted));
    let entries = std::fs::read_dir(folder().join("invalid")).unwrap().map(|entry| entry.unwrap().path());
    let variants = entries.filter(|path| path.extension().is_some_and(|extension| extension == "config"));
    let (valid, invalid): (Vec<PathBuf>, Vec<PathBuf>) = variants.partition(|file| is_valid(file));
    let mut unseen: Vec<_> = valid.iter().map(|file| file.file_stem().unwrap().to_str().unwrap()).collect();
    unseen.sort_unstable();
    assert_eq!(unseen, ["bad-launch-info", "two-notification-services"]);
    assert_eq!(invalid.len(), 13);
}

/// Runs a command on a file with this text.
fn on_text(command: &str, text: &str) -> Output {
    let scratch = tempfile::tempdir().unwrap();
    let file = scratch.path().join("configuration");
    std::fs::write(&file, text).unwrap();
    activator(&[command, file.to_str().unwrap()])
}

#[test]
fn changed_quotes_are_reported_for_a_program_that_reads_its_own_command_line() {
    let sample = std::fs::read_to_string(folder().join("EAService.config")).unwrap();
    for (program, line, is_reported) in [
        ("cmd.exe", r#"/c ""C:\Night Jobs\load.cmd" "Sales East""#, true),
        (r"C:\Windows\System32\CMD.EXE", r#"/c load "R&amp;D""#, true),
        ("sqlcmd", r#"-v region="Sales East""#, true),
        ("cmd.exe", r#"/c  load "Sales East" %queue%"#, false),
        ("handler.exe", r#"--region="Sales East""#, false),
    ] {
        let text = sample.replace(">python3<", &format!(">{program}<"));
        let text = text.replace("<CmdLineArgs><", &format!("<CmdLineArgs>{line}<"));
        for command in ["check", "convert"] {
            let output = on_text(command, &text);
            assert!(output.status.success(), "{}", said(&output));
            assert_eq!(said(&output).contains("batch file"), is_reported, "{command}: {program} {line}");
        }
    }
}

/// A configuration without `on.database`, and with a notification service for each of these connection keywords.
fn without_database(keywords: &[&str]) -> String {
    let mut text = "[[app]]\nname = 'a'\ncommand = 'true'\non = { schema = 's', queue = 'q' }\n".to_owned();
    for (number, keyword) in keywords.iter().enumerate() {
        text += &format!(
            "[[notification]]\nname = 'n{number}'\nconnection = 'server=db;user=u;password=${{env:EA_PASSWORD}};{keyword}'\n"
        );
    }
    text
}

#[test]
fn the_connection_strings_must_agree_on_a_database_that_is_left_out() {
    let same_queue =
        "[[app]]\nname = 'b'\ncommand = 'true'\non = { database = 'a', schema = 's', queue = 'q' }";
    for (text, expected) in [
        (
            without_database(&[""]),
            ":4: on.database is not set, and the connection string of n0 names no database",
        ),
        (without_database(&["database=A", ""]), "n1 names no database"),
        (without_database(&["database=A", "database=B"]), "different databases (A, B)"),
        (without_database(&["database=A"]) + same_queue, "already used on line 4"),
    ] {
        let output = on_text("check", &text);
        assert!(output.status.code() == Some(1) && said(&output).contains(expected), "{}", said(&output));
    }
    let agreeing =
        without_database(&["database=Shop", "Initial Catalog=SHOP", "database=Old"]) + "enabled = false";
    assert!(on_text("check", &agreeing).status.success());
    assert!(String::from_utf8(on_text("convert", &agreeing).stdout).unwrap().contains("<DatabaseName>Shop<"));
    let unknown = on_text("convert", &without_database(&["database=${env:DATABASE}"]));
    assert!(!unknown.status.success() && said(&unknown).contains("set on.database"), "{}", said(&unknown));
}
