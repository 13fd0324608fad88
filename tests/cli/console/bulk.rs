//! An action on many rows needs few requests.

use super::{Console, LETTERS, number, start_with_tables, without_server};
use crate::cli::bulk::{add_numbered_letters, count_requests};
use crate::support::Link;

#[tokio::test]
async fn letters_are_requeued_cancelled_and_deleted_in_batches() {
    let server = start_with_tables().await;
    add_numbered_letters(&server, 1_000).await;
    let link = Link::to(server.emulator()).await;
    let connection = link.route(&server.emulator().connection_string("Sales"));
    let console = Console::run(without_server(&["console", "--connection", &connection]), "").await;

    // Each action also names one row that does not exist.
    for (path, ids, action, letters) in [
        ("/dead-letters/change", ("id", "1-1001"), "requeue", 0),
        ("/retries/change", ("retries", "1-1001"), "cancel", 1_000),
        ("/dead-letters/change", ("id", "1000-2000"), "delete", 0),
    ] {
        link.record();
        console.submit(path, &[ids, ("action", action)], ", and skipped 1: ").await;

        // The count includes the console's polls, and the page that shows the outcome.
        let requests = count_requests(&link);
        assert!(requests < 500, "{requests} requests to {action}");
        assert_eq!(number(&server, LETTERS).await, letters, "{action}");
    }
}
