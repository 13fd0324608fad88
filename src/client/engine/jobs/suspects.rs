//! Decides when a process takes a job that is suspected of crashing it. Pure: the time is passed in.
//!
//! A crash before the first success lengthens the activator's backoff, so the other jobs of a new process go first. The
//! last attempt of a suspect runs alone (`turns.rs`).

use std::time::Duration;

use super::super::turns::{Gate, Turns};
use super::board::{Answer, LeasedRow, Terms, Wanted};
use crate::client::runtime::Instant;
use crate::client::statements::jobs::{ALONE_AFTER, LeaseKey, SuspectRule};

pub(super) struct Suspects {
    /// Every job from its take to the confirmed end of its lease.
    turns: Turns<LeaseKey>,
    /// Whether the other jobs go first, as they do until one has succeeded.
    are_last: bool,
    /// Whether the last take has found no other job.
    has_found_nothing: bool,
    /// When the process last took a job while it had none.
    busy_since: Instant,
    /// How long the running jobs go first, because one of them may hang.
    patience: Duration,
}

impl Suspects {
    pub(super) fn new(terms: Terms, now: Instant) -> Self {
        Self {
            turns: Turns::default(),
            are_last: terms.are_jobs,
            has_found_nothing: false,
            busy_since: now,
            patience: terms.span,
        }
    }

    pub(super) fn gate(&self, now: Instant) -> Gate {
        self.turns.gate(now)
    }

    /// The rule for the next take of a process that has no suspect.
    pub(super) fn rule(&self, now: Instant) -> SuspectRule {
        let is_idle = self.turns.is_idle();
        let others_had_their_turn =
            self.has_found_nothing && (is_idle || now >= self.busy_since + self.patience);

        if self.are_last && !others_had_their_turn {
            SuspectRule::TakeNone
        } else if is_idle {
            SuspectRule::TakeLastAttempt
        } else if self.turns.may_drain() {
            SuspectRule::ReportLastAttempt
        } else {
            SuspectRule::SkipLastAttempt
        }
    }

    pub(super) fn note_take(&mut self, wanted: Wanted, answer: &Answer, now: Instant) {
        if wanted.has_rows || !answer.rows.is_empty() {
            self.has_found_nothing = answer.rows.is_empty();
        }
        if self.turns.is_idle() {
            self.busy_since = now;
        }

        if answer.meets_last_attempt {
            self.turns.begin_drain(now);
        } else if wanted.has_rows && wanted.suspects == SuspectRule::TakeLastAttempt {
            self.turns.end_drain();
        }

        for LeasedRow { key, lost_leases, .. } in &answer.rows {
            if *lost_leases == ALONE_AFTER {
                self.turns.start_alone(*key);
            } else {
                self.turns.start(*key);
            }
        }
    }

    pub(super) fn note_end(&mut self, key: LeaseKey) {
        self.turns.finish(key);
    }

    pub(super) fn note_success(&mut self) {
        self.are_last = false;
    }
}

#[cfg(test)]
mod tests {
    use super::super::board_model::row;
    use super::*;

    const LEASE: Duration = Duration::from_secs(30);
    const TERMS: Terms = Terms { span: LEASE, poll: Duration::from_secs(1), are_jobs: true };

    /// Records a take by the current rule.
    fn take(suspects: &mut Suspects, answer: Answer, now: Instant) {
        let rule = suspects.rule(now);
        let wanted =
            Wanted { count: 1, has_rows: true, is_turn_of_rows: true, suspects: rule, has_messages: true };
        suspects.note_take(wanted, &answer, now);
    }

    fn with_job(lost_leases: u32) -> Answer {
        Answer { rows: vec![LeasedRow { lost_leases, ..row() }], ..Answer::default() }
    }

    #[test]
    fn until_a_success_other_jobs_go_first_but_one_that_hangs_only_for_the_length_of_a_lease() {
        let now = Instant::now();
        let mut suspects = Suspects::new(TERMS, now);
        assert_eq!(suspects.rule(now), SuspectRule::TakeNone);

        take(&mut suspects, with_job(0), now);
        assert_eq!(suspects.rule(now + LEASE), SuspectRule::TakeNone, "more jobs may wait");

        take(&mut suspects, Answer::default(), now);
        assert_eq!(suspects.rule(now + LEASE / 2), SuspectRule::TakeNone);
        assert_eq!(suspects.rule(now + LEASE), SuspectRule::ReportLastAttempt);

        suspects.note_success();
        assert_eq!(suspects.rule(now), SuspectRule::ReportLastAttempt);
    }

    #[test]
    fn a_last_attempt_is_taken_only_by_an_idle_process_and_is_skipped_beside_a_job_that_outlasts_the_drain() {
        let now = Instant::now();
        let mut suspects = Suspects::new(TERMS, now);
        suspects.note_success();
        take(&mut suspects, with_job(0), now);
        take(&mut suspects, Answer { meets_last_attempt: true, ..Answer::default() }, now);
        assert!(matches!(suspects.gate(now), Gate::Closed { until: Some(_) }));

        let later = now + LEASE;
        assert_eq!((suspects.gate(later), suspects.rule(later)), (Gate::Open, SuspectRule::SkipLastAttempt));

        suspects.note_end(row().key);
        assert_eq!(suspects.rule(later), SuspectRule::TakeLastAttempt);
        take(&mut suspects, with_job(ALONE_AFTER), later);
        assert_eq!(suspects.gate(later), Gate::Closed { until: None });
    }
}
