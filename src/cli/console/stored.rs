//! A common representation of dead letters and unsent messages, and how they are searched and grouped.

use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use axum::extract::{FromRequestParts, Path};
use axum::http::request::Parts;
use axum::response::Response;

use super::ids::{Ids, MAX_IDS};
use super::observation::{Observation, Total};
use super::visit::{Fields, Visit};
use super::{Console, pages, reasons};
use crate::admin::jobs::WebhookId;
use crate::admin::repairs::{Start, StoredTable};
use crate::admin::{Selector, parse_searched};
use crate::cli::preview::preview;
use crate::client::{Body, Broker, DeadLetter, DeadLetterCause, Error, SqlDateTime, UnsentMessage};

/// How many messages one page of a list reads and groups.
const WINDOW: u32 = 1_000;
/// How many messages one page of a search reads.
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
        Err(pages::not_found(Visit::from_request_parts(parts, console).await?).await)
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

    pub(super) fn table(self) -> StoredTable {
        self.either(StoredTable::DeadLetters, StoredTable::Unsent)
    }

    pub(super) fn total(self, seen: &Observation) -> Total {
        self.either(seen.dead_letters(), seen.unsent())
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

    pub(super) async fn previews(self, broker: &Broker, messages: &[Stored]) -> Result<Previews, Error> {
        let ids: Vec<i64> = messages.iter().map(|message| message.id).collect();
        let starts = broker.admin().body_starts(self.table(), &ids).await?;
        let bodies = starts.iter().map(|(id, start)| (*id, preview(start))).collect();
        Ok(Previews { bodies, job_ids: job_ids(broker, messages).await? })
    }

    /// The matches among the next messages before an id, newest first.
    pub(super) async fn page(self, broker: &Broker, filter: &Filter, before: i64) -> Result<Found, Error> {
        self.search(broker, filter, before, if *filter == Filter::default() { WINDOW } else { SEARCHED })
            .await
    }

    async fn search(self, broker: &Broker, filter: &Filter, before: i64, limit: u32) -> Result<Found, Error> {
        let admin = broker.admin();
        let all = Selector::default();
        let start = Start::Before(before);
        let mut messages: Vec<Stored> = match self {
            Self::DeadLetters => {
                admin.list_dead_letters(&all, start, limit).await?.into_iter().map(Stored::from).collect()
            }
            Self::Unsent => {
                admin.list_unsent(&all, start, limit).await?.into_iter().map(Stored::from).collect()
            }
        };

        let mut with_text = Ids::default();
        if let Some(text) = &filter.search
            && let Some((newest, oldest)) = messages.first().zip(messages.last())
        {
            let selector = Selector { either: Some(parse_searched(text).map_err(Error::config)?), ..all };
            with_text = Ids::from_iter(
                admin.selected_ids_in(&self.table().place(), &selector, oldest.id..=newest.id).await?,
            );
        }

        let continues_before =
            messages.last().map(|last| last.id).filter(|_| messages.len() == limit as usize);
        messages.retain(|message| filter.matches(message, &with_text));
        Ok(Found { messages, continues_before })
    }

    /// The newest [`MAX_IDS`] matches in the whole table.
    pub(super) async fn all(self, broker: &Broker, filter: &Filter) -> Result<Found, Error> {
        let ids = filter.ids.as_ref().map(Ids::as_slice);
        let lowest = ids.map_or(i64::MIN, |ids| ids.first().copied().unwrap_or(i64::MAX));
        let highest = ids.and_then(<[i64]>::last).map_or(i64::MAX, |id| id.saturating_add(1));
        let limit = if ids.is_some() { WINDOW } else { SEARCHED };
        let mut messages = Vec::new();
        let mut next = Some(highest);
        while let Some(before) = next.filter(|before| *before > lowest && messages.len() <= MAX_IDS) {
            let found = self.search(broker, filter, before, limit).await?;
            messages.extend(found.messages);
            next = found.continues_before;
        }
        let continues_before = messages.get(MAX_IDS).map(|left_out: &Stored| left_out.id + 1);
        messages.truncate(MAX_IDS);
        Ok(Found { messages, continues_before })
    }
}

/// The ids of the jobs that these messages were, by the number of the dead letter.
pub(super) async fn job_ids(broker: &Broker, messages: &[Stored]) -> Result<BTreeMap<i64, i64>, Error> {
    let letters: Vec<_> = messages.iter().filter_map(|it| Some((it.id, it.webhook_id?))).collect();
    broker.admin().jobs_of_letters(&letters).await
}

/// What a list reads only for the messages that it shows, by their numbers.
pub(super) struct Previews {
    /// The start of each body.
    pub(super) bodies: HashMap<i64, String>,
    pub(super) job_ids: BTreeMap<i64, i64>,
}

pub(super) struct Found {
    /// The newest first.
    pub(super) messages: Vec<Stored>,
    /// The last id that was read, if the table may have older rows.
    pub(super) continues_before: Option<i64>,
}

/// A dead letter or an unsent message.
pub(super) struct Stored {
    pub(super) id: i64,
    /// Only for a dead letter.
    webhook_id: Option<WebhookId>,
    pub(super) at: SqlDateTime,
    /// The quoted queue of a dead letter, or the target service of an unsent message.
    pub(super) destination: String,
    pub(super) message_type: String,
    pub(super) reason: String,
    /// The line of the reason that says what went wrong.
    pub(super) summary: String,
    /// Whether it has been requeued and waits for a consumer. Lists and actions leave such messages out.
    pub(super) is_requeued: bool,
    /// Whether it is a cancelled job, which is requeued only on its own or by its cause.
    pub(super) is_cancelled: bool,
    /// The other fields, each with its label.
    pub(super) details: Vec<(&'static str, String)>,
    /// `None` in a list.
    pub(super) body: Option<Body>,
}

impl From<DeadLetter> for Stored {
    fn from(letter: DeadLetter) -> Self {
        let webhook_id = Some(WebhookId::of(&letter));
        let details = vec![
            ("Cause", letter.cause.as_str().to_owned()),
            ("Attempts", letter.attempts.to_string()),
            ("Service", letter.service),
            ("Contract", letter.contract),
            ("Conversation", letter.conversation.as_uuid().to_string()),
            ("Sequence number", letter.sequence_number.to_string()),
        ];
        let is_requeued = letter.cause == DeadLetterCause::Requeued;
        let is_cancelled = letter.cause == DeadLetterCause::Cancelled;

        let DeadLetter { id, parked, queue, message_type, reason, body, .. } = letter;
        let summary = reasons::summary(&reason);
        Self {
            id,
            webhook_id,
            at: parked,
            destination: queue,
            message_type,
            reason,
            summary,
            is_requeued,
            is_cancelled,
            details,
            body,
        }
    }
}

impl From<UnsentMessage> for Stored {
    fn from(message: UnsentMessage) -> Self {
        let mut details = vec![("From", message.from), ("Contract", message.contract)];
        details.extend(message.code.map(|code| ("Error code", code.to_string())));
        details.extend(message.conversation.map(|handle| ("Conversation", handle.as_uuid().to_string())));
        let UnsentMessage { id, noted, to, message_type, reason, code, body, .. } = message;
        let mut summary = reasons::summary(&reason);
        summary.extend(code.map(|code| format!(" (error {code})")));
        Self {
            id,
            webhook_id: None,
            at: noted,
            destination: to,
            message_type,
            reason,
            summary,
            is_requeued: false,
            is_cancelled: false,
            details,
            body,
        }
    }
}

/// Messages with the same destination and reason.
pub(super) struct Group<'a> {
    pub(super) pattern: String,
    pub(super) label: reasons::Label,
    pub(super) newest: &'a Stored,
    pub(super) count: usize,
}

/// Groups messages, with the group of the newest message first. `messages` must be sorted newest first.
pub(super) fn groups(messages: &[Stored]) -> Vec<Group<'_>> {
    let mut groups: HashMap<(&str, bool, String), Group<'_>> = HashMap::new();
    for message in messages {
        let pattern = reasons::pattern(&message.summary);
        let key = (message.destination.as_str(), message.is_cancelled, pattern.clone());
        let label = reasons::Label::default();
        let group = groups.entry(key).or_insert(Group { pattern, label, newest: message, count: 0 });
        group.label.add(&message.summary);
        group.count += 1;
    }
    let mut groups: Vec<_> = groups.into_values().collect();
    groups.sort_by_key(|group| Reverse(group.newest.id));
    groups
}

/// The messages that a list shows or an action changes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Filter {
    pub(super) ids: Option<Ids>,
    pub(super) destination: Option<String>,
    pub(super) pattern: Option<String>,
    /// A text in the body, or in any case in another field.
    pub(super) search: Option<String>,
    pub(super) cause: Option<Cause>,
}

/// Whether a dead letter has failed or was cancelled.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Cause {
    Failed,
    Cancelled,
}

impl Cause {
    pub(super) fn word(self) -> &'static str {
        match self {
            Self::Failed => "failed",
            Self::Cancelled => "cancelled",
        }
    }
}

impl Filter {
    pub(super) fn from_fields(fields: &Fields) -> Self {
        let names_rows = fields.get("id").is_some() || fields.get("ticked").is_some();
        Self {
            // An invalid id, or a form without a ticked row, selects nothing instead of everything.
            ids: names_rows.then(|| fields.all("id").filter_map(|id| id.parse().ok()).collect()),
            destination: fields.get("to").map(str::to_owned),
            pattern: fields.get("reason").map(str::to_owned),
            search: Some(fields.text("q").trim().to_owned()).filter(|text| !text.is_empty()),
            cause: [Cause::Failed, Cause::Cancelled]
                .into_iter()
                .find(|cause| cause.word() == fields.text("cause")),
        }
    }

    /// The fields of the list on which an action began.
    pub(super) fn list_fields(query: &Fields) -> Vec<(&'static str, String)> {
        Self::from_fields(&query.of_list()).to_fields()
    }

    /// The filter as form fields, without the ids.
    pub(super) fn to_fields(&self) -> Vec<(&'static str, String)> {
        let Self { destination, pattern, search, .. } = self.clone();
        let cause = self.cause.map(|cause| cause.word().to_owned());
        let fields = [("to", destination), ("reason", pattern), ("q", search), ("cause", cause)];
        fields.into_iter().filter_map(|(name, value)| Some((name, value?))).collect()
    }

    /// `with_text` has the messages in whose body or reason the server has found the searched text.
    fn matches(&self, message: &Stored, with_text: &Ids) -> bool {
        let contains = |text: &String| {
            let fields = [&message.destination, &message.message_type].into_iter();
            let mut fields = fields.chain(message.details.iter().map(|(_, value)| value));
            let text = text.to_lowercase();
            with_text.contains(message.id) || fields.any(|field| field.to_lowercase().contains(&text))
        };
        !message.is_requeued
            && self.cause.is_none_or(|cause| message.is_cancelled == (cause == Cause::Cancelled))
            && self.ids.as_ref().is_none_or(|ids| ids.contains(message.id))
            && self.destination.as_ref().is_none_or(|destination| *destination == message.destination)
            && self.pattern.as_ref().is_none_or(|pattern| *pattern == reasons::pattern(&message.summary))
            && self.search.as_ref().is_none_or(contains)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_invalid_id_or_no_ticked_row_selects_nothing() {
        for query in ["id=x", "ticked=1"] {
            assert_eq!(Filter::from_fields(&Fields::parse(query.as_bytes())).ids, Some(Ids::default()));
        }
    }
}
