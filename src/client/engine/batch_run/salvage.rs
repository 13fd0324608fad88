//! Saves the messages of a batch whose transaction a handler's own SQL has committed.
//!
//! That COMMIT has also removed the messages from the queue, so they exist only in memory. The work of the handlers that
//! had finished is completed. The other messages become dead letters.

use std::ops::{Range, RangeInclusive};

use super::super::endings::WantedEnd;
use super::BatchRun;
use crate::client::error::{CREATE_TABLES, Error, ErrorKind, Result};
use crate::client::runtime::{Instant, random_fraction};
use crate::client::send::staged::{Sent, Staged, send_staged};
use crate::client::statements::{self, Failed};
use crate::client::values::{Backoff, DeadLetterCause};

/// The reason of the dead letter whose handler has committed.
pub(in super::super) const COMMITTED_BY_HANDLER: &str = "a statement of the handler has committed the message's \
     transaction, so a part of its work is stored; remove the COMMIT that has no BEGIN TRANSACTION";
const NOT_HANDLED: &str = "the handler of an earlier message has committed the transaction that both shared; \
     requeue this message";
const NOT_FORWARDED: &str = "the handler of a later message has committed the transaction that both shared; this \
     message was handled, but its replies and what its handler passed to `send_to` may not have been sent";

impl BatchRun<'_> {
    /// # Errors
    /// `Handler` if the dead letters cannot be written. The consumer then stops, before it loses further messages.
    pub(super) async fn salvage(&mut self) -> Result<()> {
        // A reader that waits for the claim holds a conversation group, which the replies below may need.
        drop(self.claim.take());

        let suspects = self.effects.last_to_run();
        let culprit = *suspects.start();
        self.forget_endings();
        self.handled = culprit;
        self.failure = None;
        let saved = self.dead_letter_all(culprit..self.held, &suspects).await;
        if let Err(error) = self.forward_elsewhere().await {
            tracing::warn!(queue = &*self.engine.queue, %error, "cannot send the messages of finished handlers");
            self.handled = 0;
            self.dead_letter_all(0..culprit, &suspects).await?;
        }
        if let Err(error) = self.keep_errors_elsewhere().await {
            tracing::error!(queue = &*self.engine.queue, %error, "the error of a conversation could not be stored");
        }
        self.end_later();
        self.committed();
        saved
    }

    async fn dead_letter_all(
        &mut self,
        positions: Range<usize>,
        suspects: &RangeInclusive<usize>,
    ) -> Result<()> {
        let queue = &*self.engine.queue;
        for position in positions.clone() {
            let reason = if suspects.contains(&position) {
                COMMITTED_BY_HANDLER
            } else if position < *suspects.start() {
                NOT_FORWARDED
            } else {
                NOT_HANDLED
            };
            let message = &self.messages[position];
            let conversation = message.conversation;
            let failed = Failed {
                message: message.clone(),
                queue: queue.to_owned(),
                attempts: u32::from(position <= *suspects.end()),
                retries: 0,
                reason: reason.to_owned(),
            };
            if let Err(error) = self.write_dead_letter(&failed).await {
                let text = format!(
                    "message {} of conversation {conversation} and {} more have left queue {queue} unfinished: \
                     {COMMITTED_BY_HANDLER}. Keeping such messages needs the dead-letter table of {CREATE_TABLES}",
                    message.sequence_number,
                    positions.end - position - 1
                );
                let lost = Error::new(ErrorKind::Handler, text).with_cause(error);
                return Err(lost.on_conversation(conversation).about_body(message.body.clone()));
            }
            self.engine.counters.dead_lettered(queue, 1);
            tracing::error!(queue, %conversation, reason, "a message was moved to the dead letters");
        }
        Ok(())
    }

    /// Retries for as long as the server may come back, because there is no other copy of the message.
    async fn write_dead_letter(&mut self, failed: &Failed) -> Result<()> {
        let sessions = self.sessions;
        let statement = statements::park(failed, DeadLetterCause::Interrupted.as_str());
        let mut failures = 0;
        loop {
            let written = async { sessions.get().await?.execute(&statement).await };
            match written.await {
                Err(error) if error.is_retryable() || error.is_connection_lost() => {
                    tokio::time::sleep(Backoff::reconnect().delay(failures, random_fraction())).await;
                    failures = failures.saturating_add(1);
                }
                written => return written.map(drop),
            }
        }
    }

    /// Sends what the finished handlers have passed to `send_to`, and their replies that are still waiting.
    async fn forward_elsewhere(&mut self) -> Result<()> {
        let forwarded = self.effects.forwarded(|it| it.first(self.handled)).map_err(|(_, error)| error)?;
        let staged: Vec<&Staged> = forwarded.iter().map(|(_, staged)| &**staged).collect();
        if staged.is_empty() && !self.effects.has_waiting_replies() {
            return Ok(());
        }
        let mut session = self.sessions.dedicated().await?;
        session.begin().await?;
        self.effects.send_replies(&mut session, self.effects.replies_of(self.handled)).await?;
        let sent = send_staged(&mut session, &staged, &[]).await.map_err(|not_sent| not_sent.error)?;
        if let Sent::Open(holds) = sent {
            session.commit().await?;
            holds.committed();
        }
        Ok(())
    }

    /// Stores the finished Error messages that no code of the user has had.
    async fn keep_errors_elsewhere(&mut self) -> Result<()> {
        for position in self.effects.errors_to_keep(self.handled) {
            let mut session = self.sessions.dedicated().await?;
            session.begin().await?;
            self.engine.errors.keep_while_open(&mut session, &self.messages[position]).await?;
            session.commit().await?;
        }
        Ok(())
    }

    /// Leaves the conversations that the finished messages were to end to the periodic checks.
    fn end_later(&self) {
        let requested = self.effects.ends(self.handled);
        let endings = &mut self.engine.state().endings;
        for message in &self.messages[..self.handled] {
            if let Some(wanted) = WantedEnd::after(message) {
                endings.add(message.conversation, wanted, Instant::now());
            }
        }
        for (_, conversation, rule) in requested {
            endings.add(conversation, WantedEnd::by(rule), Instant::now());
        }
    }
}
