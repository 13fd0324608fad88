//! Runs `peers.py` or `tedious.js`.

use std::process::Stdio;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use tokio::io::{AsyncBufReadExt as _, BufReader};
use tokio::process::{Child, Command};
use tokio::task::JoinHandle;

use crate::processor;
use crate::rows::{Style, Task};
use crate::run::Client;
use crate::support::{Outcome, Peer};

pub(super) struct PeerProcess {
    process: Child,
    /// The last number that the process has printed.
    committed: Arc<AtomicU64>,
    reader: JoinHandle<()>,
}

impl PeerProcess {
    pub(super) fn start(
        peer: &Peer,
        connection: &str,
        task: Task,
        style: Style,
        connections: u32,
    ) -> Outcome<Self> {
        let mut process = Command::from(peer.command())
            .args([connection, task.name(), style.name(), &connections.to_string()])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .kill_on_drop(true)
            .spawn()?;
        let mut lines = BufReader::new(process.stdout.take().ok_or("the peer has no output")?).lines();
        let committed = Arc::new(AtomicU64::new(0));
        let printed = Arc::clone(&committed);
        let reader = tokio::spawn(async move {
            while let Ok(Some(line)) = lines.next_line().await {
                match line.parse() {
                    Ok(count) => printed.store(count, Ordering::Relaxed),
                    Err(_) => eprintln!("{line}"),
                }
            }
        });
        Ok(Self { process, committed, reader })
    }
}

impl Client for PeerProcess {
    fn committed(&mut self) -> Outcome<u64> {
        // Asking for the exit status costs a system call, so wait until the output has ended.
        if self.reader.is_finished() && self.process.try_wait()?.is_some_and(|status| !status.success()) {
            return Err("the peer has failed".into());
        }
        Ok(self.committed.load(Ordering::Relaxed))
    }

    fn processor_time(&self) -> Option<Duration> {
        processor::time_of(self.process.id()?, "")
    }

    async fn stop(mut self) -> Outcome<u64> {
        drop(self.process.stdin.take());
        if !self.process.wait().await?.success() {
            return Err("the peer has failed".into());
        }
        self.reader.await?;
        Ok(self.committed.load(Ordering::Relaxed))
    }
}
