//! Inspects databases, queues, monitors, event notifications and services without receiving a message.
//!
//! Logins differ in what they can see. So every value that can be hidden is a [`Visible`], which holds either the
//! value or the missing permission.

// One file for each kind of object. Nothing here receives, counts by scanning or changes the state of a queue monitor.

pub(super) mod conversations;
pub(super) mod database;
pub(crate) mod later;
pub(crate) mod messages;
pub(crate) mod queue;
pub(super) mod service;
#[cfg(feature = "json")]
pub(crate) mod snapshot;
pub(crate) mod stored_names;
pub(crate) mod target;
mod visible;

pub use super::values::{ConversationFilter, QueueLocation};
pub use conversations::ConversationSummary;
pub use database::DatabaseState;
pub use later::{RememberedRequest, ScheduledRetry};
pub use queue::{EventNotification, Monitor, MonitorState, QueueDetails, QueueState};
pub use service::ServiceState;
#[cfg(feature = "json")]
pub use snapshot::Snapshot;
pub use visible::{Right, Visible};
