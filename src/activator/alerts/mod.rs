//! Tells people when a warning begins and when it ends.
//!
//! One task looks at the board every few seconds. What it finds at two looks one after the other has begun,
//! what it does not find has ended; so a connection that is back within seconds wakes nobody. Knows nothing
//! of how warnings are found.

mod alert;
mod hook;

pub(crate) use hook::Hook;

use crate::activator::monitoring::status::Board;
use alert::Told;
use std::time::Duration;
use tokio::time::MissedTickBehavior;

/// How often the board is looked at.
const LOOK: Duration = Duration::from_secs(5);

/// Looks and tells until dropped.
pub(crate) async fn run(board: Board, hook: Hook) {
    let (mut told, mut looks) = (Told::default(), tokio::time::interval(LOOK));
    looks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        looks.tick().await;
        for alert in told.news(alert::standing(&board.status())) {
            hook.tell(&alert).await;
        }
    }
}
