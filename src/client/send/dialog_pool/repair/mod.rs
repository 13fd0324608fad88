//! Replacing a dialog that has ended or failed, without losing its pending messages.

pub(super) mod cause;
pub(super) mod leftovers;
pub(super) mod on_error;
pub(super) mod replace;
