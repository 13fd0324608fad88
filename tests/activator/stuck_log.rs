//! A log that nobody reads stops neither the messages nor the shutdown.

use super::daemon::shell;
use super::process::{FINISH_ALL, Process};
use super::site::Site;
use std::process::Stdio;

#[tokio::test(flavor = "multi_thread")]
async fn the_activator_drops_and_counts_lines_while_nobody_reads_its_stderr() {
    let site = Site::new(&["Orders"]).await;
    site.send("Orders", 30).await;
    // Each process may log 64 KiB a second, so each one gets a single message.
    let chatty = format!("head -c 60000 /dev/zero | tr '\\0' x | fold -w 3000 >&2; {FINISH_ALL}");
    let app = shell("Orders", &chatty, "kind = \"feed\"\nfeed = { restart_after = 1, encoding = \"bytes\" }");
    let mut activator = Process::configured(&site.embedded.emulator.connection_string("Sales"), &app);
    activator.start_with_stderr(Stdio::piped());
    let dropped = "\nssbroker_activator_log_lines_dropped_total";
    let has_dropped = |page: &str| {
        page.split(dropped).nth(1).and_then(|rest| rest.lines().next()).is_some_and(|it| !it.ends_with(" 0"))
    };
    activator.page("/metrics", has_dropped).await;
    site.drained("Orders").await;
    activator.terminate().await;
}
