//! The requesters behind `Broker::request`, which are opened when a service first sends a request.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use futures_util::FutureExt as _;

use super::late_replies::KeepLateReplies;
use super::requester::Requester;
use super::requester_builder::RequesterBuilder;
use crate::client::connect::SessionPool;
use crate::client::error::{Error, ErrorKind, Result};
use crate::client::runtime::{HashMap, SharedTasks};
use crate::client::values::ServiceName;

type Opened = Mutex<HashMap<ServiceName, Requester>>;

/// One requester for each service. Clones share them, and they stop with the last clone.
#[derive(Clone, Debug, Default)]
pub(crate) struct PlainRequesters {
    opened: Arc<Opened>,
    /// Opening takes a login and several requests, which may be longer than any one caller waits.
    opening: Arc<SharedTasks<ServiceName, Result<()>>>,
}

impl PlainRequesters {
    pub(super) async fn of(&self, sessions: SessionPool, service: &ServiceName) -> Result<Requester> {
        loop {
            if let Some(requester) = lock(&self.opened).get(service) {
                return Ok(requester.clone());
            }
            let work = || open(Arc::clone(&self.opened), sessions.clone(), service.clone()).boxed();
            let stopped = || Error::new(ErrorKind::Closed, "the task that opens the reply queue has stopped");
            self.opening.run(service, work).await.ok_or_else(stopped)??;
        }
    }

    /// Drops the requesters and their connections. Close the connection pool first, so that no further one is added.
    pub(crate) fn clear(&self) {
        lock(&self.opened).clear();
    }
}

async fn open(opened: Arc<Opened>, sessions: SessionPool, service: ServiceName) -> Result<()> {
    let requester =
        RequesterBuilder::new(sessions.clone(), Ok(service.clone()), KeepLateReplies).open().await?;
    let mut opened = lock(&opened);
    if !sessions.is_closed() {
        opened.entry(service).or_insert(requester);
    }
    Ok(())
}

fn lock(opened: &Opened) -> MutexGuard<'_, HashMap<ServiceName, Requester>> {
    opened.lock().unwrap_or_else(PoisonError::into_inner)
}
