//! The requesters behind `Broker::request`, which are opened when a service first sends a request.

use std::sync::Arc;

use tokio::sync::Mutex;

use super::late_replies::KeepLateReplies;
use super::requester::Requester;
use super::requester_builder::RequesterBuilder;
use crate::client::connect::SessionPool;
use crate::client::error::Result;
use crate::client::runtime::HashMap;
use crate::client::values::ServiceName;

/// One requester for each service. Clones share them, and they stop with the last clone.
#[derive(Clone, Debug, Default)]
pub(crate) struct PlainRequesters(Arc<Mutex<HashMap<ServiceName, Requester>>>);

impl PlainRequesters {
    pub(super) async fn of(&self, sessions: SessionPool, service: &ServiceName) -> Result<Requester> {
        let mut requesters = self.0.lock().await;
        if let Some(open) = requesters.get(service) {
            return Ok(open.clone());
        }
        let opened =
            Box::pin(RequesterBuilder::new(sessions, Ok(service.clone()), KeepLateReplies).open()).await?;
        requesters.insert(service.clone(), opened.clone());
        Ok(opened)
    }

    /// Drops the requesters and their connections.
    pub(crate) fn clear(&self) {
        // A caller that holds the lock is opening one on a closed broker, which fails.
        if let Ok(mut requesters) = self.0.try_lock() {
            requesters.clear();
        }
    }
}
