//! The scripts that decide what reaches a registry. Shell scripts stand in for `npm` and `readelf`.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::{Command, Output};

use super::root;
use crate::support::require;

/// A registry in the folder of this script, which rejects a file while `reject` holds its name.
const NPM: &str = r#"#!/bin/sh
registry=$(dirname "$0")
case $1 in
  view) cat "$registry/$(echo "$3" | sed 's/^@//; s/[@/]/-/g').tgz.published" ;;
  publish)
    if [ -e "$registry/$2.published" ] || grep -qsxF "$2" "$registry/reject"; then exit 1; fi
    echo "sha512-$(openssl dgst -sha512 -binary "$2" | openssl base64 -A)" >"$registry/$2.published"
    tar -xzOf "$2" package/package.json >"$registry/$2.json"
    echo "$2" ;;
esac"#;

/// A registry that shows a version only after `SCAN` seconds, and rejects it with E409 until then.
const SCANNING_NPM: &str = r#"#!/bin/sh
registry=$(dirname "$0")
read -r now <"$registry/clock"
case $1 in
  view)
    read -r since integrity <"$registry/$(echo "$3" | sed 's/^@//; s/[@/]/-/g').tgz.accepted" || exit 1
    [ "$now" -ge $((since + SCAN)) ] && echo "$integrity" ;;
  publish)
    if [ -e "$registry/$2.accepted" ]; then echo 'npm error code E409' >&2; exit 1; fi
    echo "$now sha512-$(openssl dgst -sha512 -binary "$2" | openssl base64 -A)" >"$registry/$2.accepted"
    echo "$2" ;;
esac"#;

/// Advances the clock of [`SCANNING_NPM`] without waiting.
const SLEEP: &str = r#"#!/bin/sh
read -r now <"${0%/*}/clock"
echo $((now + $1)) >"${0%/*}/clock""#;

const PLATFORMS: [&str; 6] =
    ["linux-x64", "linux-arm64", "darwin-x64", "darwin-arm64", "win32-x64", "win32-arm64"];

/// A script of `packaging`, which finds the tools in `folder` first.
fn script(name: &str, folder: &Path) -> Command {
    let mut command = Command::new(root().join("packaging").join(name));
    command.env("PATH", format!("{}:{}", folder.display(), std::env::var("PATH").unwrap()));
    command.env_remove("SSBROKER_ANY_GLIBC").env("npm_config_offline", "true");
    command
}

fn write_tool(file: &Path, text: &str) {
    fs::write(file, text).unwrap();
    fs::set_permissions(file, fs::Permissions::from_mode(0o755)).unwrap();
}

fn write_package(folder: &Path, file: &str, description: &str) {
    let manifest = serde_json::json!({ "description": description, "bin": { "ssbroker": "launcher.cjs" } });
    fs::create_dir_all(folder.join("package")).unwrap();
    fs::write(folder.join("package/package.json"), manifest.to_string()).unwrap();
    assert!(
        Command::new("tar").args(["-czf", file, "package"]).current_dir(folder).status().unwrap().success()
    );
}

/// Whether the script has succeeded, and the files that it has published.
fn published(output: Output) -> (bool, Vec<String>) {
    (output.status.success(), String::from_utf8(output.stdout).unwrap().lines().map(str::to_owned).collect())
}

#[test]
fn publishing_to_npm_can_be_repeated_and_publishes_the_launcher_last() {
    require!("openssl");
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    write_tool(&folder.join("npm"), NPM);
    let publish = || published(script("publish-npm", folder).arg(folder).arg("1.0.0").output().unwrap());

    let mut files = PLATFORMS.map(|platform| format!("./ssbroker-{platform}-1.0.0.tgz")).to_vec();
    for file in &files {
        write_package(folder, file, "a program");
    }
    assert_eq!(publish(), (false, Vec::new()), "the launcher's file is missing");

    files.push("./ssbroker-1.0.0.tgz".to_owned());
    write_package(folder, &files[6], "the launcher");
    fs::write(folder.join("reject"), &files[5]).unwrap();
    assert_eq!(publish(), (false, files[..5].to_vec()));

    fs::remove_file(folder.join("reject")).unwrap();
    assert_eq!(publish(), (true, files[5..].to_vec()));
    assert_eq!(publish(), (true, Vec::new()));

    let has_command = |file: &&String| {
        fs::read_to_string(folder.join(format!("{file}.json"))).unwrap().contains("launcher.cjs")
    };
    assert_eq!(Vec::from_iter(files.iter().filter(has_command)), [&files[6]]);

    write_package(folder, &files[0], "another program");
    assert_eq!(publish(), (false, Vec::new()), "the registry has another file under this name");
}

#[test]
#[ignore = "slow"]
fn publishing_to_npm_waits_an_hour_for_the_scan_and_can_be_repeated_during_it() {
    require!("openssl");
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    write_tool(&folder.join("npm"), SCANNING_NPM);
    write_tool(&folder.join("sleep"), SLEEP);
    fs::write(folder.join("clock"), "0\n").unwrap();
    let files = PLATFORMS.map(|platform| format!("./ssbroker-{platform}-1.0.0.tgz"));
    let launcher = "./ssbroker-1.0.0.tgz".to_owned();
    for file in files.iter().chain([&launcher]) {
        write_package(folder, file, "a program");
    }
    let publish = |scan: &str| {
        published(script("publish-npm", folder).arg(folder).arg("1.0.0").env("SCAN", scan).output().unwrap())
    };

    assert_eq!(publish("3700"), (false, files.to_vec()));
    assert_eq!(fs::read_to_string(folder.join("clock")).unwrap(), "3600\n");

    assert_eq!(publish("3700"), (false, vec![launcher]), "npm does not show the launcher yet");
    assert_eq!(publish("3700"), (true, Vec::new()));
}

#[test]
fn a_program_that_needs_a_glibc_above_2_34_is_rejected_unless_the_builder_accepts_that() {
    require!("python3");
    let folder = tempfile::tempdir().unwrap();
    let check = |newest: &str, variables: &[(&str, &str)]| {
        write_tool(
            &folder.path().join("readelf"),
            &format!("#!/bin/sh\necho GLIBC_2.2.5 GLIBC_{newest} GLIBC_2.9"),
        );
        let mut wrap = script("wrap", folder.path());
        wrap.args(["check", "program"]).envs(variables.iter().copied()).output().unwrap()
    };

    assert!(check("2.34", &[]).status.success());
    let rejected = check("2.35", &[]);
    let error = String::from_utf8_lossy(&rejected.stderr);
    assert!(!rejected.status.success() && error.contains("needs glibc 2.35"), "{error}");
    assert!(check("2.39", &[("SSBROKER_ANY_GLIBC", "1")]).status.success());
}
