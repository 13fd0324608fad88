//! Handler processes on this machine: how they are started, their output, and how they end.
//!
//! The supervisor orders each launch and termination. This module accesses no server, and only passes queue names on
//! to handlers.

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
