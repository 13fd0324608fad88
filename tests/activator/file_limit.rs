//! Many handlers under a low limit on open files.

use super::daemon::{eventually, shell};
use super::process::Process;
use super::site::Site;
use crate::support::until;
use std::fs;

/// Runs this many handlers at once. Each reports its soft limit, its hard limit and the activator's soft limit.
async fn limits_with(handlers: usize) -> Vec<String> {
    let site = Site::new(&["Orders"]).await;
    let script = "set -- $(grep files /proc/$PPID/limits); \
                  echo $(ulimit -Sn) $(ulimit -Hn) $4 $SSBROKER_SOFT_FILE_LIMIT >> limits; exec sleep 100";
    let app = shell("Orders", script, &format!("min = {handlers}\nmax = {handlers}"));
    let mut activator = Process::configured(&site.embedded.emulator.connection_string("Sales"), &app);
    activator.start_after("ulimit -Sn 100; ulimit -Hn 400");
    site.send("Orders", 1).await;

    let read =
        || fs::read_to_string(activator.file("limits")).ok().filter(|text| text.lines().count() == handlers);
    let limits = eventually("all handlers", read).await;
    activator.terminate().await;
    limits.lines().map(str::to_owned).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn the_limit_is_raised_only_if_needed_and_handlers_keep_the_original_one() {
    assert_eq!(limits_with(1).await, ["100 400 100"]);
    assert_eq!(limits_with(20).await, ["100 400 400"; 20]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn no_handler_counts_as_ended_when_the_descriptors_run_out() {
    // The step at which they run out depends on the remainder.
    for limit in 60..67 {
        let site = Site::new(&["Orders"]).await;
        let app = shell("Orders", "exec sleep 100", "min = 20\nmax = 20\nwork_dir = \".\"");
        let mut activator = Process::configured(&site.embedded.emulator.connection_string("Sales"), &app);
        activator.start_after(&format!("ulimit -n {limit}"));
        site.send("Orders", 1).await;

        until("a failed launch", || activator.log().contains("Too many open files")).await;
        activator.terminate().await;
        let log = activator.log();
        assert!(log.contains("raise the hard limit") && !log.contains("unknown result"), "{log}");
    }
}
