//! The checks that the table of releases names. Each runs today's code on the files that a release wrote.

use serde_json::Value;

pub(in crate::released) use super::database::assert_upgrade_equals_installation as upgrade;
use super::release::Release;
#[cfg(unix)]
pub(in crate::released) use super::state_folder::check as state_folder;
pub(in crate::released) use super::waiting::{refusal, waiting_messages};
use crate::support::blocking_command;

/// Checks that `snapshot.json` yields every finding of `findings.json`.
pub(in crate::released) fn snapshot(release: Release) {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("snapshot.json");
    std::fs::write(&path, release.read("snapshot.json")).unwrap();

    let mut doctor = blocking_command(&["doctor", "--json"]);
    doctor.arg(path);
    let output = doctor.output().unwrap();
    assert_eq!(output.status.code(), Some(1), "{}", String::from_utf8_lossy(&output.stderr));
    let now: Value = serde_json::from_slice(&output.stdout).unwrap();
    let then: Value = serde_json::from_str(&release.read("findings.json")).unwrap();
    assert_eq!(now["not_visible"], then["not_visible"]);

    // One recording reports a missing service twice, and its `held-no-service` now covers both.
    let old_findings = then["findings"].as_array().unwrap();
    for old in old_findings.iter().filter(|old| old["id"] != "target-missing") {
        // The explanations may be reworded.
        let is_same = |new: &&Value| ["id", "severity", "subject"].iter().all(|key| new[key] == old[key]);
        let new = now["findings"].as_array().unwrap().iter().find(is_same);
        let new = new.unwrap_or_else(|| panic!("{old} is not among {now}"));
        assert!(old.as_object().unwrap().keys().all(|key| new[key].is_string()), "{new}");
    }
}

/// Loads the reference configuration with all optional keys.
#[cfg(unix)]
pub(in crate::released) fn configuration(release: Release) {
    let text = release.read("config/activator.toml");
    // An optional key follows a `#` without a space.
    let lines = text.lines().map(|line| match line.strip_prefix('#') {
        Some(key) if !key.is_empty() && !key.starts_with(' ') => key,
        _ => line,
    });
    let config = super::configuration::read("activator.toml", &lines.collect::<Vec<_>>().join("\n"));

    let names: Vec<&str> = config.applications.iter().map(|app| app.name.as_str()).collect();
    match release.schema {
        0 => assert_eq!(names, ["orders", "invoices", "mails"]),
        _ => assert_eq!(names, ["orders", "invoices", "mails", "hooks"]),
    }
}
