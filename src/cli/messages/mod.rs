//! The message commands: `send`, `receive`, `peek`, `tail`, `request`, `end` and `timer`.
//!
//! Each message is one line of JSON, with the field names of the feed protocol (`Header`, `BodyFields`).

mod body;
mod body_forms;
mod deleted_error;
mod delivery;
mod dialog;
mod encoding;
mod end;
mod line;
mod line_batches;
mod line_source;
mod losses;
mod output;
mod parse_line;
mod peek;
mod receive;
mod request;
mod send;
mod send_lines;
mod sharing;
mod sharing_risk;
mod timer;

pub(super) use body::BodyArguments;
pub(super) use encoding::EncodingArgument;
pub(super) use end::{EndArguments, end};
pub(super) use peek::{PeekArguments, TailArguments, peek, tail};
pub(super) use receive::{ReceiveArguments, receive};
pub(super) use request::{RequestArguments, request};
pub(super) use send::{JobArguments, SendArguments, send, send_job};
pub(super) use timer::{TimerArguments, timer};
