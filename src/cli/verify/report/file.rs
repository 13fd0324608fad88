//! The file of `--save`: a line with a key and a value for each answer, and comments for the rest.
//!
//! It has no message, statement or command line, because those could name a host or a login.

use super::super::not_tried::NOT_TRIED;
use super::super::problem::Problem;
use super::{Evidence, NOT_ASKED, Server, VerifyReport};

impl VerifyReport {
    pub(in crate::cli::verify) fn to_file(&self) -> String {
        self.file_with(format!("# verdict\t{}", self.verdict().words()))
    }

    pub(in crate::cli::verify) fn to_unfinished_file(&self) -> String {
        self.file_with("# run\tunfinished".to_owned())
    }

    fn file_with(&self, conclusion: String) -> String {
        let Server { version, edition, collation, .. } = &self.server;
        let mut lines = vec![
            format!("# ssbroker verify\t{}", env!("CARGO_PKG_VERSION")),
            format!("# version\t{version}"),
            format!("# edition\t{edition}"),
            format!("# collation\t{collation}"),
            conclusion,
        ];
        lines.extend(self.is_log_unread.then(|| "# error log\tnot read".to_owned()));

        lines.extend(self.checks.iter().map(|(id, outcome)| {
            let number = outcome.as_ref().err().and_then(Problem::number);
            let error = number.map(|number| format!(" with error {number}")).unwrap_or_default();
            format!("# {id}\t{}{error}", Evidence::of(outcome).word())
        }));
        lines.extend(self.error_lines());

        lines.extend(NOT_TRIED.map(|subject| format!("# not tried\t{subject}")));
        lines.extend(self.contradictions().iter().map(|key| format!("# contradiction\t{key}")));
        lines.extend(self.answers.iter().map(|answer| {
            let comment = if answer.is_measurement { "# " } else { "" };
            format!("{comment}{}\t{}", answer.key, answer.outcome.as_deref().unwrap_or(NOT_ASKED))
        }));
        lines.join("\n") + "\n"
    }

    fn error_lines(&self) -> Vec<String> {
        let checks = self.checks.iter().map(|(id, outcome)| (id.as_str(), outcome));
        let outcomes = checks.chain(self.answers.iter().map(|answer| (answer.key, &answer.outcome)));
        let returned = outcomes.filter_map(|(id, outcome)| Some((id, outcome.as_ref().err()?.error()?)));
        let recorded = self.errors.iter().map(|(id, error)| (id.as_str(), error));

        let mut lines = Vec::new();
        for (id, error) in recorded.chain(returned) {
            let line = match error.number {
                Some(_) => format!("# error in {id}\t{}", error.origin()),
                // The source of such an error is a table or the log, never a statement.
                None => format!("# error in {id}\ta message in {}", error.source),
            };
            if !lines.contains(&line) {
                lines.push(line);
            }
        }
        lines
    }
}
