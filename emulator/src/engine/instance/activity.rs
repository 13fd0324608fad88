//! What a session is doing at this moment, for `sys.dm_exec_requests`.
//!
//! The session notes it itself, without the instance's lock, since every statement does.

use std::sync::{Mutex, MutexGuard, PoisonError};

use crate::value::Timestamp;

/// What a session is doing: shared by the session and the engine.
#[derive(Debug, Default)]
pub struct Activity(Mutex<Option<Request>>);

/// A request that is running.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Request {
    /// When it came in.
    pub started: Timestamp,
    /// The statement that runs.
    pub command: &'static str,
    /// Since when it waits.
    pub waiting_since: Option<Timestamp>,
}

impl Activity {
    /// A request begins.
    pub fn begin(&self, now: Timestamp) {
        *self.request() = Some(Request { started: now, command: "", waiting_since: None });
    }

    /// Its next statement runs.
    pub fn run(&self, command: &'static str) {
        if let Some(request) = self.request().as_mut() {
            request.command = command;
        }
    }

    /// It begins to wait, or goes on.
    pub fn wait(&self, since: Option<Timestamp>) {
        if let Some(request) = self.request().as_mut() {
            request.waiting_since = since;
        }
    }

    /// It has ended.
    pub fn end(&self) {
        *self.request() = None;
    }

    /// The running request.
    pub fn current(&self) -> Option<Request> {
        *self.request()
    }

    fn request(&self) -> MutexGuard<'_, Option<Request>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
