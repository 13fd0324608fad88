//! `ssbroker activator check` exits with 0 for a valid file, 1 for an invalid one (listing every error), and 2 for an
//! unreadable one.

use std::path::{Path, PathBuf};
use std::process::Output;

use crate::support::{blocking_command, own_copy};

fn check(file: &Path) -> Output {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    blocking_command(&[]).current_dir(root).args(["activator", "check"]).arg(file).output().unwrap()
}

#[test]
fn the_reference_files_are_valid() {
    for file in ["activator-config/EAService.config", "activator-config/activator.toml"] {
        let own = own_copy(env!("CARGO_MANIFEST_DIR"), file);
        let output = blocking_command(&["activator", "check", file])
            .current_dir(&own)
            .env("EA_PASSWORD", "secret")
            .output()
            .unwrap();
        assert_eq!(output.status.code(), Some(0), "{file}: {}", String::from_utf8_lossy(&output.stderr));
    }
}

#[test]
fn the_real_file_beside_the_project_is_valid() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../shared/data/ea-configs");
    let Ok(entries) = std::fs::read_dir(&folder) else {
        crate::support::skip("../shared/data/ea-configs is missing");
        return;
    };
    for file in entries
        .map(|entry| entry.unwrap().path())
        .filter(|file| file.extension().is_some_and(|e| e == "config"))
    {
        let output = check(&file);
        assert_eq!(output.status.code(), Some(0), "{}", String::from_utf8_lossy(&output.stderr));
    }
}

#[cfg(unix)]
#[test]
fn each_broken_variant_is_refused_with_every_fault_in_its_place() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/configurations/invalid");
    let entries = std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    let mut files: Vec<PathBuf> =
        entries.filter(|file| file.extension().is_some_and(|e| e == "config")).collect();
    files.sort();
    assert!(files.len() >= 15, "only {} broken variants", files.len());
    for file in files {
        let name = format!("tests/configurations/invalid/{}", file.file_name().unwrap().to_str().unwrap());
        let output = check(Path::new(&name));
        let said = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(1), "{name}: {said}");
        let expected = std::fs::read_to_string(file.with_extension("expected")).unwrap();
        let reasons: Vec<&str> = expected.lines().filter(|line| !line.is_empty()).collect();
        for reason in &reasons {
            assert!(said.contains(reason), "{name} does not say {reason:?}:\n{said}");
        }
        assert!(
            said.lines().filter(|line| !line.starts_with("warning")).all(|line| line.contains(".config:")),
            "{said}"
        );
    }
}

/// Pains 3 and 20: an unchanged `EAService.config` asks for a Windows login.
#[cfg(unix)]
#[test]
fn a_login_of_windows_is_accepted_and_told_what_it_needs() {
    let file = "samples/activated/EAService.config";
    let output = check(&own_copy(env!("CARGO_MANIFEST_DIR"), file).path().join(file));
    let said = String::from_utf8_lossy(&output.stderr);
    let doubt = "samples/activated/EAService.config:9: connection string: 'Integrated Security' logs in with a Kerberos \
                 ticket: name the keytab of the account in the variable KRB5_CLIENT_KTNAME";
    assert!(output.status.code() == Some(0) && said.contains(doubt), "{said}");
}

#[test]
fn a_missing_file_is_unreadable() {
    let output = check(Path::new("no/such/file.config"));
    let said = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(2), "{said}");
    assert!(said.contains("cannot read no/such/file.config"), "{said}");
}

/// A configuration in a folder of its own, whose only application has these keys.
fn written(folder: &Path, connection: &str, app: &str) -> PathBuf {
    let file = folder.join("activator.toml");
    let text = format!(
        "[state]\ndir = \"state\"\n[[notification]]\nname = \"//n\"\nconnection = \"{connection}\"\n[[app]]\nname = \"orders\"\n\
         on = {{ database = \"d\", schema = \"s\", queue = \"q\" }}\n{app}\n"
    );
    std::fs::write(&file, text).unwrap();
    file
}

const CONNECTION: &str = "server=x;user id=u;password=p";

#[cfg(unix)]
#[test]
fn a_program_that_cannot_be_started_here_is_named_with_what_to_do() {
    let folder = tempfile::tempdir().unwrap();
    let (exe, dll) = (folder.path().join("Old.exe"), folder.path().join("New.dll"));
    std::fs::write(&exe, "MZ\u{90}").unwrap();
    std::fs::write(folder.path().join("plain"), "#!/bin/sh\n").unwrap();
    for (app, told) in [
        ("command = \"/no/such/program\"", "program /no/such/program does not exist"),
        ("command = \"no-such-program\"", "there is no program no-such-program on PATH"),
        (
            "command = \"sh\"\nwork_dir = \"/no/such/folder\"",
            "working directory /no/such/folder does not exist",
        ),
        ("command = \"./plain\"", "is not executable; run: chmod +x"),
        ("command = \"./Old.exe\"", "it is a Windows program; publish the handler for this system"),
    ] {
        let output = check(&written(folder.path(), CONNECTION, app));
        let said = String::from_utf8_lossy(&output.stderr);
        assert!(said.contains("warning: application orders: ") && said.contains(told), "{app}: {said}");
        assert_eq!(output.status.code(), Some(0), "it may be there at the next launch");
    }
    std::fs::write(&dll, "MZ").unwrap();
    std::fs::rename(&exe, folder.path().join("New.exe")).unwrap();
    let output = check(&written(folder.path(), CONNECTION, "command = \"./New.exe\""));
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(
        said.contains("configure ") && said.contains("New.dll instead, which `dotnet` can run here"),
        "{said}"
    );
    let output = check(&written(folder.path(), CONNECTION, "command = \"sh\""));
    assert!(!String::from_utf8_lossy(&output.stderr).contains("application orders"), "{output:?}");
}

#[cfg(unix)]
#[test]
fn windows_line_ends_are_an_error_if_they_keep_the_script_from_running() {
    const ERROR: (Option<i32>, bool) = (Some(1), true);
    const WARNING: (Option<i32>, bool) = (Some(0), true);
    const NOTHING: (Option<i32>, bool) = (Some(0), false);
    const DIRECT: &str = "command = './reader'";

    let folder = tempfile::tempdir().unwrap();
    for (name, content, app, expected) in [
        ("reader", "#!/bin/sh\r\nexit\r\n", DIRECT, ERROR),
        ("reader", "#!/bin/sh -e\r\n", DIRECT, ERROR),
        ("reader", "#!/usr/bin/perl\r\n", DIRECT, ERROR),
        ("reader", "#! /usr/bin/env node\r\n", DIRECT, ERROR),
        ("reader", "#!/usr/bin/env -S bash -e\r\n", DIRECT, ERROR),
        ("reader", "#!/usr/bin/python3 -u\r\n", DIRECT, ERROR),
        ("reader", "#!/usr/bin/perl -w\r\n", DIRECT, WARNING),
        ("reader", "#!/usr/bin/env -S python3 -u\r\n", DIRECT, WARNING),
        ("reader", "#!/bin/sh\necho '\r\n'", DIRECT, NOTHING),
        ("reader.sh", "exit\r\n", "command = 'sh'\nargs = ['./reader.sh']\nwork_dir = '.'", ERROR),
        ("reader.py", "pass\r\n", "command = 'python3'\nargs = ['reader.py']\nwork_dir = '.'", NOTHING),
    ] {
        std::fs::write(folder.path().join(name), content).unwrap();
        let output = check(&written(folder.path(), CONNECTION, app));
        let said = String::from_utf8_lossy(&output.stderr);
        assert_eq!(
            (output.status.code(), said.contains("Windows line end")),
            expected,
            "{content:?}: {said}"
        );
    }
}

#[test]
fn a_secret_file_is_taken_from_the_folder_of_the_configuration() {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("password"), "s3cret\n").unwrap();
    let file = written(folder.path(), "server=x;user id=u;password=${file:password}", "command = \"sh\"");
    let output = check(&file);
    assert_eq!(output.status.code(), Some(0), "{}", String::from_utf8_lossy(&output.stderr));
}

#[cfg(unix)]
#[test]
fn whoever_asks_a_daemon_needs_its_state_folder_and_no_secret() {
    let folder = tempfile::tempdir().unwrap();
    let file =
        written(folder.path(), "server=x;user id=u;password=${env:NO_SUCH_SECRET}", "command = \"sh\"");
    for command in ["status", "reload", "pause", "resume"] {
        let output = blocking_command(&["activator", command, "--config"]).arg(&file).output().unwrap();
        let said = String::from_utf8_lossy(&output.stderr);
        let socket = folder.path().join("state/activator.sock");
        assert!(output.status.code() == Some(3) && said.contains(&socket.display().to_string()), "{said}");
    }
}

#[test]
fn a_number_in_words_is_told_as_that() {
    let folder = tempfile::tempdir().unwrap();
    let output = check(&written(folder.path(), CONNECTION, "command = \"sh\"\nmax = four"));
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(said.contains("max = four: write a number in digits, and a string in quotes"), "{said}");
}
