//! The commands about one application that warnings and log lines suggest. Its name can be any text.

use crate::printable::{shell_command, shell_option};

pub(crate) fn history(app: &str) -> String {
    shell_command("activator status", &[], &shell_option("history", app))
}

pub(crate) fn kick(app: &str) -> String {
    shell_command("activator kick", &[app], "")
}

pub(crate) fn resume(app: &str) -> String {
    shell_command("activator resume", &[app], "")
}
