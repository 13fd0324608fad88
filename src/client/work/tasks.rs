//! The tasks of a running worker. It waits for all of them, or for the shutdown and then for them to finish.

use std::future::Future;
use std::time::Duration;

use tokio::task::JoinSet;

use super::control::Control;
use crate::client::engine::Exit;
use crate::client::error::{Error, ErrorKind, Result};

/// How long cancelled handlers' messages may take to return to the queue.
pub(super) const GIVING_BACK: Duration = Duration::from_secs(5);

/// Why a worker stopped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum StopReason {
    /// The caller asked for it.
    Shutdown,
    /// There was nothing to do for as long as [`Worker::drain_then_exit`](super::Worker::drain_then_exit)
    /// says.
    Idle,
    /// The server has a different broker instance, and the worker was to stop then; see
    /// [`WhenBrokerChanges`](super::WhenBrokerChanges).
    BrokerChanged,
}

/// The tasks of a worker; dropping it ends them.
#[derive(Default)]
pub(super) struct Tasks {
    /// They decide when the worker is idle.
    pub(super) readers: JoinSet<Result<Exit>>,
    /// They end when the readers have ended and nothing is left for them.
    pub(super) helpers: JoinSet<Result<Exit>>,
    /// They remove old rows and watch the handlers, and end with the others.
    pub(super) cleanups: JoinSet<()>,
}

impl Tasks {
    /// Waits for all tasks, or for the first failure.
    async fn ended(&mut self, control: &Control) -> Result<StopReason> {
        let mut reason = StopReason::Idle;
        while !self.readers.is_empty() || !self.helpers.is_empty() {
            if self.readers.is_empty() {
                control.drained.cancel();
            }
            let ended = tokio::select! {
                biased;
                Some(ended) = self.readers.join_next() => ended,
                Some(ended) = self.helpers.join_next() => ended,
                else => break,
            };
            match ended.map_err(died)? {
                Ok(Exit::Stopped) => reason = StopReason::Shutdown,
                Ok(Exit::Idle | Exit::Done) => {}
                // A task ends with this error only if the worker is to stop for it.
                Err(error) if error.kind() == ErrorKind::BrokerChanged => {
                    return Ok(StopReason::BrokerChanged);
                }
                Err(error) => return Err(error),
            }
        }
        Ok(reason)
    }
}

/// Waits for the end of the tasks, or for the shutdown and then for them to finish.
pub(super) async fn supervise(
    mut tasks: Tasks,
    control: &Control,
    budget: Duration,
    shutdown: impl Future<Output = ()>,
) -> Result<StopReason> {
    tokio::select! {
        biased;
        outcome = tasks.ended(control) => {
            stop_others(tasks, control).await;
            return outcome;
        }
        () = shutdown => control.stop.cancel(),
        () = control.stop.cancelled() => {}
    }
    if let Ok(outcome) = tokio::time::timeout(budget, tasks.ended(control)).await {
        return outcome.map(|_| StopReason::Shutdown);
    }
    tracing::warn!(
        ?budget,
        "handlers did not finish in time and are cancelled; their messages return to the queue"
    );
    control.cut.cancel();
    if let Ok(outcome) = tokio::time::timeout(GIVING_BACK, tasks.ended(control)).await {
        outcome?;
    }
    Ok(StopReason::Shutdown)
}

/// Ends the tasks that are left when one has failed. Each commits its finished handlers and cancels its RECEIVE,
/// which would otherwise count as a rollback if the program exits.
async fn stop_others(mut tasks: Tasks, control: &Control) {
    control.stop.cancel();
    control.cut.cancel();
    let all_ended = async {
        while tasks.readers.join_next().await.is_some() {}
        while tasks.helpers.join_next().await.is_some() {}
    };
    let _ = tokio::time::timeout(GIVING_BACK, all_ended).await;
}

fn died(panic: tokio::task::JoinError) -> Error {
    Error::new(ErrorKind::Closed, "a task of the worker died").with_cause(panic)
}
