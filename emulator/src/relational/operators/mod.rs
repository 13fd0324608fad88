//! The operators of expressions on values: arithmetic, order and equality, LIKE.
//!
//! Both sides have been converted before; this module must not know NULL or expressions.

pub(super) mod arithmetic;
pub(super) mod arithmetic_types;
pub(super) mod compare;
pub(super) mod like;
mod wide;
