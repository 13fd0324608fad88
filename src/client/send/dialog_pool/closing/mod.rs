//! Waiting for delivery, and ending or forgetting the dialogs that are no longer needed.

mod close;
mod dialog;
mod forget;
mod moved;
mod presence;
mod undelivered;
mod waiting;

pub(super) use close::{Goal, Selection, close};
pub(super) use forget::forget_unused_routes;
pub(super) use presence::Presence;
pub(super) use waiting::{LAST_CHECK_TIMEOUT, PENDING_CHECKS, within};
