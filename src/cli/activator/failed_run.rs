//! The output of the newest failed run, for `activator status --history`.
//!
//! No single line explains a crash: Python prints the cause last, .NET and Java first, and Node.js in the middle.

use crate::activator::launch::Outcome;
use crate::activator::{Run, kept_output, last_lines_of};
use std::path::Path;

/// How a process ends that does not handle the request to exit.
const TERMINATED: Outcome = Outcome::Signal(15);

/// Describes the newest failure of these runs, which are sorted newest first. If that may have been only a stop, the
/// newest other failure follows.
pub(super) fn newest_failure(runs: &[Run], state_dir: &Path) -> Option<String> {
    let mut failures = runs.iter().filter(|run| run.is_failure());
    let newest = failures.next()?;
    let mut text = format!("newest failure: {}", describe(newest, state_dir));

    let may_be_a_stop = |run: &Run| run.outcome == TERMINATED && !run.timed_out;
    if may_be_a_stop(newest)
        && let Some(earlier) = failures.find(|run| !may_be_a_stop(run))
    {
        text += &format!("\n\nearlier failure: {}", describe(earlier, state_dir));
    }
    Some(text)
}

fn describe(run: &Run, state_dir: &Path) -> String {
    let [out, err] = kept_output(state_dir, run.launch_id);
    let stdout = out.as_deref().and_then(|file| last_lines_of(file).ok()).unwrap_or_default();

    let mut lines = vec![format!("{} at {}, launch {}", run.in_brief(), run.ended, run.launch_id)];
    for (stream, file, end) in [("standard output", out, &stdout), ("standard error", err, &run.stderr_tail)]
    {
        lines.push(match file {
            Some(file) => format!("{stream}, from the end of {}", file.display()),
            None if end.is_empty() => format!("{stream}: nothing is stored"),
            None => format!("{stream}, from the end of a file that is no longer kept"),
        });
        // The prefix keeps the program's lines apart from ours.
        lines.extend(end.lines().map(|line| format!("  | {line}")));
    }
    lines.join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::activator::launch::LaunchId;

    #[test]
    fn neither_a_success_nor_a_stop_hides_the_newest_crash() {
        let run = |(outcome, output): (Outcome, &str)| Run {
            app: "orders".to_owned(),
            launch_id: LaunchId::from_u128(1),
            pid: None,
            ended: "noon".to_owned(),
            seconds: None,
            outcome,
            worker: None,
            timed_out: false,
            stderr_tail: output.to_owned(),
        };
        let runs = [
            (Outcome::Code(0), "fine"),
            (TERMINATED, "stopped"),
            (Outcome::Code(1), "new"),
            (Outcome::Code(1), "old"),
        ]
        .map(run);
        let state = tempfile::tempdir().unwrap();

        let text = newest_failure(&runs, state.path()).unwrap();
        assert_eq!(
            Vec::from_iter(text.lines().filter_map(|line| line.strip_prefix("  | "))),
            ["stopped", "new"]
        );
        assert_eq!(newest_failure(&runs[..1], state.path()), None);
    }
}
