//! The sending side of the benchmark. Dialogs are reused, replaced after a set number of messages, or begun for each
//! message.

use std::time::{Duration, Instant};

use super::knobs::Knobs;
use super::objects::{CONTRACT, FROM, MESSAGE, TO};
use crate::client::{Broker, Dialog, Error, MessageTypeName, OutgoingMessage};

/// The maximum number of messages that are built at a time.
const AT_ONCE: u64 = 1_000;

pub(super) struct Sent {
    pub(super) took: Duration,
    pub(super) dialogs: u64,
}

/// A dialog and the number of messages sent on it.
struct Used {
    dialog: Option<Dialog>,
    messages: u64,
}

/// Sends all messages on one connection, round by round and dialog by dialog. Each body starts with its creation time,
/// in nanoseconds since `begun`.
pub(super) async fn send(broker: &Broker, knobs: &Knobs, begun: Instant) -> Result<Sent, Error> {
    let mut source = Source { broker, knobs, begun, dialogs_begun: 0 };
    let mut dialogs: Vec<Used> = Vec::new();
    dialogs.resize_with(usize::try_from(knobs.dialogs).unwrap_or(usize::MAX), || Used {
        dialog: None,
        messages: 0,
    });
    for go in 0..knobs.transactions {
        // Even the shortest sleep takes a millisecond.
        if go > 0 && !knobs.pause.is_zero() {
            tokio::time::sleep(knobs.pause).await;
        }
        for (index, used) in (0..).zip(&mut dialogs) {
            source.send_on(used, knobs.share(go, index)).await?;
            if go + 1 == knobs.transactions
                && let Some(dialog) = used.dialog.take()
            {
                end(dialog).await?;
            }
        }
    }
    Ok(Sent { took: begun.elapsed(), dialogs: source.dialogs_begun })
}

/// Ends the source's side of a dialog.
#[allow(
    clippy::disallowed_methods,
    reason = "the target never replies, and these dialogs have no lifetime or validation that could fail them"
)]
async fn end(dialog: Dialog) -> Result<(), Error> {
    dialog.end().await
}

struct Source<'a> {
    broker: &'a Broker,
    knobs: &'a Knobs,
    begun: Instant,
    dialogs_begun: u64,
}

impl Source<'_> {
    async fn send_on(&mut self, used: &mut Used, mut count: u64) -> Result<(), Error> {
        while count > 0 {
            let room = self.knobs.recycle.map_or(u64::MAX, |most| most - used.messages);
            let now = count.min(AT_ONCE).min(room);
            let messages = self.messages(now)?;
            let outcomes = match &used.dialog {
                Some(dialog) => dialog.send_many(&messages).await?,
                None => {
                    let dialog = self.broker.dialog(FROM, TO).contract(CONTRACT);
                    let (dialog, outcomes) = dialog.begin_with(&messages).await?;
                    self.dialogs_begun += 1;
                    used.dialog = Some(dialog);
                    outcomes
                }
            };
            outcomes.into_iter().try_for_each(|outcome| outcome.into_result())?;
            used.messages += now;
            count -= now;
            if Some(used.messages) == self.knobs.recycle
                && let Some(dialog) = used.dialog.take()
            {
                end(dialog).await?;
                used.messages = 0;
            }
        }
        Ok(())
    }

    fn messages(&self, count: u64) -> Result<Vec<OutgoingMessage>, Error> {
        let message_type = MessageTypeName::new(MESSAGE)?;
        let mut body = vec![b'x'; self.knobs.size as usize];
        let now = u64::try_from(self.begun.elapsed().as_nanos()).unwrap_or(u64::MAX);
        body[..size_of::<u64>()].copy_from_slice(&now.to_le_bytes());
        Ok((0..count).map(|_| OutgoingMessage::new(message_type.clone(), &body[..])).collect())
    }
}
