//! Searches the bodies in every place where a message can be, and records what it could not search.

use super::Admin;
use super::statements::containing::MAX_SEARCHED_BYTES;
pub(crate) use super::statements::search::Source;
use super::statements::search::{search as query, sources};
use crate::client::connect::SessionPool;
use crate::client::error::{Error, ErrorKind, Result};
use crate::client::inspect::snapshot::read::{AT_MOST, look_at};
use crate::client::inspect::snapshot::{Queue, Snapshot};
use crate::client::values::{Body, ConversationHandle, FromSqlValue, Results, Row, SqlDateTime, counted};

/// The most matches that are returned for one table or queue.
const MAX_MATCHES: u16 = 100;
/// "Invalid object name".
const NO_SUCH_OBJECT: u32 = 208;

/// A message whose body contains the text.
#[derive(Debug)]
pub(crate) struct FoundMessage {
    pub(crate) source: Source,
    /// Its number as a job, retry, dead letter, unsent message or delayed message.
    pub(crate) id: Option<i64>,
    /// The name of its schedule.
    pub(crate) name: Option<String>,
    /// The quoted name of its queue. For a message that has not arrived, that of its target if this database has it.
    pub(crate) queue: Option<String>,
    pub(crate) service: String,
    pub(crate) message_type: String,
    /// The state of a job, the cause of a dead letter, and the like.
    pub(crate) state: Option<String>,
    pub(crate) error: Option<String>,
    /// When it came to this place.
    pub(crate) since: Option<SqlDateTime>,
    pub(crate) due: Option<SqlDateTime>,
    pub(crate) conversation: Option<ConversationHandle>,
    pub(crate) sequence: Option<i64>,
    /// The body, or its start.
    pub(crate) body: Body,
    pub(crate) is_body_cut: bool,
}

/// The result of a search.
#[derive(Debug, Default)]
pub(crate) struct Found {
    pub(crate) messages: Vec<FoundMessage>,
    /// A sentence for each place that was not searched, or only in part.
    pub(crate) gaps: Vec<String>,
}

impl FoundMessage {
    /// The place as `ssbroker find` names it.
    pub(crate) fn place(&self) -> &'static str {
        match self.source {
            Source::Schedules | Source::DelayedBySql | Source::DelayedByLibrary => "scheduled",
            Source::PumpLog | Source::Transmission => "pending",
            Source::Unsent => "unsent",
            Source::Queue(_) => "queue",
            Source::Retries => "retry",
            Source::Jobs => "job",
            Source::DeadLetters if self.state.as_deref() == Some("requeued") => "retry",
            Source::DeadLetters => "dead-letter",
            Source::History => "finished",
        }
    }

    fn from_row(source: &Source, row: &Row, seen: &Snapshot) -> Result<Self> {
        let service: String = row.get("service")?;
        let queue = match source {
            Source::Queue(name) => Some(name.clone()),
            _ => optional::<String>(row, "queue")?.or_else(|| {
                let target = seen.services.iter().find(|it| it.name == service)?;
                seen.queue_of(target.id).map(Queue::quoted)
            }),
        };
        let body = row.get::<Option<Vec<u8>>>("body")?.unwrap_or_default();
        let length = optional::<i64>(row, "body_length")?.or(optional(row, "stored_bytes")?).unwrap_or(0);
        Ok(Self {
            source: source.clone(),
            id: optional(row, "id")?,
            name: optional(row, "name")?,
            queue,
            service,
            message_type: row.get("message_type")?,
            state: optional(row, "state")?,
            error: optional::<String>(row, "error")?.filter(|error| !error.trim().is_empty()),
            since: optional(row, "since")?,
            due: optional(row, "due")?,
            conversation: optional(row, "conversation")?,
            sequence: optional(row, "sequence")?,
            is_body_cut: length.unsigned_abs() > body.len() as u64,
            body: Body::bytes(body),
        })
    }
}

/// The value of a column that only some sources have.
fn optional<T: FromSqlValue>(row: &Row, column: &str) -> Result<Option<T>> {
    if row.columns().iter().any(|it| it == column) { row.get(column) } else { Ok(None) }
}

/// Searches the first `rows` of each table and queue. A place that the login may not read is a gap, and no error.
async fn search(sessions: &SessionPool, text: &str, rows: i32) -> Result<Found> {
    if text.is_empty() || text.len() > MAX_SEARCHED_BYTES {
        return Err(Error::config(format!("the text to find must have 1 to {MAX_SEARCHED_BYTES} bytes")));
    }
    let seen = look_at(sessions, &["queues", "services"]).await?;
    let mut found = Found::default();
    for source in sources(found.choose_queues(&seen)) {
        // The view looks empty to other users.
        if source == Source::Transmission && !seen.server.is_owner {
            found
                .gaps
                .push(format!("not searched: {}, which needs membership in db_owner", described(&source)));
            continue;
        }
        let statement = query(&source, text, rows, i32::from(MAX_MATCHES) + 1);
        let outcome = sessions.get().await?.execute(&statement).await;
        match outcome {
            Ok(results) => found.add(&source, &results, rows, &seen)?,
            Err(error) if error.server_number() == Some(NO_SUCH_OBJECT) => {}
            Err(error) if error.kind() == ErrorKind::PermissionDenied => {
                found
                    .gaps
                    .push(format!("not searched: {}, on which this login lacks SELECT", described(&source)));
            }
            Err(error)
                if error.kind() == ErrorKind::Timeout
                    || (error.server().is_some() && !error.is_connection_lost()) =>
            {
                found.gaps.push(format!("not searched: {}: {error}", described(&source)));
            }
            Err(error) => return Err(error),
        }
    }
    Ok(found)
}

impl Found {
    /// The queues to search. The server's count is approximate, so those that seem empty come last but are included.
    fn choose_queues(&mut self, seen: &Snapshot) -> Vec<String> {
        if !seen.sees_all_queues() {
            self.gaps.push(
                "not searched: any queue that this login cannot see without VIEW DEFINITION".to_owned(),
            );
        }
        let is_of_user = |queue: &&Queue| !queue.is_shipped && Some(*queue) != seen.pump_queue();
        let mut queues: Vec<&Queue> = seen.queues.iter().filter(is_of_user).collect();
        queues.sort_by_cached_key(|queue| (queue.depth == Some(0), queue.quoted()));
        let left_out = queues.iter().skip(AT_MOST).filter(|queue| queue.depth != Some(0)).count();
        if left_out > 0 {
            let queues = counted(left_out, "more queue");
            self.gaps.push(format!(
                "not searched: {queues} with messages, because a search reads at most {AT_MOST}"
            ));
        }
        queues.into_iter().take(AT_MOST).map(Queue::quoted).collect()
    }

    fn add(&mut self, source: &Source, results: &Results, rows: i32, seen: &Snapshot) -> Result<()> {
        let set = |index: usize| results.sets().get(index).map_or(&[][..], |set| set.rows());
        for row in set(0).iter().take(MAX_MATCHES.into()) {
            self.messages.push(FoundMessage::from_row(source, row, seen)?);
        }
        let name = described(source);
        if set(0).len() > usize::from(MAX_MATCHES) {
            self.gaps
                .push(format!("not shown: {name} has more than {MAX_MATCHES} matches; use a longer text"));
        }
        let Some(summary) = set(1).first() else { return Ok(()) };
        let partial: i64 = summary.get("partial_count")?;
        let limits = [
            (summary.get::<i64>("row_count")? > i64::from(rows))
                .then(|| format!("only {rows} of its messages were read")),
            (partial > 0).then(|| match source {
                Source::History => {
                    format!("it keeps only the first 4,000 bytes of {}", counted(partial, "longer job"))
                }
                _ => format!("dialog security may have encrypted {}", counted(partial, "message")),
            }),
            (source.has_policy() && summary.get::<bool>("is_consumer")?)
                .then(|| "a member of ssbroker_consumer sees only the rows of its own queues".to_owned()),
        ];
        self.gaps
            .extend(limits.into_iter().flatten().map(|limit| format!("searched in part: {name}: {limit}")));
        Ok(())
    }
}

/// Such as "the jobs (ssbroker.work_items)".
fn described(source: &Source) -> String {
    let words = match source {
        Source::Queue(name) => return format!("the queue {name}"),
        Source::Transmission => return "the transmission queue".to_owned(),
        Source::Schedules => "the schedules",
        Source::DelayedBySql | Source::DelayedByLibrary => "the delayed messages",
        Source::PumpLog => "the pump's log",
        Source::Unsent => "the unsent messages",
        Source::Retries => "the retries",
        Source::Jobs => "the jobs",
        Source::DeadLetters => "the dead letters",
        Source::History => "the history",
    };
    format!("{words} ({})", source.name().replace(['[', ']'], ""))
}

impl Admin<'_> {
    /// Finds the messages whose body contains a text, among the first `rows` of each table and queue.
    pub(crate) async fn search(self, text: &str, rows: i32) -> Result<Found> {
        search(self.sessions, text, rows).await
    }
}
