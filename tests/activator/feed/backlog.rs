//! A feed starts handlers for its backlog without waiting for notifications.

use super::faults::handler;
use super::stage::Stage;
use crate::activator::site::until;
use crate::support::require;
use ssbroker::activator::{ProcessRecord, Record};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_backlog_doubles_the_busy_handlers_up_to_max() {
    require!("python3");
    let stage = Stage::new().await;
    for _ in 0..12 {
        stage.send("bad").await;
    }
    let daemon = stage.python(&handler("time.sleep(600)"), "max = 10\nstop_grace = \"1ms\"");
    until(&stage.file("state"), "fed", |app| {
        (app.children.iter().filter(|child| child.busy_seconds.is_some()).count() == 10).then_some(())
    })
    .await;
    let starts_several = |record: &Record| {
        matches!(record, Record::Process(ProcessRecord::KeepingAlive { starting: 2.., .. }))
    };
    assert!(daemon.stop().await.iter().any(starts_several));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_backlog_in_one_conversation_stops_the_growth_at_the_first_idle_handler() {
    require!("python3");
    let stage = Stage::new().await;
    let dialog = stage.send("bad").await;
    stage.send_on(&dialog, "behind it").await;
    let keys = "max = 10\nstop_grace = \"1ms\"\nfeed = { batch = 1, idle = \"1h\" }";
    let daemon = stage.python(&handler("time.sleep(600)"), keys);
    // Each request for the status also makes the activator check the backlog.
    until(&stage.file("state"), "fed", |app| {
        app.children.iter().find(|it| it.busy_seconds >= Some(2)).map(drop)
    })
    .await;
    let records = daemon.stop().await;
    let grows = |record: &&Record| matches!(record, Record::Process(ProcessRecord::KeepingAlive { .. }));
    assert!(records.iter().filter(grows).count() <= 1, "{records:#?}");
}
