//! The state that a session keeps between requests, and the life cycle of a request.
//!
//! It is independent of any particular statement.

pub(super) mod cursor;
pub(super) mod options;
mod requests;
mod reset;
pub(super) mod state;
