//! What `init` tells the user to do next. Pure.

use std::path::Path;

use super::configured::Configured;
use super::plan::{CONFIGURATION, Handler, Plan, application_name, sources};
use super::starter::Starter;
use crate::cli::server::CONNECTION;
use crate::client::JobNames;
use crate::printable::{shell_command, shell_word};

impl Plan<'_> {
    /// The instructions that tell the user what to run next. `dir` holds the files.
    pub(super) fn next_steps(&self, dir: &Path, has_connection: bool) -> String {
        let word = |path: &Path| path_word(dir, path);
        let file = |name: &str| word(Path::new(name));
        let mut lines = vec![String::new()];
        if let (Some(login), Some(name)) = (&self.logins.worker, self.connection_file()) {
            lines.push(format!(
                "Save the worker's connection string, with the login {login}, in {}. Let only the activator's account \
                 read that file.",
                file(&name)
            ));
        }
        if !has_connection {
            let database = self.database.as_deref().unwrap_or("NAME");
            lines.push(format!("Set {CONNECTION} to a connection string with Database={database}."));
        }

        lines.extend(self.starter.as_ref().and_then(|starter| starter.before_build(word)));
        if let Some(command) = self.starter.as_ref().and_then(|starter| starter.build_command(word)) {
            lines.extend(["Build the program:".to_owned(), format!("  {command}")]);
        }

        if let (Handler::Http { url, .. }, Some(secret)) =
            (&self.handler, self.secret_file().map(|name| file(&name)))
        {
            lines.push(match &self.starter {
                Some(Starter { interpreter, entry, .. }) => format!(
                    "Start the receiver in another terminal:\n  {interpreter} {} {} {secret}",
                    file(entry),
                    shell_word(url)
                ),
                None => format!("Requests are signed with the secret in {secret}; give it to the endpoint."),
            });
        }

        lines.push("Create the database objects, as a member of db_owner:".to_owned());
        lines.push(format!("  ssbroker setup run {}", file(&self.script_file())));

        lines.push(match (self.existing, &self.logins.activator) {
            (Some(_), _) => "A running activator reloads the configuration. Otherwise start it:".to_owned(),
            (_, Some(login)) => format!("Start the activator, with the login {login} in {CONNECTION}:"),
            _ => {
                "Start the activator (for a login with fewer permissions, run init with --login):".to_owned()
            }
        });
        lines.push(format!("  ssbroker activator run --config {}", file(CONFIGURATION)));

        lines.push(self.last_step());
        lines.extend(self.notes().iter().map(|note| format!("\n{note}")));
        lines.join("\n")
    }

    /// The paragraphs that follow the next steps.
    fn notes(&self) -> Vec<String> {
        let mut notes = Vec::new();
        notes.extend(self.same_endpoint.iter().flat_map(|other| self.notes_on_sharing(other)));
        if !self.enables_broker {
            notes.push(
                "The script does not enable Service Broker; that of `ssbroker setup print enable` does."
                    .to_owned(),
            );
        }

        if self.logins.worker.is_some() || self.logins.sender.is_some() {
            notes.push(
                "The script grants nothing on your own tables, so add what your programs need there."
                    .to_owned(),
            );
        }

        let has_choice = self.watches.is_empty() && !self.handler.is_launched_reader();
        if has_choice && !self.runs_jobs {
            notes.push(
                "Messages are handled in order. For independent work, such as mail, run init with --jobs."
                    .to_owned(),
            );
        }
        notes.extend(self.objects.missing());
        notes
    }

    /// What the user must know about an endpoint that another application already has.
    fn notes_on_sharing(&self, other: &Configured) -> Vec<String> {
        let name = other.name();
        let mut notes = vec![format!(
            "The endpoint of {name} has this URL, so it gets these messages too, with the same secret. For a receiver of \
             their own, choose another --url."
        )];
        if matches!(self.handler, Handler::Http { replies: true, .. }) && other.expects_only_204() {
            notes.push(
                "Warning: that endpoint answers with 204, so no reply is sent until it returns a body."
                    .to_owned(),
            );
        }
        let keys = other.request_keys();
        if !keys.is_empty() {
            notes.push(format!(
                "Warning: {name} also sets {} in [app.http]. Copy that to the new application if the endpoint needs it.",
                keys.join(", ")
            ));
        }
        notes
    }

    /// The instructions after only the script has been rewritten.
    pub(super) fn steps_for_script(&self, dir: &Path) -> String {
        let configuration = path_word(dir, Path::new(CONFIGURATION));
        let mut lines = vec![
            format!(
                "\nThe configuration {configuration} is unchanged. Run the script, as a member of db_owner:"
            ),
            format!("  ssbroker setup run {}", path_word(dir, Path::new(&self.script_file()))),
        ];
        let Some(login) = &self.logins.activator else { return lines.join("\n") };

        let own: Vec<_> =
            sources(self.watches).map(|watch| application_name(self.name, self.watches, watch)).collect();
        let all = self.existing.iter().flat_map(|existing| &existing.applications).map(Configured::name);
        let others: Vec<_> = all.filter(|name| own.iter().all(|own| own != name)).collect();
        if !others.is_empty() {
            lines.push(format!(
                "The login also needs such a script for each other application: {}.",
                others.join(", ")
            ));
        }
        lines.push(format!("Then check the permissions, with the login {login} in {CONNECTION}:"));
        lines.push(format!("  ssbroker activator check --live {configuration}"));
        lines.join("\n")
    }

    /// How the first message arrives. `jobs add` and `send --key` need the pump, and the services of an application's
    /// own queue.
    fn last_step(&self) -> String {
        if !self.watches.is_empty() {
            return "Each change of a watched table is then delivered.".to_owned();
        }
        if let Some(queue) = self.existing_queue {
            return format!(
                "The handler then gets the messages of {queue}, including those that already wait.\n\
                 The script changes no setting of that queue or its services, and prints the changes that it recommends."
            );
        }

        let body = self.starter.as_ref().and_then(Starter::first_message).unwrap_or("hello");
        let has_pump = !self.objects.is_minimal();
        if has_pump && self.runs_jobs {
            return format!(
                "Add a job from another terminal:\n  {}",
                shell_command("jobs add", &[self.name, body], "")
            );
        }

        let names = JobNames::of(self.name);
        let send = |options| shell_command("send", &[&names.client, &names.service, body], options);
        if has_pump {
            // A key is quick only on a shared dialog, which a reader outside ssbroker may end.
            let options = if self.handler.has_own_receive() { "" } else { "--key 1" };
            return format!("Send a message from another terminal:\n  {}", send(options));
        }
        format!(
            "Send a message from another terminal (afterwards, end the conversation that it prints with `ssbroker end CONVERSATION`):\n  {}",
            send("")
        )
    }
}

/// A path in `dir` as a word for the shell.
pub(super) fn path_word(dir: &Path, path: &Path) -> String {
    let path = dir.join(path);
    shell_word(path.strip_prefix(".").unwrap_or(&path).display())
}
