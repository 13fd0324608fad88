//! The README's steps in an empty database: `init --jobs`, its script, a feed, and three ways to send.

use std::path::Path;

use super::super::connection::{POLL, WAIT_TIMEOUT};
use super::super::problem::{Outcome, Problem, same};
use super::super::scratch::Scratch;
use super::activator::{beside_activator, configured};
use crate::cli::Environment;
use crate::cli::server::CONNECTION;
use crate::cli::state_folder::StateFolder;

const JOBS: [&str; 3] = ["ann@example.com", "bob@example.com", "cho@example.com"];

pub(super) async fn reach_a_feed(scratch: &Scratch) -> Outcome<String> {
    let folder = StateFolder::create("verify")?;
    let folder = folder.path();
    let record = folder.join("handled");
    install(scratch, folder, &record).await?;

    let text = std::fs::read(folder.join("activator.toml"))
        .map_err(|error| Problem::failed("the configuration of `init`", error))?;
    let environment = Environment::new([(CONNECTION.into(), scratch.connection_string.as_str().into())]);
    beside_activator(configured(folder, &text, &environment)?, send_and_wait(scratch, &record)).await?;

    same("the jobs that the handler got", &handled(&record), &JOBS)?;
    scratch.expect("SELECT COUNT(*) FROM ssbroker.dead_letters;", "0").await?;
    Ok("the files of `init --jobs` work, and a feed gets each committed job once".to_owned())
}

async fn install(scratch: &Scratch, folder: &Path, record: &Path) -> Outcome {
    let text = |path: &Path| path.display().to_string();
    let (dir, program) = (text(folder), text(&scratch.program));
    // In a handler's arguments, a percent sign begins a macro.
    let record = text(record).replace('%', "%%");

    let init = ["init", "mail", "--jobs", "--dir", dir.as_str(), "--"];
    let handler = [program.as_str(), "verify", "--feed-handler", record.as_str()];
    scratch.command_with(&[&init[..], &handler[..]].concat()).await?;
    scratch.command_with(&["setup", "run", text(&folder.join("setup.sql")).as_str()]).await.map(drop)
}

async fn send_and_wait(scratch: &Scratch, record: &Path) -> Outcome {
    let [by_name, by_services, by_procedure] = JOBS;
    scratch.command_with(&["jobs", "add", "mail", by_name]).await?;
    scratch.command_with(&["send", "//mail/client", "//mail/service", by_services]).await?;
    for (text, end) in [("nobody@example.com", "ROLLBACK"), (by_procedure, "COMMIT")] {
        let send = "EXEC ssbroker.send @queue = N'mail'";
        scratch.run(&format!("BEGIN TRANSACTION; {send}, @text = N'{text}'; {end};")).await?;
    }

    // The caller reports the jobs that are missing after this time.
    let deadline = tokio::time::Instant::now() + WAIT_TIMEOUT;
    while handled(record).len() < JOBS.len() && tokio::time::Instant::now() < deadline {
        tokio::time::sleep(POLL).await;
    }
    scratch.wait_for("SELECT COUNT(*) FROM ssbroker.work_items WITH (NOLOCK);", "0").await
}

/// The sorted texts that the handler has recorded. The file does not exist until a handler has started.
fn handled(record: &Path) -> Vec<String> {
    let content = std::fs::read_to_string(record).unwrap_or_default();
    let mut texts: Vec<String> = content.lines().map(str::to_owned).collect();
    texts.sort();
    texts
}
