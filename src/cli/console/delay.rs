//! Tells whom a late poll has waited for. Pure.

use std::time::Duration;

use tokio::time::Instant;

/// A shorter wait does not explain a late page.
const LONG_WAIT: Duration = Duration::from_secs(1);

/// Those whom a poll asks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Party {
    Server,
    Activator,
}

#[derive(Debug, Default)]
pub(super) struct Waits {
    current: Option<(Party, Instant)>,
    /// How long the latest answer of each has taken.
    server: Duration,
    activator: Duration,
}

impl Waits {
    pub(super) fn begin(&mut self, party: Party, now: Instant) {
        self.current = Some((party, now));
    }

    pub(super) fn end(&mut self, now: Instant) {
        match self.current.take() {
            Some((Party::Server, since)) => self.server = now - since,
            Some((Party::Activator, since)) => self.activator = now - since,
            None => {}
        }
    }

    /// The one that keeps the poll waiting, or else the slower one. `None` if both are quick, as after the console itself
    /// was stopped.
    pub(super) fn culprit(&self, now: Instant) -> Option<Party> {
        match self.current {
            Some((party, since)) if now - since >= LONG_WAIT => Some(party),
            _ if self.server.max(self.activator) < LONG_WAIT => None,
            _ if self.server >= self.activator => Some(Party::Server),
            _ => Some(Party::Activator),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_one_that_takes_long_is_blamed() {
        let start = Instant::now();
        let at = |seconds| start + Duration::from_secs(seconds);
        let mut waits = Waits::default();
        assert_eq!(waits.culprit(at(60)), None);

        waits.begin(Party::Activator, at(60));
        assert_eq!([waits.culprit(at(60)), waits.culprit(at(64))], [None, Some(Party::Activator)]);
        waits.end(at(65));

        waits.begin(Party::Server, at(67));
        assert_eq!(
            [waits.culprit(at(67)), waits.culprit(at(69))],
            [Some(Party::Activator), Some(Party::Server)]
        );
        waits.end(at(79));
        assert_eq!(waits.culprit(at(90)), Some(Party::Server));
    }
}
