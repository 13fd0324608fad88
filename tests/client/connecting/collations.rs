//! The client works in case-sensitive and binary databases.
//!
//! A few tests run again in a child process with `SSBROKER_TEST_COLLATION`. Set that variable yourself to
//! run any other test the same way.

use ssbroker::client::Broker;

use crate::support::{Backend, Embedded, rerun};

const TESTS: [&str; 4] = [
    "client::connecting::collations::the_test_database_has_the_collation_that_is_asked_for",
    "client::workers::dead_letters::a_letter_that_is_handed_back_goes_through_the_handler_on_its_old_conversation",
    "client::sending::delayed::a_refused_delayed_message_goes_to_the_unsent_table_and_does_not_hold_up_the_others",
    "client::pools::replicas::a_key_keeps_its_dialog_across_a_crash_and_a_rolling_restart",
];

#[test]
fn the_product_works_in_a_case_sensitive_database() {
    rerun::with_collation(&TESTS, "Latin1_General_CS_AS");
}

#[test]
fn the_product_works_in_a_binary_database() {
    rerun::with_collation(&TESTS, "Latin1_General_BIN2");
}

#[tokio::test(start_paused = true)]
async fn the_test_database_has_the_collation_that_is_asked_for() {
    let wanted = std::env::var("SSBROKER_TEST_COLLATION")
        .unwrap_or_else(|_| "SQL_Latin1_General_CP1_CI_AS".to_owned());
    let embedded = Embedded::start().await;
    let broker = Broker::connect(&embedded.connection_string()).await.unwrap();
    broker.batch("CREATE DATABASE fresh").await.unwrap();
    let sql = "SELECT collation_name FROM sys.databases WHERE name IN ('msdb', 'fresh')";
    let rows = broker.batch(sql).await.unwrap().into_rows();
    let found: Vec<String> = rows.iter().map(|row| row.get("collation_name").unwrap()).collect();
    assert_eq!(found, [wanted.as_str(); 2]);
}
