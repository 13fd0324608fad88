//! One benchmark run: sends and receives messages concurrently, and measures both.

use std::time::Instant;

use cpu_time::ProcessTime;

use super::knobs::Knobs;
use super::receiving::{self, Received};
use super::report::BenchReport;
use super::sending::{self, Sent};
use super::server::Stage;
use crate::cli::exit::CliError;
use crate::cli::progress;

pub(super) async fn run(stage: &Stage, knobs: &Knobs) -> Result<BenchReport, CliError> {
    let source = stage.connect().await?;
    let target = stage.connect_to_target().await?;
    let bar = progress::bar(knobs.messages);
    let readers = receiving::start(&target, knobs, &bar).await?;

    let before_sending = source.requests_sent();
    let before_receiving = target.requests_sent();
    let begun = Instant::now();
    let processor = ProcessTime::try_now().ok();
    let (sent, received) = tokio::try_join!(sending::send(&source, knobs, begun), readers.finish(begun))?;
    let processor = processor.and_then(|before| before.try_elapsed().ok());
    bar.finish_and_clear();

    let Sent { took: sending, dialogs } = sent;
    let Received { took: processing, latencies } = received;
    Ok(BenchReport {
        knobs: knobs.clone(),
        sending_seconds: sending.as_secs_f64(),
        processing_seconds: processing.as_secs_f64(),
        sending_requests: source.requests_sent() - before_sending,
        receiving_requests: target.requests_sent() - before_receiving,
        dialogs_begun: dialogs,
        client_cpu_seconds: processor.map(|time| time.as_secs_f64()),
        latency: latencies.into(),
    })
}
