//! The server's response to a commit, which may include the next messages.

use super::received::{Received, drop_count_mismatch};
use crate::client::connect::Response;
use crate::client::error::{Error, ErrorKind, Result};
use crate::client::values::Results;

/// The response to a request that commits and then receives.
pub(super) struct CommitAnswer {
    pub(super) commit: Result<()>,
    /// The next messages. They matter only if the commit succeeded.
    pub(super) received: Result<Received>,
}

impl CommitAnswer {
    /// Parses the response. An error that follows the commit marker belongs to the RECEIVE.
    pub(super) fn read(response: Result<Response>) -> Self {
        let nothing = || Ok(Received::default());
        let mut response = match response {
            Ok(response) => response,
            Err(error) => return Self { commit: Err(error), received: nothing() },
        };
        drop_count_mismatch(&mut response);
        match committed(&response.results) {
            Ok(()) => Self { commit: Ok(()), received: Received::of(response) },
            Err(unmarked) => Self { commit: Err(response.error.unwrap_or(unmarked)), received: nothing() },
        }
    }
}

/// Reads the marker that follows COMMIT.
pub(super) fn committed(results: &Results) -> Result<()> {
    let row = results.first_row().ok_or_else(|| {
        Error::new(ErrorKind::Protocol, "the server did not say whether the transaction was committed")
    })?;
    match row.get::<i32>("open_transactions")? {
        0 => Ok(()),
        -1 => Err(Error::new(ErrorKind::TransactionDoomed, "the transaction can no longer be committed")),
        open => Err(Error::new(
            ErrorKind::TransactionDoomed,
            format!("a handler left {open} transactions open; its work is rolled back"),
        )),
    }
}
