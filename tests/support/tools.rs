//! Skips the tests that need more than Rust, a C compiler and the essential programs of a Unix system.

use std::collections::BTreeMap;
use std::io::Write;
use std::process::Command;
use std::sync::Mutex;

/// Skips the rest of the test unless all these programs are installed.
#[allow(unused_macros, reason = "each of the two test programs uses a part of the kit")]
macro_rules! require {
    ($($program:literal),+) => {
        if ![$($program),+].into_iter().all($crate::support::is_installed) {
            return;
        }
    };
}
pub(crate) use require;

/// Returns whether a program is installed, and reports a skipped check if it is not.
///
/// It runs the program once, because macOS, Windows and version managers put placeholders on the `PATH`.
pub(crate) fn is_installed(program: &str) -> bool {
    static KNOWN: Mutex<BTreeMap<String, bool>> = Mutex::new(BTreeMap::new());

    super::set_deadline();
    let argument = if program == "openssl" { "version" } else { "--version" };
    let runs = || Command::new(program).arg(argument).output().is_ok_and(|output| output.status.success());
    let is_installed = *KNOWN.lock().unwrap().entry(program.to_owned()).or_insert_with(runs);

    if !is_installed {
        skip(&format!("{program} is not installed"));
    }
    is_installed
}

/// Reports a check that cannot run, for the gate's summary. The test runner would hide what `println!` writes.
pub(crate) fn skip(reason: &str) {
    std::io::stderr().write_all(format!("skipped: {reason}\n").as_bytes()).unwrap();
}
