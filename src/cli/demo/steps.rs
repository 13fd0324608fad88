//! Names the demo's steps on stderr as they happen, above its progress bar.

use std::fmt::Display;

use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};

use super::Arguments;
use crate::activator::Record;
use crate::cli::terminal;
use crate::client::counted;

const BAR: &str = "{bar:40} {pos} of {len} verified, {per_sec}, {eta} left{msg}";

/// With `--json` it prints nothing.
#[derive(Clone)]
pub(super) struct Steps {
    /// It is only drawn on a terminal.
    pub(super) bar: ProgressBar,
    is_quiet: bool,
    min: u32,
}

impl Steps {
    pub(super) fn new(arguments: &Arguments, messages: u64) -> Self {
        let target = if arguments.json { ProgressDrawTarget::hidden() } else { ProgressDrawTarget::stderr() };
        let style = ProgressStyle::with_template(BAR).expect("the template is a constant");
        let bar = ProgressBar::with_draw_target(Some(messages), target).with_style(style);
        Self { bar, is_quiet: arguments.json, min: arguments.min }
    }

    pub(super) fn print(&self, step: impl Display) {
        if !self.is_quiet {
            self.bar.suspend(|| terminal::remark(format_args!("- {step}")));
        }
    }

    /// Prints the step that a record of the activator stands for, if any.
    pub(super) fn print_record(&self, record: &Record) {
        match record {
            Record::Notified { starting, running, max, .. } if starting == running => self.print(format_args!(
                "SQL Server raises QUEUE_ACTIVATION, so the activator launches {} (min = {}, max = {max})",
                counted(starting, "handler"),
                self.min
            )),
            Record::Notified { .. } => {
                self.print("Messages still wait, so SQL Server raises QUEUE_ACTIVATION again");
            }
            Record::AtMax { max, .. } => self.print(format_args!(
                "SQL Server raises QUEUE_ACTIVATION again, but the activator has reached max = {max}"
            )),
            Record::Reconciled { .. } => self.print("The activator polls the queue, and finds waiting messages"),
            Record::Launched { pid, running, max, .. } => {
                self.print(format_args!("The activator has launched handler {pid} (now {running} of max = {max})"));
            }
            _ => {}
        }
    }
}
