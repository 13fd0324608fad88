//! The library's spans. Each has fields of its own, and those of OpenTelemetry's messaging conventions.

use std::fmt::Debug;

use tracing::field::{Empty, display};
use tracing::{Level, Span};

use super::context_of;
use crate::client::values::{ConversationHandle, Message, OutgoingMessage};

/// The value of `messaging.system`.
const SYSTEM: &str = "mssql_service_broker";

/// A span with room for the conventional fields, which [`describe`] and its callers fill in.
macro_rules! messaging_span {
    ($level:expr, $name:literal $(, $field:ident = $value:expr)*) => {
        tracing::span!(
            $level,
            $name,
            $($field = $value,)*
            "otel.name" = Empty,
            "otel.kind" = Empty,
            "otel.status_code" = Empty,
            "error.type" = Empty,
            "messaging.system" = Empty,
            "messaging.operation.name" = Empty,
            "messaging.operation.type" = Empty,
            "messaging.destination.name" = Empty,
            "messaging.batch.message_count" = Empty,
            "messaging.message.id" = Empty,
            "messaging.message.conversation_id" = Empty,
            "messaging.message.body.size" = Empty
        )
    };
}

/// When the messages of a publish span are sent.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Publishing {
    /// Before the span ends.
    Now,
    /// With a later commit.
    AtCommit,
}

/// The span around one call that sends to a service. Its context is the one that the messages carry.
pub(crate) fn publish_span(service: Option<&str>, when: Publishing, messages: &[OutgoingMessage]) -> Span {
    let span = messaging_span!(Level::INFO, "ssbroker.publish", message_type = Empty);
    let operation = match when {
        Publishing::Now => "send",
        Publishing::AtCommit => "create",
    };
    if describe(&span, operation, "producer", service) {
        if let [message] = messages {
            span.record("message_type", message.message_type.as_str());
        }
        record_size(&span, messages.len(), messages.iter().map(|message| message.body.len()).sum());
    }
    span
}

/// The span around one request that sends.
pub(crate) fn send_span(conversation: Option<ConversationHandle>, messages: usize, bytes: usize) -> Span {
    let span = messaging_span!(
        Level::DEBUG,
        "ssbroker.send",
        conversation = Empty,
        messages = messages,
        bytes = bytes
    );
    if describe(&span, "send", "client", None) {
        record_size(&span, messages, bytes);
        if let Some(conversation) = conversation {
            span.record("conversation", display(conversation));
            span.record("messaging.message.conversation_id", display(conversation));
        }
    }
    span
}

/// The span around one request that waits for messages.
pub(crate) fn receive_span(queue: &str) -> Span {
    let span = messaging_span!(Level::DEBUG, "ssbroker.receive", queue = queue, messages = Empty);
    describe(&span, "receive", "client", Some(queue));
    span
}

/// The span around the handling of one message. It continues the trace that the message carries.
pub(crate) fn handle_span(queue: &str, message: &Message) -> Span {
    let span = messaging_span!(
        Level::INFO,
        "ssbroker.handle",
        queue = queue,
        conversation = display(message.conversation),
        message_type = display(&message.message_type),
        sequence = message.sequence_number
    );
    if describe(&span, "process", "consumer", Some(&message.service)) {
        record_size(&span, 1, message.body.len());
        span.record("messaging.message.conversation_id", display(message.conversation));
        if let Some(id) = message.message_id() {
            span.record("messaging.message.id", display(id));
        }
        #[cfg(feature = "opentelemetry")]
        if let Some(trace) = message.body.trace_context() {
            super::propagation::continue_trace(&span, &trace);
        }
    }
    span
}

/// Makes a reply continue the trace of the message that it answers, if the sender of that message asked for it.
pub(crate) fn trace_reply(received: &Message, reply: &mut OutgoingMessage) {
    if !received.body.wants_traced_replies() {
        return;
    }
    let span = publish_span(None, Publishing::AtCommit, std::slice::from_ref(reply));
    span.record("messaging.message.conversation_id", display(received.conversation));
    // A program that does not trace still passes the context on.
    if let Some(trace) = context_of(&span).or_else(|| received.body.trace_context()) {
        reply.body.add_trace(&trace, true);
    }
}

/// Marks a span as failed. `kind` must come from a small set of values.
pub(crate) fn record_failure(span: &Span, kind: impl Debug) {
    if !span.is_disabled() {
        let text = format!("{kind:?}");
        span.record("otel.status_code", "error").record("error.type", text.split('(').next());
    }
}

/// Fills in the fields that every span has. Returns whether the span is enabled.
fn describe(span: &Span, operation: &str, kind: &str, destination: Option<&str>) -> bool {
    if span.is_disabled() {
        return false;
    }
    let name = destination.map_or_else(|| operation.to_owned(), |name| format!("{operation} {name}"));
    span.record("otel.name", name.as_str())
        .record("otel.kind", kind)
        .record("messaging.system", SYSTEM)
        .record("messaging.operation.name", operation)
        .record("messaging.operation.type", operation);
    if let Some(destination) = destination {
        span.record("messaging.destination.name", destination);
    }
    true
}

/// OpenTelemetry has no unsigned attributes.
fn record_size(span: &Span, messages: usize, bytes: usize) {
    match messages {
        1 => span.record("messaging.message.body.size", bytes as i64),
        _ => span.record("messaging.batch.message_count", messages as i64),
    };
}
