//! The operators of expressions on values: arithmetic, order and equality, LIKE.
//!
//! The caller has converted both sides and has handled NULL.

pub(super) mod arithmetic;
pub(super) mod arithmetic_types;
pub(super) mod compare;
pub(super) mod like;
mod wide;
