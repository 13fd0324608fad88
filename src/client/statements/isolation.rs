//! Isolation levels, and recognising a user's statement that only chooses one.
//!
//! `sp_executesql` restores the level when it ends, so such a statement would have no effect if it were sent as it is.

/// A transaction isolation level.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum IsolationLevel {
    ReadUncommitted,
    #[default]
    ReadCommitted,
    RepeatableRead,
    Serializable,
    Snapshot,
}

impl IsolationLevel {
    /// The batch that gives a session this level.
    pub(crate) fn statement(self) -> &'static str {
        match self {
            Self::ReadUncommitted => "SET TRANSACTION ISOLATION LEVEL READ UNCOMMITTED;",
            Self::ReadCommitted => "SET TRANSACTION ISOLATION LEVEL READ COMMITTED;",
            Self::RepeatableRead => "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ;",
            Self::Serializable => "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE;",
            Self::Snapshot => "SET TRANSACTION ISOLATION LEVEL SNAPSHOT;",
        }
    }

    fn named(words: &[&str]) -> Option<Self> {
        match words {
            ["READ", "UNCOMMITTED"] => Some(Self::ReadUncommitted),
            ["READ", "COMMITTED"] => Some(Self::ReadCommitted),
            ["REPEATABLE", "READ"] => Some(Self::RepeatableRead),
            ["SERIALIZABLE"] => Some(Self::Serializable),
            ["SNAPSHOT"] => Some(Self::Snapshot),
            _ => None,
        }
    }
}

/// The level that a text sets, if the text has nothing but comments and SET options that end with it anyway.
pub(crate) fn requested_by(sql: &str) -> Option<IsolationLevel> {
    if !skip_separators(sql).get(..3)?.eq_ignore_ascii_case("SET") {
        return None;
    }
    let sql = sql.to_ascii_uppercase();
    let words = plain_words(&sql)?;
    let mut level = None;
    for option in words.strip_prefix(&["SET"])?.split(|word| *word == "SET") {
        match option {
            ["TRANSACTION" | "TRAN", "ISOLATION", "LEVEL", name @ ..] => {
                level = Some(IsolationLevel::named(name)?)
            }
            ["LOCK_TIMEOUT" | "DEADLOCK_PRIORITY", _] => {}
            [names @ .., "ON" | "OFF"] if names.split(|word| *word == ",").all(|name| name.len() == 1) => {}
            _ => return None,
        }
    }
    level
}

/// The words and commas of a text, or `None` if it has any other token.
fn plain_words(sql: &str) -> Option<Vec<&str>> {
    let mut words = Vec::new();
    let mut rest = skip_separators(sql);
    while !rest.is_empty() {
        let length = match rest.find(|c: char| !c.is_ascii_alphanumeric() && c != '_') {
            Some(0) if rest.starts_with(',') => 1,
            Some(0) => return None,
            end => end.unwrap_or(rest.len()),
        };
        words.push(&rest[..length]);
        rest = skip_separators(&rest[length..]);
    }
    Some(words)
}

/// Removes leading white space, semicolons and comments.
fn skip_separators(mut sql: &str) -> &str {
    loop {
        sql = sql.trim_start_matches(|c: char| c.is_whitespace() || c == ';' || c == '\u{feff}');
        if sql.starts_with("--") {
            sql = sql.split_once(['\r', '\n']).map_or("", |(_, rest)| rest);
        } else if let Some((_, rest)) = sql.strip_prefix("/*").and_then(|comment| comment.split_once("*/")) {
            sql = rest;
        } else {
            return sql;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_level_is_recognised_however_it_is_written() {
        for sql in [
            "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ",
            " set tran\r\n isolation\tlevel repeatable  read ; ",
            "-- größe\n/* why */ SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; -- it's needed",
            "SET NOCOUNT, XACT_ABORT ON; SET TRANSACTION ISOLATION LEVEL REPEATABLE READ SET LOCK_TIMEOUT 5",
        ] {
            assert_eq!(requested_by(sql), Some(IsolationLevel::RepeatableRead), "{sql}");
        }
    }

    #[test]
    fn a_text_that_does_anything_else_is_left_to_the_server() {
        for sql in [
            "",
            "éé",
            "SET NOCOUNT ON",
            "SET TRANSACTION ISOLATION LEVEL BOGUS",
            "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE; SELECT 1",
            "SET NOCOUNT ON; EXEC p ON; SET TRANSACTION ISOLATION LEVEL SERIALIZABLE",
            "SET CONTEXT_INFO 0x01; SET TRANSACTION ISOLATION LEVEL SERIALIZABLE",
            "SELECT 'SET TRANSACTION ISOLATION LEVEL SERIALIZABLE'",
        ] {
            assert_eq!(requested_by(sql), None, "{sql}");
        }
    }
}
