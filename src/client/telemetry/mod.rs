//! The spans and metrics that the library reports to `tracing` and the `metrics` facade.
//!
//! The names below are stable. Without the feature `metrics`
//! nothing is recorded. With it, each update costs an atomic addition once a recorder is installed. The labels are
//! only queue names and outcomes, so their number is bounded.
//!
//! The SQL driver logs every server error at ERROR, including those that ssbroker handles. The filter
//! `info,tiberius=off` silences it.
//!
#![doc = include_str!("reference.md")]

#[cfg(feature = "opentelemetry")]
mod propagation;
mod spans;

#[cfg(feature = "opentelemetry")]
pub(crate) use propagation::context_of;
pub(crate) use spans::{
    Publishing, handle_span, publish_span, receive_span, record_failure, send_span, trace_reply,
};

/// Without OpenTelemetry, no span is part of a trace.
#[cfg(not(feature = "opentelemetry"))]
pub(crate) fn context_of(_span: &tracing::Span) -> Option<super::values::TraceContext> {
    None
}

/// Messages accepted by the server for sending.
pub const SENT_MESSAGES: &str = "ssbroker_sent_messages_total";
/// Bytes of their bodies.
pub const SENT_BYTES: &str = "ssbroker_sent_bytes_total";
/// Messages received; label `queue`. A message that returns to the queue and is received again counts twice.
pub const RECEIVED_MESSAGES: &str = "ssbroker_received_messages_total";
/// Messages of each batch received (histogram); label `queue`. Its count is the number of batches.
pub const BATCH_MESSAGES: &str = "ssbroker_batch_messages";
/// Finished batches; labels `queue` and `outcome`: `committed`, `given_back`, `rolled_back`, `failed`.
pub const BATCHES: &str = "ssbroker_batches_total";
/// Seconds a handler took for one message (histogram); labels `queue` and `outcome`: `ok`, `failed`.
pub const HANDLE_SECONDS: &str = "ssbroker_handle_seconds";
/// Seconds from a message's enqueue time to the call of its handler (histogram); label `queue`. It compares this
/// machine's clock with the server's.
pub const MESSAGE_AGE: &str = "ssbroker_message_age_seconds";
/// Handlers that are running (gauge); label `queue`.
pub const ACTIVE_HANDLERS: &str = "ssbroker_active_handlers";
/// Messages skipped because they were handled before; label `queue`.
pub const REPEATED_MESSAGES: &str = "ssbroker_repeated_messages_total";
/// Leases of jobs and long workers that were lost to another worker, a failed renewal or a cancellation; label `queue`.
pub const LEASES_LOST: &str = "ssbroker_leases_lost_total";
/// Times a circuit breaker opened because the handler of a message type kept failing; label `queue`.
pub const BREAKERS_OPENED: &str = "ssbroker_breakers_opened_total";
/// Messages removed from the queue after their last attempt; labels `queue` and `action`: `parked`,
/// `conversation_ended`.
pub const PARKED_MESSAGES: &str = "ssbroker_parked_messages_total";
/// Failed attempts after which a message is tried again; label `queue`.
pub const RETRIED_MESSAGES: &str = "ssbroker_retried_messages_total";
/// Replies that could not be sent because the peer had ended the conversation, by `queue`.
pub const UNDELIVERED_REPLIES: &str = "ssbroker_undelivered_replies_total";
/// Times a consumer paused because different messages failed in a row, by `queue`.
pub const OUTAGES: &str = "ssbroker_outages_total";
/// Connections made, login included.
pub const CONNECTIONS_OPENED: &str = "ssbroker_connections_opened_total";
/// Attempts to connect that failed; label `kind`: the kind of the error.
pub const CONNECT_FAILURES: &str = "ssbroker_connect_failures_total";
/// Receivers whose connection was lost; label `queue`.
pub const CONNECTIONS_LOST: &str = "ssbroker_connections_lost_total";
/// Receivers that are connected again; label `queue`.
pub const RECONNECTS: &str = "ssbroker_reconnects_total";
/// Connections of the pool now (gauge); label `state`: `idle`, `lent`.
pub const POOL_CONNECTIONS: &str = "ssbroker_pool_connections";
/// Dialogs of dialog pools; label `event`: `begun`, `reused`, `retired`, `replaced`, `ended_by_peer`.
pub const POOL_DIALOGS: &str = "ssbroker_pool_dialogs_total";

/// How a batch ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum BatchOutcome {
    Committed,
    GivenBack,
    RolledBack,
    Failed,
}

/// What happened to a message after its last attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PutAside {
    Parked,
    ConversationEnded,
}

/// What happened to a dialog of a pool.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DialogEvent {
    Begun,
    Reused,
    Retired,
    Replaced,
    EndedByPeer,
}

#[cfg(feature = "metrics")]
mod recorded;
#[cfg(feature = "metrics")]
pub(crate) use recorded::{
    HandlerMetrics, batch_decided, breaker_opened, connect_failed, connected, connection_lost, dialog,
    lease_lost, outage, pool, put_aside, received, reconnected, repeated, retried, sent, undelivered_replies,
};

#[cfg(not(feature = "metrics"))]
mod silent;
#[cfg(not(feature = "metrics"))]
pub(crate) use silent::{
    HandlerMetrics, batch_decided, breaker_opened, connect_failed, connected, connection_lost, dialog,
    lease_lost, outage, pool, put_aside, received, reconnected, repeated, retried, sent, undelivered_replies,
};
