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

/// THROW takes no expression, so its message cannot be split. A line may be longer if it has only that message.
#[test]
fn the_scripts_stay_within_120_columns() {
    let mut too_long = Vec::new();
    for path in scripts_below(&root().join("sql")) {
        let text = fs::read_to_string(&path).unwrap();
        let mut previous = "";
        for (line, number) in text.lines().zip(1..) {
            let is_message = previous.contains("THROW") && line.trim_start().starts_with("N'");
            if line.chars().count() > 120 && !is_message {
                too_long.push(format!("{}:{number}", path.display()));
            }
            previous = line;
        }
    }
    assert!(too_long.is_empty(), "{too_long:#?}");
}

#[test]
fn every_script_states_the_version_of_the_program() {
    let source = fs::read_to_string(root().join("src/client/statements/setup_tables.rs")).unwrap();
    let version = source.split_once("SCHEMA_VERSION: i32 = ").unwrap().1.split(';').next().unwrap();
    let (any, current) = (format!("{MARKER} 0"), format!("{MARKER} {version:0>3}"));
    let places = lines_where(|line| line.matches(&any).count() > line.matches(&current).count());
    assert!(places.is_empty(), "{places:#?}");
}
