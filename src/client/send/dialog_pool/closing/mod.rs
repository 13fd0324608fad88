//! Waiting for delivery, and ending or forgetting the dialogs that are no longer needed.

pub(super) mod close;
pub(super) mod forget;
pub(super) mod presence;
pub(super) mod undelivered;
