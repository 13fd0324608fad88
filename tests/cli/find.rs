//! `ssbroker find`, and the jobs in `ssbroker queues`.

use serde_json::Value;
use ssbroker::client::{Body, Envelope, Table};

use super::at_server::AtServer;
use super::stored::tables_on_any_server;
use crate::conformance::session::Session;
use crate::conformance::sql::Sql;
use crate::support::{Backend, Ended, run_script, until_number};

const MESSAGE: &str = "queue_name, service_name, message_type_name, conversation_handle, message_sequence_number, attempts, \
                       message_body";
const VALUES: &str = "N'[dbo].[OrderQueue]', N'//shop/orders', N'//shop/new', NEWID(), 0, 1";
const PASSWORD: &str = "Just-enough-1";

/// A database with all tables, in which each place but the queue holds a message for Ann.
pub(super) async fn start_with_messages() -> AtServer {
    let server = tables_on_any_server().await;
    server
        .owner
        .ensure_tables(&[Table::WorkItems, Table::SendProcedure])
        .await
        .unwrap()
        .into_result()
        .unwrap();
    let send =
        "@from = N'//shop/web', @to = N'//shop/orders', @contract = N'//shop/order', @type = N'//shop/new'";
    let received = "service_contract_name, conversation_group_id";
    let fill = format!(
        "DECLARE @h uniqueidentifier, @now datetime2(3) = SYSUTCDATETIME(), @later datetime2(3) = DATEADD(day, 1, SYSUTCDATETIME());
        EXEC ssbroker.send {send}, @text = N'ann: delayed', @after_seconds = 86400;
        EXEC ssbroker.schedule {send}, @name = N'reminder', @text = N'ann: named', @after_seconds = 86400;
        INSERT ssbroker.delayed_messages (due, from_service_name, to_service_name, message_type_name, message_body)
            VALUES (@later, N'//shop/web', N'//shop/orders', N'//shop/new', CAST('ann: library' AS varbinary(99)));
        BEGIN DIALOG @h FROM SERVICE [//shop/web] TO SERVICE '//nowhere' WITH ENCRYPTION = OFF;
        SEND ON CONVERSATION @h (N'ann: pending');
        INSERT ssbroker.unsent (noted, from_service_name, to_service_name, contract_name, message_type_name, reason, message_body)
            VALUES (@now, N'//shop/web', N'//gone', N'c', N't', N'no service', CAST(N'ann: unsent' AS varbinary(99)));
        INSERT ssbroker.retries ({MESSAGE}, {received}, due, retries, validation, priority)
            VALUES ({VALUES}, CAST('ann: retry' AS varbinary(99)), N'c', NEWID(), @later, 0, N'N', 5);
        INSERT ssbroker.work_items ({MESSAGE}, {received}, stored, due, validation, priority, lost_leases, last_reason)
            VALUES ({VALUES}, CAST(N'ann: <job>' AS varbinary(99)), N'c', NEWID(), @now, @later, N'N', 5, 0, N'no mail');
        INSERT ssbroker.dead_letters ({MESSAGE}, {received}, parked, cause, reason)
            VALUES ({VALUES}, CAST(N'ann: dead' AS varbinary(99)), N'c', NEWID(), @now, N'refused', N'spam');
        EXEC ssbroker.set_jobs N'dbo.OrderQueue', @keep_seconds = 86400;
        INSERT ssbroker.finished_jobs ({MESSAGE}, id, finished, stored, body_length)
            VALUES ({VALUES}, CAST(N'ann: finished' AS varbinary(99)), 77, @now, @now, 26);"
    );
    server.batch(&fill).await;
    server
}

async fn send(server: &AtServer, bodies: impl IntoIterator<Item = Body>) {
    server.owner.share_dialogs("//shop/orders");
    let sender = server.owner.sender("//shop/web", "//shop/orders").contract("//shop/order").key(1);
    let mut count = 0;
    for body in bodies {
        sender.send("//shop/new", body).await.unwrap();
        count += 1;
    }
    until_number(&server.owner, "SELECT COUNT(*) FROM dbo.OrderQueue", |found| found >= count).await;
}

fn lines(ended: &Ended) -> Vec<Value> {
    assert_eq!(ended.code, Some(0), "{ended:?}");
    ended.out.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

/// Each match as its place and its text.
fn matches(ended: &Ended) -> Vec<String> {
    let text = |line: &Value| {
        format!("{} {}", line["place"].as_str().unwrap(), line["body"]["text"].as_str().unwrap())
    };
    lines(ended).iter().map(text).collect()
}

async fn run_as(server: &AtServer, role: &str, arguments: &[&str]) -> Ended {
    run_script(&server.owner, include_str!("../../sql/18-roles.sql")).await;
    let user = server.backend.create_user(role, PASSWORD);
    let create = format!(
        "IF USER_ID(N'{role}') IS NULL BEGIN {user} ALTER ROLE ssbroker_{role} ADD MEMBER {role}; END"
    );
    server.batch(&create).await;
    server.run_as(arguments, role, PASSWORD).await
}

#[tokio::test]
async fn a_text_is_found_in_every_place_and_encoding_beside_an_open_transaction() {
    let server = start_with_messages().await;
    let wrapped = Envelope::new(Body::utf8("ann: größe 5%")).header("to", "carol").unwrap();
    send(&server, [wrapped.into(), Body::utf16("bob: größe 5x")]).await;
    let open = Session::open(&server.backend.connection_string(), None, "").await;
    let lock = "UPDATE ssbroker.work_items SET attempts = 2; UPDATE ssbroker.dead_letters SET attempts = 2;";
    open.begin_transaction().await;
    open.run(lock, &[]).await;

    let ended = server.run(&["find", "ann:", "--json"]).await;
    let expected = [
        "scheduled ann: named",
        "scheduled ann: delayed",
        "scheduled ann: library",
        "pending ann: pending",
        "unsent ann: unsent",
        "queue ann: größe 5%",
        "retry ann: retry",
        "job ann: <job>",
        "dead-letter ann: dead",
        "finished ann: finished",
    ];
    assert_eq!((matches(&ended), &*ended.err), (expected.map(str::to_owned).to_vec(), ""));
    let queues = Vec::from_iter(lines(&ended).iter().map(|line| line["queue"] == "[dbo].[OrderQueue]"));
    assert_eq!(queues, [true, true, true, false, false, true, true, true, true, true]);
    let delayed: Vec<_> =
        lines(&ended).iter().filter_map(|line| Some(line["delayed_id"].as_str()?[..4].to_owned())).collect();
    assert_eq!(delayed, ["sql-", "lib-"]);
    for (text, count) in [("größe", 2), ("5%", 1), ("ANN", 0), ("carol", 0), ("'; --", 0)] {
        assert_eq!(lines(&server.run(&["find", text, "--json"]).await).len(), count, "{text}");
    }
    let table = server.run(&["find", "<job>"]).await;
    assert!(table.out.contains("waiting") && table.out.contains("ann: <job>"), "{table:?}");
    assert_eq!(server.run(&["find", ""]).await.code, Some(2));
}

#[tokio::test]
async fn what_was_not_searched_or_shown_is_reported() {
    let server = start_with_messages().await;
    send(&server, [Body::utf8(format!("x{}the end", "ä".repeat(40_000)))]).await;
    let long = lines(&server.run(&["find", "the end", "--json"]).await).remove(0);
    assert!(long["is_body_cut"] == true && long["body"]["text"].as_str().unwrap().ends_with('ä'));

    let more = "UPDATE ssbroker.finished_jobs SET body_length = 5000; DECLARE @n int = 0; WHILE @n < 100 BEGIN SET @n += 1; \
                INSERT ssbroker.unsent (noted, from_service_name, to_service_name, contract_name, message_type_name, reason, \
                message_body) VALUES (SYSUTCDATETIME(), N'a', N'b', N'c', N't', N'r', CAST('ann: unsent' AS varbinary(99))); END";
    server.batch(more).await;
    let ended = server.run(&["find", "unsent", "--json"]).await;
    assert_eq!(lines(&ended).len(), 100);
    assert!(
        ended.err.contains("more than 100 matches") && ended.err.contains("first 4,000 bytes"),
        "{ended:?}"
    );

    for (role, gaps) in [
        (
            "monitor",
            [
                "the jobs (ssbroker.work_items), for which this login needs the role ssbroker_consumer",
                "the transmission queue",
                "cannot see",
            ],
        ),
        ("consumer", ["only the rows of its own queues", "the schedules", "cannot see"]),
    ] {
        let ended = run_as(&server, role, &["find", "ann:", "--json"]).await;
        assert!(lines(&ended).is_empty() && gaps.iter().all(|gap| ended.err.contains(gap)), "{ended:?}");
    }
}

#[tokio::test]
async fn a_database_without_our_tables_is_searched_completely() {
    let server = AtServer::on_any_server(super::messages::SHOP).await;
    send(&server, [Body::utf16("ann")]).await;
    let ended = server.run(&["find", "ann", "--json"]).await;
    assert_eq!((matches(&ended), &*ended.err), (vec!["queue ann".to_owned()], ""));
}

#[tokio::test]
async fn queues_shows_a_pause_also_to_a_monitor_and_the_jobs_of_a_renamed_queue() {
    let server = start_with_messages().await;
    server.batch("EXEC ssbroker.set_jobs N'dbo.OrderQueue', @paused = 1").await;
    let shown = "PAUSED, 0 running, 1 waiting";
    for ended in [
        server.run(&["queues"]).await,
        server.run(&["top", "--rounds", "1"]).await,
        run_as(&server, "monitor", &["queues"]).await,
    ] {
        assert!(
            ended.out.lines().any(|line| line.contains("OrderQueue") && line.contains(shown)),
            "{ended:?}"
        );
    }
    server.batch("EXEC sp_rename 'dbo.OrderQueue', 'Mails'").await;
    let ended = server.run(&["queues"]).await;
    assert!(ended.err.contains("[dbo].[OrderQueue] does not exist, but has 1 job"), "{ended:?}");
}

#[tokio::test]
async fn a_job_that_has_only_lost_its_lease_is_listed_with_that_cause() {
    let server = start_with_messages().await;
    let lose = "UPDATE ssbroker.work_items SET last_reason = NULL, lease = NEWID(), leased_until = stored, due = stored";
    server.batch(lose).await;
    let ended = server.run(&["jobs", "list"]).await;
    assert!(ended.out.contains("its lease ran out"), "{ended:?}");
}
