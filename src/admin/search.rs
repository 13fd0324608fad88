//! Searches the bodies and errors in every place where a message can be, and records what it could not search.

use super::jobs::incoming::IncomingAccess;
use super::jobs::{JobId, WebhookId};
use super::statements::job_control::incoming;
use super::statements::places::INCOMING;
use super::statements::search as texts;
use super::{Admin, Place, optional, parse_searched};
use crate::client::error::{Error, ErrorKind, Result};
use crate::client::inspect::snapshot::read::{AT_MOST, look_at};
use crate::client::inspect::snapshot::{Queue, Snapshot};
use crate::client::values::{Body, ConversationHandle, QueueName, Results, Row, SqlDateTime, counted};

/// The most matches that are returned for one table or queue.
const MAX_MATCHES: u16 = 100;
/// "Invalid object name".
const NO_SUCH_OBJECT: u32 = 208;

/// A message whose body or error contains the text.
#[derive(Debug)]
pub(crate) struct FoundMessage {
    pub(crate) source: Place,
    /// Its number as a job, retry, dead letter, unsent message or delayed message.
    pub(crate) id: Option<i64>,
    /// The id that a dead letter had as a job.
    dead_job: Option<i64>,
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
    /// Only for a message that [`Admin::cancel_delayed`] can cancel.
    pub(crate) cancel_key: Option<Vec<u8>>,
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
            Place::Schedules | Place::DelayedBySql | Place::DelayedByLibrary => "scheduled",
            Place::PumpLog | Place::Transmission => "pending",
            Place::Unsent => "unsent",
            Place::Queue(_) => "queue",
            Place::Retries => "retry",
            Place::Jobs => "job",
            Place::DeadLetters if self.state.as_deref() == Some("requeued") => "retry",
            Place::DeadLetters => "dead-letter",
            Place::History => "finished",
        }
    }

    /// The id under which `ssbroker jobs` knows it.
    pub(crate) fn job_id(&self) -> Option<JobId> {
        if self.number().is_some() {
            return self.dead_job.map(|number| JobId { place: Place::Jobs, number });
        }
        self.id.map(|number| JobId { place: self.source.clone(), number })
    }

    /// The number under which `ssbroker dlq` or `ssbroker unsent` knows it.
    pub(crate) fn number(&self) -> Option<i64> {
        self.id.filter(|_| matches!(self.place(), "unsent" | "dead-letter"))
    }

    /// The number and the message of a dead letter.
    fn letter(&self) -> Option<(i64, WebhookId)> {
        if self.source != Place::DeadLetters {
            return None;
        }
        let number = self.number()?;
        Some((number, WebhookId { conversation: self.conversation?, sequence: self.sequence? }))
    }

    pub(super) fn from_row(source: &Place, row: &Row) -> Result<Self> {
        let queue = match source {
            Place::Queue(name) => Some(name.clone()),
            _ => optional(row, "queue")?,
        };
        let body = row.get::<Option<Vec<u8>>>("body")?.unwrap_or_default();
        let length = optional::<i64>(row, "body_length")?.or(optional(row, "stored_bytes")?).unwrap_or(0);
        Ok(Self {
            source: source.clone(),
            id: optional(row, "id")?,
            dead_job: None,
            name: optional(row, "name")?,
            queue,
            service: row.get("service")?,
            cancel_key: optional(row, "cancel_key")?,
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

impl Admin<'_> {
    /// Searches the first `rows` of each table and queue. A place that the login may not read is a gap, and no error.
    pub(crate) async fn search(self, text: &str, rows: i32) -> Result<Found> {
        parse_searched(text).map_err(Error::config)?;
        let seen = look_at(self.sessions, &["queues", "services"]).await?;
        let mut found = Found::default();
        let queues = found.choose_queues(&seen);

        let mut own_incoming = None;
        if !seen.server.is_owner && self.incoming_access().await? == IncomingAccess::Full {
            own_incoming = Some(self.search_incoming(&queues, text, &mut found).await?);
        }

        for place in Place::all(queues) {
            // The view looks empty to other users.
            if place == Place::Transmission && !seen.server.is_owner {
                found.add_denied(&place, own_incoming.as_mut());
                continue;
            }
            match self.search_in(&place, text, rows).await {
                Ok(results) => found.add(&place, &results, rows, &seen)?,
                Err(error) if error.server_number() == Some(NO_SUCH_OBJECT) => {}
                Err(error) if error.kind() == ErrorKind::PermissionDenied => {
                    found.add_denied(&place, own_incoming.as_mut())
                }
                Err(error) => found.add_failure(&place.described(), error)?,
            }
        }

        self.add_dead_jobs(&mut found).await?;
        Ok(found)
    }

    async fn add_dead_jobs(self, found: &mut Found) -> Result<()> {
        let letters: Vec<_> = found.messages.iter().filter_map(FoundMessage::letter).collect();
        let jobs = match self.jobs_of_letters(&letters).await {
            Ok(jobs) => jobs,
            Err(error) => return found.add_failure("the ids of the dead jobs", error),
        };
        for message in &mut found.messages {
            message.dead_job = message.letter().and_then(|(number, _)| jobs.get(&number).copied());
        }
        Ok(())
    }

    async fn search_in(self, place: &Place, text: &str, rows: i32) -> Result<Results> {
        let statement = texts::search(place, text, rows, i32::from(MAX_MATCHES) + 1);
        self.session().await?.execute(&statement).await
    }

    /// The matches that are on their way to those queues from which this login may receive.
    async fn search_incoming(
        self,
        queues: &[String],
        text: &str,
        found: &mut Found,
    ) -> Result<Vec<FoundMessage>> {
        let mut all = Vec::new();
        for queue in queues {
            let what = format!("what is delayed or pending for {queue}");
            let listing = async {
                if !self.queue_access(&QueueName::new(queue)?).await?.may_receive {
                    return Ok(Vec::new());
                }
                self.read_incoming(&incoming::search(
                    queue,
                    text,
                    u32::from(MAX_MATCHES) + 1,
                    texts::BODY_BYTES,
                ))
                .await
            };
            match listing.await {
                Ok(messages) => {
                    found.note_surplus(&what, messages.len());
                    all.extend(messages.into_iter().take(MAX_MATCHES.into()));
                }
                Err(error) => found.add_failure(&what, error)?,
            }
        }
        Ok(all)
    }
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

    /// Records a place that the login may not read, and takes those of its matches that are in `own_incoming`.
    fn add_denied(&mut self, place: &Place, own_incoming: Option<&mut Vec<FoundMessage>>) {
        let name = place.described();
        match own_incoming.filter(|_| INCOMING.contains(place)) {
            Some(messages) => {
                self.messages.extend(messages.extract_if(.., |it| it.source == *place));
                self.gaps.push(format!(
                    "searched in part: {name}: this login sees only the bodies for its own queues"
                ));
            }
            None => {
                self.gaps.push(format!("not searched: {name}, for which this login needs {}", place.needs()))
            }
        }
    }

    /// Records an error that concerns only one place, and returns any other.
    fn add_failure(&mut self, name: &str, error: Error) -> Result<()> {
        if error.kind() != ErrorKind::Timeout && (error.server().is_none() || error.is_connection_lost()) {
            return Err(error);
        }
        self.gaps.push(format!("not searched: {name}: {error}"));
        Ok(())
    }

    fn note_surplus(&mut self, name: &str, matches: usize) {
        if matches > usize::from(MAX_MATCHES) {
            self.gaps
                .push(format!("not shown: {name} has more than {MAX_MATCHES} matches; use a longer text"));
        }
    }

    fn add(&mut self, source: &Place, results: &Results, rows: i32, seen: &Snapshot) -> Result<()> {
        let set = |index: usize| results.sets().get(index).map_or(&[][..], |set| set.rows());
        for row in set(0).iter().take(MAX_MATCHES.into()) {
            let mut message = FoundMessage::from_row(source, row)?;
            if message.queue.is_none()
                && let Some(target) = seen.services.iter().find(|it| it.name == message.service)
            {
                message.queue = seen.queue_of(target.id).map(Queue::quoted);
            }
            self.messages.push(message);
        }

        let name = source.described();
        self.note_surplus(&name, set(0).len());

        let Some(summary) = set(1).first() else { return Ok(()) };
        let partial: i64 = summary.get("partial_count")?;
        let limits = [
            (summary.get::<i64>("row_count")? > i64::from(rows))
                .then(|| format!("only {rows} of its messages were read")),
            (partial > 0).then(|| match source {
                Place::History => {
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
