//! Sending in a transaction of the caller, which is open on another connection.

mod before_commit;
mod commit;
mod precheck;

pub(crate) use before_commit::{DialogHold, LockOrder, NotSent, TransactionSession};
pub(crate) use commit::{SlotMessages, commit_with};
