//! Sending in a transaction that also does other work: the caller's, or one that changes ssbroker's tables.
//!
//! `precheck` checks a message when the transaction accepts it. `commit` sends the messages and commits in one request,
//! and `before_commit` is the fallback, which needs several. `with_rows` runs the library's own transactions.

mod before_commit;
mod commit;
mod precheck;
mod with_rows;

pub(crate) use before_commit::{DialogHold, LockOrder, NotSent, TransactionSession};
pub(crate) use commit::{SlotMessages, commit_with};
pub(crate) use with_rows::{Attempt, RowWork};
