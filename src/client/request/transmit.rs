//! Sending requests to the server. Those that come while one is being sent share the next round trip.
//!
//! They could not be sent at the same time anyway, because each locks the requester's conversation group. A task
//! does the sending, so a caller whose future is not being polled holds up nobody.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tokio::sync::oneshot;
use uuid::Uuid;

use super::waiters::{WaiterId, Waiters};
use crate::client::connect::{Response, SessionPool};
use crate::client::conversation;
use crate::client::error::{Error, ErrorKind, Result};
use crate::client::statements::{self, DialogSpec, MOST_SHARED_REQUESTS, Remembered, Statement};
use crate::client::values::{ConversationHandle, OutgoingMessage, Row};

/// Sends the requests of one requester.
#[derive(Debug)]
pub(super) struct Transmitter {
    sessions: SessionPool,
    waiters: Arc<Waiters>,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    has_task: bool,
    waiting: VecDeque<Waiting>,
}

/// A request that waits. Its message has moved here, so it is not copied.
#[derive(Debug)]
struct Waiting {
    waiter: WaiterId,
    spec: DialogSpec,
    message: OutgoingMessage,
    answer: oneshot::Sender<Answer>,
}

#[derive(Debug)]
enum Answer {
    Done(Result<ConversationHandle>),
    /// The shared transaction was rolled back, so the caller has to send its request by itself.
    NotSent(Box<(DialogSpec, OutgoingMessage)>),
}

impl Transmitter {
    pub(super) fn new(sessions: SessionPool, waiters: Arc<Waiters>) -> Arc<Self> {
        Arc::new(Self { sessions, waiters, state: Mutex::default() })
    }

    /// Begins a dialog and sends a request on it. A request that is remembered has a round trip of its own.
    pub(super) async fn send(
        self: &Arc<Self>,
        waiter: WaiterId,
        spec: DialogSpec,
        message: OutgoingMessage,
        remembered: Option<Remembered<'_>>,
    ) -> Result<ConversationHandle> {
        let is_too_large = self.sessions.options().max_body.is_some_and(|most| message.body.len() > most);
        if remembered.is_some() || is_too_large {
            return self.send_alone(&spec, &message, remembered).await;
        }
        let (answer, answered) = oneshot::channel();
        if !self.enqueue(Waiting { waiter, spec, message, answer }) {
            tokio::spawn(SendingTask { transmitter: Arc::clone(self), is_finished: false }.run());
        }
        match answered.await {
            Ok(Answer::Done(conversation)) => conversation,
            Ok(Answer::NotSent(request)) => self.send_alone(&request.0, &request.1, None).await,
            Err(_dropped) => Err(Error::new(
                ErrorKind::CommitUnknown,
                "the task that sends requests has stopped, so the request may or may not have been sent",
            )),
        }
    }

    /// Returns whether the task is running already.
    fn enqueue(&self, request: Waiting) -> bool {
        let mut state = self.state();
        // Callers that time out and try again must not fill the memory while the server does not answer.
        while state.waiting.front().is_some_and(|first| first.answer.is_closed()) {
            state.waiting.pop_front();
        }
        state.waiting.push_back(request);
        std::mem::replace(&mut state.has_task, true)
    }

    /// Takes the first waiting request and those with the same dialog settings that fit beside it. If there is
    /// none, the task has to end.
    fn take_next(&self) -> Vec<Waiting> {
        let mut state = self.state();
        state.waiting.retain(|request| !request.answer.is_closed());
        state.has_task = !state.waiting.is_empty();
        let Some(spec) = state.waiting.front().map(|first| first.spec.clone()) else { return Vec::new() };
        let alike = state.waiting.iter().filter(|request| request.spec == spec).take(MOST_SHARED_REQUESTS);
        let count = conversation::how_many_fit(alike.map(|request| &request.message));
        let mut taken = Vec::with_capacity(count);
        for request in std::mem::take(&mut state.waiting) {
            match taken.len() < count && request.spec == spec {
                true => taken.push(request),
                false => state.waiting.push_back(request),
            }
        }
        taken
    }

    async fn send_together(&self, requests: Vec<Waiting>) {
        let sent = match requests.as_slice() {
            [only] => self.send_alone(&only.spec, &only.message, None).await.map(|handle| vec![handle]),
            several => self.send_several(several).await,
        };
        let is_shared = requests.len() > 1;
        for (request, conversation) in requests.iter().zip(sent.iter().flatten()) {
            self.waiters.learn_conversation(request.waiter, *conversation);
        }
        for (position, Waiting { spec, message, answer, .. }) in requests.into_iter().enumerate() {
            let _ = answer.send(match &sent {
                Ok(conversations) => Answer::Done(conversations.get(position).copied().ok_or_else(no_handle)),
                Err(error) if is_shared && error.is_certainly_not_committed() => {
                    Answer::NotSent(Box::new((spec, message)))
                }
                Err(error) => Answer::Done(Err(error.clone())),
            });
        }
    }

    async fn send_several(&self, requests: &[Waiting]) -> Result<Vec<ConversationHandle>> {
        let Some(Waiting { spec, .. }) = requests.first() else { return Ok(Vec::new()) };
        let messages: Vec<&OutgoingMessage> = requests.iter().map(|request| &request.message).collect();
        let row = self.run(spec, &messages, &statements::requests(spec, &messages)).await?;
        let handles: Vec<u8> = row.get("conversation_handles")?;
        Ok(handles.as_chunks::<16>().0.iter().map(|bytes| Uuid::from_bytes_le(*bytes).into()).collect())
    }

    async fn send_alone(
        &self,
        spec: &DialogSpec,
        message: &OutgoingMessage,
        remembered: Option<Remembered<'_>>,
    ) -> Result<ConversationHandle> {
        let statement = statements::request(spec, message, remembered);
        self.run(spec, &[message], &statement).await?.get("conversation_handle")
    }

    async fn run(
        &self,
        spec: &DialogSpec,
        messages: &[&OutgoingMessage],
        statement: &Statement<'_>,
    ) -> Result<Row> {
        let mut session = self.sessions.get().await?;
        conversation::check_bodies(&*session, messages.iter().copied())?;
        let results = session.execute_directly(statement).await.and_then(Response::into_results);
        let results = results.map_err(|error| {
            error.into_commit_outcome().during(format_args!("sending a request to {}", spec.to))
        })?;
        results.into_rows().pop().ok_or_else(no_handle)
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The task that sends waiting requests until there are none.
struct SendingTask {
    transmitter: Arc<Transmitter>,
    is_finished: bool,
}

impl SendingTask {
    async fn run(mut self) {
        while !self.is_finished {
            // Callers that were woken together join the same request.
            tokio::task::yield_now().await;
            drop(self.transmitter.waiters.answering.lock().await);
            let requests = self.transmitter.take_next();
            self.is_finished = requests.is_empty();
            if !self.is_finished {
                self.transmitter.send_together(requests).await;
            }
        }
    }
}

/// If its runtime shuts down, the waiting requests fail, and the next one starts another task.
impl Drop for SendingTask {
    fn drop(&mut self) {
        if !self.is_finished {
            *self.transmitter.state() = State::default();
        }
    }
}

fn no_handle() -> Error {
    Error::new(ErrorKind::Protocol, "the server returned no conversation handle for a request")
}
