//! Dead letters and unsent messages in one form, and how they are searched and grouped.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::sync::Arc;

use axum::extract::{FromRequestParts, Path};
use axum::http::request::Parts;
use axum::response::{IntoResponse, Response};

use super::visit::{Fields, Visit};
use super::{Console, pages};
use crate::client::{Body, Broker, DeadLetter, DeadLetterCause, Error, SqlDateTime, UnsentMessage};

/// How many messages one page of a list reads and groups.
const WINDOW: u32 = 1_000;
/// The same for a search.
const SEARCHED: u32 = 10_000;

/// A table that keeps messages until an operator deals with them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Store {
    DeadLetters,
    Unsent,
}

impl FromRequestParts<Arc<Console>> for Store {
    type Rejection = Response;

    async fn from_request_parts(parts: &mut Parts, console: &Arc<Console>) -> Result<Self, Response> {
        let name = Path::<String>::from_request_parts(parts, console)
            .await
            .map(|Path(name)| name)
            .unwrap_or_default();
        if let Some(store) =
            [Self::DeadLetters, Self::Unsent].into_iter().find(|store| store.path()[1..] == name)
        {
            return Ok(store);
        }
        let Ok(visit) = Visit::from_request_parts(parts, console).await;
        Err(pages::not_found(visit).await.into_response())
    }
}

impl Store {
    pub(super) fn path(self) -> &'static str {
        self.either("/dead-letters", "/unsent")
    }

    pub(super) fn title(self) -> &'static str {
        self.either("Dead letters", "Unsent messages")
    }

    pub(super) fn noun(self) -> &'static str {
        self.either("dead letter", "unsent message")
    }

    pub(super) fn table(self) -> &'static str {
        self.either("dead_letters", "unsent")
    }

    /// The name of the action that delivers a message again.
    pub(super) fn requeue_label(self) -> &'static str {
        self.either("Requeue", "Resend")
    }

    pub(super) fn either<T>(self, dead_letters: T, unsent: T) -> T {
        match self {
            Self::DeadLetters => dead_letters,
            Self::Unsent => unsent,
        }
    }

    pub(super) async fn get(self, broker: &Broker, id: i64) -> Result<Option<Stored>, Error> {
        Ok(match self {
            Self::DeadLetters => broker.dead_letters().get(id).await?.map(Stored::from),
            Self::Unsent => broker.unsent().get(id).await?.map(Stored::from),
        })
    }

    pub(super) async fn replace_body(self, broker: &Broker, id: i64, body: &Body) -> Result<bool, Error> {
        match self {
            Self::DeadLetters => broker.dead_letters().replace_body(id, body).await,
            Self::Unsent => broker.unsent().replace_body(id, body).await,
        }
    }

    pub(super) async fn remove(self, broker: &Broker, id: i64) -> Result<bool, Error> {
        match self {
            Self::DeadLetters => broker.dead_letters().remove(id).await,
            Self::Unsent => broker.unsent().remove(id).await,
        }
    }

    async fn list(self, broker: &Broker, after: i64, limit: u32) -> Result<Vec<Stored>, Error> {
        Ok(match self {
            Self::DeadLetters => {
                broker.dead_letters().list(None, after, limit).await?.into_iter().map(Stored::from).collect()
            }
            Self::Unsent => broker.unsent().list(after, limit).await?.into_iter().map(Stored::from).collect(),
        })
    }

    /// The matches among the next messages after an id.
    pub(super) async fn page(self, broker: &Broker, filter: &Filter, after: i64) -> Result<Found, Error> {
        self.search(broker, filter, after, if *filter == Filter::default() { WINDOW } else { SEARCHED }).await
    }

    async fn search(self, broker: &Broker, filter: &Filter, after: i64, limit: u32) -> Result<Found, Error> {
        let mut messages = self.list(broker, after, limit).await?;
        let continues_after =
            messages.last().map(|last| last.id).filter(|_| messages.len() == limit as usize);
        messages.retain(|message| filter.matches(message));
        Ok(Found { messages, continues_after })
    }

    /// The ids of all matches in the table, in order.
    pub(super) async fn all_ids(self, broker: &Broker, filter: &Filter) -> Result<Vec<i64>, Error> {
        let (first, limit) = filter.id.map_or((0, SEARCHED), |id| (id.saturating_sub(1), 1));
        let (mut ids, mut next) = (Vec::new(), Some(first));
        while let Some(after) = next {
            let found = self.search(broker, filter, after, limit).await?;
            ids.extend(found.messages.iter().map(|message| message.id));
            next = found.continues_after.filter(|_| filter.id.is_none());
        }
        Ok(ids)
    }
}

pub(super) struct Found {
    pub(super) messages: Vec<Stored>,
    /// The last id that was read, if the table may have more.
    pub(super) continues_after: Option<i64>,
}

/// A dead letter or an unsent message.
pub(super) struct Stored {
    pub(super) id: i64,
    pub(super) at: SqlDateTime,
    /// The quoted queue of a dead letter, or the target service of an unsent message.
    pub(super) destination: String,
    pub(super) message_type: String,
    pub(super) reason: String,
    /// Whether it only waits for a consumer. Lists and their actions leave such a message out.
    is_requeued: bool,
    /// The other fields, each with its label.
    pub(super) details: Vec<(&'static str, String)>,
    /// `None` in a list.
    pub(super) body: Option<Body>,
}

impl From<DeadLetter> for Stored {
    fn from(letter: DeadLetter) -> Self {
        let details = vec![
            ("Cause", letter.cause.as_str().to_owned()),
            ("Attempts", letter.attempts.to_string()),
            ("Service", letter.service),
            ("Contract", letter.contract),
            ("Conversation", letter.conversation.as_uuid().to_string()),
            ("Sequence number", letter.sequence_number.to_string()),
        ];
        let is_requeued = letter.cause == DeadLetterCause::Requeued;
        let DeadLetter { id, parked, queue, message_type, reason, body, .. } = letter;
        Self { id, at: parked, destination: queue, message_type, reason, is_requeued, details, body }
    }
}

impl From<UnsentMessage> for Stored {
    fn from(message: UnsentMessage) -> Self {
        let mut details = vec![("From", message.from), ("Contract", message.contract)];
        details.extend(message.code.map(|code| ("Error code", code.to_string())));
        details.extend(message.conversation.map(|handle| ("Conversation", handle.as_uuid().to_string())));
        let UnsentMessage { id, noted, to, message_type, reason, body, .. } = message;
        Self { id, at: noted, destination: to, message_type, reason, is_requeued: false, details, body }
    }
}

/// The first line of a reason, with `#` for each word that starts with a digit and for each hexadecimal id. So
/// "order 17 has no address" and "order 18 has no address" are one group.
pub(super) fn reason_pattern(reason: &str) -> String {
    let line = reason.lines().next().unwrap_or_default().trim();
    let is_separator = |character: char| !character.is_alphanumeric() && character != '-';
    let mut pattern = String::new();
    for piece in line.split_inclusive(is_separator) {
        let word = piece.trim_end_matches(is_separator);
        let is_number = word.trim_start_matches('-').starts_with(|first: char| first.is_ascii_digit());
        let is_id = word.len() >= 8 && word.chars().all(|it| it.is_ascii_hexdigit() || it == '-');
        pattern.push_str(if is_number || is_id { "#" } else { word });
        // A form changes line breaks and NUL, and the pattern has to come back from one unchanged.
        pattern.extend(piece[word.len()..].chars().map(|it| if it.is_control() { ' ' } else { it }));
    }
    pattern
}

/// Messages with the same destination and reason.
pub(super) struct Group<'a> {
    pub(super) pattern: String,
    pub(super) oldest: &'a Stored,
    pub(super) count: usize,
}

/// The largest first.
pub(super) fn groups(messages: &[Stored]) -> Vec<Group<'_>> {
    let mut groups: HashMap<(&str, String), Group<'_>> = HashMap::new();
    for message in messages {
        let pattern = reason_pattern(&message.reason);
        let key = (message.destination.as_str(), pattern.clone());
        groups.entry(key).or_insert(Group { pattern, oldest: message, count: 0 }).count += 1;
    }
    let mut groups: Vec<_> = groups.into_values().collect();
    groups.sort_by_key(|group| (Reverse(group.count), group.oldest.id));
    groups
}

/// The messages that a list shows or an action changes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Filter {
    pub(super) id: Option<i64>,
    pub(super) destination: Option<String>,
    pub(super) pattern: Option<String>,
    /// A text, in lower case, that any field except the body contains.
    pub(super) search: Option<String>,
}

impl Filter {
    pub(super) fn from_fields(fields: &Fields) -> Self {
        Self {
            // Ids start at 1, so an invalid one selects nothing instead of everything.
            id: fields.get("id").map(|id| id.parse().unwrap_or(0)),
            destination: fields.get("to").map(str::to_owned),
            pattern: fields.get("reason").map(str::to_owned),
            search: Some(fields.text("q").trim().to_lowercase()).filter(|text| !text.is_empty()),
        }
    }

    pub(super) fn to_fields(&self) -> Vec<(&'static str, String)> {
        let Self { id, destination, pattern, search } = self.clone();
        let fields =
            [("id", id.map(|id| id.to_string())), ("to", destination), ("reason", pattern), ("q", search)];
        fields.into_iter().filter_map(|(name, value)| Some((name, value?))).collect()
    }

    fn matches(&self, message: &Stored) -> bool {
        let contains = |text: &String| {
            let fields = [&message.reason, &message.destination, &message.message_type].into_iter();
            let mut fields = fields.chain(message.details.iter().map(|(_, value)| value));
            fields.any(|field| field.to_lowercase().contains(text))
        };
        self.id.map_or(!message.is_requeued, |id| id == message.id)
            && self.destination.as_ref().is_none_or(|destination| *destination == message.destination)
            && self.pattern.as_ref().is_none_or(|pattern| *pattern == reason_pattern(&message.reason))
            && self.search.as_ref().is_none_or(contains)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_and_ids_do_not_split_a_group() {
        for (reason, pattern) in [
            ("order 17 has quantity -3.\nat line 4", "order # has quantity #."),
            ("no customer e58ed763-928c-4155-bee9-fdbaaadc15f3 in utf-8", "no customer # in utf-8"),
            ("Größe\t12ms\0", "Größe # "),
            ("", ""),
        ] {
            assert_eq!(reason_pattern(reason), pattern);
        }
    }

    #[test]
    fn an_invalid_id_selects_nothing() {
        assert_eq!(Filter::from_fields(&Fields::parse(b"id=x")).id, Some(0));
    }
}
