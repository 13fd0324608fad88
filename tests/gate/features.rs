//! Development builds share their dependencies, and no feature of the tests reaches a program that is shipped.

use std::collections::BTreeSet;
use std::process::Command;

/// The crates that a build links, each with its features.
fn crates(selection: &str) -> BTreeSet<String> {
    let arguments = format!(
        "tree --locked --color never --prefix none --format {{p}}:{{f}} --edges no-proc-macro {selection}"
    );
    crate::support::set_deadline();
    let mut cargo = Command::new(env!("CARGO"));
    let output = cargo.current_dir(env!("CARGO_MANIFEST_DIR")).args(arguments.split(' ')).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let tree = String::from_utf8(output.stdout).unwrap();
    tree.lines().map(|line| line.trim_end_matches(" (*)").to_owned()).collect()
}

#[test]
#[ignore = "slow, portable"]
fn the_demo_and_the_clients_tests_use_the_crates_of_the_whole_suite() {
    let suite = crates("--edges normal,dev --workspace");
    let demo = crates("--edges normal");
    let mut client = crates("--edges normal,dev --no-default-features --features emulator,json,metrics");
    client.retain(|line| !line.starts_with("ssbroker v"));
    for build in [demo, client] {
        let compiled_twice: Vec<_> = build.difference(&suite).collect();
        assert!(
            compiled_twice.is_empty(),
            "add the features that these lack to tools/dev-features: {compiled_twice:#?}"
        );
    }
}

#[test]
fn the_package_alone_has_no_test_feature() {
    let has_test_feature = |line: &String| line.contains("test-util") || line.contains(",testing");
    assert!(crates("--edges normal --workspace").iter().any(has_test_feature));
    assert_eq!(crates("--edges normal --package ssbroker").into_iter().find(has_test_feature), None);
}
