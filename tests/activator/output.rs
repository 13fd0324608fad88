//! A handler's output files never exceed their limit, and the handler does not depend on the activator for that.

use super::daemon::{eventually, is_running, number_in, shell, signal};
use super::process::Process;
use super::site::until;
use std::fs;

const LIMIT: u32 = 4 * 1024 * 1024;
/// No server listens at this address, but a resident handler is still launched.
const NOWHERE: &str = "server=tcp:127.0.0.1,1;user id=a;password=b";

/// Waits for the file `go`, writes far more than the limit to both streams, and notes the larger file's size.
const FLOOD: &str = "echo $$ > pid; until [ -e go ] || [ ! -e pid ]; do sleep 0.02; done; \
     head -c 13000000 /dev/zero; head -c 13000000 /dev/zero >&2; \
     stat -c %s runs/$SSBROKER_LAUNCH_ID.* | sort -n | tail -n 1 > size; printf '\\nthe end\\n' >&2; exit 3";

fn flooding(keys: &str) -> Process {
    let keys = format!("kind = \"resident\"\nbackoff = {{ first = \"1h\", max = \"1h\" }}\n{keys}");
    Process::started(NOWHERE, &shell("orders", FLOOD, &keys))
}

async fn assert_bounded(activator: &Process) {
    let size = number_in(&activator.file("size")).await;
    assert!((1..=LIMIT).contains(&size), "{size}");
}

fn keeper_of(activator: &Process) -> Option<String> {
    let wanted = format!("keep-output\0--state\0{}\0", activator.state().display());
    let pids = fs::read_dir("/proc").unwrap().filter_map(|entry| entry.ok()?.file_name().into_string().ok());
    pids.into_iter().find(|pid| {
        fs::read(format!("/proc/{pid}/cmdline")).is_ok_and(|line| line.ends_with(wanted.as_bytes()))
    })
}

#[tokio::test(flavor = "multi_thread")]
async fn the_files_stay_within_their_limit_and_the_last_lines_are_kept() {
    // A working directory makes the handler start through the helper process.
    for keys in ["", "work_dir = \".\""] {
        let activator = flooding(keys);
        activator.replace("go", "");
        assert_bounded(&activator).await;
        let exit = until(activator.state(), "orders", |app| app.last_exit.clone()).await;
        assert!(exit.stderr_tail.ends_with("the end"), "{exit:?}");
        let is_empty = || fs::read_dir(activator.file("pipes")).unwrap().next().is_none();
        eventually("the pipes are removed", || is_empty().then_some(())).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_limit_holds_and_the_handler_goes_on_after_the_activator_is_killed() {
    let mut activator = flooding("");
    number_in(&activator.file("pid")).await;
    eventually("the keeper runs", || keeper_of(&activator)).await;
    activator.kill();
    activator.replace("go", "");
    assert_bounded(&activator).await;
    eventually("the keeper exits with the handler", || keeper_of(&activator).is_none().then_some(())).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_handler_that_has_lost_the_keeper_too_goes_on_with_the_next_activator() {
    let mut activator = flooding("work_dir = \".\"");
    let pid = number_in(&activator.file("pid")).await;
    signal(&eventually("the keeper runs", || keeper_of(&activator)).await, "KILL");
    activator.kill();
    activator.replace("go", "");
    assert!(is_running(pid));
    activator.start();
    assert_bounded(&activator).await;
}
