//! Records the metrics in a build with the feature `metrics`. All names and labels are in this file.

use std::time::Duration;

use metrics::{Gauge, Key, Label, Level, Metadata, counter, gauge, histogram, with_recorder};

use super::{BatchOutcome, DialogEvent, PutAside};
use crate::client::error::ErrorKind;

pub(crate) fn sent(messages: usize, bytes: usize) {
    counter!(super::SENT_MESSAGES).increment(messages as u64);
    counter!(super::SENT_BYTES).increment(bytes as u64);
}

pub(crate) fn received(queue: &str, messages: usize) {
    counter!(super::RECEIVED_MESSAGES, "queue" => queue.to_owned()).increment(messages as u64);
    histogram!(super::BATCH_MESSAGES, "queue" => queue.to_owned()).record(messages as f64);
}

pub(crate) fn batch_decided(queue: &str, outcome: BatchOutcome) {
    let outcome = match outcome {
        BatchOutcome::Committed => "committed",
        BatchOutcome::GivenBack => "given_back",
        BatchOutcome::RolledBack => "rolled_back",
        BatchOutcome::Failed => "failed",
    };
    counter!(super::BATCHES, "queue" => queue.to_owned(), "outcome" => outcome).increment(1);
}

/// The metrics that change with every message of a queue. Their keys are built once, because that takes longer than a
/// quick handler. They are still looked up each time, so a recorder may be installed later.
pub(crate) struct HandlerMetrics {
    age: Key,
    active: Key,
    succeeded: Key,
    failed: Key,
}

static METADATA: Metadata<'static> = Metadata::new(module_path!(), Level::INFO, Some(module_path!()));

impl HandlerMetrics {
    pub(crate) fn new(queue: &str) -> Self {
        let queue = || Label::new("queue", queue.to_owned());
        let duration = |outcome: &'static str| {
            Key::from_parts(super::HANDLE_SECONDS, vec![queue(), Label::new("outcome", outcome)])
        };
        Self {
            age: Key::from_parts(super::MESSAGE_AGE, vec![queue()]),
            active: Key::from_parts(super::ACTIVE_HANDLERS, vec![queue()]),
            succeeded: duration("ok"),
            failed: duration("failed"),
        }
    }

    /// Counts a handler as running until the returned guard is dropped.
    pub(crate) fn handling(&self, age: Duration) -> impl Drop + Send + use<> {
        record_seconds(&self.age, age);
        let gauge = with_recorder(|recorder| recorder.register_gauge(&self.active, &METADATA));
        gauge.increment(1.0);
        Active(gauge)
    }

    pub(crate) fn handled(&self, took: Duration, succeeded: bool) {
        record_seconds(if succeeded { &self.succeeded } else { &self.failed }, took);
    }
}

fn record_seconds(key: &Key, time: Duration) {
    with_recorder(|recorder| recorder.register_histogram(key, &METADATA)).record(time.as_secs_f64());
}

struct Active(Gauge);

impl Drop for Active {
    fn drop(&mut self) {
        self.0.decrement(1.0);
    }
}

pub(crate) fn repeated(queue: &str) {
    counter!(super::REPEATED_MESSAGES, "queue" => queue.to_owned()).increment(1);
}

pub(crate) fn lease_lost(queue: &str) {
    counter!(super::LEASES_LOST, "queue" => queue.to_owned()).increment(1);
}

pub(crate) fn breaker_opened(queue: &str) {
    counter!(super::BREAKERS_OPENED, "queue" => queue.to_owned()).increment(1);
}

pub(crate) fn put_aside(queue: &str, action: PutAside, messages: u64) {
    let action = match action {
        PutAside::Parked => "parked",
        PutAside::ConversationEnded => "conversation_ended",
    };
    counter!(super::PARKED_MESSAGES, "queue" => queue.to_owned(), "action" => action).increment(messages);
}

pub(crate) fn retried(queue: &str) {
    counter!(super::RETRIED_MESSAGES, "queue" => queue.to_owned()).increment(1);
}

pub(crate) fn undelivered_replies(queue: &str, count: u64) {
    counter!(super::UNDELIVERED_REPLIES, "queue" => queue.to_owned()).increment(count);
}

pub(crate) fn outage(queue: &str) {
    counter!(super::OUTAGES, "queue" => queue.to_owned()).increment(1);
}

pub(crate) fn connected() {
    counter!(super::CONNECTIONS_OPENED).increment(1);
}

pub(crate) fn connect_failed(kind: ErrorKind) {
    counter!(super::CONNECT_FAILURES, "kind" => format!("{kind:?}")).increment(1);
}

pub(crate) fn connection_lost(queue: &str) {
    counter!(super::CONNECTIONS_LOST, "queue" => queue.to_owned()).increment(1);
}

pub(crate) fn reconnected(queue: &str) {
    counter!(super::RECONNECTS, "queue" => queue.to_owned()).increment(1);
}

pub(crate) fn pool(idle: u32, all: u32) {
    gauge!(super::POOL_CONNECTIONS, "state" => "idle").set(idle);
    gauge!(super::POOL_CONNECTIONS, "state" => "lent").set(all.saturating_sub(idle));
}

pub(crate) fn dialog(event: DialogEvent) {
    let event = match event {
        DialogEvent::Begun => "begun",
        DialogEvent::Reused => "reused",
        DialogEvent::Retired => "retired",
        DialogEvent::Replaced => "replaced",
        DialogEvent::EndedByPeer => "ended_by_peer",
    };
    counter!(super::POOL_DIALOGS, "event" => event).increment(1);
}
