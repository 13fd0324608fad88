//! The last deadline of a test, on the machine's clock. It ends the waits that `within` does not cover, such as
//! `Command::output` for a process that never exits.
//!
//! Nothing can interrupt a blocked thread, so the watchdog names the test and ends the whole test program.

use std::io::Write;
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::thread;
use std::time::Duration;

/// Generous, because the slowest tests take minutes on an idle machine.
const LIMIT: Duration = Duration::from_secs(30 * 60);
/// The exit code of a test program in which a test has failed.
const FAILED: i32 = 101;

thread_local! {
    /// The test runner gives each test a thread, so the end of a test closes this channel.
    static RENEWALS: Sender<()> = start();
}

/// Gives the calling test [`LIMIT`] from now to end. The kit calls this for each server and command that it provides.
pub(crate) fn set_deadline() {
    RENEWALS.with(|renewals| renewals.send(()).unwrap());
}

fn start() -> Sender<()> {
    let test = thread::current().name().unwrap_or("a test").to_owned();
    let (sender, renewals) = mpsc::channel();
    thread::spawn(move || {
        if is_overdue(&renewals, LIMIT) {
            fail(&test);
        }
    });
    sender
}

/// Waits until the test has ended, or has not renewed its deadline for `limit`.
fn is_overdue(renewals: &Receiver<()>, limit: Duration) -> bool {
    loop {
        if let Err(reason) = renewals.recv_timeout(limit) {
            return reason == RecvTimeoutError::Timeout;
        }
    }
}

#[expect(clippy::exit, reason = "a panic would end only the watchdog's thread")]
fn fail(test: &str) -> ! {
    // The test runner would hide what `eprintln!` writes.
    let minutes = LIMIT.as_secs() / 60;
    let _ = writeln!(std::io::stderr(), "error: {test} has not ended after {minutes} minutes");
    std::process::exit(FAILED)
}

#[test]
fn a_test_is_overdue_only_while_it_runs() {
    let (running, renewals) = mpsc::channel();
    running.send(()).unwrap();
    assert!(is_overdue(&renewals, Duration::ZERO));

    running.send(()).unwrap();
    drop(running);
    assert!(!is_overdue(&renewals, LIMIT));
}
