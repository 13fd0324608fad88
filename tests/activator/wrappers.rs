//! A program behind a start script, which dies of the signal at once, still gets one signal and its `stop_grace`.
//! The tools that it runs get the signal only when it has exited.

use super::daemon::{Daemon, config, is_running, number_in, outcomes, pids, shell, text};
use super::site::order;
use crate::support::{require, until};
use ssbroker::activator::Record;
use ssbroker::activator::control::{self, Answer, Request};
use std::fs;
use std::path::PathBuf;
use tempfile::TempDir;

/// Notes each signal, and works until the file `ready` is removed.
const PROGRAM: &str = "trap 'echo 1 >> signals' TERM; echo $$ > ready
    while [ -e ready ]; do sleep 0.05; done; echo 'last words' >&2";

struct Folder(TempDir);

impl Folder {
    fn new() -> Self {
        let folder = Self(TempDir::new().unwrap());
        fs::write(folder.at("program"), PROGRAM).unwrap();
        folder
    }

    fn at(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn app(&self, wrapper: &str, keys: &str) -> String {
        shell("orders", &format!("cd {:?}; {wrapper} sh program; exit $?", self.0.path()), keys)
    }

    fn daemon(&self, wrapper: &str, keys: &str) -> Daemon {
        Daemon::start(config(&self.at("state"), &self.app(wrapper, keys)))
    }

    /// Returns the process id of the program.
    async fn launch(&self, daemon: &Daemon) -> u32 {
        daemon.notify("orders").await.unwrap();
        number_in(&self.at("ready")).await
    }

    /// Checks that the launch outlasts its script and keeps its slot, and then lets the program finish.
    async fn finish_after_signal(&self, daemon: &Daemon) {
        let script = daemon.launched(1).await[0];
        until("the signal", || self.at("signals").exists() && !is_running(script)).await;
        daemon.notify("orders").await.unwrap();
        assert_eq!((pids(&daemon.records()), outcomes(&daemon.records())), (vec![script], vec![]));

        fs::remove_file(self.at("ready")).unwrap();
        daemon.outcomes(1).await;
        assert!(!has_killed(&daemon.records()));
    }

    /// Crashes an activator that waits for the program after its script has died. Returns the process ids of both.
    async fn crash_during_stop(&self) -> (u32, u32) {
        let daemon = self.daemon("", "");
        let program = self.launch(&daemon).await;
        let script = daemon.launched(1).await[0];

        daemon.request_stop().await;
        until("the signal", || self.at("signals").exists() && !is_running(script)).await;
        daemon.crash().await;
        (script, program)
    }
}

fn has_killed(records: &[Record]) -> bool {
    records.iter().any(|record| matches!(record, Record::Killing { .. }))
}

#[tokio::test]
async fn a_stop_signals_the_program_once_and_keeps_its_last_output() {
    let folder = Folder::new();
    let daemon = folder.daemon("", "");
    folder.launch(&daemon).await;

    daemon.request_stop().await;
    folder.finish_after_signal(&daemon).await;
    daemon.stopped().await;

    assert_eq!(fs::read_to_string(folder.at("signals")).unwrap(), "1\n");
    let mut files = fs::read_dir(folder.at("state/runs")).unwrap();
    assert!(files.any(|file| fs::read_to_string(file.unwrap().path()).unwrap().ends_with("last words\n")));
}

#[tokio::test]
async fn a_stop_reaches_an_adopted_program_in_another_process_group() {
    let folder = Folder::new();
    let first = folder.daemon("timeout 300", "");
    folder.launch(&first).await;
    first.crash().await;

    let second = folder.daemon("timeout 300", "");
    second.request_stop().await;
    folder.finish_after_signal(&second).await;
    second.stopped().await;
}

#[tokio::test]
async fn a_successor_lets_a_program_finish_whose_script_has_died() {
    let folder = Folder::new();
    let (script, _) = folder.crash_during_stop().await;

    let successor = folder.daemon("", "");
    assert_eq!(successor.launched(1).await, [script]);
    folder.finish_after_signal(&successor).await;
    successor.launched(2).await;
    assert_eq!(fs::read_to_string(folder.at("signals")).unwrap(), "1\n");
}

#[tokio::test]
async fn a_successor_kills_a_program_that_does_not_finish_without_its_script() {
    let folder = Folder::new();
    let (script, program) = folder.crash_during_stop().await;

    let successor = folder.daemon("", "stop_grace = '100ms'");
    assert_eq!(successor.launched(1).await, [script]);
    successor.launched(2).await;
    assert!(!is_running(program));
}

#[tokio::test]
async fn a_renamed_application_waits_for_the_slot_of_the_program() {
    let folder = Folder::new();
    let (file, before) = (folder.at("activator.toml"), text(&folder.at("state"), &folder.app("", "")));
    fs::write(&file, &before).unwrap();
    let (daemon, reload) = Daemon::of_file(&file);
    folder.launch(&daemon).await;

    fs::write(&file, before.replace("name = \"orders\"", "name = \"renamed\"")).unwrap();
    reload.reload().await;
    folder.finish_after_signal(&daemon).await;
    daemon.launched(2).await;
}

#[tokio::test]
async fn a_program_that_outlasts_the_grace_is_killed_before_the_activator_exits() {
    for (wrapper, keys) in [("", "legacy = true"), ("timeout 300", "")] {
        let folder = Folder::new();
        let daemon = folder.daemon(wrapper, &format!("stop_grace = '200ms'\n{keys}"));
        let program = folder.launch(&daemon).await;

        assert!(has_killed(&daemon.stop().await));
        assert!(!is_running(program));
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn a_timeout_waits_for_the_program() {
    let folder = Folder::new();
    let daemon = folder.daemon("", "timeout = '5s'");
    folder.launch(&daemon).await;
    folder.finish_after_signal(&daemon).await;
}

/// Catches the signal, and exits when its tool has finished or the file `leave` exists.
const READER_WITH_TOOL: &str = "import os, signal, subprocess, time
signal.signal(signal.SIGTERM, lambda *_: open('asked', 'a').write('1'))
tool = subprocess.Popen(['sh', 'program'])
while tool.poll() is None and not os.path.exists('leave'):
    time.sleep(0.02)";

#[tokio::test]
async fn a_tool_gets_the_signal_only_when_its_program_has_exited() {
    require!("python3");
    // The last script outlives the signal, and then its program too.
    for (before, after) in
        [("exec", ""), ("", ""), ("trap true TERM;", "; while [ -e ready ]; do sleep 0.05; done")]
    {
        let folder = Folder::new();
        fs::write(folder.at("reader.py"), READER_WITH_TOOL).unwrap();
        let script = format!("cd {:?}; {before} python3 reader.py{after}; exit", folder.0.path());
        let daemon = Daemon::start(config(&folder.at("state"), &shell("orders", &script, "")));
        let tool = folder.launch(&daemon).await;

        daemon.request_stop().await;
        until("the program's signal", || folder.at("asked").exists()).await;
        tokio::time::sleep(std::time::Duration::from_millis(200)).await;
        assert!(is_running(tool) && !folder.at("signals").exists(), "{script}");

        fs::write(folder.at("leave"), "").unwrap();
        until("the tool's signal", || folder.at("signals").exists()).await;
        fs::remove_file(folder.at("ready")).unwrap();
        assert!(!has_killed(&daemon.stopped().await), "{script}");
        assert_eq!(
            ["asked", "signals"].map(|name| fs::read_to_string(folder.at(name)).unwrap()),
            ["1", "1\n"]
        );
    }
}

#[tokio::test]
async fn only_a_restart_by_name_replaces_a_reader_and_it_waits_for_the_slot() {
    for keys in ["", "kind = 'resident'"] {
        let folder = Folder::new();
        let (daemon, state) = (folder.daemon("", keys), folder.at("state"));
        folder.launch(&daemon).await;
        super::site::until(&state, "orders", |app| app.children.first().map(drop)).await;

        let without_name = control::ask(&state, Request::Restart { app: None }).await.unwrap();
        assert!(
            matches!(&without_name, Answer::Error(text) if text.contains("skipped orders")),
            "{without_name:?}"
        );
        assert!(!daemon.records().iter().any(|record| matches!(record, Record::Terminating { .. })));

        let answer = order(&state, Request::Restart { app: Some("orders".to_owned()) }).await;
        assert!(answer.contains("interrupts a program that does not catch the signal"), "{answer}");
        folder.finish_after_signal(&daemon).await;
        daemon.launched(2).await;
    }
}

#[tokio::test]
async fn a_restart_of_a_paused_reader_says_that_its_successor_waits() {
    let folder = Folder::new();
    let (daemon, state) = (folder.daemon("", ""), folder.at("state"));
    let app = || Some("orders".to_owned());
    folder.launch(&daemon).await;
    order(&state, Request::Pause { app: app() }).await;
    super::site::until(&state, "orders", |app| app.children.first().filter(|_| app.paused).map(drop)).await;

    let answer = order(&state, Request::Restart { app: app() }).await;
    assert!(answer.contains("starting none until you resume"), "{answer}");
    folder.finish_after_signal(&daemon).await;
    order(&state, Request::Resume { app: app() }).await;
    daemon.launched(2).await;
}
