//! The emulator of one run. It is a second process of this program, because `ssbroker emulator` shows no counters.

use std::process::Stdio;
use std::time::Duration;

use ssbroker_emulator::Emulator;
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader, Lines};
use tokio::process::{Child, ChildStdout, Command};

use crate::processor;
use crate::support::Outcome;

/// Prints the connection string of a new emulator. Then it answers each application name on stdin with that
/// application's statements so far.
pub(super) async fn serve() -> Outcome {
    let emulator = Emulator::builder().start().await?;
    let (port, password) = (emulator.address().port(), emulator.password());
    println!("server=tcp:127.0.0.1,{port};database=msdb;user id=sa;password={password};encrypt=false");
    for application in std::io::stdin().lines() {
        println!("{}", emulator.work_counters(&application?).statements);
    }
    Ok(())
}

/// A process that runs [`serve`].
pub(super) struct Server {
    process: Child,
    output: Lines<BufReader<ChildStdout>>,
    pub(super) connection_string: String,
}

impl Server {
    pub(super) async fn start(threads: usize) -> Outcome<Self> {
        let mut process = Command::new(std::env::current_exe()?)
            .arg(format!("--serve={threads}"))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .kill_on_drop(true)
            .spawn()?;
        let mut output = BufReader::new(process.stdout.take().ok_or("the emulator has no output")?).lines();
        let connection_string = output.next_line().await?.ok_or("the emulator has not started")?;
        Ok(Self { process, output, connection_string })
    }

    pub(super) fn processor_time(&self) -> Option<Duration> {
        processor::time_of(self.process.id()?, "")
    }

    /// The statements of an application that have read or written a table, a catalog, a queue or a conversation.
    pub(super) async fn statements_of(&mut self, application: &str) -> Outcome<u64> {
        let input = self.process.stdin.as_mut().ok_or("the emulator has no input")?;
        input.write_all(format!("{application}\n").as_bytes()).await?;
        Ok(self.output.next_line().await?.ok_or("the emulator has stopped")?.parse()?)
    }
}
