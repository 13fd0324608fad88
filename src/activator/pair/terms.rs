//! When the lease of a pair may be taken, and how long its holder may rely on it.
//!
//! Pure: the time since boot is passed in. Each machine measures only durations, so no two clocks are compared. The
//! standby measures from just after the lease's last change, and the active one from just before it. So the handlers
//! of the active one are gone before the standby may start any:
//!
//! ```text
//! takeover   0      40 %            55 %               70 %        100 %
//! active     renews kills handlers  its guard kills
//!                                   what is left, and it
//! other                                                takes over  runs handlers
//! ```

use crate::admin::leases::Lease;
use std::time::Duration;
use uuid::Uuid;

/// The durations derived from the `takeover` setting.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Terms {
    /// The interval between renewals, and between the standby's polls.
    pub(super) pace: Duration,
    /// The timeout for one request.
    pub(super) patience: Duration,
    /// How long after sending a renewal the activator kills its handlers, if no later renewal succeeds.
    pub(super) good_for: Duration,
    /// How long after sending a renewal the guard kills any remaining handlers.
    pub(super) guarded_for: Duration,
    /// How long a lease must stay unchanged before the peer may take it.
    pub(super) free_after: Duration,
}

impl Terms {
    pub(super) fn of(takeover: Duration) -> Self {
        Self {
            pace: takeover / 12,
            patience: takeover / 6,
            good_for: takeover * 8 / 20,
            guarded_for: takeover * 11 / 20,
            free_after: takeover * 14 / 20,
        }
    }
}

/// The standby's next step.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Next {
    /// Take the lease, if its heartbeat counter still equals `beat`.
    Take { beat: i64 },
    /// Poll again after this time.
    Wait(Duration),
}

/// The standby's state.
#[derive(Debug, Clone, Default)]
pub(super) struct Standby {
    /// The latest heartbeat counter, and when that value was first seen.
    seen: Option<(i64, Duration)>,
}

impl Standby {
    /// Decides the next step from a lease that was read before `now`. `me` is this activator's holder id. The lease may
    /// already have that id if the response to an earlier request was lost.
    pub(super) fn judge(&mut self, lease: &Lease, me: Uuid, pace: Duration, now: Duration) -> Next {
        if lease.holder.is_none_or(|holder| holder == me) {
            return Next::Take { beat: lease.beat };
        }
        let since = match self.seen {
            Some((beat, since)) if beat == lease.beat => since,
            _ => now,
        };
        self.seen = Some((lease.beat, since));
        match (since + lease.lasts).saturating_sub(now) {
            Duration::ZERO => Next::Take { beat: lease.beat },
            left => Next::Wait(left.min(pace)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Next, Standby, Terms};
    use crate::admin::leases::Lease;
    use std::time::Duration;
    use uuid::Uuid;

    const TAKEOVER: Duration = Duration::from_secs(3);

    fn lease(holder: Option<u128>, beat: i64) -> Lease {
        let lasts = Terms::of(TAKEOVER).free_after;
        Lease { holder: holder.map(Uuid::from_u128), host: String::new(), beat, lasts }
    }

    #[test]
    fn a_lease_is_taken_when_nobody_has_it_or_it_has_not_changed_for_its_time() {
        let (mut standby, me, pace) = (Standby::default(), Uuid::from_u128(1), Duration::from_millis(250));
        let mut judge = |lease: &Lease, now: u64| standby.judge(lease, me, pace, Duration::from_millis(now));
        assert_eq!(judge(&lease(None, 4), 0), Next::Take { beat: 4 });
        assert_eq!(judge(&lease(Some(1), 5), 0), Next::Take { beat: 5 }, "it is our own");
        assert_eq!(judge(&lease(Some(2), 6), 1_000), Next::Wait(pace));
        assert_eq!(judge(&lease(Some(2), 7), 2_000), Next::Wait(pace));
        assert_eq!(judge(&lease(Some(2), 7), 4_000), Next::Wait(Duration::from_millis(100)));
        assert_eq!(judge(&lease(Some(2), 7), 4_100), Next::Take { beat: 7 });
        assert_eq!(judge(&lease(Some(2), 8), 4_100), Next::Wait(pace), "it has come back");
    }

    /// One activator of the simulated pair.
    #[derive(Default)]
    struct Node {
        standby: Standby,
        /// When its next request reaches the server, and when that was sent.
        at: Duration,
        sent: Duration,
        /// The heartbeat counter with which it is about to take the lease.
        takes: Option<i64>,
        /// When its last successful renewal was sent. Set only while it considers itself active.
        renewed: Option<Duration>,
        /// The time by which all its handlers have ended.
        over_at: Duration,
        cut_until: Duration,
    }

    /// Simulates days of random request delays and outages. Whenever a node takes the lease, all of its peer's handlers
    /// must have ended, and the takeover must be on time.
    #[test]
    fn two_are_never_active_at_once_and_one_takes_over_in_time() {
        let (terms, mut random, mut takeovers) = (Terms::of(TAKEOVER), fastrand::Rng::with_seed(7), 0);
        let mut nodes = [Node::default(), Node::default()];
        let (mut holder, mut beat) = (None, 0);
        let (mut last_beat_at, mut slowest) = (Duration::ZERO, Duration::ZERO);
        for _ in 0..500_000 {
            let index = usize::from(nodes[1].at < nodes[0].at);
            let (id, other_over_at) = (index as u128 + 1, nodes[1 - index].over_at);
            let other_is_cut = nodes[1 - index].cut_until > nodes[index].at;
            let node = &mut nodes[index];
            let (now, sent) = (node.at, node.sent);
            let answered = now + Duration::from_millis(random.u64(..40));
            let mut pause = terms.pace;
            if node.cut_until > now {
                node.takes = None;
            } else if node.renewed.is_some() {
                if holder == Some(id) {
                    (beat, last_beat_at) = (beat + 1, now);
                    (node.renewed, node.over_at) = (Some(sent), sent + terms.guarded_for);
                } else {
                    node.renewed = None;
                }
            } else if let Some(seen) = node.takes.take() {
                if seen == beat {
                    assert!(holder == Some(id) || now >= other_over_at, "two at once, after {now:?}");
                    if holder.is_some_and(|holder| holder != id) {
                        (takeovers, slowest) = (takeovers + 1, slowest.max(now - last_beat_at));
                    }
                    (holder, beat, last_beat_at) = (Some(id), beat + 1, now);
                    (node.renewed, node.over_at) = (Some(sent), sent + terms.guarded_for);
                }
            } else {
                match node.standby.judge(&lease(holder, beat), Uuid::from_u128(id), terms.pace, answered) {
                    Next::Wait(left) => pause = left,
                    Next::Take { beat } => (node.takes, pause) = (Some(beat), Duration::ZERO),
                }
            }
            if node.renewed.is_some_and(|renewed| answered >= renewed + terms.good_for) {
                node.renewed = None;
            }
            // One at a time is cut off, so that its peer can take over.
            if !other_is_cut && node.cut_until <= now && random.u64(..300) == 0 {
                node.cut_until = now + Duration::from_millis(random.u64(..8_000));
            }
            node.sent = answered + pause;
            node.at = node.sent + Duration::from_millis(random.u64(..40));
        }
        assert!(takeovers > 100, "only {takeovers}");
        assert!(slowest < TAKEOVER, "{slowest:?}");
    }
}
