//! Set-up: the objects a program expects, declared once, then created where they are missing and verified
//! where they exist.
//!
//! A [`Topology`] goes to [`Broker::ensure_objects`](crate::Broker::ensure_objects), which alters no existing object,
//! but reports the statement that would. [`Broker::install`](crate::Broker::install) creates, upgrades and repairs
//! ssbroker's own objects, and [`Broker::ensure_tables`](crate::Broker::ensure_tables) does so for some of them.
//!
#![doc = include_str!("reference.md")]

// `declaration` holds the objects that a program declares, and `catalog` those that the server has. `compare` finds the
// differences without I/O, and `verification` presents them. `create` runs their requests.
//
// `parts` lists the scripts of ssbroker's own objects, and `script` reads what each creates. `inventory` compares that
// with a database, and `plan` decides which scripts have to run; the command line and `doctor` use both too. `tables`
// compares the columns of the tables that a program asks for, and `install` runs the requests.

mod catalog;
mod compare;
pub(super) mod create;
mod declaration;
pub(super) mod install;
mod inventory;
mod parts;
mod plan;
mod script;
mod tables;
mod verification;

pub use super::values::{QueueSettings, RouteSettings, SentBy, Validation};
pub use declaration::Topology;
pub(crate) use install::{describe_loss, kept_targets};
pub(crate) use inventory::Inventory;
pub(crate) use parts::Part;
pub use tables::Table;
pub use verification::{Finding, Verification};

#[cfg(test)]
mod tests;
