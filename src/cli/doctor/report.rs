//! Formats a diagnosis as text. Colours are used only on a terminal, and all other control characters are escaped.

use std::fmt::Write;

use console::style;

use crate::cli::table::{paragraph, table};
use crate::client::inspect::Snapshot;
use crate::diagnosis::{Check, Diagnosis, Finding, InActivator, Severity, lacks_services};
use crate::printable;

/// The findings, worst first, then the parts that the login could not read, the line about the `target`, and a summary.
pub(super) fn diagnosis(snapshot: &Snapshot, diagnosis: &Diagnosis, target: Option<String>) -> String {
    let mut text = String::new();
    for finding in &diagnosis.findings {
        writeln!(text, "{}", describe(finding)).expect("writing to a string does not fail");
    }
    if !diagnosis.not_visible.is_empty() {
        text.push_str("not checked, because this login cannot read it:\n");
        for hidden in &diagnosis.not_visible {
            text.push_str(&paragraph(&format!("{}: {}", hidden.what, hidden.right), "    "));
        }
        text.push('\n');
    }
    text.extend(target.map(|line| line + "\n"));
    text.extend(note_on_empty_database(snapshot).map(|note| note + "\n"));
    write!(text, "database {}: {}", printable::line(snapshot.database()), summary(diagnosis))
        .expect("writing to a string does not fail");
    text
}

/// Nothing is wrong in a database without services, but the user has probably meant another one.
pub(super) fn note_on_empty_database(snapshot: &Snapshot) -> Option<String> {
    lacks_services(snapshot).then(|| {
        format!(
            "database {} has no service of a user; to check another database, use -d or Database= in the connection string",
            printable::line(snapshot.database())
        )
    })
}

/// The table of checks, and then what the activator does about each.
pub(super) fn checks(checks: &[Check]) -> String {
    let mut rows = vec![["check", "severity", "finds"].map(str::to_owned)];
    rows.extend(
        checks.iter().map(|check| [check.id, check.severity.word(), check.summary].map(str::to_owned)),
    );
    let mut others =
        vec![["check", "id in `activator status` and `activator check --live`"].map(str::to_owned)];
    for check in checks {
        let mut add = |text: &str| others.push([check.id, text].map(str::to_owned));
        match check.in_activator {
            InActivator::Raised => add(check.id),
            InActivator::RaisedAs(id) | InActivator::OfService(id) => add(id),
            InActivator::OfBoth(of_application, of_service) => {
                add(of_application);
                if of_service != of_application {
                    add(of_service);
                }
            }
            InActivator::CoveredBy(id) => add(&format!("(a running activator reports {id})")),
            InActivator::Never(reason) => add(&format!("(none: {reason})")),
        }
    }
    format!("{}\n{}", table(&rows), table(&others))
}

/// Formats a finding: its subject and problem, the evidence, and the fix on separate lines for copying.
pub(in crate::cli) fn describe(finding: &Finding) -> String {
    let word = finding.severity.word();
    let head = format!("{word}: {}: {} [{}]", finding.subject, finding.seen, finding.id);
    let head = paragraph(&head, "    ");
    let evidence = paragraph(&format!("({})", finding.evidence), "    ");
    let coloured = match finding.severity {
        Severity::Error => style(word).red().bold(),
        Severity::Warning => style(word).yellow(),
        Severity::Info => style(word).cyan(),
    };
    // The first line is not indented. Colour is added after wrapping, because its escape codes have no width.
    let head = head.trim_start().strip_prefix(word).unwrap_or(&head);
    format!("{coloured}{head}{evidence}    {}\n", style(printable::lines(&finding.cure)).bold())
}

fn summary(diagnosis: &Diagnosis) -> String {
    let count = |wanted: Severity| diagnosis.findings.iter().filter(|it| it.severity == wanted).count();
    let counts = [Severity::Error, Severity::Warning, Severity::Info].map(|severity| match count(severity) {
        1 => format!("1 {}", severity.word()),
        many if severity == Severity::Info => format!("{many} infos"),
        many => format!("{many} {}s", severity.word()),
    });
    match diagnosis.findings.is_empty() {
        true if !diagnosis.not_visible.is_empty() => {
            format!("{} checks, nothing found in what this login can read", diagnosis.checks)
        }
        true => format!("{} checks, nothing found", diagnosis.checks),
        false => format!("{} checks, {}", diagnosis.checks, counts.join(", ")),
    }
}
