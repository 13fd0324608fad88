//! The findings of `doctor` as problems.

use super::{Health, Page, Problem, Remedy};
use crate::cli::console::observation::Observation;
use crate::diagnosis::{Finding, LocatedFinding, STUCK_QUEUE, Severity, locate_findings};

impl Health {
    fn of(finding: &Finding) -> Self {
        match finding.severity {
            Severity::Error => Self::Stuck,
            Severity::Warning if STUCK_QUEUE.contains(&finding.id) => Self::Stuck,
            Severity::Warning => Self::Warning,
            Severity::Info => Self::Good,
        }
    }

    pub(in crate::cli::console) fn worst_of(findings: &[Finding]) -> Self {
        findings.iter().map(Self::of).min().unwrap_or_default()
    }
}

impl From<&Finding> for Problem {
    fn from(finding: &Finding) -> Self {
        Self {
            health: Health::of(finding),
            id: finding.id.to_owned(),
            subject: finding.subject.clone(),
            seen: vec![finding.seen.clone()],
            evidence: finding.evidence.clone(),
            fix: finding.fix.clone(),
            findings: vec![finding.clone()],
            ..Self::default()
        }
    }
}

/// Findings that the same statement or command fixes become one problem, such as a disabled queue and the messages
/// that cannot be delivered to it.
pub(super) fn of_doctor(seen: &Observation) -> Vec<Problem> {
    let mut all: Vec<Problem> =
        locate_findings(&seen.snapshot).into_iter().map(|it| problem(seen, it)).collect();
    merge_stranded_letters(&mut all);

    // Problems with a fix button sort first, so that the others are merged into them.
    all.sort_by_key(|problem| (problem.health, problem.remedy.is_none()));
    let mut problems: Vec<Problem> = Vec::new();
    for problem in all {
        match problems.iter_mut().find(|other| problem.fix.has_code() && other.fix == problem.fix) {
            Some(first) => {
                first.seen.push(format!("{}: {}", problem.subject, problem.seen.join("; ")));
                first.queues.extend(problem.queues);
                first.services.extend(problem.services);
                first.findings.extend(problem.findings);
            }
            None => problems.push(problem),
        }
    }
    problems
}

/// The card about the rows of a missing queue counts its dead letters too. It replaces theirs, and takes over its link.
fn merge_stranded_letters(problems: &mut Vec<Problem>) {
    let letters: Vec<Problem> =
        problems.extract_if(.., |it| it.id == "dead-letters" && it.unseen_queue.is_some()).collect();
    for letters in letters {
        match problems.iter_mut().find(|it| it.id == "rows-stranded" && it.shares_queue_with(&letters)) {
            Some(stranded) => {
                stranded.page = letters.page;
                stranded.findings.extend(letters.findings);
            }
            None => problems.push(letters),
        }
    }
}

fn problem(seen: &Observation, located: LocatedFinding) -> Problem {
    let LocatedFinding { finding, queues, services, unseen_queue } = located;
    let mut problem = Problem { queues, services, unseen_queue, ..Problem::from(&finding) };
    let own = seen.queues.iter().find(|queue| problem.queues.contains(&queue.id));
    let nearest = own.or_else(|| seen.queues.iter().find(|queue| problem.concerns(queue)));
    let queue = own.map(|queue| queue.row.queue.clone());

    let mut watches = seen.watches.iter().flatten();
    let watch = watches.find(|watch| finding.id.starts_with("watch-") && watch.findings.contains(&finding));
    if watch.is_some_and(|watch| watch.stale) && problem.health.is_problem() {
        problem.health = Health::Stuck;
    }

    (problem.page, problem.remedy) = match finding.id {
        "queue-off" => (queue.clone().map(Page::Queue), queue.map(Remedy::EnableQueue)),
        "conversation-blocked" => (queue.clone().map(Page::Queue), queue.map(Remedy::FreeQueue)),
        "jobs-failing" | "jobs-postponed" => {
            (Some(Page::Retries(queue.clone())), queue.map(Remedy::RunRetries))
        }
        "retries-overdue" | "jobs-overdue" | "jobs-slowed" | "jobs-limited" | "jobs-running-long"
        | "jobs-stored" => (Some(Page::Retries(queue)), None),
        "jobs-paused" => (Some(Page::Retries(queue.clone())), queue.map(Remedy::ResumeJobs)),
        "messages-stranded" => (Some(Page::Retries(None)), None),
        "schedule-failing" | "schedule-overdue" | "schedule-skipped" => (Some(Page::Schedules), None),
        "messages-unsent" => (Some(Page::Unsent), None),
        "dead-letters" => (Some(Page::DeadLetters(queue.or_else(|| problem.unseen_queue.clone()))), None),
        _ => match watch {
            Some(watch) => (Some(Page::Watch(watch.name.clone())), None),
            None => (nearest.map(|queue| Page::Queue(queue.row.queue.clone())), None),
        },
    };
    problem
}
