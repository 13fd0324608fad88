//! `waits`: what the server's broker waits for, and whether that is healthy.

use serde::Serialize;

use super::{Arguments, show};
use crate::cli::environment::Environment;
use crate::cli::exit::{CliError, ExitStatus};
use crate::client::inspect::snapshot::Snapshot;
use crate::diagnosis::{WAIT_TYPES, is_trouble};

/// The snapshot parts that this command needs.
pub(super) const PARTS: &[&str] = &["waits"];

/// One wait type since the start of the server.
#[derive(Debug, Serialize)]
pub(super) struct WaitRow {
    pub(super) wait: String,
    pub(super) count: i64,
    pub(super) average_ms: i64,
    pub(super) trouble: bool,
    means: Option<&'static str>,
    healthy: Option<&'static str>,
}

pub(in crate::cli) async fn run(
    arguments: &Arguments,
    environment: &Environment,
) -> Result<ExitStatus, CliError> {
    let seen = arguments.look(environment, PARTS).await?;
    if !seen.server.sees_server_state {
        return Err(CliError::refused("viewing waits needs VIEW SERVER STATE"));
    }
    if let Some(unread) = seen.unread.first() {
        return Err(CliError::failed(format!("cannot read the server's waits: {}", unread.reason)));
    }
    let heading = ["", "wait type", "count", "average", "waits for", "healthy"];
    show(arguments.json, &waits(&seen), heading, cells, "the server reports no Service Broker waits")
}

pub(super) fn waits(seen: &Snapshot) -> Vec<WaitRow> {
    let row = |it: &crate::client::inspect::snapshot::Wait| {
        let known = WAIT_TYPES.iter().find(|known| known.name == it.name);
        WaitRow {
            wait: it.name.clone(),
            count: it.count,
            average_ms: it.milliseconds / it.count.max(1),
            trouble: is_trouble(it),
            means: known.map(|known| known.means),
            healthy: known.map(|known| known.healthy),
        }
    };
    let mut rows: Vec<WaitRow> = seen.waits.iter().map(row).collect();
    rows.sort_by(|one, other| (!one.trouble, &one.wait).cmp(&(!other.trouble, &other.wait)));
    rows
}

fn cells(row: &WaitRow) -> [String; 6] {
    [
        if row.trouble { "!" } else { "" }.to_owned(),
        row.wait.clone(),
        row.count.to_string(),
        format!("{} ms", row.average_ms),
        row.means.unwrap_or("-").to_owned(),
        row.healthy.unwrap_or("-").to_owned(),
    ]
}
