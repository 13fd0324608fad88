//! What a pool knows. No I/O.

pub(super) mod cache;
pub(super) mod dialogs;
pub(super) mod rate_limit;
pub(super) mod routes;
