//! Whether anything will read a dead letter that is requeued.
//!
//! A requeued letter stays in its table, where only ssbroker's consumers look for it. A program that runs RECEIVE never gets it.

use super::statements::repairs as texts;
use super::{Admin, Selector};

use crate::client::Result;

/// From the best case to the worst.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Readers {
    /// A consumer of ssbroker reads the queue of each letter.
    Consumers,
    /// The database cannot tell for some.
    Unknown,
    /// No consumer has attempted this letter, and none is recorded for its queue.
    Missing { letter: i64, queue: String },
}

impl Readers {
    /// `unproven` is a letter of this queue that no consumer has attempted.
    fn of_queue(queue: String, has_consumer: Option<bool>, unproven: Option<i64>) -> Self {
        match (has_consumer, unproven) {
            (Some(true), _) => Self::Consumers,
            (Some(false), Some(letter)) => Self::Missing { letter, queue },
            // A consumer has attempted the letters, but another reader may have replaced it.
            (Some(false), None) => Self::Unknown,
            (None, _) => Self::Unknown,
        }
    }
}

impl Admin<'_> {
    /// The worst case among the selected dead letters.
    pub(crate) async fn readers_of(self, selector: &Selector) -> Result<Readers> {
        let mut worst = Readers::Consumers;
        for row in self.rows(&texts::readers(selector)).await? {
            let readers =
                Readers::of_queue(row.get("queue_name")?, row.get("has_consumer")?, row.get("unproven")?);
            worst = worst.max(readers);
        }
        Ok(worst)
    }
}
