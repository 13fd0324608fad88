//! Runs the Azure CLI so that it ends when no caller waits for it any more.
//!
//! `az` is a script that starts Python, and the library starts it through a shell. Killing only the child would
//! leave the rest running.

use std::ffi::OsStr;
use std::io;
use std::process::{Output, Stdio};

use azure_identity::Executor;
use tokio::process::Command;

use crate::client::connect::session::{kill_tree, spawn_tree};

#[derive(Debug)]
pub(super) struct ChildProcesses;

#[async_trait::async_trait]
impl Executor for ChildProcesses {
    async fn run(&self, program: &OsStr, arguments: &[&OsStr]) -> io::Result<Output> {
        let mut command = Command::new(program);
        command.args(arguments).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let child = spawn_tree(&mut command)?;
        let mut tree = KillOnDrop(child.id());
        let output = child.wait_with_output().await?;
        tree.0 = None;
        Ok(output)
    }
}

/// The id of a process that is killed together with the processes that it has started.
struct KillOnDrop(Option<u32>);

impl Drop for KillOnDrop {
    fn drop(&mut self) {
        if let Some(id) = self.0 {
            kill_tree(id);
        }
    }
}

#[cfg(all(test, unix))]
mod tests {
    use std::time::Duration;

    use tokio::io::{AsyncBufReadExt, BufReader};

    use super::*;

    #[tokio::test]
    async fn the_output_of_a_command_is_returned() {
        let arguments = ["-c", "echo out; echo err >&2; exit 3"].map(OsStr::new);
        let output = ChildProcesses.run("/bin/sh".as_ref(), &arguments).await.unwrap();
        assert_eq!(
            (output.status.code(), &*output.stdout, &*output.stderr),
            (Some(3), &b"out\n"[..], &b"err\n"[..])
        );
    }

    #[tokio::test]
    async fn a_command_that_is_abandoned_ends_with_the_processes_that_it_started() {
        let folder = tempfile::tempdir().unwrap();
        let pipe = folder.path().join("pipe");
        assert!(Command::new("mkfifo").arg(&pipe).status().await.unwrap().success());
        let mut reader =
            Command::new("cat").arg(&pipe).stdout(Stdio::piped()).kill_on_drop(true).spawn().unwrap();
        let mut lines = BufReader::new(reader.stdout.take().unwrap()).lines();
        let script = "(echo started; exec sleep 600) > \"$0\"; true";
        let arguments = ["-c".as_ref(), script.as_ref(), pipe.as_os_str()];
        tokio::select! {
            biased;
            ended = ChildProcesses.run("/bin/sh".as_ref(), &arguments) => panic!("{ended:?}"),
            line = lines.next_line() => assert_eq!(line.unwrap().unwrap(), "started"),
        }
        // The pipe ends when its last writer has exited.
        let end = tokio::time::timeout(Duration::from_secs(120), lines.next_line()).await;
        assert_eq!(end.unwrap().unwrap(), None);
    }
}
