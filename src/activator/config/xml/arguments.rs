//! Splits the command line of an old configuration, and warns where a program would notice that.

use super::super::fault::Report;
use super::super::raw::Located;
use crate::activator::text::command_line::{join_command_line, split_command_line};

/// Programs that read their command line by rules of their own, so that the position of a quote matters.
const OWN_RULES: [&str; 10] =
    ["cmd", "%comspec%", "cscript", "wscript", "mshta", "msiexec", "rundll32", "dtexec", "sqlcmd", "osql"];

/// The arguments in `line`, for the program `command`.
pub(super) fn split(
    command: Option<&Located<String>>,
    line: Option<Located<String>>,
    report: &mut Report,
) -> Vec<Located<String>> {
    let Some(line) = line else { return Vec::new() };
    let words = split_command_line(&line.value);
    let passed = join_command_line(&Vec::from_iter(words.iter().map(String::as_str)));
    if let Some(command) = command
        && has_own_rules(&command.value)
        && !passed.split_whitespace().eq(line.value.split_whitespace())
    {
        // The line can hold a password, so it is not shown.
        let message = format!(
            "splitting CmdLineArgs into arguments changes its quotes, and {} reads its command line by its own \
             rules; put the command into a batch file, and name that file as the program",
            command.value
        );
        report.warn(line.line, message);
    }
    words.into_iter().map(|value| Located { value, line: line.line }).collect()
}

fn has_own_rules(command: &str) -> bool {
    let file = command.trim_matches('"').rsplit(['/', '\\']).next().unwrap_or_default().to_lowercase();
    OWN_RULES.contains(&file.strip_suffix(".exe").unwrap_or(&file))
}
