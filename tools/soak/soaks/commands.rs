//! Kills `receive | reader` and `dlq requeue` at random moments. No message may be lost. The only duplicates allowed
//! are messages that a killed `receive` could not commit, with the same conversation and sequence number.

use std::collections::HashMap;
use std::error::Error;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use fastrand::Rng;
use tokio::io::AsyncReadExt;
use tokio::process::{ChildStdout, Command};

use super::signal::Signal;
use super::stage::Stage;
use super::{Answer, Budget, Child, ensure};

/// Messages sent for each run of a command.
const EACH: u64 = 60;
/// The most duplicates that one killed command may cause: the messages of one transaction.
const AT_ONCE: u64 = 100;

/// How a run of a command ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum End {
    /// SIGKILL.
    Killed,
    /// SIGTERM.
    Asked,
    /// Its reader closes the pipe.
    Unread,
}

/// Kills `program` once for each unit of the budget, `receive` and `dlq requeue` in turn.
pub(crate) async fn run(budget: Budget, program: &Path) -> Answer {
    let stage = Stage::set().await?;
    let mut random = Rng::with_seed(0xC0DE);
    let mut seen = Seen::default();
    let (mut lives, mut killed, mut sent, mut parked) = (0, 0, 0, 0);
    while budget.has_left(lives) {
        if lives % 2 == 0 {
            let texts: Vec<String> = (sent..sent + EACH).map(|number| number.to_string()).collect();
            stage.begin(&texts, false).await?;
            sent += EACH;
            let end = [End::Killed, End::Asked, End::Unread][usize::try_from(random.u64(..3))?];
            killed += u64::from(end == End::Killed);
            receive_until(&stage, program, end, random.u64(..60), &mut seen).await?;
        } else {
            park(&stage, parked).await?;
            parked += EACH;
            let mut child = start(&stage, program, &["dlq", "requeue", "--all", "--yes"])?;
            tokio::time::sleep(Duration::from_millis(random.u64(..120))).await;
            child.kill().await?;
        }
        lives += 1;
    }
    let mut last = start(&stage, program, &["receive", "dbo.soak_target", "--wait", "300ms"])?;
    seen.read_from(last.stdout.take().ok_or("no output")?, u64::MAX).await?;
    ensure(last.wait().await?.success(), "the last receive failed")?;
    let requeued = start(&stage, program, &["dlq", "requeue", "--all", "--yes"])?.wait().await?;
    ensure(requeued.success(), "the last requeue failed")?;
    seen.check(sent, killed)?;
    let retries = stage.count("SELECT COUNT(*) AS n FROM ssbroker.retries").await?;
    let distinct =
        stage.count("SELECT COUNT(DISTINCT message_sequence_number) AS n FROM ssbroker.retries").await?;
    let left = stage.count("SELECT COUNT(*) AS n FROM ssbroker.dead_letters").await?;
    ensure(
        (u64::try_from(retries)?, u64::try_from(distinct)?, left) == (parked, parked, 0),
        format!("{parked} parked, {retries} requeued, {distinct} of them different, {left} left"),
    )?;
    Ok(format!(
        "{lives} commands ended at random: {sent} messages received, {} again after a kill, {parked} requeued once",
        seen.again
    ))
}

/// The messages that the reader has received, by conversation and sequence number.
#[derive(Default)]
struct Seen {
    texts: HashMap<(String, i64), String>,
    again: u64,
}

impl Seen {
    /// Reads whole lines until the end of the output, or up to `bytes` bytes.
    async fn read_from(&mut self, output: ChildStdout, bytes: u64) -> Result<(), Box<dyn Error>> {
        let mut text = Vec::new();
        output.take(bytes).read_to_end(&mut text).await?;
        // A line-based reader ignores an incomplete last line.
        for line in text.split_inclusive(|byte| *byte == b'\n').filter(|line| line.ends_with(b"\n")) {
            let line: serde_json::Value = serde_json::from_slice(line)?;
            let place = (line["conversation"].to_string(), line["sequence"].as_i64().ok_or("no sequence")?);
            let body = line["body"]["text"].to_string();
            if let Some(earlier) = self.texts.insert(place, body.clone()) {
                ensure(earlier == body, format!("{earlier} came again as {body}"))?;
                self.again += 1;
            }
        }
        Ok(())
    }

    fn check(&self, sent: u64, killed: u64) -> Result<(), Box<dyn Error>> {
        let got = self.texts.len() as u64;
        ensure(got == sent, format!("{sent} sent, {got} received"))?;
        ensure(self.again <= killed * AT_ONCE, format!("{} came again after {killed} kills", self.again))?;
        ensure(killed > 0 || self.again == 0, "messages came again though nothing was killed")
    }
}

async fn receive_until(
    stage: &Stage,
    program: &Path,
    end: End,
    after: u64,
    seen: &mut Seen,
) -> Result<(), Box<dyn Error>> {
    let mut child = start(stage, program, &["receive", "dbo.soak_target", "--wait", "20s"])?;
    let output = child.stdout.take().ok_or("no output")?;
    if end == End::Unread {
        // The rest of the pipe is lost with its reader.
        seen.read_from(output, after * 200).await?;
    } else {
        let ending = async {
            // Startup takes most of the command's run time.
            tokio::time::sleep(Duration::from_millis(after * 3)).await;
            match end {
                End::Killed => child.start_kill()?,
                _ => Signal::Terminate.send(child.id().ok_or("it has ended by itself")?)?,
            }
            Ok::<_, Box<dyn Error>>(())
        };
        let (read, ended) = tokio::join!(seen.read_from(output, u64::MAX), ending);
        read.and(ended)?;
    }
    child.wait().await?;
    Ok(())
}

fn start(stage: &Stage, program: &Path, arguments: &[&str]) -> Result<Child, Box<dyn Error>> {
    let mut command = Command::new(program);
    command.args(arguments).env("SSBROKER_CONNECTION", stage.server.connection_string("msdb"));
    Ok(command.stdout(Stdio::piped()).stderr(Stdio::null()).kill_on_drop(true).spawn()?)
}

/// Puts dead letters into the table, as a worker does, numbered from `first`. They belong to a queue that
/// nobody reads, so that the requeued ones can be counted.
async fn park(stage: &Stage, first: u64) -> Result<(), Box<dyn Error>> {
    let rows: Vec<String> = (first..first + EACH)
        .map(|number| {
            format!(
                "(SYSUTCDATETIME(), N'[dbo].[soak_initiator]', N'//soak/initiator', N'//soak/contract', N'//soak/request', NEWID(), NEWID(), \
                 {number}, 3, N'attempts', N'soak', 0x01)"
            )
        })
        .collect();
    let insert = "INSERT INTO ssbroker.dead_letters (parked, queue_name, service_name, service_contract_name, \
                  message_type_name, conversation_handle, conversation_group_id, message_sequence_number, attempts, \
                  cause, reason, message_body) VALUES";
    stage.broker.batch(&format!("{insert} {};", rows.join(", "))).await?;
    Ok(())
}
