//! One session in a scratch database. In each statement, `#` stands for the number of the running check, so that the
//! checks of one database have their own objects.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use tokio::time::Instant;

use super::journal::unrecorded;
use super::problem::{MISSING_PERMISSION, Outcome, Problem};
use crate::client::{Broker, Row, Session, SqlValue};

pub(super) const POLL: Duration = Duration::from_millis(50);

/// The statements of a run.
#[derive(Clone, Default)]
pub(super) struct Transcript(Arc<Mutex<Vec<String>>>);

impl Transcript {
    pub(super) fn add(&self, sql: &str) {
        let mut statements = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if statements.last().is_none_or(|last| last != sql) {
            statements.push(sql.to_owned());
        }
    }

    pub(super) fn to_json_lines(&self) -> String {
        let statements = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        statements
            .iter()
            .enumerate()
            .map(|(id, sql)| serde_json::json!({ "id": id, "sql": sql }).to_string() + "\n")
            .collect()
    }
}

pub(super) struct Connection {
    session: tokio::sync::Mutex<Session>,
    number: usize,
    transcript: Transcript,
    /// How long the check waits for something that must happen.
    pub(super) wait_limit: Duration,
}

impl Connection {
    pub(super) async fn open(
        broker: &Broker,
        number: usize,
        transcript: Transcript,
        wait_limit: Duration,
    ) -> Outcome<Self> {
        Ok(Self { session: broker.dedicated_session().await?.into(), number, transcript, wait_limit })
    }

    /// Another session of the same check.
    pub(super) async fn sibling(&self, broker: &Broker) -> Outcome<Self> {
        Self::open(broker, self.number, self.transcript.clone(), self.wait_limit).await
    }

    /// The text with the check's number in it.
    pub(super) fn name(&self, text: &str) -> String {
        text.replace('#', &self.number.to_string())
    }

    /// Like `name`, and also records the statement in the transcript.
    pub(super) fn statement(&self, sql: &str) -> String {
        let sql = self.name(sql);
        self.transcript.add(&sql);
        sql
    }

    /// Runs a batch. Returns its rows as text, with spaces between values and commas between rows.
    pub(super) async fn run(&self, sql: &str) -> Outcome<String> {
        let sql = self.statement(sql);
        let results = unrecorded(self.session.lock().await.batch(&sql)).await;
        Ok(show(&results.map_err(|error| Problem::from(error).with_sql(&sql))?.into_rows()))
    }

    /// Like `run`, for a batch with a WAITFOR that has no timeout of its own.
    pub(super) async fn run_waiting(&self, sql: &str) -> Outcome<String> {
        self.wait("a message", self.run(sql)).await.map_err(|problem| problem.with_sql(&self.name(sql)))?
    }

    /// Waits for something that must happen.
    pub(super) async fn wait<T>(&self, expected: &str, event: impl Future<Output = T>) -> Outcome<T> {
        let timeout =
            |_| Problem::timed_out(expected, format!("none within {} seconds", self.wait_limit.as_secs()));
        tokio::time::timeout(self.wait_limit, event).await.map_err(timeout)
    }

    /// Runs a batch as the library runs an application's, so that the session then needs a reset.
    pub(super) async fn run_as_users_sql(&self, sql: &str) -> Outcome {
        let sql = self.statement(sql);
        let results = unrecorded(self.session.lock().await.run_user_batch(&sql)).await;
        results.map(drop).map_err(|error| Problem::from(error).with_sql(&sql))
    }

    /// Resets the session with its next request, if it needs that.
    pub(super) async fn reset(&self) {
        self.session.lock().await.clear_user_state().await;
    }

    /// Like `run`, but returns a server error as a result, such as `error 208`.
    pub(super) async fn attempt(&self, sql: &str) -> Outcome<String> {
        self.run(sql)
            .await
            .map_err(|problem| problem.skip_on(&MISSING_PERMISSION, "a permission is missing"))
            .or_else(|problem| problem.number().map(|number| format!("error {number}")).ok_or(problem))
    }

    pub(super) async fn expect(&self, sql: &str, expected: &str) -> Outcome {
        let seen = self.run(sql).await?;
        if seen == expected {
            return Ok(());
        }
        Err(Problem::failed(or_no_row(expected), or_no_row(&seen)).with_sql(&self.name(sql)))
    }

    /// Repeats a query until it returns the expected rows.
    pub(super) async fn wait_for(&self, sql: &str, expected: &str) -> Outcome {
        self.poll(sql, expected, |seen| seen == expected).await.map(drop)
    }

    /// Repeats a query until it returns a row.
    pub(super) async fn wait_for_row(&self, sql: &str) -> Outcome<String> {
        self.poll(sql, "a row", |seen| !seen.is_empty()).await
    }

    async fn poll(&self, sql: &str, expected: &str, is_reached: impl Fn(&str) -> bool) -> Outcome<String> {
        let deadline = Instant::now() + self.wait_limit;
        loop {
            let seen = self.run(sql).await?;
            if is_reached(&seen) {
                return Ok(seen);
            }
            if Instant::now() >= deadline {
                return Err(
                    Problem::timed_out(or_no_row(expected), or_no_row(&seen)).with_sql(&self.name(sql))
                );
            }
            tokio::time::sleep(POLL).await;
        }
    }
}

fn or_no_row(rows: &str) -> &str {
    if rows.is_empty() { "no row" } else { rows }
}

pub(super) fn show(rows: &[Row]) -> String {
    let value = |value: &SqlValue| match value {
        SqlValue::Null | SqlValue::TypedNull(_) => "NULL".to_owned(),
        SqlValue::Bool(bit) => u8::from(*bit).to_string(),
        SqlValue::I32(number) => number.to_string(),
        SqlValue::I64(number) => number.to_string(),
        SqlValue::Decimal { value, scale: 0 } => value.to_string(),
        SqlValue::Text(text) => text.clone(),
        SqlValue::Uuid(id) => id.to_string(),
        other => format!("{other:?}"),
    };
    let row = |row: &Row| row.values().iter().map(value).collect::<Vec<_>>().join(" ");
    rows.iter().map(row).collect::<Vec<_>>().join(", ")
}
