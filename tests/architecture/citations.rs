//! Checks that everything cited in comments and test names exists in the repository: sections, scenarios and open
//! questions of `contributing/service-broker.md`, facts of `contributing/measured.md`, reports of
//! `contributing/reports.md`, promises of `contributing/promises.md`, and the complaints of
//! `contributing/complaints.md`.

use std::collections::BTreeSet;
use std::fs;

use super::{relative, root, rust_files};

/// Each kind of citation: its prefix, its number of digits, and the page that has a row or line for each number.
const NUMBERED: &[(&str, std::ops::RangeInclusive<usize>, &str)] = &[
    ("U-", 2..=2, "contributing/service-broker.md"),
    ("V-", 2..=2, "contributing/service-broker.md"),
    ("M", 3..=3, "contributing/measured.md"),
    ("C", 3..=3, "contributing/reports.md"),
    ("L", 1..=2, "contributing/promises.md"),
    ("P", 1..=2, "contributing/promises.md"),
    ("D", 1..=2, "contributing/promises.md"),
];

#[test]
fn everything_that_is_cited_is_in_the_repository() {
    let (mut seen, mut missing) = (0, BTreeSet::new());
    let pages: Vec<String> = NUMBERED.iter().map(|(_, _, page)| read(page)).collect();
    let sections = sections(&read("contributing/service-broker.md"));
    let places = ["src", "emulator/src", "tests", "samples", "benches", "tools"];
    // The files in `tests/released` are kept as they were written for the release.
    let files = places.iter().flat_map(|place| rust_files(&root().join(place)));
    for path in files.filter(|path| !relative(path).starts_with("tests/released")) {
        let text = fs::read_to_string(&path).unwrap();
        for (at, line) in text.lines().enumerate() {
            let place = || format!("{}:{}", relative(&path), at + 1);
            for word in cited_numbers(line) {
                let known =
                    NUMBERED.iter().zip(&pages).any(|(kind, page)| is_of(kind, &word) && has(page, &word));
                seen += 1;
                if !known {
                    missing.insert(format!("{}: {word}", place()));
                }
            }
            for section in cited_sections(line) {
                seen += 1;
                if !sections.contains(section) {
                    missing.insert(format!("{}: specification {section}", place()));
                }
            }
        }
    }
    assert!(seen > 300, "only {seen} citations were found");
    assert!(missing.is_empty(), "{}", missing.into_iter().collect::<Vec<_>>().join("\n"));
}

fn read(page: &str) -> String {
    fs::read_to_string(root().join(page)).unwrap()
}

/// The numbers in a comment, and those that names of tests begin with (`c001_`, `v01_`, `m001_`).
fn cited_numbers(line: &str) -> Vec<String> {
    if let Some((_, name)) = line.split_once("fn ") {
        let number = name.split('_').next().unwrap_or_default().to_uppercase();
        let number = number.strip_prefix('V').map_or(number.clone(), |digits| format!("V-{digits}"));
        return Some(number)
            .filter(|number| is_number(number) && !number.starts_with(['L', 'P', 'D']))
            .into_iter()
            .collect();
    }
    let Some((_, comment)) = line.split_once("//") else { return Vec::new() };
    let words = comment.split(|c: char| !(c.is_ascii_alphanumeric() || "-@_'`%".contains(c)));
    words.filter(|word| is_number(word)).map(str::to_owned).collect()
}

fn is_number(word: &str) -> bool {
    NUMBERED.iter().any(|kind| is_of(kind, word))
}

fn is_of((letter, length, _): &(&str, std::ops::RangeInclusive<usize>, &str), word: &str) -> bool {
    let digits = word.strip_prefix(letter);
    digits.is_some_and(|digits| {
        length.contains(&digits.len()) && digits.bytes().all(|byte| byte.is_ascii_digit())
    })
}

/// Whether a page has a row or a paragraph that begins with the number.
fn has(page: &str, number: &str) -> bool {
    let (row, fact) = (format!("| {number} |"), format!("- **{number}**"));
    page.lines().any(|line| line.starts_with(&row) || line.starts_with(&fact))
}

/// The section numbers that follow `spec`, `specification` and `specification section`.
fn cited_sections(line: &str) -> impl Iterator<Item = &str> {
    let Some((_, comment)) = line.split_once("//") else { return Vec::new().into_iter() };
    let words: Vec<&str> = comment.split(|c: char| c.is_whitespace() || "(),;:".contains(c)).collect();
    let section = |at: usize| {
        let cites = at > 0 && ["spec", "specification", "section"].contains(&words[at - 1]);
        let number = words[at].trim_end_matches('.');
        (cites && number.starts_with(|c: char| c.is_ascii_digit())).then_some(number)
    };
    (0..words.len()).filter_map(section).collect::<Vec<_>>().into_iter()
}

/// The numbers of a page's headings.
fn sections(page: &str) -> BTreeSet<String> {
    let headings = page.lines().filter(|line| line.starts_with('#'));
    let number = |line: &str| {
        line.trim_start_matches('#').split_whitespace().next().map(|it| it.trim_end_matches('.').to_owned())
    };
    headings.filter_map(number).collect()
}
