//! Runs several statements of users in one request, under the rules of `user_sql.rs`.

use tokio_util::sync::CancellationToken;

use super::user_sql::RowCounts;
use super::{Response, Session, refusals};
use crate::client::error::{Error, ErrorKind};
use crate::client::statements::{Statement, deferred};
use crate::client::values::Results;

/// The outcome of a request with deferred statements.
pub(crate) enum DeferredRun {
    /// All have succeeded. The response is that of the commit, if the request had one.
    Done(Response),
    /// One has failed, and neither the later ones nor the commit have run.
    Failed {
        /// Which one, if the server has said so. It does not after a timeout.
        index: Option<usize>,
        error: Error,
    },
    /// The request may have reached its commit.
    CommitUnknown(Error),
}

impl Session {
    /// Runs users' statements in the open transaction, and then `commit`, which must leave a transaction open.
    pub(crate) async fn run_deferred(
        &mut self,
        statements: &[&Statement<'_>],
        commit: Option<&Statement<'_>>,
        cancellation: CancellationToken,
    ) -> DeferredRun {
        let before = self.transaction();
        if before.is_none() && self.is_clean() {
            // Each statement would commit by itself.
            let error = Error::new(ErrorKind::TransactionDoomed, "the transaction of the message has ended");
            return DeferredRun::Failed { index: None, error };
        }
        self.note_user_sql();
        let may_commit = commit.is_some() && self.is_clean();
        let request = deferred::run_deferred(statements, commit);
        let usual_cancellation = self.cancellation.replace(cancellation);
        let response = self.execute_watched(&request, before.unwrap_or_default(), RowCounts::Ignored).await;
        self.cancellation = usual_cancellation;
        let has_commit = self.end_watch();

        let mut response =
            response.unwrap_or_else(|error| Response { error: Some(error), ..Response::default() });
        let completed = take_completed(&mut response.results);
        let are_all_done = completed == Some(statements.len());
        // The request catches the errors of the users' statements and says how many have run. Any other error is ours.
        if are_all_done || completed.is_none() {
            refusals::report(&mut response, request.text());
        }
        let was_cancelled =
            matches!(response.error.as_ref().map(Error::kind), Some(ErrorKind::Timeout | ErrorKind::Closed));
        // After the last statement, an error of the server belongs to the commit.
        if are_all_done && (response.error.is_none() || (may_commit && self.is_clean() && !was_cancelled)) {
            return DeferredRun::Done(response);
        }
        let mut error = response.error.unwrap_or_else(|| {
            Error::new(ErrorKind::TransactionDoomed, "the server has not confirmed the deferred statements")
        });
        if may_commit && (are_all_done || !self.is_clean()) {
            let unknown = Error::new(ErrorKind::CommitUnknown, "the outcome of the commit is unknown");
            return DeferredRun::CommitUnknown(unknown.with_cause(error));
        }
        if !self.has_transaction(before) {
            error = self.note_ended_by_user(Some(error), has_commit).await;
        }
        DeferredRun::Failed { index: completed.filter(|index| *index < statements.len()), error }
    }
}

/// Removes the results of the users' statements, and returns how many of them have succeeded.
fn take_completed(results: &mut Results) -> Option<usize> {
    let mut sets = std::mem::take(results).into_sets();
    let marker = sets.iter().rposition(|set| set.columns() == [deferred::COMPLETED])?;
    *results = Results::new(sets.split_off(marker + 1), Vec::new());
    let completed: i32 = sets[marker].rows().first()?.get(deferred::COMPLETED).ok()?;
    usize::try_from(completed).ok()
}
