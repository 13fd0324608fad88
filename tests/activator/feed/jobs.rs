//! Feeds with `jobs = true`.

use ssbroker::client::Table;

use super::faults::{fed, handler};
use super::stage::{QUICK, Stage};
use crate::activator::site::{until, warning};

const JOBS: &str = "SELECT COUNT(*) AS n FROM ssbroker.work_items";

async fn stage_with(texts: &[&str]) -> Stage {
    let stage = Stage::new().await;
    stage.objects.broker.ensure_tables(&[Table::WorkItems]).await.unwrap().into_result().unwrap();
    let dialog = stage.dialog().await;
    for text in texts {
        stage.send_on(&dialog, text).await;
    }
    stage
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_job_that_hangs_waits_or_crashes_holds_up_no_other_of_its_conversation() {
    for trouble in ["time.sleep(600)", "say(id=i, retry='1h')", "say(id=i, fail='a bug')", "os._exit(1)"] {
        let stage = stage_with(&["bad", "one", "two"]).await;
        let daemon = stage.python(&handler(trouble), "jobs = true\nmax = 2\nstop_grace = \"0s\"");
        assert_eq!(stage.replies(2).await.len(), 2);
        let counted = |app: &ssbroker::activator::status::AppStatus| {
            (app.jobs_running? + app.jobs_waiting? == 1).then_some(())
        };
        until(&stage.file("state"), "fed", counted).await;
        daemon.stop().await;
        let free = stage.number(&format!("{JOBS} WHERE lease IS NULL AND lost_leases = 0")).await;
        assert_eq!((free, stage.dead_letters().await.len()), (1, 0), "{trouble}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn explicit_attempts_end_in_a_dead_letter() {
    let stage = stage_with(&["bad"]).await;
    let keys = format!("{QUICK}\njobs = true\nfeed = {{ attempts = 2, retry = \"10ms\" }}");
    let daemon = stage.python(&handler("say(id=i, fail='a bug')"), &keys);
    stage.until("SELECT COUNT(*) AS n FROM ssbroker.dead_letters", 1).await;
    assert_eq!(stage.dead_letters().await, [("bad".to_owned(), 2, "a bug".to_owned())]);
    assert_eq!((fed(&stage), stage.number(JOBS).await), (vec!["bad 1".to_owned(), "bad 2".to_owned()], 0));
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_waiting_job_keeps_no_handler_is_reported_after_an_hour_and_launches_one_when_due() {
    let stage = stage_with(&["bad"]).await;
    let postpones = handler("say(id=i, retry='1h') if m['attempt'] == 1 else say(id=i, done=True)");
    let daemon = stage.python(&postpones, &format!("{QUICK}\njobs = true\nfeed = {{ idle = \"0s\" }}"));
    daemon.outcomes(1).await;
    let change = async |columns: &str| {
        stage.objects.broker.batch(&format!("UPDATE ssbroker.work_items SET {columns}")).await.unwrap()
    };
    change("attempts = 9, first_failed = DATEADD(hour, -1, first_failed)").await;
    warning(&stage.file("state"), "fed", "jobs-failing").await;
    change("due = stored").await;
    stage.until(JOBS, 0).await;
    assert_eq!(fed(&stage), ["bad 1", "bad 10"]);
    daemon.stop().await;
}
