//! Replacing a dialog that has ended or failed, without losing its pending messages.

mod cause;
mod leftovers;
mod on_error;
mod replace;

pub(super) use leftovers::Ends;
pub use on_error::Repair;
