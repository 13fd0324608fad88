//! The short name of a job queue: `mail` stands for the objects that `ssbroker init mail` creates.
//!
//! For sending it always means the same two services. Elsewhere it means `dbo.mail_queue` only if nothing else has that name.

use std::collections::BTreeSet;

use super::exit::{CliError, ExitStatus};
use super::schedule::previous::{can_check_target, is_target_missing};
use super::terminal;
use crate::admin::{Place, Selector};
use crate::client::{Broker, Error, ErrorKind, JobNames, QueueLocation, QueueName};
use crate::diagnosis::nearest::nearest;
use crate::printable::{shell_command, shell_word};

const PUMP_SERVICE: &str = "//ssbroker/pump";

/// The queue to which a command adds jobs.
#[derive(Clone, Debug)]
pub(super) struct ShortName {
    name: String,
    /// The argument, if it was the full name of the queue.
    full_name: Option<String>,
}

impl ShortName {
    /// Reads `mail` or `dbo.mail_queue`.
    pub(super) fn parse(text: &str) -> Result<Self, &'static str> {
        let is_in_dbo =
            |queue: &QueueName| queue.schema().is_some_and(|it| it.eq_ignore_ascii_case(JobNames::SCHEMA));
        let queue = QueueName::new(text).ok().filter(is_in_dbo);
        let name = queue.as_ref().and_then(|queue| queue.name().strip_suffix("_queue")).unwrap_or(text);
        if JobNames::is_valid(name) {
            Ok(Self { name: name.to_owned(), full_name: (name != text).then(|| text.to_owned()) })
        } else {
            Err(
                "use the name that `ssbroker init` got, such as mail; for another queue, name its services, as in \
                 `ssbroker send FROM TO`",
            )
        }
    }

    /// Fails if a message would wait for a target that does not exist, or reach another queue than the named one. The
    /// procedures check the sending service.
    pub(super) async fn expand(&self, broker: &Broker) -> Result<JobNames, CliError> {
        let name = &self.name;
        let names = JobNames::of(&self.name);
        if let Some(full_name) = &self.full_name
            && let Some(service) = broker.inspect_service(&*names.service).await?
            && !service.queue.quoted().eq_ignore_ascii_case(&QueueName::new(&**full_name)?.quoted())
        {
            return Err(CliError::failed(format!(
                "the service {} is on the queue {}, so nothing that is sent to it reaches {full_name}; to send to \
                 that service, write {name}",
                names.service,
                as_argument(&service.queue)
            )));
        }

        let target = broker.admin().target(&names.service).await?;
        if target.is_known || !(target.sees_all || pump_lacks_target(broker, &names).await) {
            return Ok(names);
        }
        Err(CliError::failed(format!(
            "the job queue \"{name}\" does not exist in database {}, which has no service {}; the script of \
             `ssbroker init` creates such a queue",
            target.database, names.service
        )))
    }

    /// The value for `@queue`, with which `ssbroker.send` checks the target. Without a value, it warns if
    /// [`expand`](Self::expand) could not check the target either.
    pub(super) async fn for_procedure(
        &self,
        broker: &Broker,
        names: &JobNames,
    ) -> Result<Option<&str>, CliError> {
        // The procedure would read the short name `mail_queue` as the queue of `mail`.
        let is_ambiguous = self.full_name.is_none() && self.name.to_lowercase().ends_with("_queue");
        if !is_ambiguous {
            return Ok(Some(self.full_name.as_ref().unwrap_or(&self.name)));
        }

        let is_known = broker.admin().target(&names.service).await?.is_known;
        if !is_known && !can_check_target(broker, &names.client, &names.service).await {
            terminal::remark(format_args!(
                "warning: cannot check that the target \"{}\" exists; that needs the role ssbroker_sender, and RECEIVE \
                 on the queue of \"{}\"",
                names.service, names.client
            ));
        }
        Ok(None)
    }

    /// Adds the nearest name to the error of a command, unless this one is known.
    pub(super) async fn explain(&self, broker: &Broker, error: CliError) -> CliError {
        if !matches!(error.status(), ExitStatus::NotWell | ExitStatus::Refused | ExitStatus::Usage) {
            return error;
        }
        let Some(other) = nearest_name(broker, &self.name).await else { return error };
        let text = terminal::chain(&error);
        CliError::failed(format!("{}; did you mean \"{other}\"?", text.trim_end_matches('.')))
            .with_status(error.status())
    }
}

/// A pump that cannot see its own service lacks a permission, which the error of the procedure names.
async fn pump_lacks_target(broker: &Broker, names: &JobNames) -> bool {
    is_target_missing(broker, &names.client, &names.service).await
        && !is_target_missing(broker, &names.client, PUMP_SERVICE).await
}

/// The queue that the user means. It reports a short name on stderr.
pub(super) async fn resolve(broker: &Broker, typed: &QueueName) -> Result<QueueName, CliError> {
    let Some(queue) = full_name(broker, typed).await? else {
        warn_of_namesake(broker, typed).await?;
        return Ok(typed.clone());
    };
    terminal::remark(format_args!("{} stands for the queue {}", typed.name(), as_argument(&queue)));
    Ok(queue)
}

/// Warns if `typed`, which means a queue of its own, is also the short name to which `jobs add` sends.
async fn warn_of_namesake(broker: &Broker, typed: &QueueName) -> Result<(), Error> {
    let name = typed.name();
    if typed.schema().is_some() || !JobNames::is_valid(name) {
        return Ok(());
    }

    let job_queue = QueueName::in_schema(JobNames::SCHEMA, JobNames::of(name).queue)?;
    if broker.admin().queue_access(&job_queue).await?.is_visible {
        terminal::remark(format_args!(
            "warning: this command uses the queue named {name}, and not the job queue {}; for that one, write its \
             full name",
            as_argument(&job_queue)
        ));
    }
    Ok(())
}

/// Fails for a short name, because a command that deletes, receives or ends messages must not guess.
pub(super) async fn reject(broker: &Broker, typed: &QueueName) -> Result<(), CliError> {
    let Some(queue) = full_name(broker, typed).await? else { return Ok(()) };
    Err(CliError::failed(format!(
        "there is no queue {}, and a command that removes messages needs the full name; did you mean {}?",
        typed.name(),
        as_argument(&queue)
    )))
}

/// Prints a tip if one of the words that `send` took for services names a job queue.
pub(super) async fn suggest_adding(broker: &Broker, words: &[&str]) {
    let known = known_names(broker).await;
    let mut names = words.iter().filter_map(|word| ShortName::parse(word).ok());
    if let Some(ShortName { name, .. }) = names.find(|it| known.contains(&it.name)) {
        terminal::remark(format_args!(
            "tip: `send` takes services; to add a job, use `{}`",
            shell_command("jobs add", &[&name, "BODY"], "")
        ));
    }
}

/// The queue that `typed` stands for, if it is a short name. It prints a tip for a name that is only near to one.
async fn full_name(broker: &Broker, typed: &QueueName) -> Result<Option<QueueName>, Error> {
    if typed.schema().is_some() || !JobNames::is_valid(typed.name()) {
        return Ok(None);
    }
    let admin = broker.admin();
    let exact = admin.queue_access(typed).await?;
    if exact.is_visible
        || (!exact.sees_definitions && is_hidden_queue(broker, typed).await)
        || has_stored_rows(broker, &exact.name).await?
    {
        return Ok(None);
    }

    let queue = QueueName::in_schema(JobNames::SCHEMA, JobNames::of(typed.name()).queue)?;
    if admin.queue_access(&queue).await?.is_visible {
        return Ok(Some(queue));
    }
    if let Some(name) = nearest_name(broker, typed.name()).await {
        terminal::remark(format_args!("tip: the nearest name of a job queue is \"{name}\""));
    }
    Ok(None)
}

/// Only a query can tell a hidden queue from a missing one.
async fn is_hidden_queue(broker: &Broker, queue: &QueueName) -> bool {
    let read = broker.admin().last_arrival(&QueueLocation::from(queue)).await;
    read.is_err_and(|error| error.kind() == ErrorKind::PermissionDenied)
}

/// Whether a dropped queue has left messages or settings that this login can read.
async fn has_stored_rows(broker: &Broker, queue: &str) -> Result<bool, Error> {
    let admin = broker.admin();
    let selector = Selector { queue: Some(queue.to_owned()), ..Selector::default() };
    for place in [Place::Retries, Place::Jobs, Place::DeadLetters, Place::History] {
        if or_empty(admin.count_selected(&place, &selector).await)? > 0 {
            return Ok(true);
        }
    }
    Ok(or_empty(admin.job_queues().await)?.iter().any(|it| it.queue.eq_ignore_ascii_case(queue)))
}

fn or_empty<T: Default>(read: Result<T, Error>) -> Result<T, Error> {
    match read {
        Err(error) if matches!(error.kind(), ErrorKind::ObjectMissing | ErrorKind::PermissionDenied) => {
            Ok(T::default())
        }
        other => other,
    }
}

async fn nearest_name(broker: &Broker, typed: &str) -> Option<String> {
    let mut known = known_names(broker).await;
    if known.contains(typed) {
        return None;
    }
    let without_suffix = typed.strip_suffix("_queue").and_then(|name| known.take(name));
    without_suffix.or_else(|| nearest(typed, known.iter().map(String::as_str)).map(str::to_owned))
}

/// The short names, for a tip. A restricted login sees no service, and only one of the two queues.
async fn known_names(broker: &Broker) -> BTreeSet<String> {
    let Ok(seen) = broker.look_at(&["queues", "services"]).await else { return BTreeSet::new() };
    if seen.sees_all_queues() {
        let names = seen.services.iter().filter_map(|it| it.name.strip_prefix("//")?.strip_suffix("/client"));
        return names.map(str::to_owned).collect();
    }
    let queues = seen.queues.iter().filter(|queue| queue.schema == JobNames::SCHEMA);
    let names = queues.filter_map(|it| it.name.strip_suffix("_replies").or(it.name.strip_suffix("_queue")));
    names.map(str::to_owned).collect()
}

fn as_argument(queue: &QueueName) -> String {
    shell_word(format!("{}.{}", JobNames::SCHEMA, queue.name()))
}
