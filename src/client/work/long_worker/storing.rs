//! Moves messages from the queue into the table of work items, as they come. The bodies never leave the
//! server.

use std::sync::Arc;
use std::time::Duration;

use super::super::control::{Control, InHand};
use super::super::reader::{Next, next_batch};
use super::super::tasks::{Ended, Step};
use super::lease::next_item;
use crate::client::connect::SessionPool;
use crate::client::engine::Reader;
use crate::client::error::Result;

pub(super) struct Storer {
    pub(super) sessions: SessionPool,
    pub(super) reader: Reader,
    pub(super) control: Arc<Control>,
    pub(super) idle: Option<Duration>,
}

impl Step for Storer {
    async fn step(&mut self) -> Result<Option<Ended>> {
        let Self { sessions, reader, control, idle } = self;
        match next_batch(reader, control, *idle).await? {
            Next::Batch(batch) => {
                let _in_hand = InHand::new(control);
                reader.commit_stored(batch, control.is_taking()).await?;
                control.stored.notify_waiters();
                Ok(None)
            }
            // The queue is read for as long as any item is left, however long that item waits.
            Next::Idle => {
                let queue = Arc::clone(&reader.engine().queue);
                let waits =
                    async || Ok(next_item(sessions, &queue).await?.is_some() || !reader.is_drained().await?);
                Ok(control.is_quiet_for(idle.unwrap_or(Duration::MAX), waits).await?.then_some(Ended::Idle))
            }
            Next::Interrupted => Ok(None),
            Next::End(ended) => Ok(Some(ended)),
        }
    }

    async fn close(self) {
        self.reader.close().await;
    }
}
