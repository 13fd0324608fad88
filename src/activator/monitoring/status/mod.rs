//! What the daemon knows of itself, for people and for programs.
//!
//! The event loop, the listeners and the reconcilers write what they know on one [`board`]; the code that shows it
//! (the control socket, metrics, the service manager) reads from there. The shape that scripts rely on is in
//! [`view`]. Decides nothing.

pub(crate) mod board;
mod feed_totals;
mod progress;
mod quotes;
mod refresh;
pub mod view;
pub(crate) mod warnings;

pub(crate) use board::{Board, Handlers, Silence, Work};
pub(crate) use progress::FeedProgress;
pub(crate) use quotes::{CANNOT_CONNECT, ENDPOINT_ANSWERED};
pub(crate) use refresh::{LookRequest, Looks};
pub use view::{
    AppStatus, BlockingMessage, ChildStatus, LastExit, ListenerState, ListenerStatus, PairRole, PairStatus,
    QueueStatus, Status, Warning,
};
