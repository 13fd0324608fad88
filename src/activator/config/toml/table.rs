//! A TOML table whose keys are consumed by name and type, with their lines. Any key that remains is an error.
//!
//! It is independent of the configuration's keys.

use std::path::Path;

use super::super::fault::FaultReport;
use super::super::raw::Located;
use crate::activator::text::LineIndex;
use crate::activator::text::nearest::nearest;
use toml::Spanned;
use toml::de::{DeTable, DeValue};

/// A table that is being read.
#[derive(Debug)]
pub(super) struct Table<'t> {
    content: &'t DeTable<'t>,
    lines: &'t LineIndex,
    /// The table's name in messages, such as `[[app]]`.
    name: String,
    line: u32,
    /// Every key that has been requested. All other keys are unknown.
    known: Vec<&'static str>,
    /// The keys of the tables that may be nested in this one, each with the key of its table.
    nested_keys: Vec<(&'static str, &'static str)>,
}

impl<'t> Table<'t> {
    /// The whole document.
    pub(super) fn root(content: &'t DeTable<'t>, lines: &'t LineIndex) -> Self {
        Self {
            content,
            lines,
            name: "the file".to_owned(),
            line: 1,
            known: Vec::new(),
            nested_keys: Vec::new(),
        }
    }

    /// The line on which the table begins.
    pub(super) fn line(&self) -> u32 {
        self.line
    }

    /// The line of `key`, or that of the table if the key is absent.
    pub(super) fn line_of(&self, key: &str) -> u32 {
        self.content.get_key_value(key).map_or(self.line, |(key, _)| self.lines.line(key.span().start))
    }

    /// Reads `key` with `read`, and reports an error if it is missing.
    pub(super) fn required<T>(
        &mut self,
        report: &mut FaultReport,
        key: &'static str,
        read: fn(&mut Self, &mut FaultReport, &'static str) -> Option<T>,
    ) -> Option<T> {
        if !self.content.contains_key(key) {
            report.fault(self.line, format!("{} lacks '{key}'", self.name));
        }
        read(self, report, key)
    }

    /// A string.
    pub(super) fn string(&mut self, report: &mut FaultReport, key: &'static str) -> Option<Located<String>> {
        let value = self.take(key)?;
        match value.get_ref() {
            DeValue::String(text) => Some(self.located(value, text.clone().into_owned())),
            other => self.wrong_type(report, key, "a string", other),
        }
    }

    /// `true` or `false`.
    pub(super) fn boolean(&mut self, report: &mut FaultReport, key: &'static str) -> Option<Located<bool>> {
        let value = self.take(key)?;
        match value.get_ref() {
            DeValue::Boolean(boolean) => Some(self.located(value, *boolean)),
            other => self.wrong_type(report, key, "true or false", other),
        }
    }

    /// A whole number within `low..=high`.
    pub(super) fn number(
        &mut self,
        report: &mut FaultReport,
        key: &'static str,
        low: u32,
        high: u32,
    ) -> Option<Located<u32>> {
        let value = self.take(key)?;
        self.number_in(report, key, value, low, high)
    }

    /// An array of at least one whole number within `low..=high`. Empty if the key is absent.
    pub(super) fn numbers(
        &mut self,
        report: &mut FaultReport,
        key: &'static str,
        low: u32,
        high: u32,
    ) -> Vec<Located<u32>> {
        let Some(value) = self.take(key) else { return Vec::new() };
        let DeValue::Array(array) = value.get_ref() else {
            self.wrong_type::<()>(report, key, "an array of whole numbers", value.get_ref());
            return Vec::new();
        };
        if array.is_empty() {
            self.reject_empty_array(report, key);
        }
        array.iter().filter_map(|element| self.number_in(report, key, element, low, high)).collect()
    }

    fn number_in(
        &self,
        report: &mut FaultReport,
        key: &str,
        value: &Spanned<DeValue<'_>>,
        low: u32,
        high: u32,
    ) -> Option<Located<u32>> {
        let DeValue::Integer(integer) = value.get_ref() else {
            return self.wrong_type(report, key, "a whole number", value.get_ref());
        };
        match i64::from_str_radix(integer.as_str(), integer.radix()).map(u32::try_from) {
            Ok(Ok(number)) if (low..=high).contains(&number) => Some(self.located(value, number)),
            _ => {
                let line = self.line_of(key);
                report.fault(line, format!("{key} = {integer} must be a whole number from {low} to {high}"));
                None
            }
        }
    }

    /// A string that is converted with `parse`, such as a duration.
    pub(super) fn parsed<T>(
        &mut self,
        report: &mut FaultReport,
        key: &'static str,
        parse: fn(&str) -> Result<T, String>,
    ) -> Option<Located<T>> {
        let text = self.string(report, key)?;
        match parse(&text.value) {
            Ok(value) => Some(Located { value, line: text.line }),
            Err(message) => {
                report.fault(text.line, format!("{key}: {message}"));
                None
            }
        }
    }

    /// One of several words.
    pub(super) fn choice<T: Copy>(
        &mut self,
        report: &mut FaultReport,
        key: &'static str,
        words: &[(&'static str, T)],
    ) -> Option<Located<T>> {
        let text = self.string(report, key)?;
        let found = words.iter().find(|(word, _)| *word == text.value);
        if found.is_none() {
            let known: Vec<_> = words.iter().map(|(word, _)| format!("\"{word}\"")).collect();
            report
                .fault(text.line, format!("{key} = \"{}\" must be one of {}", text.value, known.join(", ")));
        }
        found.map(|(_, value)| Located { value: *value, line: text.line })
    }

    /// An array of strings. Empty if the key is absent.
    pub(super) fn strings(&mut self, report: &mut FaultReport, key: &'static str) -> Vec<Located<String>> {
        let Some(value) = self.take(key) else { return Vec::new() };
        let DeValue::Array(array) = value.get_ref() else {
            self.wrong_type::<()>(report, key, "an array of strings", value.get_ref());
            return Vec::new();
        };
        let mut strings = Vec::new();
        for element in array {
            match element.get_ref() {
                DeValue::String(text) => strings.push(self.located(element, text.clone().into_owned())),
                other => {
                    let line = self.lines.line(element.span().start);
                    report.fault(line, format!("{key} must contain only strings, not {}", named_type(other)));
                }
            }
        }
        strings
    }

    /// A string, or an array of at least one string. Empty if the key is absent.
    pub(super) fn one_or_more_strings(
        &mut self,
        report: &mut FaultReport,
        key: &'static str,
    ) -> Vec<Located<String>> {
        match self.content.get(key).map(Spanned::get_ref) {
            Some(DeValue::Array(array)) => {
                if array.is_empty() {
                    self.reject_empty_array(report, key);
                }
                self.strings(report, key)
            }
            _ => self.string(report, key).into_iter().collect(),
        }
    }

    /// A table with arbitrary keys and string values. Empty if the key is absent.
    pub(super) fn variables(
        &mut self,
        report: &mut FaultReport,
        key: &'static str,
    ) -> Vec<(Located<String>, Located<String>)> {
        let Some(inner) = self.table(report, key) else { return Vec::new() };
        let mut variables = Vec::new();
        for (name, value) in inner.content {
            let line = self.lines.line(name.span().start);
            match value.get_ref() {
                DeValue::String(text) => {
                    let name = Located { value: name.get_ref().clone().into_owned(), line };
                    variables.push((name, self.located(value, text.clone().into_owned())));
                }
                other => {
                    report.fault(
                        line,
                        format!("{key}.{} must be a string, not {}", name.get_ref(), named_type(other)),
                    );
                }
            }
        }
        variables
    }

    /// Whether the value of `key` is a table.
    pub(super) fn has_table(&self, key: &str) -> bool {
        matches!(self.content.get(key).map(Spanned::get_ref), Some(DeValue::Table(_)))
    }

    /// A table inside this one.
    pub(super) fn table(&mut self, report: &mut FaultReport, key: &'static str) -> Option<Table<'t>> {
        let line = self.line_of(key);
        let value = self.take(key)?;
        match value.get_ref() {
            DeValue::Table(content) => Some(self.inner(content, format!("[{key}]"), line)),
            other => self.wrong_type(report, key, "a table", other),
        }
    }

    /// Reads a table inside this one with `read`, and reports its unknown keys.
    pub(super) fn nested<T>(
        &mut self,
        report: &mut FaultReport,
        key: &'static str,
        read: fn(&mut Table<'_>, &mut FaultReport) -> T,
    ) -> Option<T> {
        // Reading an empty table shows which keys it takes, so that `finish` can say where a misplaced key belongs.
        let no_keys = DeTable::new();
        let mut empty = Table::root(&no_keys, self.lines);
        read(&mut empty, &mut FaultReport::new(Path::new("")));
        self.nested_keys.extend(empty.known.into_iter().map(|known| (known, key)));

        let mut table = self.table(report, key)?;
        let value = read(&mut table, report);
        table.finish(report);
        Some(value)
    }

    /// The tables of an array such as `[[app]]`. Empty if the key is absent.
    pub(super) fn tables(&mut self, report: &mut FaultReport, key: &'static str) -> Vec<Table<'t>> {
        let Some(value) = self.take(key) else { return Vec::new() };
        let DeValue::Array(array) = value.get_ref() else {
            let message = format!("'{key}' must be written as [[{key}]], once for each");
            report.fault(self.line_of(key), message);
            return Vec::new();
        };
        let mut tables = Vec::new();
        for element in array {
            let line = self.lines.line(element.span().start);
            match element.get_ref() {
                DeValue::Table(content) => tables.push(self.inner(content, format!("[[{key}]]"), line)),
                other => report.fault(line, format!("{key} must contain tables, not {}", named_type(other))),
            }
        }
        tables
    }

    /// Reports every key that was not consumed.
    pub(super) fn finish(&self, report: &mut FaultReport) {
        for key in self.content.keys() {
            let name = key.get_ref().as_ref();
            if !self.known.contains(&name) {
                let line = self.lines.line(key.span().start);
                let message = format!("'{name}' is not a key of {}{}", self.name, self.hint(name));
                report.unknown_key(line, &self.name, message);
            }
        }
    }

    /// Names the nested tables that take an unknown key, or else a known key that resembles it.
    fn hint(&self, unknown: &str) -> String {
        let parent = self.name.trim_matches(['[', ']']);
        let nested = self.nested_keys.iter().filter(|(key, _)| *key == unknown);
        let tables: Vec<_> = nested.map(|(_, table)| format!("[{parent}.{table}]")).collect();
        if !tables.is_empty() {
            return format!("; it belongs in {}", tables.join(" or "));
        }
        let similar = nearest(unknown, self.known.iter().copied());
        similar.map(|known| format!("; did you mean '{known}'?")).unwrap_or_default()
    }

    fn take(&mut self, key: &'static str) -> Option<&'t Spanned<DeValue<'t>>> {
        self.known.push(key);
        self.content.get(key)
    }

    fn located<T>(&self, at: &Spanned<DeValue<'_>>, value: T) -> Located<T> {
        Located { value, line: self.lines.line(at.span().start) }
    }

    fn inner(&self, content: &'t DeTable<'t>, name: String, line: u32) -> Table<'t> {
        Table { content, lines: self.lines, name, line, known: Vec::new(), nested_keys: Vec::new() }
    }

    fn reject_empty_array(&self, report: &mut FaultReport, key: &str) {
        report.fault(self.line_of(key), format!("'{key}' is an empty array; fill it or remove it"));
    }

    fn wrong_type<T>(
        &self,
        report: &mut FaultReport,
        key: &str,
        expected: &str,
        found: &DeValue<'_>,
    ) -> Option<T> {
        report.fault(self.line_of(key), format!("'{key}' must be {expected}, not {}", named_type(found)));
        None
    }
}

fn named_type(value: &DeValue<'_>) -> &'static str {
    match value {
        DeValue::String(_) => "a string",
        DeValue::Integer(_) => "a whole number",
        DeValue::Float(_) => "a fraction",
        DeValue::Boolean(_) => "true or false",
        DeValue::Datetime(_) => "a date or time",
        DeValue::Array(_) => "an array",
        DeValue::Table(_) => "a table",
    }
}
