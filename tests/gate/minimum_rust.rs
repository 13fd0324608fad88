//! No locked dependency needs a newer Rust than the README asks for.

use std::process::Command;

use serde_json::Value;

fn major_and_minor(version: &str) -> Vec<u32> {
    version.split('.').take(2).map(|number| number.parse().unwrap()).collect()
}

#[test]
#[ignore = "slow"]
fn no_dependency_needs_a_newer_rust() {
    crate::support::set_deadline();
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["metadata", "--format-version=1", "--locked", "--all-features"]);
    let output = cargo.current_dir(env!("CARGO_MANIFEST_DIR")).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let metadata: Value = serde_json::from_slice(&output.stdout).unwrap();

    let promised = major_and_minor(env!("CARGO_PKG_RUST_VERSION"));
    let is_too_new = |package: &&Value| {
        package["rust_version"].as_str().is_some_and(|needed| major_and_minor(needed) > promised)
    };
    let packages = metadata["packages"].as_array().unwrap();
    let too_new: Vec<_> = packages.iter().filter(is_too_new).map(|package| &package["id"]).collect();
    assert!(too_new.is_empty(), "these need a newer Rust than `rust-version`: {too_new:#?}");
}
