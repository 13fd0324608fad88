//! The T-SQL of [`Admin`](super::Admin). It follows the rules of `src/client/statements/README.md`.

pub(crate) mod activator_checks;
pub(crate) mod containing;
#[cfg(test)]
pub(crate) mod examples;
pub(crate) mod job_control;
pub(crate) mod later;
pub(crate) mod notification_queue;
pub(crate) mod queues;
pub(crate) mod repairs;
pub(crate) mod search;
pub(crate) mod send_procedure;
pub(crate) mod stored_messages;
