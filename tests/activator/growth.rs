//! How many handlers run: each notification starts one more, up to the limit, and no notification is forgotten.

use super::daemon::{Daemon, config, eventually, outcomes, pids, shell, signal};
use super::site::Site;
use crate::support::{Backend, Embedded};
use ssbroker::activator::Record;
use ssbroker::activator::journal::Journal;
use ssbroker::activator::launch::Outcome;
use ssbroker::client::{QueueName, Receiver};
use ssbroker_emulator::{Fault, Trigger};
use std::time::Duration;
use tempfile::TempDir;

#[tokio::test]
async fn each_notification_adds_one_up_to_max_and_one_at_max_waits_for_a_free_slot() {
    let state = TempDir::new().unwrap();
    let daemon = Daemon::start(config(state.path(), &shell("orders", "exec sleep 300", "min = 1\nmax = 2")));
    for expected in [1, 2, 2] {
        daemon.notify("orders").await.unwrap();
        assert_eq!(pids(&daemon.records()).len(), expected, "a notification is done when its launches are");
    }
    assert!(daemon.records().iter().any(|record| matches!(record, Record::AtMax { max: 2, .. })));
    let first = daemon.launched(2).await[0];
    signal(&first.to_string(), "KILL");
    assert_eq!(daemon.launched(3).await.len(), 3);
    let ended = outcomes(&daemon.records());
    // Windows has no signals, and its taskkill decides on the exit code.
    assert!(ended == [Outcome::Signal(9)] || cfg!(windows) && ended.len() == 1, "{ended:?}");
}

#[tokio::test]
async fn min_handlers_start_together() {
    let state = TempDir::new().unwrap();
    let daemon = Daemon::start(config(state.path(), &shell("orders", "exec sleep 300", "min = 3\nmax = 4")));
    daemon.notify("orders").await.unwrap();
    assert_eq!(daemon.launched(3).await.len(), 3);
}

#[tokio::test]
async fn a_notification_for_an_unknown_queue_is_consumed_and_told() {
    let state = TempDir::new().unwrap();
    let daemon = Daemon::start(config(state.path(), &shell("orders", "exit 0", "")));
    daemon.notify("Order").await.unwrap();
    let [Record::Unmatched { nearest: Some(nearest), .. }] = &daemon.records()[..] else {
        panic!("{:?}", daemon.records())
    };
    assert_eq!(nearest, "Sales.dbo.orders");
}

#[tokio::test]
async fn a_hundred_notifications_are_a_hundred_processes_and_none_is_left_in_the_journal() {
    let state = TempDir::new().unwrap();
    let daemon = Daemon::start(config(state.path(), &shell("orders", "exit 0", "max = 100")));
    for _ in 0..100 {
        daemon.notify("orders").await.unwrap();
    }
    assert!(daemon.outcomes(100).await.iter().all(|outcome| *outcome == Outcome::Code(0)));
    assert_eq!(pids(&daemon.stop().await).len(), 100);
    let (_, replay) = eventually("the journal is free", || Journal::open(state.path()).ok()).await;
    assert!(
        replay.running.is_empty() && replay.unfinished.is_empty() && replay.kept.is_empty(),
        "{replay:?}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn the_notifications_of_many_queues_share_one_commit() {
    let queues = ["A", "B", "C", "D"];
    let (state, site) = (TempDir::new().unwrap(), Site::new(&queues).await);
    for queue in queues {
        site.send(queue, 1).await;
    }
    site.embedded.emulator.faults().plan(Trigger::commit().nth(2), Fault::Delay(Duration::from_secs(600)));
    let daemon = site.daemon(state.path(), &queues.map(|it| shell(it, "exec sleep 300", "max = 1")).concat());
    site.drained("Notifications").await;
    assert_eq!(daemon.launched(4).await.len(), 4);
}

/// Case C116: all messages are on one conversation, so a second reader cannot help. The server cannot know that, so one
/// is started. It waits for the locked conversation, and no further reader is started while it waits.
#[tokio::test(flavor = "multi_thread")]
async fn c116_readers_that_cannot_help_are_not_started_one_after_another() {
    let (state, site) =
        (TempDir::new().unwrap(), Site::on(Embedded::with_manual_clock().await, &["Orders"]).await);
    site.run(
        "DECLARE @h uniqueidentifier, @n int = 0; BEGIN DIALOG @h FROM SERVICE [//Orders] TO SERVICE \
         '//Orders' WITH ENCRYPTION = OFF; WHILE @n < 100 BEGIN SEND ON CONVERSATION @h (0x01); SET @n = @n \
         + 1; END",
    )
    .await;
    let daemon = site.daemon(state.path(), &shell("Orders", "exec sleep 300", "max = 16"));
    daemon.launched(1).await;
    // The first handler receives one message per second, all in one transaction. At a commit, the waiting reader could
    // take the conversation. No reader would be waiting for that moment, so the server would ask for another one.
    let mut first = site.owner.begin().await.unwrap();
    let clock = site.embedded.manual_clock().unwrap();
    let mut work_for = async |seconds: u32| {
        for second in 0..seconds {
            let received = first.execute("RECEIVE TOP (1) message_body FROM dbo.Orders;", &[]).await.unwrap();
            assert!(received.first_row().is_some(), "second {second}");
            clock.advance(Duration::from_secs(1));
        }
    };
    work_for(6).await;
    daemon.launched(2).await;
    // The second handler uses one long wait. Between two waits, it would miss many seconds of the fast manual clock.
    let queue = QueueName::in_schema("dbo", "Orders").unwrap();
    let mut second = site.owner.receive(queue).wait(Duration::from_secs(120)).open().await.unwrap();
    begin_waiting(&site, &mut second).await;
    work_for(60).await;
    site.drained("Notifications").await;
    // The daemon handles this notification after any that the server has sent.
    daemon.notify("Orders").await.unwrap();
    assert_eq!(pids(&daemon.records()).len(), 3, "two, and the one for this test's own notification");
}

/// Returns once the reader waits on the server.
async fn begin_waiting(site: &Site, reader: &mut Receiver) {
    let waiting = "SELECT 1 FROM sys.dm_broker_queue_monitors WHERE queue_id = OBJECT_ID('dbo.Orders') AND \
                   tasks_waiting > 0";
    for _ in 0..1_000 {
        assert!(reader.next_within(Duration::from_millis(20)).await.unwrap().is_none());
        if site.run(waiting).await.first_row().is_some() {
            return;
        }
    }
    panic!("the reader does not wait");
}
