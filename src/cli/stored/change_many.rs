//! Applies one change to many stored messages, and reports progress and failures.

use std::future::Future;

use crate::cli::exit::{CliError, ExitStatus};
use crate::cli::{progress, terminal};
use crate::client::Error;

/// Applies `change` to each of these messages. `change` returns whether the message existed. A message that fails is
/// reported and skipped, and a lost connection stops the command.
///
/// It takes all ids in advance, because a message that fails again returns to the table with a new number.
pub(super) async fn change_many<C>(
    what: &'static str,
    ids: Vec<i64>,
    mut change: impl FnMut(i64) -> C,
) -> Result<ExitStatus, CliError>
where
    C: Future<Output = Result<bool, Error>>,
{
    let bar = progress::counter(what);
    let (mut done, mut failed) = (0_u64, 0_u64);
    for id in ids {
        match change(id).await {
            Ok(true) => done += 1,
            // Another session handled it first.
            Ok(false) => {}
            Err(error) if error.is_unreachable() => return Err(error.into()),
            Err(error) => {
                failed += 1;
                bar.suspend(|| terminal::complain(&error));
            }
        }
        bar.inc(1);
    }
    bar.finish_and_clear();
    terminal::remark(format_args!("{done} {what}"));
    Ok(if failed == 0 { ExitStatus::Done } else { ExitStatus::NotWell })
}
