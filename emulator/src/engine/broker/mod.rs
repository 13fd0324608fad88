//! Service Broker: conversations, messages and queue readers.
//!
//! The conversation statements are in `begin_dialog`, `send`, `receive` and, for the rest, `conversation`. A commit
//! passes the sent messages to `delivery`, and `activation` decides whether a queue needs another reader. The `ddl`
//! module creates queues, services and contracts.

pub(super) mod activation;
pub(super) mod begin_dialog;
pub(super) mod conversation;
pub(super) mod delivery;
pub(super) mod error_numbers;
pub(super) mod error_record;
pub(super) mod event_notifications;
pub(super) mod held_events;
pub(super) mod hooks;
mod lookup;
mod poison;
pub(super) mod priorities;
pub(super) mod receive;
pub(super) mod runtime_state;
pub(super) mod select;
mod send;
pub(super) mod subscriptions;
mod system_dialogs;
pub(super) mod system_messages;
mod timers;
mod waiting_receivers;
