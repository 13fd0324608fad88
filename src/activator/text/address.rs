//! Completes the commands that a fix or a log line suggests, so that they reach one activator from any folder.
//!
//! The checks that write the advice do not know where the activator runs. Even the default state folder is named,
//! because a command without it prefers the activator of the current folder.

use crate::diagnosis::fix::{ActivatorCommand, Fix};
use crate::printable::shell_word;
use std::path::{MAIN_SEPARATOR, Path, PathBuf};

/// Where an activator keeps its state, and the file of its configuration if it has one.
#[derive(Debug)]
pub(crate) struct Address {
    pub(crate) state_dir: PathBuf,
    config_file: Option<PathBuf>,
}

impl Address {
    pub(crate) fn new(state_dir: &Path, config_file: Option<&Path>) -> Self {
        let absolute = |path: &Path| std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
        Self { state_dir: absolute(state_dir), config_file: config_file.map(absolute) }
    }

    /// The fix with commands that reach this activator.
    pub(crate) fn complete(&self, mut fix: Fix) -> Fix {
        for command in fix.activator_commands() {
            self.add_option(command);
        }
        fix
    }

    /// The command as it is typed to reach this activator.
    pub(crate) fn line(&self, mut command: ActivatorCommand) -> String {
        self.add_option(&mut command);
        command.line()
    }

    fn add_option(&self, command: &mut ActivatorCommand) {
        if !command.reads_configuration() {
            command.address_with(format!("--state {}", path_word(&self.state_dir)));
        } else if let Some(file) = &self.config_file {
            command.address_with(format!("--config {}", path_word(file)));
        }
    }
}

/// On Windows, only double quotes work in both PowerShell and `cmd.exe`.
fn path_word(path: &Path) -> String {
    let path = path.to_string_lossy();
    match MAIN_SEPARATOR == '\\' && !path.contains(['$', '`', '%']) {
        true => format!("\"{}\"", path.trim_end_matches('\\')),
        false => shell_word(path),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::diagnosis::fix::{self, commands, prose};

    #[cfg(unix)]
    #[test]
    fn a_path_cannot_leave_the_comment_of_a_batch() {
        let note = prose!["Run ", commands::pause("a"), "."];
        let batch = fix::after_note(note, &fix::sql("ALTER QUEUE q WITH STATUS = ON;"));
        let completed = |state_dir: &str| Address::new(Path::new(state_dir), None).complete(batch.clone());
        for state_dir in ["a*/b", "a/*b"] {
            let text = completed(state_dir).to_string();
            let (note, statement) = text.split_once('\n').unwrap();
            assert!(note.starts_with("-- Run ") && note.contains(" --state "), "{text}");
            assert_eq!(statement, "ALTER QUEUE q WITH STATUS = ON;");
        }
    }

    #[test]
    fn each_command_names_its_activator_once() {
        let address = Address::new(Path::new("my state"), Some(Path::new("a.toml")));
        let other = Address::new(Path::new("other"), Some(Path::new("b.toml")));
        let word = |name| path_word(&std::env::current_dir().unwrap().join(name));
        let (state, config) =
            (format!(" --state {}", word("my state")), format!(" --config {}", word("a.toml")));

        let in_prose = |command: ActivatorCommand| Fix::from(command);
        for (fix, pattern) in [
            (
                prose!["see ", commands::history("a"), ", then ", commands::kick("a")].into(),
                "see `ssbroker activator status --history a<state>`, then `ssbroker activator kick a<state>`",
            ),
            (
                fix::command(commands::status(), "It's there."),
                "ssbroker activator status<state>  # It's there.",
            ),
            (in_prose(commands::check_live()), "`ssbroker activator check --live<config>`"),
            (in_prose(commands::kick("-a")), "`ssbroker activator kick<state> -- -a`"),
            (in_prose(commands::kick("a` -- 'b")), r"`ssbroker activator kick 'a` -- '\''b'<state>`"),
            (
                "an error has quoted `ssbroker activator status`".into(),
                "an error has quoted `ssbroker activator status`",
            ),
        ] {
            assert_eq!(fix.to_string(), pattern.replace("<state>", "").replace("<config>", ""));

            let expected = pattern.replace("<state>", &state).replace("<config>", &config);
            assert_eq!(other.complete(address.complete(fix)).to_string(), expected);
        }
    }
}
