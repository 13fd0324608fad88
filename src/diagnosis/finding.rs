//! What a judgement says: findings, and what could not be judged.

use serde::Serialize;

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

/// How much a finding matters.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum Severity {
    /// Something does not work.
    Error,
    /// It works, and will cost or break something.
    Warning,
    /// Worth knowing; often meant to be so.
    Info,
}

impl Severity {
    /// The word for it.
    #[must_use]
    pub fn word(self) -> &'static str {
        match self {
            Self::Error => "error",
            Self::Warning => "warning",
            Self::Info => "info",
        }
    }
}

/// One thing that is not as it should be.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Finding {
    /// What kind of thing: that of a [`Check`](super::Check), the same in every version.
    pub id: &'static str,
    /// How much it matters.
    pub severity: Severity,
    /// What it is about.
    pub subject: String,
    /// What is wrong, in words.
    pub seen: String,
    /// What that rests on: the columns and their values.
    pub evidence: String,
    /// The suggested fix: a T-SQL batch, a shell command, or advice.
    pub cure: String,
}

/// Something the login does not see, so that nothing is said about it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct NotVisible {
    /// What is hidden.
    pub what: String,
    /// The right that shows it.
    pub right: String,
}

/// The judgement of a snapshot.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Diagnosis {
    /// How many checks ran.
    pub checks: usize,
    /// What they found, the worst first.
    pub findings: Vec<Finding>,
    /// What they could not judge.
    pub not_visible: Vec<NotVisible>,
}

impl Diagnosis {
    /// Whether something does not work.
    #[must_use]
    pub fn has_errors(&self) -> bool {
        self.findings.iter().any(|finding| finding.severity == Severity::Error)
    }
}

/// What a finding is about, and which services and queues that touches: none means all of them.
#[derive(Clone, Debug, Default)]
pub(super) struct Subject {
    pub(super) label: String,
    pub(super) queues: Vec<i32>,
    pub(super) services: Vec<String>,
}

impl Subject {
    /// Something that every conversation of the database depends on.
    pub(super) fn of_all(label: impl Into<String>) -> Self {
        Self { label: label.into(), ..Self::default() }
    }

    pub(super) fn service(name: &str) -> Self {
        Self { label: format!("service {name}"), queues: Vec::new(), services: vec![name.to_owned()] }
    }

    pub(super) fn pair(from: &str, to: &str) -> Self {
        let services = vec![from.to_owned(), to.to_owned()];
        Self { label: format!("{from} to {to}"), queues: Vec::new(), services }
    }
}

/// One thing seen by a check, before it is known which check that was.
pub(super) struct Sighting {
    pub(super) subject: Subject,
    pub(super) seen: String,
    pub(super) evidence: String,
    pub(super) cure: String,
}

/// Collects what a check sees.
#[derive(Default)]
pub(super) struct Sightings(pub(super) Vec<Sighting>);

impl Sightings {
    pub(super) fn add(
        &mut self,
        subject: Subject,
        seen: impl Into<String>,
        evidence: impl Into<String>,
        cure: impl Into<String>,
    ) {
        let (seen, evidence, cure) = (seen.into(), evidence.into(), cure.into());
        self.0.push(Sighting { subject, seen, evidence, cure });
    }
}
