//! The activator's input from the servers: notifications, and the results of its own polls.
//!
//! Every observation becomes an event for the supervisor, which decides whether to launch a process.

mod endpoint_check;
pub(crate) mod listener;
pub(crate) mod live_check;
mod permission_check;
pub(crate) mod reconcile;
pub(crate) mod reenabling;
mod roster;
