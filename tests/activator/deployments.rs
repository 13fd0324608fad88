//! `restart` launches the release that a deployment has just configured, and stops nothing if that cannot start.

use super::daemon::{Daemon, eventually, is_running, text};
use super::site::{order, until};
use ssbroker::activator::control::{self, Answer, Request};
use std::fs;
use std::path::PathBuf;
use tempfile::TempDir;

const RESIDENT: &str = "kind = 'resident'";
const BROKEN_SECTION: &str = "[[app]]\nname = 'unfinished'";

/// A folder with releases of a program, and the configuration that names one of them.
struct Deployment {
    folder: TempDir,
}

impl Deployment {
    /// Starts an activator with the release `first`, and returns the id of its process too.
    async fn start() -> (Self, Daemon, u32) {
        let deployment = Self { folder: TempDir::new().unwrap() };
        deployment.copy("first");
        deployment.configure("first", RESIDENT);

        let (daemon, _) = Daemon::of_file(&deployment.at("activator.toml"));
        let pid = daemon.launched(1).await[0];
        deployment.started(1).await;
        until(&deployment.at("state"), "orders", |app| (app.running == 1).then_some(())).await;
        (deployment, daemon, pid)
    }

    fn at(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn script(&self, release: &str) -> PathBuf {
        self.at(&format!("{release}.sh"))
    }

    fn copy(&self, release: &str) {
        let script = format!("echo {release} >> {:?}\nexec sleep 300\n", self.at("started"));
        fs::write(self.script(release), script).unwrap();
    }

    fn application(&self, name: &str, release: &str, keys: &str) -> String {
        format!(
            "[[app]]\nname = '{name}'\ncommand = 'sh'\nargs = [{:?}]\n\
             on = {{ database = 'Sales', schema = 'dbo', queue = '{name}' }}\n{keys}\n",
            self.script(release)
        )
    }

    fn configure(&self, release: &str, keys: &str) {
        self.save(&self.application("orders", release, keys));
    }

    fn save(&self, applications: &str) {
        fs::write(self.at("draft"), text(&self.at("state"), applications)).unwrap();
        fs::rename(self.at("draft"), self.at("activator.toml")).unwrap();
    }

    /// Waits until this many processes have started, and returns their releases.
    async fn started(&self, count: usize) -> Vec<String> {
        let read = || {
            let started = fs::read_to_string(self.at("started")).ok()?;
            let releases: Vec<String> = started.lines().map(str::to_owned).collect();
            (releases.len() >= count).then_some(releases)
        };
        eventually("a process starts", read).await
    }

    async fn restart(&self) -> String {
        order(&self.at("state"), Request::Restart { app: Some("orders".to_owned()) }).await
    }

    /// Returns the error of a restart that must fail.
    async fn failed_restart(&self, app: Option<&str>) -> String {
        let request = Request::Restart { app: app.map(str::to_owned) };
        match control::ask(&self.at("state"), request).await.unwrap() {
            Answer::Error(reason) => reason,
            other => panic!("{other:?}"),
        }
    }
}

#[tokio::test]
async fn a_restart_launches_the_release_that_was_saved_a_moment_ago() {
    let (deployment, daemon, _) = Deployment::start().await;

    deployment.copy("second");
    deployment.configure("second", RESIDENT);
    assert!(deployment.restart().await.contains("replacing 1 handler"));

    assert_eq!(deployment.started(2).await, ["first", "second"]);
    daemon.stop().await;
}

#[tokio::test]
async fn a_missing_program_or_a_rejected_file_fails_the_restart_and_stops_nothing() {
    let (deployment, daemon, pid) = Deployment::start().await;

    deployment.configure("second", RESIDENT);
    let error = deployment.failed_restart(Some("orders")).await;
    assert!(error.starts_with("orders was not restarted: program "), "{error}");
    assert!(error.ends_with("second.sh does not exist"), "{error}");

    deployment.configure("first", &format!("{RESIDENT}\n{BROKEN_SECTION}"));
    let error = deployment.failed_restart(Some("orders")).await;
    assert!(error.starts_with("orders was not restarted, because the configuration was rejected"), "{error}");

    // The first process is the one that the repaired deployment replaces.
    assert!(is_running(pid));
    deployment.copy("second");
    deployment.configure("second", RESIDENT);
    assert!(deployment.restart().await.contains("replacing 1 handler"));
    assert_eq!(deployment.started(2).await, ["first", "second"]);
    daemon.stop().await;
}

#[tokio::test]
async fn a_script_with_windows_line_ends_fails_the_restart_and_stops_nothing() {
    let (deployment, daemon, pid) = Deployment::start().await;
    deployment.copy("second");
    let script = deployment.script("second");
    fs::write(&script, fs::read_to_string(&script).unwrap().replace('\n', "\r\n")).unwrap();
    deployment.configure("second", RESIDENT);

    let error = deployment.failed_restart(Some("orders")).await;

    assert!(error.contains("has a Windows line end (CRLF), so it cannot run"), "{error}");
    assert!(is_running(pid));
    daemon.stop().await;
}

#[tokio::test]
async fn a_paused_application_is_stopped_although_its_program_is_gone() {
    let (deployment, daemon, pid) = Deployment::start().await;
    order(&deployment.at("state"), Request::Pause { app: None }).await;
    fs::remove_file(deployment.script("first")).unwrap();

    assert!(deployment.restart().await.contains("starting none until you resume"));

    eventually("the process ends", || (!is_running(pid)).then_some(())).await;
    daemon.stop().await;
}

#[tokio::test]
async fn a_feed_restarts_despite_a_rejected_file_but_not_without_its_program() {
    let (deployment, daemon, _) = Deployment::start().await;
    let feeds = deployment.application("mails", "first", "kind = 'feed'")
        + &deployment.application("invoices", "missing", "kind = 'feed'");

    deployment.save(&feeds);
    let error = deployment.failed_restart(None).await;
    assert!(error.starts_with("invoices was not restarted: program "), "{error}");
    assert!(error.contains("the reload has already stopped its handlers"), "{error}");
    assert!(error.contains("; mails: no handler is running"), "{error}");

    deployment.save(&(feeds + BROKEN_SECTION));
    let answer = order(&deployment.at("state"), Request::Restart { app: Some("mails".to_owned()) }).await;
    assert!(answer.starts_with("mails: no handler is running"), "{answer}");
    assert!(answer.contains("the configuration was rejected, so the previous one is used: "), "{answer}");
    daemon.stop().await;
}
