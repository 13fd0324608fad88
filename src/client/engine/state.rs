//! The state that the readers of one consumer share. It is one value behind one lock, so that each decision sees a
//! consistent snapshot. Pure: the time is passed in.

use super::absent_requesters::AbsentRequesters;
use super::endings::Endings;
use super::failure::FailureState;
use super::health::Connections;
use super::letters::Letters;
use super::parallelism::Parallelism;
use super::reader::{Candidate, Listing, Schedule};
use super::settings::EngineSettings;
use super::turns::Turns;
use crate::client::conversation::denied_ends::DeniedEnds;
use crate::client::runtime::{HashSet, Instant};
use crate::client::statements::Selection;
use crate::client::values::MessageKey;

/// How many candidates one request names beyond those that it is to take, because others may have taken some.
const EXTRA_CANDIDATES: usize = 31;

#[derive(Debug)]
pub(super) struct State {
    pub(super) parallelism: Parallelism,
    /// The first message of each conversation in a batch. The later messages cannot be redelivered without it.
    pub(super) in_flight: HashSet<MessageKey>,
    /// The batches whose attempts are counted in advance, by their first message.
    pub(super) turns: Turns<MessageKey>,
    /// Where to receive the last attempt that the readers drain for, until one of them does so.
    pub(super) last_attempt: Option<Selection>,
    pub(super) failures: FailureState,
    pub(super) letters: Letters,
    pub(super) listing: Listing,
    pub(super) connections: Connections,
    pub(super) endings: Endings,
    pub(super) denied_ends: DeniedEnds,
    pub(super) schedule: Schedule,
    pub(super) absent_requesters: AbsentRequesters,
    /// Whether a long worker has stored messages since its dispatcher last checked.
    pub(super) has_new_rows: bool,
    /// Whether a job has asked to end its conversation since the last take. The next jobs will probably do so too.
    pub(super) has_job_requested_end: bool,
    /// Whether jobs can commit through `ssbroker.finish_job`.
    pub(super) has_finish_job: bool,
}

impl State {
    pub(super) fn new(settings: &EngineSettings) -> Self {
        Self {
            parallelism: Parallelism::default(),
            in_flight: HashSet::default(),
            turns: Turns::default(),
            last_attempt: None,
            failures: FailureState::new(settings.clone()),
            letters: settings.letter_rule().map_or(Letters::Absent, |_| Letters::Unknown),
            listing: Listing::default(),
            connections: Connections::default(),
            endings: Endings::default(),
            denied_ends: DeniedEnds::default(),
            schedule: Schedule::default(),
            absent_requesters: AbsentRequesters::default(),
            has_new_rows: false,
            has_job_requested_end: false,
            has_finish_job: false,
        }
    }

    /// Whether readers have to receive groups by name, because a plain RECEIVE could return one that has to wait.
    pub(super) fn must_choose(&self, now: Instant) -> bool {
        self.letters.are_present() || self.failures.must_choose(now)
    }

    /// The groups or conversations to try for a batch that takes this many of them.
    pub(super) fn candidates(&mut self, groups: u32, now: Instant) -> Vec<Candidate> {
        for unit in self.failures.take_due_units(now).into_iter().rev() {
            if self.letters.allow(unit) {
                self.listing.push_front(unit);
            }
        }

        let count = groups as usize + EXTRA_CANDIDATES;
        let probes = self.failures.wanted_probes(now).into_iter();
        match probes
            .map(|probe| self.listing.first_for(probe, &self.failures, count))
            .find(|it| !it.is_empty())
        {
            Some(candidates) => candidates,
            None if self.failures.only_probes() => Vec::new(),
            None => self.listing.first(count),
        }
    }

    /// When a reader that has found no candidate may find one.
    pub(super) fn next_candidate(&self, now: Instant) -> Instant {
        self.failures.next_due(now).into_iter().chain(self.listing.next_due()).min().unwrap_or(now)
    }
}
