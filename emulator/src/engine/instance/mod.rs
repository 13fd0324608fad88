//! The instance: sessions, transactions, locks, and the lifecycle of a statement.
//!
//! [`statement`] runs a statement and undoes it if it fails or has to wait. [`core`] wakes the waiting sessions. The
//! operations of statements are methods of [`tx::Tx`], which the other modules add. This module notifies the broker
//! through `broker::hooks` when a statement or a transaction ends.

pub(super) mod activity;
pub(super) mod application_locks;
pub(super) mod conditions;
pub(super) mod core;
mod impersonation;
pub(super) mod inspection;
pub(super) mod locks;
mod msdb_objects;
mod saved_state;
pub(super) mod sessions;
pub(super) mod statement;
pub(super) mod system_objects;
mod transaction;
pub(super) mod tx;
pub(super) mod wait_statistics;
pub(super) mod work;
