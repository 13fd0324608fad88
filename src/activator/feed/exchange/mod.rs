//! The protocol state of one feed: which message the handler has, and what it has answered.
//!
//! Pure. One message is in flight at a time. This keeps the order within a group, and the handler never sees the
//! messages that follow a failed one.

use super::body::{Content, Decoding};
use super::protocol::{Fragment, HandlerLine, Instruction};
use crate::activator::config::LogLevel;
use crate::client::conversation::guard::EndRule;
use crate::client::{Body, ConversationHandle, Message, MessageTypeName, OutgoingMessage, SentAs};
use std::collections::BTreeMap;
use std::time::Duration;

/// How many messages of earlier batches are remembered, for a handler that ends their conversations later.
const REMEMBERED: usize = 1_000;
/// The most bytes of replies to one message. Each reply counts [`OVERHEAD`] in addition to its body.
const MOST_BYTES: usize = 64 * 1024 * 1024;
const OVERHEAD: usize = 512;

/// The handler's decision about a message, with the replies and the `end` that preceded it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Decided {
    pub(super) verdict: Verdict,
    pub(super) replies: Vec<OutgoingMessage>,
    pub(super) end: Option<EndRule>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Verdict {
    Done,
    Retry(Duration),
    Fail(String),
    Dead(String),
}

/// The action that a line from the handler requires.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Step {
    /// No action yet.
    Wait,
    /// The message in flight is decided.
    Decided(Decided),
    Log {
        level: LogLevel,
        text: String,
    },
    /// End the conversation of a message that is already committed.
    LateEnd(ConversationHandle, EndRule),
}

/// The state of one feed.
#[derive(Debug, Default)]
pub(super) struct Exchange {
    decoding: Decoding,
    last_id: u64,
    in_flight: Option<InFlight>,
    fragment: Fragment,
    /// The decided messages of this batch by their ids, each with its position in the batch.
    batch: BTreeMap<u64, (usize, ConversationHandle)>,
    /// Requests to end a conversation that arrived after the decision about a message of this batch.
    ends: Vec<(usize, ConversationHandle, EndRule)>,
    /// The conversations of earlier messages; `None` for a message that returned to the queue.
    earlier: BTreeMap<u64, Option<ConversationHandle>>,
}

#[derive(Debug)]
struct InFlight {
    id: u64,
    position: usize,
    conversation: ConversationHandle,
    encoding: SentAs,
    replies: Vec<OutgoingMessage>,
    end: Option<EndRule>,
    bytes: usize,
}

impl Exchange {
    pub(super) fn new(decoding: Decoding) -> Self {
        Self { decoding, ..Self::default() }
    }

    /// Hands over the message at this position of its batch, and returns its id.
    pub(super) fn hand_over(&mut self, position: usize, message: &Message) -> u64 {
        self.last_id += 1;
        self.fragment = Fragment::default();
        self.in_flight = Some(InFlight {
            id: self.last_id,
            position,
            conversation: message.conversation,
            encoding: Content::of(&message.body, self.decoding).encoding_of_replies(),
            replies: Vec::new(),
            end: None,
            bytes: 0,
        });
        self.last_id
    }

    /// Reads the next line of the handler's stdout.
    pub(super) fn read(&mut self, line: &[u8]) -> Result<HandlerLine, String> {
        HandlerLine::read(line, self.in_flight.as_ref().map(|message| message.id), &mut self.fragment)
    }

    /// Processes a line from the handler. An error means that the handler broke the protocol and must be stopped.
    pub(super) fn answer(&mut self, answer: HandlerLine) -> Result<Step, String> {
        match answer {
            HandlerLine::Log { level, text } => Ok(Step::Log { level, text }),
            HandlerLine::About { id, instructions } => {
                match self.in_flight.take_if(|message| message.id == id) {
                    Some(message) => self.about_message_in_flight(message, instructions),
                    None => self.about_earlier(id, &instructions),
                }
            }
        }
    }

    /// Stops waiting for a decision about the message in flight.
    pub(super) fn take_back(&mut self) {
        self.in_flight = None;
    }

    /// Takes the requests to end a conversation that arrived after the decision about a message of this batch.
    pub(super) fn take_ends(&mut self) -> Vec<(usize, ConversationHandle, EndRule)> {
        std::mem::take(&mut self.ends)
    }

    /// The first `committed` messages of the batch have left the queue, and the others are back on it.
    pub(super) fn settled(&mut self, committed: usize) {
        self.ends.clear();
        for (id, (position, conversation)) in std::mem::take(&mut self.batch) {
            self.earlier.insert(id, (position < committed).then_some(conversation));
        }
        while self.earlier.len() > REMEMBERED {
            self.earlier.pop_first();
        }
    }

    fn about_message_in_flight(
        &mut self,
        mut message: InFlight,
        instructions: Vec<Instruction>,
    ) -> Result<Step, String> {
        for instruction in instructions {
            let verdict = match instruction {
                Instruction::Done => Verdict::Done,
                Instruction::Dead(reason) => Verdict::Dead(reason),
                Instruction::Fail(reason) => Verdict::Fail(reason),
                Instruction::Retry(delay) => Verdict::Retry(delay),
                Instruction::Reply { message_type, body } => {
                    let body =
                        body.map(|body| body.into_reply(message.encoding)).transpose()?.unwrap_or_default();
                    message.bytes += body.len() + OVERHEAD;
                    if message.bytes > MOST_BYTES {
                        return Err(format!(
                            "the replies to message {} have more than {MOST_BYTES} bytes",
                            message.id
                        ));
                    }
                    let message_type =
                        MessageTypeName::new(message_type).map_err(|error| error.to_string())?;
                    message.replies.push(OutgoingMessage::new(message_type, Body::bytes(body)));
                    continue;
                }
                end @ (Instruction::End | Instruction::EndWithError { .. }) => {
                    message.end = end_rule(&end);
                    continue;
                }
            };
            if !matches!(verdict, Verdict::Retry(_) | Verdict::Fail(_)) {
                self.batch.insert(message.id, (message.position, message.conversation));
            }
            return Ok(Step::Decided(Decided { verdict, replies: message.replies, end: message.end }));
        }
        self.in_flight = Some(message);
        Ok(Step::Wait)
    }

    /// Processes a line about a message that is already decided. Such a line may only end the conversation.
    fn about_earlier(&mut self, id: u64, instructions: &[Instruction]) -> Result<Step, String> {
        let rule = match instructions {
            [instruction] => end_rule(instruction),
            _ => None,
        };
        let rule = rule.ok_or_else(|| format!("message {id} is not in flight, so it cannot be answered"))?;
        if let Some((position, conversation)) = self.batch.remove(&id) {
            self.ends.push((position, conversation, rule));
            return Ok(Step::Wait);
        }
        match self.earlier.remove(&id) {
            Some(Some(conversation)) => Ok(Step::LateEnd(conversation, rule)),
            // The message will be redelivered under another id, and its conversation must still exist then.
            Some(None) => Ok(Step::Wait),
            None => Err(format!("message {id} is not known, so its conversation cannot be ended")),
        }
    }
}

fn end_rule(instruction: &Instruction) -> Option<EndRule> {
    match instruction {
        Instruction::End => Some(EndRule::Requested),
        Instruction::EndWithError { code, text } => {
            Some(EndRule::WithError { code: *code, description: text.clone() })
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests;
