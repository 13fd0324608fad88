//! Sends an alert when a warning begins and when it ends.
//!
//! Each receiver has a task that polls the status board every few seconds, so a slow receiver does not delay the other. A
//! warning begins when two polls in a row find it, and ends when it is no longer found. So a connection that returns
//! within seconds causes no alert.

mod alert;
mod hook;
mod outbox;

pub(crate) use hook::Hook;

use crate::activator::monitoring::status::Board;
use crate::activator::tasks::clock;
use outbox::Outbox;
use std::time::Duration;

/// The time between two polls of the status board.
const POLL: Duration = Duration::from_secs(5);

/// Polls the board and sends alerts to one receiver until dropped.
pub(crate) async fn run(board: Board, hook: Hook) {
    let mut outbox = Outbox::default();
    loop {
        let dead_letters = board.dead_letters();
        outbox.observe(alert::active(&board.status()), &dead_letters);
        for alert in outbox.due(clock::now()) {
            match hook.send(&alert).await {
                Ok(()) => outbox.taken(&alert, clock::now()),
                Err(reason) => {
                    let event = alert.event.name();
                    let subject = &alert.subject;
                    let warning = &alert.warning.id;
                    tracing::error!(
                        target: "activator", subject, warning,
                        "{} was not notified that an alert has {event}: {reason}; retrying", hook.name()
                    );
                    outbox.failed(&alert, clock::now());
                }
            }
        }
        tokio::time::sleep(POLL).await;
    }
}
