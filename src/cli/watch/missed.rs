//! Reports the queues of a watch that have missed events, because they were dropped or a dead letter was deleted.

use crate::cli::terminal;
use crate::client::{Broker, Error, QueueName, WATCH_SCHEMA};
use crate::printable::shell_command;

const REASONS: &str = "SELECT reason FROM [ssbroker_internal].[watch_problems] WHERE watch_name = @P1 AND kind = 'queue' ORDER BY reason;";

pub(in crate::cli) fn reload_command(watch: &str) -> String {
    shell_command("watch reload", &[watch], "--yes")
}

/// Says how to repair the watch if one of its queues has missed events, and returns whether one has.
pub(super) async fn report(broker: &Broker, watch: &str) -> Result<bool, Error> {
    let rows = broker.execute(REASONS, &[watch.into()]).await?.into_rows();
    let reasons = rows.iter().map(|row| row.get(0)).collect::<Result<Vec<String>, _>>()?;
    if !reasons.is_empty() {
        terminal::remark(format_args!(
            "the watch {watch} is stale, because {}; `{}` repairs the copies",
            reasons.join(", and "),
            reload_command(watch)
        ));
    }
    Ok(!reasons.is_empty())
}

/// Each queue of a watch that has dead letters, after the name of its watch. With `only`, just that queue. There is none
/// for a login that cannot read the state of watches.
pub(in crate::cli) async fn queues_with_dead_letters(
    broker: &Broker,
    only: Option<&QueueName>,
) -> Result<Vec<(String, QueueName)>, Error> {
    let folded = |queue: &QueueName| queue.quoted().to_lowercase();
    let mut found = Vec::new();
    for it in broker.look_at(&["watches"]).await?.watch_queues {
        if it.dead_letters == 0 {
            continue;
        }
        let Some(watch) = it.watch else { continue };
        let queue = QueueName::in_schema(WATCH_SCHEMA, it.name.as_str())?;
        if only.is_none_or(|only| folded(only) == folded(&queue)) {
            found.push((watch, queue));
        }
    }
    Ok(found)
}
