//! The commands, the activator and the scripts work in case-sensitive and binary databases.

use crate::support::rerun;

const TESTS: &[&str] = &[
    "cli::scripts::every_script_runs_twice_and_the_tear_down_leaves_nothing",
    "cli::messages::a_message_goes_out_is_seen_and_is_received_once",
    "cli::queues::queues_are_listed_for_people_and_for_scripts",
    "cli::doctor::a_healthy_database_exits_0_and_a_broken_one_1_with_the_cure",
    #[cfg(unix)]
    "activator::polling::a_feed_works_when_no_event_notification_was_ever_created",
];

#[test]
#[ignore = "slow, portable"]
fn the_product_works_in_a_case_sensitive_database() {
    rerun::with_collation(TESTS, "Latin1_General_CS_AS");
}

#[test]
fn the_product_works_in_a_binary_database() {
    rerun::with_collation(TESTS, "Latin1_General_BIN2");
}
