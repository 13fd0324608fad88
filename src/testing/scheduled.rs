//! Reads the messages that wait in the database for their time.

use std::time::Duration;

use super::handled::ScheduledMessage;
use crate::client::{Broker, Result, Row};

/// A message without its delay, so that it stays equal while time passes.
#[derive(PartialEq)]
struct Stored {
    id: String,
    message: ScheduledMessage,
}

/// The waiting messages at one moment, each with its delay.
pub(super) struct Scheduled(Vec<(Stored, Duration)>);

impl Scheduled {
    /// Lets the pump send what is due, so that a later look at the queues finds those messages.
    pub(super) async fn read(broker: &Broker) -> Result<Self> {
        // The second wait is for a message that becomes due, and leaves its table, just before the query.
        const READ: &str =
            concat!("EXEC sp_executesql @P1;\n", include_str!("scheduled.sql"), "EXEC sp_executesql @P1;");
        let rows = broker.execute(READ, &[include_str!("wait_for_pump.sql").into()]).await?.into_rows();
        rows.iter().map(read_row).collect::<Result<_>>().map(Self)
    }

    /// The messages that are new or have changed.
    pub(super) fn since(mut self, before: &Self) -> Vec<ScheduledMessage> {
        self.0.retain(|(stored, _)| before.0.iter().all(|(earlier, _)| earlier != stored));
        self.0.into_iter().map(|(stored, delay)| ScheduledMessage { delay, ..stored.message }).collect()
    }
}

fn read_row(row: &Row) -> Result<(Stored, Duration)> {
    let message = ScheduledMessage {
        name: row.get("name")?,
        cron: row.get("cron")?,
        delay: Duration::ZERO,
        service: row.get("service")?,
        message_type: row.get("message_type")?,
        body: row.get::<Option<Vec<u8>>>("body")?.unwrap_or_default().into(),
    };
    let milliseconds = u64::try_from(row.get::<i64>("milliseconds")?).unwrap_or(0);
    let delay = Duration::from_secs((milliseconds + 500) / 1_000);
    Ok((Stored { id: row.get("id")?, message }, delay))
}
