//! The commands that users expect under another name. clap suggests only names that are spelled alike. Pure.

use crate::admin::jobs::WebhookId;
use crate::printable::shell_word;

/// A command, or none for the program; words that are guessed after it; and the command that does what they mean.
const GUESSES: &[(&str, &[&str], &str)] = &[
    ("", &["new", "create"], "init"),
    ("", &["run", "start", "serve", "work", "worker"], "activator run"),
    ("", &["check"], "activator check"),
    ("", &["status"], "activator status"),
    ("", &["restart"], "activator restart"),
    ("", &["reload"], "activator reload"),
    ("", &["add", "enqueue", "push", "publish", "submit"], "jobs add"),
    ("", &["list", "ls", "ps"], "jobs list"),
    ("", &["show"], "jobs show"),
    ("", &["retry"], "jobs run"),
    ("", &["cancel"], "jobs cancel"),
    ("", &["pause"], "jobs pause"),
    ("", &["resume"], "jobs resume"),
    ("", &["dead", "failed"], "dlq list"),
    ("", &["requeue"], "dlq requeue"),
    ("", &["cron"], "schedule add"),
    ("", &["search"], "find"),
    ("", &["stats"], "queues"),
    ("", &["health"], "doctor"),
    ("", &["dashboard", "ui", "web"], "console"),
    ("", &["install"], "setup print tables | ssbroker setup run -"),
    ("", &["migrate", "upgrade"], "setup upgrade"),
    ("", &["version"], "--version"),
    ("activator", &["start"], "activator run"),
    ("setup", &["migrate"], "setup upgrade"),
    ("jobs", &["create", "enqueue", "new", "push", "send", "submit"], "jobs add"),
    ("jobs", &["get", "describe", "info", "inspect", "view"], "jobs show"),
    ("jobs", &["ls", "status"], "jobs list"),
    ("jobs", &["dead", "failed"], "jobs list --state dead"),
    ("jobs", &["history"], "jobs list --state finished"),
    ("jobs", &["requeue", "retry"], "jobs run"),
    ("jobs", &["delete", "kill", "remove", "rm"], "jobs cancel"),
    ("jobs", &["limit"], "jobs set"),
    ("jobs", &["find", "search"], "find"),
    ("jobs", &["count", "stats"], "queues"),
    ("jobs", &["schedule"], "schedule add"),
    ("queues", &["list", "ls"], "queues"),
    ("queues", &["add", "create"], "init"),
    ("queues", &["pause"], "jobs pause"),
    ("queues", &["resume"], "jobs resume"),
    ("dlq", &["get"], "dlq show"),
    ("dlq", &["redrive", "replay", "retry"], "dlq requeue"),
    ("dlq", &["clear", "delete", "remove", "rm"], "dlq purge"),
    ("unsent", &["retry"], "unsent resend"),
    ("schedule", &["create", "edit", "update"], "schedule add"),
    ("schedule", &["get", "show"], "schedule list"),
    ("schedule", &["trigger"], "schedule run"),
    ("schedule", &["cancel", "delete", "rm"], "schedule remove"),
    ("watch", &["delete"], "watch remove"),
];

/// The error for a command line that begins with such a guess.
pub(super) fn correction(words: &[String]) -> Option<String> {
    GUESSES.iter().find_map(|(parent, guesses, command)| {
        let typed = words.get(..if parent.is_empty() { 1 } else { 2 })?;
        let (last, before) = typed.split_last()?;
        // `queue create` means the same as `queues create`.
        let has_parent = before.iter().all(|word| word.trim_end_matches('s') == parent.trim_end_matches('s'));
        (has_parent && guesses.contains(&last.as_str())).then(|| {
            format!("error: there is no command '{}'\n\n  tip: use `ssbroker {command}`", typed.join(" "))
        })
    })
}

/// The tip for a word that is not an id or a number. Other commands take the name of a queue in that place.
pub(super) fn queue_tip(words: &[String], word: &str) -> Option<String> {
    let [parent, command, ..] = words else { return None };
    let selection = match (parent.as_str(), command.as_str()) {
        _ if WebhookId::parse(word).is_some() => return None,
        ("jobs" | "dlq", "list" | "show" | "edit") => "list".to_owned(),
        ("jobs" | "dlq", "run" | "cancel" | "requeue" | "purge") => format!("{command} --all"),
        _ => return None,
    };
    Some(format!("to select a queue, use `ssbroker {parent} {selection} --queue {}`", shell_word(word)))
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::GUESSES;

    fn exists(command: &str) -> bool {
        let line = format!("ssbroker {command} --help");
        !crate::cli::Arguments::try_parse_from(line.split_whitespace()).unwrap_err().use_stderr()
    }

    #[test]
    fn each_tip_is_a_command_and_no_guess_is_one() {
        for (parent, guesses, command) in GUESSES {
            assert!(command.split("| ssbroker").all(exists), "{command}");
            for guess in *guesses {
                assert!(!exists(&format!("{parent} {guess}")), "{parent} {guess}");
            }
        }
    }
}
