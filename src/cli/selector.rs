//! The options by which `jobs`, `dlq` and `unsent` select messages.

use super::exit::CliError;
use super::{short_name, terminal};
use crate::admin::jobs::QueueAccess;
use crate::admin::{Selector, parse_searched};
use crate::client::{Broker, QueueName};

/// How many messages a dry run lists.
pub(super) const LISTED: u32 = 100;

#[derive(Debug, clap::Args)]
pub(super) struct TextArguments {
    /// Select messages whose body contains exactly this text, or its JSON or XML escapes
    #[arg(long, value_name = "TEXT", value_parser = parse_searched)]
    containing: Option<String>,
    /// Select messages whose last error contains this text, in upper or lower case
    #[arg(long, value_name = "TEXT", value_parser = parse_searched)]
    pub(super) error: Option<String>,
}

impl TextArguments {
    pub(super) fn selector(&self) -> Selector {
        Selector { containing: self.containing.clone(), error: self.error.clone(), ..Selector::default() }
    }
}

#[derive(Debug, clap::Args)]
pub(super) struct SelectorArguments {
    /// Select only messages of this queue
    #[arg(long, value_name = "QUEUE")]
    pub(super) queue: Option<QueueName>,
    #[command(flatten)]
    pub(super) texts: TextArguments,
}

/// Whether `mail` may stand for `dbo.mail_queue`.
#[derive(Clone, Copy)]
pub(super) enum ShortNames {
    Accepted,
    /// For a command that removes messages.
    Rejected,
}

impl SelectorArguments {
    /// The selector, with its queue spelled as the tables have it. The queue may have been dropped.
    pub(super) async fn resolve(&self, broker: &Broker, names: ShortNames) -> Result<Selector, CliError> {
        let queue = check_access(broker, self.queue.as_ref(), names).await?;
        if let Some(missing) = queue.as_ref().filter(|queue| queue.is_missing()) {
            terminal::remark(lacks_receive(missing));
        }
        Ok(Selector { queue: queue.map(|queue| queue.name), ..self.texts.selector() })
    }

    /// Like `resolve`, but a queue that does not exist is an error unless it has left jobs or settings behind.
    pub(super) async fn resolve_for_jobs(
        &self,
        broker: &Broker,
        names: ShortNames,
    ) -> Result<Selector, CliError> {
        let queue = check_access(broker, self.queue.as_ref(), names).await?;
        if let Some(missing) = queue.as_ref().filter(|queue| queue.is_missing()) {
            let known = broker.admin().job_queues().await?;
            if !known.iter().any(|it| it.queue.eq_ignore_ascii_case(&missing.name)) {
                return Err(lacks_receive(missing));
            }
        }
        Ok(Selector { queue: queue.map(|queue| queue.name), ..self.texts.selector() })
    }
}

/// Fails if row-level security would make the queue look empty.
pub(super) async fn check_access(
    broker: &Broker,
    queue: Option<&QueueName>,
    names: ShortNames,
) -> Result<Option<QueueAccess>, CliError> {
    let Some(queue) = queue else { return Ok(None) };
    let queue = match names {
        ShortNames::Accepted => short_name::resolve(broker, queue).await?,
        ShortNames::Rejected => short_name::reject(broker, queue).await.map(|()| queue.clone())?,
    };
    let access = broker.admin().queue_access(&queue).await?;
    if access.hides_jobs { Err(lacks_receive(&access)) } else { Ok(Some(access)) }
}

/// The ids of a command line, which restrict nothing if there are none.
pub(super) fn given_ids(ids: &[i64]) -> Option<Vec<i64>> {
    (!ids.is_empty()).then(|| ids.to_vec())
}

/// The error for a queue from which this login cannot receive.
pub(super) fn lacks_receive(queue: &QueueAccess) -> CliError {
    let QueueAccess { name, database, .. } = queue;
    if queue.is_missing() {
        CliError::failed(format!(
            "the queue {name} does not exist in database {database}; `ssbroker queues` lists the queues"
        ))
    } else if queue.is_visible {
        CliError::refused(format!("this login lacks the RECEIVE permission on the queue {name}"))
    } else {
        CliError::refused(format!(
            "the queue {name} does not exist in database {database}, or this login lacks the RECEIVE permission on it"
        ))
    }
}
