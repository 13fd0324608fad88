//! The scripts of `setup print restored`. The emulator cannot restore, so the tests disable the broker, as a restore does.

use std::process::Output;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use ssbroker::client::Body;
use ssbroker::diagnosis::{Focus, judge};
use ssbroker::{Delivery, HandlerResult};
use tokio_util::task::AbortOnDropHandle;

use super::stage::{Stage, send};
use crate::support::{Embedded, InDatabase};

const COPY: &[&str] = &["--copy", "Shop"];
const QUEUED: &str = "dbo.Inbox WHERE message_type_name = N'DEFAULT'";
const KEY: &str = ", @key = N'k'";
const SCHEDULE: &str = "EXEC ssbroker.schedule @from = N'web', @to = N'orders', @text = N'scheduled'";

async fn restored(stage: &Stage, options: &[&str]) -> Output {
    let script = stage.succeed(&[&["setup", "print", "restored"], options].concat()).await;
    stage.run_with(&["setup", "run", "-"], &script).await
}

async fn restore(stage: &Stage, options: &[&str]) {
    let output = restored(stage, options).await;
    assert!(output.status.success(), "{output:?}");
}

async fn wait(seconds: u64) {
    tokio::time::sleep(Duration::from_secs(seconds)).await;
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn running_senders_use_no_earlier_conversation_and_lose_no_message() {
    let stage = Stage::start().await;
    let sender = stage.broker.sender("web", "orders").key("k");
    stage.sql(&format!("{SCHEDULE}, @name = N'n', @cron = N'0 0 29 2 *';")).await;
    let send_each_way = async || {
        stage.sql(&(send("plain", "").repeat(20) + &send("keyed", KEY))).await;
        stage.succeed(&["schedule", "run", "n"]).await;
        sender.send("DEFAULT", Body::utf16("library")).await.unwrap();
        stage.has(23, QUEUED).await;
    };
    send_each_way().await;
    stage.sql("CREATE TABLE dbo.Used (handle uniqueidentifier); INSERT dbo.Used SELECT conversation_handle FROM dbo.Inbox;").await;
    let with_used_id = format!("{QUEUED} AND conversation_handle IN (SELECT handle FROM dbo.Used)");
    for _ in 0..2 {
        restore(&stage, &[]).await;
        wait(15).await;
        assert_eq!(stage.count(&with_used_id).await, 23);
    }
    stage.receive("dbo.Inbox", 23).await;
    send_each_way().await;
    assert_eq!(stage.count(&with_used_id).await, 0);
    assert_eq!(stage.count("ssbroker_internal.foreign_ends").await, 0);
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn a_key_keeps_its_order_and_a_watch_becomes_stale() {
    let mut stage = Stage::start().await;
    stage.sql("CREATE TABLE dbo.Items (id int PRIMARY KEY);").await;
    stage.succeed(&["watch", "add", "dbo.Items", "--capture", "trigger", "--yes"]).await;
    stage.sql(&send("first", KEY)).await;
    stage.has(1, QUEUED).await;
    stage.set("DISABLE_BROKER").await;
    restore(&stage, &[]).await;
    stage.set("ENABLE_BROKER").await;
    stage.sql(&send("second", KEY)).await;
    wait(15).await;
    assert_eq!(stage.count(QUEUED).await, 1, "another reader could take the second message first");
    assert_eq!(stage.receive("dbo.Inbox", 2).await, ["first", "second"]);
    assert_eq!(stage.count("ssbroker_internal.watch_problems WHERE stale_level = 2").await, 1);
}

#[tokio::test(start_paused = true)]
async fn the_pump_is_woken_after_it_has_lost_its_timer() {
    let mut stage = Stage::start().await;
    stage.sql(&send("later", ", @after_seconds = 3600")).await;
    wait(3).await;
    stage.set("NEW_BROKER").await;
    stage.sql("UPDATE ssbroker_internal.scheduled SET due = SYSUTCDATETIME();").await;
    wait(30).await;
    assert_eq!(stage.count(QUEUED).await, 0);
    restore(&stage, &[]).await;
    stage.has(1, QUEUED).await;
}

#[tokio::test(start_paused = true)]
async fn dialogs_with_an_unread_reply_or_a_pending_message_are_listed_and_kept() {
    let stage = Stage::start().await;
    stage.broker.sender("web", "orders").send("DEFAULT", "question").await.unwrap();
    let reply = "DECLARE @h uniqueidentifier; RECEIVE @h = conversation_handle FROM dbo.Inbox; SEND ON CONVERSATION @h (N'answer');";
    stage.sql(reply).await;
    stage.sql("EXEC ssbroker.set_target N'later', N'shared';").await;
    stage.sql(&send("pending", KEY).replace("orders", "later")).await;
    stage.has(1, "sys.transmission_queue").await;
    let output = restored(&stage, &[]).await;
    assert_eq!(output.status.code(), Some(1), "{output:?}");
    let list = String::from_utf8(output.stdout).unwrap();
    for (place, reason) in [("dbo.Replies", "a reply is unread"), ("sys.transmission_queue", "is pending")] {
        let rows = stage.sql(&format!("SELECT CONVERT(nchar(36), conversation_handle) FROM {place}")).await;
        let handle: String = rows[0].get(0).unwrap();
        assert!(
            list.lines().any(|line| line.to_uppercase().contains(&handle) && line.contains(reason)),
            "{list}"
        );
    }
    assert_eq!(stage.receive("dbo.Replies", 1).await, ["answer"]);
    stage.sql("CREATE SERVICE later ON QUEUE dbo.Inbox ([DEFAULT]);").await;
    assert_eq!(stage.receive("dbo.Inbox", 1).await, ["pending"]);
    restore(&stage, &[]).await;
}

/// The target has replied to one message of a Rust sender, and has received a second one without replying.
async fn with_missing_reply() -> Stage {
    let stage = Stage::start().await;
    let sender = stage.broker.sender("web", "orders").key("k");
    for reply in ["SEND ON CONVERSATION @h (N'answer');", ""] {
        sender.send("DEFAULT", "question").await.unwrap();
        stage
            .sql(&format!(
                "DECLARE @h uniqueidentifier; RECEIVE @h = conversation_handle FROM dbo.Inbox; {reply}"
            ))
            .await;
    }
    stage.receive("dbo.Replies", 1).await;
    stage
}

async fn assert_listed(stage: &Stage, reason: &str) {
    let output = restored(stage, &[]).await;
    assert!(
        !output.status.success() && String::from_utf8_lossy(&output.stdout).contains(reason),
        "{output:?}"
    );
}

#[tokio::test(start_paused = true)]
async fn a_dialog_with_a_missing_reply_is_retired_once_nothing_can_reply() {
    let stage = with_missing_reply().await;
    let open = "sys.conversation_endpoints WHERE far_service = N'orders' AND state = 'CO'";
    let message = "queue_name, service_name, service_contract_name, message_type_name, conversation_handle,
        conversation_group_id, message_sequence_number, attempts";
    let values = "N'[dbo].[Inbox]', N'orders', N'DEFAULT', N'DEFAULT', conversation_handle, NEWID(), 1, 1";

    for (table, columns, more, reason) in [
        ("retries", "due, retries, validation, priority", "'20990101', 0, N'N', 5", "awaits its reply"),
        (
            "work_items",
            "stored, due, validation, priority",
            "'20200101', '20990101', N'N', 5",
            "awaits its reply",
        ),
        ("dead_letters", "parked, cause, reason", "'20200101', N'refused', N''", "requeue or purge"),
    ] {
        let target = "sys.conversation_endpoints WHERE far_service = N'web'";
        stage
            .sql(&format!(
                "INSERT ssbroker.{table} ({message}, {columns}) SELECT {values}, {more} FROM {target};"
            ))
            .await;
        assert_listed(&stage, reason).await;
        assert_eq!(stage.count(open).await, 1);
        stage.sql(&format!("DELETE FROM ssbroker.{table};")).await;
    }

    restore(&stage, &[]).await;
    assert_eq!(stage.count(open).await, 0);
}

#[tokio::test(start_paused = true)]
async fn a_backlog_keeps_even_a_dialog_that_has_had_no_reply_yet() {
    let stage = with_missing_reply().await;
    stage.sql("CREATE SERVICE shop ON QUEUE dbo.Replies;").await;
    stage.broker.sender("shop", "orders").send("DEFAULT", "question").await.unwrap();

    for _ in 0..2 {
        assert_listed(&stage, "awaits its reply").await;
    }

    let reply = "DECLARE @h uniqueidentifier; RECEIVE @h = conversation_handle FROM dbo.Inbox; SEND ON CONVERSATION @h (N'late');";
    stage.sql(reply).await;
    assert_eq!(stage.receive("dbo.Replies", 1).await, ["late"]);
    restore(&stage, &[]).await;
}

#[tokio::test(start_paused = true)]
async fn a_target_in_another_database_is_awaited_until_the_user_says_that_it_has_finished() {
    let stage = Stage::start().await;
    stage.sql("CREATE DATABASE Far; ALTER DATABASE Far SET TRUSTWORTHY ON; ALTER DATABASE Shop SET TRUSTWORTHY ON;").await;
    let in_far = |sql: &str| format!("EXEC (N'USE Far; {sql}');");
    stage.sql(&in_far("CREATE QUEUE Inbox; CREATE SERVICE far ON QUEUE Inbox ([DEFAULT]);")).await;
    stage.sql("EXEC ssbroker.set_target N'far', N'shared';").await;
    let sender = stage.broker.sender("web", "far").key("k");
    for _ in 0..2 {
        sender.send("DEFAULT", "question").await.unwrap();
    }
    stage.has(2, "Far.dbo.Inbox").await;
    stage.sql(&in_far("DECLARE @h uniqueidentifier; RECEIVE @h = conversation_handle FROM Inbox; SEND ON CONVERSATION @h;")).await;
    stage.receive("dbo.Replies", 1).await;

    assert_listed(&stage, "set @remote_has_finished = 1").await;

    let script =
        stage.succeed(&["setup", "print", "restored"]).await.replace("finished bit = 0", "finished bit = 1");
    let output = stage.run_with(&["setup", "run", "-"], &script).await;
    assert!(String::from_utf8_lossy(&output.stdout).contains("retired in Shop: 1"), "{output:?}");
}

#[tokio::test(start_paused = true)]
async fn doctor_prints_the_repair_of_a_copys_event_notifications() {
    let mut stage = Stage::start().await;
    let activation = stage.succeed(&["setup", "print", "activation", "--to-queue", "dbo.Inbox"]).await;
    crate::support::run_script(&stage.broker, &activation).await;
    restore(&stage, COPY).await;
    stage.set("NEW_BROKER").await;

    let stale = judge(&stage.broker.snapshot(None).await.unwrap(), &Focus::default()).findings;
    assert_eq!(stale.iter().filter(|it| it.id == "notification-broker-unknown").count(), 2, "{stale:?}");
    for finding in stale.iter().filter(|it| it.id == "notification-broker-unknown") {
        stage.sql(&finding.cure).await;
    }

    assert!(stage.finding_ids().await.iter().all(|id| !id.starts_with("notification")));
    stage.sql(&send("new", "")).await;
    stage.has(1, "dbo.NotificationQueue WHERE message_type_name LIKE N'%/EventNotification'").await;
}

/// The number of rows in each table that can hold a body. Schedules are paused instead of deleted.
async fn stored(stage: &Stage) -> Vec<(String, usize)> {
    let tables = "SELECT DISTINCT SCHEMA_NAME(t.schema_id) + N'.' + QUOTENAME(t.name) FROM sys.tables AS t
        JOIN sys.columns AS c ON c.object_id = t.object_id WHERE TYPE_NAME(c.user_type_id) = N'varbinary' OR c.name LIKE N'%body%'";
    let mut counts = Vec::new();
    for row in stage.sql(tables).await {
        let table = row.get::<String>(0).unwrap().replace("[schedules]", "schedules WHERE is_paused = 0");
        counts.push((table.clone(), stage.count(&table).await));
    }
    assert!(counts.len() >= 10, "{counts:?}");
    counts
}

/// A database with a disabled broker, and with a message in every place.
async fn full_copy() -> Stage {
    let mut stage = Stage::start().await;
    stage.sql("CREATE TABLE dbo.Items (id int PRIMARY KEY);").await;
    for mode in ["trigger", "tracking"] {
        stage.succeed(&["watch", "add", "dbo.Items", "--capture", mode, "--as", mode, "--yes"]).await;
    }
    let activation = stage.succeed(&["setup", "print", "activation", "--to-queue", "dbo.Inbox"]).await;
    crate::support::run_script(&stage.broker, &activation).await;
    stage.sql(&format!("INSERT dbo.Items VALUES (1); {}", send("queued", ""))).await;
    stage.sql("CREATE QUEUE dbo.Other; CREATE SERVICE other ON QUEUE dbo.Other ([DEFAULT]); EXEC ssbroker.set_target N'other', N'separate';").await;
    stage.sql(&send("separate", "").replace("orders", "other")).await;
    stage.has(1, "ssbroker_watch.tracking").await;
    stage.sql("ALTER QUEUE dbo.Other WITH STATUS = OFF;").await;
    stage.set("DISABLE_BROKER").await;
    stage.succeed(&["watch", "reload", "trigger", "--yes"]).await;
    stage
        .sql(&[send("pending", ""), send("logged", KEY), send("delayed", ", @after_seconds = 5")].concat())
        .await;
    stage
        .sql(&format!(
            "{SCHEDULE}, @name = N'a', @cron = N'* * * * *'; {SCHEDULE}, @name = N'b', @after_seconds = 5;"
        ))
        .await;
    let message = "queue_name, service_name, message_type_name, conversation_handle, message_sequence_number, attempts, message_body";
    let values = "N'[dbo].[Inbox]', N'orders', N'DEFAULT', NEWID(), 0, 1, 0x4100";
    let received = "service_contract_name, conversation_group_id";
    let fill = format!(
        "DECLARE @now datetime2(3) = SYSUTCDATETIME();
        INSERT dbo.Items VALUES (2);
        INSERT ssbroker.delayed_messages (due, from_service_name, to_service_name, message_type_name) VALUES (@now, N'web', N'orders', N'DEFAULT');
        INSERT ssbroker.unsent (noted, from_service_name, to_service_name, contract_name, message_type_name, reason)
            VALUES (@now, N'web', N'orders', N'DEFAULT', N'DEFAULT', N'');
        INSERT ssbroker.retries ({message}, {received}, due, retries, validation, priority) VALUES ({values}, N'DEFAULT', NEWID(), @now, 0, N'N', 5);
        INSERT ssbroker.work_items ({message}, {received}, stored, due, validation, priority, lost_leases)
            VALUES ({values}, N'DEFAULT', NEWID(), @now, @now, N'N', 5, 0);
        INSERT ssbroker.dead_letters ({message}, {received}, parked, cause, reason) VALUES ({values}, N'DEFAULT', NEWID(), @now, N'requeued', N'');
        INSERT ssbroker.finished_jobs ({message}, id, finished, stored, body_length) VALUES ({values}, 77, @now, @now, 2);
        INSERT ssbroker.waiter_messages VALUES (NEWID(), 0, N'DEFAULT', 0x4100);"
    );
    stage.sql(&fill).await;
    for (table, rows) in stored(&stage).await {
        assert!(rows > 0, "{table} can hold a message: fill it here, and empty it in restored-copy.sql");
    }
    stage
}

#[tokio::test(start_paused = true)]
#[ignore = "slow"]
async fn a_copy_with_something_in_every_place_delivers_only_a_new_job() {
    // A Managed Instance enables the broker before the script can run.
    for (before, after) in
        [(None, Some("NEW_BROKER")), (None, Some("ENABLE_BROKER")), (Some("ENABLE_BROKER"), None)]
    {
        let mut stage = full_copy().await;
        if let Some(option) = before {
            stage.set(option).await;
        }
        restore(&stage, COPY).await;
        for (table, rows) in stored(&stage).await {
            assert_eq!(rows, 0, "{table}");
        }
        if let Some(option) = after {
            stage.set(option).await;
        }
        let handled = Arc::new(Mutex::new(Vec::new()));
        let record = Arc::clone(&handled);
        let handler = move |job: Delivery| {
            record.lock().unwrap().push(job.message().body.clone());
            std::future::ready(HandlerResult::Ok(()))
        };
        let _worker = AbortOnDropHandle::new(tokio::spawn(
            stage.broker.worker("dbo.Inbox", handler).jobs(4).run_forever(),
        ));
        stage.sql(&send("new", KEY)).await;
        wait(70).await;
        assert_eq!(*handled.lock().unwrap(), [Body::utf16("new")], "{after:?}");
        for place in [
            "dbo.Other",
            "ssbroker_watch.[trigger]",
            "ssbroker_watch.tracking",
            "ssbroker_internal.foreign_ends",
        ] {
            assert_eq!(stage.count(place).await, 0, "{place}, {after:?}");
        }
        for kept in ["ssbroker.schedules", "ssbroker_internal.watches WHERE stale_level = 2"] {
            assert_eq!(stage.count(kept).await, 2, "{kept}, {after:?}");
        }
        // NEW_BROKER breaks the event notifications by itself.
        if after != Some("NEW_BROKER") {
            assert_eq!(stage.count("sys.event_notifications").await, 2);
            assert_eq!(stage.finding("notification-dead").await, None);
        }
        assert_eq!(stage.count("ssbroker_internal.targets WHERE setting <> 'recorded'").await, 1);
        stage.succeed(&["watch", "refresh", "--all", "--yes"]).await;
        stage.receive("ssbroker_watch.tracking", 3).await;
        stage.receive("ssbroker_watch.[trigger]", 3).await;
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn the_script_for_a_copy_changes_nothing_in_another_database_or_after_an_error() {
    let stage = full_copy().await;
    let before = stored(&stage).await;
    for other in ["tempdb", "Sh'o]p 100% $(x)"] {
        let error = String::from_utf8(restored(&stage, &["--copy", other]).await.stderr).unwrap();
        assert!(error.contains(&format!("the copy {other}, but the connection is to Shop")), "{error}");
    }
    stage
        .sql("CREATE TRIGGER ssbroker.audit ON ssbroker.finished_jobs AFTER DELETE AS THROW 50000, N'no', 1;")
        .await;
    assert!(!restored(&stage, COPY).await.status.success());
    assert_eq!(stored(&stage).await, before);
    assert_eq!(stage.count(QUEUED).await, 1);
}

#[tokio::test(start_paused = true)]
async fn the_scripts_need_db_owner_and_none_of_our_objects() {
    let stage = Stage::empty(InDatabase::create(Embedded::start().await, "Shop").await).await;
    stage.sql("CREATE USER reader WITHOUT LOGIN;").await;
    for options in [&[], COPY] {
        restore(&stage, options).await;
        let script = stage.succeed(&[&["setup", "print", "restored"], options].concat()).await;
        let output =
            stage.run_with(&["setup", "run", "-"], &format!("EXECUTE AS USER = 'reader';\n{script}")).await;
        assert!(String::from_utf8_lossy(&output.stderr).contains("a member of db_owner"), "{output:?}");
    }
    assert!(stage.fail(&["setup", "print", "tables", "--copy", "Shop"]).await.contains("restored"));
    assert!(
        stage.fail(&["setup", "print", "restored", "--to-database", "A"]).await.contains("whole database")
    );
    assert!(
        stage.fail(&["setup", "print", "restored", "--copy", "a\nGO"]).await.contains("not a valid name")
    );
}

#[tokio::test(start_paused = true)]
async fn the_script_that_enables_the_broker_prints_the_fix_for_a_lost_owner() {
    const FIX: &str = "ALTER AUTHORIZATION ON DATABASE::[Shop] TO [sa];";
    let server = InDatabase::create(Embedded::start().await, "Shop").await;
    server.embedded.emulator.faults().orphan_database("Shop").unwrap();
    let stage = Stage::empty(server).await;
    for is_lost in [true, false] {
        let output =
            stage.run_with(&["setup", "run", "-"], include_str!("../../sql/01-enable-broker.sql")).await;
        assert!(output.status.success(), "{output:?}");
        assert_eq!(format!("{output:?}").contains(FIX), is_lost, "{output:?}");
        stage.sql(FIX).await;
    }
}
