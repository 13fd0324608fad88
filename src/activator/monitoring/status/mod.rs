//! The status of the daemon.
//!
//! The event loop, the listeners and the pollers write to one [`board`]. The control socket, the metrics and the
//! service manager read from it. Polling reads it too, to decide whether to ask for a launch.
//! [`view`] defines the format that scripts rely on.

pub(crate) mod board;
mod endpoint_reasons;
mod exits;
mod failure_run;
mod feed_totals;
mod progress;
mod quotes;
mod refresh;
pub mod view;
mod warning_table;
pub(crate) mod warnings;

pub(crate) use board::{Activity, Attempt, Board, Handlers, Silence, Work};
pub(crate) use endpoint_reasons::{endpoint_answered, unreachable_endpoint};
pub(crate) use progress::FeedProgress;
pub(crate) use refresh::{FullPollRequest, FullPolls};
pub use view::{
    AppStatus, BlockingMessage, ChildStatus, LastExit, ListenerState, ListenerStatus, PairRole, PairStatus,
    QueueStatus, Status, Warning,
};
pub(crate) use warning_table::{Blocks, Property, WarningId};
