//! Runs the feed of one feed-mode handler, and reports its progress to the event loop.

use crate::activator::feed::{self, Ending, Exit, FeedResources, Signals};
use crate::activator::inbox::{EventSender, Receipt};
use crate::activator::process::launcher::Feed;
use crate::activator::supervisor::{Event, FeedEvent};
use std::sync::Arc;
use std::time::Duration;
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

/// How long a feed may take to settle its batch after its handler has exited.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(30);

/// Connects a feed with the code that ends its process.
#[derive(Debug, Clone, Default)]
pub(super) struct FeedControl {
    pub(super) signals: Signals,
    /// Cancelled when the feed has ended and has closed the input of the process.
    pub(super) over: CancellationToken,
}

/// A feed that has not started yet.
pub(super) struct Feeding {
    pub(super) feed: Feed,
    pub(super) control: FeedControl,
    pub(super) shared: Arc<FeedResources>,
    /// How long the handler may take to exit after the end of its input.
    pub(super) grace: Duration,
    pub(super) reports: EventSender,
}

/// The task of a feed. It ends with the activator, because it would otherwise hold messages that no handler reads.
pub(super) struct RunningFeed {
    signals: Signals,
    task: AbortOnDropHandle<()>,
}

impl Feeding {
    pub(super) fn start(self) -> RunningFeed {
        let signals = self.control.signals.clone();
        RunningFeed { signals, task: AbortOnDropHandle::new(tokio::spawn(self.run())) }
    }

    async fn run(self) {
        let Self {
            feed: (assignment, pipes),
            control: FeedControl { signals, over },
            shared,
            grace,
            reports,
        } = self;
        let launch = assignment.launch;

        let feeding = async {
            let ending = feed::feed(assignment, shared, pipes, signals.clone()).await;
            over.cancel();
            ending
        };
        let report_working = async {
            tokio::select! {
                biased;
                () = signals.working.cancelled() => reports.report(FeedEvent::Working { launch }, Receipt::none()).await,
                () = over.cancelled() => {}
            }
        };

        let reason = match tokio::join!(feeding, report_working).0 {
            Ending::Broken(reason) => reason,
            Ending::Finished { needs_successor } => {
                reports.report(FeedEvent::Finished { launch, needs_successor }, Receipt::none()).await;
                match tokio::time::timeout(grace, signals.exit.wait()).await {
                    Ok(_) => return,
                    Err(_elapsed) => format!("it did not exit within {grace:?} after its input was closed"),
                }
            }
        };
        reports.report(Event::Unfit { launch, reason }, Receipt::none()).await;
    }
}

impl RunningFeed {
    /// Passes the handler's exit to the feed, and waits until the feed has settled its messages. A feed that times out
    /// is aborted, which closes its connection.
    pub(super) async fn finish(mut self, app: &str, exit: Exit) {
        // Nothing else sets it.
        let _ = self.signals.exit.set(exit);
        if tokio::time::timeout(SETTLE_TIMEOUT, &mut self.task).await.is_err() {
            tracing::warn!(target: "activator", app, "a feed of {app} did not stop and is abandoned");
        }
    }
}
