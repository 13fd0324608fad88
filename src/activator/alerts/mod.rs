//! Sends an alert when a warning begins and when it ends.
//!
//! One task polls the status board every few seconds. A warning begins when two polls in a row find it, and ends when
//! it is no longer found. So a connection that returns within seconds causes no alert.

mod alert;
mod hook;

pub(crate) use hook::Hook;

use crate::activator::monitoring::status::Board;
use alert::Told;
use std::time::Duration;
use tokio::time::MissedTickBehavior;

/// How often the status board is polled.
const LOOK: Duration = Duration::from_secs(5);

/// Polls the board and sends alerts until dropped.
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
