//! Moves messages from the queue into the table of work items as they arrive. The bodies never leave the server.

use std::sync::Arc;

use async_trait::async_trait;

use super::super::reader::Duty;
use super::super::running::Running;
use crate::client::engine::Reader;
use crate::client::error::Result;
use crate::client::receive::Batch;

pub(super) struct Storer(pub(super) Arc<Running>);

#[async_trait]
impl Duty<Reader> for Storer {
    async fn process(&mut self, reader: &mut Reader, batch: Batch) -> Result<()> {
        reader.commit_stored(batch, self.0.control.is_taking()).await?;
        reader.engine().note_stored();
        Ok(())
    }
}
