//! A destination has a fixed number of slots. Each holds one dialog, and is leased to one call at a time.

pub(super) mod borrowed;
pub(super) mod groups;
pub(super) mod in_use;
pub(super) mod lease;
pub(super) mod shared_table;
pub(super) mod slot;
