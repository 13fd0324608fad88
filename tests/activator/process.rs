//! `ssbroker activator run` as a process, with its files in a temporary folder and its pages on a free port.

use super::daemon::{program, signal};
use super::operation::get;
use super::site::config_text;
use crate::activator::endpoint::ReservedPort;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use tempfile::TempDir;

/// A feed-mode handler that finishes every message. In the configuration, `%%` stands for one percent sign.
pub(super) const FINISH_ALL: &str = r#"while read -r line; do case $line in '{"id":'*) id=${line#*:}; echo "{\"id\":${id%%%%,*},\"done\":true}";; esac; done"#;

/// Dropping it kills the activator.
pub(super) struct Process {
    folder: TempDir,
    port: ReservedPort,
    child: Option<Child>,
}

impl Process {
    /// Writes the configuration and starts nothing. `rest` follows the notification service `//notify`.
    pub(super) fn configured(connection: &str, rest: &str) -> Self {
        let port = ReservedPort::new();
        let process = Self { folder: TempDir::new().unwrap(), port, child: None };
        process.configure(connection, rest);
        process
    }

    pub(super) fn started(connection: &str, rest: &str) -> Self {
        let mut process = Self::configured(connection, rest);
        process.start();
        process
    }

    pub(super) fn configure(&self, connection: &str, rest: &str) {
        let metrics = format!("[metrics]\nlisten = \"127.0.0.1:{}\"\n", self.port.address().port());
        self.replace("activator.toml", &(metrics + &config_text(self.state(), connection, rest)));
    }

    /// Replaces a file in one step.
    pub(super) fn replace(&self, name: &str, text: &str) {
        fs::write(self.file("new"), text).unwrap();
        fs::rename(self.file("new"), self.file(name)).unwrap();
    }

    pub(super) fn start(&mut self) {
        let log = fs::File::options().create(true).append(true).open(self.file("log")).unwrap();
        self.start_with_stderr(log.into());
    }

    pub(super) fn start_with_stderr(&mut self, stderr: Stdio) {
        self.spawn(Command::new(program()), stderr);
    }

    /// Starts the activator from a shell that has run `prelude`.
    #[cfg(target_os = "linux")]
    pub(super) fn start_after(&mut self, prelude: &str) {
        let mut command = Command::new("sh");
        command.args(["-c", &format!("{prelude}; exec \"$0\" \"$@\"")]).arg(program());
        self.spawn(command, fs::File::create(self.file("log")).unwrap().into());
    }

    fn spawn(&mut self, mut command: Command, stderr: Stdio) {
        command.args(["activator", "run", "--config"]).arg(self.file("activator.toml"));
        self.child = Some(command.current_dir(self.state()).stderr(stderr).spawn().unwrap());
    }

    /// Sends SIGTERM, and waits for a successful exit.
    pub(super) async fn terminate(&mut self) {
        let child = self.child.as_mut().unwrap();
        signal(&child.id().to_string(), "TERM");
        let status =
            crate::support::eventually(|| std::future::ready(child.try_wait().unwrap().ok_or("it runs")));
        assert!(status.await.success());
    }

    pub(super) fn kill(&mut self) {
        if let Some(mut child) = self.child.take() {
            child.kill().unwrap();
            child.wait().unwrap();
        }
    }

    pub(super) fn state(&self) -> &Path {
        self.folder.path()
    }

    pub(super) fn file(&self, name: &str) -> PathBuf {
        self.state().join(name)
    }

    pub(super) fn log(&self) -> String {
        fs::read_to_string(self.file("log")).unwrap_or_default()
    }

    /// Waits until the head and body of a page meet a condition, and returns them.
    pub(super) async fn page(&self, path: &str, holds: impl Fn(&str) -> bool) -> String {
        crate::support::eventually(|| async {
            let page = get(self.port.address().port(), path).await;
            if holds(&page) { Ok(page) } else { Err(format!("{page}\n{}", self.log())) }
        })
        .await
    }

    pub(super) async fn ready(&self) {
        self.page("/readyz", |page| page.starts_with("HTTP/1.1 200")).await;
    }

    pub(super) async fn not_ready(&self, reason: &str) {
        self.page("/readyz", |page| page.starts_with("HTTP/1.1 503") && page.contains(reason)).await;
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.kill();
    }
}
