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
    ("", &["stats", "count", "ping"], "queues"),
    ("", &["health", "diagnose"], "doctor"),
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
    ("queues", &["peek"], "peek"),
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

const HOW_TO_EMPTY: &str = "`ssbroker jobs cancel --all --queue QUEUE` cancels jobs, `ssbroker receive QUEUE` removes \
    other messages, and `ssbroker dlq purge --all` deletes dead letters";

/// The guesses for which no single command does the same, each with its tip.
const EXPLAINED_GUESSES: &[(&str, &[&str], &str)] = &[
    ("", &["purge", "clear"], HOW_TO_EMPTY),
    ("queues", &["purge", "clear"], HOW_TO_EMPTY),
    (
        "queues",
        &["enable"],
        "`ssbroker doctor` prints the statement that enables a disabled queue, and `ssbroker jobs resume QUEUE` ends a pause",
    ),
    (
        "",
        &["sql"],
        "`ssbroker setup run FILE` runs a T-SQL script, and `ssbroker setup run -` reads it from stdin",
    ),
    (
        "activator",
        &["stop"],
        "press Ctrl+C, send SIGTERM, or stop its service; `ssbroker activator pause` only stops launching handlers",
    ),
];

/// The error for a command line that begins with such a guess.
pub(super) fn correction(words: &[String]) -> Option<String> {
    let renamed = GUESSES
        .iter()
        .map(|(parent, guesses, command)| (parent, guesses, format!("use `ssbroker {command}`")));
    let explained =
        EXPLAINED_GUESSES.iter().map(|(parent, guesses, tip)| (parent, guesses, (*tip).to_owned()));
    renamed.chain(explained).find_map(|(parent, guesses, tip)| {
        let typed = words.get(..if parent.is_empty() { 1 } else { 2 })?;
        let (last, before) = typed.split_last()?;
        // `queue create` means the same as `queues create`.
        let has_parent = before.iter().all(|word| word.trim_end_matches('s') == parent.trim_end_matches('s'));
        (has_parent && guesses.contains(&last.as_str()))
            .then(|| format!("error: there is no command '{}'\n\n  tip: {tip}", typed.join(" ")))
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

    use super::{EXPLAINED_GUESSES, GUESSES, correction};

    fn exists(command: &str) -> bool {
        let line = format!("ssbroker {command} --help");
        !crate::cli::Arguments::try_parse_from(line.split_whitespace()).unwrap_err().use_stderr()
    }

    #[test]
    fn each_tip_is_a_command_and_no_guess_is_one() {
        for (_, _, command) in GUESSES {
            assert!(command.split("| ssbroker").all(exists), "{command}");
        }
        for (parent, guesses, _) in GUESSES.iter().chain(EXPLAINED_GUESSES) {
            for guess in *guesses {
                assert!(!exists(&format!("{parent} {guess}")), "{parent} {guess}");
            }
        }
    }

    #[test]
    fn a_guess_gets_the_tip_for_what_it_means() {
        for (line, tip) in [
            ("purge mail", "dlq purge"),
            ("queue clear mail", "jobs cancel"),
            ("queue enable mail", "doctor"),
            ("queue peek mail", "peek"),
            ("diagnose", "doctor"),
            ("count mail", "queues"),
            ("ping", "queues"),
            ("sql SELECT", "setup run"),
            ("activator stop", "activator pause"),
        ] {
            let message = correction(&Vec::from_iter(line.split(' ').map(str::to_owned))).unwrap();
            assert!(message.contains(&format!("`ssbroker {tip}")), "{message}");
        }
    }
}
