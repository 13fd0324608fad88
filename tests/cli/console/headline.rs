//! What the overview counts, and when it is green.

use super::{Console, LETTERS, add_letters, field, number, send, start_with_tables, tab};
use ssbroker::client::Body;

const GREEN: &str = "Everything is flowing";

/// The value of a tile, without its markup.
fn tile(page: &str, label: &str) -> String {
    let (_, rest) = page.split_once(&format!("<dt>{label}</dt>")).unwrap_or_else(|| panic!("{page}"));
    let markup = rest.split("</dd>").next().unwrap();
    markup.split('<').filter_map(|piece| Some(piece.split_once('>')?.1)).collect()
}

#[tokio::test]
async fn requeued_letters_count_as_retries_and_can_be_moved_back() {
    for has_retry_table in [true, false] {
        let server = start_with_tables().await;
        if !has_retry_table {
            server.batch("DROP TABLE ssbroker.retries;").await;
            // With its record, the table would be reported as lost.
            server.batch("EXEC sp_dropextendedproperty N'ssbroker.retries', N'SCHEMA', N'ssbroker';").await;
        }
        let console = Console::start(&server).await;
        console.shows("/", &[GREEN]).await;
        add_letters(&server, "VALUES (N'no price'), (N'no price'), (N'spam')").await;
        console.submit("/dead-letters/change", &[("id", "1-2"), ("action", "requeue")], "Requeued 2").await;
        let page = console.shows("/", &["another attempt is pending for 2 failed messages"]).await;
        assert_eq!([tile(&page, super::RETRIES), tile(&page, "Dead letters")], ["2", "1"]);

        let question =
            console.shows("/retries/confirm?action=dead-letter", &["Move 2 messages", "no price"]).await;
        server.owner.dead_letters().hand_back(3).await.unwrap();
        let fields = ["retries", "requeued", "action"].map(|name| (name, field(&question, name)));
        console.submit("/retries/change", &fields, "Moved 2 messages to the dead letters.").await;
        assert_eq!(
            number(&server, &format!("{LETTERS} WHERE cause = N'refused' AND message_body = 0x0000002A"))
                .await,
            2
        );
        console.shows("/retries", &[&tab("Due", 1), "spam"]).await;
    }
}

#[tokio::test]
async fn a_delayed_retry_is_run_now() {
    let server = start_with_tables().await;
    add_letters(&server, "VALUES (N'first'), (N'second')").await;
    assert_eq!(server.run(&["dlq", "requeue", "1", "2"]).await.code, Some(0));
    server.batch("UPDATE ssbroker.retries SET due = DATEADD(hour, 1, due);").await;
    let console = Console::start(&server).await;
    console.shows("/retries", &[&tab("Due", 0), &tab("Waiting", 2)]).await;
    let question =
        console.shows("/retries/confirm?ticked=1&retries=2&action=run", &["Run 1 message now?"]).await;
    let fields = ["retries", "action"].map(|name| (name, field(&question, name)));
    console.submit("/retries/change", &fields, "Made 1 message due now.").await;
    assert_eq!(
        number(&server, "SELECT CAST(MAX(id) AS int) FROM ssbroker.retries WHERE due <= SYSUTCDATETIME()")
            .await,
        2
    );
    console.shows("/retries", &[&tab("Due", 1), &tab("Waiting", 1)]).await;
}

#[tokio::test]
async fn a_letter_whose_queue_is_gone_is_not_requeued() {
    let server = start_with_tables().await;
    add_letters(&server, "VALUES (N'here'), (N'gone'), (N'lost')").await;
    server.batch("UPDATE ssbroker.dead_letters SET queue_name = N'[dbo].[Gone]' WHERE id > 1;").await;
    server.owner.dead_letters().hand_back(3).await.unwrap();
    let console = Console::start(&server).await;
    let texts = ["Requeue 1 dead letter?", "leaves out 1 dead letter whose queue does not exist"];
    assert_eq!(field(&console.shows("/dead-letters/confirm?action=requeue", &texts).await, "id"), "1");
    console.shows("/", &["Something is stuck", "the queue does not exist"]).await;
}

#[tokio::test]
async fn what_a_login_cannot_see_is_unknown() {
    let server = start_with_tables().await;
    send(&server, Body::utf8("unseen")).await;
    server.batch("CREATE LOGIN pager WITH PASSWORD = N'Just-enough-1'; CREATE USER pager;").await;
    let console = Console::run(server.sqlcmd_style(&["console"], "pager", "Just-enough-1"), "").await;
    let page = console.shows("/", &["Part of the state is unknown"]).await;
    for label in ["In queues", "Waiting to be sent", super::RETRIES, "Dead letters", "Unsent messages"] {
        assert_eq!(tile(&page, label), "unknown", "{label}");
    }
}

#[tokio::test]
async fn another_database_counts_and_its_actions_stay_there() {
    let server = start_with_tables().await;
    server.batch("CREATE DATABASE [Other & Co];").await;
    let other = ssbroker::Broker::connect(&server.emulator().connection_string("Other & Co")).await.unwrap();
    let disable = "ALTER QUEUE dbo.OrderQueue WITH STATUS = OFF;";
    other.batch("CREATE QUEUE dbo.OrderQueue; CREATE SERVICE other ON QUEUE dbo.OrderQueue;").await.unwrap();
    other.batch(disable).await.unwrap();
    let console = Console::start(&server).await;
    console.shows("/", &["Something is stuck", "database Other &amp; Co", "./?database=Other+%26+Co"]).await;

    server.batch(disable).await;
    let action = "/queue/enable?database=Other+%26+Co";
    console.shows("/?database=Other+%26+Co", &[action]).await;
    console.submit(action, &[("name", "[dbo].[OrderQueue]")], "Enabled the queue").await;
    let disabled = "SELECT COUNT(*) FROM sys.service_queues WHERE is_receive_enabled = 0";
    assert_eq!(other.batch(disabled).await.unwrap().first_row().unwrap().get::<i32>(0).unwrap(), 0);
    assert_eq!(
        console.post("/queue/enable?database=Nowhere", &[("name", "dbo.OrderQueue")]).await.status,
        404
    );
    assert_eq!(number(&server, disabled).await, 1);
}

#[tokio::test]
async fn queues_sort_by_a_column_below_those_with_problems() {
    let server = start_with_tables().await;
    server.batch("CREATE QUEUE dbo.Alpha; CREATE QUEUE dbo.Zulu WITH STATUS = OFF;").await;
    send(&server, Body::utf8("deepest")).await;
    let console = Console::start(&server).await;
    for (query, expected) in [
        ("", ["Zulu", "Alpha", "OrderQueue"]),
        ("sort=messages", ["Zulu", "OrderQueue", "Alpha"]),
        ("sort=messages&reverse=1", ["Zulu", "Alpha", "OrderQueue"]),
        ("sort=name&reverse=1", ["Zulu", "OrderQueue", "Alpha"]),
    ] {
        let page = console.get(&format!("/?{query}")).await.text();
        assert!(
            expected.is_sorted_by_key(|name| page.find(&format!(">dbo.{name}</a>")).unwrap()),
            "{query}: {page}"
        );
    }
}

#[tokio::test]
async fn the_overview_quotes_an_unread_error_as_text() {
    let server = start_with_tables().await;
    server.owner.install().await.unwrap().into_result().unwrap();
    server
        .batch(
            "INSERT INTO ssbroker_internal.rejections (noted, conversation_handle, from_service_name, to_service_name, error_code, reason)
             VALUES (SYSUTCDATETIME(), NEWID(), N'till', N'bank', 402, N'<b>card declined');",
        )
        .await;
    let page = Console::start(&server).await.shows("/", &["till to bank", "&lt;b&gt;card declined"]).await;
    assert!(!page.contains(GREEN), "{page}");
}
