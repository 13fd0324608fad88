//! The problems that the overview shows, each with its page and the action that fixes it. Pure.
//!
//! `findings` converts the findings of `doctor`, and `applications` the activator's reports. `backlogs` covers waiting
//! messages that neither explains. A problem replaces those that are only its consequences. `health` derives the
//! badges of applications and watches.

mod applications;
mod backlogs;
mod findings;
mod health;

use std::sync::Arc;

use super::observation::{Observation, QueueView};
use super::visit::Loaded;
use crate::activator::status::Status;
use crate::client::counted;
use crate::diagnosis::Finding;
use crate::diagnosis::fix::Fix;

pub(super) use health::WatchHealth;

/// How much attention something needs, most urgent first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Health {
    Stuck,
    Warning,
    /// The console cannot see whether it works.
    Unknown,
    #[default]
    Good,
}

impl Health {
    pub(super) fn is_problem(self) -> bool {
        self < Self::Unknown
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct Problem {
    /// [`Health::Good`] for a note.
    pub(super) health: Health,
    /// The id of its check or warning.
    pub(super) id: String,
    pub(super) subject: String,
    /// What is wrong, and then what follows from it.
    pub(super) seen: Vec<String>,
    pub(super) evidence: String,
    pub(super) fix: Fix,
    pub(super) page: Option<Page>,
    pub(super) remedy: Option<Remedy>,
    /// The ids of the queues that it is about.
    pub(super) queues: Vec<i32>,
    pub(super) services: Vec<String>,
    /// The quoted name of its queue, if that is hidden or gone.
    pub(super) unseen_queue: Option<String>,
    /// The findings of `doctor` that it stands for.
    pub(super) findings: Vec<Finding>,
    /// The applications whose warnings it stands for.
    pub(super) applications: Vec<String>,
}

/// The page that shows more of a problem. Queues are named as T-SQL quotes them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Page {
    Queue(String),
    DeadLetters(Option<String>),
    Unsent,
    Schedules,
    Retries(Option<String>),
    Watch(String),
    Application(String),
    Applications,
    Database(String),
}

/// The action that fixes a problem.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Remedy {
    EnableQueue(String),
    FreeQueue(String),
    RunRetries(String),
    ResumeJobs(String),
    ResumeApplication(String),
}

/// Collects all problems, worst first. Among equally bad ones, those with a fix button come first.
pub(super) fn find(seen: &Observation, activator: Option<&Loaded<Arc<Status>>>) -> Vec<Problem> {
    let mut problems = findings::of_doctor(seen);
    if let Some(status) = activator {
        applications::add(&mut problems, seen, status);
    }
    backlogs::add(&mut problems, seen);
    problems.sort_by_key(|problem| (problem.health, problem.remedy.is_none()));
    problems
}

impl Problem {
    pub(super) fn concerns(&self, queue: &QueueView) -> bool {
        self.queues.contains(&queue.id) || self.services.iter().any(|name| queue.services.contains(name))
    }

    fn shares_queue_with(&self, other: &Self) -> bool {
        let unseen = |problem: &Self| problem.unseen_queue.as_deref().map(str::to_lowercase);
        self.queues.iter().any(|queue| other.queues.contains(queue))
            || (self.unseen_queue.is_some() && unseen(self) == unseen(other))
    }

    /// The health of a queue given this problem. A problem with one of its services does not stop the queue itself.
    pub(super) fn health_of(&self, queue: &QueueView) -> Health {
        match self.concerns(queue) {
            true if self.queues.contains(&queue.id) => self.health,
            true => self.health.max(Health::Warning),
            false => Health::Good,
        }
    }

    /// Summarizes another database as one problem. `None` if it is healthy.
    pub(super) fn of_database(seen: &Observation) -> Option<Self> {
        let name = seen.snapshot.database();
        let problems: Vec<&Self> = seen.problems.iter().filter(|it| it.health.is_problem()).collect();
        let Some(worst) = problems.first() else {
            let hidden = seen.not_visible.first()?;
            return Some(Self::of_unknown_database(name, &format!("this login cannot read {}", hidden.what)));
        };
        let mut lines = vec![format!("{}: {}", worst.subject, worst.seen.join("; "))];
        lines.extend(
            (problems.len() > 1).then(|| format!("it has {}", counted(problems.len() - 1, "more problem"))),
        );
        Some(Self { health: worst.health, seen: lines, ..Self::of_unknown_database(name, "") })
    }

    pub(super) fn of_unknown_database(name: &str, reason: &str) -> Self {
        Self {
            health: Health::Unknown,
            id: "other-database".to_owned(),
            subject: format!("database {name}"),
            seen: vec![format!("its state is unknown: {reason}")],
            page: Some(Page::Database(name.to_owned())),
            ..Self::default()
        }
    }
}
