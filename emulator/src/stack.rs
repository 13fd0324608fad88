//! Room on the stack for queries that nest deeply.
//!
//! The parser bounds one text, but views and functions put 32 of them inside each other, and the threads
//! belong to whoever embeds the broker.

/// More than any one level takes in a build that is not optimised.
const ENOUGH: usize = 512 * 1024;
const MORE: usize = 4 * 1024 * 1024;

/// Goes one level deeper, on a new piece of stack if little is left of this one.
pub(crate) fn with_room<T>(deeper: impl FnOnce() -> T) -> T {
    stacker::maybe_grow(ENOUGH, MORE, deeper)
}
