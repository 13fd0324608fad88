//! Monitoring of a running daemon: the log, the status, the control socket and the HTTP pages.
//!
//! It shows what the other modules have reported, and passes requests to the event loop. It accesses neither
//! processes nor servers.
//!
//! - `status` keeps the state of the applications, and the warnings. `log_lines` writes the log.
//! - `control` is the socket that commands such as `activator status` use.
//! - `web` serves the status `page`, the `metrics` and the `readiness` check. `fix_markup` sets a fix as HTML.

pub mod control;
pub(crate) mod fix_markup;
pub(crate) mod log_lines;
pub(crate) mod metrics;
pub(super) mod page;
pub(crate) mod readiness;
pub mod status;
pub(crate) mod web;
