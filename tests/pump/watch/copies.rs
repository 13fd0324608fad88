//! A copy stays right when its watch changes: queues that return, deleted dead letters, and another capture mode or key.

use std::time::Duration;

use ssbroker::client::{Broker, HandlerError};
use ssbroker::{Delivery, HandlerResult};

use super::deployments::command;
use super::{MODES, ORDERS, QUEUE, database};
use crate::pump::stage::Stage;

const ROWS: &str = "INSERT INTO dbo.Orders VALUES (1, 0), (2, 0);";
const SEARCH: &str = "ssbroker_watch.Orders_search";
const STALE: &str = "stale (watch-stale)";
const NOTIFICATION: &str = "CREATE USER worker WITHOUT LOGIN; GRANT RECEIVE ON ssbroker_watch.Orders TO worker;
    CREATE QUEUE dbo.Events;
    CREATE SERVICE events ON QUEUE dbo.Events ([http://schemas.microsoft.com/SQL/Notifications/PostEventNotification]);
    CREATE EVENT NOTIFICATION wake ON QUEUE ssbroker_watch.Orders FOR QUEUE_ACTIVATION TO SERVICE 'events', 'current database';";

/// Runs the first command that these remarks suggest.
async fn follow(stage: &Stage, remarks: &str) {
    let suggested = remarks.split("`ssbroker ").nth(1).unwrap_or_else(|| panic!("{remarks}"));
    command(stage, suggested.split('`').next().unwrap()).await;
}

/// Moves `count` events of the queue to the dead letters.
async fn reject(stage: &Stage, queue: &str, count: usize) {
    let reject = async |_: Delivery| -> HandlerResult { Err(HandlerError::refuse("no")) };
    stage.broker.worker(queue, reject).run_until(stage.has(count, "ssbroker.dead_letters")).await.unwrap();
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn a_queue_that_returns_is_stale_until_the_suggested_command_reloads_it() {
    for mode in MODES {
        let stage = database(&format!("{ORDERS} {ROWS}")).await;
        let add = format!("watch add dbo.Orders --capture {mode} --yes");
        command(&stage, &format!("{add} --backfill")).await;
        command(&stage, "watch subscribe Orders search --yes").await;
        assert_eq!(stage.state().await, "healthy");
        for (leave, come_back, queue) in [
            ("watch unsubscribe Orders search --yes", "watch subscribe Orders search --yes", SEARCH),
            (&*format!("{add} --no-queue"), &*format!("{add} --with-queue"), QUEUE),
            ("watch remove Orders --yes", &*add, QUEUE),
        ] {
            command(&stage, leave).await;
            let (_, said) = command(&stage, come_back).await;
            assert!(said.contains(&format!("{queue} has missed events")), "{said}");
            assert!(stage.fail(&["watch", "list", "--check"]).await.contains(STALE), "{come_back}");
            stage.sql(&format!("RECEIVE * FROM {queue};")).await;
            follow(&stage, &said).await;
            assert!(stage.in_order(queue, 3).await.contains(&"t".to_owned()), "{come_back}");
            assert!(!stage.state().await.starts_with("stale"), "{come_back}");
        }
        // The reload of the new watch has not reached the subscriber of the removed one.
        command(&stage, "watch subscribe Orders search --yes").await;
        assert_eq!(stage.state().await, STALE);
        command(&stage, "watch unsubscribe Orders search --yes").await;
        assert_eq!(stage.state().await, "healthy");
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn backfill_reloads_a_restored_queue_and_no_reload_keeps_the_unread_changes() {
    let stage = database(&format!("{ORDERS} {ROWS}")).await;
    let add = "watch add dbo.Orders --capture tracking";
    command(&stage, &format!("{add} --backfill --yes")).await;
    command(&stage, &format!("{add} --no-queue --yes")).await;
    let (_, said) = command(&stage, &format!("{add} --with-queue --backfill")).await;
    assert!(said.contains("empties the copies") && said.contains("missed events"), "{said}");
    command(&stage, &format!("{add} --with-queue --backfill --yes")).await;
    assert_eq!(stage.in_order(QUEUE, 3).await, ["t", "r 1=0", "r 2=0"]);

    command(&stage, &format!("{add} --no-queue --yes")).await;
    command(&stage, &format!("{add} --with-queue --yes")).await;
    stage.sql("ALTER QUEUE ssbroker_internal.pump_queue WITH ACTIVATION (STATUS = OFF);").await;
    tokio::time::sleep(Duration::from_secs(7)).await;
    stage.sql("DELETE FROM dbo.Orders WHERE id = 1;").await;
    command(&stage, "watch refresh Orders --no-reload --yes").await;
    stage.sql("ALTER QUEUE ssbroker_internal.pump_queue WITH ACTIVATION (STATUS = ON);").await;
    assert_eq!(stage.in_order(QUEUE, 1).await, ["d 1"]);
    assert_eq!(stage.state().await, "healthy");
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn deleting_a_dead_event_makes_the_watch_stale_unless_a_reload_has_replaced_it() {
    let stage = database(ORDERS).await;
    stage.watch("dbo.Orders", "trigger", &[]).await;
    stage
        .sql(
            "CREATE LOGIN clerk WITH PASSWORD = N'Just-enough-1'; CREATE USER clerk;
             GRANT SELECT ON ssbroker.dead_letters TO clerk; INSERT INTO dbo.Orders SELECT value, 0 FROM GENERATE_SERIES(1, 3);",
        )
        .await;
    reject(&stage, QUEUE, 3).await;
    stage.sql("UPDATE ssbroker.dead_letters SET cause = N'cancelled';").await;
    assert!(stage.fail(&["watch", "list", "--check"]).await.contains("dead-letters"));

    let connection = format!("{};User ID=clerk;Password=Just-enough-1", stage.backend.connection_string());
    let clerk = Broker::connect(&connection).await.unwrap();
    let letters = clerk.dead_letters();
    let id = letters.list(None, 0, 1).await.unwrap()[0].id;
    assert_eq!(letters.remove(id).await.unwrap_err().server_number(), Some(229));
    let call = "EXEC ssbroker_internal.delete_dead_letters @P1;";
    assert_eq!(clerk.execute(call, &[id.into()]).await.unwrap_err().server_number(), Some(50000));
    stage.sql("GRANT DELETE ON ssbroker.dead_letters TO clerk;").await;
    assert!(letters.remove(id).await.unwrap() && !letters.remove(id).await.unwrap());
    assert_eq!(stage.state().await, STALE);

    command(&stage, "watch refresh Orders --yes").await;
    assert_eq!(stage.in_order(QUEUE, 4).await[0], "t");
    assert_eq!(letters.purge(None, Duration::ZERO).await.unwrap(), 2);
    assert_eq!(stage.state().await, "healthy");

    stage.sql("DELETE FROM dbo.Orders WHERE id = 1;").await;
    for purge in ["dlq purge --older-than 0s", "dlq purge --containing seq"] {
        reject(&stage, QUEUE, 1).await;
        assert!(command(&stage, purge).await.1.contains("events of the watch Orders"));
        let (_, said) = command(&stage, &format!("{purge} --yes")).await;
        assert!(said.contains("1 dead letter removed"), "{said}");
        assert_eq!(stage.state().await, STALE);
        follow(&stage, &said).await;
        assert_eq!(stage.in_order(QUEUE, 3).await[0], "t");
        assert_eq!(stage.state().await, "healthy");
        stage.sql("UPDATE dbo.Orders SET n = n + 1 WHERE id = 2;").await;
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn the_mode_and_the_key_change_in_place_and_remove_names_what_it_drops() {
    let stage = database(&format!("{ORDERS} {ROWS}")).await;
    stage.watch("dbo.Orders", "trigger", &[]).await;
    stage.watch("dbo.Orders", "trigger", &["--as", "other"]).await;
    command(&stage, "watch subscribe Orders search --yes").await;
    stage.sql(NOTIFICATION).await;
    for (options, triggers) in
        [("tracking", 1), ("trigger", 2), ("trigger --key n", 2), ("trigger --key=", 2)]
    {
        let add = format!("watch add dbo.Orders --capture {options}");
        assert!(command(&stage, &add).await.1.contains("empties the copies"), "{options}");
        command(&stage, &format!("{add} --yes")).await;
        for queue in [QUEUE, SEARCH] {
            assert_eq!(stage.in_order(queue, 3).await[0], "t", "{options}");
        }
        assert!(command(&stage, &format!("{add} --yes")).await.1.contains("is up to date"), "{options}");
        assert_eq!(stage.count("sys.triggers WHERE parent_id = OBJECT_ID(N'dbo.Orders')").await, triggers);
        assert_eq!(stage.count("sys.trigger_events WHERE is_first = 1").await, 3);
        assert_eq!(stage.count("sys.change_tracking_databases").await, 1);
        command(&stage, "watch list --check").await;
    }
    for (line, verb) in [("watch remove Orders", "would drop"), ("watch remove Orders --yes", "dropped")] {
        let (_, said) = command(&stage, line).await;
        for object in [
            "the trigger ssbroker_watch_Orders on dbo.Orders",
            "the permission RECEIVE on ssbroker_watch.Orders for worker",
            "the event notification wake",
            "the subscriber search",
            "the queue ssbroker_watch.Orders_search",
        ] {
            assert!(said.contains(&format!("{verb} {object}")), "{said}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_new_mode_loses_no_change_and_keeps_the_order() {
    let stage = database(&format!("{ORDERS} {ROWS}")).await;
    stage.watch("dbo.Orders", "trigger", &[]).await;
    stage.sql("ALTER QUEUE ssbroker_internal.pump_queue WITH ACTIVATION (STATUS = OFF);").await;
    tokio::time::sleep(Duration::from_secs(7)).await;
    for (n, mode) in [(1, "tracking"), (2, "trigger"), (3, "tracking")] {
        stage.sql(&format!("UPDATE dbo.Orders SET n = {n} WHERE id = 1;")).await;
        stage.watch("dbo.Orders", mode, &["--no-reload"]).await;
    }
    stage.sql("DELETE FROM dbo.Orders WHERE id = 1;").await;
    stage.sql("ALTER QUEUE ssbroker_internal.pump_queue WITH ACTIVATION (STATUS = ON);").await;
    assert_eq!(stage.in_order(QUEUE, 4).await, ["u 1=1", "u 1=2", "u 1=3", "d 1"]);
    assert_eq!(stage.state().await, "healthy");
}

#[tokio::test(start_paused = true)]
async fn tracking_warns_of_a_key_with_spellings_and_a_trigger_sends_the_old_one_first() {
    let users = "CREATE TABLE dbo.Users (id varchar(9) COLLATE Latin1_General_CI_AS PRIMARY KEY, n int);";
    let stage = database(&format!("{ORDERS} {users} INSERT INTO dbo.Users VALUES ('Ann', 0);")).await;
    for (options, warns) in [
        ("Orders --capture tracking", false),
        ("Users --capture tracking", true),
        ("Users --capture trigger --yes", false),
    ] {
        let (_, said) = command(&stage, &format!("watch add {options}")).await;
        assert_eq!(said.contains("id has the collation Latin1_General_CI_AS"), warns, "{said}");
    }
    stage
        .sql(
            "MERGE dbo.Users AS t USING (VALUES ('ann ', 1)) AS s (id, n) ON t.n = s.n
             WHEN NOT MATCHED THEN INSERT VALUES (s.id, s.n) WHEN NOT MATCHED BY SOURCE THEN DELETE;",
        )
        .await;
    assert_eq!(stage.in_order("ssbroker_watch.Users", 2).await, [r#"d "Ann""#, r#"c "ann "=1"#]);
}

#[tokio::test(start_paused = true)]
async fn the_suggested_commands_work_for_a_name_that_starts_with_a_hyphen() {
    let stage = database(ORDERS).await;
    stage.watch("dbo.Orders", "trigger", &["--as=-x"]).await;
    let (shown, _) = command(&stage, "watch show --json -- -x").await;
    let shown: serde_json::Value = serde_json::from_str(&shown).unwrap();
    follow(&stage, &format!("`{} --yes`", shown["command"].as_str().unwrap())).await;
    follow(&stage, &command(&stage, "watch subscribe --yes -- -x search").await.1).await;
    stage.sql("DISABLE TRIGGER ALL ON dbo.Orders;").await;
    let cure = stage.finding("watch-trigger-disabled").await.unwrap()["cure"].as_str().unwrap().to_owned();
    follow(&stage, &format!("`{}`", cure.split("  #").next().unwrap())).await;
    assert!(!stage.state().await.starts_with("stale"));
}
