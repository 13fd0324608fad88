//! Takes applications out of the text of a configuration. Comment lines and all other sections keep their bytes. Pure.

use std::ops::Range;

use toml::de::DeTable;
use toml_parser::Source;
use toml_parser::lexer::{Token, TokenKind};

use crate::activator::text::file;

const APP: &str = "app";

/// The text without the applications at these positions. `None` if anything else would change its meaning.
pub(super) fn without_applications(text: &str, positions: &[usize]) -> Option<String> {
    // Its offsets are those of `text`.
    let parsed = file::with_line_feeds(text.to_owned());
    let tokens: Vec<Token> = Source::new(&parsed).lex().collect();
    let mut cuts = sections(&parsed, &tokens, positions);
    if cuts.is_empty() {
        cuts = inline_tables(&parsed, &tokens, positions)?;
    }

    let mut rest = String::new();
    let mut from = 0;
    for cut in cuts {
        rest.push_str(text.get(from..cut.start)?);
        from = cut.end;
    }
    rest.push_str(text.get(from..)?);

    let found = meaning(&file::with_line_feeds(rest.clone()), &[])?;
    (found == meaning(&parsed, positions)?).then_some(rest)
}

/// The other settings of a configuration, and its applications except those at these positions.
fn meaning(text: &str, positions: &[usize]) -> Option<(toml::Table, Vec<toml::Value>)> {
    let mut document: toml::Table = text.parse().ok()?;
    let all = document.remove(APP).and_then(|it| it.as_array().cloned()).unwrap_or_default();
    let others = all.into_iter().enumerate().filter(|(at, _)| !positions.contains(at));
    Some((document, others.map(|(_, app)| app).collect()))
}

/// The headers and keys of `[[app]]` sections and their subtables, each with the blank lines before it.
fn sections(text: &str, tokens: &[Token], positions: &[usize]) -> Vec<Range<usize>> {
    let mut cuts = Vec::new();
    let mut applications: usize = 0;
    let mut is_removed = false;
    let mut blank_from = None;

    for line in logical_lines(text, tokens) {
        let content = text[line.clone()].trim();
        if content.is_empty() {
            blank_from.get_or_insert(line.start);
            continue;
        }

        if content.starts_with('[') {
            let header = content.parse::<toml::Table>().unwrap_or_default();
            applications += usize::from(header.get(APP).is_some_and(toml::Value::is_array));
            // A subtable belongs to the last application, even if other sections lie in between.
            let last = applications.checked_sub(1).filter(|_| header.contains_key(APP));
            is_removed = last.is_some_and(|last| positions.contains(&last));
        }
        let start = blank_from.take().unwrap_or(line.start);
        if is_removed && !content.starts_with('#') {
            cuts.push(start..line.end);
        }
    }
    cuts
}

/// Each line with its end. A string, an array or an inline table can span several lines of the file.
fn logical_lines(text: &str, tokens: &[Token]) -> Vec<Range<usize>> {
    let mut lines = Vec::new();
    let mut start = 0;
    let mut depth = 0_i32;
    for token in tokens {
        match token.kind() {
            TokenKind::LeftSquareBracket | TokenKind::LeftCurlyBracket => depth += 1,
            TokenKind::RightSquareBracket | TokenKind::RightCurlyBracket => depth -= 1,
            TokenKind::Newline if depth == 0 => {
                lines.push(start..token.span().end());
                start = token.span().end();
            }
            _ => {}
        }
    }
    lines.push(start..text.len());
    lines
}

/// The elements of `app = [{ .. }, { .. }]`, and the comma after each.
fn inline_tables(text: &str, tokens: &[Token], positions: &[usize]) -> Option<Vec<Range<usize>>> {
    let document = DeTable::parse(text).ok()?;
    let elements = document.get_ref().get(APP)?.get_ref().as_array()?;
    let is_filler = |token: &&Token| {
        matches!(token.kind(), TokenKind::Whitespace | TokenKind::Comment | TokenKind::Newline)
    };

    let mut cuts = Vec::new();
    for (_, element) in elements.iter().enumerate().filter(|(at, _)| positions.contains(at)) {
        let span = element.span();
        let next =
            tokens.iter().filter(|token| token.span().start() >= span.end).find(|token| !is_filler(token));
        let comma = next.filter(|token| token.kind() == TokenKind::Comma).map(Token::span);
        cuts.push(span);
        cuts.extend(comma.map(|comma| comma.start()..comma.end()));
    }
    Some(cuts)
}
