//! The rules of the delivery engine, as they apply to a feed-mode handler.

use super::faults::{handler, unfit};
use super::stage::{QUICK, Stage, lines};
use crate::support::require;
use ssbroker::activator::Record;

const DEAD_LETTERS: &str = "SELECT COUNT(*) AS n FROM [ssbroker].[dead_letters]";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_backlog_behind_an_error_is_handled_and_replies_to_the_failed_dialog_cost_nothing() {
    require!("python3");
    let stage = Stage::new().await;
    let dialog = stage.dialog().await;
    dialog.send_many(&stage.objects.messages(120)).await.unwrap();
    dialog.end_with_error(7, "cancelled").await.unwrap();
    let daemon = stage.python(&handler("pass"), QUICK);
    stage.until("SELECT COUNT(*) AS n FROM sys.conversation_endpoints WHERE state = 'ER'", 0).await;
    assert!(unfit(&daemon.stop().await).is_empty());
    assert_eq!((lines(&stage.file("log")).len(), stage.number(DEAD_LETTERS).await), (120, 0));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_end_waits_for_the_unread_messages_and_a_reply_goes_out_with_a_dead_letter() {
    require!("python3");
    let stage = Stage::new().await;
    let dialog = stage.send("bad").await;
    dialog.send_many(&stage.objects.messages(120)).await.unwrap();
    let rejects = "say(id=i, reply={'type': reply, 'body': {'text': 'no'}}, end=True, dead='a bad order')";
    let daemon = stage.python(&handler(rejects), QUICK);
    assert_eq!(stage.replies(121).await[0].1, "no");
    stage.until("SELECT COUNT(*) AS n FROM sys.conversation_endpoints WHERE state = 'DI'", 1).await;
    assert_eq!(stage.number(DEAD_LETTERS).await, 1);
    daemon.stop().await;
}

#[cfg(target_os = "linux")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_handler_that_fails_before_it_reads_a_message_is_not_charged_for_it() {
    require!("python3");
    for program in ["import time; time.sleep(0.1)", "import sys, time; sys.stdin.readline(); time.sleep(0.1)"]
    {
        let stage = Stage::new().await;
        stage.send("good").await;
        let daemon = stage.python(program, &format!("{QUICK}\nfeed = {{ attempts = 1 }}"));
        daemon.until(|records: &[Record]| (unfit(records).len() >= 3).then_some(())).await;
        daemon.stop().await;
        assert_eq!((stage.number(&stage.waiting_sql()).await, stage.number(DEAD_LETTERS).await), (1, 0));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_handler_that_dies_is_charged_although_its_child_keeps_the_pipe_open() {
    require!("python3");
    let stage = Stage::new().await;
    stage.send("bad").await;
    let dies = handler("import subprocess; subprocess.Popen(['sleep', '60']); os._exit(1)");
    let daemon = stage.python(&dies, &format!("{QUICK}\nfeed = {{ attempts = 1 }}"));
    stage.until(DEAD_LETTERS, 1).await;
    assert!(stage.dead_letters().await[0].2.contains("ended with exit code 1"));
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_requeued_letter_reaches_a_handler_that_has_to_be_launched_for_it() {
    require!("python3");
    let stage = Stage::new().await;
    stage.send("bad").await;
    let fixed = stage.file("fixed").display().to_string();
    let decides = format!("say(id=i, done=True) if os.path.exists('{fixed}') else say(id=i, dead='a bug')");
    let daemon = stage.python(&handler(&decides), &format!("{QUICK}\nfeed = {{ idle = \"0s\" }}"));
    stage.until(DEAD_LETTERS, 1).await;
    daemon.until(|records: &[Record]| crate::activator::daemon::outcomes(records).pop()).await;
    std::fs::write(&fixed, "").unwrap();
    let letters = stage.objects.broker.dead_letters();
    letters.hand_back(letters.list(None, 0, 1).await.unwrap()[0].id).await.unwrap();
    stage.until(DEAD_LETTERS, 0).await;
    daemon.stop().await;
    assert_eq!(lines(&stage.file("log")).len(), 2);
}
