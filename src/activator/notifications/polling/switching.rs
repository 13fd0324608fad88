//! Re-enables a queue that the server has disabled, if its application asks for that.
//!
//! This is the only change that polling makes on a server. [`Reenabling`] decides, and this module executes and
//! logs.
//!
//! [`Reenabling`]: crate::activator::notifications::reenabling::Reenabling

use super::PollContext;
use super::findings::bracketed;
use super::polled_queue::PolledQueue;
use super::rights;
use crate::activator::config::Reenable;
use crate::activator::launch::Target;
use crate::activator::monitoring::status::WarningId;
use crate::activator::monitoring::status::warnings::NewWarning;
use crate::activator::notifications::reenabling::{Decision, is_open};
use crate::activator::tasks::clock;
use crate::activator::text::errors;
use crate::activator::text::moments::rfc3339;
use crate::admin::disabled_queues::{EventRow, EventStage};
use crate::client::{self, Broker, Error, QueueState, Visible};
use crate::diagnosis::fix::{Fix, Steps, code, commands, prose};
use crate::diagnosis::recipes;
use crate::printable::shell_word;
use std::time::{Duration, Instant, SystemTime};
use uuid::Uuid;

/// How long to wait for the BROKER_QUEUE_DISABLED event of a disabled queue.
const TOLD_WITHIN: Duration = Duration::from_secs(5);
/// The time from a failed attempt to the next.
const NEXT_ATTEMPT: Duration = Duration::from_secs(5);
/// What `reenable` will do while that event may still come.
const IF_TOLD: &str = "`reenable` will enable it if rollbacks were the cause";

/// What the polls of one queue remember about re-enabling it.
#[derive(Debug, Default)]
pub(super) struct Switching {
    /// When a poll first found the queue disabled.
    off_since: Option<Instant>,
    /// Whether only a pause of the application keeps the queue disabled.
    pub(super) waits_for_resume: bool,
    /// Whether the pair's row has been read since this activator became the active one.
    has_taken_over: bool,
    /// Whether the pair's row may hold an event that has to be cleared.
    pub(super) may_have_row: bool,
}

/// The warnings and the next poll time that result from handling a queue's enabled state.
#[derive(Debug, Default)]
struct Attended {
    found: Option<NewWarning>,
    /// What `reenable` will do, for the text of `queue-disabled`.
    plan: Option<String>,
    /// The latest time for the next poll.
    poll_at: Option<Instant>,
}

impl Attended {
    fn told(found: NewWarning) -> Self {
        Self { found: Some(found), ..Self::default() }
    }

    fn planned(plan: impl Into<String>, poll_at: Option<Instant>) -> Self {
        Self { found: None, plan: Some(plan.into()), poll_at }
    }

    fn retrying(found: Option<NewWarning>) -> Self {
        Self { found, plan: None, poll_at: Some(clock::now() + NEXT_ATTEMPT) }
    }
}

impl PolledQueue {
    /// Acts on the queue's enabled state, as seen by a poll that began at `looked_at`, and adds its warnings to `found`.
    /// Returns the latest time for the next poll.
    pub(super) async fn attend(
        &mut self,
        broker: &Broker,
        context: &PollContext,
        state: &QueueState,
        looked_at: Instant,
        found: &mut Vec<NewWarning>,
    ) -> Option<Instant> {
        self.switching.waits_for_resume = false;
        let (Some(target), Visible::Known(Some(details))) = (self.target.clone(), &state.details) else {
            return None;
        };
        let broker_id = state.database.broker_id;
        self.switching.may_have_row |= !details.is_receive_enabled;

        let attended = match self.app.reenable {
            _ if details.is_receive_enabled => {
                self.seen_enabled(context, looked_at);
                // If the row cannot be cleared for long, the lease cannot be renewed either, which is reported.
                let cleared = self.clear_row(broker, context, broker_id, &target).await;
                cleared.map_or_else(|_| Attended::retrying(None), |()| Attended::default())
            }
            None => Attended::default(),
            Some(_) if !state.can_alter => Attended::told(rights::no_alter(&self.app.on, state)),
            Some(settings) => {
                let attended = self.attend_to_disabled(broker, context, broker_id, &target, settings).await;
                attended.unwrap_or_else(|error| Attended::retrying(Some(failed(&target, &error))))
            }
        };

        if let Some(plan) = attended.plan
            && let Some(disabled) = found.iter_mut().find(|found| found.id == WarningId::QueueDisabled)
        {
            disabled.text = format!("{}; {plan}", disabled.text);
        }
        found.extend(attended.found);
        found.extend(self.app.reenable.and_then(|settings| recently(context, &target, settings)));
        attended.poll_at
    }

    /// Records that a request which was sent at `asked_at` has found the queue enabled.
    pub(super) fn seen_enabled(&mut self, context: &PollContext, asked_at: Instant) {
        self.switching.off_since = None;
        if let Some(target) = &self.target {
            context.reenabling.seen_on(&context.link.address(), target, asked_at);
        }
    }

    async fn attend_to_disabled(
        &mut self,
        broker: &Broker,
        context: &PollContext,
        broker_id: Uuid,
        target: &Target,
        settings: Reenable,
    ) -> client::Result<Attended> {
        // This comes first, because an event leaves its queue only after it has been recorded.
        let may_get_event =
            !self.warned.contains(&WarningId::ReenableUntold) && context.has_unread_events(broker).await;
        let row = self.inherit_row(context, broker_id, target).await?;
        let now = clock::now();
        let is_paused = context.board.handlers(&self.app.name).paused;
        let off_since = *self.switching.off_since.get_or_insert(now);

        let (attended, stage) = match context.reenabling.decide(
            &context.link.address(),
            target,
            settings,
            is_paused,
            now,
        ) {
            Decision::Untold if may_get_event => {
                let plan = format!(
                    "{IF_TOLD}; the notification queue has events that are unread or held by another session"
                );
                return Ok(Attended::planned(plan, Some(now + TOLD_WITHIN)));
            }
            Decision::Untold => return Ok(wait_for_event(context, target, settings, off_since)),
            Decision::Wait(due) => {
                let plan = format!("`reenable` will enable it at {}", rfc3339(wall_time(due)));
                return Ok(Attended::planned(plan, Some(context.reenabling.time_of(due))));
            }
            Decision::SwitchOn(count) => {
                return self.switch_on(broker, context, target, count, settings, now).await;
            }
            Decision::Paused => {
                self.switching.waits_for_resume = true;
                let resume = context.board.own_address().line(commands::resume(&self.app.name));
                (
                    Attended::planned(format!("`reenable` will enable it after `{resume}`"), None),
                    EventStage::Waiting,
                )
            }
            Decision::GaveUp { is_news } => {
                let found = gave_up(target, settings);
                if is_news {
                    tracing::error!(target: "activator", app = self.app.name, "{}; {}", found.text, found.cure);
                }
                (Attended::told(found), EventStage::GivenUp)
            }
        };

        // Only an operator ends these two states, so the row is renewed to keep it from expiring.
        if let (Some(shared), Some(row)) = (&context.reenabling.shared, row) {
            shared.mark(broker_id, target, row, stage).await?;
        }
        Ok(attended)
    }

    async fn switch_on(
        &mut self,
        broker: &Broker,
        context: &PollContext,
        target: &Target,
        count: usize,
        settings: Reenable,
        decided_at: Instant,
    ) -> client::Result<Attended> {
        broker.admin().reenable_queue(&self.location).await?;
        context.reenabling.switched_on(&context.link.address(), target, decided_at);
        self.switching.off_since = None;

        let app = &self.app.name;
        context.board.reenabled(app);
        tracing::warn!(
            target: "activator", app,
            "re-enabled queue {target}, which the server disabled after five rollbacks: {count} of at most {} \
             times within an hour",
            settings.at_most
        );
        // Poll again immediately, to find its waiting messages and to clear its warnings.
        Ok(Attended::planned("`reenable` has just enabled it", Some(clock::now())))
    }

    /// Reads the pair's row of the queue, and returns it if its event still counts.
    async fn read_row(
        &mut self,
        context: &PollContext,
        broker_id: Uuid,
        target: &Target,
    ) -> client::Result<Option<EventRow>> {
        let Some(shared) = &context.reenabling.shared else { return Ok(None) };
        let row = shared.read(broker_id, target).await?;
        if !std::mem::replace(&mut self.switching.has_taken_over, true) {
            context.reenabling.take_over(&context.link.address(), target, row, clock::now());
        }
        Ok(row.filter(is_open))
    }

    /// Continues with the event in the pair's row of a disabled queue, and returns that row.
    async fn inherit_row(
        &mut self,
        context: &PollContext,
        broker_id: Uuid,
        target: &Target,
    ) -> client::Result<Option<EventRow>> {
        let row = self.read_row(context, broker_id, target).await?;
        let (Some(shared), Some(row)) = (&context.reenabling.shared, row) else { return Ok(None) };
        let server = context.link.address();
        let now = clock::now();
        if context.reenabling.is_outdated(&server, target, row.age, now) {
            shared.mark(broker_id, target, row, EventStage::Cleared).await?;
            return Ok(None);
        }
        context.reenabling.inherit(&server, target, row, now);
        Ok(Some(row))
    }

    /// Clears the pair's row of an enabled queue.
    async fn clear_row(
        &mut self,
        broker: &Broker,
        context: &PollContext,
        broker_id: Uuid,
        target: &Target,
    ) -> client::Result<()> {
        let Some(shared) = &context.reenabling.shared else { return Ok(()) };
        self.switching.may_have_row |= self.app.reenable.is_some() && !self.switching.has_taken_over;
        if !self.switching.may_have_row {
            return Ok(());
        }

        // The row may be newer than the poll, so the queue is checked again after it was read.
        if let Some(row) = self.read_row(context, broker_id, target).await? {
            if broker.admin().is_queue_enabled(&self.location).await? != Some(true) {
                return Ok(());
            }
            shared.mark(broker_id, target, row, EventStage::Cleared).await?;
        }
        self.switching.may_have_row = false;
        Ok(())
    }
}

/// Reports a disabled queue without an event, once the event is overdue. Outside a pair, another active activator may
/// have received it, and gets the time to act on it.
fn wait_for_event(
    context: &PollContext,
    target: &Target,
    settings: Reenable,
    off_since: Instant,
) -> Attended {
    let for_others = if context.reenabling.shared.is_some() { Duration::ZERO } else { settings.after };
    let overdue_at = off_since + TOLD_WITHIN + for_others;
    if clock::now() < overdue_at {
        return Attended::planned(IF_TOLD, Some(overdue_at));
    }
    Attended::told(untold(target))
}

fn wall_time(milliseconds: u64) -> SystemTime {
    SystemTime::UNIX_EPOCH + Duration::from_millis(milliseconds)
}

/// The warning that is shown for an hour after a queue was re-enabled.
fn recently(context: &PollContext, target: &Target, settings: Reenable) -> Option<NewWarning> {
    let times = context.reenabling.recent(&context.link.address(), target, clock::now());
    let last = wall_time(*times.last()?);
    Some(NewWarning {
        id: WarningId::QueueReenabled,
        text: format!(
            "queue {target} was re-enabled {} of at most {} times within an hour, last at {}: one of its \
             messages is rolled back repeatedly, or a stop has interrupted busy handlers",
            times.len(),
            settings.at_most,
            rfc3339(last)
        ),
        cure: Fix::from(
            "if a stop was the cause, let the handler finish its message when it is asked to exit.",
        )
        .then(poison_recipe(target)),
    })
}

fn gave_up(target: &Target, settings: Reenable) -> NewWarning {
    NewWarning {
        id: WarningId::ReenableGivenUp,
        text: format!(
            "queue {target} was re-enabled {} times within an hour and is disabled again: it stays disabled; \
             the cause is a message that is rolled back repeatedly, or stops that interrupt busy handlers",
            settings.at_most
        ),
        cure: Fix::from("if stops were the cause, enable the queue yourself.").then(poison_recipe(target)),
    }
}

fn poison_recipe(target: &Target) -> Steps {
    recipes::poison_message(&shell_word(format!(
        "{}.{}",
        bracketed(&target.schema),
        bracketed(&target.queue)
    )))
}

fn untold(target: &Target) -> NewWarning {
    NewWarning {
        id: WarningId::ReenableUntold,
        text: format!(
            "queue {target} is disabled, and this activator has no BROKER_QUEUE_DISABLED event for it, so it does not \
             enable it; an administrator may have disabled it, or another activator may have received the event"
        ),
        cure: "enable it yourself, or check that its event notification for BROKER_QUEUE_DISABLED works"
            .into(),
    }
}

fn failed(target: &Target, error: &Error) -> NewWarning {
    let statements = format!(
        "USE {}; ALTER QUEUE {}.{} WITH STATUS = ON;",
        bracketed(&target.database),
        bracketed(&target.schema),
        bracketed(&target.queue)
    );
    NewWarning {
        id: WarningId::ReenableFailed,
        text: format!("cannot re-enable queue {target}: {}", errors::chain(error)),
        cure: prose![
            "the activator retries every few seconds; a lock timeout means that a transaction still uses the queue; \
             or run: ",
            code(statements),
        ]
        .into(),
    }
}
