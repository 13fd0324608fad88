//! The limits of the library in one place, for readers and tests. Each value is defined where it is used.

use std::time::Duration;

use super::connect::BrokerOptions;
use super::conversation;
use super::engine::PoisonPolicy;
use super::send::dialog_pool;
use super::values::Backoff;
use super::{engine, receive, request, statements, work};

/// The limits of a [`Broker`](crate::Broker) and of everything created from it.
///
/// The library's tables need cleaning up. Workers remove old attempts and deduplication records, a bounded number at
/// a time. Other rows stay until the program removes them, in bounded batches too: dead letters
/// ([`DeadLetters::purge`](super::DeadLetters::purge)), unsent messages
/// ([`UnsentMessages::purge`](super::UnsentMessages::purge)), identifiers of messages sent
/// ([`Broker::forget_sent`](crate::Broker::forget_sent)) and remembered requests
/// ([`Broker::forget_requests`](crate::Broker::forget_requests)).
///
/// The limits of the connection come from its [`BrokerOptions`]. The others are either fixed, or defaults that the
/// linked builder methods change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Limits {
    /// The maximum number of pooled connections, [`BrokerOptions::with_max_pool_size`]. Each receiver and each dialog
    /// pool has one additional connection of its own.
    pub pool_connections: u32,
    /// The timeout for one connection attempt, [`BrokerOptions::with_connect_timeout`].
    pub connect_timeout: Duration,
    /// How long a caller waits for a connection, including reconnection attempts,
    /// [`BrokerOptions::with_acquire_timeout`]. This also bounds the number of waiting callers, because each fails
    /// after this time.
    pub acquire_timeout: Duration,
    /// The timeout for one request, [`BrokerOptions::with_command_timeout`]; `None` if there is no limit.
    pub command_timeout: Option<Duration>,
    /// How often opening one pooled connection is retried, [`BrokerOptions::with_connect_retries`]. With `None`, only
    /// the acquire timeout limits the retries.
    pub connect_retries: Option<u32>,
    /// The longest pause between two attempts to reconnect. Receivers go on trying at this pace.
    pub longest_reconnect_pause: Duration,
    /// The maximum number of messages sent in one request. Further messages go in further requests of the same
    /// transaction.
    pub messages_per_request: usize,
    /// The maximum total body size in one send request, in bytes. A single message may be larger.
    pub bytes_per_request: usize,
    /// The maximum size of a sent body in bytes, [`BrokerOptions::with_max_body`]. `None` means the server's limit.
    pub sent_body_bytes: Option<usize>,
    /// The maximum number of conversations in one [`Broker::send_on`](crate::Broker::send_on).
    pub conversations_per_send: usize,
    /// The maximum number of messages in a received batch, [`Receive::max_messages`](super::Receive::max_messages).
    pub messages_per_batch: u32,
    /// The maximum size of a received body in bytes. It is the server's storage limit, unless
    /// [`Receive::max_body`](super::Receive::max_body) lowers it.
    pub body_bytes: u32,
    /// How many batches a receiver can have in flight or held for the next caller. There is no prefetch.
    pub batches_per_receiver: usize,
    /// How long one receive request waits on the server, [`Receive::wait`](super::Receive::wait).
    pub receive_wait: Duration,
    /// How long messages are kept for the next caller, [`Receive::hold`](super::Receive::hold).
    pub receive_hold: Duration,
    /// The number of concurrent readers in a worker, [`Worker::readers`](super::Worker::readers).
    pub readers: usize,
    /// How long handlers may keep running after a shutdown begins,
    /// [`Worker::shutdown_budget`](super::Worker::shutdown_budget).
    pub shutdown_budget: Duration,
    /// How often a message is attempted, [`PoisonPolicy`].
    pub attempts: u32,
    /// How long a call waits for its slot in a dialog pool,
    /// [`PoolOptions::place_timeout`](super::PoolOptions::place_timeout).
    pub place_timeout: Duration,
    /// How long closing a sender or dialog pool waits for pending messages,
    /// [`PoolOptions::close_timeout`](super::PoolOptions::close_timeout).
    pub close_timeout: Duration,
    /// How many retired dialogs a pool tracks until their target ends them. Beyond that, the oldest counts as leaked.
    pub retiring_dialogs: usize,
    /// How many replies a requester keeps until a caller attaches to them, if it does not remember its requests.
    pub kept_replies: usize,
    /// For how many messages a requester counts the failed attempts of its recovery handler.
    pub counted_messages: usize,
}

impl Limits {
    /// The limits that follow from these options, with defaults for everything else.
    #[must_use]
    pub fn of(options: &BrokerOptions) -> Self {
        Self {
            pool_connections: options.max_pool_size,
            connect_timeout: options.connect_timeout,
            acquire_timeout: options.acquire_timeout,
            command_timeout: options.command_timeout,
            connect_retries: options.connect_retries,
            longest_reconnect_pause: Backoff::reconnect().cap(),
            messages_per_request: statements::SEND_SIZES[statements::SEND_SIZES.len() - 1],
            bytes_per_request: conversation::MOST_BYTES,
            sent_body_bytes: options.max_body,
            conversations_per_send: conversation::MOST_HANDLES,
            messages_per_batch: receive::DEFAULT_MESSAGES,
            body_bytes: receive::LARGEST_BODY,
            batches_per_receiver: 1,
            receive_wait: receive::DEFAULT_WAIT,
            receive_hold: receive::DEFAULT_HOLD,
            readers: work::DEFAULT_READERS,
            shutdown_budget: work::DEFAULT_SHUTDOWN_BUDGET,
            attempts: PoisonPolicy::default().max_attempts(),
            place_timeout: dialog_pool::DEFAULT_SLOT_TIMEOUT,
            close_timeout: dialog_pool::DEFAULT_CLOSE_TIMEOUT,
            retiring_dialogs: dialog_pool::MAX_RETIRING,
            kept_replies: request::MOST_KEPT,
            counted_messages: engine::MAX_REMEMBERED,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn l10_every_limit_is_finite_unless_it_is_switched_off() {
        let options =
            BrokerOptions::new("db", "u", "p").unwrap().with_max_pool_size(4).with_connect_retries(2);
        let limits = Limits::of(&options);
        println!("{limits:#?}");
        assert_eq!((limits.pool_connections, limits.connect_retries), (4, Some(2)));
        assert!(limits.command_timeout.is_some());
        assert!(limits.conversations_per_send < 2_100 && limits.messages_per_request <= 100);
        assert!(limits.attempts < 5, "the server's own limit is five roll backs");
    }
}
