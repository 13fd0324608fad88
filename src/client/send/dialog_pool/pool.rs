//! What the clones of a pool share.

use std::any::Any;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tokio::sync::Notify;

use super::DialogPool;
use super::closing::Presence;
use super::destination::{PoolOptions, Route};
use super::state::State;
use crate::client::connect::SessionPool;
use crate::client::conversation::errors::ErrorKeeper;
use crate::client::error::{Error, Result};
use crate::client::runtime::{Instant, SharedTasks};
use crate::client::values::{MessageTypeName, OutgoingMessage};

/// Type-erased data that a higher layer of the broker stores with its pools. That layer knows the type.
pub(crate) type Attachment = Arc<dyn Any + Send + Sync>;

/// The connections, options and state of a pool.
pub(crate) struct Pool {
    pub(super) sessions: SessionPool,
    pub(super) options: PoolOptions,
    pub(super) end_of_stream: Option<OutgoingMessage>,
    state: Mutex<State>,
    pub(super) presence: Presence,
    pub(super) errors: ErrorKeeper,
    /// Held by the call that forgets unused routes.
    pub(super) forgetting: tokio::sync::Mutex<()>,
    /// Held by the first of the calls that wait for the rate limit.
    pub(super) pacing: tokio::sync::Mutex<()>,
    /// The running trials of a message type. Each returns the error of a wrong type as a value.
    pub(super) prechecks: SharedTasks<(Route, MessageTypeName), Result<Option<Error>>>,
    /// Whether a check for abandoned dialogs has run into its lock timeout.
    pub(super) has_met_locked_endpoint: AtomicBool,
    /// Notified when the peer has ended a dialog.
    pub(super) ended: Notify,
    pub(super) attachment: Attachment,
}

impl Pool {
    pub(super) fn new(sessions: SessionPool, options: PoolOptions, attachment: Attachment) -> Self {
        let empty = |message_type: MessageTypeName| OutgoingMessage::new(message_type, Vec::new());
        Self {
            presence: Presence::new(sessions.clone()),
            errors: ErrorKeeper::default(),
            sessions,
            end_of_stream: options.end_of_stream.clone().map(empty),
            state: Mutex::new(State::new(&options, Instant::now())),
            options,
            forgetting: tokio::sync::Mutex::default(),
            pacing: tokio::sync::Mutex::default(),
            prechecks: SharedTasks::default(),
            has_met_locked_endpoint: AtomicBool::new(false),
            ended: Notify::new(),
            attachment,
        }
    }

    /// Do not call it again while the guard lives, for example within the same expression.
    pub(super) fn state(&self) -> MutexGuard<'_, State> {
        held(&self.state)
    }
}

impl DialogPool {
    pub(crate) fn is_same(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.inner, &other.inner)
    }

    /// Whether anything else still holds this pool.
    pub(crate) fn has_clones(&self) -> bool {
        Arc::strong_count(&self.inner) > 1
    }
}

/// Locks a mutex, ignoring poisoning. Hold the guard only for one update or lookup.
pub(super) fn held<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
