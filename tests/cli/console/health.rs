//! What keeps the overview from saying that everything is flowing, and the search for a message.

use ssbroker::client::{Body, Table};

use super::super::at_server::AtServer;
use super::super::find::start_with_messages;
use super::{Console, send, start_with_tables};

const ATTENTION: &str = "Something needs attention";
const GREEN: &str = "Everything is flowing";

/// A queue with a history, one job that is due, and a consumer. Times lie in the future, so that none ages during the test.
async fn start_with_a_job() -> AtServer {
    let server = start_with_tables().await;
    server.owner.ensure_tables(&[Table::WorkItems]).await.unwrap().into_result().unwrap();
    let fill = "DECLARE @later datetime2(3) = DATEADD(hour, 1, SYSUTCDATETIME());
        EXEC ssbroker.set_jobs N'dbo.OrderQueue', @keep_seconds = 3600; UPDATE ssbroker.job_queues SET consumer_seen = @later;
        INSERT ssbroker.work_items (queue_name, service_name, service_contract_name, message_type_name, conversation_handle,
            conversation_group_id, message_sequence_number, attempts, stored, due, validation, priority, lost_leases)
        VALUES (N'[dbo].[OrderQueue]', N'//shop/orders', N'c', N't', NEWID(), NEWID(), 0, 0, @later, @later, N'N', 5, 0);
        INSERT ssbroker.finished_jobs (id, queue_name, finished, stored, attempts, service_name, message_type_name,
            conversation_handle, message_sequence_number, body_length)
        SELECT id, N'[dbo].[OrderQueue]', DATEADD(hour, hours, SYSUTCDATETIME()), @later, 1, N'//shop/orders', N't', NEWID(), 0, 0
        FROM (VALUES (7, 1), (8, 1), (9, -1)) AS jobs (id, hours);";
    server.batch(fill).await;
    server
}

#[tokio::test]
async fn due_jobs_and_a_pause_are_not_flowing() {
    let server = start_with_a_job().await;
    let console = Console::start(&server).await;
    console.shows("/", &[GREEN, "<dt>Jobs</dt>", "2 finished/min", "Finished/min"]).await;

    let wait = "EXEC ssbroker.set_jobs N'dbo.OrderQueue', @rate = N'1/h'; \
                UPDATE ssbroker.work_items SET due = DATEADD(second, -31, SYSUTCDATETIME())";
    server.batch(wait).await;
    let page = console.shows("/", &[ATTENTION, "no handler has taken 1 job", "a limit of 1/h"]).await;
    assert!(!page.contains("Start or resume"), "{page}");

    server
        .batch("UPDATE ssbroker.job_queues SET consumer_seen = DATEADD(second, -31, SYSUTCDATETIME())")
        .await;
    console.shows("/", &["no consumer of jobs has been seen", "Start or resume"]).await;

    server.batch("EXEC ssbroker.set_jobs N'dbo.OrderQueue', @paused = 1, @reason = N'<b>late'").await;
    send(&server, Body::utf8("waits")).await;
    let page = console.shows("/", &[ATTENTION, "&lt;b&gt;late", "ssbroker jobs resume", ">Paused<"]).await;
    assert!(!page.contains("Start or resume"), "{page}");
}

#[tokio::test]
async fn a_message_that_should_have_left_half_a_minute_ago_is_not_flowing() {
    let server = start_with_tables().await;
    server.owner.ensure_tables(&[Table::DelayedMessages]).await.unwrap().into_result().unwrap();
    let insert = "INSERT ssbroker.delayed_messages (due, from_service_name, to_service_name, message_type_name) VALUES \
                  (DATEADD(second, -31, SYSUTCDATETIME()), N'//shop/web', N'//shop/orders', N'//shop/new')";
    server.batch(insert).await;
    let page = Console::start(&server).await.get("/").await.text();
    assert!(page.contains(ATTENTION), "{page}");
}

#[tokio::test]
async fn a_watch_has_the_problems_of_its_queue_on_every_page() {
    let server = AtServer::start("CREATE TABLE dbo.Orders (id int PRIMARY KEY);").await;
    let ended = server.run(&["watch", "add", "dbo.Orders", "--capture", "trigger", "--yes"]).await;
    assert_eq!(ended.code, Some(0), "{ended:?}");
    server.owner.ensure_tables(&[Table::Retries]).await.unwrap().into_result().unwrap();
    let console = Console::start(&server).await;
    console.shows("/watches", &["class=\"badge good\">healthy"]).await;

    // Only the console counts a retry as a problem, as it does a backlog of half a minute.
    let retry = "INSERT INTO ssbroker.retries (queue_name, due, attempts, retries, last_reason, conversation_group_id, \
            conversation_handle, message_sequence_number, service_name, service_contract_name, message_type_name, validation, priority) \
        VALUES (N'[ssbroker_watch].[Orders]', DATEADD(hour, 1, SYSUTCDATETIME()), 1, 1, N'no index', NEWID(), NEWID(), 0, \
            N's', N'DEFAULT', N'DEFAULT', N'N', 5);";
    server.batch(retry).await;

    let badge = "class=\"badge warning\">retries-waiting";
    console.shows("/watches", &[badge]).await;
    console.shows("/watch?name=Orders", &[badge, "no index"]).await;
    console.shows("/map", &["class=\"node watch warning\""]).await;
}

#[tokio::test]
async fn the_search_box_finds_a_message_and_links_to_its_page() {
    let server = start_with_messages().await;
    let console = Console::start(&server).await;
    console.shows("/", &["action=\"./find\""]).await;
    let page =
        console.shows("/find?q=ann%3A", &["9 messages", "ann: &lt;job&gt;", "Schedule reminder"]).await;
    for (label, body) in [
        ("Job 1", "ann: &lt;job&gt;"),
        ("Finished job 77", "ann: finished"),
        ("Dead letter 1", "ann: dead"),
        ("Unsent message 1", "ann: unsent"),
    ] {
        let (before, _) =
            page.split_once(&format!("\">{label}</a>")).unwrap_or_else(|| panic!("{label}: {page}"));
        console.shows(&before.rsplit('"').next().unwrap().replace("&amp;", "&"), &[body]).await;
    }
    console.shows("/find?q=+ann%3A+%3Cjob%3E+", &["Job 1"]).await;
    console.shows("/find?q=%22%3E%3Cb%3E", &["No message was found", "value=\"&quot;&gt;&lt;b&gt;\""]).await;
}
