//! Stack space for deeply nested queries.
//!
//! The parser limits the nesting within one text, but views and functions can nest 32 texts, and the threads belong to
//! the program that embeds the emulator.

/// More stack than any single nesting level uses in an unoptimised build.
const ENOUGH: usize = 512 * 1024;
const MORE: usize = 4 * 1024 * 1024;

/// Runs the next nesting level, on a new stack segment if the current one is nearly used up.
pub(crate) fn with_room<T>(deeper: impl FnOnce() -> T) -> T {
    stacker::maybe_grow(ENOUGH, MORE, deeper)
}
