//! The database that a `watch` command changes, and the steps that the commands share.

use super::catalog::{self, Database};
use super::definition::{Capture, Names, Watch, typed};
use super::script::{self, Plan};
use super::shape::Shape;
use super::stored::Stored;
use super::{Common, backfill};
use crate::cli::environment::Environment;
use crate::cli::exit::{CliError, ExitStatus};
use crate::cli::script::WaitReport;
use crate::cli::setup::Installation;
use crate::cli::terminal;
use crate::client::{Broker, WATCH_SCHEMA, WATCH_SERVICES, counted};
use crate::printable::shell_word;

const OUTPUT_NOTE: &str = "note: SQL Server rejects OUTPUT without INTO (error 334) on a table with a trigger. In EF Core \
     7 and later, declare the trigger with HasTrigger. If you cannot change the writers, use --capture tracking";

pub(super) struct Target<'a> {
    options: &'a Common,
    pub(super) broker: Broker,
    pub(super) database: Database,
    _waits: WaitReport,
}

impl<'a> Target<'a> {
    pub(super) async fn connect(options: &'a Common, environment: &Environment) -> Result<Self, CliError> {
        let (broker, waits) =
            crate::cli::script::connect(options.server.options(environment)?.with_command_timeout(None))
                .await?;
        Ok(Self { options, database: catalog::database(&broker).await?, broker, _waits: waits })
    }

    pub(super) async fn find(&self, name: &str) -> Result<Option<Stored>, CliError> {
        catalog::watch(&self.broker, &self.database, name).await
    }

    pub(super) async fn stored(&self, name: &str) -> Result<Stored, CliError> {
        self.find(name).await?.ok_or_else(|| no_watch(name))
    }

    pub(super) async fn shape(&self, table: &str, watch: &str) -> Result<Shape, CliError> {
        catalog::shape(&self.broker, table, watch).await?.ok_or_else(|| {
            CliError::not_well(format!(
                "this database has no table {table}; a view or a synonym cannot be watched"
            ))
        })
    }

    /// Adds or refreshes a watch.
    pub(super) async fn create(
        &self,
        watch: &Watch,
        shape: &Shape,
        plan: Plan,
    ) -> Result<ExitStatus, CliError> {
        let script = script::add(watch, &shape.select(watch).map_err(CliError::not_well)?, plan)?;
        let has_run = self.install_or_print(&script).await?;
        if watch.capture == Capture::Trigger {
            terminal::remark(OUTPUT_NOTE);
        }
        for warning in warnings(watch, shape, &self.database) {
            terminal::remark(format_args!("warning: {warning}"));
        }
        if has_run {
            backfill::follow(&self.broker, watch, plan, self.database.is_broker_enabled).await?;
            self.report_queue(
                &watch.name,
                &watch.name,
                &format!("the changes of {}", typed(&watch.schema, &watch.table)),
            );
        }
        Ok(ExitStatus::Done)
    }

    /// Like `run_or_print`, after the objects that all watches share if they are missing or outdated.
    pub(super) async fn install_or_print(&self, script: &str) -> Result<bool, CliError> {
        let installation = Installation::read(&self.broker).await?;
        let shared = installation.script_for_watches();
        if self.options.yes {
            crate::cli::script::run(&self.broker, "ssbroker's tables", &shared).await?;
        } else {
            terminal::say_exactly(shared.as_bytes());
        }
        self.run_or_print(script).await
    }

    /// Returns whether the script has run.
    async fn run_or_print(&self, script: &str) -> Result<bool, CliError> {
        if self.options.yes {
            crate::cli::script::run(&self.broker, "the script of the watch", script).await?;
        } else {
            terminal::say_exactly(script.as_bytes());
            terminal::remark("nothing was changed; add --yes to run this script");
        }
        Ok(self.options.yes)
    }

    /// Runs or prints a script that removes these queues, and says how many events that deletes.
    pub(super) async fn remove(
        &self,
        what: &str,
        name: &str,
        queues: &[Names],
        script: &str,
    ) -> Result<(), CliError> {
        let mut unread = 0;
        for queue in queues {
            unread += catalog::unread_events(&self.broker, queue).await?;
        }
        let events = counted(unread, "unread event");
        if self.run_or_print(script).await? {
            let queue = queues.first().and_then(|it| it.service.strip_prefix(WATCH_SERVICES)).unwrap_or(name);
            self.report(name, queue, &format!("removed the {what} {name} and deleted {events}"));
        } else {
            terminal::remark(format_args!("removing the {what} {name} would delete {events}"));
        }
        Ok(())
    }

    /// Says on which queue `events` arrive.
    pub(super) fn report_queue(&self, name: &str, queue_name: &str, events: &str) {
        let queue = typed(WATCH_SCHEMA, queue_name);
        let next = format!("ssbroker receive {}", shell_word(&queue));
        self.report(name, queue_name, &format!("{events} go to the queue {queue}; read them with `{next}`"));
    }

    fn report(&self, name: &str, queue_name: &str, sentence: &str) {
        if self.options.json {
            let (queue, service) = (typed(WATCH_SCHEMA, queue_name), format!("{WATCH_SERVICES}{queue_name}"));
            terminal::say(serde_json::json!({ "name": name, "queue": queue, "service": service }));
        } else {
            terminal::say(sentence);
        }
    }
}

pub(super) fn no_watch(name: &str) -> CliError {
    CliError::not_well(format!("there is no watch {name}; `ssbroker watch list` shows them"))
}

/// What can keep a watch from capturing every change in order.
pub(super) fn warnings(watch: &Watch, shape: &Shape, database: &Database) -> Vec<String> {
    let is_trigger = watch.capture == Capture::Trigger;
    let earlier = shape.earlier_triggers.iter().filter(|_| is_trigger).map(|trigger| {
        format!(
            "the trigger {trigger} can run before the watch's trigger. If it changes this table, its events come too \
             early and the watch becomes stale; make it the last trigger with sp_settriggerorder, or use --capture tracking"
        )
    });
    let row_security = format!(
        "row-level security applies to this table. A backfill and --capture tracking send only the rows that the user {} \
         may see",
        watch.names().user
    );
    let partitioning = match is_trigger {
        true => {
            "the table is partitioned. A SWITCH or the TRUNCATE of a partition fires no trigger, and makes the watch stale"
        }
        false => {
            "the table is partitioned. SQL Server rejects ALTER TABLE .. SWITCH on a table with change tracking"
        }
    };
    let others = [
        (shape.has_row_security, row_security.as_str()),
        (shape.is_partitioned, partitioning),
        (
            is_trigger && database.lacks_nested_triggers,
            "the server option `nested triggers` is off, so the watch misses the changes that other triggers make",
        ),
        (
            !database.is_broker_enabled,
            "Service Broker is disabled in this database, so events wait until you enable it; see `ssbroker setup print enable`",
        ),
    ];
    earlier
        .chain(others.into_iter().filter(|(applies, _)| *applies).map(|(_, text)| text.to_owned()))
        .collect()
}
