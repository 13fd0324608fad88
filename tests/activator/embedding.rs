//! An activator without `Activator::program`, in a program that lacks the hidden subcommands, as this one does.

use super::daemon::{Daemon, config, parse, shell};
use super::site::{Site, config_text};
use crate::support::{Log, run_script, until, within};
use ssbroker::activator::Activator;
use tempfile::TempDir;
use tokio::process::Command;

const SUBCOMMANDS: [&str; 3] = ["launch-handler", "guard-handlers", "keep-output"];

async fn wait_for_advice(log: &Log) {
    until("the error", || log.lines_with("Activator::program").iter().any(|line| line.contains("ERROR")))
        .await;
}

/// It runs itself again with each subcommand as the first argument, which the test runner takes for a filter.
#[tokio::test]
async fn a_copy_refuses_to_run() {
    if std::env::args().nth(1).is_some_and(|first| SUBCOMMANDS.contains(&first.as_str())) {
        let state = TempDir::new().unwrap();
        let activator = Activator::new(config(state.path(), &shell("orders", "exit 0", "")));
        assert!(Daemon::of(activator).refused().await.to_string().contains("Activator::program"));
        assert_eq!(state.path().read_dir().unwrap().count(), 0);
        return;
    }

    for subcommand in SUBCOMMANDS {
        let mut copy = Command::new(std::env::current_exe().unwrap());
        copy.args([subcommand, "--exact", "activator::embedding::a_copy_refuses_to_run"]);
        let report = String::from_utf8(within(copy.output()).await.unwrap().stdout).unwrap();
        assert!(report.contains("ok. 1 passed"), "{report}");
    }
}

#[tokio::test]
async fn a_launch_that_needs_the_helper_says_what_to_set_and_others_work() {
    let (state, log) = (TempDir::new().unwrap(), Log::capture());
    let apps = shell("orders", "exit 0", "work_dir = '.'") + &shell("plain", "exit 0", "");
    let daemon = Daemon::of(Activator::new(config(state.path(), &apps)));

    daemon.notify("orders").await.unwrap();
    wait_for_advice(&log).await;

    daemon.notify("plain").await.unwrap();
    daemon.outcomes(1).await;
}

#[tokio::test]
async fn a_pair_whose_guard_exits_says_what_to_set_and_keeps_launching() {
    let (site, state, log) = (Site::new(&["Orders"]).await, TempDir::new().unwrap(), Log::capture());
    run_script(&site.owner, include_str!("../../sql/14-leases.sql")).await;
    let apps = shell("Orders", "exit 0", "[pair]\nlease = '//notify'");
    let text = config_text(state.path(), &site.embedded.emulator.connection_string("Sales"), &apps);
    let daemon = Daemon::of(Activator::new(parse(&text)));

    wait_for_advice(&log).await;
    site.send("Orders", 1).await;
    daemon.launched(1).await;
}
