//! Finds out where the previous run of a recurring schedule is, and why.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::cli::terminal;
use crate::client::{Broker, Error, ErrorKind, SqlValue, explain_schedule_error};
use crate::diagnosis::summary;

/// Each schedule needs three parameters, and a request can have 2,100.
const PER_REQUEST: usize = 200;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(in crate::cli) enum Place {
    /// In the transmission queue or in the pump's log.
    Pending,
    Rejected,
    Queue,
    /// A job with a lease.
    Running,
    /// A job without one.
    Job,
    Retry,
    DeadLetter,
    /// It has caused a skip and is in none of these places, so a consumer's transaction has it or has committed.
    Delivered,
    Unknown,
}

#[derive(Clone, Debug, Serialize)]
pub(in crate::cli) struct PreviousRun {
    pub(in crate::cli) place: Place,
    /// The id of the job, the retry or the dead letter.
    pub(in crate::cli) id: Option<i64>,
    queue: Option<String>,
    reason: Option<String>,
    #[serde(skip)]
    are_jobs_paused: bool,
}

/// What the server knows about a schedule, apart from its row.
#[derive(Clone, Debug, Default, Serialize)]
pub(in crate::cli) struct Description {
    pub(in crate::cli) previous_run: Option<PreviousRun>,
    /// Neither a service of this database nor a route has the target's name.
    #[serde(skip)]
    pub(super) is_target_missing: bool,
}

/// The schedule to describe. `to` is needed only if it may have been sent already.
#[derive(Clone, Copy)]
pub(super) struct Subject<'a> {
    pub(super) from: &'a str,
    pub(super) name: &'a str,
    pub(super) to: Option<&'a str>,
}

/// Returns one description for each subject. An error becomes the reason of an unknown place, because a list or a
/// change must also work with fewer permissions.
pub(super) async fn describe_all(broker: &Broker, subjects: &[Subject<'_>]) -> Vec<Description> {
    let mut descriptions = Vec::new();
    for chunk in subjects.chunks(PER_REQUEST) {
        match read(broker, chunk).await {
            Ok(found) => descriptions.extend(found),
            Err(error) => {
                descriptions.resize(subjects.len(), Description::unknown(&error));
                break;
            }
        }
    }
    descriptions
}

pub(super) async fn describe(broker: &Broker, subject: Subject<'_>) -> Description {
    describe_all(broker, &[subject]).await.pop().unwrap_or_default()
}

/// Whether no service or route of the database names a target. This also works for a sender that cannot see them.
pub(in crate::cli) async fn is_target_missing(broker: &Broker, from: &str, to: &str) -> bool {
    describe(broker, Subject { from, name: "", to: Some(to) }).await.is_target_missing
}

/// Whether [`is_target_missing`] can find that out with this login.
pub(in crate::cli) async fn can_check_target(broker: &Broker, from: &str, to: &str) -> bool {
    read(broker, &[Subject { from, name: "", to: Some(to) }]).await.is_ok()
}

pub(super) async fn read(broker: &Broker, subjects: &[Subject<'_>]) -> Result<Vec<Description>, Error> {
    let mut calls = Vec::new();
    let mut values: Vec<SqlValue> = Vec::new();
    for subject in subjects {
        values.extend([subject.from.into(), subject.name.into(), subject.to.into()]);
        let last = values.len();
        calls.push(format!(
            "EXEC [ssbroker_internal].[describe_schedule] @P{}, @P{}, @P{last};",
            last - 2,
            last - 1
        ));
    }

    let results = broker.execute(&calls.concat(), &values).await.map_err(explain_schedule_error)?;
    let mut descriptions = Vec::new();
    for row in results.sets().iter().flat_map(|set| set.rows()) {
        let previous_run = match row.get::<Option<String>>("place")? {
            Some(place) => Some(PreviousRun {
                // A later schema can have more places.
                place: serde_json::from_value(place.into()).unwrap_or(Place::Unknown),
                id: row.get("id")?,
                queue: row.get("queue")?,
                reason: row.get("reason")?,
                are_jobs_paused: row.get("are_jobs_paused")?,
            }),
            None => None,
        };
        descriptions
            .push(Description { previous_run, is_target_missing: !row.get::<bool>("is_target_known")? });
    }

    if descriptions.len() != subjects.len() {
        return Err(Error::new(ErrorKind::Protocol, "the server did not describe every schedule"));
    }
    Ok(descriptions)
}

impl Description {
    fn unknown(error: &Error) -> Self {
        let reason = match error.kind() {
            ErrorKind::ObjectMissing => "that needs `ssbroker setup upgrade --yes`".to_owned(),
            ErrorKind::PermissionDenied => {
                "that needs the role ssbroker_sender or ssbroker_monitor".to_owned()
            }
            _ => terminal::chain(error),
        };
        let run = PreviousRun {
            place: Place::Unknown,
            id: None,
            queue: None,
            reason: Some(reason),
            are_jobs_paused: false,
        };
        Self { previous_run: Some(run), is_target_missing: false }
    }
}

/// The rest of a sentence about the run, without a full stop.
impl fmt::Display for PreviousRun {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let id = self.id.unwrap_or_default();
        let queue = self.queue.as_deref().unwrap_or("its queue");
        match self.place {
            Place::Pending => write!(f, "is pending and has not been delivered"),
            Place::Rejected => write!(f, "was rejected"),
            Place::Queue => write!(f, "is in the queue {queue}"),
            Place::Running => write!(f, "is running as job {id} of {queue}"),
            Place::Job => write!(f, "waits as job {id} of {queue}"),
            Place::Retry => write!(f, "waits as retry {id} of {queue}"),
            Place::DeadLetter => write!(f, "has failed, and is dead letter {id} of {queue}"),
            Place::Delivered => write!(f, "is being handled by a consumer, or has ended since the last skip"),
            Place::Unknown => write!(f, "cannot be looked up"),
        }?;
        if self.are_jobs_paused {
            write!(f, ", whose jobs are paused")?;
        }
        let Some(reason) = &self.reason else { return Ok(()) };
        if matches!(self.place, Place::Queue | Place::Running | Place::Job | Place::Retry) {
            write!(f, "; last error")?;
        }
        write!(f, ": {}", summary(reason).trim_end_matches('.'))
    }
}
