//! Sending in a transaction of the caller, which is open on another connection.

pub(super) mod before_commit;
pub(super) mod commit;
pub(super) mod precheck;
