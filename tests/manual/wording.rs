//! Pages and comments keep to the usual terms. Pages for users leave case numbers and test names to the evidence pages.

use std::collections::BTreeSet;

use super::assert_none;
use super::page::{Page, files_below, pages, read};

/// Phrases to avoid outside code font, and what to write instead. Words that also have an ordinary meaning, such as
/// "tell" and "right", cannot be checked here.
const GLOSSARY: &[(&[&str], &str)] = &[
    (&["cure", "cures", "cured", "mend", "mends", "mended", "mending"], "fix"),
    (&["switched off", "switches off", "goes off"], "disabled"),
    (&["put off", "puts off"], "defer"),
    (&["park", "parks", "parked", "parking", "put aside", "for good"], "dead-letter"),
    (&["give up", "gives up", "given up", "giving up"], "dead-letter, stop restarting, close"),
    (&["give back", "gives back", "given back"], "return to the queue"),
    (&["growing pauses"], "exponential backoff"),
    (&["pass over", "passes over", "passed over"], "ignore"),
    (&["faulty"], "invalid"),
    (&["refuse", "refuses", "refused", "refusing"], "reject, deny"),
    (&["rights"], "permissions"),
    (&["is fed", "are fed"], "feed-mode handler"),
    (&["embedded broker"], "emulator"),
    (&["take up", "takes up", "taken up"], "reload, adopt, resume"),
    (&["in hand"], "in flight"),
    (&["ledger"], "counting attempts before the handler runs"),
    (&["told"], "reported, logged, notified"),
    (&["somebody", "whoever"], "name the actor"),
    (&["a look"], "a poll, a check"),
    (&["in vain"], "without success"),
];

/// Accepted uses of those words.
const ALLOWED: [&str; 2] = ["emulator embedded broker", "connection refused"];

fn user_pages() -> impl Iterator<Item = Page> {
    pages().into_iter().filter(|page| !page.path.starts_with("contributing/"))
}

fn words(text: &str) -> Vec<&str> {
    text.split(|c: char| !c.is_alphanumeric() && !"-_…".contains(c)).filter(|word| !word.is_empty()).collect()
}

/// The phrases of the glossary in a paragraph, each with its replacement.
fn glossary_phrases(paragraph: &str) -> Vec<(&'static str, &'static str)> {
    let text = format!(" {} ", words(&paragraph.to_lowercase()).join(" "));
    let text = ALLOWED.iter().fold(text, |text, allowed| text.replace(allowed, "…"));
    let all = GLOSSARY.iter().flat_map(|(phrases, instead)| phrases.iter().map(|phrase| (*phrase, *instead)));
    all.filter(|(phrase, _)| text.contains(&format!(" {phrase} "))).collect()
}

/// Each run of comment lines in Rust source, without its code, and the number of its first line.
fn comments(source: &str) -> Vec<(usize, String)> {
    let mut comments: Vec<(usize, String)> = Vec::new();
    let (mut in_comment, mut in_block) = (false, false);
    for (index, line) in source.lines().enumerate() {
        let Some(text) = line.trim_start().strip_prefix("//") else {
            (in_comment, in_block) = (false, false);
            continue;
        };
        if !std::mem::replace(&mut in_comment, true) {
            comments.push((index + 1, String::new()));
        }
        let text = text.trim_start_matches(['/', '!']);
        if text.trim_start().starts_with("```") {
            in_block = !in_block;
        } else if !in_block {
            comments.last_mut().unwrap().1.push_str(text);
        }
    }
    let without_spans = |text: &str| text.split('`').step_by(2).collect::<Vec<_>>().join("…");
    comments.into_iter().map(|(line, text)| (line, without_spans(&text))).collect()
}

/// The numbers of reports (C001), measurements (M001), scenarios (V-01), open questions (U-01) and complaints (Pain 1).
fn case_numbers(text: &str) -> Vec<String> {
    let words = words(text);
    let numbered = |word: &str, prefix: &str, length: usize| {
        word.strip_prefix(prefix)
            .is_some_and(|digits| digits.len() == length && digits.parse::<u32>().is_ok())
    };
    let kinds = [("C", 3), ("M", 3), ("U-", 2), ("V-", 2)];
    let cases =
        words.iter().filter(|word| kinds.iter().any(|(prefix, length)| numbered(word, prefix, *length)));
    let complaints = words.windows(2).filter(|pair| pair[0] == "Pain" && pair[1].parse::<u32>().is_ok());
    cases.map(|word| (*word).to_owned()).chain(complaints.map(|pair| pair.join(" "))).collect()
}

#[test]
fn the_checks_find_whole_words_only() {
    assert_eq!(
        glossary_phrases("It is Put off, securely, on the emulator (embedded broker)."),
        [("put off", "defer")]
    );
    assert_eq!(case_numbers("See C110, U-05 and Pain 3, not C1100 or AM100."), ["C110", "U-05", "Pain 3"]);
}

#[test]
fn pages_use_the_terms_of_the_glossary() {
    let mut problems = Vec::new();
    for page in pages() {
        for paragraph in page.prose.lines() {
            for (phrase, instead) in glossary_phrases(paragraph) {
                problems.push(format!("{}: replace \"{phrase}\" ({instead}) in: {paragraph}", page.path));
            }
        }
    }
    assert_none(&problems);
}

#[test]
fn comments_are_read_across_lines_and_without_their_code() {
    let source = "let cure = 1;\n/// Put\n/// off `cure`\n/// ```\n/// cure();\n/// ```\nfn f() {}\n// Next";
    assert_eq!(comments(source), [(2, " Put off …".to_owned()), (8, " Next".to_owned())]);
}

#[test]
fn comments_use_the_terms_of_the_glossary() {
    let paths: Vec<String> = files_below("src").into_iter().filter(|it| it.ends_with(".rs")).collect();
    assert!(paths.len() > 100, "found only {} files", paths.len());
    let mut problems = Vec::new();
    for path in paths {
        for (line, comment) in comments(&read(&path)) {
            for (phrase, instead) in glossary_phrases(&comment) {
                problems.push(format!("{path}:{line}: replace \"{phrase}\" ({instead})"));
            }
        }
    }
    assert_none(&problems);
}

#[test]
fn pages_have_no_case_numbers() {
    let mut problems = Vec::new();
    for page in user_pages() {
        let cases = case_numbers(&page.prose).into_iter();
        problems.extend(cases.map(|case| format!("{}: state the fact instead of {case}", page.path)));
    }
    assert_none(&problems);
}

#[test]
fn pages_have_no_test_names() {
    let tests = test_names();
    assert!(tests.len() > 1_000, "found only {} tests", tests.len());
    let mut problems = Vec::new();
    for page in user_pages() {
        // A command that runs a test, for example to repeat a measurement, may name it.
        let spans = page.code_spans.iter().filter(|code| !code.contains("cargo "));
        let named = spans.flat_map(|code| words(code)).filter(|word| tests.contains(*word));
        problems.extend(named.map(|name| format!("{}: {name} is the name of a test", page.path)));
    }
    assert_none(&problems);
}

/// The names of all tests that are too long to be mistaken for a key or a method.
fn test_names() -> BTreeSet<String> {
    let files =
        ["src", "tests", "emulator"].into_iter().flat_map(files_below).filter(|path| path.ends_with(".rs"));
    let mut names = BTreeSet::new();
    for source in files.map(|path| read(&path)) {
        let tests = source.split("#[test]").skip(1).chain(source.split("#[tokio::test").skip(1));
        let found = tests.filter_map(|rest| rest.split_once("fn ")?.1.split('(').next());
        names.extend(found.filter(|name| name.matches('_').count() >= 3).map(str::to_owned));
    }
    names
}
