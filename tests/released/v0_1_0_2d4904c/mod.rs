//! The stored data of version 0.1.0, commit 2d4904c, still opens.
//! `written` holds the files that its program wrote.

#[cfg(unix)]
mod state_folder;
mod tables;

use super::common::Restored;
use super::releases::v0_1_0_2d4904c::RELEASE;

async fn restore() -> Restored {
    Restored::start(&[
        &RELEASE.tables(),
        include_str!("written/objects.sql"),
        include_str!("written/rows.sql"),
    ])
    .await
}
