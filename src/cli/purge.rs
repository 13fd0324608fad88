//! What `dlq purge`, `jobs purge` and `unsent purge` have in common.

use std::time::Duration;

use super::exit::{CliError, ExitStatus};
use super::selector::{LISTED, given_ids};
use super::{progress, terminal};
use crate::activator::config::parse_duration;
use crate::admin::jobs::JOB_BATCH;
use crate::admin::{Place, Selector};
use crate::client::{Broker, QueueName, counted};

#[derive(Debug, clap::Args)]
pub(super) struct Purge {
    /// Numbers, as the list shows them
    #[arg(value_name = "NUMBER", conflicts_with = "all")]
    ids: Vec<i64>,
    /// Select all messages that the other options leave
    #[arg(long)]
    all: bool,
    /// Select messages that are older than this, such as 30d or 12h
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    older_than: Option<Duration>,
    /// Confirm; without this option the command only lists the messages
    #[arg(long)]
    pub(super) yes: bool,
}

/// The options of which a purge needs one, so that it never deletes everything by default.
pub(super) fn selection() -> clap::ArgGroup {
    clap::ArgGroup::new("selection")
        .args(["ids", "all", "older_than", "containing", "error"])
        .required(true)
        .multiple(true)
}

impl Purge {
    pub(super) fn narrow(&self, selector: Selector) -> Selector {
        Selector { ids: given_ids(&self.ids), older_than: self.older_than, ..selector }
    }

    /// Deletes the selected rows, or counts them in a dry run. `noun` is the name of one row.
    pub(super) async fn run(
        &self,
        broker: &Broker,
        place: &Place,
        selector: &Selector,
        noun: &str,
    ) -> Result<ExitStatus, CliError> {
        let ids = broker.admin().selected_ids(place, selector).await?;
        // A misspelt queue must not pass for an erasure. Routine cleaning by age may outlive its queue.
        if ids.is_empty()
            && self.older_than.is_none()
            && let Some(queue) = &selector.queue
            && broker.admin().queue_access(&QueueName::new(queue)?).await?.is_missing()
        {
            return Err(CliError::failed(format!("no {noun}s are selected; check the name in --queue")));
        }

        if self.yes {
            remove(broker, place, selector, &ids, noun).await?;
        } else {
            let listed = if ids.len() > LISTED as usize {
                format!(", of which {LISTED} are listed")
            } else {
                String::new()
            };
            terminal::remark(format_args!("would remove {}{listed}; add --yes to confirm", ids.len()));
        }

        let missing: Vec<String> =
            self.ids.iter().filter(|id| ids.binary_search(id).is_err()).map(i64::to_string).collect();
        if missing.is_empty() {
            return Ok(ExitStatus::Done);
        }
        Err(CliError::failed(format!("not among the selected {noun}s: {}", missing.join(", "))))
    }
}

async fn remove(
    broker: &Broker,
    place: &Place,
    selector: &Selector,
    ids: &[i64],
    noun: &str,
) -> Result<(), CliError> {
    let bar = progress::counter(format!("{noun}s"));
    let mut removed = 0;
    for batch in ids.chunks(JOB_BATCH as usize) {
        removed += broker.admin().purge(place, selector, batch).await.map_err(|error| {
            CliError::from(error)
                .after(format_args!("stopped after at least {removed} of {}", counted(ids.len(), noun)))
        })?;
        bar.inc(batch.len() as u64);
    }
    bar.finish_and_clear();

    terminal::remark(format_args!("{} removed", counted(removed, noun)));
    if let moved @ 1.. = (ids.len() as u64).saturating_sub(removed) {
        terminal::remark(format_args!(
            "another session has meanwhile requeued, sent or removed {moved} more"
        ));
    }
    Ok(())
}
