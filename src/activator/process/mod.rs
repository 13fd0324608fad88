//! Handler processes on this machine: how they are started, their output, and how they end.
//!
//! The supervisor orders each launch and termination. This module accesses no server, and only passes queue names on
//! to handlers.
//!
//! - `programs` checks that a program can be started, `accounts` resolves its user, and `launcher` starts it.
//! - `children` waits for each process, and `session` signals and awaits all processes of one launch. `reaper` reaps
//!   the orphans.
//! - `output` stores what a process writes.
//! - `feeding` and `reporting` tell the event loop how a feed-mode handler or a launched worker is doing.
//! - `helper` finds the program with the activator's hidden subcommands.

pub(crate) mod accounts;
pub(crate) mod children;
mod feeding;
pub(crate) mod helper;
pub(crate) mod launcher;
pub(crate) mod output;
pub(crate) mod programs;
pub(crate) mod reaper;
mod reporting;
mod session;
