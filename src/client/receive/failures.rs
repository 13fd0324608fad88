//! The errors of the failed conversations that a receiver has met, and the ends that it was denied.
//!
//! An Error message overtakes the other messages of its conversation, so a later batch can be the one that ends it.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use crate::client::conversation::denied_ends::DeniedEnds;
use crate::client::values::{ConversationHandle, ErrorBody, Message, MessageKind};

/// How many errors of earlier batches are remembered.
const MAX_EARLIER: usize = 1_000;

/// The latest errors and the denied ends, which the batches of a receiver share.
#[derive(Clone, Debug, Default)]
pub(super) struct Failures {
    errors: Arc<Mutex<VecDeque<(ConversationHandle, ErrorBody)>>>,
    denied_ends: Arc<Mutex<DeniedEnds>>,
}

impl Failures {
    /// Remembers the errors among these messages, and forgets the oldest ones.
    pub(super) fn note(&self, messages: &[Message]) {
        let mut errors = self.errors();
        let excess = errors.len().saturating_sub(MAX_EARLIER);
        errors.drain(..excess);
        for message in messages {
            if let MessageKind::Error(error) = &message.kind {
                errors.push_back((message.conversation, error.clone()));
            }
        }
    }

    /// The first error of a conversation, if it is remembered.
    pub(super) fn of(&self, conversation: ConversationHandle) -> Option<ErrorBody> {
        self.errors().iter().find(|(failed, _)| *failed == conversation).map(|(_, error)| error.clone())
    }

    pub(super) fn denied_ends(&self) -> MutexGuard<'_, DeniedEnds> {
        self.denied_ends.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn errors(&self) -> MutexGuard<'_, VecDeque<(ConversationHandle, ErrorBody)>> {
        self.errors.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
