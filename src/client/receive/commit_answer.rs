//! The server's response to a commit, which may include the next messages.

use super::received::{Received, drop_count_mismatch};
use crate::client::connect::Response;
use crate::client::error::{Error, ErrorKind, Result};
use crate::client::values::Results;

/// What one request that commits and receives has answered.
pub(super) struct CommitAnswer {
    pub(super) commit: Result<()>,
    /// Of interest once the commit is known to have happened.
    pub(super) received: Result<Received>,
}

impl CommitAnswer {
    /// An error that comes behind the marker of the commit is one of the RECEIVE.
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
