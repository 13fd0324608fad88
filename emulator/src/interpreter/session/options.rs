//! The session settings that SET changes, and which of them the emulator supports.
//!
//! This module is pure. It recognises every option that drivers send. An option that would change results in a way the
//! emulator does not implement is rejected with 40510 instead of being stored without effect.

use std::time::Duration;

use crate::date_format;
use crate::error::SqlError;
use crate::request::IsolationLevel;
use crate::value::{Column, Length, SqlType, Text, Value};

/// The settings of a session.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Options {
    /// NOCOUNT: statements report no counts.
    pub(crate) no_count: bool,
    /// XACT_ABORT: every error ends batch and transaction.
    pub(crate) xact_abort: bool,
    /// IMPLICIT_TRANSACTIONS: data statements begin a transaction.
    pub(crate) implicit_transactions: bool,
    /// QUOTED_IDENTIFIER: `"x"` is a name.
    pub(crate) quoted_identifier: bool,
    /// `LOCK_TIMEOUT`; `None` waits indefinitely.
    pub(crate) lock_timeout: Option<Duration>,
    /// TRANSACTION ISOLATION LEVEL.
    pub(crate) isolation: IsolationLevel,
    /// TEXTSIZE.
    pub(crate) text_size: i32,
    /// DATEFIRST.
    pub(crate) date_first: u8,
    /// DEADLOCK_PRIORITY.
    pub(crate) deadlock_priority: i8,
    /// DATEFORMAT.
    pub(crate) date_format: &'static str,
    /// `PARSEONLY`: texts are parsed but not run.
    pub(crate) parse_only: bool,
    /// `NOEXEC`: statements are skipped, except a `SET NOEXEC` statement.
    pub(crate) no_exec: bool,
    /// The switches of [`STORED`] that are on.
    stored: u32,
}

impl Default for Options {
    fn default() -> Options {
        let on = [
            "ANSI_NULLS",
            "ANSI_NULL_DFLT_ON",
            "ANSI_PADDING",
            "ANSI_WARNINGS",
            "ARITHABORT",
            "CONCAT_NULL_YIELDS_NULL",
        ];
        let stored = on.iter().filter_map(|name| stored_bit(name)).fold(0, |bits, bit| bits | bit);
        Options {
            no_count: false,
            xact_abort: false,
            implicit_transactions: false,
            quoted_identifier: true,
            lock_timeout: None,
            isolation: IsolationLevel::ReadCommitted,
            text_size: 2_147_483_647,
            date_first: 7,
            deadlock_priority: 0,
            date_format: date_format::FORMATS[0],
            parse_only: false,
            no_exec: false,
            stored,
        }
    }
}

/// Switches that are looked up by name or in `@@OPTIONS`, with their bit there (0 for none).
const STORED: [(&str, i32); 13] = [
    ("ANSI_NULLS", 32),
    ("ANSI_PADDING", 16),
    ("ANSI_WARNINGS", 8),
    ("ARITHABORT", 64),
    ("ARITHIGNORE", 128),
    ("CONCAT_NULL_YIELDS_NULL", 4096),
    ("CURSOR_CLOSE_ON_COMMIT", 4),
    ("NUMERIC_ROUNDABORT", 8192),
    ("ANSI_NULL_DFLT_ON", 1024),
    ("ANSI_NULL_DFLT_OFF", 2048),
    ("DISABLE_DEF_CNST_CHK", 1),
    ("REMOTE_PROC_TRANSACTIONS", 0),
    ("FORCEPLAN", 0),
];

/// Switches that the emulator does not support setting to ON.
const REFUSED_ON: [&str; 8] = [
    "FMTONLY",
    "NO_BROWSETABLE",
    "RESULT_SET_CACHING",
    "STATISTICS PROFILE",
    "STATISTICS XML",
    "SHOWPLAN_ALL",
    "SHOWPLAN_TEXT",
    "SHOWPLAN_XML",
];

/// Switches whose OFF would change results.
const REFUSED_OFF: [&str; 2] = ["ANSI_NULLS", "CONCAT_NULL_YIELDS_NULL"];

/// The switches that `ANSI_DEFAULTS` sets.
const ANSI_DEFAULTS: [&str; 6] = [
    "ANSI_NULLS",
    "ANSI_NULL_DFLT_ON",
    "ANSI_PADDING",
    "ANSI_WARNINGS",
    "CURSOR_CLOSE_ON_COMMIT",
    "QUOTED_IDENTIFIER",
];

impl Options {
    /// Sets a switch by its name in upper case.
    ///
    /// # Errors
    /// 195 for an unknown name, 40510 for an unsupported setting.
    pub(crate) fn switch(&mut self, name: &str, on: bool) -> Result<(), SqlError> {
        if Options::refuses_switch(name, on) {
            return Err(SqlError::unsupported(format_args!("SET {name} {}", if on { "ON" } else { "OFF" })));
        }
        match name {
            "NOCOUNT" => self.no_count = on,
            "XACT_ABORT" => self.xact_abort = on,
            "IMPLICIT_TRANSACTIONS" => self.implicit_transactions = on,
            "QUOTED_IDENTIFIER" => self.quoted_identifier = on,
            "PARSEONLY" => self.parse_only = on,
            "NOEXEC" => self.no_exec = on,
            "ANSI_DEFAULTS" => {
                self.implicit_transactions = on;
                return ANSI_DEFAULTS.iter().try_for_each(|name| self.switch(name, on));
            }
            name => return self.store(name, on),
        }
        Ok(())
    }

    /// Whether overflow and division by zero end the batch and its transaction, as they did before
    /// ANSI_WARNINGS.
    pub(crate) fn arithmetic_ends_batch(&self) -> bool {
        self.is_on("ARITHABORT") && !self.is_on("ANSI_WARNINGS")
    }

    /// The switches whose values are incorrect for query notifications. `ANSI_WARNINGS` implies `ARITHABORT`.
    pub(crate) fn wrong_for_watched_queries(&self) -> Vec<&'static str> {
        let on = ["ANSI_NULLS", "ANSI_PADDING", "ANSI_WARNINGS", "CONCAT_NULL_YIELDS_NULL"];
        let mut wrong: Vec<&str> = on.into_iter().filter(|name| !self.is_on(name)).collect();
        wrong.extend(Some("QUOTED_IDENTIFIER").filter(|_| !self.quoted_identifier));
        wrong.extend(Some("NUMERIC_ROUNDABORT").filter(|name| self.is_on(name)));
        wrong
    }

    /// Whether the end of a transaction closes cursors.
    pub(crate) fn closes_cursors(&self) -> bool {
        self.is_on("CURSOR_CLOSE_ON_COMMIT")
    }

    /// Whether the emulator rejects this value of a switch as unsupported.
    pub(crate) fn refuses_switch(name: &str, on: bool) -> bool {
        if on { REFUSED_ON.contains(&name) } else { REFUSED_OFF.contains(&name) }
    }

    /// Sets the isolation level.
    ///
    /// # Errors
    /// 40510 for SNAPSHOT.
    pub(crate) fn set_isolation(&mut self, level: IsolationLevel) -> Result<(), SqlError> {
        if level == IsolationLevel::Snapshot {
            return Err(SqlError::unsupported("the isolation level SNAPSHOT"));
        }
        self.isolation = level;
        Ok(())
    }

    /// Cuts the values of `(max)` and text columns to TEXTSIZE bytes.
    pub(crate) fn cut_to_text_size(&self, columns: &[Column], rows: &mut [Vec<Value>]) {
        let Ok(size @ ..0x7FFF_FFFF) = usize::try_from(self.text_size) else { return };
        let is_large = |ty| {
            matches!(
                ty,
                SqlType::VarChar(Length::Max)
                    | SqlType::NVarChar(Length::Max)
                    | SqlType::VarBinary(Length::Max)
                    | SqlType::Text
                    | SqlType::NText
                    | SqlType::Image
            )
        };
        for (value, _) in
            rows.iter_mut().flat_map(|row| row.iter_mut().zip(columns)).filter(|it| is_large(it.1.ty))
        {
            match value {
                Value::Binary(bytes) => bytes.truncate(size),
                Value::Text(text) => {
                    let kept = text.units().iter().take(if text.is_unicode() { size / 2 } else { size });
                    *text = Text::from_units(kept.copied().collect(), text.is_unicode());
                }
                _ => {}
            }
        }
    }

    /// Sets `LOCK_TIMEOUT` in milliseconds; a negative value means no timeout.
    pub(crate) fn set_lock_timeout(&mut self, milliseconds: i64) {
        self.lock_timeout = u64::try_from(milliseconds).ok().map(Duration::from_millis);
    }

    /// `@@OPTIONS`: the bits of everything that is on.
    pub(crate) fn bits(&self) -> i32 {
        let own = [
            (self.implicit_transactions, 2),
            (self.quoted_identifier, 256),
            (self.no_count, 512),
            (self.xact_abort, 16384),
        ];
        let stored = STORED.iter().map(|(name, bit)| (self.is_on(name), *bit));
        own.into_iter().chain(stored).filter(|(on, _)| *on).fold(0, |bits, (_, bit)| bits | bit)
    }

    /// Whether new columns without NULL or NOT NULL allow NULL; `None` leaves that to the database.
    pub(crate) fn null_default(&self) -> Option<bool> {
        let on = self.is_on("ANSI_NULL_DFLT_ON");
        (on || self.is_on("ANSI_NULL_DFLT_OFF")).then_some(on)
    }

    fn store(&mut self, name: &str, on: bool) -> Result<(), SqlError> {
        // Turning either of these on turns the other off.
        let other = match name {
            "ANSI_NULL_DFLT_ON" if on => stored_bit("ANSI_NULL_DFLT_OFF"),
            "ANSI_NULL_DFLT_OFF" if on => stored_bit("ANSI_NULL_DFLT_ON"),
            _ => None,
        };
        self.stored &= !other.unwrap_or(0);
        let ignored = name.starts_with("STATISTICS ") || REFUSED_ON.contains(&name);
        match stored_bit(name) {
            Some(bit) if on => self.stored |= bit,
            Some(bit) => self.stored &= !bit,
            None if ignored => {}
            None => return Err(crate::interpreter::errors::unknown_option(name)),
        }
        Ok(())
    }

    /// Whether a switch of [`STORED`] is on.
    pub(crate) fn is_on(&self, name: &str) -> bool {
        stored_bit(name).is_some_and(|bit| self.stored & bit != 0)
    }
}

/// Whether the emulator rejects this value of a setting, given as text, as unsupported.
pub(crate) fn refuses_value(name: &str, value: &str) -> bool {
    let accepted: &[&str] = match name {
        "LANGUAGE" => &["us_english", "english"],
        "DATEFORMAT" => &date_format::FORMATS,
        "DEADLOCK_PRIORITY" => return deadlock_priority(value).is_none(),
        "ROWCOUNT" | "QUERY_GOVERNOR_COST_LIMIT" => &["0"],
        "LOCK_TIMEOUT" | "TEXTSIZE" | "DATEFIRST" => return false,
        _ => &[],
    };
    !accepted.iter().any(|accepted| accepted.eq_ignore_ascii_case(value))
}

/// Converts a `DEADLOCK_PRIORITY` value to its number.
pub(crate) fn deadlock_priority(value: &str) -> Option<i8> {
    let word =
        [("low", -5), ("normal", 0), ("high", 5)].into_iter().find(|it| it.0.eq_ignore_ascii_case(value));
    word.map(|it| it.1).or_else(|| value.parse().ok()).filter(|level| (-10..=10).contains(level))
}

fn stored_bit(name: &str) -> Option<u32> {
    STORED.iter().position(|(known, _)| *known == name).map(|at| 1 << at)
}

#[cfg(test)]
mod tests {
    use super::Options;

    #[test]
    fn the_lists_that_drivers_send_are_accepted() {
        let mut options = Options::default();
        let on = ["ARITHABORT", "CONCAT_NULL_YIELDS_NULL", "ANSI_NULLS", "ANSI_NULL_DFLT_ON", "ANSI_PADDING"];
        for name in on.iter().chain(&["ANSI_WARNINGS", "CURSOR_CLOSE_ON_COMMIT", "QUOTED_IDENTIFIER"]) {
            options.switch(name, true).unwrap();
        }
        for name in ["IMPLICIT_TRANSACTIONS", "NUMERIC_ROUNDABORT", "XACT_ABORT", "CURSOR_CLOSE_ON_COMMIT"] {
            options.switch(name, false).unwrap();
        }
    }

    #[test]
    fn options_show_as_bits() {
        let mut options = Options::default();
        assert_eq!(options.bits(), 8 + 16 + 32 + 64 + 256 + 1024 + 4096);
        options.switch("NOCOUNT", true).unwrap();
        options.switch("XACT_ABORT", true).unwrap();
        assert_eq!(options.bits() & (512 | 16384), 512 | 16384);
    }

    #[test]
    fn unknown_and_disobeyed_options_are_errors() {
        let mut options = Options::default();
        assert_eq!(options.switch("NO_SUCH_OPTION", true).unwrap_err().number, 195);
        assert_eq!(options.switch("FMTONLY", true).unwrap_err().number, 40510);
        assert_eq!(options.switch("ANSI_NULLS", false).unwrap_err().number, 40510);
        options.switch("FMTONLY", false).unwrap();
        options.switch("STATISTICS IO", true).unwrap();
    }
}
