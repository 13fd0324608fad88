//! Commands that change many rows need few requests, and treat each row as if it had a request of its own.

use ssbroker::client::Table;

use super::at_server::AtServer;
use super::jobs::add_jobs;
use super::stored::{after_requeue_advice, start_with_tables};
use crate::support::{Backend, Ended, Link, until_number, without_server};

const LETTERS: &str = "SELECT COUNT(*) FROM ssbroker.dead_letters";
const RETRIES: &str = "SELECT COUNT(*) FROM ssbroker.retries";
const REQUEUE_ALL: [&str; 4] = ["dlq", "requeue", "--all", "--yes"];
const ROWS_PER_REQUEST: usize = 20;

async fn start_with_jobs_on_emulator() -> AtServer {
    let server = start_with_tables().await;
    server.owner.ensure_tables(&[Table::WorkItems]).await.unwrap().into_result().unwrap();
    server
}

/// A source with the numbers from 1 to `count` in its column `n`.
fn numbers(count: usize) -> String {
    let digits = "(VALUES (0), (1), (2), (3), (4), (5), (6), (7), (8), (9))";
    let places = 0..count.to_string().len();
    let sources: Vec<_> = places.clone().map(|place| format!("{digits} AS p{place} (digit)")).collect();
    let terms: Vec<_> = places.map(|place| format!("p{place}.digit * 1{}", "0".repeat(place))).collect();
    format!(
        "(SELECT n FROM (SELECT 1 + {} AS n FROM {}) AS candidates WHERE n <= {count}) AS numbers",
        terms.join(" + "),
        sources.join(" CROSS JOIN ")
    )
}

/// Adds dead letters whose sequence numbers are their ids.
pub(super) async fn add_numbered_letters(server: &AtServer, count: usize) {
    let insert = format!(
        "INSERT INTO ssbroker.dead_letters (parked, queue_name, service_name, service_contract_name, message_type_name, \
         conversation_handle, conversation_group_id, message_sequence_number, attempts, cause, reason, message_body) \
         SELECT SYSUTCDATETIME(), N'[dbo].[OrderQueue]', N'//shop/orders', N'//shop/order', N'//shop/new', NEWID(), \
         NEWID(), n, 3, N'attempts', N'no', 0x2A FROM {} ORDER BY n;",
        numbers(count)
    );
    server.batch(&insert).await;
}

/// The round trips since [`Link::record`], including those of logins.
pub(super) fn count_requests(link: &Link) -> usize {
    let mut transfers = link.take_recording();
    transfers.retain(|transfer| transfer.length > 0);
    transfers.sort_by_key(|transfer| transfer.connection);
    transfers.windows(2).filter(|pair| pair[0].is_request && !pair[1].is_request).count()
}

/// Runs a command that changes this many rows. It must succeed with few requests.
async fn run_in_batches(server: &AtServer, arguments: &[&str], rows: usize) -> Ended {
    let link = Link::to(server.emulator()).await;
    link.record();
    let mut command = without_server(arguments);
    command.env("SSBROKER_CONNECTION", link.route(&server.backend.connection_string()));
    let ended = Ended::from(command.output().await.unwrap());

    assert_eq!(ended.code, Some(0), "{ended:?}");
    let requests = count_requests(&link);
    assert!((1..=rows / ROWS_PER_REQUEST).contains(&requests), "{requests} requests for {rows} rows");
    ended
}

async fn number(server: &AtServer, sql: &str) -> usize {
    usize::try_from(server.batch(sql).await.first_row().unwrap().get::<i32>(0).unwrap()).unwrap()
}

/// The sequence numbers of the retries, in the order in which a consumer takes them.
async fn retries_in_order(server: &AtServer) -> Vec<i64> {
    let rows = server.batch("SELECT message_sequence_number FROM ssbroker.retries ORDER BY due, id").await;
    rows.into_rows().iter().map(|row| row.get(0).unwrap()).collect()
}

#[tokio::test]
async fn the_pending_messages_of_many_conversations_are_counted_together() {
    let count = 600;
    let server = start_with_tables().await;
    let dialogs = format!(
        "ALTER QUEUE dbo.OrderQueue WITH STATUS = OFF;
         DECLARE @dialog uniqueidentifier, @n int = 0;
         WHILE @n < {count}
         BEGIN
             BEGIN DIALOG @dialog FROM SERVICE [//shop/web] TO SERVICE '//shop/orders' ON CONTRACT [//shop/order]
                 WITH ENCRYPTION = OFF;
             SEND ON CONVERSATION @dialog MESSAGE TYPE [//shop/new] (N'order');
             SET @n += 1;
         END;"
    );
    server.batch(&dialogs).await;

    let preview = run_in_batches(&server, &["end", "--service=//shop/web"], count).await;

    assert!(preview.err.contains(&format!("{count} pending messages")), "{}", preview.err);
}

#[tokio::test]
async fn letters_are_requeued_and_run_in_batches_and_in_order() {
    // That is more than one request takes.
    let count = 1_100;
    let server = start_with_jobs_on_emulator().await;
    add_numbered_letters(&server, count).await;

    let requeued = run_in_batches(&server, &REQUEUE_ALL, count).await;
    assert_eq!(after_requeue_advice(&requeued.err), [format!("{count} dead letters requeued")]);
    assert!(retries_in_order(&server).await.into_iter().eq((1..).take(count)));
    assert_eq!(number(&server, LETTERS).await, 0);

    server.batch("UPDATE ssbroker.retries SET due = DATEADD(hour, 1, SYSUTCDATETIME());").await;
    add_jobs(&server, &format!("SELECT N'job', N'no' FROM {}", numbers(count))).await;
    run_in_batches(&server, &["jobs", "run", "--all", "--yes"], 2 * count).await;
    for table in ["retries", "work_items"] {
        let due = format!(
            "SELECT COUNT(*) FROM ssbroker.{table} WHERE due <= DATEADD(second, 1, SYSUTCDATETIME())"
        );
        assert_eq!(number(&server, &due).await, count, "{table}");
    }
    assert!(retries_in_order(&server).await.into_iter().eq((1..).take(count)));
}

#[tokio::test]
async fn named_letters_are_requeued_and_cancelled_in_batches_without_a_retry_table() {
    let server = start_with_jobs_on_emulator().await;
    server.batch("DROP TABLE ssbroker.retries;").await;
    add_numbered_letters(&server, 1_000).await;

    for (command, prefix, cause) in
        [(["dlq", "requeue"], "", "requeued"), (["jobs", "cancel"], "requeued-", "cancelled")]
    {
        let ids: Vec<String> = (1..=1_000).map(|id| format!("{prefix}{id}")).collect();
        let arguments: Vec<&str> = command.into_iter().chain(ids.iter().map(String::as_str)).collect();
        run_in_batches(&server, &arguments, ids.len()).await;
        assert_eq!(number(&server, &format!("{LETTERS} WHERE cause = N'{cause}'")).await, ids.len());
    }
}

#[tokio::test]
async fn named_letters_are_requeued_in_the_given_order_up_to_the_first_that_is_missing() {
    let server = start_with_tables().await;
    add_numbered_letters(&server, 5).await;

    // The second 3 is selected, but gone when its turn comes.
    let ended = server.run(&["dlq", "requeue", "3", "1", "3", "2"]).await;
    let expected = ["dead letter 3 requeued", "dead letter 1 requeued", "error: there is no dead letter 3"];
    assert_eq!((ended.code, after_requeue_advice(&ended.err)), (Some(1), expected.to_vec()));

    let ended = server.run(&["dlq", "requeue", "5", "9", "4"]).await;
    let expected = ["dead letter 5 requeued", "error: there is no dead letter 9"];
    assert_eq!((ended.code, after_requeue_advice(&ended.err)), (Some(1), expected.to_vec()));
    assert_eq!(retries_in_order(&server).await, [3, 1, 5]);
}

#[tokio::test]
async fn a_letter_that_fails_is_reported_and_the_others_are_requeued() {
    let server = start_with_tables().await;
    add_numbered_letters(&server, 6).await;
    server.batch("CREATE UNIQUE INDEX one_each ON ssbroker.retries (message_sequence_number);").await;
    server.batch("UPDATE ssbroker.dead_letters SET message_sequence_number = 2 WHERE id IN (3, 4);").await;

    let ended = server.run(&REQUEUE_ALL).await;
    assert_eq!((ended.code, ended.err.matches("error: ").count()), (Some(1), 2), "{ended:?}");
    assert!(ended.err.contains("one_each") && ended.err.contains("4 dead letters requeued"), "{ended:?}");
    assert_eq!(retries_in_order(&server).await, [1, 2, 5, 6]);
    assert_eq!(number(&server, &format!("{LETTERS} WHERE id IN (3, 4)")).await, 2);
}

#[tokio::test]
async fn the_letters_before_a_locked_one_are_committed_while_the_command_waits() {
    let server = start_with_tables().await;
    add_numbered_letters(&server, 5).await;
    let mut other = server.owner.begin().await.unwrap();
    other.execute("UPDATE ssbroker.dead_letters SET attempts = 4 WHERE id = 3;", &[]).await.unwrap();

    let delete_locked = async {
        until_number(&server.owner, RETRIES, |count| count == 2).await;
        other.execute("DELETE FROM ssbroker.dead_letters WHERE id = 3;", &[]).await.unwrap();
        other.commit().await.unwrap();
    };
    let (ended, ()) = tokio::join!(server.run(&["dlq", "requeue", "1", "2", "3", "4"]), delete_locked);

    assert!(ended.code == Some(1) && ended.err.contains("there is no dead letter 3"), "{ended:?}");
    assert_eq!(retries_in_order(&server).await, [1, 2]);
}

#[tokio::test]
async fn a_locked_retry_is_reported_and_the_others_are_cancelled() {
    let server = start_with_tables().await;
    add_numbered_letters(&server, 3).await;
    assert_eq!(server.run(&REQUEUE_ALL).await.code, Some(0));
    let mut consumer = server.owner.begin().await.unwrap();
    consumer.execute("UPDATE ssbroker.retries SET attempts = 1 WHERE id = 2;", &[]).await.unwrap();

    let ended = server.run(&["jobs", "cancel", "retries-1", "retries-2", "retries-3"]).await;
    consumer.commit().await.unwrap();

    assert!(ended.code == Some(1) && ended.err.contains("another session has locked 1 job"), "{ended:?}");
    assert_eq!(retries_in_order(&server).await, [2]);
    assert_eq!(number(&server, LETTERS).await, 2);
}

#[tokio::test]
async fn end_searches_the_endpoints_only_for_its_pages_if_the_queue_is_enabled() {
    let server = AtServer::start(
        "CREATE QUEUE dbo.Replies; CREATE SERVICE web ON QUEUE dbo.Replies; DECLARE @handle uniqueidentifier; \
         BEGIN DIALOG @handle FROM SERVICE web TO SERVICE 'orders' WITH ENCRYPTION = OFF;",
    )
    .await;
    let searches = || server.emulator().work_counters("ssbroker").endpoint_searches;
    let before = searches();

    let ended = server.run(&["end", "--service", "web"]).await;

    assert_eq!(ended.code, Some(0), "{ended:?}");
    assert_eq!(searches() - before, 2, "one page with the conversation, and an empty page");
}
