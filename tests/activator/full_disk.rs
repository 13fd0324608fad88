//! A full state disk stops no working handler, and does not disable the guard of a pair.

use super::daemon::{eventually, is_running, number_in, shell};
use super::process::Process;
use super::site::{Site, until};
use crate::support::run_script;
use std::fs;

/// A limit on the size of files stands for the full disk. It leaves room for a few launches in the journal.
const SMALL_FILES: &str = "trap '' XFSZ; prlimit --pid $$ --fsize=4095";
const ENDS_HANGS: &str = "kind = \"resident\"\nhang = { after = \"3s\", end = true }";

/// Lets messages wait for both applications, until the silent one has been stopped twice.
async fn assert_only_silent_is_stopped(site: &Site, activator: &mut Process) {
    site.send("Working", 2).await;
    site.send("Silent", 2).await;
    until(activator.state(), "Silent", |app| (app.launches > 2).then_some(())).await;

    let working = until(activator.state(), "Working", |app| Some(app.clone())).await;
    activator.terminate().await;
    assert!(working.running == 1 && working.last_exit.is_none(), "{working:?}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn output_that_cannot_be_stored_still_shows_that_a_handler_works() {
    let site = Site::new(&["Working", "Silent"]).await;
    let working = "head -c 5000 /dev/zero; while echo working; do sleep 0.1; done";
    let apps = shell("Working", working, ENDS_HANGS) + &shell("Silent", "exec sleep 300", ENDS_HANGS);
    let mut activator = Process::configured(&site.embedded.emulator.connection_string("Sales"), &apps);
    activator.start_after(SMALL_FILES);
    assert_only_silent_is_stopped(&site, &mut activator).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_silence_of_an_adopted_handler_proves_nothing_while_the_disk_is_full() {
    let site = Site::new(&["Working", "Silent"]).await;
    let connection = site.embedded.emulator.connection_string("Sales");
    let working = shell("Working", "echo $$ > pid; exec sleep 300", ENDS_HANGS);
    let mut activator = Process::started(&connection, &working);
    number_in(&activator.file("pid")).await;
    activator.kill();

    activator.configure(&connection, &(working + &shell("Silent", "exec sleep 300", ENDS_HANGS)));
    activator.start_after(SMALL_FILES);
    assert_only_silent_is_stopped(&site, &mut activator).await;
}

#[cfg(target_os = "linux")]
#[tokio::test(flavor = "multi_thread")]
async fn the_control_commands_name_the_full_disk() {
    let site = Site::new(&["Orders"]).await;
    let fills_journal = "kind = \"resident\"\nbackoff = { first = \"10ms\", max = \"10ms\" }";
    let app = shell("Orders", "exit 0", fills_journal);
    let mut activator = Process::configured(&site.embedded.emulator.connection_string("Sales"), &app);
    activator.start_after(SMALL_FILES);
    super::site::warning(activator.state(), "Orders", "cannot-launch").await;

    for command in ["pause", "resume", "restart"] {
        let output = super::operation::cli(activator.state(), &[command, "Orders"]).await;
        let said = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert!(
            said.contains("the disk of the state folder") && said.contains("is full"),
            "{command}: {said}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_guard_kills_the_handlers_although_the_journal_cannot_be_rewritten() {
    let site = Site::new(&["Orders"]).await;
    run_script(&site.owner, include_str!("../../sql/14-leases.sql")).await;
    let app = shell("Orders", "echo $$ > pid; exec sleep 300", "kind = \"resident\"");
    let connection = site.embedded.emulator.connection_string("Sales");
    let mut activator = Process::started(&connection, &(app + "[pair]\nlease = \"//notify\"\n"));
    let pid = number_in(&activator.file("pid")).await;

    fs::create_dir(activator.file("journal.jsonl.tmp")).unwrap();
    activator.kill();
    eventually("the guard kills the handler", || (!is_running(pid)).then_some(())).await;
}
