//! T-SQL programs with the lines that SQL Server would return, each on an instance of its own.

mod client;
mod inline_expressions;

use client::{Client, shown};
use ssbroker_emulator::output::Event;

/// Programs of `differences.txt` that the emulator rejects with 40510.
const REJECTED: [&str; 1] = ["mg05 "];

/// Rows, errors, and what PRINT says.
async fn lines(batches: &str) -> Vec<String> {
    let mut client = Client::start();
    client.run("CREATE DATABASE probe; USE probe").await;
    let mut lines = Vec::new();
    for batch in batches.split("\nGO") {
        lines.extend(client.run(batch).await.into_iter().filter_map(|event| match event {
            Event::Row(row) => Some(row.iter().map(shown).collect::<Vec<_>>().join("|")),
            Event::Error(error) => Some(format!("ERR {}", error.number)),
            Event::Info(notice) if notice.number == 0 => Some(format!("MSG {}", notice.message)),
            _ => None,
        }));
    }
    lines
}

async fn check(file: &str) {
    let (mut count, mut reports) = (0, Vec::new());
    for program in file.split("\n### ").skip(1) {
        let (title, rest) = program.split_once('\n').expect("a title");
        let (batches, expected) = rest.split_once("\n---\n").expect("expected lines");
        let (got, expected) = (lines(batches).await, expected.lines().collect::<Vec<_>>());
        let is_right = match REJECTED.iter().any(|id| title.starts_with(id)) {
            true => got == ["ERR 40510"],
            false => got == expected,
        };
        if !is_right {
            reports.push(format!("{title}\n    wanted {expected:?}\n    got    {got:?}"));
        }
        count += 1;
    }
    assert!(count > 25, "only {count} programs");
    assert!(reports.is_empty(), "{}", reports.join("\n"));
}

#[tokio::test]
async fn programs_that_were_once_answered_wrongly_pass() {
    check(include_str!("differences.txt")).await;
}

#[tokio::test]
async fn further_programs_of_the_same_kinds_pass() {
    check(include_str!("by_kind.txt")).await;
}
