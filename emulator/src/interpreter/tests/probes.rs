//! Runs programs with known correct results that are stored next to the repository, if they are present. Checks how
//! many match SQL Server, and that unsupported constructs are rejected (40510) instead of giving different results.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::support::{Client, Server, line, shown};
use crate::output::Event;
use crate::value::{Column, SqlType, Value};

/// The minimum number of probes that must pass. The others need features that are not implemented yet.
const LEAST_PASSED: usize = 97;
/// The minimum number of measured programs that must match their measured results. The others may be rejected.
const LEAST_MEASURED: usize = 245;

#[tokio::test]
async fn probes_answer_as_a_server_would() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../shared/data/tsql");
    let mut passed = Vec::new();
    let mut failed = Vec::new();
    for file in ["probes.txt", "programs.txt"] {
        let Some(text) = probe_text(folder.join(file)) else {
            std::io::Write::write_all(
                &mut std::io::stderr(),
                format!("skipped: ../shared/data/tsql/{file} is missing\n").as_bytes(),
            )
            .unwrap();
            return;
        };
        for probe in text.split("\n### ").skip(1) {
            match judge(probe, false).await {
                Ok(title) => passed.push(title),
                Err(report) => failed.push(report),
            }
        }
    }
    let report = failed.join("\n");
    assert!(
        passed.len() >= LEAST_PASSED,
        "{} of {} probes passed\n{report}",
        passed.len(),
        passed.len() + failed.len()
    );
    if std::env::var_os("SSBROKER_SHOW_PROBES").is_some() {
        eprintln!("{} passed, {} failed\n{report}", passed.len(), failed.len());
    }
}

fn probe_text(path: PathBuf) -> Option<String> {
    std::fs::read_to_string(path).ok().map(|text| format!("\n{text}"))
}

/// A program whose expected lines omit an informational message that the captured server responses include.
const INCOMPLETE: &str = "me-rai-18 ";

#[tokio::test]
async fn measured_programs_answer_as_measured_or_are_refused() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../shared/data/tsql");
    let Some(text) = probe_text(folder.join("measured.txt")) else {
        std::io::Write::write_all(
            &mut std::io::stderr(),
            b"skipped: ../shared/data/tsql/measured.txt is missing\n",
        )
        .unwrap();
        return;
    };
    let wanted = std::env::var("SSBROKER_PROBE").unwrap_or_default();
    let (mut passed, mut refused, mut otherwise) = (0, 0, Vec::new());
    let programs = text.split("\n### ").skip(1).filter(|program| program.starts_with(&wanted));
    for program in programs.filter(|program| !program.starts_with(INCOMPLETE)) {
        match judge(program, true).await {
            Ok(_) => passed += 1,
            Err(report) if report.contains("ERR 40510") => {
                refused += 1;
                if std::env::var_os("SSBROKER_SHOW_PROBES").is_some() {
                    eprintln!("refused: {report}");
                }
            }
            Err(report) => otherwise.push(report),
        }
    }
    let report = otherwise.join("\n");
    eprintln!("{passed} as measured, {refused} refused, {} otherwise\n{report}", otherwise.len());
    assert!(otherwise.is_empty(), "neither as measured nor refused:\n{report}");
    assert!(passed >= LEAST_MEASURED || !wanted.is_empty(), "{passed} as measured");
}

/// Programs that are each based on a page of the documentation.
const DOCUMENTED: &str = include_str!("documented.txt");

#[tokio::test]
async fn documented_programs_answer_as_the_documentation_says() {
    let wanted = std::env::var("SSBROKER_PROBE").unwrap_or_default();
    let programs = DOCUMENTED.split("\n### ").skip(1).filter(|program| program.starts_with(&wanted));
    let mut reports = Vec::new();
    let mut count = 0;
    for program in programs {
        count += 1;
        let page = program.lines().nth(1).unwrap_or_default();
        assert!(page.starts_with("-- page: "), "no page: {program}");
        reports.extend(judge(program, true).await.err());
    }
    assert!(count >= 150 || !wanted.is_empty(), "{count} programs");
    assert!(reports.is_empty(), "{} of {count} otherwise:\n{}", reports.len(), reports.join("\n"));
}

/// Returns the probe's title if it passed, or a failure report. `notices` says whether the probe expects the output of
/// PRINT and RAISERROR.
async fn judge(probe: &str, notices: bool) -> Result<String, String> {
    let (title, rest) = probe.split_once('\n').unwrap_or((probe, ""));
    let (batches, expected) = rest.split_once("\n---").unwrap_or((rest, ""));
    let expected: Vec<&str> = expected.trim_matches('\n').lines().filter(|line| !line.is_empty()).collect();
    let server = Server::start();
    let mut client = server.client();
    client.run("CREATE DATABASE probe; USE probe").await;
    let mut answers = Vec::new();
    for batch in batches.split("\nGO") {
        let answer = answer(&server, &mut client, batch).await;
        answers.extend(answer.into_iter().filter(|line| notices || !line.starts_with("MSG ")));
    }
    match answers == expected {
        true => Ok(title.to_owned()),
        false => Err(format!("{title}\n    wanted {expected:?}\n    got    {answers:?}")),
    }
}

async fn answer(server: &Server, client: &mut Client, batch: &str) -> Vec<String> {
    let moving = async {
        loop {
            server.clock.wait_for_sleepers(1).await;
            server.clock.advance(std::time::Duration::from_millis(10));
            tokio::task::yield_now().await;
        }
    };
    let events = tokio::select! {
        events = client.events(batch) => events,
        () = moving => Vec::new(),
    };
    let mut columns: Arc<[Column]> = Vec::new().into();
    let mut lines = Vec::new();
    for event in events {
        match &event {
            Event::Columns(new) => columns = Arc::clone(new),
            Event::Row(row) => {
                let values = row.iter().zip(columns.iter()).map(|(value, column)| typed(value, column.ty));
                lines.push(values.collect::<Vec<_>>().join("|"));
            }
            event => lines.extend(line(event).and_then(as_measured)),
        }
    }
    lines
}

fn typed(value: &Value, ty: SqlType) -> String {
    if let Value::Money(amount) = value {
        let (whole, rest) = (amount.unsigned_abs() / 10_000, amount.unsigned_abs() % 10_000);
        return format!("{}{whole}.{rest:04}", if *amount < 0 { "-" } else { "" });
    }
    let text = shown(value);
    let whole = text.strip_suffix(".000").filter(|_| ty == SqlType::SmallDateTime);
    whole.map_or_else(|| text.clone(), str::to_owned)
}
/// Formats a line as in `measured.txt`, which keeps informational messages only from PRINT and RAISERROR.
fn as_measured(line: String) -> Option<String> {
    let said = ["INFO 0 ", "INFO 50000 "].iter().find_map(|start| line.strip_prefix(start));
    if let Some(said) = said {
        return Some(format!("MSG {said}"));
    }
    let untold = ["INFO", "BEGUN", "COMMITTED", "ROLLED BACK", "DATABASE", "STATUS"];
    (!untold.iter().any(|word| line.starts_with(word))).then_some(line)
}
