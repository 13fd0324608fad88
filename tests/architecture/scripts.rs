//! Rules that let migration tools run our scripts and the output of our templates.

use std::fs;
use std::path::{Path, PathBuf};

use super::root;

const MARKER: &str = "ssbroker schema version";

fn scripts_below(folder: &Path) -> Vec<PathBuf> {
    let mut scripts = Vec::new();
    for entry in fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            scripts.extend(scripts_below(&path));
        } else if path.extension().is_some_and(|extension| extension == "sql") {
            scripts.push(path);
        }
    }
    scripts
}

/// The places of the matching lines in all scripts that users deploy.
fn lines_where(matches: impl Fn(&str) -> bool) -> Vec<String> {
    let mut places = Vec::new();
    for folder in ["sql", "src/cli/activator", "src/cli/setup", "src/cli/watch"] {
        for path in scripts_below(&root().join(folder)) {
            let text = fs::read_to_string(&path).unwrap();
            let found = text.lines().zip(1..).filter(|(line, _)| matches(line));
            places.extend(found.map(|(_, number)| format!("{}:{number}", path.display())));
        }
    }
    places
}

#[test]
fn no_backslash_precedes_a_quote() {
    let places = lines_where(|line| line.contains("\\'"));
    assert!(places.is_empty(), "Liquibase reads this as an escape, so write NCHAR(92): {places:#?}");
}

/// An assignment counts as a changed row, which the row checks of ORMs would see.
#[test]
fn the_schema_version_is_assigned_under_nocount() {
    for path in ["sql", "src/cli/watch"].iter().flat_map(|folder| scripts_below(&root().join(folder))) {
        let text = fs::read_to_string(&path).unwrap();
        for (at, _) in text.match_indices("DECLARE @schema_version") {
            assert!(text[..at].trim_end().ends_with("SET NOCOUNT ON;"), "{}", path.display());
        }
    }
}

#[test]
fn the_schema_version_is_in_a_string() {
    let in_string = format!("'-- {MARKER} ");
    assert!(lines_where(|line| line.contains(&format!("= {in_string}"))).len() >= 7);
    let places = lines_where(|line| line.matches(MARKER).count() > line.matches(&in_string).count());
    assert!(places.is_empty(), "migration tools remove comments: {places:#?}");
}

#[test]
fn the_script_of_the_pump_consists_of_its_parts() {
    let mut parts = scripts_below(&root().join("sql/pump"));
    parts.sort();
    let assembled: String = parts.iter().map(|path| fs::read_to_string(path).unwrap()).collect();
    let script = fs::read_to_string(root().join("sql/15-pump.sql")).unwrap();
    assert!(script == assembled, "edit the parts, and then run: cat sql/pump/*.sql > sql/15-pump.sql");
}

/// Older procedures are denser. Add a procedure here when you write or rewrite it.
#[test]
fn the_formatted_procedures_stay_within_120_columns() {
    const FORMATTED: &str = "check_dialog close_separate close_unread_error end_initiator follow_run is_expected_in_sweep
        list_unnamed note_last_targets pause_sweep_until plan_lanes pump release_due run_schedules send_lanes send_rows store_targets
        lock_slot take_over_slot plan_slot release_slot release_slots confirm_slots count_lost release_once
        sweep_dialogs sweep_separate sweep_unread_errors unread_error_state";
    let scripts = ["sql/15-pump.sql", "sql/17-schedules.sql"]
        .map(|path| fs::read_to_string(root().join(path)).unwrap());

    for name in FORMATTED.split_ascii_whitespace() {
        let is_its_definition = |line: &str| {
            line.starts_with("CREATE OR ALTER ") && line.contains(&format!("[ssbroker_internal].[{name}]"))
        };
        let mut batches = scripts.iter().flat_map(|script| script.split("\nGO\n"));
        let batch = batches.find(|batch| batch.lines().any(is_its_definition)).expect(name);
        let too_long = Vec::from_iter(batch.lines().filter(|line| line.chars().count() > 120));
        assert!(too_long.is_empty(), "{name}: {too_long:#?}");
    }
}

#[test]
fn every_script_states_the_version_of_the_program() {
    let source = fs::read_to_string(root().join("src/client/statements/setup_tables.rs")).unwrap();
    let version = source.split_once("SCHEMA_VERSION: i32 = ").unwrap().1.split(';').next().unwrap();
    let (any, current) = (format!("{MARKER} 0"), format!("{MARKER} {version:0>3}"));
    let places = lines_where(|line| line.matches(&any).count() > line.matches(&current).count());
    assert!(places.is_empty(), "{places:#?}");
}
