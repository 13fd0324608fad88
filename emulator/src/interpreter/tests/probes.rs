//! Runs programs with known correct results that are stored next to the repository, if they are present. Checks how
//! many match SQL Server, and that unsupported constructs are rejected (40510) instead of giving different results.

use std::path::{Path, PathBuf};

use super::runner::{Program, programs};
use super::support::shown;
use crate::value::{SqlType, Value};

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
        for probe in programs(&text) {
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
    let programs = programs(&text).filter(|program| program.title.starts_with(&wanted));
    for program in programs.filter(|program| !program.title.starts_with(INCOMPLETE)) {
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
    let programs = programs(DOCUMENTED).filter(|program| program.title.starts_with(&wanted));
    let mut reports = Vec::new();
    let mut count = 0;
    for program in programs {
        count += 1;
        assert!(program.batches.starts_with("-- page: "), "no page: {}", program.title);
        reports.extend(judge(program, true).await.err());
    }
    assert!(count >= 150 || !wanted.is_empty(), "{count} programs");
    assert!(reports.is_empty(), "{} of {count} otherwise:\n{}", reports.len(), reports.join("\n"));
}

/// Returns the probe's title if it passed, or a failure report. `notices` says whether the probe expects the output of
/// PRINT and RAISERROR.
async fn judge(probe: Program<'_>, notices: bool) -> Result<String, String> {
    let mut lines = probe.run(typed).await;
    lines.retain(|line| notices || !line.starts_with("MSG "));
    probe.difference(&lines).map_or(Ok(probe.title.to_owned()), Err)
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
