//! The warnings of one subject, and which of them have begun or ended.
//!
//! Pure. A warning is logged once when it begins and once when it ends.

use super::view::Warning;
use super::warning_table::WarningId;
use crate::activator::text::moments::rfc3339;
use crate::diagnosis::Finding;
use crate::diagnosis::fix::Fix;
use std::time::SystemTime;

/// A problem that a check has just found.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct NewWarning {
    /// As [`Warning::id`].
    pub(crate) id: WarningId,
    /// As [`Warning::text`].
    pub(crate) text: String,
    /// The suggested fix.
    pub(crate) cure: Fix,
}

impl NewWarning {
    /// The warning for a finding of `doctor`. A test ensures that every check which the activator runs has one.
    pub(crate) fn of_finding(finding: Finding) -> Option<Self> {
        let text = format!("{}: {}", finding.subject, finding.seen);
        Some(Self { id: WarningId::parse(finding.id)?, text, cure: finding.fix })
    }
}

/// The active warnings.
#[derive(Debug, Clone, Default)]
pub(super) struct Warnings(Vec<Warning>);

/// The warnings that have begun and ended.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Changes {
    pub(super) came: Vec<Warning>,
    pub(super) went: Vec<Warning>,
}

impl Warnings {
    /// Replaces all warnings by those found now. A warning that was already active keeps its time, and a change of
    /// its text is not logged.
    pub(super) fn replace(&mut self, found: Vec<NewWarning>, now: SystemTime) -> Changes {
        let mut changes = Changes::default();
        let mut active = Vec::new();
        for NewWarning { id, text, cure } in found {
            let earlier = self.0.iter().position(|warning| warning.id == id).map(|at| self.0.remove(at));
            let since = earlier.as_ref().map_or_else(|| rfc3339(now), |earlier| earlier.since.clone());
            let warning = Warning::new(id.as_str(), since, text, cure);
            if earlier.is_none() {
                changes.came.push(warning.clone());
            }
            active.push(warning);
        }
        changes.went = std::mem::replace(&mut self.0, active);
        changes
    }

    pub(super) fn list(&self) -> &[Warning] {
        &self.0
    }
}

#[cfg(test)]
mod tests {
    use super::{NewWarning, WarningId, Warnings};
    use std::time::{Duration, SystemTime};

    fn found(id: WarningId, text: &str) -> NewWarning {
        NewWarning { id, text: text.to_owned(), cure: Default::default() }
    }

    #[test]
    fn a_warning_is_news_when_it_comes_and_when_it_goes_and_keeps_its_time_in_between() {
        let (start, later) = (SystemTime::UNIX_EPOCH, SystemTime::UNIX_EPOCH + Duration::from_secs(9));
        let mut warnings = Warnings::default();
        assert_eq!(warnings.replace(vec![found(WarningId::CrashLoop, "1")], start).came.len(), 1);
        let changes =
            warnings.replace(vec![found(WarningId::CrashLoop, "2"), found(WarningId::GivenUp, "1")], later);
        assert_eq!((changes.came[0].id.as_str(), changes.came.len(), changes.went.len()), ("given-up", 1, 0));
        assert_eq!((warnings.list()[0].text.as_str(), &warnings.list()[0].since[..4]), ("2", "1970"));
        let changes = warnings.replace(Vec::new(), later);
        assert_eq!((changes.came.len(), changes.went.len()), (0, 2));
    }
}
