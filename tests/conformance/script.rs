//! Runs `.ci/real-server` with an emulator in place of a real server.

use crate::support::rerun;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_script_for_real_servers_plays_vectors_and_runs_the_activators_tests() {
    let said = rerun::as_on_a_real_server(&["conformance::v0", "activator::feed::samples"]).await;
    assert!(
        said.contains("which confirms nothing") && !said.contains("SSBROKER_TEST_SERVER is not set"),
        "{said}"
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_script_counts_only_the_tests_that_reach_the_server() {
    let said = rerun::as_on_a_real_server(&[
        "cli::jobs::a_missing_permission_is_named",
        "schedules::once::a_bad_call",
        // This one needs virtual time.
        "schedules::once::steady_calls",
    ])
    .await;
    assert!(said.contains("2 of 3 tests reached the server"), "{said}");
}
