//! The SQL script of `init`: a summary for its reviewer, ssbroker's own objects, and those of the applications. Pure.

use std::collections::BTreeSet;

use minijinja::{Value, context};

use super::configured::Configured;
use super::objects::Objects;
use super::plan::{Handler, Plan, ProgramKind, REPLY_TYPE, client_owner, notification_queue, sources};
use crate::cli::exit::CliError;
use crate::cli::setup::{HAS_LOGIN_PROBLEM, check_name, render_with};
use crate::client::statements::setup_tables::{REQUIRE_OWNER, SKIP_UNLESS_OWNER, installed_versions};
use crate::client::{JobNames, WATCH_SCHEMA, quote};
use crate::printable::{shell_command, shell_option};

/// Marks where the script for ssbroker's tables is inserted in the template.
const TABLES: &str = "\n-- (tables)\n";
/// The line of the template after which the statements are those of the application.
const OWN_STATEMENTS: &str = "-- The application's own statements begin here.";
/// Whether the connection names no database, or the wrong one, as in sqlcmd without `-d`.
pub(super) const IN_SYSTEM_DATABASE: &str = "DB_NAME() IN (N'master', N'model', N'msdb', N'tempdb')";
/// Ends the part that one of ssbroker's scripts skips.
const END_OF_SKIP: &str = "\nSET NOEXEC OFF;\n";
/// The templates that those of `init` include.
const PARTS: [(&str, &str); 3] = [
    ("changes", include_str!("changes.sql")),
    ("owners", include_str!("owners.sql")),
    ("sender", include_str!("sender.sql")),
];

impl Plan<'_> {
    /// The text of the SQL script.
    pub(super) fn script(&self) -> Result<String, CliError> {
        self.check_names()?;
        let write_part = |watch| write(include_str!("setup.sql"), self.values(watch));
        let parts = sources(self.watches).map(write_part).collect::<Result<Vec<_>, _>>()?.join("\n");

        // The tables do not pass through the template, which would reformat them.
        let (before, after) = parts.split_once(TABLES).unwrap_or((parts.as_str(), ""));
        let tables = self.tables();
        let body = format!("{before}\n{tables}{}", after.replace(TABLES, "\n"));

        let lines_before_tables = before.lines().count();
        let lines_before_own = body.lines().take_while(|line| *line != OWN_STATEMENTS).count();
        let summary = |own_length: usize| {
            let values = context! {
                own_line => own_length + lines_before_own + 1,
                first_table_line => own_length + lines_before_tables + 1,
                last_table_line => own_length + lines_before_tables + tables.lines().count(),
                has_tables => self.objects != Objects::None,
                has_pump_user => self.objects.has_pump_user(),
                queues => self.quoted_queues(),
                app => self.values(sources(self.watches).next().flatten()),
            };
            write(include_str!("summary.sql"), values)
        };
        // The summary moves the lines whose numbers it gives.
        let length = summary(0)?.lines().count();
        Ok(summary(length)? + &body)
    }

    /// A line break in a name would end a comment, or begin a command of sqlcmd.
    fn check_names(&self) -> Result<(), CliError> {
        self.database.as_deref().into_iter().chain(self.logins.all()).try_for_each(check_name)?;
        for watch in sources(self.watches) {
            let (schema, queue) = self.queue(watch);
            check_name(schema)?;
            check_name(&queue)?;
        }
        self.notification_services().iter().try_for_each(|service| check_name(service))
    }

    /// The statements that install ssbroker's own objects.
    fn tables(&self) -> String {
        let mut tables = self.objects.script();
        if self.needs_owner() {
            tables.push_str(SKIP_UNLESS_OWNER);
        }

        // SSMS and sqlcmd continue after the error of a check, so its effect must last to the end.
        let is_stopped = match self.avoids_system_databases() {
            true => format!("{IN_SYSTEM_DATABASE} OR {HAS_LOGIN_PROBLEM}"),
            false => HAS_LOGIN_PROBLEM.to_owned(),
        };
        tables.replace(END_OF_SKIP, &format!("{END_OF_SKIP}GO\nIF {is_stopped} SET NOEXEC ON;\n"))
    }

    fn quoted_queue(&self, watch: Option<&str>) -> String {
        let (schema, queue) = self.queue(watch);
        format!("{}.{}", quote(schema), quote(&queue))
    }

    fn quoted_queues(&self) -> Vec<String> {
        sources(self.watches).map(|watch| self.quoted_queue(watch)).collect()
    }

    /// The users that the script may create.
    fn users(&self) -> BTreeSet<String> {
        self.logins.all().map(str::to_owned).chain([client_owner(self.name)]).collect()
    }

    /// Queues and services alone need fewer permissions.
    fn needs_owner(&self) -> bool {
        !matches!(self.objects, Objects::None | Objects::ForLaunches) || self.logins.all().next().is_some()
    }

    /// A pinned script needs the guard too, because its USE can fail.
    fn avoids_system_databases(&self) -> bool {
        let name = self.database.as_deref().unwrap_or_default().to_lowercase();
        !matches!(name.as_str(), "master" | "model" | "msdb" | "tempdb")
    }

    /// What the templates know of the application for this watch.
    fn values(&self, watch: Option<&str>) -> Value {
        let (schema, queue) = self.queue(watch);
        let names = JobNames::of(self.name);
        let configured = self.configured(watch);
        let entry = self.starter.as_ref().map(|starter| starter.entry.as_str());
        let reply_type = configured.and_then(|app| app.reply_type(entry)).unwrap_or(REPLY_TYPE);

        context! {
            database => self.database.as_deref(),
            wrong_database => self.avoids_system_databases().then_some(IN_SYSTEM_DATABASE),
            require_owner => self.needs_owner().then_some(REQUIRE_OWNER),
            installed_versions => installed_versions(None),
            is_first => self.watches.first().map(String::as_str) == watch,
            is_last => self.watches.last().map(String::as_str) == watch,
            queues => self.quoted_queues(),
            users => Vec::from_iter(self.users()),
            client_owner => client_owner(self.name),
            enables_broker => self.enables_broker,
            has_optional_tables => self.objects == Objects::ForLaunches && !self.needs_owner(),
            is_watch => watch.is_some(),
            is_existing => self.existing_queue.is_some(),
            owns_queue => watch.is_none() && self.existing_queue.is_none(),
            login => self.logins.activator.as_deref(),
            worker_login => self.logins.worker.as_deref(),
            sender_login => self.logins.sender.as_deref(),
            queue => self.quoted_queue(watch),
            service => names.service,
            client_queue => quote(&names.reply_queue),
            client => names.client,
            notification_queue => notification_queue(&self.notifications()).filter(|_| self.creates_notifications()),
            notifications => self.notifications(),
            is_known => self.is_known,
            is_configured => configured.is_some(),
            has_pair => self.existing.is_some_and(|existing| existing.has_pair),
            has_history_table => self.existing.is_some_and(|existing| existing.has_history_table),
            name => self.name,
            runs_jobs => self.runs_jobs,
            is_launched => matches!(self.handler, Handler::Program { .. }),
            is_launched_reader => self.handler.is_launched_reader(),
            is_worker => matches!(self.handler, Handler::Program { kind: ProgramKind::Worker, .. }),
            receives => !self.handler.has_own_receive(),
            reenables => configured.map_or(self.handler.has_own_receive(), Configured::reenables),
            notification_services => self.notification_services(),
            subscription => schema.eq_ignore_ascii_case(WATCH_SCHEMA).then(|| self.subscription(&queue)),
            reply => self.handler.reply_line(reply_type).map(|line| context! { message_type => reply_type, line }),
        }
    }

    /// How this application gets its own queue for a watch that another one reads.
    fn subscription(&self, watch: &str) -> String {
        format!(
            "For a queue of its own, run `{}`, and then init again with `--force {}`.",
            shell_command("watch subscribe", &[watch, self.name], "--yes"),
            shell_option("watch", format!("{watch}_{}", self.name))
        )
    }
}

pub(super) fn write(template: &str, values: Value) -> Result<String, CliError> {
    render_with(&PARTS, template, values)
        .map_err(|error| CliError::usage("the script cannot be written").because(error))
}
