//! The ids that `ssbroker jobs` prints and takes. Pure.

use std::fmt;
use std::str::FromStr;

use super::Job;
use crate::admin::{Place, Selector};
use crate::client::{ConversationHandle, DeadLetter};

/// Each table numbers its rows, so all but those of jobs need a prefix. A finished job keeps its id.
const PREFIXES: [(&str, Place); 4] = [
    ("retries", Place::Retries),
    ("requeued", Place::DeadLetters),
    ("sql", Place::DelayedBySql),
    ("lib", Place::DelayedByLibrary),
];

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct JobId {
    pub(crate) place: Place,
    pub(crate) number: i64,
}

impl JobId {
    pub(crate) fn of(job: &Job) -> Self {
        Self { place: job.table.place(), number: job.id }
    }

    /// The numbers of those ids that belong to a place.
    pub(crate) fn numbers_in(ids: &[Self], place: &Place) -> Vec<i64> {
        ids.iter().filter(|id| prefix(&id.place) == prefix(place)).map(|id| id.number).collect()
    }

    pub(crate) fn is_delayed(&self) -> bool {
        matches!(self.place, Place::DelayedBySql | Place::DelayedByLibrary)
    }
}

fn prefix(place: &Place) -> Option<&'static str> {
    PREFIXES.into_iter().find(|(_, known)| known == place).map(|(prefix, _)| prefix)
}

impl FromStr for JobId {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        const INVALID: &str = "an id looks like 12, retries-12, requeued-12, sql-12 or lib-12";
        if WebhookId::parse(text).is_some() {
            return Err(
                "this is a webhook-id; `ssbroker jobs show ID` takes it, and prints the id of its job",
            );
        }
        let (place, number) = match text.split_once('-') {
            None => (Place::Jobs, text),
            Some((prefix, number)) => {
                let (_, place) = PREFIXES.into_iter().find(|(known, _)| *known == prefix).ok_or(INVALID)?;
                (place, number)
            }
        };
        Ok(Self { place, number: number.parse().map_err(|_| INVALID)? })
    }
}

impl fmt::Display for JobId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match prefix(&self.place) {
            Some(prefix) => write!(f, "{prefix}-{}", self.number),
            None => write!(f, "{}", self.number),
        }
    }
}

/// A bare id is a number in JSON, and any other is a string.
impl serde::Serialize for JobId {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match prefix(&self.place) {
            Some(_) => serializer.collect_str(self),
            None => serializer.serialize_i64(self.number),
        }
    }
}

/// The header `webhook-id` of an HTTP request. A message keeps both of its parts in every table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct WebhookId {
    pub(crate) conversation: ConversationHandle,
    pub(crate) sequence: i64,
}

impl WebhookId {
    pub(crate) fn of(letter: &DeadLetter) -> Self {
        Self { conversation: letter.conversation, sequence: letter.sequence_number }
    }

    pub(crate) fn parse(text: &str) -> Option<Self> {
        let (handle, sequence) = text.strip_prefix("msg_")?.split_once('_')?;
        let conversation = ConversationHandle::from_uuid(handle.parse().ok()?);
        Some(Self { conversation, sequence: sequence.parse().ok()? })
    }

    pub(crate) fn selector(self) -> Selector {
        Selector { message: Some((self.conversation, self.sequence)), ..Selector::default() }
    }
}

impl fmt::Display for WebhookId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "msg_{}_{}", self.conversation.as_uuid().simple(), self.sequence)
    }
}
