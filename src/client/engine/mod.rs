//! The delivery engine: takes batches from a queue, hands each message to a consumer, and decides what is
//! committed, retried, dead-lettered and ended.
//!
//! Workers, long workers, requesters, the activator's feeds and `ssbroker receive` are all [`Consumer`]s of
//! this engine. `docs/library/failure-handling.md` describes the rules that it enforces.
//!
//! - `reader.rs` finds the next batch, and `chores.rs` does the periodic work between batches.
//! - `turn` processes one batch: it calls the consumer, undoes failed work and commits the rest.
//! - `effects.rs` records what handlers do in the transaction, so that part of a batch can be committed.
//!   `replies.rs` sends the replies among them.
//! - `batch_size.rs` and `parallelism.rs` decide how many messages and conversation groups a batch takes.
//! - `failure` decides what happens to a message that failed.
//! - `endings.rs` remembers conversations that are to be ended once nothing would be deleted.
//! - `absences.rs` decides when the replies of a disconnected requester may be taken over.
//! - `shared.rs` holds the state that all readers of one consumer share.

mod absences;
mod batch_size;
mod chores;
mod claims;
mod consumer;
mod delivery;
mod effects;
mod endings;
mod failure;
mod forwarded;
mod parallelism;
mod reader;
mod replies;
mod settings;
mod shared;
mod stats;
mod turn;

pub(crate) use absences::Absences;
pub(crate) use consumer::{Consumer, EndRequest, Outcome};
pub use delivery::DeliveryRef;
pub(crate) use delivery::MessageScope;
#[cfg(feature = "activator")]
pub(crate) use effects::Effects;
pub use failure::{DeadLetterCause, HandlerContext, HandlerError, PoisonAction, PoisonPolicy, RetrySchedule};
pub(crate) use failure::{FailedAttempt, FailureKind, MOST_REMEMBERED, call_handler};
pub(crate) use reader::Reader;
pub(crate) use settings::{EngineSettings, RetryDelay, Source};
pub(crate) use shared::Engine;
pub use stats::WorkerStats;
pub(crate) use stats::{Counters, count};

/// Locks state that stays valid even if another thread panicked while holding the lock.
fn lock<T>(mutex: &std::sync::Mutex<T>) -> std::sync::MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(std::sync::PoisonError::into_inner)
}
