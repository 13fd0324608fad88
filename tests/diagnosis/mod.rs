//! The diagnosis finds each problem, and finds nothing in a healthy setup.
//!
//! Every check has its own test problem here. It is reproduced on the emulator, or written into a snapshot if the
//! emulator cannot show it.

mod altered;
mod blocking;
mod fixes;
mod healthy;
mod job_names;
mod jobs;
mod leftovers;
mod made;
mod notified;
mod rights;
mod routing;
mod secured;
mod servers;
mod shop;
mod targets;

use std::collections::BTreeSet;

use ssbroker::diagnosis::{CHECKS, Finding};

/// Fails if a suggestion names a step that can delete messages and does not say so.
fn assert_deletions_are_stated(findings: &[Finding]) {
    let steps =
        [" end ", "_broker_conversations", "set new_broker", "drop queue", "drop service", " drop the "];
    for finding in findings {
        let suggestion = format!(" {}", finding.cure.to_lowercase());
        let can_delete = steps.iter().any(|step| suggestion.contains(step));
        assert!(!can_delete || suggestion.contains("deletes"), "{}: {}", finding.id, finding.cure);
    }
}

#[test]
fn every_check_has_a_fault_that_it_finds() {
    let seeded: BTreeSet<&str> = made::FAULTS
        .iter()
        .flat_map(|fault| fault.ids)
        .copied()
        .chain(altered::FAULTS.iter().map(|(id, _)| *id))
        .collect();
    let checks: BTreeSet<&str> = CHECKS.iter().map(|check| check.id).collect();
    assert_eq!(checks.len(), CHECKS.len(), "an id is there twice");
    assert!(checks.len() >= 60);
    assert_eq!(checks.difference(&seeded).collect::<Vec<_>>(), Vec::<&&str>::new(), "without a fault");
    assert_eq!(seeded.difference(&checks).collect::<Vec<_>>(), Vec::<&&str>::new(), "without a check");
}

/// Measured facts and reports that a rule rests on are in the repository.
#[test]
fn sources_that_are_cited_by_number_can_be_read() {
    let page = |name: &str| {
        let path = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("contributing").join(name);
        std::fs::read_to_string(path).unwrap()
    };
    let (measured, reports) = (page("measured.md"), page("reports.md"));
    let mut seen = 0;
    for check in CHECKS {
        assert!(!check.source.is_empty(), "{}", check.id);
        for word in check.source.split([',', ' ']).filter(|word| word.len() == 4) {
            let is_known = match word.split_at(1) {
                ("M", number) if number.parse::<u32>().is_ok() => measured.contains(&format!("- **{word}**")),
                ("C", number) if number.parse::<u32>().is_ok() => reports.contains(&format!("| {word} |")),
                _ => continue,
            };
            seen += 1;
            assert!(is_known, "{}: {word}", check.id);
        }
    }
    assert!(seen > 40, "only {seen} were seen");
}
