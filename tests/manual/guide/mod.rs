//! Follows the README and the guide as a reader would, block by block, against one emulator.
//!
//! `code` has copies of the pages' Rust blocks, so that running them needs no further build. `blocks` checks that the
//! copies are exact, and `programs` runs those that have a `main`. `desk` is the reader's folder and terminals.
//! `readme`, `tour`, `handlers` and `logins` are the tests.

mod blocks;
mod code;
mod desk;
mod handlers;
mod logins;
mod programs;
mod readme;
mod tour;
