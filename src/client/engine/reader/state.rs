//! Decides where a reader receives its next batch from. Pure: it turns events into steps.
//!
//! ```text
//!              no batch                the server says "empty"
//!   [ Busy ] -----------> [ Quiet ] ---------------------------> [ Empty ]
//!      ^                     |   ^-------------------------------/   |
//!      |      a batch        |     an error, a deferral or a pause   |
//!      +---------------------+---------------------------------------+
//! ```
//!
//! Only time in `Empty` counts towards an idle limit. A wait that is not answered in time does not show that the queue
//! is empty, because the answer may be slow.

use std::collections::VecDeque;

use super::super::location::Location;
use crate::client::statements::Selection;
use crate::client::values::ConversationHandle;

/// What a reader knows about its queue.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Queue {
    /// The last attempt found a batch, or there has been none.
    #[default]
    Busy,
    /// The last attempt found no batch, but messages may be waiting.
    Quiet,
    /// The server has said that no message is left, and none has come since.
    Empty,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Event {
    Batch,
    /// A wait has ended without a batch.
    Nothing,
    /// The server has said that no message is left.
    Empty,
    /// Messages are waiting, but none may be handled now.
    Deferred,
    /// Messages may have been missed, because of an error, a lost connection or a batch that was returned.
    Doubt,
    /// The first of the offered selections was tried.
    TriedOffer {
        has_found: bool,
    },
}

/// The state of the reader's consumer at the time of a step.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Situation {
    /// A conversation whose message has to be dead-lettered before a further rollback disables the queue.
    pub(super) urgent: Option<ConversationHandle>,
    /// Whether a group is deferred, the consumer is paused, or there are requeued letters.
    pub(super) must_choose: bool,
    /// Whether a pause holds back the messages in the library's tables, all of which have failed before.
    pub(super) holds_offers: bool,
    pub(super) has_idle_limit: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    TakeUrgent(ConversationHandle),
    TakeOffered(Selection),
    /// Receive a group by name. A plain RECEIVE would return a waiting group again and again.
    Choose,
    /// Receive without waiting, so that the server says if the queue is empty.
    Look,
    /// Wait in `WAITFOR (RECEIVE)`.
    Wait,
}

#[derive(Debug, Default)]
pub(super) struct ReaderState {
    queue: Queue,
    /// Other selections to take messages from. They alternate with the queue, so that neither starves the other.
    offered: VecDeque<Selection>,
    is_offers_turn: bool,
}

impl ReaderState {
    pub(super) fn next_step(&mut self, situation: Situation) -> Step {
        if let Some(conversation) = situation.urgent {
            return Step::TakeUrgent(conversation);
        }
        let offer = self.offered.front().filter(|_| self.is_offers_turn && !situation.holds_offers);
        self.is_offers_turn = offer.is_none();
        match offer {
            Some(selection) => Step::TakeOffered(*selection),
            None if situation.must_choose => Step::Choose,
            None if situation.has_idle_limit && self.expects_messages() => Step::Look,
            None => Step::Wait,
        }
    }

    pub(super) fn handle(&mut self, event: Event) {
        self.queue = match (event, self.queue) {
            (Event::Batch, _) => Queue::Busy,
            (Event::Empty, _) => Queue::Empty,
            (Event::Deferred, _) | (Event::Nothing, Queue::Busy) | (Event::Doubt, Queue::Empty) => {
                Queue::Quiet
            }
            (Event::Nothing | Event::Doubt, queue) => queue,
            (Event::TriedOffer { has_found }, queue) => {
                // A table is tried until it has no due row. A conversation gives all its messages at once.
                let again = self
                    .offered
                    .pop_front()
                    .filter(|place| has_found && Location::of(*place) != Location::Queue);
                self.offered.extend(again);
                self.is_offers_turn = !has_found;
                queue
            }
        };
    }

    /// Adds a selection to take messages from. Returns false if it is already offered.
    pub(super) fn offer(&mut self, selection: Selection) -> bool {
        let is_new = !self.offered.contains(&selection);
        self.offered.extend(is_new.then_some(selection));
        is_new
    }

    pub(super) fn has_offers(&self) -> bool {
        !self.offered.is_empty()
    }

    /// Whether the last attempt to receive found nothing.
    pub(super) fn is_idle(&self) -> bool {
        self.queue != Queue::Busy
    }

    /// Whether the server has yet to say that no message is left.
    pub(super) fn expects_messages(&self) -> bool {
        self.queue != Queue::Empty
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reader_with_an_idle_limit_waits_only_after_the_server_has_said_that_the_queue_is_empty() {
        let mut state = ReaderState::default();
        let limited = Situation { has_idle_limit: true, ..Situation::default() };
        let events = [Event::Nothing, Event::Empty, Event::Nothing, Event::Doubt, Event::Empty, Event::Batch];
        let steps = events.map(|event| {
            state.handle(event);
            state.next_step(limited)
        });
        assert_eq!(steps, [Step::Look, Step::Wait, Step::Wait, Step::Look, Step::Wait, Step::Look]);
        assert_eq!(state.next_step(Situation::default()), Step::Wait);
        assert_eq!(state.next_step(Situation { must_choose: true, ..limited }), Step::Choose);
    }

    #[test]
    fn a_table_takes_turns_with_the_queue_until_it_is_empty() {
        let mut state = ReaderState::default();
        let usual = Situation::default();
        assert!(state.offer(Selection::DueRetries) && !state.offer(Selection::DueRetries));
        for has_found in [true, true, false] {
            assert_eq!(state.next_step(usual), Step::Wait);
            assert_eq!(state.next_step(Situation { holds_offers: true, ..usual }), Step::Wait);
            assert_eq!(state.next_step(usual), Step::TakeOffered(Selection::DueRetries));
            state.handle(Event::TriedOffer { has_found });
        }
        assert!(!state.has_offers());
    }
}
