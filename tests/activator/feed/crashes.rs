//! A crash counts against either the message or the handler program, never both.

use super::faults::{fed, handler, unfit};
use super::stage::{QUICK, Stage};
use crate::activator::daemon::{NO_RELAUNCH, pids};
use crate::activator::site::{cured, until, warning};
use crate::support::require;
use ssbroker::activator::{ProcessRecord, Record};

fn has_backed_off(records: &[Record]) -> bool {
    records.iter().any(|record| matches!(record, Record::Process(ProcessRecord::Pausing { .. })))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow, portable"]
async fn a_handler_that_dies_of_a_message_is_replaced_without_backoff() {
    require!("python3");
    for (dies, keys) in
        [("raise ValueError()", ""), ("sys.exit(0)", ""), ("time.sleep(600)", "timeout = \"2s\"")]
    {
        let stage = Stage::new().await;
        let dialog = stage.send("bad").await;
        stage.send_on(&dialog, "good").await;
        let keys = format!("{NO_RELAUNCH}\n{keys}\nfeed = {{ retry = \"10ms\", attempts = 2 }}");
        let daemon = stage.python(&handler(dies), &keys);
        assert_eq!(stage.replies(1).await[0].1, "good");
        assert_eq!(stage.dead_letters().await[0].1, 2, "{dies}");
        assert!(!has_backed_off(&daemon.stop().await), "{dies}");
    }
}

#[cfg(target_os = "linux")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_exit_between_messages_costs_neither_an_attempt_nor_a_backoff() {
    require!("python3");
    for code in [0, 1] {
        let stage = Stage::new().await;
        let dialog = stage.dialog().await;
        for _ in 0..4 {
            stage.send_on(&dialog, "bad").await;
        }
        let leaves = handler(&format!("say(id=i, done=True); sys.exit({code})"));
        let daemon = stage.python(&leaves, &format!("{NO_RELAUNCH}\nfeed = {{ attempts = 1 }}"));
        daemon.launched(4).await;
        stage.until(&stage.waiting_sql(), 0).await;
        assert_eq!(fed(&stage), ["bad 1"; 4]);
        assert!(stage.dead_letters().await.is_empty());
        let records = daemon.stop().await;
        assert!(!has_backed_off(&records));
        assert_eq!(unfit(&records).is_empty(), code == 0);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_idle_handler_that_exits_badly_at_the_end_of_its_input_is_not_launched_again() {
    require!("python3");
    let stage = Stage::new().await;
    stage.send("good").await;
    let daemon = stage.python(&(handler("pass") + "raise EOFError()"), "feed = { idle = \"0s\" }");
    daemon.outcomes(1).await;
    until(&stage.file("state"), "fed", |app| (app.running == 0 && !app.pending).then_some(())).await;
    assert!(!has_backed_off(&daemon.stop().await));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_first_message_after_a_fix_ends_the_crash_loop() {
    require!("python3");
    let stage = Stage::new().await;
    stage.send("good").await;
    let daemon = stage.python("import no_such_module", &format!("{QUICK}\nfeed = {{ idle = \"1h\" }}"));
    warning(&stage.file("state"), "fed", "crash-loop").await;
    std::fs::write(stage.file("fixed.py"), handler("pass")).unwrap();
    std::fs::rename(stage.file("fixed.py"), stage.file("handler.py")).unwrap();
    cured(&stage.file("state"), "fed", "crash-loop").await;
    assert_eq!(stage.replies(1).await[0].1, "good");
    assert!(pids(&daemon.stop().await).len() >= 3);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn when_every_message_crashes_its_handler_the_feed_pauses_instead_of_the_launches() {
    require!("python3");
    let stage = Stage::new().await;
    for _ in 0..8 {
        stage.send("bad").await;
    }
    let daemon = stage.python(&handler("os._exit(1)"), NO_RELAUNCH);
    warning(&stage.file("state"), "fed", "consumer-paused").await;
    assert!(!has_backed_off(&daemon.stop().await));
    assert!(stage.queue_is_on().await);
}
