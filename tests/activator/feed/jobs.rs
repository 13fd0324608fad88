//! Feeds with `jobs = true`.

use ssbroker::activator::control::Request;
use ssbroker::activator::launch::Outcome;
use ssbroker::client::Table;

use super::faults::{fed, handler};
use super::stage::{QUICK, Stage};
use crate::activator::daemon::{Daemon, NO_RELAUNCH, outcomes};
use crate::activator::site::{order, until, warning};
use crate::support::require;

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
#[ignore = "slow, portable"]
async fn a_job_that_hangs_waits_or_crashes_holds_up_no_other_of_its_conversation() {
    require!("python3");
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
    require!("python3");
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
    require!("python3");
    let stage = stage_with(&["bad"]).await;
    let fails_once = handler("say(id=i, fail='a bug') if m['attempt'] == 1 else say(id=i, done=True)");
    let daemon = stage
        .python(&fails_once, &format!("{QUICK}\njobs = true\nfeed = {{ idle = \"0s\", retry = \"1h\" }}"));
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

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restart_replaces_a_handler_that_hangs_and_counts_no_attempt() {
    require!("python3");
    let stage = stage_with(&["bad"]).await;
    let hangs_once = handler("time.sleep(600) if m['attempt'] == 1 else say(id=i, done=True)");
    let keys = "jobs = true\nstop_grace = \"1ms\"\nhang.after = \"1s\"\nfeed.attempts = 1";
    let (daemon, state) = (stage.python(&hangs_once, keys), stage.file("state"));
    crate::support::until("the first attempt", || !fed(&stage).is_empty()).await;
    assert!(warning(&state, "fed", "handler-hangs").await.cure.contains("activator restart"));
    assert!(order(&state, Request::Restart { app: None }).await.contains("killing 1 hanging handler"));
    stage.until(JOBS, 0).await;
    assert_eq!((fed(&stage).len(), stage.dead_letters().await.len()), (2, 0));
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow, portable"]
async fn a_process_that_keeps_failing_is_replaced_in_both_modes() {
    require!("python3");
    for jobs in [true, false] {
        let stage = stage_with(&["bad"; 3]).await;
        let works_once =
            handler("n += 1; say(id=i, done=True) if n == 1 else say(id=i, fail='out of memory')");
        let keys = format!(
            "{NO_RELAUNCH}\njobs = {jobs}\nfeed = {{ attempts = 20, retry = \"1ms\", idle = \"1h\" }}"
        );
        let daemon = stage.python(&format!("n = 0{works_once}"), &keys);
        until(&stage.file("state"), "fed", |app| (app.handled == Some(3)).then_some(())).await;
        assert_eq!(fed(&stage).len(), 3 + 2 * 5, "jobs = {jobs}");
        assert_eq!(outcomes(&daemon.stop().await), [Outcome::Code(0); 3]);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn during_an_outage_the_replacement_is_kept() {
    require!("python3");
    let stage = stage_with(&["bad"; 30]).await;
    let daemon = stage.python(&handler("say(id=i, fail='down')"), "jobs = true\nfeed.retry = \"1h\"");
    stage.until(&format!("{JOBS} WHERE attempts = 1"), 30).await;
    let app = until(&stage.file("state"), "fed", |app| Some(app.clone())).await;
    assert_eq!((app.launches, app.failures, fed(&stage).len()), (2, 0, 30));
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_lower_max_and_disabling_stop_busy_feeds_after_their_message() {
    require!("python3");
    let stage = stage_with(&["bad"; 6]).await;
    let [program, log] = ["handler.py", "log"].map(|name| stage.file(name).display().to_string());
    let waits = "while not os.path.exists(log + '.go'): time.sleep(0.01)\n        say(id=i, done=True)";
    std::fs::write(&program, handler(waits)).unwrap();
    let configure = |keys: &str| {
        let keys = format!("jobs = true\nstop_grace = \"5s\"\nfeed.idle = \"1h\"\n{keys}");
        std::fs::write(
            stage.file("new.toml"),
            stage.configuration("python3", &[&program, &stage.objects.reply, &log], &keys),
        )
        .unwrap();
        std::fs::rename(stage.file("new.toml"), stage.file("activator.toml")).unwrap();
    };
    configure("min = 3\nmax = 3");
    let (daemon, reload) = Daemon::of_file(&stage.file("activator.toml"));
    crate::support::until("three busy handlers", || fed(&stage).len() == 3).await;

    configure("max = 1");
    reload.reload().await;
    std::fs::write(stage.file("log.go"), "").unwrap();
    assert_eq!(daemon.outcomes(2).await, [Outcome::Code(0); 2]);
    until(&stage.file("state"), "fed", |app| (app.handled == Some(6) && app.running == 1).then_some(()))
        .await;

    configure("max = 1\nenabled = false");
    reload.reload().await;
    daemon.outcomes(3).await;
    stage.send("good").await;
    configure("max = 1");
    stage.replies(1).await;
    assert_eq!(fed(&stage).len(), 7);
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_paused_queue_stops_its_feeds_and_the_activator_stands_in_for_them() {
    require!("python3");
    const SEEN: &str = "SELECT COUNT(consumer_seen) AS n FROM ssbroker.job_queues";
    let (stage, keys) = (stage_with(&["one"]).await, "jobs = true\nmax = 1\nfeed.idle = \"1h\"");
    let (daemon, state) = (stage.python(&handler("pass"), keys), stage.file("state"));
    let run = async |sql: &str| drop(stage.objects.broker.batch(sql).await.unwrap());
    let set = "DECLARE @queue nvarchar(300) = (SELECT queue_name FROM ssbroker.job_queues); EXEC ssbroker.set_jobs @queue,";
    stage.replies(1).await;
    stage.until(SEEN, 1).await;

    run(&format!("{set} @paused = 1")).await;
    assert!(warning(&state, "fed", "jobs-paused").await.cure.contains("ssbroker jobs resume"));
    assert_eq!(daemon.outcomes(1).await, [Outcome::Code(0)]);
    stage.send("two").await;
    // Two polls of the activator pass.
    for _ in 0..2 {
        run("UPDATE ssbroker.job_queues SET consumer_seen = NULL").await;
        stage.until(SEEN, 1).await;
    }
    assert_eq!(until(&state, "fed", |app| Some(app.launches)).await, 1);

    run(&format!("{set} @paused = 0")).await;
    assert_eq!(stage.replies(1).await[0].1, "two");
    daemon.stop().await;
}
