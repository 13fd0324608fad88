//! Compares this parser with Microsoft's on scripts that have an extra, missing or misplaced word.
//!
//! The scripts come from `accepted.txt` and the documented programs, mutated by a generator with a fixed seed.
//! `TSQL_CHECK` names Microsoft's parser, as for the snippets. Statements that are recognised only by their first words
//! are rejected whatever follows, so for them the parsers can differ only where Microsoft's accepts the text.
//!
//! Known differences, and why they remain:
//! - Options of databases, tables and sequences that have no effect here are skipped, whatever their values.
//! - Permissions are parsed as plain words, because SQL Server has hundreds of them. An extra word is only found when
//!   the permission is looked up.
//! - A word at the start of a batch names a procedure, including some words that Microsoft's parser reserves.
//! - Missing GOTO targets and duplicate labels are rejected here immediately, as SQL Server does when it compiles;
//!   Microsoft's parser leaves that to the server. The same applies to names that begin with a dot, and to lists
//!   without a column.

use std::collections::BTreeSet;

use super::snippets::{accepts, ask};
use crate::tsql::lexer::tokenize;
use crate::tsql::parser::{ParseOptions, parse_batch};

use fastrand::Rng;

const ACCEPTED: &str = include_str!("accepted.txt");
const DOCUMENTED: &str = include_str!("../../../interpreter/tests/documented.txt");

/// The number of texts to compare.
const TEXTS: usize = 2000;
/// The maximum percentage of texts on which the parsers may disagree.
const MOST_PERCENT: usize = 2;

#[test]
fn broken_scripts_are_judged_as_microsofts_parser_does() {
    let Some(program) = std::env::var_os("TSQL_CHECK") else {
        std::io::Write::write_all(
            &mut std::io::stderr(),
            b"skipped: TSQL_CHECK does not name Microsoft's parser\n",
        )
        .unwrap();
        return;
    };
    let texts = mutated();
    let lines: Vec<&str> = texts.iter().map(String::as_str).collect();
    let answers = ask(&program, &lines);
    assert_eq!(answers.len(), lines.len());
    let differing: Vec<(&str, bool)> = lines
        .iter()
        .zip(&answers)
        .map(|(text, answer)| (*text, accepts(answer)))
        .filter(|(text, accepted)| differs(text, *accepted))
        .collect();
    let report: Vec<String> = differing
        .iter()
        .map(|(text, accepted)| format!("{} {text}", if *accepted { "accepts" } else { "refuses" }))
        .collect();
    eprintln!("{} of {TEXTS} differ; Microsoft's parser\n{}", differing.len(), report.join("\n"));
    assert!(differing.len() * 100 <= TEXTS * MOST_PERCENT);
}

/// Whether the emulator would run a text that Microsoft's parser rejects, or the other way round.
fn differs(text: &str, accepted: bool) -> bool {
    match parse_batch(text, ParseOptions::default()) {
        Err(_) => accepted,
        Ok(batch) => !accepted && !format!("{batch:?}").contains("Unsupported {"),
    }
}

/// Broken scripts, each of them once.
fn mutated() -> Vec<String> {
    let programs = DOCUMENTED.split("\n### ").skip(1).filter_map(|program| program.split_once("\n---"));
    let batches =
        programs.flat_map(|(program, _)| program.split_once('\n').map(|it| it.1).unwrap_or("").split("\nGO"));
    let one_line = |batch: &str| {
        let lines = batch.lines().filter(|line| !line.starts_with("--"));
        lines.collect::<Vec<_>>().join(" ").trim().to_owned()
    };
    let mut scripts: Vec<String> = ACCEPTED.lines().map(str::to_owned).collect();
    scripts.extend(batches.map(one_line).filter(|script| !script.is_empty()));
    let words: Vec<String> = scripts.iter().flat_map(|script| words_of(script)).collect();
    let mut numbers = Rng::with_seed(20_261_222);
    let mut texts = BTreeSet::new();
    while texts.len() < TEXTS {
        let script = &scripts[numbers.usize(..scripts.len())];
        let mut own = words_of(script);
        if own.len() < 2 {
            continue;
        }
        let at = numbers.usize(..own.len());
        let next = (at + 1) % own.len();
        match numbers.usize(..4) {
            0 => drop(own.remove(at)),
            1 => own.insert(at, own[at].clone()),
            2 => own.swap(at, next),
            _ => own[at] = words[numbers.usize(..words.len())].clone(),
        }
        texts.insert(own.join(" "));
    }
    texts.into_iter().collect()
}

fn words_of(script: &str) -> Vec<String> {
    let tokens = tokenize(script, true).list;
    let mut words: Vec<String> = Vec::new();
    let mut last = 0;
    for token in &tokens {
        let word = &script[token.start as usize..token.end as usize];
        match words.last_mut() {
            // A label is one word.
            Some(label) if word == ":" && last == token.start => label.push(':'),
            _ if word.is_empty() => {}
            _ => words.push(word.to_owned()),
        }
        last = token.end;
    }
    words
}
