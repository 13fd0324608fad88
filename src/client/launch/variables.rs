//! Reads the environment variables in which the activator says what a program was launched for.

use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;

use crate::client::error::{Error, Result};
use crate::client::report::format::VARIABLE as REPORT;
use crate::client::runtime::HashMap;
use crate::client::values::QueueName;

const CONNECTION: &str = "SSBROKER_CONNECTION";
const DATABASE: &str = "SSBROKER_DATABASE";
const SCHEMA: &str = "SSBROKER_SCHEMA";
const QUEUE: &str = "SSBROKER_QUEUE";
const KIND: &str = "SSBROKER_KIND";
const STOP_GRACE: &str = "SSBROKER_STOP_GRACE";

/// The default `stop_grace`, for a program that is started by hand.
const ASSUMED_GRACE: Duration = Duration::from_secs(30);
/// The most of the grace period that is kept for returning messages and exiting.
const EXIT_TIME: Duration = Duration::from_secs(10);

/// What the program was launched for.
#[derive(Debug)]
pub(super) struct Assignment {
    pub(super) database: String,
    pub(super) queue: QueueName,
    pub(super) is_resident: bool,
    pub(super) shutdown_budget: Duration,
    /// The file for the report, unless the activator could not create one.
    pub(super) report: Option<PathBuf>,
}

/// It has no `Debug`, because the connection string is a secret.
pub(super) struct Variables(HashMap<&'static str, OsString>);

impl Variables {
    pub(super) fn of_process() -> Self {
        Self::read(|name| std::env::var_os(name))
    }

    pub(super) fn read(variable: impl Fn(&str) -> Option<OsString>) -> Self {
        let names = [CONNECTION, DATABASE, SCHEMA, QUEUE, KIND, STOP_GRACE, REPORT];
        Self(names.into_iter().filter_map(|name| Some((name, variable(name)?))).collect())
    }

    pub(super) fn assignment_and_connection(&self) -> Result<(Assignment, String)> {
        self.reject_feed()?;
        let [connection, ..] = self.require([CONNECTION, DATABASE, SCHEMA, QUEUE])?;
        Ok((self.assignment()?, connection.to_owned()))
    }

    pub(super) fn assignment(&self) -> Result<Assignment> {
        self.reject_feed()?;
        let [database, schema, queue] = self.require([DATABASE, SCHEMA, QUEUE])?;
        let grace = self.stop_grace()?;
        Ok(Assignment {
            database: database.to_owned(),
            queue: QueueName::in_schema(schema, queue)?,
            is_resident: self.get(KIND)? == Some("resident"),
            shutdown_budget: grace - EXIT_TIME.min(grace / 2),
            report: self.0.get(REPORT).filter(|path| !path.is_empty()).map(PathBuf::from),
        })
    }

    fn reject_feed(&self) -> Result<()> {
        if self.get(KIND)? == Some("feed") {
            return Err(Error::config(
                "this program receives its messages itself, so it cannot be an application of kind \"feed\"; set \
                 kind = \"launch\" or \"resident\" in activator.toml",
            ));
        }
        Ok(())
    }

    fn stop_grace(&self) -> Result<Duration> {
        let Some(text) = self.get(STOP_GRACE)? else { return Ok(ASSUMED_GRACE) };
        text.parse().map(Duration::from_millis).map_err(|_| {
            Error::config(format!(
                "{STOP_GRACE} is {text:?}; set it to a number of milliseconds, such as 30000"
            ))
        })
    }

    /// Returns the values, or an error that names all missing variables.
    fn require<const N: usize>(&self, names: [&str; N]) -> Result<[&str; N]> {
        let mut values = [""; N];
        let mut missing = Vec::new();
        for (value, name) in values.iter_mut().zip(names) {
            match self.get(name)? {
                Some(text) => *value = text,
                None => missing.push(name),
            }
        }
        if missing.is_empty() { Ok(values) } else { Err(not_set(&missing)) }
    }

    /// An empty variable counts as missing.
    fn get(&self, name: &str) -> Result<Option<&str>> {
        let value = self.0.get(name).filter(|value| !value.is_empty());
        let invalid = || Error::config(format!("the variable {name} is not valid Unicode"));
        value.map(|value| value.to_str().ok_or_else(invalid)).transpose()
    }
}

fn not_set(missing: &[&str]) -> Error {
    let mut text = format!(
        "the environment lacks {}; start this program with `ssbroker activator run`, or set what is missing yourself",
        missing.join(", ")
    );
    if missing.contains(&CONNECTION) {
        text.push_str(
            "; the activator passes a connection string only if activator.toml sets it in `env`, or has \
             `pass_connection = true`, so under EAService.config call `Launch::connect_with`",
        );
    }
    Error::config(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn launched_with(name: &'static str, value: &str) -> Variables {
        let all = [(DATABASE, "Sales"), (SCHEMA, "a.b"), (QUEUE, "c]d"), (name, value)];
        Variables(all.into_iter().map(|(name, value)| (name, value.into())).collect())
    }

    #[test]
    fn the_budget_is_the_grace_less_half_of_it_or_ten_seconds() {
        let budget =
            |grace| launched_with(STOP_GRACE, grace).assignment().unwrap().shutdown_budget.as_millis();
        assert_eq!(["0", "500", "20000", "60000", ""].map(budget), [0, 250, 10_000, 50_000, 20_000]);
    }

    #[test]
    fn the_names_are_taken_literally() {
        assert_eq!(launched_with(KIND, "launch").assignment().unwrap().queue.quoted(), "[a.b].[c]]d]");
    }

    #[test]
    fn an_error_says_what_to_change() {
        let errors = [
            (launched_with(KIND, "feed").assignment().err(), "kind = \"launch\""),
            (launched_with(KIND, "feed").assignment_and_connection().err(), "kind = \"launch\""),
            (launched_with(KIND, "launch").assignment_and_connection().err(), "pass_connection = true"),
            (launched_with(QUEUE, "").assignment().err(), "lacks SSBROKER_QUEUE;"),
            (
                launched_with(QUEUE, "").assignment_and_connection().err(),
                "SSBROKER_CONNECTION, SSBROKER_QUEUE;",
            ),
            (launched_with(STOP_GRACE, "30s").assignment().err(), "milliseconds"),
        ];
        for (error, expected) in errors {
            let text = error.unwrap().to_string();
            assert!(text.contains(expected), "{text}");
        }
    }
}
