//! What happens to a message whose handler failed. Nothing here does I/O; `batch_run` and `jobs` carry the verdict out.
//!
//! Start at `state`. Its [`FailureState`] owns all that a consumer knows about failures, and is the engine's only way to
//! a verdict. `attempt.rs` calls a handler and describes its failure, `policy.rs` holds the application's policy, and
//! `decision.rs` has the rules. `job_facts.rs` applies them to a job, `attempt_rows.rs` reads what other replicas have
//! counted, and `advice.rs` describes a pause.
//!
//! The trackers are private to this folder:
//!
//! | Tracker | Question |
//! |---|---|
//! | `failed_messages.rs` | How often has this message failed? |
//! | `outage.rs`, with `circuit.rs` and `failed_kinds.rs` | Is the message or a dependency to blame, and when is the next probe? |
//! | `young_failures.rs` | Has a launched worker handled anything since this message failed? |
//! | `last_attempt.rs` | Does a last attempt wait for a short outage to pass? |
//! | `rollbacks.rs` | Could another rollback disable the queue? |
//! | `deferrals.rs` | Which groups wait, and until when? |
//! | `crashed_batches.rs` | Has this process already waited for the batch of an unfinished attempt? |
//! | `lost_transactions.rs` | Does a message keep losing its connection? |
//! | `slowdown.rs` | Do jobs fail so regularly that the handlers slow down? |

mod advice;
#[cfg(feature = "anyhow")]
mod anyhow_errors;
mod attempt;
mod attempt_rows;
mod circuit;
mod crashed_batches;
mod decision;
mod deferrals;
mod failed_kinds;
mod failed_messages;
mod handler_error;
mod job_facts;
mod last_attempt;
mod lost_transactions;
mod outage;
mod policy;
#[cfg(all(test, feature = "activator"))]
mod retry_trace;
mod rollbacks;
mod slowdown;
mod state;
mod young_failures;

#[cfg(feature = "json")]
pub(crate) use advice::WITHOUT_ORDER;
pub(crate) use advice::{describe_pause, ways_out};
pub(super) use attempt::is_transient;
pub(crate) use attempt::{DeploymentSign, FailedAttempt, LikelyCause, call_handler};
pub(super) use attempt_rows::{Counted, LedgerEntry};
pub(crate) use circuit::{Admission, Circuit};
pub(crate) use decision::FailureKind;
pub(super) use decision::{Decision, Disposal, Verdict};
pub(crate) use failed_messages::{Blocker, MAX_REMEMBERED};
pub use handler_error::{HandlerContext, HandlerError};
pub(super) use job_facts::JobHistory;
pub(crate) use lost_transactions::RepeatedMessage;
pub(super) use outage::{AttemptId, Probe};
pub use policy::{PoisonAction, PoisonPolicy, RetrySchedule};
#[cfg(all(test, feature = "activator"))]
pub(crate) use retry_trace::retry_trace;
pub(super) use slowdown::PACE;
pub(super) use state::{
    Counts, FailureReport, FailureState, Grounds, Judgement, NextItem, Pause, Recovery, Rollback,
};
