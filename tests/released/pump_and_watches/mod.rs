//! The programs, commands, files and tables of commit b631b5d9 keep working. `written` holds the files that its program wrote.

mod api;
mod database;
#[cfg(unix)]
pub(super) mod state_folder;

/// The objects, a trigger watch on `dbo.Orders` and a tracking watch on `dbo.Prices`.
pub(super) const SCRIPTS: [&str; 4] = [
    include_str!("written/objects.sql"),
    include_str!("../../../src/cli/verify/checks/version_1/tables.sql"),
    include_str!("../../../src/cli/verify/checks/version_1/watch-orders.sql"),
    include_str!("written/sql/watch-prices.sql"),
];
