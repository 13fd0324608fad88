//! Splits a connection string into keywords and values. Implements the quoting rules of ADO.NET, which OLE DB shares,
//! and of ODBC, which JDBC shares.

use std::fmt;

use super::keyword_table;
use super::secrets::mentions_secret;
use crate::client::error::{Error, Result};

/// One keyword with its value, both unescaped: quotes are removed, and doubled characters are made single.
#[derive(PartialEq, Eq)]
pub(super) struct Pair {
    pub(super) keyword: String,
    pub(super) value: String,
    /// Its position in the string, from 1.
    pub(super) position: usize,
    /// Whether the keyword may be part of a password, for example of one with a semicolon and no quotes.
    pub(super) may_be_secret: bool,
}

impl Pair {
    /// A setting that the library has derived, such as the `Server` of a URL.
    pub(super) fn derived(keyword: &str, value: String) -> Self {
        Self { keyword: keyword.to_owned(), value, position: 0, may_be_secret: false }
    }
}

/// Without the value, which may be a password.
impl fmt::Debug for Pair {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Pair").field("keyword", &name(&self.keyword, self.position)).finish_non_exhaustive()
    }
}

/// How a message names a setting: by its keyword if that is a known one, and otherwise by its position.
fn name(keyword: &str, position: usize) -> String {
    match keyword_table::lookup(keyword) {
        Some(_) => format!("'{keyword}'"),
        None => format!("setting {position}"),
    }
}

/// Splits the text at semicolons outside quotes.
///
/// A value may be in single or double quotes, where the same quote doubled means one quote; `==` in a keyword means an
/// equals sign; blanks around keyword and value are ignored. Errors quote only known keywords, and nothing else from
/// the text.
///
/// A string that names an ODBC driver follows the rules of ODBC: a value may be in braces, where `}}` means one brace,
/// and quotes are ordinary characters.
pub(super) fn split(text: &str) -> Result<Vec<Pair>> {
    split_with(text, Quoting::of(text))
}

/// Splits the text by the given rules.
pub(super) fn split_with(text: &str, quoting: Quoting) -> Result<Vec<Pair>> {
    let mut pairs: Vec<Pair> = Vec::new();
    let mut may_be_secret = false;
    let mut rest = text.trim_start_matches(is_filler);
    while !rest.is_empty() {
        let position = pairs.len() + 1;
        let (keyword, after) = take_keyword(rest, quoting).ok_or_else(|| no_equals(rest, pairs.last()))?;
        let (value, after) = take_value(after, quoting).map_err(|problem| {
            let name = name(&keyword, position);
            Error::config(match problem {
                BadQuotes::Unclosed => format!("connection string: the closing quote of {name} is missing"),
                BadQuotes::TextAfter => {
                    format!("connection string: the value of {name} continues after its closing quote")
                }
            })
        })?;
        may_be_secret |= mentions_secret(&keyword);
        let next_may_be_secret = may_be_secret || mentions_secret(&value) || value.contains("://");
        pairs.push(Pair { keyword, value, position, may_be_secret });
        may_be_secret = next_may_be_secret;
        rest = after.trim_start_matches(is_filler);
    }
    Ok(pairs)
}

/// The characters that enclose a value with a semicolon in it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Quoting {
    Quotes,
    Braces,
}

impl Quoting {
    /// Detects the quoting rules: braces if the string names an ODBC driver, and otherwise quotes.
    pub(super) fn of(text: &str) -> Self {
        let mut settings = text.split(';').filter_map(|part| part.split_once('='));
        match settings.any(|(keyword, _)| keyword.trim().eq_ignore_ascii_case("driver")) {
            true => Self::Braces,
            false => Self::Quotes,
        }
    }

    /// The value, quoted if it needs to be.
    pub(super) fn write(self, value: &str) -> String {
        let is_plain =
            !value.is_empty() && !value.contains([';', '=', '"', '\'', '{', '}']) && value.trim() == value;
        match self {
            _ if is_plain => value.to_owned(),
            Self::Braces => format!("{{{}}}", value.replace('}', "}}")),
            Self::Quotes if value.contains('"') && !value.contains('\'') => format!("'{value}'"),
            Self::Quotes => format!("\"{}\"", value.replace('"', "\"\"")),
        }
    }
}

fn is_filler(character: char) -> bool {
    character == ';' || character.is_whitespace()
}

/// The keyword and the text after its `=`.
fn take_keyword(text: &str, quoting: Quoting) -> Option<(String, &str)> {
    let mut keyword = String::new();
    let mut characters = text.char_indices().peekable();
    while let Some((at, character)) = characters.next() {
        match character {
            '=' if quoting == Quoting::Quotes && characters.next_if(|(_, next)| *next == '=').is_some() => {
                keyword.push('=');
            }
            '=' => return Some((keyword.trim_end().to_owned(), &text[at + 1..])),
            ';' => break,
            other => keyword.push(other),
        }
    }
    None
}

/// The error for a setting without `=`, which is the start of `text`.
fn no_equals(text: &str, before: Option<&Pair>) -> Error {
    let first = text.split(';').next().unwrap_or_default().trim_end();
    Error::config(match before {
        Some(before) => format!(
            "connection string: '=' is missing in what follows the value of {} ({QUOTE_IT})",
            name(&before.keyword, before.position)
        ),
        None => format!("connection string: '=' is missing after {}; write {EXAMPLE}", name(first, 1)),
    })
}

/// The advice for a value that may have been cut at a semicolon.
pub(super) const QUOTE_IT: &str = "a value that contains ';' must be quoted: in braces for ODBC and JDBC";
/// The form of a connection string.
pub(super) const EXAMPLE: &str = "Server=HOST,PORT;Database=NAME;User ID=LOGIN;Password=...";

enum BadQuotes {
    Unclosed,
    TextAfter,
}

fn take_value(text: &str, quoting: Quoting) -> Result<(String, &str), BadQuotes> {
    let text = text.trim_start();
    match (text.chars().next(), quoting) {
        (Some(quote @ ('\'' | '"')), Quoting::Quotes) => take_quoted(quote, &text[1..]),
        (Some('{'), Quoting::Braces) => take_quoted('}', &text[1..]),
        _ => {
            let end = text.find(';').unwrap_or(text.len());
            Ok((text[..end].trim_end().to_owned(), &text[end..]))
        }
    }
}

fn take_quoted(quote: char, text: &str) -> Result<(String, &str), BadQuotes> {
    let mut value = String::new();
    let mut characters = text.char_indices().peekable();
    while let Some((at, character)) = characters.next() {
        if character != quote {
            value.push(character);
        } else if characters.next_if(|(_, next)| *next == quote).is_some() {
            value.push(quote);
        } else {
            let after = text[at + 1..].trim_start();
            let is_end = after.is_empty() || after.starts_with(';');
            return if is_end { Ok((value, after)) } else { Err(BadQuotes::TextAfter) };
        }
    }
    Err(BadQuotes::Unclosed)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pairs(text: &str) -> Vec<(String, String)> {
        split(text).unwrap().into_iter().map(|pair| (pair.keyword, pair.value)).collect()
    }

    #[test]
    fn values_are_read_by_the_ado_net_rules() {
        let table = [
            ("a=1", vec![("a", "1")]),
            (" a b = 1 ; ;; c=2;", vec![("a b", "1"), ("c", "2")]),
            ("a='x;y';b=2", vec![("a", "x;y"), ("b", "2")]),
            ("a=\"x'y\"", vec![("a", "x'y")]),
            ("a='it''s'", vec![("a", "it's")]),
            ("a=\"say \"\"so\"\"\" ; b=", vec![("a", "say \"so\""), ("b", "")]),
            ("a=x=y", vec![("a", "x=y")]),
            ("a==b=1", vec![("a=b", "1")]),
            ("a=x'y\"z", vec![("a", "x'y\"z")]),
            ("a={x}", vec![("a", "{x}")]),
            ("a=' x '", vec![("a", " x ")]),
        ];
        for (text, expected) in table {
            let expected: Vec<_> = expected.into_iter().map(|(k, v)| (k.to_owned(), v.to_owned())).collect();
            assert_eq!(pairs(text), expected, "{text}");
        }
    }

    #[test]
    fn values_of_a_string_for_an_odbc_driver_are_read_by_the_rules_of_odbc() {
        let expected = [("Driver", "ODBC Driver 18 for SQL Server"), ("PWD", "a;b}c"), ("UID", "'u'")];
        let read = pairs("Driver={ODBC Driver 18 for SQL Server};PWD={a;b}}c};UID='u'");
        assert_eq!(read, expected.map(|(keyword, value)| (keyword.to_owned(), value.to_owned())));
    }

    #[test]
    fn a_value_is_not_printed_for_debugging() {
        let printed = format!("{:?}", split("password=abc").unwrap());
        assert!(printed.contains("password") && !printed.contains("abc"), "{printed}");
    }

    #[test]
    fn errors_name_the_keyword_and_not_the_value() {
        for (text, reason) in [
            ("server", "'=' is missing after 'server'"),
            ("password='abc", "the closing quote of 'password' is missing"),
            ("password='abc'def", "the value of 'password' continues"),
            ("server=x;password=ab;abc123", "'=' is missing in what follows the value of 'password'"),
        ] {
            let error = split(text).unwrap_err().to_string();
            assert!(error.contains(reason) && !error.contains("abc"), "{error}");
        }
    }
}
