//! Compares the emulator's answers to the questions of `ssbroker verify` with saved answers.
//!
//! `answers/` holds one file of `ssbroker verify --save` for each server. So far that is only `embedded.tsv`, the
//! emulator's own recording, so this test detects regressions and says nothing about SQL Server.

use std::collections::BTreeMap;
use std::path::Path;

use crate::cli::verify::Verification;
use crate::support::Embedded;

/// The answers of a file by their questions, without those that were not asked.
fn answers(path: &Path) -> BTreeMap<String, String> {
    let text = std::fs::read_to_string(path).unwrap();
    let lines =
        text.trim_start_matches('\u{feff}').lines().filter(|line| !line.starts_with('#') && !line.is_empty());
    let pairs =
        lines.map(|line| line.split_once('\t').unwrap_or_else(|| panic!("{}: {line}", path.display())));
    pairs
        .filter(|(_, answer)| *answer != "not asked")
        .map(|(key, answer)| (key.into(), answer.into()))
        .collect()
}

#[tokio::test]
#[ignore = "slow"]
async fn the_emulators_answers_match_the_saved_answers() {
    let server = Embedded::start().await;
    server.emulator.faults().set_time_zone(540);
    let saved = tempfile::NamedTempFile::new().unwrap();
    Verification::run(&server, &["--only", "answers", "--save", saved.path().to_str().unwrap()])
        .await
        .assert_passed();
    let found = answers(saved.path());

    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/conformance/answers");
    assert_eq!(found, answers(&folder.join("embedded.tsv")));
    for path in std::fs::read_dir(folder).unwrap().map(|file| file.unwrap().path()) {
        for (question, answer) in answers(&path) {
            assert_eq!(found.get(&question).unwrap_or(&answer), &answer, "{}: {question}", path.display());
        }
    }
}
