//! The programs, commands and tables of commit 17e6fa89 keep working. `written` holds the files that its program wrote.

mod api;
mod database;

use super::release::{Release, Restored};

const RELEASE: Release = Release("unread_errors");

/// The objects, a trigger watch on `dbo.Orders` that has only the subscriber `search`, and a tracking watch on
/// `dbo.Prices`.
pub(super) const SCRIPTS: [&str; 5] = [
    include_str!("written/objects.sql"),
    include_str!("written/sql/tables.sql"),
    include_str!("written/sql/watch-orders.sql"),
    super::stored_rejections::SCRIPTS[3],
    include_str!("written/sql/watch-prices.sql"),
];

#[test]
fn every_command_and_option_exists() {
    RELEASE.check_options("", "restored");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, portable"]
async fn the_commands_exit_with_the_same_codes() {
    RELEASE.check_commands(&Restored::start(SCRIPTS).await).await;
}

#[test]
fn a_saved_snapshot_yields_every_finding_it_did_then() {
    RELEASE.check_snapshot();
}
