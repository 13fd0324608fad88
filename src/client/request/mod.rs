//! Request and reply: many callers wait for replies on one reply queue, each on a dialog of its own.
//!
//! A request subscribes (`subscription.rs`) and is then sent (`send_request.rs`, `transmit.rs`) in the requester's own
//! conversation group. One task reads that group (`reply_reader.rs`) through the delivery engine, `dispatch.rs` finds
//! the caller that waits for each message (`waiters.rs`), and the caller gets it (`pending_reply.rs`). A message that
//! no caller waits for goes to a recovery handler, in the receiving transaction. Requests that are remembered in a
//! table (`remembered.rs`) survive a restart.

mod destinations;
mod dispatch;
mod from_sender;
mod late_replies;
mod outcome;
mod pending_reply;
mod plain;
mod reader_task;
mod remembered;
mod reply;
mod reply_reader;
mod requester;
mod requester_builder;
mod send_request;
mod shared_reply;
mod subscription;
mod transmit;
mod waiters;

pub use late_replies::DiscardReplies;
pub use pending_reply::PendingReply;
pub(crate) use plain::PlainRequesters;
pub use remembered::UnfinishedRequest;
pub(crate) use remembered::forget_old_requests;
pub use reply::{FurtherMessage, Reply};
pub use requester::Requester;
pub use requester_builder::RequesterBuilder;
pub use send_request::{Request, Wait};
pub use shared_reply::SharedReply;
pub(crate) use waiters::MOST_KEPT;
pub use waiters::RequesterStats;
