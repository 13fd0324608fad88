//! The one place that sees every error of the server, including those that a caller ignores or retries.
//!
//! A CATCH block returns an error in one of two ways. If its caller needs the error, the row has `error_message`, and the
//! number in `error_number` or `failure`. Otherwise the row starts with `ssb_caught`, and no caller gets it.

use std::sync::OnceLock;

use super::Response;
use crate::client::error::{Error, ServerError};
use crate::client::values::{ResultSet, Results, Row};

const CAUGHT: &str = "ssb_caught";
const MESSAGE: &str = "error_message";

/// Gets an error and the text of its request, without the parameters.
type Observer = fn(&ServerError, &str);

static OBSERVER: OnceLock<Observer> = OnceLock::new();

/// Observes all sessions of the process, except for the statements that users run in a transaction of the library. Only
/// the first call has an effect.
pub(crate) fn observe_refusals(observer: Observer) {
    OBSERVER.get_or_init(|| observer);
}

/// Passes the errors of a response to the observer, and removes the rows that are meant only for it.
pub(super) fn report(response: &mut Response, request: &str) {
    if let Some(observer) = OBSERVER.get() {
        let sets = response.results.sets().iter().filter(|set| set.columns().iter().any(|it| it == MESSAGE));
        for error in sets.flat_map(ResultSet::rows).filter_map(caught_error) {
            observer(&error, request);
        }
        if let Some(error) = response.error.as_ref().and_then(Error::server) {
            observer(error, request);
        }
    }

    let is_caught = |set: &ResultSet| set.columns().first().is_some_and(|it| it == CAUGHT);
    if response.results.sets().iter().any(is_caught) {
        let row_counts = response.results.row_counts().to_vec();
        let mut sets = std::mem::take(&mut response.results).into_sets();
        sets.retain(|set| !is_caught(set));
        response.results = Results::new(sets, row_counts);
    }
}

fn caught_error(row: &Row) -> Option<ServerError> {
    let number = |column: &str| row.get::<i32>(column).ok().map(i32::unsigned_abs);
    let error_number = [CAUGHT, "error_number", "failure"].into_iter().find_map(number)?;
    Some(ServerError {
        procedure: row.get("error_procedure").unwrap_or_default(),
        line: number("error_line").unwrap_or_default(),
        ..ServerError::new(error_number, row.get::<String>(MESSAGE).ok()?)
    })
}
