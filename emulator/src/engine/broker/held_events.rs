//! Fault injection: events that are dropped or delayed at a test's request.

use std::time::Duration;

use crate::engine::instance::core::Core;
use crate::engine::state::ids::QueueKey;
use crate::value::Timestamp;

/// The fault to apply to the events of event notifications.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum EventFault {
    /// No fault.
    #[default]
    None,
    /// This many of the next events are dropped.
    Drop(u64),
    /// Events are delayed by this long.
    Delay(Duration),
}

/// Events that are held back.
#[derive(Debug, Default)]
pub(crate) struct HeldEvents {
    fault: EventFault,
    held: Vec<HeldEvent>,
}

#[derive(Debug)]
struct HeldEvent {
    due: Timestamp,
    occurred: Timestamp,
    queue: QueueKey,
    event: String,
}

impl Core {
    /// Sets the fault for future events. Events that are already held back are still posted when they are due.
    pub(crate) fn set_event_fault(&mut self, fault: EventFault) {
        self.broker.held_events.fault = fault;
    }

    /// Whether an event is lost or held back, and not to be posted now.
    pub(in crate::engine) fn withholds_event(
        &mut self,
        queue: QueueKey,
        event: &str,
        now: Timestamp,
    ) -> bool {
        let events = &mut self.broker.held_events;
        match &mut events.fault {
            EventFault::None => false,
            EventFault::Drop(left) => {
                *left -= 1;
                if *left == 0 {
                    events.fault = EventFault::None;
                }
                true
            }
            EventFault::Delay(by) => {
                let due = now.plus(*by);
                events.held.push(HeldEvent { due, occurred: now, queue, event: event.to_owned() });
                true
            }
        }
    }

    /// When the next event held back is due.
    pub(in crate::engine) fn held_event_deadline(&self) -> Option<Timestamp> {
        self.broker.held_events.held.iter().map(|event| event.due).min()
    }

    /// Posts the events that were held back until now.
    pub(in crate::engine) fn release_events(&mut self, now: Timestamp) {
        let (due, held): (Vec<_>, Vec<_>) =
            std::mem::take(&mut self.broker.held_events.held).into_iter().partition(|event| event.due <= now);
        self.broker.held_events.held = held;
        for event in due {
            self.post_event_now(event.queue, &event.event, (event.occurred, now));
        }
    }
}
