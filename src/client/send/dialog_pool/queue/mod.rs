//! Concurrent calls wait in a queue for their destination, so that small messages can share a request.

mod call_queue;
mod shared_request;
mod waiting_calls;

pub(crate) use call_queue::SendContinuation;
pub(super) use call_queue::{Admission, CallQueue, admit};
