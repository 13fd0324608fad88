//! The queue in which concurrent calls for one destination wait until they share a request or get a turn to send by
//! themselves.
//!
//! A call that finds the queue empty sends at once. `waiting_calls.rs` decides which calls go next, and tasks that
//! run while calls are waiting (`shared_request.rs`) carry that out.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};

use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore, oneshot};
use tokio::task::unconstrained;

use super::shared_request;
use super::waiting_calls::{Call, WaitingCalls};
use crate::client::conversation::outcome::SendOutcome;
use crate::client::error::{Error, ErrorKind, Result};
use crate::client::runtime::{Continuation, Instant, random_below};
use crate::client::send::dialog_pool::destination::{Destination, Route};
use crate::client::send::dialog_pool::pool::{Pool, held};
use crate::client::send::dialog_pool::slots::slot_of_key;
use crate::client::send::{DialogPool, UsedPools};
use crate::client::values::{ConversationHandle, OutgoingMessage};

/// Controls the task in which a send continues.
pub(crate) type SendContinuation = Continuation<Result<Vec<SendOutcome>>>;

/// The largest body that shares a request.
const MAX_SHARED_BODY: usize = 64 << 10;
/// The most bytes that one queue holds. Further calls wait for free space, without a copy of their message.
const MAX_WAITING_BYTES: usize = 16 << 20;
/// The overhead in bytes that is counted for each waiting call, in addition to its body.
const BYTES_FOR_EACH_CALL: usize = 256;

#[derive(Debug)]
pub(crate) struct CallQueue {
    pub(crate) route: Route,
    /// Whether its messages get a dialog each. The slots then only divide the calls among requests.
    pub(crate) is_separate: bool,
    state: Mutex<QueueState>,
    /// Keeps the calls that wait for free space in their order of arrival. Other calls avoid it, because each call that
    /// finds it locked needs a task.
    entrance: tokio::sync::Mutex<()>,
    /// How many calls hold `entrance` or wait for it. No later call may overtake them.
    at_entrance: AtomicUsize,
    room: Arc<Semaphore>,
    /// Notified when a call arrives or leaves, or a turn or a task ends.
    pub(crate) changed: Notify,
}

#[derive(Debug)]
pub(crate) struct QueueState {
    pub(crate) calls: WaitingCalls<Caller>,
    /// How many tasks send for this queue.
    pub(crate) tasks: usize,
    /// How many further tasks wait for a slow response.
    pub(crate) slow_tasks: usize,
}

/// The queue entry of a waiting call.
#[derive(Debug)]
pub(crate) struct Caller {
    /// A copy of its message, if that may share a request.
    pub(crate) message: Option<OutgoingMessage>,
    pub(crate) answer: oneshot::Sender<Result<Admission>>,
    /// When its `place_timeout` expires.
    pub(crate) deadline: Instant,
    continuation: SendContinuation,
    _room: OwnedSemaphorePermit,
}

impl Caller {
    /// Leaves the sending to the call itself, which needs a task from now on. If the call is gone, the admission is
    /// dropped here, which ends its turn.
    pub(crate) fn resume(self, admission: Admission) {
        if self.answer.send(Ok(admission)).is_ok() {
            self.continuation.resume();
        }
    }
}

/// How the wait of a call has ended.
#[derive(Debug)]
pub(crate) enum Admission {
    /// Its message was part of a shared request.
    Shared(SendOutcome, Option<ConversationHandle>),
    /// It sends by itself.
    Turn(SendPermit),
    /// The rule for the target has changed, so it belongs in the other queue.
    ChooseAgain,
}

/// The permission to send without the queue. Later calls for the same slot wait until it is dropped.
#[derive(Debug)]
pub(crate) struct SendPermit {
    pub(crate) queue: Arc<CallQueue>,
    pub(crate) slot: Option<usize>,
}

/// Takes a call out of the queue when its caller stops waiting.
struct QueuedCall<'q> {
    queue: &'q CallQueue,
    /// `None` once the call is known to have left.
    number: Option<u64>,
}

/// Counts a call in [`CallQueue::at_entrance`] until it is dropped.
struct AtEntrance<'q>(&'q AtomicUsize);

/// Waits until the messages have been sent in a shared request, or the caller may send them.
pub(crate) async fn admit(
    pool: &Arc<Pool>,
    destination: &Destination,
    is_separate: bool,
    messages: &[OutgoingMessage],
    continuation: &SendContinuation,
) -> Result<Admission> {
    UsedPools::note(&DialogPool { inner: Arc::clone(pool) });

    let queue = pool.state().routes.queue(&destination.route, is_separate);
    let width = pool.options.slots();
    // A single dialog keeps all calls in order, with or without a key.
    let slot = destination.order_key().map(|key| slot_of_key(key, width)).or((width == 1).then_some(0));
    let largest = pool.sessions.options().max_body.unwrap_or(usize::MAX).min(MAX_SHARED_BODY);
    let message = messages.first().filter(|only| messages.len() == 1 && only.body.len() <= largest);
    // Only a call that sends by itself checks the broker before it begins a dialog.
    let message = message.filter(|_| !(is_separate && pool.options.require_enabled));
    if queue.try_start_turn(slot, message.is_some()) {
        return Ok(Admission::Turn(SendPermit { queue, slot }));
    }
    queue.wait(pool, slot, message, continuation).await
}

impl CallQueue {
    pub(crate) fn new(route: Route, width: usize, is_separate: bool) -> Self {
        let state =
            QueueState { calls: WaitingCalls::new(width, random_below(width)), tasks: 0, slow_tasks: 0 };
        Self {
            route,
            is_separate,
            state: Mutex::new(state),
            entrance: tokio::sync::Mutex::default(),
            at_entrance: AtomicUsize::new(0),
            room: Arc::new(Semaphore::new(MAX_WAITING_BYTES)),
            changed: Notify::new(),
        }
    }

    pub(crate) fn state(&self) -> MutexGuard<'_, QueueState> {
        held(&self.state)
    }

    fn is_entrance_free(&self) -> bool {
        self.at_entrance.load(Ordering::Acquire) == 0
    }

    fn try_start_turn(&self, slot: Option<usize>, can_share: bool) -> bool {
        let mut state = self.state();
        state.tasks == 0 && self.is_entrance_free() && state.calls.try_start_turn(slot, can_share)
    }

    async fn wait(
        self: &Arc<Self>,
        pool: &Arc<Pool>,
        slot: Option<usize>,
        message: Option<&OutgoingMessage>,
        continuation: &SendContinuation,
    ) -> Result<Admission> {
        let (answer, mut admission) = oneshot::channel();
        let mut timeout = std::pin::pin!(tokio::time::sleep(pool.options.place_timeout));
        let deadline = timeout.deadline();
        let shared_bytes = message.map(|message| message.body.len());
        let enqueue = move |room| {
            let continuation = continuation.postpone();
            let caller = Caller { message: message.cloned(), answer, deadline, continuation, _room: room };
            self.enqueue(pool, Call { slot, shared_bytes, caller })
        };

        let charge = (shared_bytes.unwrap_or(0) + BYTES_FOR_EACH_CALL) as u32;
        let mut queued = match self.try_reserve(charge) {
            Some(room) => enqueue(room),
            None => tokio::select! {
                biased;
                // Tokio's cooperative scheduling could otherwise let a later call go first.
                queued = Box::pin(unconstrained(self.wait_for_space(charge, enqueue))) => queued?,
                () = &mut timeout => return Err(pool.exhausted(&self.route)),
            },
        };

        let admitted = tokio::select! {
            biased;
            admitted = &mut admission => admitted,
            // A call that cannot be withdrawn is already in a request, so only its answer says whether it was sent.
            () = timeout => if queued.withdraw() { return Err(pool.exhausted(&self.route)) } else { admission.await },
        };
        queued.number = None;
        admitted.unwrap_or_else(|_dropped| Err(task_stopped()))
    }

    fn try_reserve(&self, bytes: u32) -> Option<OwnedSemaphorePermit> {
        if !self.is_entrance_free() {
            return None;
        }
        Arc::clone(&self.room).try_acquire_many_owned(bytes).ok()
    }

    /// Waits behind the earlier calls for free space. Later calls wait until `enqueue` has run.
    async fn wait_for_space<'q>(
        &self,
        bytes: u32,
        enqueue: impl FnOnce(OwnedSemaphorePermit) -> QueuedCall<'q>,
    ) -> Result<QueuedCall<'q>> {
        let _counted = AtEntrance::new(&self.at_entrance);
        let _entrance = self.entrance.lock().await;
        let room = Arc::clone(&self.room).acquire_many_owned(bytes).await.map_err(|_| task_stopped())?;
        Ok(enqueue(room))
    }

    fn enqueue(self: &Arc<Self>, pool: &Arc<Pool>, call: Call<Caller>) -> QueuedCall<'_> {
        let (number, had_task) = {
            let mut state = self.state();
            let had_task = state.tasks > 0;
            state.tasks += usize::from(!had_task);
            (state.calls.push(call), had_task)
        };
        if had_task {
            self.changed.notify_one();
        } else {
            shared_request::start(Arc::clone(pool), Arc::clone(self));
        }
        QueuedCall { queue: self, number: Some(number) }
    }
}

impl<'q> AtEntrance<'q> {
    fn new(count: &'q AtomicUsize) -> Self {
        count.fetch_add(1, Ordering::AcqRel);
        Self(count)
    }
}

impl Drop for AtEntrance<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::AcqRel);
    }
}

impl QueuedCall<'_> {
    /// Returns false if the call has left the queue, so that its message may be on its way.
    fn withdraw(&self) -> bool {
        let was_waiting = self.number.is_some_and(|number| self.queue.state().calls.remove(number).is_some());
        if was_waiting {
            self.queue.changed.notify_one();
        }
        was_waiting
    }
}

impl Drop for QueuedCall<'_> {
    fn drop(&mut self) {
        self.withdraw();
    }
}

impl Drop for SendPermit {
    fn drop(&mut self) {
        let mut state = self.queue.state();
        state.calls.end_turn(self.slot);
        if state.tasks > 0 {
            self.queue.changed.notify_one();
        }
    }
}

fn task_stopped() -> Error {
    let text =
        "the task that sends shared requests has stopped, so the message may or may not have been sent";
    Error::new(ErrorKind::CommitUnknown, text)
}
