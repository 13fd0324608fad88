//! Tests of how a handler's lines change the state of a feed.

use super::{Decided, Exchange, Step, Verdict};
use crate::activator::config::LogLevel;
use crate::activator::feed::protocol::HandlerLine;
use crate::activator::feed::samples::message;
use crate::client::conversation::guard::EndRule;
use crate::client::{Body, ConversationHandle, Message, MessageTypeName, OutgoingMessage};
use std::time::Duration;
use uuid::Uuid;

fn conversation(number: u128) -> ConversationHandle {
    ConversationHandle::from_uuid(Uuid::from_u128(number))
}

fn say(exchange: &mut Exchange, json: &str) -> Result<Step, String> {
    exchange.answer(HandlerLine::parse(json.as_bytes()).unwrap())
}

fn decide(exchange: &mut Exchange, json: &str) -> Decided {
    match say(exchange, json) {
        Ok(Step::Decided(decided)) => decided,
        other => panic!("{other:?}"),
    }
}

/// Hands over the message at this position, on the conversation with the same number, and answers `done`. Returns the
/// line that ends that conversation.
fn done(exchange: &mut Exchange, position: usize) -> String {
    let id = exchange.hand_over(position, &message(position as u128));
    decide(exchange, &format!(r#"{{"id":{id},"done":true}}"#));
    format!(r#"{{"id":{id},"end":true}}"#)
}

fn reply(body: &[u8]) -> OutgoingMessage {
    OutgoingMessage::new(MessageTypeName::new("//r").unwrap(), Body::bytes(body))
}

#[test]
fn replies_and_an_end_are_collected_until_the_decision() {
    let mut exchange = Exchange::default();
    assert_eq!(exchange.hand_over(0, &message(1)), 1);
    assert_eq!(say(&mut exchange, r#"{"id":1,"reply":{"type":"//r","body":{"text":"a"}}}"#), Ok(Step::Wait));
    let log = Step::Log { level: LogLevel::Warn, text: "slow".into() };
    assert_eq!(say(&mut exchange, r#"{"log":"slow","level":"warn"}"#), Ok(log));
    assert_eq!(say(&mut exchange, r#"{"id":1,"reply":{"type":"//r"}}"#), Ok(Step::Wait));
    let decided = decide(&mut exchange, r#"{"id":1,"end_error":{"code":7,"text":"no"},"done":true}"#);
    let end = Some(EndRule::WithError { code: 7, description: "no".into() });
    assert_eq!(decided, Decided { verdict: Verdict::Done, replies: vec![reply(b"a"), reply(b"")], end });
}

#[test]
fn a_reply_is_in_the_encoding_of_its_message_unless_it_says_otherwise() {
    let mut exchange = Exchange::default();
    exchange.hand_over(0, &Message { body: Body::utf16("x"), ..message(1) });
    say(&mut exchange, r#"{"id":1,"reply":{"type":"//r","body":{"text":"a"}}}"#).unwrap();
    let last = r#"{"id":1,"reply":{"type":"//r","body":{"text":"a","encoding":"utf-8"}},"done":true}"#;
    assert_eq!(decide(&mut exchange, last).replies, [reply(b"a\0"), reply(b"a")]);
}

#[test]
fn a_message_can_be_called_dead_or_be_wanted_again_later() {
    let mut exchange = Exchange::default();
    exchange.hand_over(0, &message(1));
    assert_eq!(
        decide(&mut exchange, r#"{"id":1,"dead":"unknown"}"#).verdict,
        Verdict::Dead("unknown".into())
    );
    exchange.hand_over(0, &message(2));
    assert_eq!(
        decide(&mut exchange, r#"{"id":2,"retry":"30s"}"#).verdict,
        Verdict::Retry(Duration::from_secs(30))
    );
    assert!(say(&mut exchange, r#"{"id":2,"end":true}"#).is_err(), "it was not handled, so it ends nothing");
}

#[test]
fn an_end_after_the_decision_goes_with_the_batch_if_it_comes_in_time() {
    let mut exchange = Exchange::default();
    let end = done(&mut exchange, 0);
    exchange.hand_over(1, &message(1));
    assert_eq!(say(&mut exchange, &end), Ok(Step::Wait));
    exchange.take_back();
    assert_eq!(exchange.take_ends(), [(0, conversation(0), EndRule::Requested)]);
}

#[test]
fn an_end_after_the_batch_counts_once_and_only_for_a_message_that_was_committed() {
    let mut exchange = Exchange::default();
    let (committed, returned) = (done(&mut exchange, 0), done(&mut exchange, 1));
    exchange.settled(1);
    assert_eq!(say(&mut exchange, &returned), Ok(Step::Wait));
    assert_eq!(say(&mut exchange, &committed), Ok(Step::LateEnd(conversation(0), EndRule::Requested)));
    assert!(say(&mut exchange, &committed).is_err());
    assert!(exchange.take_ends().is_empty());
}

#[test]
fn nothing_else_can_be_said_about_a_message_that_is_not_in_flight() {
    let mut exchange = Exchange::default();
    assert!(
        say(&mut exchange, r#"{"id":1,"done":true}"#).unwrap_err().contains("message 1 is not in flight")
    );
    done(&mut exchange, 0);
    for json in [r#""done":true"#, r#""reply":{"type":"//r"}"#, r#""dead":"x""#, r#""retry":"1s""#] {
        assert!(say(&mut exchange, &format!(r#"{{"id":1,{json}}}"#)).is_err(), "{json}");
    }
    exchange.hand_over(1, &message(1));
    exchange.take_back();
    assert!(say(&mut exchange, r#"{"id":2,"done":true}"#).is_err());
}

#[test]
fn the_replies_to_one_message_are_bounded() {
    let mut exchange = Exchange::default();
    exchange.hand_over(0, &message(1));
    let reply = format!(r#"{{"id":1,"reply":{{"type":"//r","body":{{"text":"{}"}}}}}}"#, "x".repeat(4 << 20));
    let said = (0..17).map(|_| say(&mut exchange, &reply)).find(Result::is_err);
    assert!(said.unwrap().unwrap_err().contains("more than"));
}
