//! Holds the checks of `doctor` and the manual against the table of warnings.

use super::{Blocks, Property, WarningId};
use crate::diagnosis::watching::WITH_CONFIGURATION;
use crate::diagnosis::{CHECKS, Check};

const MANUAL: &str = include_str!("../../../../docs/activator/monitoring.md");

fn raised_by(checks: &[Check]) -> Vec<&'static str> {
    checks.iter().flat_map(|check| [check.id_of_application(), check.id_of_service()]).flatten().collect()
}

/// The ids in the manual's tables, each with the work that it is said to block.
fn documented() -> Vec<(&'static str, &'static str)> {
    let tables = MANUAL.split("| Id | Blocks |").skip(1);
    let rows = tables.flat_map(|table| table.lines().skip(2).take_while(|line| line.starts_with('|')));
    let ids_of_row = |row: &'static str| {
        let cells: Vec<&str> = row.split('|').map(str::trim).collect();
        let blocks = cells[2];
        cells[1].split(", ").map(move |id| (id.trim_matches('`'), blocks))
    };
    rows.flat_map(ids_of_row).collect()
}

/// The manual writes a family of ids as `right-...`.
fn covers(written: &str, id: WarningId) -> bool {
    written.strip_suffix("...").map_or(written == id.as_str(), |start| id.as_str().starts_with(start))
}

#[test]
fn each_id_has_one_row() {
    for id in WarningId::ALL {
        assert_eq!(WarningId::parse(id.as_str()), Some(*id));
    }
}

#[test]
fn every_check_that_the_activator_runs_has_a_row() {
    for id in [raised_by(CHECKS), raised_by(WITH_CONFIGURATION)].concat() {
        assert!(WarningId::parse(id).is_some(), "{id}");
    }
}

#[test]
fn the_manual_lists_no_other_warning() {
    for (written, _) in documented() {
        assert!(
            WarningId::ALL.iter().any(|id| covers(written, *id) && !id.is(Property::CheckOnly)),
            "{written}"
        );
    }
}

#[test]
fn the_manual_says_what_each_warning_blocks_and_leaves_only_the_others_to_doctor() {
    let (documented, of_doctor) = (documented(), raised_by(CHECKS));
    for id in WarningId::ALL.iter().filter(|id| !id.is(Property::CheckOnly)) {
        let expected = match id.blocks() {
            Blocks::Nothing => "",
            Blocks::Queue => "queue",
            Blocks::Application => "application",
            Blocks::Activator => "activator",
        };
        let listed = documented.iter().find(|(written, _)| covers(written, *id)).map(|(_, blocks)| *blocks);
        assert_eq!(listed.or(of_doctor.contains(&id.as_str()).then_some("")), Some(expected), "{id:?}");
    }
}
