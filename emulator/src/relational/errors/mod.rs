//! The errors of expressions, queries and data changes: one function per message number, texts in the
//! emulator's own words with the names and values that the server's text would carry.
//!
//! Errors of objects (208, 2627, 2714, ...) belong to the engine and must not be repeated here.

mod change_tracking;
mod changes;
mod functions;
mod hints;
mod json;
mod messages;
mod names;
mod queries;
mod recursion;
mod tables;
mod user_functions;
mod user_types;
mod values;
mod windows;
mod xml;

pub(crate) use change_tracking::*;
pub(crate) use changes::*;
pub(crate) use functions::*;
pub(crate) use hints::*;
pub(crate) use json::*;
pub(crate) use messages::*;
pub(crate) use names::*;
pub(crate) use queries::*;
pub(crate) use recursion::*;
pub(crate) use tables::*;
pub(crate) use user_functions::*;
pub(crate) use user_types::*;
pub(crate) use values::*;
pub(crate) use windows::*;
pub(crate) use xml::*;
