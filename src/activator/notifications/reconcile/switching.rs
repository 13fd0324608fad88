//! Re-enables a queue that the server has disabled, if its application asks for that.
//!
//! This is the only change that reconcile makes on a server. [`Reenabling`] decides, and this module executes and
//! logs.
//!
//! [`Reenabling`]: crate::activator::notifications::reenabling::Reenabling

use super::Parts;
use super::findings::bracketed;
use super::rights;
use super::watched::Watched;
use crate::activator::config::Reenable;
use crate::activator::launch::Target;
use crate::activator::monitoring::status::warnings::Found;
use crate::activator::notifications::reenabling::Decision;
use crate::activator::text::errors;
use crate::activator::text::moments::rfc3339;
use crate::client::{Broker, Error, QueueState, Visible};
use std::time::{Duration, Instant, SystemTime};

/// How long to wait for the BROKER_QUEUE_DISABLED event of a disabled queue. Without that event, an operator is assumed
/// to have disabled the queue.
const TOLD_WITHIN: Duration = Duration::from_secs(5);

/// The warnings and the next poll time that result from handling a queue's enabled state.
#[derive(Debug, Default)]
pub(super) struct Attended {
    pub(super) found: Vec<Found>,
    /// The latest time for the next poll.
    pub(super) look_at: Option<Instant>,
}

impl Attended {
    fn told(found: Found) -> Self {
        Self { found: vec![found], look_at: None }
    }

    fn at(look_at: Instant) -> Self {
        Self { found: Vec::new(), look_at: Some(look_at) }
    }
}

impl Watched {
    /// Acts on the queue's enabled state, as seen by a poll that began at `looked_at`.
    pub(super) async fn attend(
        &mut self,
        broker: &Broker,
        parts: &Parts,
        state: &QueueState,
        looked_at: Instant,
    ) -> Attended {
        let (Some(target), Visible::Known(Some(details))) = (self.target.clone(), &state.details) else {
            return Attended::default();
        };
        if details.is_receive_enabled {
            self.off_since = None;
            parts.reenabling.seen_on(&parts.link.address(), &target, looked_at);
        }
        let Some(settings) = self.app.reenable else { return Attended::default() };
        let mut attended = match details.is_receive_enabled {
            true => Attended::default(),
            false if !state.can_alter => Attended::told(rights::no_alter(&self.app.on, state)),
            false => self.attend_to_one_that_is_off(broker, parts, &target, settings).await,
        };
        attended.found.extend(recently(parts, &target, settings));
        attended
    }

    async fn attend_to_one_that_is_off(
        &mut self,
        broker: &Broker,
        parts: &Parts,
        target: &Target,
        settings: Reenable,
    ) -> Attended {
        let now = Instant::now();
        let off_since = *self.off_since.get_or_insert(now);
        match parts.reenabling.decide(&parts.link.address(), target, settings, now) {
            Decision::Wait(due) => Attended::at(parts.reenabling.time_of(due)),
            Decision::SwitchOn(count) => self.switch_on(broker, parts, target, (count, settings), now).await,
            Decision::GaveUp { is_news } => {
                let found = gave_up(target, settings);
                if is_news {
                    tracing::error!(
                        target: "activator", app = self.app.name, "{}; {}", found.text, found.cure
                    );
                }
                Attended::told(found)
            }
            Decision::Untold | Decision::InHand if off_since.elapsed() < TOLD_WITHIN => {
                Attended::at(off_since + TOLD_WITHIN)
            }
            Decision::Untold | Decision::InHand => Attended::told(untold(target)),
        }
    }

    async fn switch_on(
        &self,
        broker: &Broker,
        parts: &Parts,
        target: &Target,
        (count, settings): (usize, Reenable),
        decided_at: Instant,
    ) -> Attended {
        let app = &self.app.name;
        tracing::warn!(
            target: "activator", app,
            "re-enabling queue {target}, which the server disabled after five rollbacks: {count} of at most {} \
             times within an hour",
            settings.at_most
        );
        match broker.enable_queue(&self.location).await {
            Ok(()) => {
                parts.board.reenabled(app);
                // Poll again immediately, to find its waiting messages and to clear its warnings.
                Attended::at(Instant::now())
            }
            Err(error) => {
                if error.server_number().is_some() {
                    parts.reenabling.refused(&parts.link.address(), target, decided_at);
                }
                Attended::told(failed(target, &error))
            }
        }
    }
}

/// The warning that is shown for an hour after a queue was re-enabled.
fn recently(parts: &Parts, target: &Target, settings: Reenable) -> Option<Found> {
    let times = parts.reenabling.recent(&parts.link.address(), target, Instant::now());
    let last = SystemTime::UNIX_EPOCH + Duration::from_millis(*times.last()?);
    Some(Found {
        id: "queue-reenabled",
        text: format!(
            "queue {target} was re-enabled {} of at most {} times within an hour, last at {}: one of its \
             messages is rolled back repeatedly, or a stop has interrupted busy handlers",
            times.len(),
            settings.at_most,
            rfc3339(last)
        ),
        cure: "if a stop was the cause, let the handler finish its message when it is asked to exit; otherwise fix \
               the handler, or have it move the poison message to the dead-letter table, as feed mode \
               (`kind = \"feed\"`) does; ending the conversation would delete its other unread messages"
            .to_owned(),
    })
}

fn gave_up(target: &Target, settings: Reenable) -> Found {
    Found {
        id: "reenable-given-up",
        text: format!(
            "queue {target} was re-enabled {} times within an hour and is disabled again: it stays disabled; \
             the cause is a message that is rolled back repeatedly, or stops that interrupt busy handlers",
            settings.at_most
        ),
        cure: "unless stops were the cause, fix the handler, or have it move the poison message to the \
               dead-letter table; then enable the queue yourself; ending the conversation would delete its \
               other unread messages"
            .to_owned(),
    }
}

fn untold(target: &Target) -> Found {
    Found {
        id: "reenable-untold",
        text: format!(
            "queue {target} is disabled and no BROKER_QUEUE_DISABLED event came for it, so an administrator may \
             have disabled it: it is not re-enabled"
        ),
        cure: "enable it yourself, or check that its event notification for BROKER_QUEUE_DISABLED works"
            .to_owned(),
    }
}

fn failed(target: &Target, error: &Error) -> Found {
    Found {
        id: "reenable-failed",
        text: format!("cannot re-enable queue {target}: {}", errors::chain(error)),
        cure: format!(
            "the activator retries within a minute; or: USE {}; ALTER QUEUE {}.{} WITH STATUS = ON;",
            bracketed(&target.database),
            bracketed(&target.schema),
            bracketed(&target.queue)
        ),
    }
}
