//! Formats stored messages for people and scripts. Pure: ages count up to the server's time `now`.

use serde::Serialize;

use crate::activator::{BodyFields, Content, Decoding, rfc3339};
use crate::cli::preview::hex_lines;
use crate::cli::table::table;
use crate::client::{DeadLetter, RememberedRequest, SqlDateTime, UnsentMessage};
use crate::diagnosis::age;

/// A dead letter.
#[derive(Serialize)]
pub(in crate::cli) struct ShownLetter<'a> {
    #[serde(skip)]
    content: Option<Content<'a>>,
    id: i64,
    #[serde(skip)]
    since: SqlDateTime,
    parked: String,
    queue: &'a str,
    service: &'a str,
    contract: &'a str,
    #[serde(rename = "type")]
    message_type: &'a str,
    conversation: String,
    group: String,
    sequence: i64,
    attempts: u32,
    cause: &'static str,
    reason: &'a str,
    length: u64,
    /// `None` in a list.
    #[serde(flatten)]
    body: Option<BodyFields>,
}

impl<'a> ShownLetter<'a> {
    pub(in crate::cli) fn of(letter: &'a DeadLetter, decoding: Decoding) -> Self {
        Self {
            content: letter.body.as_ref().map(|body| Content::of(body, decoding)),
            id: letter.id,
            since: letter.parked,
            parked: rfc3339(letter.parked),
            queue: &letter.queue,
            service: &letter.service,
            contract: &letter.contract,
            message_type: &letter.message_type,
            conversation: letter.conversation.as_uuid().to_string(),
            group: letter.group.as_uuid().to_string(),
            sequence: letter.sequence_number,
            attempts: letter.attempts,
            cause: letter.cause.as_str(),
            reason: &letter.reason,
            length: letter.body_length,
            body: letter.body.as_ref().map(|body| Content::of(body, decoding).into_fields()),
        }
    }

    /// The whole letter for a person to read. Its own facts follow the given ones.
    pub(in crate::cli) fn page(&self, mut facts: Vec<(&str, String)>) -> String {
        facts.extend([
            ("Dead letter", self.id.to_string()),
            ("Queue", self.queue.to_owned()),
            ("Cause", self.cause.to_owned()),
            ("Since (UTC)", self.parked.clone()),
            ("Attempts", self.attempts.to_string()),
            ("Type", self.message_type.to_owned()),
            ("Service", self.service.to_owned()),
            ("Contract", self.contract.to_owned()),
            ("Conversation", self.conversation.clone()),
            ("Sequence number", self.sequence.to_string()),
        ]);
        let mut body = String::new();
        if let Some(content) = &self.content {
            for (name, value) in content.headers() {
                facts.push(("Header", format!("{name}: {}", String::from_utf8_lossy(value))));
            }
            body = content.text().map_or_else(|| hex_lines(content.bytes()), |text| text.text.into_owned());
        }

        let rows: Vec<_> = facts.into_iter().map(|(label, value)| [label.to_owned(), value]).collect();
        format!("{}\n\nReason:\n{}\n\nBody:\n{body}", table(&rows).trim_end(), self.reason)
    }

    pub(super) const HEADING: [&'static str; 7] =
        ["number", "age", "queue", "type", "attempts", "cause", "reason"];

    pub(super) fn cells(&self, now: SqlDateTime) -> [String; 7] {
        [
            self.id.to_string(),
            ago(self.since, now),
            self.queue.to_owned(),
            self.message_type.to_owned(),
            self.attempts.to_string(),
            self.cause.to_owned(),
            first_line(self.reason),
        ]
    }
}

/// A message that was not sent.
#[derive(Serialize)]
pub(super) struct ShownUnsent<'a> {
    id: i64,
    #[serde(skip)]
    since: SqlDateTime,
    noted: String,
    from: &'a str,
    to: &'a str,
    contract: &'a str,
    #[serde(rename = "type")]
    message_type: &'a str,
    code: Option<i32>,
    reason: &'a str,
    length: u64,
}

impl<'a> ShownUnsent<'a> {
    pub(super) fn of(message: &'a UnsentMessage) -> Self {
        Self {
            id: message.id,
            since: message.noted,
            noted: rfc3339(message.noted),
            from: &message.from,
            to: &message.to,
            contract: &message.contract,
            message_type: &message.message_type,
            code: message.code,
            reason: &message.reason,
            length: message.body_length,
        }
    }

    pub(super) const HEADING: [&'static str; 7] = ["number", "age", "from", "to", "type", "code", "reason"];

    pub(super) fn cells(&self, now: SqlDateTime) -> [String; 7] {
        [
            self.id.to_string(),
            ago(self.since, now),
            self.from.to_owned(),
            self.to.to_owned(),
            self.message_type.to_owned(),
            self.code.map_or_else(|| "-".to_owned(), |code| code.to_string()),
            first_line(self.reason),
        ]
    }
}

/// A request whose reply has not been consumed.
#[derive(Serialize)]
pub(super) struct ShownRequest<'a> {
    #[serde(skip)]
    since: SqlDateTime,
    conversation: String,
    requester: &'a str,
    note: Option<&'a str>,
    created: String,
    deadline: String,
    answered: bool,
}

impl<'a> ShownRequest<'a> {
    pub(super) fn of(request: &'a RememberedRequest) -> Self {
        Self {
            since: request.created,
            conversation: request.conversation.as_uuid().to_string(),
            requester: &request.requester,
            note: request.note.as_deref(),
            created: rfc3339(request.created),
            deadline: rfc3339(request.deadline),
            answered: request.is_answered,
        }
    }

    pub(super) const HEADING: [&'static str; 6] =
        ["requester", "age", "deadline", "answered", "conversation", "note"];

    pub(super) fn cells(&self, now: SqlDateTime) -> [String; 6] {
        [
            self.requester.to_owned(),
            ago(self.since, now),
            self.deadline.clone(),
            if self.answered { "yes" } else { "no" }.to_owned(),
            self.conversation.clone(),
            self.note.unwrap_or_default().to_owned(),
        ]
    }
}

fn ago(moment: SqlDateTime, now: SqlDateTime) -> String {
    let times = moment.to_system_time().zip(now.to_system_time());
    let passed = times.and_then(|(moment, now)| now.duration_since(moment).ok());
    age(passed.map_or(0, |passed| i64::try_from(passed.as_secs()).unwrap_or(i64::MAX)))
}

fn first_line(reason: &str) -> String {
    reason.lines().next().unwrap_or_default().to_owned()
}

#[cfg(test)]
mod tests {
    use std::time::{Duration, UNIX_EPOCH};

    use super::{SqlDateTime, age, ago};

    #[test]
    fn an_age_does_not_depend_on_the_clock_of_this_machine() {
        let at = |seconds| SqlDateTime::from(UNIX_EPOCH + Duration::from_secs(seconds));
        assert_eq!([ago(at(10), at(100)), ago(at(100), at(10))], [age(90), age(0)]);
    }
}
