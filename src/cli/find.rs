//! `find`: says where the messages are whose body or error contains a text.

use serde::Serialize;

use super::environment::Environment;
use super::exit::{CliError, ExitStatus};
use super::inspect::show;
use super::preview::{preview, readable_start};
use super::schedule::change::DelayedId;
use super::server::ServerArguments;
use super::terminal;
use crate::activator::{BodyFields, Content, Decoding, rfc3339};
use crate::admin::jobs::JobId;
use crate::admin::search::FoundMessage;

/// The most messages of one table or queue that are searched.
const SEARCHED_ROWS: i32 = 1_000_000;

/// What no search can see without waiting for another session.
pub(super) const IN_FLIGHT: &str = "a message is not visible while an ordered consumer handles it, and a handled one is gone \
     unless it was a job in a queue with a history";

const HELP: &str = "It searches the schedules, delayed and pending messages, unsent messages, queues, retries, jobs, dead \
letters and finished jobs, and takes no locks. It reads 1,000,000 messages of each table or queue, shows 100 matches of \
each, and prints the first 64 KiB of a body. Standard error lists what it could not search.

The `jobs` commands take the id. The `dlq` and `unsent` commands take the number.

Examples:
  ssbroker find ann@example.com
  ssbroker find 'order 4711' --json";

#[derive(Debug, clap::Args)]
#[command(after_help = HELP)]
pub(super) struct Arguments {
    /// Text in a body, an error or the name of a schedule, also with JSON or XML escapes. It is case-sensitive and has no wildcards.
    /// An HTTP handler's webhook-id finds its message
    text: String,
    /// Print one JSON object per line
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    server: ServerArguments,
}

/// One match.
#[derive(Serialize)]
struct Line<'a> {
    #[serde(skip)]
    message: &'a FoundMessage,
    place: &'static str,
    queue: Option<&'a str>,
    service: &'a str,
    id: Option<i64>,
    /// What the `jobs` commands take.
    job_id: Option<JobId>,
    /// What `schedule remove --id` takes.
    delayed_id: Option<DelayedId>,
    name: Option<&'a str>,
    state: Option<&'a str>,
    error: Option<&'a str>,
    since: Option<String>,
    due: Option<String>,
    #[serde(rename = "type")]
    message_type: &'a str,
    conversation: Option<String>,
    sequence: Option<i64>,
    is_body_cut: bool,
    #[serde(flatten)]
    body: BodyFields,
}

impl<'a> Line<'a> {
    const HEADING: [&'static str; 8] =
        ["place", "queue or service", "id", "number", "state", "time (UTC)", "body", "error"];

    fn of(message: &'a FoundMessage) -> Self {
        let start = message.is_body_cut.then(|| readable_start(&message.body));
        let delayed_id = DelayedId::of(message);
        Self {
            message,
            place: message.place(),
            queue: message.queue.as_deref(),
            service: &message.service,
            id: message.id.filter(|_| delayed_id.is_none()),
            job_id: message.job_id(),
            delayed_id,
            name: message.name.as_deref(),
            state: message.state.as_deref(),
            error: message.error.as_deref(),
            since: message.since.map(rfc3339),
            due: message.due.map(rfc3339),
            message_type: &message.message_type,
            conversation: message.conversation.map(|handle| handle.as_uuid().to_string()),
            sequence: message.sequence,
            is_body_cut: message.is_body_cut,
            body: Content::of(start.as_ref().unwrap_or(&message.body), Decoding::Detect).into_fields(),
        }
    }

    fn cells(&self) -> [String; 8] {
        let seconds = |time: &String| time.get(..19).unwrap_or(time).replace('T', " ");
        let due = self.due.as_ref().map(|due| format!("due {}", seconds(due)));
        let job_id = self.job_id.as_ref().map(JobId::to_string);
        [
            Some(self.place.to_owned()),
            Some(self.queue.unwrap_or(self.service).to_owned()),
            job_id.or(self.name.map(str::to_owned)),
            self.message.number().map(|number| number.to_string()),
            self.state.map(str::to_owned),
            due.or(self.since.as_ref().map(seconds)),
            Some(preview(&self.message.body)),
            self.error.and_then(|error| error.lines().next()).map(str::to_owned),
        ]
        .map(|cell| cell.unwrap_or_else(|| "-".to_owned()))
    }
}

pub(super) async fn run(arguments: &Arguments, environment: &Environment) -> Result<ExitStatus, CliError> {
    let found =
        arguments.server.connect(environment).await?.admin().search(&arguments.text, SEARCHED_ROWS).await?;
    let searched = if found.gaps.is_empty() { "" } else { " that could be searched" };
    let nothing = format!("no message{searched} contains this text; {IN_FLIGHT}");
    let status = print(&found.messages, arguments.json, &nothing);
    found.gaps.iter().for_each(terminal::remark);
    status
}

pub(super) fn print(messages: &[FoundMessage], is_json: bool, nothing: &str) -> Result<ExitStatus, CliError> {
    let lines: Vec<Line<'_>> = messages.iter().map(Line::of).collect();
    show(is_json, &lines, Line::HEADING, Line::cells, nothing)
}
