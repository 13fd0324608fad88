//! The activator's input from the servers: notifications, and the results of its own polls.
//!
//! Every observation becomes an event for the supervisor, which decides whether to launch a process.
//!
//! - `listener` receives QUEUE_ACTIVATION, and `polling` polls the queues in case a notification was lost.
//! - `roster` decides which notification service polls an application.
//! - `reenabling` decides when a disabled queue is enabled again.
//! - `live_check`, `permission_check`, `endpoint_check` and `repeated_grants` implement `activator check --live`.

mod endpoint_check;
pub(crate) mod listener;
pub(crate) mod live_check;
mod permission_check;
pub(crate) mod polling;
pub(crate) mod reenabling;
mod repeated_grants;
mod roster;
