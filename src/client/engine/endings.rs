//! Conversations that are to be ended but still have messages. Pure: the time is passed in.
//!
//! Each is checked again after every later batch that contains it, and with exponential backoff between
//! batches. The list lives in memory. After a restart, the periodic sweep finds the conversations that the peer
//! has ended or that have failed; an end that a handler requested is forgotten, and its conversation stays open.

use std::time::Duration;

use crate::client::conversation::Ending;
use crate::client::conversation::guard::EndRule;
use crate::client::runtime::{HashMap, Instant};
use crate::client::values::{Backoff, ConversationHandle, Message, MessageKind};

/// The most conversations that are remembered.
pub(super) const MAX_ENDINGS: usize = 10_000;
/// The code of the error with which a conversation is ended because of a message that cannot be handled.
const POISON_CODE: i32 = 1;
/// The pauses between the checks of one conversation.
const RECHECK: Backoff = Backoff::new(Duration::from_millis(500), Duration::from_secs(60));

/// Why a conversation is to be ended.
#[derive(Clone, Debug)]
pub(super) struct WantedEnd {
    pub(super) rule: EndRule,
    /// Its EndDialog or Error message, if that was received.
    pub(super) last_message: Option<Message>,
}

impl WantedEnd {
    pub(super) fn by(rule: EndRule) -> Self {
        Self { rule, last_message: None }
    }

    /// An end with an error that reports to the sender why its message cannot be handled.
    pub(super) fn because_of(reason: &str) -> Self {
        Self::by(EndRule::WithError { code: POISON_CODE, description: reason.to_owned() })
    }

    /// The end that a system message requires, if any.
    pub(super) fn after(message: &Message) -> Option<Self> {
        let rule = match &message.kind {
            MessageKind::EndDialog => EndRule::PeerEnded,
            MessageKind::Error(error) => EndRule::Failed(error.clone()),
            MessageKind::User | MessageKind::DialogTimer => return None,
        };
        Some(Self { rule, last_message: Some(message.clone()) })
    }

    /// Combines two reasons to end the same conversation. If they have the same priority, the earlier one wins.
    pub(super) fn merge(&mut self, other: Self) {
        let rank = |rule: &EndRule| match rule {
            EndRule::WithError { .. } | EndRule::BeforeError { .. } => 4,
            EndRule::Failed(_) | EndRule::RequestFailed(_) => 3,
            EndRule::PeerEnded => 2,
            EndRule::Requested | EndRule::IfDelivered => 1,
            EndRule::IfFinished => 0,
        };
        if rank(&other.rule) > rank(&self.rule) {
            self.rule = other.rule;
        }
        self.last_message = self.last_message.take().or(other.last_message);
    }
}

#[derive(Debug, Default)]
pub(super) struct Endings {
    waiting: HashMap<ConversationHandle, Waiting>,
    /// No check is due before this time.
    earliest: Option<Instant>,
    has_met_shared: bool,
    has_met_unknown_initiator: bool,
}

#[derive(Debug)]
struct Waiting {
    wanted: WantedEnd,
    due: Instant,
    checks: u32,
    /// Whether its pending messages were reported.
    is_reported: bool,
}

impl Endings {
    pub(super) fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    pub(super) fn get(&self, conversation: ConversationHandle) -> Option<&WantedEnd> {
        self.waiting.get(&conversation).map(|waiting| &waiting.wanted)
    }

    /// Remembers a conversation, to be checked at `due` unless it is known already. Returns whether it is new.
    pub(super) fn add(&mut self, conversation: ConversationHandle, wanted: WantedEnd, due: Instant) -> bool {
        if let Some(waiting) = self.waiting.get_mut(&conversation) {
            waiting.wanted.merge(wanted);
            return false;
        }
        if self.waiting.len() >= MAX_ENDINGS {
            let stalest = self.waiting.iter().max_by_key(|(_, waiting)| waiting.checks).map(|(key, _)| *key);
            if let Some(stalest) = stalest {
                self.remove(stalest);
            }
        }
        self.waiting.insert(conversation, Waiting { wanted, due, checks: 0, is_reported: false });
        self.earliest = Some(self.earliest.map_or(due, |earliest| earliest.min(due)));
        true
    }

    /// Remembers a conversation that a batch could not end. Returns whether it is new.
    pub(super) fn postpone(
        &mut self,
        conversation: ConversationHandle,
        wanted: WantedEnd,
        now: Instant,
    ) -> bool {
        self.add(conversation, wanted, now + RECHECK.delay(0, 1.0))
    }

    /// Records the result of a check. Returns true the first time that pending messages keep a finished
    /// conversation open.
    pub(super) fn checked(&mut self, conversation: ConversationHandle, ending: Ending) -> bool {
        match (ending, self.waiting.get_mut(&conversation)) {
            (Ending::Pending, Some(waiting)) => return !std::mem::replace(&mut waiting.is_reported, true),
            (Ending::Ended | Ending::Active, _) => self.remove(conversation),
            _ => {}
        }
        false
    }

    /// Records that a shared dialog was not ended. Returns true the first time.
    pub(super) fn note_shared(&mut self) -> bool {
        !std::mem::replace(&mut self.has_met_shared, true)
    }

    /// Records that the guard could not tell whether a dialog is shared. Returns true the first time.
    pub(super) fn note_unknown_initiator(&mut self) -> bool {
        !std::mem::replace(&mut self.has_met_unknown_initiator, true)
    }

    pub(super) fn remove(&mut self, conversation: ConversationHandle) {
        self.waiting.remove(&conversation);
    }

    pub(super) fn next_due(&self) -> Option<Instant> {
        self.earliest
    }

    /// Makes every check due, for a consumer that is about to exit.
    pub(super) fn make_all_due(&mut self, now: Instant) {
        for waiting in self.waiting.values_mut() {
            waiting.due = now;
        }
        self.earliest = Some(now);
    }

    /// Takes at most `most` conversations whose check is due by `due`, and schedules their next check.
    pub(super) fn take_due(&mut self, due: Instant, most: usize) -> Vec<(ConversationHandle, EndRule)> {
        let mut taken = Vec::new();
        for (conversation, waiting) in self.waiting.iter_mut().filter(|(_, it)| it.due <= due).take(most) {
            waiting.checks += 1;
            waiting.due = due + RECHECK.delay(waiting.checks, 1.0);
            taken.push((*conversation, waiting.wanted.rule.clone()));
        }
        self.earliest = self.waiting.values().map(|waiting| waiting.due).min();
        taken
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn handle(number: u128) -> ConversationHandle {
        uuid::Uuid::from_u128(number).into()
    }

    #[test]
    fn checks_back_off_until_the_conversation_is_ended_and_pending_messages_are_reported_once() {
        let mut endings = Endings::default();
        let start = Instant::now();
        assert!(endings.add(handle(1), WantedEnd::by(EndRule::Requested), start));
        assert!(!endings.add(handle(1), WantedEnd::by(EndRule::PeerEnded), start));
        assert_eq!(endings.take_due(start, 9), [(handle(1), EndRule::PeerEnded)]);
        assert_eq!(endings.next_due(), Some(start + Duration::from_secs(1)));
        assert!(endings.take_due(start, 9).is_empty());
        assert!(endings.checked(handle(1), Ending::Pending) && !endings.checked(handle(1), Ending::Pending));
        endings.checked(handle(1), Ending::Ended);
        assert!(endings.is_empty());
    }

    #[test]
    fn the_list_is_bounded() {
        let mut endings = Endings::default();
        let start = Instant::now();
        for number in 0..=MAX_ENDINGS as u128 {
            endings.add(handle(number), WantedEnd::by(EndRule::IfFinished), start);
        }
        assert_eq!(endings.waiting.len(), MAX_ENDINGS);
    }
}
