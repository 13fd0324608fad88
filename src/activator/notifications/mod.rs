//! The activator's input from the servers: notifications, and the results of its own polls.
//!
//! Every observation becomes an event for the supervisor, which decides whether to launch a process.
//!
//! - `listener` receives QUEUE_ACTIVATION, and `reconcile` polls the queues in case a notification was lost.
//! - `roster` decides which notification service polls an application.
//! - `reenabling` decides when a disabled queue is enabled again.
//! - `live_check`, `permission_check` and `endpoint_check` implement `activator check --live`.

mod endpoint_check;
pub(crate) mod listener;
pub(crate) mod live_check;
mod permission_check;
pub(crate) mod reconcile;
pub(crate) mod reenabling;
mod roster;
