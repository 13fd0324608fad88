//! The current token, when to renew it, and when to retry a failing endpoint. No I/O: the time is passed in.

use std::time::{Duration, SystemTime};

use super::super::options::Secret;
use super::failure::{Cause, Failure};
use crate::client::values::Backoff;

/// A token is renewed this long before it expires, but not in the first half of its life.
const RENEWAL_MARGIN: Duration = Duration::from_secs(300);
/// A token is not sent this close to its expiry, unless that is more than a quarter of its life.
const EXPIRY_MARGIN: Duration = Duration::from_secs(30);
/// The first five attempts fit into the default connect timeout.
const BACKOFF: Backoff = Backoff::new(Duration::from_millis(200), Duration::from_secs(2));

/// A token and the times at which it is replaced.
#[derive(Debug)]
pub(super) struct Lease {
    token: Secret,
    received: SystemTime,
    renew_at: SystemTime,
    usable_until: SystemTime,
}

impl Lease {
    pub(super) fn new(token: Secret, received: SystemTime, expires: SystemTime) -> Self {
        let life = expires.duration_since(received).unwrap_or_default();
        let before_expiry = |margin| received + (life - margin);
        Self {
            token,
            received,
            renew_at: before_expiry(RENEWAL_MARGIN.min(life / 2)),
            usable_until: before_expiry(EXPIRY_MARGIN.min(life / 4)),
        }
    }

    pub(super) fn token(&self) -> &Secret {
        &self.token
    }
}

/// The current token and the latest failure, if any.
#[derive(Debug, Default)]
pub(super) struct Cache {
    lease: Option<Lease>,
    setback: Option<Setback>,
}

/// The latest failure, and a count of the failures since the last success.
#[derive(Debug)]
struct Setback {
    failure: Failure,
    count: u32,
    at: SystemTime,
    pause: Duration,
}

impl Cache {
    /// The token, if it can still be sent.
    pub(super) fn token(&self, now: SystemTime) -> Option<&Secret> {
        self.lease.as_ref().filter(|lease| now < lease.usable_until).map(Lease::token)
    }

    /// Whether a new token should be requested now, although the present one may still be usable.
    pub(super) fn is_renewal_due(&self, now: SystemTime) -> bool {
        self.lease.as_ref().is_none_or(|lease| lease.renew_at <= now) && self.pause(now).is_zero()
    }

    /// The remaining backoff before the endpoint is tried again after a failure. If the clock was set back, the pause
    /// ends.
    pub(super) fn pause(&self, now: SystemTime) -> Duration {
        let rest = |setback: &Setback| setback.pause.checked_sub(now.duration_since(setback.at).ok()?);
        self.setback.as_ref().and_then(rest).unwrap_or_default()
    }

    pub(super) fn failure(&self) -> Option<&Failure> {
        self.setback.as_ref().map(|setback| &setback.failure)
    }

    pub(super) fn succeed(&mut self, lease: Lease) {
        *self = Self { lease: Some(lease), setback: None };
    }

    /// Keeps the present token. `jitter` is a random number from 0 to 1.
    pub(super) fn fail(&mut self, failure: Failure, now: SystemTime, jitter: f64) {
        let count = self.setback.as_ref().map_or(0, |setback| setback.count.saturating_add(1));
        let backoff =
            if failure.cause == Cause::Rejected { BACKOFF.cap() } else { BACKOFF.delay(count, jitter) };
        let pause = backoff.max(failure.retry_after.unwrap_or_default());
        self.setback = Some(Setback { failure, count, at: now, pause });
    }

    /// Forgets the token, unless it has been replaced since `moment`.
    pub(super) fn discard_older_than(&mut self, moment: SystemTime) {
        self.lease.take_if(|lease| lease.received <= moment);
    }
}
