//! The pools through which the handlers of a worker have sent, so that the worker can repair their dialogs.
//!
//! A dialog fails only after a message was sent on it. The next send or `flush` would repair it, but a worker may never make
//! either call.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use futures_util::future::join_all;

use super::DialogPool;
use crate::client::error::ErrorKind;

/// Beyond this many pools, those that the program has dropped are forgotten at once. Each may hold a connection.
const MAX_DROPPED: usize = 16;

tokio::task_local! {
    /// Those of the worker that the current task reads for.
    static OF_WORKER: UsedPools;
}

/// Clones share the list.
#[derive(Clone, Default)]
pub(crate) struct UsedPools(Arc<Mutex<Vec<DialogPool>>>);

impl UsedPools {
    /// Runs `work`, and records each pool through which it sends.
    pub(crate) fn record<F: Future>(&self, work: F) -> impl Future<Output = F::Output> + use<F> {
        OF_WORKER.scope(self.clone(), work)
    }

    /// Reports a send through this pool. It does nothing outside [`record`](Self::record).
    pub(super) fn note(pool: &DialogPool) {
        let _ = OF_WORKER.try_with(|used| {
            let pools = &mut used.pools();
            if pools.iter().any(|known| known.is_same(pool)) {
                return;
            }
            if pools.len() >= MAX_DROPPED {
                pools.retain(DialogPool::has_clones);
            }
            pools.push(pool.clone());
        });
    }

    /// Sends the pending messages of failed dialogs again. An error is only logged, because they stay on the server.
    pub(crate) async fn repair(&self) {
        let pools = self.pools().clone();
        for outcome in join_all(pools.iter().map(DialogPool::repair_failed)).await {
            match outcome {
                // Closing a broker has checked its dialogs.
                Err(error) if error.kind() != ErrorKind::Closed => tracing::warn!(
                    %error,
                    "the dialogs on which the handlers have sent could not be checked; if one has failed, its \
                     messages stay in the transmission queue until the next check"
                ),
                _ => {}
            }
        }
    }

    /// Forgets the pools that the program has dropped.
    pub(crate) fn forget_dropped(&self) {
        self.pools().retain(DialogPool::has_clones);
    }

    fn pools(&self) -> MutexGuard<'_, Vec<DialogPool>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
