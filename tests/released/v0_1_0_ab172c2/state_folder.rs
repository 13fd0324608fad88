//! The state folder that the first version's activator left when it was killed: `written/state`, made with the
//! configuration beside it.

use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command};

use ssbroker::activator::Record;
use ssbroker::activator::control::{self, Answer, Request};
use ssbroker::activator::journal::{Journal, Process};
use ssbroker::activator::launch::{Outcome, Target};
use ssbroker::client::Broker;
use tempfile::TempDir;

use crate::activator::daemon::{Daemon, parse};
use crate::activator::site::{order, until};
use crate::released::common::state_folder::copy;
use crate::support::{Backend, Embedded, InDatabase, run_script};

const CONFIG: &str = include_str!("written/activator.toml");
const OBJECTS: &str = include_str!("written/objects.sql");
const SCRIPT_TABLE: &str = include_str!("written/sql/13-runs.sql");

/// A copy of the written folder, as a daemon may have it.
fn state() -> TempDir {
    let folder = TempDir::new().unwrap();
    copy(
        &Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released/v0_1_0_ab172c2/written/state"),
        folder.path(),
    );
    folder
}

fn target(queue: &str) -> Target {
    Target { server: "SSBROKER".into(), database: "Sales".into(), schema: "dbo".into(), queue: queue.into() }
}

#[test]
fn the_written_journal_is_read_to_its_last_line() {
    let state = state();
    let (_journal, replay) = Journal::open(state.path()).unwrap();
    assert!(replay.damaged.is_empty(), "{replay:?}");
    let mut running: Vec<_> = replay.running.iter().map(|launch| launch.notice.app.as_str()).collect();
    running.sort_unstable();
    assert_eq!(running, ["mails", "returns"]);
    assert!(replay.running.iter().any(|launch| launch.notice.target == target("Returns")));
    let mut kept: Vec<_> = replay.kept.iter().map(|notice| notice.app.as_str()).collect();
    kept.sort_unstable();
    assert_eq!(kept, ["invoices", "orders"]);
}

/// Stands in for the handler that outlived its daemon: the journal names this process in place of the one of then.
fn outliving_handler(state: &Path) -> Child {
    let sleeper = Command::new("sleep").arg("300").process_group(0).spawn().unwrap();
    let stat = std::fs::read_to_string(format!("/proc/{}/stat", sleeper.id())).unwrap();
    let start_time =
        stat.rsplit(')').next().unwrap().split_ascii_whitespace().nth(19).unwrap().parse().unwrap();
    let boot_id = std::fs::read_to_string("/proc/sys/kernel/random/boot_id").unwrap().trim_end().to_owned();
    let now = serde_json::to_value(Process { pid: sleeper.id(), start_time, boot_id }).unwrap();
    let path = state.join("journal.jsonl");
    let text = std::fs::read_to_string(&path).unwrap();
    let lines = text.lines().map(|line| {
        let mut entry: serde_json::Value = serde_json::from_str(line).unwrap();
        if entry["entry"] == "started" && entry["launch"] == RETURNS {
            entry.as_object_mut().unwrap().extend(now.as_object().unwrap().clone());
        }
        entry.to_string() + "\n"
    });
    std::fs::write(&path, lines.collect::<String>()).unwrap();
    sleeper
}

/// The launch of `returns`, which ran when the daemon was killed.
const RETURNS: &str = "ddcb452a-8b63-431d-a740-657c8a225a1c";

#[cfg(target_os = "linux")]
#[tokio::test(flavor = "multi_thread")]
async fn todays_activator_goes_on_where_the_written_folder_ends() {
    let server = InDatabase::create(Embedded::start().await, "Sales").await;
    let owner = Broker::connect(&server.connection_string()).await.unwrap();
    run_script(&owner, OBJECTS).await;
    run_script(&owner, SCRIPT_TABLE).await;
    let state = state();
    let mut handler = outliving_handler(state.path());
    let daemon = Daemon::start(parse(&configuration(state.path(), &server.connection_string())));

    // The process that is in the journal and still runs is taken up, under the launch it had.
    let (launch, pid) = daemon
        .until(|records| {
            records.iter().find_map(|record| match record {
                Record::Adopted { launch, pid, .. } => Some((launch.to_string(), *pid)),
                _ => None,
            })
        })
        .await;
    assert_eq!((launch.as_str(), pid), (RETURNS, handler.id()));
    // The notification that the killed daemon had kept starts a handler.
    let outcomes = daemon.outcomes(1).await;
    assert!(outcomes.contains(&Outcome::Code(3)), "{outcomes:?}");
    // What was paused is paused, with its notification remembered; and can be resumed.
    assert!(until(state.path(), "invoices", |app| Some(app.paused && app.pending)).await);
    order(state.path(), Request::Resume { app: Some("invoices".into()) }).await;
    until(state.path(), "invoices", |app| app.last_exit.clone()).await;
    // The runs of then are in the history.
    let history = control::ask(state.path(), Request::History { app: "orders".into(), count: 100 }).await;
    let Answer::History(runs) = history.unwrap() else { panic!("it is no history") };
    let of_then = runs.iter().find(|run| run.launch_id.to_string() == "1971ee85-c789-4f09-95e3-bb9f3c178cef");
    let of_then = of_then.unwrap();
    assert_eq!((of_then.outcome, of_then.stderr_tail.as_str()), (Outcome::Code(3), "no stock"));
    // The second request ends the handler of `mails`, which does not listen.
    daemon.request_stop().await;
    daemon.stop().await;
    assert!(handler.try_wait().unwrap().is_some(), "the handler that was taken up ends with the daemon");
}

/// The written configuration, with this test's folder and server in it.
fn configuration(state: &Path, connection: &str) -> String {
    let lines = CONFIG.lines().map(|line| match line.split_once(" = ") {
        Some(("dir", _)) => format!("dir = {:?}\n", state.display().to_string()),
        Some(("connection", _)) => format!("connection = {connection:?}\n"),
        _ => format!("{line}\n"),
    });
    lines.collect()
}
