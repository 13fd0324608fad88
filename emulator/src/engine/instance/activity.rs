//! What a session is doing at this moment, for `sys.dm_exec_requests`.
//!
//! The session records this itself, without taking the instance's lock, because every statement updates it.

use std::sync::{Mutex, MutexGuard, PoisonError};

use crate::value::Timestamp;

/// What a session is doing: shared by the session and the engine.
#[derive(Debug, Default)]
pub(crate) struct Activity(Mutex<Option<Request>>);

/// A request that is running.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Request {
    /// When it came in.
    pub started: Timestamp,
    /// The running statement.
    pub command: &'static str,
    /// When it started waiting.
    pub waiting_since: Option<Timestamp>,
}

impl Activity {
    /// Records the start of a request.
    pub(crate) fn begin(&self, now: Timestamp) {
        *self.request() = Some(Request { started: now, command: "", waiting_since: None });
    }

    /// Records the statement that the request is now running.
    pub(crate) fn run(&self, command: &'static str) {
        if let Some(request) = self.request().as_mut() {
            request.command = command;
        }
    }

    /// Records that the request started waiting, or resumed if `since` is `None`.
    pub(crate) fn wait(&self, since: Option<Timestamp>) {
        if let Some(request) = self.request().as_mut() {
            request.waiting_since = since;
        }
    }

    /// Records the end of the request.
    pub(crate) fn end(&self) {
        *self.request() = None;
    }

    /// The running request.
    pub(crate) fn current(&self) -> Option<Request> {
        *self.request()
    }

    fn request(&self) -> MutexGuard<'_, Option<Request>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
