//! `feed.retry_schedule`, in both modes.

use std::path::Path;

use ssbroker::activator::check_live;
use ssbroker::activator::config::{self, Reading, Target};
use ssbroker::client::Table;

use super::faults::{fed, handler};
use super::stage::{QUICK, Stage};
use crate::activator::daemon::parse;
use crate::support::require;

const SCHEDULE: &str = r#"feed.retry_schedule = ["1ms", "2d", "1ms"]"#;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow, portable"]
async fn a_failing_message_follows_the_schedule_and_holds_up_no_later_one() {
    require!("python3");
    let follows = async |jobs: bool, (table, name): (Table, &str), failure: &str| {
        let stage = Stage::new().await;
        stage.objects.broker.ensure_tables(&[table]).await.unwrap().into_result().unwrap();
        stage.send_on(&stage.send("bad").await, "good").await;
        let keys = format!("{QUICK}\njobs = {jobs}\n{SCHEDULE}");
        let daemon = stage.python(&handler(failure), &keys);
        let waiting = "attempts = 2 AND DATEDIFF(hour, SYSUTCDATETIME(), due) BETWEEN 47 AND 54";
        stage.until(&format!("SELECT COUNT(*) AS n FROM ssbroker.{name} WHERE {waiting}"), 1).await;
        stage.replies(1).await;
        stage.objects.broker.batch(&format!("UPDATE ssbroker.{name} SET due = '2020-01-01'")).await.unwrap();
        stage.until("SELECT COUNT(*) AS n FROM ssbroker.dead_letters WHERE attempts = 4", 1).await;
        daemon.stop().await;
        let attempts = Vec::from_iter(fed(&stage).into_iter().filter(|line| line != "good 1"));
        assert_eq!(attempts, ["bad 1", "bad 2", "bad 3", "bad 4"], "jobs = {jobs}, {failure}");
    };
    tokio::join!(
        follows(false, (Table::Retries, "retries"), "say(id=i, fail='a bug')"),
        follows(false, (Table::Retries, "retries"), "os._exit(1)"),
        follows(true, (Table::WorkItems, "work_items"), "say(id=i, fail='a bug')"),
    );
}

#[tokio::test]
async fn the_schedule_is_checked_and_converted() {
    let stage = Stage::new().await;
    let convert = |keys: &str| {
        let text = stage.configuration("python3", &[], keys);
        config::convert(Path::new("a.toml"), text.as_bytes(), Reading::default(), Some(Target::Toml))
    };
    let scheduled = stage.parsed("python3", &[], SCHEDULE);
    assert_eq!(parse(&convert(SCHEDULE).unwrap().text), scheduled);
    assert_ne!(stage.parsed("python3", &[], &SCHEDULE.replace("2d", "3d")), scheduled);
    let findings = check_live(&scheduled).await;
    assert!(findings.iter().any(|it| it.text.contains("feed.retry_schedule needs it")), "{findings:?}");
    for (keys, error) in [
        ("feed.retry_schedule = ['8d']", "feed.retry_schedule: '8d' must be 1ms to 7d"),
        ("feed = { retry_schedule = ['5s'], attempts = 2 }", "remove feed.attempts"),
        ("feed = { retry_schedule = ['5s'], retry = '1s' }", "remove feed.retry"),
    ] {
        let faults = convert(keys).unwrap_err();
        assert!(faults.faults().iter().any(|fault| fault.to_string().contains(error)), "{faults:?}");
    }
}
