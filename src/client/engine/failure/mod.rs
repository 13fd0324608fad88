//! What happens to a message whose handler failed.
//!
//! `attempt.rs` calls a handler and describes its failure. `policy.rs` holds the application's policy, `outage.rs`
//! decides whether the message or a dependency caused the failure, and `decision.rs` combines both into a verdict.
//! `last_attempt.rs` lets the attempts outlast a short outage, and `rollbacks.rs` keeps them from disabling the queue.
//! `young_failures.rs` gives an outage time to show, and `failed_kinds.rs` says when a system message disproves it.
//! `circuit.rs` paces the probes during a pause. `failed_messages.rs` and `deferrals.rs` remember the result, and
//! `advice.rs` describes a pause. `lost_transactions.rs` notices a message that keeps losing its connection, and
//! `crashed_batches.rs` remembers the crashes of other processes. None of these does I/O; `batch_run` carries out the decision.

mod advice;
#[cfg(feature = "anyhow")]
mod anyhow_errors;
mod attempt;
mod circuit;
mod crashed_batches;
mod decision;
mod deferrals;
mod failed_kinds;
mod failed_messages;
mod handler_error;
mod last_attempt;
mod lost_transactions;
mod outage;
mod policy;
mod rollbacks;
mod young_failures;

#[cfg(feature = "json")]
pub(crate) use advice::WITHOUT_ORDER;
pub(crate) use advice::{describe_pause, ways_out};
pub(crate) use attempt::Presumption;
pub(crate) use attempt::{Excuse, FailedAttempt, call_handler};
pub(super) use attempt::{is_transient, shortened};
pub(crate) use circuit::{Admission, Circuit};
pub(super) use crashed_batches::CrashedBatches;
pub(crate) use decision::FailureKind;
pub(super) use decision::{Decision, Disposal, Facts, Place, Verdict};
pub(super) use deferrals::Deferrals;
pub(super) use failed_kinds::FailedKinds;
pub(crate) use failed_messages::Blocker;
pub(crate) use failed_messages::MAX_REMEMBERED;
pub(super) use failed_messages::{FailedMessages, Tries};
pub use handler_error::{HandlerContext, HandlerError};
pub(super) use last_attempt::{LAST_ATTEMPT_AFTER, LastAttempts};
pub(super) use lost_transactions::LostTransactions;
pub(crate) use lost_transactions::RepeatedMessage;
pub(super) use outage::{Outage, Probe, Subject, Ticket};
pub use policy::{PoisonAction, PoisonPolicy, RetrySchedule};
pub(super) use rollbacks::{Rollbacks, SAFE_ROLLBACKS};
pub(super) use young_failures::YoungFailures;
