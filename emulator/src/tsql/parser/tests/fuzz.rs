//! Fuzzes the parser with mutated statements: every input must either parse or return an error.

use rand::RngExt;
use rand::rngs::StdRng;

use crate::tsql::{ParseOptions, parse_batch};

/// Fragments that open a construct or appear in unexpected places.
const PIECES: [&str; 24] = [
    "(",
    ")",
    "'",
    "\"",
    "[",
    "]",
    "/*",
    "*/",
    "--",
    ";",
    ",",
    ".",
    "@",
    "@@",
    "N'",
    "0x",
    "1e",
    "$",
    "\0",
    "ü😀",
    "BEGIN ",
    " END",
    " CASE WHEN ",
    " SELECT ",
];

#[test]
fn random_input_parses_or_fails() {
    let texts: Vec<&str> = [include_str!("accepted.txt"), include_str!("rejected.txt")]
        .into_iter()
        .flat_map(str::lines)
        .collect();
    crate::testing::random_input("parser", |random| {
        let text = changed(&texts, random);
        let _ = parse_batch(&text, ParseOptions { quoted_identifier: random.random_bool(0.9) });
    });
}

/// One or two statements with some of their words lost, doubled, exchanged or wrapped.
fn changed(texts: &[&str], random: &mut StdRng) -> String {
    let line = |random: &mut StdRng| texts[random.random_range(0..texts.len())];
    let mut words: Vec<&str> = line(random).split_inclusive([' ', '(', ')', ',', '=']).collect();
    if random.random_bool(0.3) {
        words.extend(line(random).split_inclusive([' ', '(', ')', ',', '=']));
    }
    for _ in 0..random.random_range(0..5) {
        let at = random.random_range(0..=words.len());
        match random.random_range(0..6) {
            0 if at < words.len() => drop(words.remove(at)),
            1 if at < words.len() => words.insert(at, words[at]),
            2 if at < words.len() => {
                let other = random.random_range(0..words.len());
                words.swap(at, other);
            }
            3 => words.insert(at, line(random)),
            4 => {
                let piece = PIECES[random.random_range(0..PIECES.len())];
                let many = if random.random_bool(0.02) { random.random_range(1..20_000) } else { 1 };
                words.splice(at..at, std::iter::repeat_n(piece, many));
            }
            _ => words.insert(at, PIECES[random.random_range(0..PIECES.len())]),
        }
    }
    let mut text = words.concat();
    if random.random_bool(0.1) {
        let cut = text
            .char_indices()
            .map(|(at, _)| at)
            .nth(random.random_range(0..=text.chars().count()))
            .unwrap_or(text.len());
        text.truncate(cut);
    }
    text
}
