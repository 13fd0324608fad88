//! The result of a diagnosis: the findings, and what could not be checked.

use serde::Serialize;

use super::fix::Fix;

/// Completes a suggestion to end a conversation with what that deletes, and with the safe order. It is a macro
/// so that constants can use it.
macro_rules! with_safe_order {
    ($suggestion:literal) => {
        concat!(
            $suggestion,
            ". END CONVERSATION deletes the conversation's unread and pending messages, so first receive the unread \
             ones and copy the pending ones from sys.transmission_queue."
        )
    };
}
pub(super) use with_safe_order;

/// The severity of a finding.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum Severity {
    /// Something does not work.
    Error,
    /// It works now, but wastes resources or will break later.
    Warning,
    /// Worth knowing, but often intentional.
    Info,
}

impl Severity {
    /// The name of the severity, in lowercase.
    #[must_use]
    pub fn word(self) -> &'static str {
        match self {
            Self::Error => "error",
            Self::Warning => "warning",
            Self::Info => "info",
        }
    }
}

/// A problem that a check has found.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Finding {
    /// The id of the [`Check`](super::Check) that found it. It is stable across versions.
    pub id: &'static str,
    /// Its severity.
    pub severity: Severity,
    /// The object that it is about.
    pub subject: String,
    /// A description of the problem.
    pub seen: String,
    /// The evidence: the columns and their values.
    pub evidence: String,
    /// The suggested fix: a T-SQL batch, a shell command, or advice.
    pub cure: String,
    /// The parts of `cure`.
    #[serde(skip)]
    pub(crate) fix: Fix,
}

/// Something that was not checked because the login cannot see it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct NotVisible {
    /// What is hidden.
    pub what: String,
    /// The permission that is needed to see it, or another reason why it was not read.
    pub right: String,
}

/// The result of running the checks on a snapshot.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Diagnosis {
    /// How many checks ran.
    pub checks: usize,
    /// The findings, the most severe first.
    pub findings: Vec<Finding>,
    /// What could not be checked.
    pub not_visible: Vec<NotVisible>,
}

impl Diagnosis {
    /// Whether any finding is an error.
    #[must_use]
    pub fn has_errors(&self) -> bool {
        self.findings.iter().any(|finding| finding.severity == Severity::Error)
    }
}

/// The subject of a finding, with the services and queues that it affects. If both are empty, it affects all.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Subject {
    pub(super) label: String,
    pub(super) queues: Vec<i32>,
    pub(super) services: Vec<String>,
    /// The quoted name of its queue, if that is hidden or gone and so has no id.
    pub(super) unseen_queue: Option<String>,
}

impl Subject {
    /// Something that every conversation of the database depends on.
    pub(super) fn of_all(label: impl Into<String>) -> Self {
        Self { label: label.into(), ..Self::default() }
    }

    pub(super) fn service(name: &str) -> Self {
        Self { label: format!("service {name}"), services: vec![name.to_owned()], ..Self::default() }
    }

    pub(super) fn pair(from: &str, to: &str) -> Self {
        let services = vec![from.to_owned(), to.to_owned()];
        Self { label: format!("{from} to {to}"), services, ..Self::default() }
    }
}

/// A finding before the id and severity of its check are added.
pub(super) struct Sighting {
    pub(super) subject: Subject,
    pub(super) seen: String,
    pub(super) evidence: String,
    pub(super) cure: Fix,
}

/// Collects the findings of one check.
#[derive(Default)]
pub(super) struct Sightings(pub(super) Vec<Sighting>);

impl Sightings {
    pub(super) fn add(
        &mut self,
        subject: Subject,
        seen: impl Into<String>,
        evidence: impl Into<String>,
        cure: impl Into<Fix>,
    ) {
        self.0.push(Sighting { subject, seen: seen.into(), evidence: evidence.into(), cure: cure.into() });
    }
}
