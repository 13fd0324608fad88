//! The one way in which `jobs`, `dlq`, `unsent` and the console select messages.

use std::time::Duration;

use super::containing::Searched;
use super::job_control::lists::JobState;
use super::places::Place;
use crate::client::statements::Statement;
use crate::client::{ConversationHandle, DeadLetterCause};

/// The conditions that a message must all meet. The default selects every message.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Selector {
    /// An empty list selects nothing.
    pub(crate) ids: Option<Vec<i64>>,
    /// A conversation and a sequence number, which a message keeps in every table.
    pub(crate) message: Option<(ConversationHandle, i64)>,
    /// Quoted as in T-SQL.
    pub(crate) queue: Option<String>,
    /// A text in the body.
    pub(crate) containing: Option<String>,
    /// A text in the last error, in any case. Its stack trace is not searched.
    pub(crate) error: Option<String>,
    /// A text that matches as `containing` or as `error`.
    pub(crate) either: Option<String>,
    /// How long it has at least been in its place.
    pub(crate) older_than: Option<Duration>,
    /// Only for jobs.
    pub(crate) state: Option<JobState>,
    /// Only for dead letters, as is `other_than`.
    pub(crate) cause: Option<DeadLetterCause>,
    pub(crate) other_than: Vec<DeadLetterCause>,
}

impl Selector {
    pub(crate) fn of_id(id: i64) -> Self {
        Self::of_ids(&[id])
    }

    pub(crate) fn of_ids(ids: &[i64]) -> Self {
        Self { ids: Some(ids.to_vec()), ..Self::default() }
    }

    /// Narrows a selection of dead letters to those that are neither cancelled nor requeued.
    pub(crate) fn only_failed(&self) -> Self {
        Self { other_than: vec![DeadLetterCause::Cancelled, DeadLetterCause::Requeued], ..self.clone() }
    }

    /// Builds a statement around the condition for the rows of a place, and binds the condition's parameters. A part
    /// that is not set is left out, so that the server can choose an index.
    pub(super) fn apply(
        &self,
        place: &Place,
        build: impl FnOnce(&str) -> Statement<'static>,
    ) -> Statement<'static> {
        let containing = self.containing.as_ref().map(|text| Searched::new("@containing", text));
        let error = self.error.as_ref().map(|text| Searched::new("@error", text));
        let either = self.either.as_ref().map(|text| Searched::new("@either", text));
        let in_error = |text: &Searched| text.in_text_of_any_case(&place.error_without_trace());

        let mut conditions = vec![match self.ids.as_deref() {
            None => "1 = 1".to_owned(),
            Some([]) => "1 = 0".to_owned(),
            Some([_]) => "id = @only_id".to_owned(),
            Some(ids) => format!("id IN ({})", ids.iter().map(i64::to_string).collect::<Vec<_>>().join(", ")),
        }];
        if self.message.is_some() {
            conditions.push(
                "conversation_handle = @only_handle AND message_sequence_number = @only_sequence".to_owned(),
            );
        }
        if self.queue.is_some() {
            conditions.push("queue_name = @only_queue".to_owned());
        }
        if self.older_than.is_some() {
            conditions.push(format!("{} <= DATEADD(second, -@age, SYSUTCDATETIME())", place.since()));
        }
        conditions.extend(self.cause.map(|cause| format!("cause = N'{}'", cause.as_str())));
        conditions.extend(self.other_than.iter().map(|cause| format!("cause <> N'{}'", cause.as_str())));
        conditions.extend(error.as_ref().map(in_error));
        conditions.extend(containing.as_ref().map(Searched::in_body));
        conditions.extend(either.as_ref().map(|text| format!("({} OR {})", in_error(text), text.in_body())));

        let age = self.older_than.map(|age| i32::try_from(age.as_secs()).unwrap_or(i32::MAX));
        let mut statement = build(&conditions.join(" AND "))
            .bind_value("@only_id", "bigint", self.ids.as_ref().and_then(|ids| ids.first().copied()))
            .bind_value("@only_queue", "nvarchar(300)", self.queue.as_deref())
            .bind_value("@age", "int", age);
        if let Some((handle, sequence)) = self.message {
            statement = statement.bind_handle("@only_handle", handle).bind_value(
                "@only_sequence",
                "bigint",
                Some(sequence),
            );
        }
        for text in [containing, error, either].into_iter().flatten() {
            statement = text.bind(statement);
        }
        statement
    }
}
