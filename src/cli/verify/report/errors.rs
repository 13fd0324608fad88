//! Adds the errors of ssbroker's own statements to a report, and decides what they fail.

use super::super::ANSWERS;
use super::super::checks::{Area, Check};
use super::super::problem::{Outcome, Problem};
use super::super::questions::Question;
use super::super::refusal::Refusal;
use super::{Evidence, Requirement, VerifyReport, indented};

/// The id under which a report lists the rejected batches of checks that are not about installing.
const INSTALLATION: &str = "installation";

impl VerifyReport {
    /// Returns the lines to show.
    pub(in crate::cli::verify) fn add_check(
        &mut self,
        check: &Check,
        outcome: Outcome<String>,
        mut errors: Vec<Refusal>,
    ) -> Vec<String> {
        // A check that is cut short stays skipped, so it cannot fail the verdict on installing.
        let is_about_installing =
            check.areas.contains(&Area::Installation) && !matches!(outcome, Err(Problem::CutShort(_)));
        let mut lines = if is_about_installing { Vec::new() } else { self.take_refused_batches(&mut errors) };

        let fatal = errors.iter().find(|error| error.fails_check(is_about_installing));
        let outcome = match (outcome, fatal) {
            (Ok(_) | Err(Problem::Skipped(_) | Problem::Absent(_)), Some(error)) => Err(refused(error)),
            (Ok(_), None) if errors.iter().any(Refusal::may_be_compile_error) => {
                Err(Problem::Skipped("the pump has logged a message that may be a compile error".to_owned()))
            }
            (outcome, _) => outcome,
        };
        lines.extend(self.add_outcome(&check.id, outcome));
        lines.extend(self.list(&check.id, errors));
        lines
    }

    /// Returns the lines to show. The answer itself stays valid.
    pub(in crate::cli::verify) fn add_errors_of_question(
        &mut self,
        question: &Question,
        mut errors: Vec<Refusal>,
    ) -> Vec<String> {
        let mut lines = self.take_refused_batches(&mut errors);
        if let Some(error) = errors.iter().find(|error| error.fails_check(false)) {
            // A question does not say which part of the product it uses.
            lines.extend(self.fail(ANSWERS, &[], error));
        }
        if !errors.is_empty() {
            lines.push(format!("{:<8}question \"{}\"", "asked", question.key));
        }
        lines.extend(self.list(ANSWERS, errors));
        lines
    }

    /// Returns a line to show, the first time.
    pub(in crate::cli::verify) fn note_unread_log(&mut self, reason: &str) -> Option<String> {
        let is_first = !std::mem::replace(&mut self.is_log_unread, true);
        is_first.then(|| {
            format!("note: this login cannot read the error log, so the report may lack errors of the pump: {reason}")
        })
    }

    pub(super) fn errors_of(&self, id: &str) -> Vec<&Refusal> {
        self.errors.iter().filter(|(owner, _)| owner == id).map(|(_, error)| error).collect()
    }

    /// Every database gets the same scripts, so this lists each batch only once.
    fn take_refused_batches(&mut self, errors: &mut Vec<Refusal>) -> Vec<String> {
        let mut batches: Vec<Refusal> = errors.extract_if(.., |error| error.batch.is_some()).collect();
        batches.retain(|batch| !self.errors_of(INSTALLATION).iter().any(|known| known.repeats(batch)));
        let Some(first) = batches.first() else { return Vec::new() };

        let mut lines = self.fail(INSTALLATION, &[Area::Installation], first);
        lines.extend(self.list(INSTALLATION, batches));
        lines
    }

    /// Adds a check that exists only if it fails.
    fn fail(&mut self, id: &str, areas: &[Area], error: &Refusal) -> Vec<String> {
        self.checks.retain(|(known, _)| known != id);
        self.requirements.retain(|it| it.name != id);

        let name = id.to_owned();
        let areas = areas.to_vec();
        self.requirements.push(Requirement { name, is_check: true, areas, evidence: Evidence::Failed });
        self.add_outcome(id, Err(refused(error)))
    }

    fn list(&mut self, id: &str, errors: Vec<Refusal>) -> Vec<String> {
        let lines = errors.iter().flat_map(|error| indented(&error.describe())).collect();
        self.errors.extend(errors.into_iter().map(|error| (id.to_owned(), error)));
        lines
    }
}

fn refused(error: &Refusal) -> Problem {
    Problem::failed("the server accepts every statement of ssbroker", error.origin())
}
