//! A service that turns the default features off builds a limited number of crates.

use std::collections::BTreeSet;
use std::process::Command;

#[test]
fn the_library_alone_needs_at_most_89_crates_and_no_integration() {
    let arguments =
        "tree --locked --color never --package ssbroker --no-default-features --edges normal --prefix none";
    crate::support::set_deadline();
    let mut cargo = Command::new(env!("CARGO"));
    let output = cargo.current_dir(env!("CARGO_MANIFEST_DIR")).args(arguments.split(' ')).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let tree = String::from_utf8(output.stdout).unwrap();
    let crates: BTreeSet<&str> = tree.lines().map(|line| line.trim_end_matches(" (*)")).collect();
    assert!((50..=89).contains(&crates.len()), "{} crates: {crates:?}", crates.len());
    for optional in ["anyhow ", "chrono ", "opentelemetry ", "rust_decimal ", "serde "] {
        assert!(!crates.iter().any(|name| name.starts_with(optional)), "{optional}");
    }
}
