//! Commands that inspect a running broker: queues, dialogs, pending messages, waits, and a live view of them all.
//!
//! Each takes one partial snapshot (`crate::client::inspect::snapshot`) without locks or scans, so its cost does not
//! depend on the number of messages. `view` turns it into rows, and each command's file prints them.

pub(super) mod dialogs;
pub(super) mod outbox;
pub(super) mod queues;
pub(super) mod top;
pub(super) mod view;
pub(super) mod waits;

use serde::Serialize;

use super::environment::Environment;
use super::exit::{CliError, ExitStatus};
use super::server::ServerArguments;
use super::table::{narrow, table};
use super::terminal;
use crate::client::inspect::snapshot::Snapshot;

/// What every look takes.
#[derive(Debug, clap::Args)]
pub(super) struct Arguments {
    #[command(flatten)]
    server: ServerArguments,
    /// Print one JSON object per line
    #[arg(long)]
    json: bool,
}

impl Arguments {
    async fn look(&self, environment: &Environment, parts: &[&str]) -> Result<Snapshot, CliError> {
        Ok(self.server.connect(environment).await?.look_at(parts).await?)
    }
}

/// Prints rows as JSON or as a table. An empty table is replaced by the text `nothing`.
pub(super) fn show<T: Serialize, const N: usize>(
    is_json: bool,
    rows: &[T],
    heading: [&str; N],
    cells: impl Fn(&T) -> [String; N],
    nothing: &str,
) -> Result<ExitStatus, CliError> {
    if is_json {
        for row in rows {
            let line = serde_json::to_string(row);
            terminal::say(
                line.map_err(|error| CliError::usage("cannot write the output as JSON").because(error))?,
            );
        }
    } else if rows.is_empty() {
        terminal::remark(nothing);
    } else {
        terminal::say(in_columns(rows, heading, cells).trim_end());
    }
    Ok(ExitStatus::Done)
}

/// A table that is shortened to fit a terminal, and is complete in a pipe or a file.
fn in_columns<T, const N: usize>(
    rows: &[T],
    heading: [&str; N],
    cells: impl Fn(&T) -> [String; N],
) -> String {
    let mut all = vec![heading.map(str::to_owned)];
    all.extend(rows.iter().map(cells));
    if console::Term::stdout().is_term() {
        narrow(&mut all);
    }
    table(&all)
}

/// Reports on standard error which data this login cannot see, and the permission it needs.
fn remark_hidden(is_hidden: bool, what: &str, right: &str) {
    if is_hidden {
        terminal::remark(format_args!("{what}: not visible to this login without {right}"));
    }
}
