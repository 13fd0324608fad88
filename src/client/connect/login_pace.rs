//! Decides when the connections with one connection string may log in. Pure: the time is passed in.
//!
//! Normally all log in freely. After a failure they take turns, with one backoff between them, until a login succeeds.
//! A connection that is lost soon after its login is a failure too, so only connections that last reset the backoff.

use std::time::Duration;

use crate::client::runtime::Instant;
use crate::client::values::Backoff;

const PAUSES: Backoff = Backoff::reconnect();
/// A connection that lasts this long shows that the server works.
pub(super) const STABLE_AFTER: Duration = Duration::from_secs(2);
/// If new connections keep getting lost, a probe has to last this long before the others follow it.
const PROBATION: Duration = Duration::from_millis(200);
/// Logins to a read-only database are free again once no connection has needed to write for this long.
const WRITERS_GONE_AFTER: Duration = Duration::from_secs(5);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Failure {
    Login,
    /// A new connection was lost.
    Lost,
    /// A new connection could not write.
    NotPrimary,
}

#[derive(Clone, Copy, Debug, Default)]
enum State {
    #[default]
    Free,
    /// One connection may log in at this time.
    Probing(Instant),
    /// All may log in from this time.
    Recovered(Instant),
}

/// The permission for one login.
#[derive(Clone, Copy, Debug)]
pub(super) struct LoginPermit {
    round: u64,
    /// Whether the connection has to ask if the database is read-only, which a login does not show.
    pub(super) checks_database: bool,
}

#[derive(Debug, Default)]
pub(super) struct LoginPace {
    state: State,
    /// Each counted failure starts a round, so that connections which fail together count once.
    round: u64,
    failures: u32,
    last_failure: Option<(Failure, Instant)>,
    /// Whether the latest login has found the database read-only.
    pub(super) is_read_only: bool,
}

impl LoginPace {
    /// Returns a turn, or else the time at which to ask again.
    pub(super) fn take_turn(&mut self, now: Instant) -> Result<LoginPermit, Instant> {
        // A time beyond the longest pause comes from another runtime, whose clock is paused.
        if let State::Probing(at) | State::Recovered(at) = self.state
            && now < at
            && at <= now + PAUSES.cap()
        {
            return Err(at);
        }

        let is_probe = matches!(self.state, State::Probing(_));
        if is_probe {
            // A probe that hangs or is cancelled must not keep the others from finding the server.
            self.state = State::Probing(now + PAUSES.cap());
        }
        let checks_database = is_probe && matches!(self.last_failure, Some((Failure::NotPrimary, _)));
        Ok(LoginPermit { round: self.round, checks_database })
    }

    pub(super) fn logged_in(&mut self, turn: LoginPermit, is_read_only: bool, now: Instant) {
        let (State::Probing(_), Some((failure, failed_at))) = (self.state, self.last_failure) else {
            self.is_read_only = false;
            return;
        };
        // A login from before the loss of a connection does not show that connections last again.
        if turn.round != self.round && failure != Failure::Login {
            return;
        }

        self.is_read_only = is_read_only;
        if !is_read_only || now >= failed_at + WRITERS_GONE_AFTER {
            let is_doubtful = failure != Failure::Login && self.failures > 1;
            self.state = State::Recovered(if is_doubtful { now + PROBATION } else { now });
        }
    }

    /// Records a failure, and returns whether it is the first of its round. `jitter` is a random number from 0 to 1.
    pub(super) fn failed(&mut self, turn: LoginPermit, failure: Failure, jitter: f64, now: Instant) -> bool {
        if turn.round != self.round {
            return false;
        }
        if matches!(self.state, State::Recovered(since) if now >= since + STABLE_AFTER) {
            self.failures = 0;
        }

        self.state = State::Probing(now + PAUSES.delay(self.failures, jitter));
        self.round += 1;
        self.failures = self.failures.saturating_add(1);
        self.last_failure = Some((failure, now));
        true
    }
}
