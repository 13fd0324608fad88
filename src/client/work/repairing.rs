//! Repairs the dialogs on which a worker's handlers send: while it handles messages, and at its exit.

use std::convert::Infallible;
use std::time::Duration;

use super::control::Control;
use crate::client::send::UsedPools;

const INTERVAL: Duration = Duration::from_secs(10);

/// Repairs after each interval with a committed batch, and once more, because an Error message follows its cause. It runs
/// until it is dropped.
pub(super) async fn keep_repairing(pools: &UsedPools, control: &Control) -> Infallible {
    let mut batches = 0;
    let mut was_busy = false;
    loop {
        tokio::time::sleep(INTERVAL).await;
        let earlier = std::mem::replace(&mut batches, control.counters.read().batches);
        let is_busy = batches != earlier;

        if is_busy || was_busy {
            pools.repair().await;
            pools.forget_dropped();
        }
        was_busy = is_busy;
    }
}

/// Repairs for the last time, unless `limit` is ready first.
pub(super) async fn repair_at_exit(pools: &UsedPools, limit: impl Future<Output = ()>) {
    tokio::select! {
        biased;
        () = pools.repair() => {}
        () = limit => tracing::warn!(
            "the shutdown budget has left no time to check the dialogs on which the handlers have sent; if one has \
             failed, its messages stay in the transmission queue until the next send to their service"
        ),
    }
}
