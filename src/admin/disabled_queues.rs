//! What the activator reads and changes to re-enable a queue that the server has disabled.

use std::time::Duration;

use super::Admin;
use super::statements::disabled_queues as texts;
use crate::client::error::Result;
use crate::client::values::QueueLocation;

/// By how many milliseconds two readings of the server's clock can disagree.
const CLOCK_TOLERANCE: i64 = 100;

/// How far an active/standby pair has got with a BROKER_QUEUE_DISABLED event. The numbers are stored.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum EventStage {
    /// The queue has been seen enabled since.
    Cleared = 0,
    Waiting = 1,
    /// The queue was re-enabled too often, and stays disabled.
    GivenUp = 2,
}

/// The row of a queue's latest event.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct EventRow {
    /// Increases with each event.
    pub(crate) beat: i64,
    pub(crate) stage: EventStage,
    /// The time since the row was last written, by the server's clock.
    pub(crate) age: Duration,
}

impl Admin<'_> {
    /// Enables a queue, and waits only briefly for other sessions' locks.
    pub(crate) async fn reenable_queue(self, queue: &QueueLocation) -> Result<()> {
        self.rows(&texts::enable(queue)).await.map(drop)
    }

    /// The time that has at least passed since the server posted an event with this `PostTime`.
    pub(crate) async fn event_age(self, post_time: &str) -> Result<Duration> {
        let row = self.only_row(&texts::event_age(post_time)).await?;
        Ok(least_age([row.get("if_local")?, row.get("if_utc")?]))
    }

    /// Records a new event in the row of this name. `queue` is only for people who read the table.
    pub(crate) async fn record_event(self, name: &str, queue: &str) -> Result<()> {
        self.rows(&texts::record_event(name, queue, EventStage::Waiting as i32)).await.map(drop)
    }

    /// Reads the row of this name, if an event was ever recorded in it.
    pub(crate) async fn read_event(self, name: &str) -> Result<Option<EventRow>> {
        let Some(row) = self.rows(&texts::read_event(name)).await?.pop() else { return Ok(None) };
        let number: i32 = row.get("stage")?;
        let stage = [EventStage::Waiting, EventStage::GivenUp].into_iter().find(|it| *it as i32 == number);
        let age = Duration::from_millis(u64::try_from(row.get::<i64>("age")?).unwrap_or_default());
        Ok(Some(EventRow { beat: row.get("beat")?, stage: stage.unwrap_or(EventStage::Cleared), age }))
    }

    /// Sets the stage of the event that was read with this `beat`, and renews its time.
    pub(crate) async fn mark_event(self, name: &str, beat: i64, stage: EventStage) -> Result<()> {
        self.rows(&texts::mark_event(name, beat, stage as i32)).await.map(drop)
    }
}

/// That `PostTime` is the server's local time is assumed from one sample. So the shortest age applies that does not put
/// the event into the future.
fn least_age(milliseconds: [Option<i64>; 2]) -> Duration {
    let least = milliseconds.into_iter().flatten().filter(|age| *age > -CLOCK_TOLERANCE).min();
    Duration::from_millis(least.and_then(|age| u64::try_from(age - CLOCK_TOLERANCE).ok()).unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::least_age;

    #[test]
    fn no_time_zone_makes_an_event_look_older_than_it_is() {
        const HOUR: i64 = 3_600_000;
        for offset in [-5 * HOUR, 0, 2 * HOUR] {
            assert_eq!(least_age([Some(5_100), Some(5_100 + offset)]).as_millis(), 5_000);
            assert_eq!(least_age([Some(-2 + offset), Some(-2)]).as_millis(), 0);
        }
        assert!(least_age([None, None]).is_zero());
    }
}
