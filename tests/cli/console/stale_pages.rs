//! An action does what its page said, whatever other sessions have done since.

use ssbroker::client::Body;

use super::{Console, LETTERS, add_letters, field, number, send, start_with_tables};

#[tokio::test]
async fn a_letter_that_was_uncommitted_during_the_count_is_not_deleted() {
    let server = start_with_tables().await;
    add_letters(&server, "VALUES (N'counted'), (N'in flight'), (N'counted')").await;
    let mut reader = server.owner.begin().await.unwrap();
    reader.execute("UPDATE ssbroker.dead_letters SET attempts = 4 WHERE id = 2;", &[]).await.unwrap();
    let console = Console::start(&server).await;
    let question = console.shows("/dead-letters/confirm?action=delete", &["Delete 2 dead letters?"]).await;
    reader.commit().await.unwrap();
    let fields = ["id", "action"].map(|name| (name, field(&question, name)));
    console.submit("/dead-letters/change", &fields, "Deleted 2 dead letters.").await;
    assert_eq!(number(&server, &format!("{LETTERS} WHERE reason = N'in flight'")).await, 1);
}

#[tokio::test]
async fn an_open_editor_does_not_change_a_letter_that_was_requeued() {
    let server = start_with_tables().await;
    server.batch("DROP TABLE ssbroker.retries;").await;
    add_letters(&server, "SELECT N'no'").await;
    let (console, address) = (Console::start(&server).await, "/dead-letters/message?id=1");
    let page = console.shows(address, &["Edit the body"]).await;
    server.owner.dead_letters().hand_back(1).await.unwrap();
    let rejected =
        console.post(address, &[("version", field(&page, "version")), ("body", "ff")]).await.text();
    assert!(rejected.contains("has requeued or deleted") && rejected.contains("ff</textarea>"), "{rejected}");
    console
        .submit("/dead-letters/change", &[("id", "1"), ("action", "requeue")], "no such dead letter")
        .await;
    assert_eq!(number(&server, &format!("{LETTERS} WHERE message_body = 0x0000002A")).await, 1);
}

#[tokio::test]
async fn the_editor_saves_no_body_that_it_could_not_open_again() {
    let server = start_with_tables().await;
    add_letters(&server, "SELECT N'no'").await;
    let (console, address) = (Console::start(&server).await, "/dead-letters/message?id=1");
    let page = console.shows(address, &["Edit the body", "were read at"]).await;

    let body = "00".repeat(300_000);
    let rejected = console.post(address, &[("version", field(&page, "version")), ("body", &body)]).await;
    let page = rejected.text();
    assert!(rejected.status == 422 && page.contains("larger than 256.00 KiB") && page.contains(&body));
    assert_eq!(number(&server, &format!("{LETTERS} WHERE message_body = 0x0000002A")).await, 1);
}

#[tokio::test]
async fn of_two_edits_at_the_same_time_only_one_is_saved() {
    let server = start_with_tables().await;
    add_letters(&server, "SELECT N'no'").await;
    let (console, address) = (Console::start(&server).await, "/dead-letters/message?id=1");
    let page = console.shows(address, &["Edit the body"]).await;
    // They differ from the stored body only in trailing zeros, which `=` ignores.
    let forms =
        ["0000002a00", "0000002a0000"].map(|body| [("version", field(&page, "version")), ("body", body)]);
    let (one, other) = tokio::join!(console.post(address, &forms[0]), console.post(address, &forms[1]));
    let length =
        number(&server, "SELECT CAST(DATALENGTH(message_body) AS int) FROM ssbroker.dead_letters").await;
    assert_eq!((one.status, other.status), if length == 5 { (303, 422) } else { (422, 303) });
}

#[tokio::test]
async fn freeing_a_queue_moves_only_the_listed_messages() {
    let server = start_with_tables().await;
    for text in ["first", "second", "third"] {
        send(&server, Body::utf8(text)).await;
    }
    let fail_first = "INSERT INTO ssbroker.attempts (conversation_handle, message_sequence_number, attempts, last_reason, last_attempt) \
             SELECT TOP (1) conversation_handle, message_sequence_number, 2, \
                      N'out of paper', SYSUTCDATETIME() FROM dbo.OrderQueue ORDER BY queuing_order;";
    server.batch(fail_first).await;
    let console = Console::start(&server).await;
    console.shows("/", &["Free the queue"]).await;
    let question = console.shows(super::CONFIRMATIONS[3], &["Move 1 failed message", "out of paper"]).await;
    let fields = [
        ("name", field(&question, "name")),
        ("messages", field(&question, "messages")),
        ("action", "listed"),
    ];
    console.submit("/queue/free", &fields, "Moved 1 message to the dead letters.").await;
    server.batch(fail_first).await;
    console.submit("/queue/free", &fields, "no such message is left").await;
    assert_eq!(number(&server, LETTERS).await, 1);
}
