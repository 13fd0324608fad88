//! Runs the checks and questions one after another. Only a lost server or a missing permission ends a run early.

use std::path::Path;
use std::time::Duration;

use indicatif::ProgressBar;

use super::Step;
use super::checks::{self, Check};
use super::databases::{Databases, Setup};
use super::problem::{MISSING_PERMISSION, Outcome, Problem};
use super::pump_errors::PumpErrors;
use super::questions::{self, Question};
use super::refusal::Refusal;
use super::report::VerifyReport;
use super::sentinel::Sentinel;
use crate::cli::exit::CliError;
use crate::cli::terminal;

/// A check or a question that takes longer than this has failed.
const STEP_TIMEOUT: Duration = Duration::from_secs(300);

const FATAL_ERROR_NOTE: &str = "note: with a sysadmin login, one question raises an error of severity 20 on purpose, \
     which the server writes to its error log";

/// Where a run shows its progress.
pub(super) struct Progress<'a> {
    pub(super) bar: &'a ProgressBar,
    /// Whether standard output is reserved for the JSON report.
    pub(super) is_quiet: bool,
    pub(super) file: Option<&'a Path>,
}

impl Progress<'_> {
    fn show(&self, lines: impl IntoIterator<Item = String>) {
        for line in lines {
            self.bar.suspend(|| if self.is_quiet { terminal::remark(&line) } else { terminal::say(&line) });
        }
    }

    fn save(&self, report: &VerifyReport) {
        // A pipe cannot be rewritten, so it gets only the finished report.
        if let Some(path) = self.file.filter(|path| path.is_file() || !path.exists()) {
            // The run goes on. If the finished report cannot be written either, that is an error.
            let _ = std::fs::write(path, report.to_unfinished_file());
        }
    }

    fn advance(&self, report: &VerifyReport, lines: Vec<String>) {
        self.save(report);
        self.show(lines);
        self.bar.inc(1);
    }
}

pub(super) async fn examine(
    databases: &mut Databases,
    checks: &[Check],
    questions: &[Question],
    progress: &Progress<'_>,
) -> Result<VerifyReport, CliError> {
    let report = VerifyReport::new(databases.server().await?, &checks::all(), &questions::all());
    progress.save(&report);
    progress.show([report.heading()]);
    if !questions.is_empty() {
        progress.show([FATAL_ERROR_NOTE.to_owned()]);
    }

    let sentinel = &Sentinel::open(databases.home()).await?;
    let examination =
        Examination { databases, sentinel, progress, report, pump_errors: PumpErrors::default() };
    tokio::select! {
        outcome = examination.run(checks, questions) => outcome,
        lost = sentinel.watch() => Err(lost),
    }
}

struct Examination<'a> {
    databases: &'a mut Databases,
    sentinel: &'a Sentinel,
    progress: &'a Progress<'a>,
    report: VerifyReport,
    pump_errors: PumpErrors,
}

impl Examination<'_> {
    async fn run(mut self, checks: &[Check], questions: &[Question]) -> Result<VerifyReport, CliError> {
        for check in checks {
            let (outcome, errors) = self.run_step(check.setup, check.run).await?;
            let lines = self.report.add_check(check, outcome, errors);
            if self.report.has_failed(check) {
                self.databases.keep_if_asked();
                self.databases.stop_sharing();
            }
            self.progress.advance(&self.report, lines);
        }

        if !questions.is_empty() {
            self.progress
                .show([format!("asking {} questions; --save and --json give all answers", questions.len())]);
        }
        for question in questions {
            let (outcome, errors) = self.run_step(question.setup, question.ask).await?;
            let outcome = outcome.map_err(|it| it.skip_on(&MISSING_PERMISSION, "a permission is missing"));
            let mut lines = self.report.add_answer(question, outcome);
            lines.extend(self.report.add_errors_of_question(question, errors));
            self.progress.advance(&self.report, lines);
        }
        Ok(self.report)
    }

    /// Returns the step's outcome and the errors of ssbroker's own statements. The outer error ends the whole run.
    async fn run_step(
        &mut self,
        setup: &'static Setup,
        step: Step,
    ) -> Result<(Outcome<String>, Vec<Refusal>), CliError> {
        let run = async {
            Ok::<_, CliError>(match self.databases.scratch(setup).await? {
                Ok(scratch) => step(&scratch).await,
                Err(problem) => Err(problem),
            })
        };
        let too_slow =
            || Problem::failed(format!("an end within {} seconds", STEP_TIMEOUT.as_secs()), "it went on");
        let outcome =
            tokio::time::timeout(STEP_TIMEOUT, run).await.unwrap_or_else(|_| Ok(Err(too_slow())))?;

        let reading = self.read_pump_errors().await;
        self.sentinel.check().await?;
        let unreadable = |error| CliError::usage("cannot read the errors of the commands").because(error);
        let errors = self.databases.journal.take().map_err(unreadable)?;

        if matches!(outcome, Err(Problem::Failed(_))) {
            self.databases.stop_sharing();
        }
        let outcome = outcome.map_err(|problem| self.databases.wait_limit.judge(problem));
        Ok((outcome.and_then(|seen| reading.map(|()| seen)), errors))
    }

    async fn read_pump_errors(&mut self) -> Outcome {
        let Some(database) = self.databases.current_name() else { return Ok(()) };
        let reading = self.pump_errors.read(self.databases.home().options(), database).await;
        if let Some(failure) = &self.pump_errors.log_failure {
            self.progress.show(self.report.note_unread_log(failure));
        }
        Ok(reading.map_err(|error| error.during("reading the errors of the pump"))?)
    }
}
