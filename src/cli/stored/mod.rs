//! The commands for the library's tables (`sql/`): dead letters, unsent messages and unanswered requests.
//! Also `drain`, which waits until no message is pending, or until the work of a queue is done.

mod add_dead_letters;
mod change_many;
mod dead_letters;
mod drain;
mod drain_queue;
mod requests;
mod shown;
mod unsent;

#[cfg(feature = "console")]
pub(super) use {change_many::Change, dead_letters::will_be_read, unsent::Resender};

pub(super) use dead_letters::{Command as DeadLetterCommand, run as dead_letters};
pub(super) use drain::{DrainArguments, drain};
pub(super) use requests::{RequestsArguments, requests};
pub(super) use shown::ShownLetter;
pub(super) use unsent::{Command as UnsentCommand, run as unsent};

use crate::client::{Broker, Error, SqlDateTime};

/// Which part of a table is listed.
#[derive(Debug, clap::Args)]
struct Page {
    /// List only rows whose first column is above this number
    #[arg(long, value_name = "NUMBER", default_value_t = 0)]
    after: i64,
    /// Maximum number of rows
    #[arg(long, value_name = "NUMBER", default_value_t = 100)]
    max: u32,
    /// Print one JSON object per line
    #[arg(long)]
    json: bool,
}

/// The ages of stored rows count up to this time, because this machine's clock may differ.
async fn server_time(broker: &Broker) -> Result<SqlDateTime, Error> {
    broker.execute("SELECT SYSUTCDATETIME();", &[]).await?.scalar()
}
