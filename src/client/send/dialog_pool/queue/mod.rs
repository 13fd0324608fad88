//! Concurrent calls wait in a queue for their destination, so that small messages can share a request.

pub(super) mod call_queue;
pub(super) mod shared_request;
pub(super) mod waiting_calls;
