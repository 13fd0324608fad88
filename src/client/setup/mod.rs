//! Set-up: the objects a program expects, declared once, then created where they are missing and verified
//! where they exist.
//!
//! A [`Topology`] goes to [`Broker::ensure_objects`](crate::Broker::ensure_objects), the library's own tables to
//! [`Broker::ensure_tables`](crate::Broker::ensure_tables). Neither alters an existing object; they report the
//! statement that would.

// `declaration` holds the objects that a program declares, and `catalog` those that the server has. `compare` finds the
// differences without I/O, and `verification` presents them. `tables` describes the library's own tables, and `create`
// runs the requests. Nothing here deals with messages.

mod catalog;
mod compare;
pub(super) mod create;
mod declaration;
mod tables;
mod verification;

pub use super::values::{QueueSettings, RouteSettings, SentBy, Validation};
pub use declaration::Topology;
pub use tables::Table;
pub use verification::{Finding, Verification};

#[cfg(test)]
mod tests;
