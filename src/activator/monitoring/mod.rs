//! Monitoring of a running daemon: the log, the status, the control socket and the HTTP pages.
//!
//! It shows what the other modules have reported, and passes requests to the event loop. It accesses neither
//! processes nor servers.

pub mod control;
pub(crate) mod log_lines;
pub(crate) mod metrics;
pub(super) mod page;
pub(crate) mod readiness;
pub mod status;
pub(crate) mod web;
