//! What the listener does while its queue also holds foreign messages.
//!
//! WAITFOR (RECEIVE) would return those messages again and again, ahead of any notification behind them. So
//! the listener polls instead, and receives only the conversations of its own notifications.

use super::{BATCH, Delivered, Listener, WaitEnd};
use crate::activator::notifications::polling::findings;
use crate::activator::tasks::clock;
use crate::client::{self, QueueName, Receiver};
use std::time::Duration;

/// Shortest pause between two polls that find no notification.
const POLL: Duration = Duration::from_millis(250);
/// A poll scans the queue, so the pause is also this many times as long as the poll took.
const REST: u32 = 10;
/// The listener waits at the server again once it has seen no foreign message for this long. An application
/// that reads its messages promptly would otherwise make the warning come and go.
const QUIET: Duration = Duration::from_secs(15);

impl Listener {
    /// Records a foreign message for `service`, and raises the warning.
    pub(super) fn found_foreign(&mut self, queue: &QueueName, service: &str, message_type: &str) {
        self.foreign_seen = Some(clock::now());
        let found = findings::shared_queue(queue, service, message_type);
        self.board.set_shared_queue(self.index, Some(found));
    }

    /// Polls until the queue holds only notifications again, or until the listener is stopped.
    pub(super) async fn poll(
        &mut self,
        receiver: &mut Receiver,
        queue: &QueueName,
    ) -> client::Result<WaitEnd> {
        let stop = self.stop.clone();
        let link = self.link.clone();
        while self.foreign_seen.is_some_and(|seen| clock::since(seen) < QUIET) {
            let services = self.board.service_names();
            let survey = async { link.broker().await?.admin().survey_notifications(queue, &services).await };
            let Some(survey) = stop.run_until_cancelled(survey).await else { return Ok(WaitEnd::Stopped) };
            let survey = survey?;
            if let Some((service, message_type)) = &survey.foreign {
                self.found_foreign(queue, service, message_type);
            }

            let mut pause = POLL.max(survey.took * REST).min(QUIET / 3);
            for conversation in survey.conversations {
                let next = stop.run_until_cancelled(receiver.try_next_of(conversation, BATCH)).await;
                let Some(next) = next else { return Ok(WaitEnd::Stopped) };
                let Some(batch) = next? else { continue };
                if self.deliver(batch, queue).await? == Delivered::All {
                    pause = Duration::ZERO;
                }
            }

            self.tell_listening(queue);
            if stop.run_until_cancelled(tokio::time::sleep(pause)).await.is_none() {
                return Ok(WaitEnd::Stopped);
            }
        }

        self.foreign_seen = None;
        self.board.set_shared_queue(self.index, None);
        Ok(WaitEnd::Switch)
    }
}
