//! What a session keeps between its requests, and its requests from beginning to end.
//!
//! It is independent of any particular statement.

pub(super) mod cursor;
pub(super) mod options;
mod requests;
mod reset;
pub(super) mod state;
