//! Malformed input: every decoder returns a value or an error for truncated, mutated and random messages, and never
//! panics.
//!
//! Memory is bounded by construction, because decoders only slice the message. A separate test checks that a huge
//! declared length is rejected before anything is allocated.

use bytes::{BufMut, Bytes, BytesMut};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::buffer::OutputBuffer;
use super::login::{Login, TDS_7_4};
use super::prelogin::{EncryptionOption, PreLogin};
use super::{batch, packet, rpc, transaction_manager};
use crate::request::{CallParameter, LoginRequest, ProcedureCall, ProcedureName, TransactionRequest};
use crate::value::{Length, SqlType, Value};

const ROUNDS: usize = 4000;

/// Runs all decoders and ignores their results.
fn decode_all(bytes: &Bytes) {
    let _ = PreLogin::decode(bytes.clone());
    let _ = Login::decode(bytes.clone());
    let _ = batch::decode(bytes.clone());
    let _ = rpc::decode(bytes.clone());
    let _ = transaction_manager::decode(bytes.clone());
}

fn valid_messages() -> Vec<BytesMut> {
    let mut messages = vec![BytesMut::new(); 4];
    let version = [0; 6];
    PreLogin { version, encryption: EncryptionOption::On, federated_authentication: Some(1) }
        .encode(&mut messages[0]);
    let request = LoginRequest { user: "sa".into(), password: "x".into(), ..LoginRequest::default() };
    let features = vec![super::login::Feature { id: 10, data: Bytes::from_static(&[1]) }];
    Login { tds_version: TDS_7_4, packet_size: 4096, features, ticket: None, request }
        .encode(&mut messages[1]);
    transaction_manager::encode(&TransactionRequest::Save { name: "s".into() }, &mut messages[2]);
    batch::encode("SELECT 1", &mut messages[3]);
    messages.push(call_with_all_kinds_of_values());
    messages
}

fn call_with_all_kinds_of_values() -> BytesMut {
    let parameter = |ty, value| CallParameter { name: "@p".into(), output: true, default: false, ty, value };
    let parameters = vec![
        parameter(SqlType::Int, Value::Int(1)),
        parameter(SqlType::NVarChar(Length::Max), Value::nvarchar("abc")),
        parameter(SqlType::VarBinary(Length::Limited(9)), Value::Binary(Bytes::from_static(b"abc"))),
        parameter(SqlType::Decimal { precision: 38, scale: 4 }, Value::Int(5)),
        parameter(SqlType::SqlVariant, Value::nvarchar("v")),
        parameter(SqlType::DateTimeOffset(7), Value::Null),
        parameter(SqlType::Xml, Value::Null),
    ];
    let mut buffer = OutputBuffer::default();
    rpc::encode(&[ProcedureCall { procedure: ProcedureName::Number(10), parameters }], &mut buffer);
    let mut bytes = BytesMut::new();
    buffer.move_to(usize::MAX, &mut bytes);
    bytes
}

#[test]
fn c128_cut_messages_do_not_panic() {
    for message in valid_messages() {
        let message = message.freeze();
        (0..message.len()).for_each(|cut| decode_all(&message.slice(..cut)));
    }
}

#[test]
fn c128_changed_messages_do_not_panic() {
    let mut random = StdRng::seed_from_u64(7);
    for message in valid_messages() {
        for _ in 0..ROUNDS {
            let mut changed = message.clone();
            for _ in 0..random.random_range(1..4) {
                let at = random.random_range(0..changed.len());
                changed[at] = if random.random_bool(0.3) { 0xFF } else { random.random() };
            }
            decode_all(&changed.freeze());
        }
    }
}

#[test]
fn c128_random_bytes_do_not_panic() {
    let mut random = StdRng::seed_from_u64(11);
    for _ in 0..ROUNDS {
        let length = random.random_range(0..200);
        let bytes: Vec<u8> = (0..length).map(|_| random.random()).collect();
        decode_all(&Bytes::from(bytes));
    }
}

#[tokio::test]
async fn c128_random_packets_do_not_panic() {
    let mut random = StdRng::seed_from_u64(13);
    for _ in 0..ROUNDS {
        let length = random.random_range(0..60);
        let mut bytes: Vec<u8> = (0..length).map(|_| random.random()).collect();
        if let Some(first) = bytes.first_mut() {
            *first = [1, 3, 6, 14, 16, 18][random.random_range(0..6)];
        }
        let _ = packet::MessageReader::new(&bytes[..]).read(40).await;
    }
}

/// The same with random input for as long as `FUZZ_SECONDS` says, including packets as they arrive from a socket.
#[test]
fn random_input_is_read_or_refused() {
    let messages = valid_messages();
    let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
    crate::testing::random_input("packet reader", |random| {
        let mut message = messages[random.random_range(0..messages.len())].clone();
        for _ in 0..random.random_range(1..8) {
            change(&mut message, random);
        }
        decode_all(&message.clone().freeze());
        let packets = in_packets(&message, random);
        runtime.block_on(async {
            let mut reader = packet::MessageReader::new(&packets[..]);
            while reader.read(4096).await.is_ok_and(|message| message.is_some()) {}
        });
    });
}

/// Changes, removes or adds some bytes.
fn change(message: &mut BytesMut, random: &mut StdRng) {
    let at = random.random_range(0..=message.len());
    let end = (at + random.random_range(0..9)).min(message.len());
    match random.random_range(0..4) {
        0 => message[at..end].fill(0xFF),
        1 => message[at..end].iter_mut().for_each(|byte| *byte = random.random()),
        2 => {
            let rest = message.split_off(end);
            message.truncate(at);
            message.unsplit(rest);
        }
        _ => {
            let rest = message.split_off(at);
            let more: Vec<u8> = (0..random.random_range(0..20)).map(|_| random.random()).collect();
            message.extend_from_slice(&more);
            message.unsplit(rest);
        }
    }
}

/// Splits a message into packets, some of which have invalid headers.
fn in_packets(message: &[u8], random: &mut StdRng) -> Vec<u8> {
    let kind = [1, 3, 6, 14, 16, 18][random.random_range(0..6)];
    let mut bytes = Vec::new();
    let mut rest = message;
    loop {
        let (part, after) = rest.split_at(rest.len().min(random.random_range(1..200)));
        let last = u8::from(after.is_empty());
        let length = (part.len() + 8) as u16;
        let mut header = [kind, last, (length >> 8) as u8, length as u8, 0, 0, 1, 0];
        if random.random_bool(0.05) {
            header[random.random_range(0..8)] = random.random();
        }
        bytes.extend_from_slice(&header);
        bytes.extend_from_slice(part);
        rest = after;
        if rest.is_empty() {
            return bytes;
        }
    }
}

#[test]
fn c128_a_huge_announced_length_is_refused_before_anything_is_allocated() {
    let mut message = call_with_all_kinds_of_values();
    let end = message.len();
    message.put_slice(&[0, 0, 0xA5, 0xFF, 0xFF]);
    message.put_u64_le(u64::MAX - 2);
    message.put_u32_le(u32::MAX);
    let error = rpc::decode(message.freeze()).unwrap_err().to_string();
    assert_eq!(error, format!("chunk needs 4294967295 bytes, 0 are left at byte {}", end + 17));
}
