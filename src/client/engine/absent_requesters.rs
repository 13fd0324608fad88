//! Decides when another consumer may take over the replies of a requester that has no connection. Pure: the time is
//! passed in.
//!
//! A requester that loses its connection during a commit checks the queue to find out whether the commit happened. That
//! works only if no other consumer has received its replies in the meantime. So the replies stay in the queue until the
//! requester has been seen without a connection for `GRACE`. A gap between checks, such as a server outage, counts as
//! at most `LONGEST_COUNTED`.

use std::time::Duration;

use crate::client::runtime::{HashMap, Instant};
use crate::client::values::{ConversationGroup, ConversationHandle};

/// How long a requester has to reconnect before its replies go to another consumer.
const GRACE: Duration = Duration::from_secs(2);
/// The pause between two checks.
const LOOK_EVERY: Duration = Duration::from_millis(250);
/// The gap between two checks counts towards `GRACE` only up to this limit.
const LONGEST_COUNTED: Duration = Duration::from_millis(500);
/// How long an observation is kept without another check.
const REMEMBER: Duration = Duration::from_secs(60);

/// The requesters that were seen without a connection, by their conversation group.
#[derive(Debug, Default)]
pub(crate) struct AbsentRequesters(HashMap<ConversationGroup, Absence>);

#[derive(Debug)]
struct Absence {
    /// A conversation that had a message at the last check. If it has none now, the requester may have reconnected in
    /// between.
    waiting_conversation: Option<ConversationHandle>,
    observed: Duration,
    last_look: Instant,
}

impl AbsentRequesters {
    /// Records that the requester of a group has no connection while these conversations have messages. Returns the
    /// delay before the next check, or `None` if the messages may be taken.
    pub(crate) fn observe(
        &mut self,
        group: ConversationGroup,
        waiting: &[ConversationHandle],
        now: Instant,
    ) -> Option<Duration> {
        self.0.retain(|_, absence| now - absence.last_look < REMEMBER);
        let observed = self.0.get(&group).map_or(Duration::ZERO, |earlier| {
            let gap = now - earlier.last_look;
            let is_being_taken_over = earlier.observed >= GRACE && gap < GRACE;
            let is_untouched = earlier
                .waiting_conversation
                .is_some_and(|waiting_conversation| waiting.contains(&waiting_conversation));
            if is_being_taken_over || is_untouched {
                earlier.observed + gap.min(LONGEST_COUNTED)
            } else {
                Duration::ZERO
            }
        });
        self.0.insert(
            group,
            Absence { waiting_conversation: waiting.first().copied(), observed, last_look: now },
        );
        (observed < GRACE).then(|| (GRACE - observed).min(LOOK_EVERY))
    }

    /// Records that the requester of a group has a connection.
    pub(super) fn forget(&mut self, group: ConversationGroup) {
        self.0.remove(&group);
    }
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use super::*;

    /// Polls at these milliseconds, each time with one waiting conversation. Returns the times at which it may be
    /// taken.
    fn taken_at(looks: impl IntoIterator<Item = (u64, u128)>) -> Vec<u64> {
        let start = Instant::now();
        let mut absences = AbsentRequesters::default();
        let may_take = |(at, conversation): &(u64, u128)| {
            let waiting = [Uuid::from_u128(*conversation).into()];
            let now = start + Duration::from_millis(*at);
            absences.observe(Uuid::nil().into(), &waiting, now).is_none()
        };
        looks.into_iter().filter(may_take).map(|(at, _)| at).collect()
    }

    fn watching(from: u64, to: u64, conversation: u128) -> impl Iterator<Item = (u64, u128)> {
        (from..=to).step_by(250).map(move |at| (at, conversation))
    }

    #[test]
    fn replies_are_taken_after_two_seconds_and_those_behind_them_at_once() {
        assert_eq!(taken_at(watching(0, 2_000, 1).chain([(2_010, 2), (3_000, 3)])), [2_000, 2_010, 3_000]);
    }

    #[test]
    fn an_outage_of_the_server_does_not_use_up_the_time_to_reconnect() {
        assert_eq!(taken_at(watching(0, 0, 1).chain(watching(30_000, 31_500, 1))), [31_500]);
    }

    #[test]
    fn an_earlier_absence_does_not_count_for_another_reply() {
        assert_eq!(taken_at(watching(0, 1_750, 1).chain(watching(2_000, 4_000, 2))), [4_000]);
        assert_eq!(taken_at(watching(0, 2_000, 1).chain(watching(9_000, 11_000, 2))), [2_000, 11_000]);
    }

    #[test]
    fn a_busy_consumer_that_looks_rarely_takes_over_in_the_end() {
        assert_eq!(taken_at((0..5).map(|look| (look * 10_000, 1))), [40_000]);
    }
}
