//! `init --remove`: writes the script that removes an application, and takes the application out of the configuration.

use std::path::Path;

use minijinja::context;

use super::configured::Configured;
use super::existing::Existing;
use super::files::{Access, cannot_write, replace_at_once, write_with_backup};
use super::plan::{self, CONFIGURATION, SCRIPT};
use super::script::{IN_SYSTEM_DATABASE, write};
use super::steps::path_word;
use crate::activator::text::file;
use crate::admin::statements::queue_work::count_work;
use crate::cli::exit::{CliError, ExitStatus};
use crate::cli::setup::check_name;
use crate::cli::{input, terminal};
use crate::client::{JobNames, quote};

pub(super) fn run(name: &str, dir: &Path) -> Result<ExitStatus, CliError> {
    let path = dir.join(CONFIGURATION);
    if !path.exists() {
        return Err(CliError::usage(format!(
            "{} does not exist; name its folder with --dir",
            path.display()
        )));
    }
    let existing = super::read_existing(&path)?;
    let removal = Removal::new(name, &existing, dir)?;
    let script = removal.script()?;
    let configuration = existing.without(&removal.applications)?;

    let script_file = plan::added_file(name, "removal.sql");
    write_with_backup(&dir.join(&script_file), script.as_bytes(), Access::Umask)?;
    // Last, because a running activator reloads it at once.
    replace_at_once(&path, &configuration).map_err(cannot_write(&path))?;
    terminal::say(format_args!("removed {name} from {0}, and kept the old file as {0}.bak", path.display()));
    terminal::say(removal.next_steps(dir, &script_file));
    Ok(ExitStatus::Done)
}

struct Removal<'a> {
    name: &'a str,
    existing: &'a Existing,
    /// One application, or one for each of several watches.
    applications: Vec<&'a Configured>,
    /// The applications that stay.
    others: Vec<&'a Configured>,
    /// The file of the application's set-up script, if the folder has it.
    setup_file: Option<String>,
    /// Whether `init` has created the queue and the services.
    owns_queue: bool,
}

impl<'a> Removal<'a> {
    fn new(name: &'a str, existing: &'a Existing, dir: &Path) -> Result<Self, CliError> {
        let applications = existing.named(name);
        let is_removed = |app: &&Configured| applications.iter().any(|it| it.name() == app.name());
        let others: Vec<_> = existing.applications.iter().filter(|app| !is_removed(app)).collect();
        let Some(first) = applications.first() else { return Err(unknown_application(name, &others)) };
        if applications.iter().any(|app| app.database() != first.database()) {
            return Err(CliError::usage(format!(
                "the applications of {name} are in several databases, so remove each by its own name"
            )));
        }

        let is_first = existing.notifications == plan::own_notifications(name);
        let candidates = [Some(plan::added_file(name, SCRIPT)), is_first.then(|| SCRIPT.to_owned())];
        let setup_file = candidates.into_iter().flatten().find(|file| dir.join(file).exists());
        let names = JobNames::of(name);
        // The configuration does not show whether `--queue` has named the queue, so the script comes first.
        let owns_queue = match &setup_file {
            Some(file) => creates_service(&dir.join(file), &names.service)?,
            None => first.queue() == [JobNames::SCHEMA, names.queue.as_str()],
        };
        Ok(Self { name, existing, applications, others, setup_file, owns_queue })
    }

    fn script(&self) -> Result<String, CliError> {
        let database = self.applications.first().and_then(|app| app.database());
        let queue_names = self.applications.iter().flat_map(|app| app.queue());
        let services = self.existing.services.iter().map(String::as_str);
        queue_names.chain(services).chain(database).try_for_each(check_name)?;

        // The event notifications of a queue serve each application that the configuration has for it.
        let unshared = self
            .applications
            .iter()
            .filter(|app| !self.others.iter().any(|it| it.serves(database, app.queue())));
        let queues: Vec<String> = unshared.map(|app| app.queue().map(quote).join(".")).collect();
        let prefixes = [Some(self.name), self.applications.first().and_then(|app| app.watch_group())];
        let titles = prefixes
            .into_iter()
            .flatten()
            .flat_map(|it| [format!("{it}_activation"), format!("{it}_disabled")]);

        let names = JobNames::of(self.name);
        let reply_queue = [JobNames::SCHEMA, names.reply_queue.as_str()];
        let reply_reader = self.others.iter().find(|it| it.serves(database, reply_queue)).map(|it| it.name());
        let notifications = self.existing.notifications.as_str();
        let values = context! {
            name => self.name,
            database => database,
            in_system_database => IN_SYSTEM_DATABASE,
            owns_queue => self.owns_queue && !queues.is_empty(),
            queues => queues,
            titles => titles.collect::<Vec<_>>(),
            service => names.service,
            client => names.client,
            client_queue => quote(&names.reply_queue),
            reply_reader => reply_reader,
            client_owner => plan::client_owner(self.name),
            notifications => notifications,
            notification_services => self.existing.services.clone(),
            notification_queue => plan::notification_queue(notifications).filter(|_| self.others.is_empty()),
            count_work => count_work(),
        };
        write(include_str!("removal.sql"), values)
    }

    fn next_steps(&self, dir: &Path, script_file: &str) -> String {
        let activator = match self.others.is_empty() {
            true => "No application is left, so stop the activator.",
            false => "A running activator reloads the configuration, and stops serving the application.",
        };
        let mut lines = vec![
            format!("\n{activator}"),
            "Stop the application's senders, and remove its database objects, as a member of db_owner:"
                .to_owned(),
            format!("  ssbroker setup run {}", path_word(dir, Path::new(script_file))),
            "The script stops if messages remain. To handle them, put the old configuration back.".to_owned(),
        ];

        if let Some(file) = &self.setup_file {
            let path = dir.join(file);
            lines.push(format!(
                "\n{} would create the application again, so no longer deploy it.",
                path.display()
            ));
        }
        let is_first = self.existing.notifications == plan::own_notifications(self.name);
        if is_first && !self.others.is_empty() {
            lines.push(format!(
                "The other applications keep {}. For a new database, their scripts must create it, so repeat their \
                 init commands with --add --force.",
                self.existing.notifications
            ));
        }
        lines.join("\n")
    }
}

fn creates_service(script: &Path, service: &str) -> Result<bool, CliError> {
    let bytes = input::read_within_fixed_limit(script, input::TEXT_LIMIT)?;
    let unreadable = |error| CliError::usage(format!("cannot read {}: {error}", script.display()));
    let text = file::decode(&bytes, None).map_err(unreadable)?.text;
    Ok(text.contains(&format!("CREATE SERVICE {} ", quote(service))))
}

fn unknown_application(name: &str, known: &[&Configured]) -> CliError {
    let names: Vec<&str> = known.iter().map(|app| app.name()).collect();
    let others = if names.is_empty() { String::new() } else { format!("; it has {}", names.join(", ")) };
    CliError::usage(format!("{CONFIGURATION} has no application {name}{others}"))
}
