//! "Failure handling": the dead letter of Getting started, and an Error message.

use crate::manual::error_messages::example::record_errors;
use crate::manual::guide::blocks::Blocks;
use crate::manual::guide::desk::Desk;
use crate::support::until_number;

const COPIES: &str = include_str!("../code/failures.rs");

pub(super) async fn follow(desk: &Desk) {
    let mut page = Blocks::of("docs/library/failure-handling.md");
    let broker = &desk.broker;

    let service = desk.open_terminal(&page.next("sh"));
    service.expect("we do not sell unicorns").await;
    desk.take_shipments(&["unicorn", "placed", "paid"]).await;
    service.interrupt();

    // `handlers` runs these two.
    page.next_is_module(COPIES, "idempotent");
    page.next_is_module(COPIES, "outage");

    desk.run_sql(&page.next("sql"));

    page.next_ends_file(include_str!("../../error_messages/example.rs"));
    desk.run_sql(&page.next("sql"));
    tokio::select! {
        stopped = record_errors(broker) => panic!("{stopped:?}"),
        () = until_number(broker, "SELECT COUNT(*) FROM dbo.Problems WHERE code = -8489", |count| count == 1) => {}
    }
    page.finish();
}
