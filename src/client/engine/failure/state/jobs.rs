//! What has become of a job. Its row holds its attempts, so little is remembered here.

use super::super::attempt::{DeploymentSign, FailedAttempt};
use super::super::decision::{FailureKind, Verdict};
use super::super::job_facts::{JobHistory, job_facts};
use super::FailureState;
use crate::client::runtime::Instant;
use crate::client::values::Message;

impl FailureState {
    /// Decides about a failed job, and remembers what its row does not hold. Also returns whether this failure begins a
    /// slowdown. `jitter` is as for [`failed`](Self::failed).
    pub(crate) fn job_failed(
        &mut self,
        message: &Message,
        history: &JobHistory,
        failure: &FailedAttempt,
        now: Instant,
        jitter: [f64; 2],
    ) -> (Verdict, bool) {
        let key = message.key();
        let rule = &self.settings.retries;
        let tries = self.failed.get(key).cloned().unwrap_or_default();
        let facts = job_facts(rule, history, &tries, failure, self.last_good_start, jitter[0]);
        let verdict = rule.decide(facts, jitter[1]);
        if !failure.kind.is_from_handler() {
            return (verdict, false);
        }

        let met_restart = (failure.deployment_sign == Some(DeploymentSign::Restarting)).then_some(now);
        if met_restart != tries.met_restart {
            self.failed.entry(key).met_restart = met_restart;
        }
        // The row has no count for this attempt, so only this process can include it in `attempt()`.
        if !(verdict.is_counted || failure.is_postponement()) {
            self.failed.record(key, &facts, &verdict, &failure.reason, now);
        }
        if failure.is_postponement() || failure.kind == FailureKind::Refused {
            return (verdict, false);
        }

        let slows_down = self.slowdown.failed(&failure.reason, failure.shows_outage(), now);
        self.slowdown.failed_kinds.add(&message.kind);
        (verdict, slows_down)
    }

    /// Records the success of a job, which counts as in [`succeeded`](Self::succeeded). Returns whether it ends a
    /// slowdown.
    pub(crate) fn job_succeeded(
        &mut self,
        message: &Message,
        proves_health: bool,
        started: Instant,
        now: Instant,
    ) -> bool {
        if !proves_health && !self.slowdown.failed_kinds.are_all_of_system_kind(&message.kind) {
            return false;
        }
        self.last_good_start = self.last_good_start.max(Some(started));
        self.slowdown.succeeded(now)
    }

    /// Whether jobs fail so regularly that their retries are slowed down.
    pub(crate) fn slows_retries(&self, now: Instant) -> bool {
        self.slowdown.is_active(now)
    }

    pub(crate) fn slows_new_jobs(&self, now: Instant) -> bool {
        self.slowdown.includes_new_jobs(now)
    }
}
