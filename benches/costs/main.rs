//! What one message costs the server from its send to its end, as counted by the emulator: `cargo bench --bench costs`.
//!
//! The counts do not depend on the machine. They leave out what the pump and the worker do in an equally long idle time.
//! `-- --sql FOLDER` installs the scripts of another version, and `-- --only TEXT` selects rows by their title.
#![allow(clippy::print_stdout, reason = "printing the numbers is what this program is for")]

mod counts;
#[path = "../support/in_process.rs"]
mod in_process;
mod jobs;
mod other_work;

use std::path::Path;

use in_process::{OWN_SCRIPTS, Outcome, Server};

/// The titles of the groups of rows. Each group gets a new server.
const GROUPS: [&str; 11] = [
    "plain",
    "by @queue",
    "key",
    "delay",
    "key, backlog",
    "delay, backlog",
    "ending each dialog",
    "request",
    "repeated schedule",
    "idle queue",
    "table",
];

#[tokio::main(flavor = "current_thread", start_paused = true)]
async fn main() -> Outcome {
    let option = |name: &str| std::env::args().skip_while(|word| word != name).nth(1);
    let scripts = option("--sql").unwrap_or_else(|| OWN_SCRIPTS.to_owned());
    let only = option("--only").unwrap_or_default();

    counts::print_header();
    for title in GROUPS.into_iter().filter(|title| title.contains(&only)) {
        let server = Server::start(Path::new(&scripts)).await?;
        count(&server, title).await?;
        server.emulator.shutdown().await;
    }
    Ok(())
}

async fn count(server: &Server, title: &str) -> Outcome {
    const KEY: &str = "@key = @n";
    const DELAY: &str = "@after_seconds = 3";
    let send = |option: &str| format!("{}, {option}", jobs::SEND);

    match title {
        "plain" => jobs::count_paces(server, title, jobs::SEND).await,
        "by @queue" => jobs::count_by_queue(server, title).await,
        "key" => jobs::count_paces(server, title, &send(KEY)).await,
        "delay" => jobs::count_paces(server, title, &send(DELAY)).await,
        "key, backlog" => jobs::count_backlogs(server, title, KEY).await,
        "delay, backlog" => jobs::count_backlogs(server, title, DELAY).await,
        "ending each dialog" => other_work::count_ends(server, title).await,
        "request" => other_work::count_requests(server, title).await,
        "repeated schedule" => jobs::count_schedule(server, title).await,
        "idle queue" => jobs::count_idle(server, title).await,
        "table" => other_work::count_table(server, title).await,
        _ => Err(format!("there is no row {title}").into()),
    }
}
