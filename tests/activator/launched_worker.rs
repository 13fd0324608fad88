//! A program that uses `Launch`, under a real activator. `tests/client/engine/launched.rs` covers its failure handling.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use ssbroker::activator::control::{Answer, Request, ask};
use ssbroker::activator::launch::{Outcome, WorkerEnd};
use ssbroker::activator::{Record, config};
use ssbroker::{BrokerOptions, Delivery, HandlerResult, Launch, Table};
use tempfile::TempDir;
use tokio::signal::unix::{SignalKind, signal};

use super::daemon::{Daemon, NoReferences, eventually, outcomes, shell};
use super::site::{Site, order};
use crate::support::signals::{self, Signal};

/// Says what the program's handler does before it succeeds.
const WORK: &str = "LAUNCHED_WORK";
const OWN_CONNECTION: &str = "LAUNCHED_CONNECTION";
const PASS: &str = "pass_connection = true";
const RESIDENT: &str = "pass_connection = true\nkind = \"resident\"";

static HAS_SUCCEEDED: AtomicBool = AtomicBool::new(false);

async fn handle(_: Delivery) -> HandlerResult {
    let mut stop = signal(SignalKind::terminate())?;
    fs::write("begun", "yes")?;
    match std::env::var(WORK)?.as_str() {
        "hang" => std::future::pending().await,
        "crash-after-a-success" if HAS_SUCCEEDED.swap(true, Ordering::SeqCst) => {
            signals::send(std::process::id(), Signal::SIGKILL);
            std::future::pending().await
        }
        "outlast-the-signal" => {
            stop.recv().await;
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        _ => {}
    }
    Ok(())
}

#[tokio::test]
#[ignore = "runs as a child process of another test"]
async fn program() {
    if std::env::var_os(WORK).is_none() {
        return;
    }
    let launch = match std::env::var(OWN_CONNECTION) {
        Ok(text) => Launch::connect_with(BrokerOptions::from_connection_string(&text).unwrap()).await,
        Err(_) => Launch::connect().await,
    };
    let launch = launch.inspect_err(|error| fs::write("error", error.to_string()).unwrap()).unwrap();
    assert_eq!(launch.broker().instance().await.unwrap().database, "Sales");

    // This error names the budget, so that no test has to wait for it.
    let too_slow = launch.worker(handle).stopped_within(Duration::ZERO).run_forever().await.unwrap_err();
    fs::write("budget", too_slow.to_string()).unwrap();

    let reason = launch.worker(handle).max_messages(1).run_forever().await.unwrap();
    fs::write("reason", format!("{reason:?}")).unwrap();
}

/// A queue with one message, and a folder for the program's files.
struct Stage {
    site: Site,
    folder: TempDir,
}

impl Stage {
    async fn new() -> Self {
        let site = Site::new(&["orders"]).await;
        site.owner.ensure_tables(&[Table::DeadLetters]).await.unwrap().into_result().unwrap();
        site.send("orders", 1).await;
        Self { site, folder: TempDir::new().unwrap() }
    }

    /// Writes a script that runs `prelude` and then becomes the program.
    fn script(&self, work: &str, prelude: &str) -> PathBuf {
        let (folder, tests) = (self.folder.path(), std::env::current_exe().unwrap());
        let text = format!(
            "cd {folder:?}\nexport {WORK}={work}\n{prelude}\n\
             exec {tests:?} --ignored --exact activator::launched_worker::program\n"
        );
        let path = folder.join("program.sh");
        fs::write(&path, text).unwrap();
        path
    }

    fn start(&self, work: &str, prelude: &str, keys: &str) -> Daemon {
        self.start_command(&format!("exec sh {:?}", self.script(work, prelude)), keys)
    }

    fn start_command(&self, command: &str, keys: &str) -> Daemon {
        self.site.daemon(&self.state(), &shell("orders", command, keys))
    }

    fn state(&self) -> PathBuf {
        self.folder.path().join("state")
    }

    fn start_from_xml(&self, prelude: &str) -> Daemon {
        let text = include_str!("launched_worker.config")
            .replace("CONNECTION", &self.site.embedded.emulator.connection_string("Sales"))
            .replace("SCRIPT", self.script("nothing", prelude).to_str().unwrap());
        let loaded =
            config::parse(Path::new("EAService.config"), Path::new("/"), text.as_bytes(), &NoReferences);
        let mut config = loaded.unwrap().config;
        config.state.dir = self.state();
        Daemon::start(config)
    }

    /// Waits until the program has written a file, and checks its text.
    async fn expect(&self, file: &str, expected: &str) {
        let read = || fs::read_to_string(self.folder.path().join(file)).ok().filter(|text| !text.is_empty());
        let text = eventually(file, read).await;
        assert!(text.contains(expected), "{text}");
    }

    /// Stops the activator once a handler has begun, and returns how many messages are left.
    async fn stop(&self, daemon: Daemon) -> i32 {
        self.expect("begun", "yes").await;
        assert_eq!(outcomes(&daemon.stop().await), [Outcome::Code(0)]);
        self.expect("reason", "Shutdown").await;
        assert!(self.site.run("SELECT attempts FROM ssbroker.attempts").await.first_row().is_none());
        self.site.waiting("orders").await
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn it_exits_when_the_queue_is_empty_with_either_file_format() {
    let (toml, xml) = (Stage::new().await, Stage::new().await);
    let elsewhere = xml.site.embedded.emulator.connection_string("master");
    let daemons = [
        toml.start("nothing", "", PASS),
        xml.start_from_xml(&format!("export {OWN_CONNECTION}='{elsewhere}'")),
    ];

    for (stage, daemon) in [toml, xml].iter().zip(daemons) {
        assert_eq!(daemon.outcomes(1).await[0], Outcome::Code(0));
        stage.expect("reason", "Idle").await;
        assert_eq!(stage.site.waiting("orders").await, 0);
        daemon.stop().await;
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn a_resident_one_stays_when_the_queue_is_empty() {
    let stage = Stage::new().await;
    let daemon = stage.start("nothing", "", RESIDENT);
    stage.site.drained("orders").await;
    tokio::time::sleep(Duration::from_secs(4)).await;
    assert_eq!(stage.stop(daemon).await, 0);
}

#[tokio::test]
async fn a_stop_lets_the_message_finish_with_and_without_the_variable_for_the_grace() {
    for (prelude, keys, budget) in [("", PASS, "40s"), ("unset SSBROKER_STOP_GRACE", RESIDENT, "20s")] {
        let stage = Stage::new().await;
        let daemon = stage.start("outlast-the-signal", prelude, &format!("{keys}\nstop_grace = \"50s\""));
        assert_eq!(stage.stop(daemon).await, 0);
        stage.expect("budget", &format!("a budget of {budget}")).await;
    }
}

#[tokio::test]
async fn a_message_that_outlasts_the_budget_returns_without_an_attempt() {
    let stage = Stage::new().await;
    let daemon = stage.start("hang", "export SSBROKER_STOP_GRACE=100", PASS);
    assert_eq!(stage.stop(daemon).await, 1);
}

#[tokio::test]
async fn a_feed_and_a_missing_connection_string_are_explained() {
    let stage = Stage::new().await;
    let daemon = stage.start("nothing", "exec 3>&1 >/dev/null", "kind = \"feed\"");
    stage.expect("error", "kind = \"launch\"").await;
    daemon.stop().await;

    let stage = Stage::new().await;
    let daemon = stage.start_from_xml("");
    stage.expect("error", "Launch::connect_with").await;
    daemon.stop().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn crashes_between_successes_do_not_add_up() {
    let stage = Stage::new().await;
    stage.site.run("ALTER QUEUE dbo.orders WITH POISON_MESSAGE_HANDLING (STATUS = OFF);").await;
    stage.site.send("orders", 3).await;
    let keys = format!("{PASS}\nbackoff = {{ first = '50ms', give_up_after = 2 }}");
    let daemon = stage.start("crash-after-a-success", "", &keys);

    let crash = Outcome::Signal(9);
    assert_eq!(daemon.outcomes(4).await[..4], [crash, crash, crash, Outcome::Code(0)]);
    assert_eq!(stage.site.waiting("orders").await, 0);
    daemon.stop().await;
    assert_eq!(fs::read_dir(stage.folder.path().join("state/reports")).unwrap().count(), 0);
}

#[tokio::test]
async fn the_history_shows_a_crash_that_a_pipe_hides() {
    let stage = Stage::new().await;
    stage.site.send("orders", 1).await;
    let daemon =
        stage.start_command(&format!("sh {:?} | cat", stage.script("crash-after-a-success", "")), PASS);
    assert_eq!(daemon.outcomes(1).await[0], Outcome::Code(0));

    let request = Request::History { app: "orders".to_owned(), count: 9 };
    let Answer::History(runs) = ask(&stage.state(), request).await.unwrap() else { panic!("no history") };
    assert_eq!(runs.last().unwrap().worker, Some(WorkerEnd::Failed));
    daemon.stop().await;
}

#[tokio::test]
async fn a_pause_stops_a_resident_worker_without_a_signal() {
    let stage = Stage::new().await;
    let daemon = stage.start("nothing", "", RESIDENT);
    stage.site.drained("orders").await;

    order(&stage.state(), Request::Pause { app: None }).await;
    assert_eq!(daemon.outcomes(1).await, [Outcome::Code(0)]);
    stage.expect("reason", "Shutdown").await;
    assert!(!daemon.stop().await.iter().any(|record| matches!(record, Record::Terminating { .. })));
}

#[tokio::test]
async fn a_change_while_no_activator_ran_replaces_an_adopted_worker_without_a_signal() {
    let stage = Stage::new().await;
    let keys = format!("{RESIDENT}\nmax = 2");
    let first = stage.start("nothing", "", &keys);
    stage.site.drained("orders").await;
    let outdated = first.launched(1).await[0];
    first.crash().await;

    let second = stage.start("nothing", "", &format!("{keys}\nenv = {{ RELEASE = '2' }}"));
    let has_exited = |record: &Record| matches!(record, Record::Exited { pid, .. } if *pid == Some(outdated));
    second.until(|records| records.iter().any(has_exited).then_some(())).await;
    stage.expect("reason", "Shutdown").await;

    assert!(!second.records().iter().any(|record| matches!(record, Record::Terminating { .. })));
    assert!(outcomes(&second.stop().await).len() > 1, "no process has replaced it");
}

#[tokio::test]
async fn a_pause_says_how_many_other_programs_still_run() {
    let stage = Stage::new().await;
    let daemon = stage.start_command("exec sleep 600", "kind = 'resident'\nmin = 2\nmax = 2");
    daemon.launched(2).await;

    let answer = order(&stage.state(), Request::Pause { app: None }).await;
    assert!(answer.starts_with("paused: orders\norders: 2 other programs still running;"), "{answer}");
    daemon.stop().await;
}
