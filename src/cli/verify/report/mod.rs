//! The result of a run: as lines for a person, as JSON, and as a file for a bug report. Pure.

mod errors;
mod file;

use serde_json::{Map, Value, json};

use super::checks::{Area, Check};
use super::not_tried::NOT_TRIED;
use super::problem::{Outcome, Problem};
use super::questions::Question;
use super::refusal::Refusal;

/// An answer that starts with this says nothing about the server.
const NOT_ASKED: &str = "not asked";
/// The text shown as the edition of the emulator, which reports itself as Developer Edition.
pub(super) const EMULATOR: &str = "the ssbroker emulator, not SQL Server";

#[derive(serde::Serialize)]
pub(super) struct Server {
    /// Its name and address. They are left out of the reports that users share.
    #[serde(skip)]
    pub(super) name: String,
    pub(super) version: String,
    pub(super) edition: String,
    pub(super) collation: String,
    pub(super) emulator: bool,
}

/// What a check or an answer says about its areas.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Evidence {
    Passed,
    Failed,
    Skipped,
    Absent,
    NotSelected,
}

impl Evidence {
    fn of(outcome: &Outcome<String>) -> Self {
        match outcome {
            Ok(_) => Self::Passed,
            Err(Problem::Skipped(_) | Problem::CutShort(_)) => Self::Skipped,
            Err(Problem::Absent(_)) => Self::Absent,
            Err(Problem::Failed(_)) => Self::Failed,
        }
    }

    fn word(self) -> &'static str {
        match self {
            Self::Passed => "passed",
            Self::Failed => "failed",
            Self::Skipped => "skipped",
            Self::Absent => "absent",
            Self::NotSelected => "not selected",
        }
    }
}

/// A check, or a question whose answer the product relies on.
struct Requirement {
    name: String,
    is_check: bool,
    areas: Vec<Area>,
    evidence: Evidence,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Verdict {
    Safe,
    NotFullyChecked,
    NotChecked,
    NotSafe,
}

impl Verdict {
    fn of(requirements: &[&Requirement]) -> Self {
        let has = |evidence| requirements.iter().any(|it| it.evidence == evidence);
        match () {
            () if has(Evidence::Failed) => Self::NotSafe,
            () if !has(Evidence::Passed) => Self::NotChecked,
            () if has(Evidence::Skipped) || has(Evidence::NotSelected) => Self::NotFullyChecked,
            () => Self::Safe,
        }
    }

    fn words(self) -> &'static str {
        match self {
            Self::Safe => "safe to use",
            Self::NotFullyChecked => "not fully checked",
            Self::NotChecked => "not checked",
            Self::NotSafe => "not safe to use",
        }
    }
}

struct Answer {
    key: &'static str,
    is_measurement: bool,
    outcome: Outcome<String>,
}

impl Answer {
    fn text(&self) -> String {
        match &self.outcome {
            Ok(answer) => answer.clone(),
            Err(Problem::Skipped(reason) | Problem::Absent(reason) | Problem::CutShort(reason)) => {
                format!("{NOT_ASKED}: {reason}")
            }
            Err(Problem::Failed(it)) => format!("{NOT_ASKED}: expected {}, but got {}", it.expected, it.seen),
        }
    }
}

pub(super) struct VerifyReport {
    server: Server,
    /// All requirements, including those that this run has not selected.
    requirements: Vec<Requirement>,
    checks: Vec<(String, Outcome<String>)>,
    answers: Vec<Answer>,
    /// The errors of ssbroker's own statements, each with the id of its check.
    errors: Vec<(String, Refusal)>,
    is_log_unread: bool,
}

impl VerifyReport {
    pub(super) fn new(server: Server, all_checks: &[Check], all_questions: &[Question]) -> Self {
        let requirement = |name: &str, is_check, areas: &[Area]| Requirement {
            name: name.to_owned(),
            is_check,
            areas: areas.to_vec(),
            evidence: Evidence::NotSelected,
        };
        let checks = all_checks.iter().map(|it| requirement(&it.id, true, &it.areas));
        let questions =
            all_questions.iter().filter_map(|it| Some(requirement(it.key, false, it.reliance?.areas)));
        Self {
            server,
            requirements: checks.chain(questions).collect(),
            checks: Vec::new(),
            answers: Vec::new(),
            errors: Vec::new(),
            is_log_unread: false,
        }
    }

    pub(super) fn heading(&self) -> String {
        let Server { name, version, edition, collation, .. } = &self.server;
        format!("verifying {name}: {edition}, version {version}, collation {collation}")
    }

    fn note(&mut self, name: &str, evidence: Evidence) {
        self.requirements.iter_mut().filter(|it| it.name == name).for_each(|it| it.evidence = evidence);
    }

    /// Returns the lines to show.
    fn add_outcome(&mut self, id: &str, outcome: Outcome<String>) -> Vec<String> {
        let evidence = Evidence::of(&outcome);
        let head = format!("{:<8}{id}", evidence.word());
        let lines = match &outcome {
            Ok(text) | Err(Problem::Skipped(text) | Problem::Absent(text) | Problem::CutShort(text)) => {
                vec![format!("{head}: {text}")]
            }
            Err(Problem::Failed(it)) => failure_lines(head, &it.expected, &it.seen, it.sql.as_deref()),
        };
        self.note(id, evidence);
        self.requirements.retain(|it| it.evidence != Evidence::Absent);
        self.checks.push((id.to_owned(), outcome));
        lines
    }

    /// Returns the lines to show. Most answers have none, because they mean nothing without their question's T-SQL.
    pub(super) fn add_answer(&mut self, question: &Question, outcome: Outcome<String>) -> Vec<String> {
        let answer = Answer { key: question.key, is_measurement: question.is_measurement, outcome };
        let name = format!("question \"{}\"", answer.key);

        let lines = match (question.reliance, &answer.outcome) {
            (None, Ok(text)) if answer.is_measurement => {
                vec![format!("{:<8}{}: {text}", "timed", answer.key)]
            }
            (None, _) => Vec::new(),
            (Some(reliance), Ok(text)) if reliance.accepts(text) => {
                self.note(answer.key, Evidence::Passed);
                Vec::new()
            }
            (Some(reliance), Ok(text)) => {
                self.note(answer.key, Evidence::Failed);
                failure_lines(format!("{:<8}{name}", "failed"), reliance.answer, text, None)
            }
            // Nothing on this server can depend on a feature that it lacks.
            (Some(reliance), Err(Problem::Skipped(_))) if reliance.is_about_optional_feature => {
                self.requirements.retain(|it| it.name != answer.key);
                Vec::new()
            }
            (Some(_), Err(_)) => {
                self.note(answer.key, Evidence::Skipped);
                vec![format!("{:<8}{name}: {}", "skipped", answer.text())]
            }
        };

        self.answers.push(answer);
        lines
    }

    pub(super) fn has_failed(&self, check: &Check) -> bool {
        self.requirements.iter().any(|it| it.name == check.id && it.evidence == Evidence::Failed)
    }

    fn verdict(&self) -> Verdict {
        Verdict::of(&self.requirements.iter().collect::<Vec<_>>())
    }

    fn requirements_of(&self, area: Area) -> Vec<&Requirement> {
        self.requirements.iter().filter(|it| it.areas.contains(&area)).collect()
    }

    /// Whether something has passed, and nothing has failed.
    pub(super) fn has_passed(&self) -> bool {
        matches!(self.verdict(), Verdict::Safe | Verdict::NotFullyChecked)
    }

    /// The verdict on each area, the totals, and the verdict on the whole.
    pub(super) fn summary(&self) -> Vec<String> {
        let mut lines = vec![String::new()];
        lines.extend(Area::ALL.map(|area| area_line(area, &self.requirements_of(area))));
        lines.extend([String::new(), "Never tried, so no verdict covers:".to_owned()]);
        lines.extend(NOT_TRIED.map(|subject| format!("  {subject}")));
        lines.push(String::new());
        for (label, is_check) in [("Checks", true), ("Answers that ssbroker relies on", false)] {
            let totals = [Evidence::Passed, Evidence::Failed, Evidence::Skipped, Evidence::NotSelected].map(
                |evidence| {
                    let found = self
                        .requirements
                        .iter()
                        .filter(|it| it.is_check == is_check && it.evidence == evidence);
                    format!("{} {}", found.count(), evidence.word())
                },
            );
            lines.push(format!("{label}: {}", totals.join(", ")));
        }
        let Server { name, version, edition, emulator, .. } = &self.server;
        let server = if *emulator { EMULATOR.to_owned() } else { format!("{edition}, version {version}") };
        lines.push(format!("Verdict for {name} ({server}): {}", self.verdict().words()));
        lines
    }

    pub(super) fn to_json(&self) -> Value {
        let check = |(id, outcome): &(String, Outcome<String>)| {
            let result = Evidence::of(outcome).word();
            let errors = self.errors_of(id);
            match outcome {
                Ok(seen) | Err(Problem::Skipped(seen) | Problem::Absent(seen) | Problem::CutShort(seen)) => {
                    json!({ "id": id, "result": result, "seen": seen, "errors": errors })
                }
                Err(Problem::Failed(it)) => {
                    json!({
                        "id": id, "result": result, "seen": it.seen, "expected": it.expected, "sql": it.sql,
                        "errors": errors,
                    })
                }
            }
        };
        let checks: Vec<Value> = self.checks.iter().map(check).collect();
        let answers: Map<String, Value> =
            self.answers.iter().map(|it| (it.key.to_owned(), it.text().into())).collect();
        let areas = Area::ALL
            .map(|area| json!({ "area": area.title(), "verdict": Verdict::of(&self.requirements_of(area)).words() }));
        json!({
            "server": self.server, "checks": checks, "answers": answers, "contradictions": self.contradictions(),
            "areas": areas, "not_tried": NOT_TRIED, "verdict": self.verdict().words(),
        })
    }

    /// The questions whose answers differ from what the product relies on.
    fn contradictions(&self) -> Vec<&str> {
        let found = self.requirements.iter().filter(|it| !it.is_check && it.evidence == Evidence::Failed);
        found.map(|it| it.name.as_str()).collect()
    }
}

fn failure_lines(head: String, expected: &str, seen: &str, source: Option<&str>) -> Vec<String> {
    let parts = [("expected", Some(expected)), ("got", Some(seen)), ("from", source)];
    let labelled = parts.into_iter().filter_map(|(label, text)| Some(format!("{label}: {}", text?)));
    std::iter::once(head).chain(labelled.flat_map(|text| indented(&text))).collect()
}

fn indented(text: &str) -> Vec<String> {
    text.lines().map(|line| format!("{:8}{line}", "")).collect()
}

fn area_line(area: Area, requirements: &[&Requirement]) -> String {
    let with = |evidence| requirements.iter().filter(move |it| it.evidence == evidence);
    let names = |evidence| {
        let name = |it: &&Requirement| if it.is_check { it.name.clone() } else { format!("\"{}\"", it.name) };
        with(evidence).map(name).collect::<Vec<_>>().join(", ")
    };
    let verdict = Verdict::of(requirements);
    let mut parts = vec![verdict.words().to_owned()];
    match verdict {
        Verdict::NotSafe => parts.push(format!("failed: {}", names(Evidence::Failed))),
        Verdict::NotFullyChecked => {
            parts.push(format!("{} of {} passed", with(Evidence::Passed).count(), requirements.len()));
            parts.extend(
                with(Evidence::Skipped).next().map(|_| format!("skipped: {}", names(Evidence::Skipped))),
            );
        }
        Verdict::Safe | Verdict::NotChecked => {}
    }
    format!("{}: {}", area.title(), parts.join("; "))
}
