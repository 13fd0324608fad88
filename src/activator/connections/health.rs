//! Tracks whether a listener works, and when that changes.
//!
//! Pure. It logs each change instead of each attempt, so that a long outage does not fill the disk.

use crate::client::{Error, ErrorKind};

/// The last logged state of a listener.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Health {
    last: Option<State>,
    failures: u32,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum State {
    Working,
    /// Two failures count as the same state if they have the same kind and the same server error number, if any.
    Failing(ErrorKind, Option<u32>),
}

impl Health {
    /// Records a success. Returns whether the state has changed.
    pub(crate) fn works(&mut self) -> bool {
        self.failures = 0;
        self.last.replace(State::Working) != Some(State::Working)
    }

    /// Records a failure. Returns whether the state has changed.
    pub(crate) fn fails(&mut self, error: &Error) -> bool {
        self.failures = self.failures.saturating_add(1);
        let state = State::Failing(error.kind(), error.server_number());
        self.last.replace(state) != Some(state)
    }

    /// The number of failures since the last success.
    pub(crate) fn failures(&self) -> u32 {
        self.failures
    }
}

#[cfg(test)]
mod tests {
    use super::Health;
    use crate::client::{Error, ErrorKind, ServerError};

    #[test]
    fn only_changes_are_news() {
        let away = Error::new(ErrorKind::Connect, "no connection");
        let refused = |number| Error::from_server(ServerError::new(number, "no"));
        let mut health = Health::default();
        assert!(health.works() && !health.works());
        assert!(health.fails(&away) && !health.fails(&away));
        assert!(health.fails(&refused(229)) && !health.fails(&refused(229)) && health.fails(&refused(208)));
        assert_eq!(health.failures(), 5);
        assert!(health.works());
        assert_eq!(health.failures(), 0);
    }
}
