//! How long a check waits for something that must happen. Pure.
//!
//! One fault, such as a dead pump, can make dozens of checks wait without success. So only the first timeout takes the full time.

use std::time::Duration;

use super::problem::Problem;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum WaitLimit {
    Full,
    Short,
}

impl WaitLimit {
    pub(super) fn duration(self) -> Duration {
        match self {
            Self::Full => Duration::from_secs(60),
            Self::Short => Duration::from_secs(10),
        }
    }

    /// The first timeout fails its check and shortens later waits. A short wait proves nothing, so it skips its check.
    pub(super) fn judge(&mut self, problem: Problem) -> Problem {
        let failure = match &problem {
            Problem::Failed(failure) if failure.is_timeout => failure,
            _ => return problem,
        };
        match std::mem::replace(self, Self::Short) {
            Self::Full => problem,
            Self::Short => Problem::CutShort(format!(
                "after an earlier timeout, it waited only {} seconds; expected {}, but got {}",
                self.duration().as_secs(),
                failure.expected,
                failure.seen
            )),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_timeout_shortens_waits_and_only_a_later_timeout_is_a_skip() {
        let mut limit = WaitLimit::Full;
        assert!(matches!(limit.judge(Problem::failed(1, 2)), Problem::Failed(_)));
        assert_eq!(limit.duration().as_secs(), 60);

        assert!(matches!(limit.judge(Problem::timed_out(1, 2)), Problem::Failed(_)));
        assert_eq!(limit.duration().as_secs(), 10);

        assert!(matches!(limit.judge(Problem::timed_out(1, 2)), Problem::CutShort(_)));
        assert!(matches!(limit.judge(Problem::failed(1, 2)), Problem::Failed(_)));
    }
}
