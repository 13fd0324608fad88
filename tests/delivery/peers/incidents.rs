//! The incidents of a seed, as plain values. Pure.
//!
//! An incident has two services of its own. A failure causes an Error message, and a reader may then read the sender's
//! queue.

use fastrand::Rng;

/// How a message is sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Route {
    /// `ssbroker.send`, on a separate dialog.
    Procedure,
    /// `ssbroker.send`, on a shared dialog of the pump.
    ProcedureWithKey,
    /// A `Sender`, on a separate dialog that the pump looks after.
    Sender,
    /// A `Sender`, on a shared dialog of its pool.
    SenderWithKey,
    /// A `Dialog`, which only the reader of the sender's queue looks after.
    Dialog,
}

/// The call of a pool that finds a rejection before any reader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Call {
    Send,
    Flush,
    Close,
}

/// What the caller of a request does when the target rejects it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Caller {
    Waits,
    /// The target replies in the same transaction.
    GetsReply,
    HasTimedOut,
    HasGone,
    /// As `GetsReply`, with `ssbroker request`.
    IsCommand,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Failure {
    /// A hand-written target ends the dialog with an error.
    Rejection(Route),
    /// It replies first.
    ReplyAndRejection,
    /// The dialog's lifetime ends just afterwards, which adds a second Error message.
    RejectionAndExpiry,
    /// A worker rejects the message, and keeps it as a dead letter.
    RejectionByWorker,
    PooledRejection(Call),
    RejectedRequest(Caller),
    /// The sender ends the dialog with an error while a handler works, and the handler then rejects the message.
    Withdrawal,
    /// The sender ends the dialog with an error before a worker reads it.
    EarlyWithdrawal,
    /// The target is dropped with unread messages.
    DroppedService(Route),
    RefusedContract(Route),
    /// The first of three messages on a shared dialog of the pump violates its XML schema.
    InvalidBody,
    /// The target removes its side of a pooled dialog, so the next message stays pending.
    Cleanup,
    /// The target reads its message, and does not answer within the dialog's lifetime.
    Expiry,
    /// A pooled dialog expires, and a hand-written target ends it at the Error, before it has read the messages.
    ExpiryBeforeReading,
    /// An operator ends the target's side of the pump's shared dialogs while its queue is disabled.
    EndWhileDisabled,
}

impl Failure {
    const IN_THIS_PROCESS: [Self; 27] = [
        Self::Rejection(Route::Procedure),
        Self::Rejection(Route::ProcedureWithKey),
        Self::Rejection(Route::Sender),
        Self::Rejection(Route::SenderWithKey),
        Self::Rejection(Route::Dialog),
        Self::ReplyAndRejection,
        Self::RejectionAndExpiry,
        Self::RejectionByWorker,
        Self::PooledRejection(Call::Send),
        Self::PooledRejection(Call::Flush),
        Self::PooledRejection(Call::Close),
        Self::RejectedRequest(Caller::Waits),
        Self::RejectedRequest(Caller::GetsReply),
        Self::RejectedRequest(Caller::HasTimedOut),
        Self::RejectedRequest(Caller::HasGone),
        Self::Withdrawal,
        Self::EarlyWithdrawal,
        Self::DroppedService(Route::Sender),
        Self::DroppedService(Route::SenderWithKey),
        Self::DroppedService(Route::ProcedureWithKey),
        Self::RefusedContract(Route::Sender),
        Self::RefusedContract(Route::SenderWithKey),
        Self::RefusedContract(Route::Dialog),
        Self::Cleanup,
        Self::Expiry,
        Self::ExpiryBeforeReading,
        Self::EndWhileDisabled,
    ];

    /// The code of an Error message that this failure must cause.
    pub(super) fn code(self) -> Option<i32> {
        match self {
            Self::Withdrawal | Self::EarlyWithdrawal => Some(WITHDRAWN),
            Self::DroppedService(_) => Some(-8470),
            Self::RefusedContract(_) => Some(-8408),
            Self::InvalidBody => Some(-9615),
            Self::Cleanup => Some(-8462),
            Self::RejectionAndExpiry | Self::Expiry | Self::ExpiryBeforeReading => Some(-8489),
            Self::EndWhileDisabled => None,
            _ => Some(REJECTED),
        }
    }

    /// Whether only a reader may take its Error message, however late that reader starts.
    pub(super) fn waits_for_reader(self) -> bool {
        matches!(self, Self::Rejection(route) if route != Route::SenderWithKey)
    }
}

pub(super) const REJECTED: i32 = 402;
pub(super) const WITHDRAWN: i32 = 409;

/// What a worker does with an Error message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum OnError {
    /// It has no function for errors.
    Missing,
    Succeeds,
    /// The function reports an outage. A second worker succeeds hours later.
    Postpones,
    /// The function fails until the Error is a dead letter.
    Fails,
    /// It fails, and the worker's policy keeps no dead letter.
    FailsWithoutDeadLetter,
}

/// Who reads the sender's queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Reader {
    Nobody,
    Worker(OnError),
    Jobs(OnError),
    /// A worker without a function for errors, which lets the sender's pool repair its dialogs.
    RepairingWorker,
    LongWorker,
    /// The loop of the manual.
    Receiver,
    Process(Process),
}

/// The readers that need real time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Process {
    Feed,
    FeedWithSystem,
    Http,
    Receive,
    /// `ssbroker end` with a handle.
    End,
    /// `ssbroker end --service`.
    EndService,
}

impl Reader {
    const IN_THIS_PROCESS: [Self; 11] = [
        Self::Worker(OnError::Missing),
        Self::Worker(OnError::Succeeds),
        Self::Worker(OnError::Postpones),
        Self::Worker(OnError::Fails),
        Self::Worker(OnError::FailsWithoutDeadLetter),
        Self::Jobs(OnError::Missing),
        Self::Jobs(OnError::Succeeds),
        Self::Jobs(OnError::Postpones),
        Self::RepairingWorker,
        Self::LongWorker,
        Self::Receiver,
    ];

    fn logins(self) -> &'static [Login] {
        match self {
            Self::Worker(OnError::Missing | OnError::Succeeds) | Self::Receiver => {
                &[Login::Owner, Login::Documented, Login::OnlyReceive]
            }
            Self::Process(Process::Receive) => &[Login::Owner, Login::Documented],
            Self::Process(_) => &[Login::Owner],
            _ => &[Login::Owner, Login::Documented],
        }
    }
}

/// When the reader starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Start {
    BeforePump,
    /// After the pump has checked the dialog.
    AfterPump,
    HoursLater,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Login {
    /// Everything runs as `sa`.
    Owner,
    /// Each side has a user with the grants of `ssbroker setup print grants`.
    Documented,
    /// The reader has RECEIVE on its queue and nothing else, so it can end no conversation.
    OnlyReceive,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Incident {
    pub(super) number: usize,
    pub(super) failure: Failure,
    pub(super) reader: Reader,
    pub(super) start: Start,
    pub(super) login: Login,
    /// If a worker's first commit loses its connection: whether the server has committed.
    pub(super) cut_commit: Option<bool>,
}

impl Incident {
    /// The name of the sending service and of its queue.
    pub(super) fn sender(self) -> String {
        format!("sender_{}", self.number)
    }

    /// The name of the target service and of its queue.
    pub(super) fn target(self) -> String {
        format!("target_{}", self.number)
    }

    /// The `Application Name` of the reader.
    pub(super) fn reader_name(self) -> String {
        format!("reader_{}", self.number)
    }
}

const ANY_START: &[Start] = &[Start::BeforePump, Start::AfterPump, Start::HoursLater];

struct Plan<'a> {
    random: &'a mut Rng,
    incidents: Vec<Incident>,
}

impl Plan<'_> {
    fn add(&mut self, failure: Failure, reader: Reader, starts: &[Start]) {
        let random = &mut *self.random;
        self.incidents.push(Incident {
            number: self.incidents.len(),
            failure,
            reader,
            start: *random.choice(starts).unwrap(),
            login: *random.choice(reader.logins()).unwrap(),
            cut_commit: (random.u8(..4) == 0).then(|| random.bool()),
        });
    }

    fn add_rejection(&mut self, reader: Reader, starts: &[Start]) {
        let routes = [Route::Procedure, Route::ProcedureWithKey, Route::Sender, Route::Dialog];
        let route = self.random.choice(routes).unwrap();
        self.add(Failure::Rejection(route), reader, starts);
    }
}

/// Every failure without a reader and with a random one, and every reader with a rejection.
pub(super) fn in_this_process(random: &mut Rng) -> Vec<Incident> {
    let mut plan = Plan { random, incidents: Vec::new() };
    for failure in Failure::IN_THIS_PROCESS {
        plan.add(failure, Reader::Nobody, &[Start::BeforePump]);
        let reader = plan.random.choice(Reader::IN_THIS_PROCESS).unwrap();
        plan.add(failure, reader, ANY_START);
    }
    for reader in Reader::IN_THIS_PROCESS {
        plan.add_rejection(reader, ANY_START);
    }

    // These readers move the messages to `ssbroker.unsent` before the sender flushes.
    for reader in [Reader::Worker(OnError::Missing), Reader::Receiver] {
        plan.add(Failure::RefusedContract(Route::SenderWithKey), reader, &[Start::BeforePump]);
    }

    // These readers take the Error message, but may not end the pump's dialog.
    for reader in [Reader::Worker(OnError::Succeeds), Reader::Jobs(OnError::Succeeds), Reader::Receiver] {
        plan.add(Failure::InvalidBody, reader, &[Start::BeforePump]);
        plan.incidents.last_mut().unwrap().login = Login::Documented;
    }
    plan.incidents
}

/// A few readers with a rejection each, and none that starts hours later.
pub(super) fn few(random: &mut Rng) -> Vec<Incident> {
    let mut plan = Plan { random, incidents: Vec::new() };
    for reader in [
        Reader::Nobody,
        Reader::Worker(OnError::Succeeds),
        Reader::Worker(OnError::Fails),
        Reader::Jobs(OnError::Succeeds),
        Reader::Receiver,
    ] {
        plan.add_rejection(reader, &[Start::BeforePump, Start::AfterPump]);
    }
    plan.incidents
}

/// Every process with a rejection that the pump has stored, and with one other failure.
pub(super) fn with_processes(random: &mut Rng) -> Vec<Incident> {
    use Process::{End, EndService, Feed, FeedWithSystem, Http, Receive};
    let others = [
        Failure::Rejection(Route::Dialog),
        Failure::ReplyAndRejection,
        Failure::DroppedService(Route::Sender),
        Failure::RefusedContract(Route::Dialog),
        Failure::Expiry,
    ];

    let mut plan = Plan { random, incidents: Vec::new() };
    for process in [Feed, FeedWithSystem, Http, Receive, End, EndService] {
        plan.add(Failure::Rejection(Route::Procedure), Reader::Process(process), &[Start::AfterPump]);
        // Without `--yes`, `end` leaves a conversation open that has other messages.
        let choice = if process == End { &others[..1] } else { &others[..] };
        let failure = *plan.random.choice(choice).unwrap();
        plan.add(failure, Reader::Process(process), &[Start::BeforePump, Start::AfterPump]);
    }
    plan.add(Failure::RejectedRequest(Caller::IsCommand), Reader::Nobody, &[Start::BeforePump]);
    plan.incidents
}
