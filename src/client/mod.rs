//! The whole client library, by subject. The [crate root](crate) re-exports its most used types.
//!
//! Everything starts from a [`Broker`].
//!
//! | to | see |
//! |---|---|
//! | configure a connection | [`connection`] |
//! | use dialog pools or single dialogs, deduplicate or delay sends, and check delivery | [`sending`] |
//! | send in a transaction on a connection of your own | [`outbox`] |
//! | configure receivers and workers | [`workers`] |
//! | set how often a message is tried, and read the dead letters | [`dead_letters`] |
//! | share a reply, or resume requests after a restart | [`requests`] |
//! | run statements | [`sql`] |
//! | create services, queues and tables | [`setup`] |
//! | inspect queues without receiving | [`inspect`] |
//! | look up an error number or a metric | [`server_codes`], [`telemetry`] |

#![warn(clippy::disallowed_types)]

// The client depends on neither the activator, the command line nor the emulator. Only `connect` and `send/outbox`
// name the SQL driver, and only `statements` contains T-SQL.
mod broker;
pub(crate) mod connect;
pub(crate) mod conversation;
pub(crate) mod engine;
pub(crate) mod error;
pub mod inspect;
mod launch;
mod limits;
mod on_demand;
pub(crate) mod receive;
pub(crate) mod report;
mod request;
pub(crate) mod runtime;
pub(crate) mod send;
pub mod setup;
pub(crate) mod statements;
pub mod telemetry;
pub(crate) mod values;
pub(crate) mod work;

#[cfg(feature = "cli")]
pub(crate) use connect::{BatchOutput, OutputListener};
pub(crate) use connect::{Interface, Session, observe_refusals, with_setting};
pub(crate) use connect::{
    embed_value, expects_access_token, is_this_machine, may_contain_secret, windows_login_host_without_tls,
};
pub(crate) use error::CREATE_TABLES;
pub use error::server_codes;
pub(crate) use runtime::random_fraction;
#[cfg(feature = "emulator")]
pub(crate) use runtime::system_time;
pub use send::outbox;
pub(crate) use send::{
    dialog_pool::{DialogOptions, OwnDialog},
    schedule::explain_schedule_error,
};
pub(crate) use setup::{Inventory, Part};
pub(crate) use statements::watches::WATCH_SERVICES;
#[cfg(feature = "json")]
pub(crate) use statements::{setup_tables::SCHEMA_VERSION, watches::WATCH_SCHEMA};
pub(crate) use values::END_OF_STREAM;
pub(crate) use values::GroupMark;
pub(crate) use values::JobNames;
pub(crate) use values::counted;
pub(crate) use values::quote;
#[cfg(feature = "activator")]
pub(crate) use values::{
    MessageKey, SentAs, Text, checked_xml_depth, declared_charset, detect, redeclare_encoding, retry_after,
    split_stack_trace,
};
#[cfg(feature = "json")]
pub(crate) use values::{quoted_text, quoted_varchar, without_stack_trace};
#[cfg(feature = "emulator")]
pub(crate) use work::AnyHandler;
#[cfg(all(test, feature = "activator"))]
pub(crate) use work::settings_of_mode;
pub(crate) use work::{JOB_TABLES, as_in_catalog, verify_tables};

/// Hooks for this project's tests. They are not part of the stable API.
#[doc(hidden)]
pub mod test_hooks {
    pub use super::connect::{Connector, Transport};
    pub use super::runtime::Simulation;

    /// Makes a worker handle failures as one of `Launch` does, without variables or signals.
    pub fn with_launch_defaults<H: super::Handler>(worker: super::Worker<H>) -> super::Worker<H> {
        worker.with_launch_defaults()
    }

    /// Checks many queues for ready messages in one request, as the activator does.
    pub async fn ready_queues(
        broker: &super::Broker,
        locations: &[super::QueueLocation],
    ) -> super::Result<Vec<bool>> {
        broker.ready_queues(locations).await
    }

    /// Notifies a pool that the peer has ended a dialog, without a request. Returns whether the dialog was the pool's.
    pub fn on_end_dialog(pool: &super::DialogPool, dialog: super::ConversationHandle) -> bool {
        pool.on_end_dialog(dialog)
    }

    /// Runs the batches of a script on one session, so that a batch's settings reach the next one.
    pub async fn run_script(broker: &super::Broker, script: &str) -> super::Result<()> {
        let mut session = broker.session().await?;
        for batch in script.split("\nGO\n").filter(|batch| !batch.trim().is_empty()) {
            session.run_user_batch(batch).await?;
        }
        Ok(())
    }
}

/// Connecting: server addresses, logins, the broker instance, and limits.
///
#[doc = include_str!("connect/reference.md")]
pub mod connection {
    pub use super::connect::{BrokerInstance, DEFAULT_PORT, Encryption, TokenProvider};
    pub use super::error::ServerError;
    pub use super::limits::Limits;
    pub use super::values::Backoff;
}

/// Sending beyond a [`Sender`]: dialog pools, single dialogs, deduplicated and delayed sends, envelopes, and delivery
/// status.
///
#[doc = include_str!("send/reference.md")]
pub mod sending {
    pub use super::conversation::SendOutcome;
    pub use super::send::{
        DeliveryStatus, Destination, DialogBuilder, DialogPool, DueSent, PoolOptions, PoolStats, Repair,
        Schedule, SendOnce, UnsentMessage, UnsentMessages,
    };
    pub use super::values::{Charset, ConversationState, Envelope, TextEncoding, TraceContext};
}

/// Receiving and handling messages: receivers, handler traits, workers for long-running work, and their handles.
///
#[doc = include_str!("work/reference.md")]
pub mod workers {
    pub use super::conversation::Ending;
    pub use super::engine::{WorkerHealth, WorkerStats};
    pub use super::receive::{BatchStream, Connectivity, Receive};
    pub use super::values::{ConversationGroup, ErrorBody};
    pub use super::work::{
        LongHandler, LongWorker, UnknownType, WhenBrokerChanges, WhenUnavailable, WorkItem, WorkerHandle,
    };
}

/// Failure handling: attempts, retries and dead letters.
///
#[doc = include_str!("engine/failure/reference.md")]
pub mod dead_letters {
    pub use super::engine::{PoisonAction, PoisonPolicy, RetrySchedule};
    pub use super::values::DeadLetterCause;
    pub use super::work::{DeadLetter, DeadLetters};
}

/// Requests beyond [`Broker::request`](crate::Broker::request): requesters that survive a restart or pass late
/// replies to a handler.
///
#[doc = include_str!("request/reference.md")]
pub mod requests {
    pub use super::request::{
        DiscardReplies, FurtherMessage, PendingReply, Requester, RequesterBuilder, RequesterStats,
        SharedReply, UnfinishedRequest, Wait,
    };
}

/// The events of `ssbroker watch`: the changes of a table as typed values.
#[cfg(feature = "json")]
pub mod changes {
    pub use super::values::{Change, ChangeSource, Operation};
}
#[cfg(feature = "json")]
#[doc(hidden)]
pub use changes::Change;

/// The parameters and results of statements.
///
#[doc = include_str!("values/sql/reference.md")]
pub mod sql {
    pub use super::values::{
        ColumnIndex, FromSqlValue, ResultSet, Results, Row, SqlDateTime, SqlType, SqlValue,
    };
}

// Documented at the crate root.
#[doc(hidden)]
pub use self::{
    broker::{Broker, JobQueue},
    connect::BrokerOptions,
    engine::{DeliveryRef, HandlerContext, HandlerError},
    error::{Error, ErrorKind, Result},
    launch::Launch,
    receive::{Batch, Receiver},
    request::{Reply, Request},
    send::{Dialog, Executor, Sender, Transaction},
    setup::Table,
    values::{
        Body, ContractName, ConversationHandle, Message, MessageKind, MessageTypeName, OutgoingMessage,
        QueueName, ServiceName,
    },
    work::{Delivery, Handler, HandlerResult, StopReason, Worker, try_handler, with_state},
};
#[cfg(feature = "json")]
#[doc(hidden)]
pub use work::{with_json, with_json_and_state};

// Documented in the subject modules above.
#[doc(hidden)]
pub use self::{
    connection::{Backoff, BrokerInstance, DEFAULT_PORT, Encryption, Limits, ServerError, TokenProvider},
    dead_letters::{DeadLetter, DeadLetterCause, DeadLetters, PoisonAction, PoisonPolicy, RetrySchedule},
    inspect::{
        ConversationFilter, ConversationSummary, DatabaseState, EventNotification, Monitor, MonitorState,
        QueueDetails, QueueLocation, QueueState, RememberedRequest, Right, ScheduledRetry, ServiceState,
        Visible,
    },
    requests::{
        DiscardReplies, FurtherMessage, PendingReply, Requester, RequesterBuilder, RequesterStats,
        SharedReply, UnfinishedRequest, Wait,
    },
    sending::{
        Charset, ConversationState, DeliveryStatus, Destination, DialogBuilder, DialogPool, DueSent,
        Envelope, PoolOptions, PoolStats, Repair, SendOnce, SendOutcome, TextEncoding, TraceContext,
        UnsentMessage, UnsentMessages,
    },
    setup::{Finding, QueueSettings, RouteSettings, SentBy, Topology, Validation, Verification},
    sql::{ColumnIndex, FromSqlValue, ResultSet, Results, Row, SqlDateTime, SqlType, SqlValue},
    workers::{
        BatchStream, Connectivity, ConversationGroup, Ending, ErrorBody, LongHandler, LongWorker, Receive,
        UnknownType, WhenBrokerChanges, WhenUnavailable, WorkItem, WorkerHandle, WorkerStats,
    },
};
