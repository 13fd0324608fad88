//! The programs, commands, files and tables of commit 0021b412 keep working. `written` holds the files that its program wrote.

mod api;
mod database;

#[cfg(unix)]
use super::pump_and_watches::state_folder;
use super::release::{Release, Restored};

const RELEASE: Release = Release("jobs_and_servers");

/// The objects, a trigger watch on `dbo.Orders` that has only the subscriber `search`, and a tracking watch on
/// `dbo.Prices`.
pub(super) const SCRIPTS: [&str; 5] = [
    include_str!("written/objects.sql"),
    include_str!("written/sql/tables.sql"),
    include_str!("written/sql/watch-orders.sql"),
    include_str!("written/sql/subscribe-search.sql"),
    include_str!("written/sql/watch-prices.sql"),
];

#[test]
fn every_command_and_option_exists() {
    RELEASE.check_options("", "tables");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, portable"]
async fn the_commands_exit_with_the_same_codes() {
    RELEASE.check_commands(&Restored::start(SCRIPTS).await).await;
}

#[cfg(unix)]
#[test]
fn the_reference_configuration_is_valid_with_all_optional_keys() {
    assert_eq!(RELEASE.reference_applications(), ["orders", "invoices", "mails", "hooks"]);
}

#[test]
fn a_saved_snapshot_yields_every_finding_it_did_then() {
    RELEASE.check_snapshot();
}

#[cfg(unix)]
#[tokio::test(flavor = "multi_thread")]
async fn the_activator_continues_from_the_state_folder() {
    state_folder::check_journal(RELEASE);
    state_folder::check_activator(RELEASE, Restored::start(SCRIPTS).await).await;
}
