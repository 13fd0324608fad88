//! Finds the numbered steps in a suggested fix, so that `status` and the console can show them as a list. Pure.

/// A text with numbered steps.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Recipe<'a> {
    pub(super) before: &'a str,
    pub(super) steps: Vec<&'a str>,
    pub(super) after: Option<&'a str>,
}

/// Finds the steps in a text such as "Do this: 1. First. 2. Second. A remark." The last step is one sentence.
pub(super) fn recipe(text: &str) -> Option<Recipe<'_>> {
    let (before, mut rest) = split_prose(text, ": 1. ")?;
    let mut steps = Vec::new();
    while let Some((step, later)) = split_prose(rest, &format!(". {}. ", steps.len() + 2)) {
        steps.push(step);
        rest = later;
    }

    let (last, after) = split_prose(rest, ". ").unzip();
    steps.push(last.unwrap_or(rest));
    Some(Recipe { before, steps, after })
}

/// Splits at the first separator outside backticks. The first part keeps the separator's punctuation mark.
fn split_prose<'a>(text: &'a str, separator: &str) -> Option<(&'a str, &'a str)> {
    let is_prose = |at: usize| text[..at].matches('`').count().is_multiple_of(2);
    let (at, _) = text.match_indices(separator).find(|(at, _)| is_prose(*at))?;
    Some((&text[..=at], &text[at + separator.len()..]))
}
