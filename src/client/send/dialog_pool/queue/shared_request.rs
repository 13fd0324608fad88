//! The task that sends the waiting messages of many calls in one request and one transaction.
//!
//! It only sends on dialogs that are open and free. A call whose dialog turns out to be locked or over returns to
//! the queue and gets a turn, in which `send.rs` waits for the dialog or repairs it. Without a key, it uses
//! another dialog instead of waiting.

use std::sync::Arc;

use tokio::sync::oneshot;

use super::call_queue::{Admission, CallQueue, Caller, Turn};
use super::waiting_calls::{Call, Round, SlotState};
use crate::client::connect::{PooledSession, Session};
use crate::client::conversation;
use crate::client::conversation::outcome::{SendAnswer, SendOutcome};
use crate::client::error::{Error, Result};
use crate::client::runtime::Instant;
use crate::client::send::dialog_pool::{Lease, Pool, slots::Decision};
use crate::client::statements::Scope;

/// The calls of one request, each with its number in the queue and its slot.
type SharedCalls = Vec<(u64, usize, Call<Caller>)>;

/// Where each outcome goes.
type Answers = Vec<(oneshot::Sender<Result<Admission>>, SendOutcome)>;

/// The slots that a request holds, by their index.
type Leases = Vec<Option<Lease>>;

struct QueueTask {
    pool: Arc<Pool>,
    queue: Arc<CallQueue>,
    is_finished: bool,
}

/// Starts the task of a queue. It ends when the queue is empty.
pub(crate) fn start(pool: Arc<Pool>, queue: Arc<CallQueue>) {
    tokio::spawn(QueueTask { pool, queue, is_finished: false }.run());
}

impl QueueTask {
    async fn run(mut self) {
        while !self.finish_if_empty() {
            let mut session = match self.connection().await {
                Ok(session) => session,
                Err(error) => {
                    let calls = self.queue.state().calls.remove_all();
                    fail(calls, &error);
                    continue;
                }
            };
            let (calls, leases) = self.start_round();
            if calls.is_empty() {
                drop(session);
                self.queue.changed.notified().await;
                continue;
            }
            let answers = self.send(&mut session, calls, leases).await;
            drop(session);
            let (answered, waiting) = (answers.len(), || self.queue.state().calls.len());
            let expected = answered + waiting();
            for (answer, outcome) in answers {
                let _ = answer.send(Ok(Admission::Shared(outcome.at(0))));
            }
            conversation::let_callers_return(answered, expected, waiting).await;
        }
    }

    /// Gets a connection. This happens before slots are taken, because the callers that hold the other connections may
    /// be waiting for a slot.
    async fn connection(&self) -> Result<PooledSession> {
        self.pool.start_using(&self.queue.route, &self.pool.sessions).await?;
        self.pool.sessions.get().await
    }

    fn finish_if_empty(&mut self) -> bool {
        let mut state = self.queue.state();
        self.is_finished = state.calls.is_empty();
        state.has_task = !self.is_finished;
        self.is_finished
    }

    /// Gives out the turns, and returns the calls that share a request with the slots that they need.
    fn start_round(&self) -> (SharedCalls, Leases) {
        let slots = self.pool.state().routes.slots(&self.queue.route);
        let free: Leases = slots.lease_free().collect();
        let states: Vec<_> = free.iter().map(|lease| self.state_of(lease.as_ref())).collect();
        let Round { shared, turns } = self.queue.state().calls.next_round(&states);
        let is_needed = |slot| shared.binary_search_by_key(&slot, |(_, slot, _)| *slot).is_ok();
        let leases = free.into_iter().enumerate().map(|(slot, it)| it.filter(|_| is_needed(slot))).collect();
        for Call { slot, caller, .. } in turns {
            let turn = Turn { queue: Arc::clone(&self.queue), slot };
            // If the caller is gone, the turn is dropped here, which ends it.
            let _ = caller.answer.send(Ok(Admission::Turn(turn)));
        }
        (shared, leases)
    }

    fn state_of(&self, lease: Option<&Lease>) -> SlotState {
        let Some(slot) = lease.filter(|slot| !slot.is_locked(Instant::now())) else {
            return SlotState::Taken;
        };
        let limits = &self.pool.options.limits;
        match slot.decide(limits, Instant::now(), |dialog| self.pool.state().dialogs.is_open(dialog)) {
            Decision::Reuse(_) => SlotState::Ready(slot.room(limits)),
            _ => SlotState::NeedsDialog,
        }
    }

    /// Returns the outcomes for the callers. The other calls have failed or are back in the queue.
    async fn send(&self, session: &mut Session, calls: SharedCalls, mut leases: Leases) -> Answers {
        let outcomes = match request(session, &calls, &leases).await {
            Ok(Some(answer)) if !answer.rolled_back => answer.outcomes,
            // Nothing was sent. Each call retries by itself to find out whether it caused the error.
            Ok(_) => {
                calls.into_iter().for_each(|(number, _, call)| self.put_back(number, alone(call)));
                return Vec::new();
            }
            Err(error) => {
                fail(calls.into_iter().map(|(.., call)| call), &error);
                return Vec::new();
            }
        };
        let (mut answers, mut unusable_slot, now) = (Vec::with_capacity(calls.len()), None, Instant::now());
        for ((number, slot, call), outcome) in calls.into_iter().zip(outcomes) {
            if outcome.error().is_some_and(Error::is_lock_timeout) {
                leases[slot].iter_mut().for_each(|lease| lease.note_locked(now));
                self.put_back(number, call);
            } else if !outcome.error().is_some_and(is_fault_of_dialog) {
                if let Some(lease) = leases[slot].as_mut().filter(|_| outcome.is_sent()) {
                    lease.sent(1, call.shared_bytes.unwrap_or(0) as u64, now);
                }
                self.pool.state().dialogs.reused();
                answers.push((call.caller.answer, outcome));
            } else if unusable_slot.replace(slot) == Some(slot) {
                self.put_back(number, call);
            } else {
                self.put_back(number, Call { slot: Some(slot), ..alone(call) });
            }
        }
        answers
    }

    fn put_back(&self, number: u64, call: Call<Caller>) {
        let mut state = self.queue.state();
        // If the deadline passed while the call was in a request, its caller no longer watches the time.
        if call.caller.deadline <= Instant::now() {
            fail([call], &self.pool.exhausted(&self.queue.route));
        } else if !call.caller.answer.is_closed() {
            state.calls.put_back(number, call);
        }
    }
}

/// If its runtime shuts down, the waiting calls fail, and the next call starts another task.
impl Drop for QueueTask {
    fn drop(&mut self) {
        if !self.is_finished {
            let mut state = self.queue.state();
            state.has_task = false;
            state.calls.remove_all();
        }
    }
}

/// Returns `None` if the server rejected the request as a whole, so that nothing was committed.
async fn request(session: &mut Session, calls: &SharedCalls, leases: &Leases) -> Result<Option<SendAnswer>> {
    let sends = calls
        .iter()
        .map(|(_, slot, call)| Some((leases[*slot].as_ref()?.dialog()?, call.caller.message.as_ref()?)));
    let Some(sends) = sends.collect::<Option<Vec<_>>>() else { return Ok(None) };
    match conversation::send_each(session, Scope::Own, &sends).await {
        Err(error) if error.is_certainly_not_committed() => {
            // The request may have left its transaction open.
            session.condemn();
            Ok(None)
        }
        answer => answer.map(Some),
    }
}

fn alone(call: Call<Caller>) -> Call<Caller> {
    Call { shared_bytes: None, ..call }
}

/// Whether the same message may succeed on a new dialog or connection.
fn is_fault_of_dialog(error: &Error) -> bool {
    error.dialog_is_over() || error.is_rejected_by_old_primary()
}

fn fail(calls: impl IntoIterator<Item = Call<Caller>>, error: &Error) {
    for call in calls {
        let _ = call.caller.answer.send(Err(error.clone()));
    }
}
