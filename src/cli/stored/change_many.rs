//! Applies one change to many stored messages, and reports progress and failures.

use super::unsent::Resender;
use crate::admin::repairs::RowChange;
use crate::cli::exit::{CliError, ExitStatus};
use crate::cli::{progress, terminal};
use crate::client::{Broker, Error, counted};

/// A change to stored messages. Each message has a transaction of its own, so it is either changed or untouched.
#[derive(Clone, Copy)]
pub(in crate::cli) enum Change<'a> {
    /// The server changes many rows in one request.
    Rows(&'a Broker, RowChange),
    /// Sends each dead letter again, on a new dialog from this service.
    SendFrom(&'a Broker, &'a str),
    /// Sends each unsent message again.
    Resend(&'a Resender),
}

impl Change<'_> {
    /// Applies the change to the first of these messages, and to as many of the next ones as fit into its request.
    /// Returns for each of those whether it was changed. An error belongs to the first message.
    pub(in crate::cli) async fn apply_to_next(self, ids: &[i64]) -> Result<Vec<bool>, Error> {
        let Some(&first) = ids.first() else { return Ok(Vec::new()) };
        match self {
            Self::Rows(broker, change) => broker.admin().change_next_rows(ids, change).await,
            Self::SendFrom(broker, from) => broker.admin().send_next_letters(ids, from).await,
            Self::Resend(resender) => Ok(vec![resender.send(first).await?]),
        }
    }
}

/// Applies `change` to each of these messages. A message that fails is reported and skipped, and a lost connection
/// stops the command.
///
/// It takes all ids in advance, because a message that fails again returns to the table with a new number.
pub(super) async fn change_many(
    noun: &str,
    verb: &str,
    mut ids: &[i64],
    change: Change<'_>,
) -> Result<ExitStatus, CliError> {
    let bar = progress::counter(format!("{noun}s {verb}"));
    let mut done = 0;
    let mut failed = 0;
    while !ids.is_empty() {
        let finished = match change.apply_to_next(ids).await {
            Ok(outcomes) => {
                // Another session has handled the unchanged ones first.
                done += outcomes.iter().filter(|is_changed| **is_changed).count();
                outcomes.len()
            }
            Err(error) if error.is_unreachable() => return Err(error.into()),
            Err(error) => {
                failed += 1;
                bar.suspend(|| terminal::complain(&error));
                1
            }
        };
        bar.inc(finished as u64);
        ids = &ids[finished..];
    }

    bar.finish_and_clear();
    terminal::remark(format_args!("{} {verb}", counted(done, noun)));
    Ok(if failed == 0 { ExitStatus::Done } else { ExitStatus::NotWell })
}
