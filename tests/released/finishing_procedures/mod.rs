//! The programs and tables of commit cd22491d keep working. `written` holds the files that its program wrote.

mod api;
mod database;

/// The objects, a trigger watch on `dbo.Orders` that has only the subscriber `search`, and a tracking watch on
/// `dbo.Prices`.
pub(super) const SCRIPTS: [&str; 5] = [
    super::unread_errors::SCRIPTS[0],
    include_str!("../../../src/cli/verify/checks/version_10/tables.sql"),
    include_str!("../../../src/cli/verify/checks/version_10/watch-orders.sql"),
    include_str!("../../../src/cli/verify/checks/version_10/subscribe-search.sql"),
    include_str!("written/sql/watch-prices.sql"),
];
