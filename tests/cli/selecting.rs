//! The selector of `jobs`, `dlq` and `unsent`: searching, cancelling in every place, and erasing.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use serde_json::{Value, json};
use ssbroker::{Broker, Delivery, HandlerResult, Message};

use super::at_server::AtServer;
use super::jobs::{add_jobs, start_with_jobs};
use super::teams::{PASSWORD, run_as, start_with_teams};
use crate::support::{Backend, Ended, until};

const CONSUMER: &str = "red_consumer";

pub(super) async fn expect(server: &AtServer, login: &str, line: &str, code: i32) -> Ended {
    let ended = run_as(server, login, line).await;
    assert_eq!(ended.code, Some(code), "{line}: {ended:?}");
    ended
}

/// One key of each row that the owner gets.
async fn column(server: &AtServer, line: &str, key: &str) -> Value {
    let ended = expect(server, "sa", &format!("{line} --json"), 0).await;
    ended.out.lines().map(|row| serde_json::from_str::<Value>(row).unwrap()[key].clone()).collect()
}

/// Resumes the queue, and returns its first jobs in the order in which one handler gets them.
async fn first_jobs(server: &AtServer, count: usize) -> Vec<Message> {
    expect(server, CONSUMER, "jobs resume dbo.red", 0).await;
    let seen = Arc::new(Mutex::new(Vec::new()));
    let shared = seen.clone();
    let handler = move |delivery: Delivery| {
        shared.lock().unwrap().push(delivery.message().clone());
        async { HandlerResult::Ok(()) }
    };
    let worker = server.owner.worker("dbo.red", handler).jobs(1);
    let worker = tokio::spawn(worker.run_until(std::future::pending::<()>()));
    until("the jobs have run", || seen.lock().unwrap().len() >= count).await;
    worker.abort();
    seen.lock().unwrap()[..count].to_vec()
}

#[tokio::test]
async fn a_text_matches_the_escapes_of_each_json_library() {
    let server = start_with_jobs().await;
    for body in [
        r#"N'{"a":"ü/+😀"}'"#,
        r#"'{"a":"\u00fc/+\ud83d\ude00"}'"#,
        r#"N'{"a":"ü\/+😀"}'"#,
        r#"'{"a":"\u00fc\/+\ud83d\ude00"}'"#,
        r#"N'{"a":"\u00FC/\u002B\uD83D\uDE00"}'"#,
        r#"N'{"a":"C:\\\"ü/+😀\"!"}'"#,
        r#"'{"a":"\u00dc/+\ud83d\ude00"}'"#,
    ] {
        add_jobs(&server, &format!("VALUES ({body}, N'no')")).await;
    }
    for (text, ids) in [
        ("ü/+😀", json!([1, 2, 3, 4, 5, 6])),
        ("\"ü/+😀\"", json!([1, 2, 3, 4, 5])),
        ("\"a\":\"ü/", json!([1, 2, 3, 4, 5])),
        ("C:\\\"ü", json!([6])),
    ] {
        assert_eq!(column(&server, &format!("jobs list --containing {text}"), "id").await, ids, "{text}");
        assert_eq!(column(&server, &format!("find {text}"), "id").await, ids, "{text}");
    }
    expect(&server, "sa", &format!("find {}", "<".repeat(1_000)), 2).await;
}

#[tokio::test]
async fn a_text_matches_the_escapes_of_xml() {
    let server = start_with_jobs().await;
    for body in [
        "(SELECT N'Ö''B&Co' AS a FOR XML PATH(''))",
        "(SELECT N'Ö''B&Co' AS a FOR XML RAW)",
        "N'<a>Ö&apos;B&amp;Co</a>'",
        "'<a>&#214;''B&amp;Co &lt;7&gt;</a>'",
        "N'<a>Ö''B&amp;amp;Co</a>'",
    ] {
        add_jobs(&server, &format!("SELECT {body}, N'no'")).await;
    }
    for (text, ids) in [
        ("Ö'B&Co", json!([1, 2, 3, 4])),
        (">Ö'B&Co<", json!([1, 3])),
        ("\"Ö'B&Co\"", json!([2])),
        ("<7>", json!([4])),
    ] {
        assert_eq!(column(&server, &format!("jobs list --containing {text}"), "id").await, ids, "{text}");
        assert_eq!(column(&server, &format!("find {text}"), "id").await, ids, "{text}");
    }
}

#[tokio::test]
async fn find_matches_the_name_of_a_schedule() {
    let server = start_with_teams(&["red"]).await;
    server.batch("UPDATE ssbroker_internal.schedules SET message_body = 0x").await;
    for login in ["sa", CONSUMER] {
        assert!(expect(&server, login, "find early", 0).await.out.contains("yearly"), "{login}");
    }
}

#[tokio::test]
#[ignore = "slow, portable"]
async fn the_recipe_for_erasing_previews_and_spares_a_longer_address() {
    let server = start_with_teams(&["red"]).await;
    add_jobs(
        &server,
        r#"VALUES (N'{"to":"ann@example.com"}', N'no'), (N'{"to":"joann@example.com"}', N'no')"#,
    )
    .await;
    expect(&server, "sa", "jobs cancel 2 3", 0).await;

    let recipe = include_str!("../../docs/operations/erasing.md");
    let mut has_previewed = false;
    for line in recipe.lines().filter_map(|line| line.trim().strip_prefix("ssbroker ")) {
        assert!(has_previewed || !line.contains("--yes"), "{line}");
        has_previewed |= line.contains("purge");
        expect(&server, "sa", &shlex::split(line).unwrap().join(" "), 0).await;
    }
    let left = column(&server, "find ann@example.com", "body").await;
    assert_eq!(left, json!([{"text": r#"{"to":"joann@example.com"}"#, "encoding": "utf-16"}]));
}

#[tokio::test]
async fn the_recipe_for_erasing_names_every_table_with_a_body_or_an_error() {
    let server = super::at_server::AtServer::start("SELECT 1;").await;
    crate::support::run_script(&server.owner, &server.run(&["setup", "print", "tables"]).await.out).await;
    let columns = "SELECT SCHEMA_NAME(t.schema_id) + N'.' + t.name, c.name
        FROM sys.tables AS t JOIN sys.columns AS c ON c.object_id = t.object_id
        WHERE TYPE_NAME(c.system_type_id) IN (N'varbinary', N'nvarchar', N'varchar', N'xml')";

    let mut tables = std::collections::BTreeSet::new();
    for row in server.batch(columns).await.into_rows() {
        let (table, column) = (row.get::<String>(0).unwrap(), row.get::<String>(1).unwrap());
        let may_quote =
            ["body", "error", "reason", "rejection", "stderr"].iter().any(|word| column.contains(word));
        // An operator writes the reason for a pause, and ssbroker the reason why a watch is stale.
        if may_quote && !["pause_reason", "stale_reason"].contains(&column.as_str()) {
            tables.insert(table);
        }
    }
    for expected in ["ssbroker.runs", "ssbroker.waiters", "ssbroker_internal.rejections"] {
        assert!(tables.contains(expected), "{expected} was not installed: {tables:?}");
    }

    let recipe = include_str!("../../docs/operations/erasing.md");
    tables.retain(|table| !recipe.contains(&format!("`{table}`")));
    assert!(tables.is_empty(), "docs/operations/erasing.md does not name {tables:?}");
}

#[tokio::test]
async fn only_find_searches_stack_traces_and_first_errors() {
    let server = start_with_jobs().await;
    add_jobs(&server, "VALUES (N'x', N'KeyError\nStack trace:\nin smtp.py'), (N'x', N'failed:\nSMTP')").await;
    server.batch("UPDATE ssbroker.work_items SET first_reason = N'ann' WHERE id = 2").await;
    assert_eq!(column(&server, "find smtp.py", "id").await, json!([1]));
    assert_eq!(column(&server, "find ann", "id").await, json!([2]));
    assert_eq!(column(&server, "jobs list --error smtp", "id").await, json!([2]));
    expect(&server, "sa", "jobs cancel --all --yes", 0).await;
    assert_eq!(column(&server, "dlq list --error smtp", "id").await, json!([2]));
}

#[tokio::test]
async fn a_bare_id_is_a_job_and_a_prefix_names_another_table() {
    let server = start_with_teams(&["red"]).await;
    assert_eq!(column(&server, "jobs list", "id").await, json!([1, "requeued-2", "retries-1"]));
    expect(&server, CONSUMER, "jobs cancel 2", 1).await;
    assert_eq!(expect(&server, CONSUMER, "jobs cancel retries-1 lib-1", 0).await.out, "Cancelled 2 jobs.\n");
    assert_eq!(column(&server, "jobs list", "id").await, json!([1, "requeued-2"]));
    assert_eq!(column(&server, "find requeued", "job_id").await, json!(["requeued-2"]));
}

#[tokio::test]
async fn a_consumer_cancels_in_every_place_and_can_undo_it() {
    let server = start_with_teams(&["red"]).await;
    let listed = expect(&server, CONSUMER, "jobs cancel --containing sale", 0).await;
    assert!(listed.out.contains("sale reminder") && listed.err.contains("3 delayed jobs"), "{listed:?}");
    let ended = expect(&server, CONSUMER, "jobs cancel --containing sale --yes", 0).await;
    assert!(ended.out == "Cancelled 7 jobs.\n" && ended.err.contains("\"yearly\""), "{ended:?}");
    assert_eq!(column(&server, "schedule list", "name").await, json!(["yearly"]));
    assert_eq!(column(&server, "dlq list --cause failed", "id").await, json!([1]));

    expect(&server, CONSUMER, "dlq requeue --cause cancelled --containing sale --yes", 0).await;
    let jobs = first_jobs(&server, 7).await;
    // A webhook-id consists of these two.
    let ids: BTreeSet<_> = jobs.iter().map(|job| (job.conversation, job.sequence_number)).collect();
    let bodies: BTreeSet<_> = jobs.iter().map(|job| job.body.to_text().unwrap()).collect();
    assert_eq!((ids.len(), bodies.len()), (7, 7));
}

#[tokio::test]
async fn a_cancellation_fails_if_it_leaves_a_match_or_cannot_check() {
    let server = start_with_teams(&["red"]).await;
    let mut open = server.owner.begin().await.unwrap();
    open.execute("UPDATE ssbroker.delayed_messages SET order_key = N'x' WHERE id = 1", &[]).await.unwrap();
    let ended = expect(&server, CONSUMER, "jobs cancel --all --yes", 1).await;
    assert!(ended.err.contains("1 delayed message") && ended.err.contains("1 pending message"), "{ended:?}");
    open.commit().await.unwrap();

    // As in schema version 4.
    server.batch("DROP PROCEDURE ssbroker.incoming_jobs").await;
    for login in [CONSUMER, "sa"] {
        let ended = expect(&server, login, "jobs cancel --containing library --yes", 1).await;
        assert!(ended.err.contains("setup upgrade"), "{ended:?}");
    }
    expect(&server, "sa", "jobs cancel --containing other --yes", 0).await;
}

#[tokio::test]
async fn a_filter_spares_ordered_queues_and_messages_for_another_database() {
    let server = start_with_teams(&["red"]).await;
    server.batch("EXEC ssbroker.set_target N'red', N'shared'").await;
    server.batch("UPDATE ssbroker.delayed_messages SET broker_instance = NEWID()").await;
    assert_eq!(
        expect(&server, "sa", "jobs cancel --containing library --yes", 0).await.out,
        "Cancelled 0 jobs.\n"
    );
    server.batch("DELETE ssbroker.job_queues; DELETE ssbroker.work_items").await;
    for line in ["jobs cancel --all --yes", "jobs cancel --all --queue dbo.red --yes"] {
        assert_eq!(expect(&server, "sa", line, 1).await.out, "Cancelled 0 jobs.\n");
    }
}

#[tokio::test]
async fn a_match_for_a_queue_without_a_consumer_of_jobs_is_spared_and_reported() {
    let server = start_with_teams(&["red", "blue"]).await;
    let of_blue = "WHERE queue_name = N'[dbo].[blue]'";
    server
        .batch(&format!("DELETE ssbroker.work_items {of_blue}; DELETE ssbroker.job_queues {of_blue}"))
        .await;
    let skipped = "1 matching message for [dbo].[blue]";
    for (text, reason) in [("backlog", skipped), ("library", skipped), ("retry", "only by id")] {
        let ended = expect(&server, "sa", &format!("jobs cancel --containing {text} --yes"), 1).await;
        assert!(ended.out == "Cancelled 1 job.\n" && ended.err.contains(reason), "{ended:?}");
    }
    expect(&server, "sa", "jobs cancel --containing recurring --yes", 0).await;
    // Without a text, only the pending message for red is an error.
    let all = expect(&server, "sa", "jobs cancel --all --yes", 1).await;
    let errors: Vec<_> = all.err.lines().filter(|line| line.starts_with("error:")).collect();
    assert!(matches!(errors[..], [only] if only.contains("1 pending message for [dbo].[red]")), "{all:?}");
    assert!(all.err.contains("for [dbo].[blue], which is not known as a job queue"), "{all:?}");
    expect(&server, "sa", "jobs set dbo.blue --keep 1d", 0).await;
    let named = expect(&server, "sa", "jobs cancel --queue dbo.blue --containing library --yes", 0).await;
    assert_eq!(named.out, "Cancelled 1 job.\n");
}

#[tokio::test]
async fn the_procedure_reaches_only_the_callers_queue() {
    let server = start_with_teams(&["red", "blue"]).await;
    let red = Broker::connect(&server.backend.connection_of(CONSUMER, PASSWORD)).await.unwrap();
    let list = "EXEC ssbroker.incoming_jobs N'dbo.blue'";
    assert!(red.batch(list).await.unwrap_err().to_string().contains("RECEIVE"));
    let rows = server.batch(list).await.into_rows();
    let keys: Vec<u8> =
        rows.iter().filter_map(|row| row.get::<Option<Vec<u8>>>(7).unwrap()).flatten().collect();
    // A reminder that was replaced after the listing stays too.
    server.batch("UPDATE ssbroker_internal.schedules SET message_body = 0x01").await;
    for (broker, queue, count) in [(&red, "dbo.red", 0), (&server.owner, "dbo.blue", 2)] {
        let values = [queue.into(), keys.as_slice().into()];
        let results = broker.execute("EXEC ssbroker.incoming_jobs @P1, @P2", &values).await.unwrap();
        assert_eq!(results.first_row().unwrap().get::<i32>(0).unwrap(), count);
    }
}

#[tokio::test]
#[ignore = "slow, portable"]
async fn priorities_survive_several_cancellations() {
    let server = start_with_teams(&["red"]).await;
    expect(&server, CONSUMER, "jobs cancel --containing other --yes", 0).await;
    assert_eq!(column(&server, "find backlog", "place").await, json!(["queue"]));
    for level in [5, 1, 9, 7] {
        let send = format!(
            "CREATE SERVICE s{level} ON QUEUE dbo.red ([DEFAULT]);
            CREATE BROKER PRIORITY p{level} FOR CONVERSATION SET (LOCAL_SERVICE_NAME = s{level}, PRIORITY_LEVEL = {level});
            DECLARE @h uniqueidentifier;
            BEGIN DIALOG @h FROM SERVICE red_web TO SERVICE 's{level}' WITH ENCRYPTION = OFF;
            SEND ON CONVERSATION @h (N'mail');
            SEND ON CONVERSATION @h (N'sale');"
        );
        server.batch(&send).await;
        expect(&server, CONSUMER, "jobs cancel --containing sale --yes", 0).await;
    }
    let order = server.batch("SELECT priority FROM ssbroker.work_items ORDER BY due, id").await.into_rows();
    assert_eq!(order.iter().map(|row| row.get::<i32>(0).unwrap()).collect::<Vec<_>>(), [9, 7, 5, 1]);
    assert_eq!(first_jobs(&server, 1).await[0].priority, 9);
}

#[tokio::test]
#[ignore = "slow, portable"]
async fn a_purge_lists_until_it_is_confirmed_and_deletes_only_its_selection() {
    let server = start_with_teams(&["red", "blue"]).await;
    for (group, text) in [("dlq", "dead"), ("jobs", "finished"), ("unsent", "unsent")] {
        let services = async || column(&server, &format!("find {text}"), "service").await;
        for wrong in ["--yes", "--queue dbo.red --yes", "--containing= --yes", "1 --all --yes"] {
            expect(&server, "sa", &format!("{group} purge {wrong}"), 2).await;
        }
        expect(&server, "sa", &format!("{group} purge 999 --yes"), 1).await;
        let purge = format!("{group} purge --containing red-secret");
        expect(&server, "sa", &format!("{purge} --older-than 1h --yes"), 0).await;
        assert_eq!(expect(&server, "sa", &purge, 0).await.out.lines().count(), 2);
        assert_eq!(services().await.as_array().unwrap().len(), 2);
        let ended = expect(&server, "sa", &format!("{purge} --yes"), 0).await;
        assert!(ended.err.lines().last().unwrap().starts_with("1 "), "{ended:?}");
        assert_eq!(services().await, json!(["blue"]));
    }
    assert!(expect(&server, "sa", "dlq purge 2 3 --yes", 1).await.err.contains("1 requeued letter"));
    assert_eq!(column(&server, "dlq list", "id").await, json!([2, 4]));
}

#[tokio::test]
async fn a_purge_fails_for_a_misspelt_queue_but_reaches_a_dropped_one() {
    let server = start_with_teams(&["red"]).await;
    for (group, table) in [("dlq", "dead_letters"), ("jobs", "finished_jobs")] {
        let purge = format!("{group} purge --queue dbo.gone --containing secret --yes");
        expect(&server, "sa", &purge, 1).await;
        expect(&server, "sa", &format!("{group} purge --queue dbo.gone --older-than 1d --yes"), 0).await;
        server.batch(&format!("UPDATE ssbroker.{table} SET queue_name = N'[dbo].[gone]'")).await;
        let ended = expect(&server, "sa", &purge, 0).await;
        assert!(ended.err.lines().last().unwrap().starts_with("1 "), "{ended:?}");
    }
}

#[tokio::test]
async fn a_message_that_is_left_out_does_not_seem_to_be_gone() {
    let server = start_with_teams(&["red"]).await;
    for (line, code, text) in [
        ("jobs list lib-1", 2, "is a delayed message"),
        ("dlq requeue 1 --containing other", 1, "does not match"),
        ("dlq purge --all --yes", 0, "skipping 1 requeued letter"),
    ] {
        let ended = expect(&server, CONSUMER, line, code).await;
        assert!(ended.err.contains(text), "{ended:?}");
    }
}

#[tokio::test]
async fn a_purge_mentions_a_letter_that_has_moved_to_the_retries() {
    let server = start_with_teams(&["red"]).await;
    assert!(!expect(&server, CONSUMER, "dlq purge --containing dead", 0).await.err.contains("skipping"));
    expect(&server, CONSUMER, "dlq requeue 1", 0).await;
    let ended = expect(&server, CONSUMER, "dlq purge --containing dead --yes", 0).await;
    assert!(ended.err.contains("skipping 1 matching message in the retries"), "{ended:?}");
}
